// SPDX-License-Identifier: ISC
#pragma once

/* Sends events to the clients that run `ppn events`. */

#include <stdbool.h>
#include <stdint.h>

#include "api/api_request.h"
#include "base/id.h"

struct node_flows;
struct node_change;
struct node_events;
struct node_join;
struct node_task;
struct node_vm;

struct node_events *node_events_open(const struct node_flows *flows);
void node_events_close(struct node_events *events);

/* Adds a watcher. It gets the present state, then "synced", then each change. */
void node_events_subscribe(struct node_events *events, struct api_request *request);

void node_events_gossip(struct node_events *events, const struct node_change *change);
void node_events_vm(struct node_events *events, const struct node_vm *vm, bool removed);
void node_events_task(struct node_events *events, const struct node_task *task);
void node_events_join(struct node_events *events, const struct node_join *join, bool ended);
/* Sends the alarms that are new since the last call. */
void node_events_alarms(struct node_events *events);
/* Sends the log entry with this index, and then the alarms that it causes. */
void node_events_log_entry(struct node_events *events, uint32_t index);
