// SPDX-License-Identifier: ISC
#pragma once

/* Lets a client check several steps before it takes the first one. Each preview returns the
 * resources that its step needs, in the field "needs". The client sends the sums of those to the
 * next preview:
 *
 *   "planned": {NODE: {"memory_bytes", "vcpus", "disk_bytes"}}
 *
 * A negative number stands for resources that are freed. Nothing is reserved. Pure. */

#include <jansson.h>

#include "lib/model/facts.h"

struct api_fields;
struct fleet_reserve;

struct node_needs {
    int64_t memory_bytes, vcpus, disk_bytes;
};

/* Checks and removes the field "planned". The caller uses the copy in the request's body. */
void node_planned_read(struct api_fields *fields);

/* Changes the node's load as if the planned steps had been taken. `planned` may be NULL. */
void node_planned_add(const json_t *planned, const char *node, struct ppn_load *load);
/* The same for the resources that the requester's VMs use on that node. */
void node_planned_hold(const json_t *planned, const char *node, struct fleet_reserve *held);

json_t *node_needs_json(struct node_needs needs);
