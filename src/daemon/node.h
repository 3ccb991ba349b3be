// SPDX-License-Identifier: ISC
#pragma once

/* The top of ppn-node. Each folder beside this file is a part that knows only lower layers
 * (docs/internals/ARCHITECTURE.md, "The daemon"). node.c, open_*.c and notify.c create, connect and
 * close the flows. */

#include <stdbool.h>
#include <stdint.h>

#include "node/pool/flows.h"
#include "pool/wire/peer.h"

struct node_autostart;
struct node_change;
struct node_host_facts;
struct node_link;
struct node_power;
struct node_serve;

struct node {
    struct node_pool pool;
    struct node_flows flows;
    struct node_snapshot_expiry *snapshot_expiry;
    struct node_host_facts *host_facts;
    struct node_autostart *autostart;
    struct node_power *power;
    struct node_serve *serve;
    bool lease_ended; /* the lease ended during this run and is not renewed yet */
    struct os_timer look_timer, exit_timer, port_timer, revoked_timer;
};

/* ---- node.c ---- */

/* Starts the parts that can start now; events start the others. After a failure, pool.exit_code is
 * the exit code unless it is 0. */
enum ppn_error node_start(struct node *node, struct ppn_failure *failure) PPN_CHECK;
void node_stop(struct node *node);

/* ---- notify.c: passes news between flows, so they need not know each other ---- */

/* Hooks (node_gossip_hooks, node_log_hooks); context: struct node. */
void node_notify_gossip(void *context, const struct node_change *change);
void node_notify_resumed(void *context);
/* The highest ownership record of some VMs changed. */
void node_notify_owners(void *context);
void node_notify_members(void *context, const struct ppn_node_id *added, uint32_t added_count,
                         const struct ppn_node_id *removed, uint32_t removed_count);

/* Passes a frame that opens a stream, or belongs to no stream, to the flow for its kind.
 * UNSUPPORTED: no flow handles the kind. Any other error: the payload is malformed. */
enum ppn_error node_dispatch(void *context, struct node_link *link,
                             const struct wire_peer_frame *frame) PPN_CHECK;

/* ---- open_membership.c: opens the flows in node/membership and implements their hooks ---- */

/* node.c implements these hooks of node_log_hooks and node_join_client_hooks. The context is the
 * struct node. */
struct node_membership_hooks {
    void (*self)(void *context, bool member);
    void (*reached)(void *context, const struct ppn_node_id *id,
                    const struct ppn_endpoint *endpoints, uint32_t count);
    void (*joined)(void *context);
};

enum ppn_error node_open_membership(struct node *node, const struct node_membership_hooks *hooks,
                                    struct ppn_failure *failure) PPN_CHECK;
/* Call it after the worker and the store are closed. */
void node_free_membership(struct node *node);

/* ---- open_vms.c: opens the flows in node/vms and implements their hooks ---- */

/* Also loads the existing VMs of this machine. */
enum ppn_error node_open_vms(struct node *node, struct ppn_failure *failure) PPN_CHECK;
/* Leaves the VMs running. */
void node_close_vms(struct node *node);

/* ---- open_keys.c: opens node/keys and implements its hooks; node_open_vms calls it ---- */

enum ppn_error node_open_keys(struct node *node, struct ppn_failure *failure) PPN_CHECK;

/* ---- open_leases.c: opens the leases and implements its hooks ---- */

/* node_open_vms and node_close_vms call these. */
enum ppn_error node_open_leases(struct node *node, struct ppn_failure *failure) PPN_CHECK;
void node_close_leases(struct node *node);
/* Stops the loop once the keepers know that this is planned; at a second call at once. */
void node_leave(struct node *node);

/* ---- open_subjects.c: opens the tasks, and the subjects that have kinds of tasks ---- */

/* Before the flows that register kinds of tasks. */
enum ppn_error node_open_tasks(struct node *node, struct ppn_failure *failure) PPN_CHECK;
/* After node_open_vms. Resumes the unfinished tasks. */
enum ppn_error node_open_subjects(struct node *node, struct ppn_failure *failure) PPN_CHECK;
/* Before node_close_vms. Also closes the tasks. */
void node_close_subjects(struct node *node);

/* ---- open_api.c: opens the API ---- */

/* After all other flows. */
enum ppn_error node_open_api(struct node *node, struct ppn_failure *failure) PPN_CHECK;
/* Before all other flows. It leaves flows.events, which they still call. */
void node_close_api(struct node *node);

/* ---- open_host_facts.c: opens host_facts.c and implements its hooks ---- */

/* Call it after node_open_vms. */
enum ppn_error node_open_host_facts(struct node *node, struct ppn_failure *failure) PPN_CHECK;
