// SPDX-License-Identifier: ISC
#pragma once

/* Sends events to the clients that run `ppn events`, to pages, and to the members that serve pages. */

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "api/api_request.h"
#include "lib/base/id.h"

struct node_flows;
struct node_change;
struct node_events;
struct node_join;
struct node_task;
struct node_vm;
struct node_watcher;

enum node_watch {
    NODE_WATCH_PLAIN, /* the types of release 0.2.0, and the steps of this node's tasks */
    NODE_WATCH_ALL,   /* also what node_events_send gets */
    NODE_WATCH_OWN    /* for a member: this node's tasks, history and paths */
};

/* Each may be NULL. */
struct node_events_hooks {
    void *context;
    /* A new one is about to get "synced". */
    void (*greet)(void *context, struct node_watcher *watcher, enum node_watch what);
    /* Some event was sent to watchers of ALL, or an alarm may have begun. */
    void (*changed)(void *context);
    /* Called instead of `changed` for a member's new load, which rarely changes anything else. */
    void (*load_changed)(void *context);
};

struct node_events *node_events_open(const struct node_flows *flows);
void node_events_close(struct node_events *events);

/* Adds a watcher. It gets the present state, then "synced", then each change. A large state is sent
 * as fast as it is read, and changes meanwhile come between. `brief` is for a watcher of ALL;
 * see node_events_replica_time. */
void node_events_subscribe(struct node_events *events, struct api_request *request,
                           enum node_watch what, bool brief);
void node_events_hook(struct node_events *events, const struct node_events_hooks *hooks);
uint32_t node_events_watchers(const struct node_events *events, enum node_watch what);

/* An event of this node. `value` is taken over; key NULL: it has none. NULL: out of memory. */
json_t *node_events_make(const struct node_flows *flows, const char *type, const char *key,
                         json_t *value);
/* Sends it to the watchers of ALL, and takes it over. Unless `asker` is NULL, that member and those
 * with `operate` get it too. */
void node_events_send(struct node_events *events, json_t *event, const struct ppn_node_id *asker);
/* The same for one watcher, from the hook `greet`. */
void node_events_greet(struct node_watcher *watcher, json_t *event,
                       const struct ppn_node_id *asker);
void node_events_heartbeat(struct node_events *events);
/* The log added, changed or removed this member, or its sealing has changed. */
void node_events_member(struct node_events *events, const struct ppn_node_id *id);

void node_events_gossip(struct node_events *events, const struct node_change *change);
void node_events_vm(struct node_events *events, const struct node_vm *vm, bool removed);
/* Only the time of the VM's replica has changed, as it does in every round. Brief watchers get just
 * that time, and the others get the whole VM. The hook `changed` is not called. */
void node_events_replica_time(struct node_events *events, const struct node_vm *vm);
/* Sends the VMs of a member again, because their times are now converted in another way. */
void node_events_vms_of(struct node_events *events, const struct ppn_node_id *node);
void node_events_task(struct node_events *events, const struct node_task *task);
void node_events_join(struct node_events *events, const struct node_join *join, bool ended);
/* An alarm may have begun. The hook `changed` finds that out, a moment later. */
void node_events_alarms(struct node_events *events);
/* Sends an alarm to one watcher, from the hook `greet`, or with NULL to all. */
void node_events_alarm(struct node_events *events, struct node_watcher *watcher, json_t *alarm);
/* Sends the log entry with this index, and then the alarms that it causes. */
void node_events_log_entry(struct node_events *events, uint32_t index);
