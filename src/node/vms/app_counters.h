// SPDX-License-Identifier: ISC
#pragma once

/* Keeps an app's counters outside its disk, so that the app can tell what a restore has undone
 * (docs/internals/apps.md). Their names and values mean nothing to the pool.
 *
 * Each node writes only its own shared setting, "app-counters/VM-ID/NODE-ID": {NAME: VALUE}. A
 * counter has the highest value that any of them has. So no counter ever decreases, whatever a guest
 * sends, and whichever node is cut off.
 *
 *   event or failure                          result
 *   the VM moves, fails over or is reverted   it keeps its counters
 *   a clone, import or restore creates a VM   the new VM starts with a copy of them
 *   the node has missed another's setting     the guest gets those values when they arrive
 *   the node is not trusted, or is full       it answers with the counters, but raises none */

#include "lib/base/id.h"
#include "node/pool/flows.h"
#include "node/pool/shared_settings.h"

#define NODE_COUNTERS_PREFIX "app-counters/"

enum { NODE_COUNTERS_MAX = 4096 }; /* of one VM */

/* Returns a line "NAME VALUE" for each counter, or NULL if memory runs out. The caller frees it. */
char *node_counters_text(const struct node_flows *flows, const struct ppn_request_id *vm);

/* `values` is {NAME: VALUE}, or NULL if memory has run out. Calls `done` as node_shared_set does. */
enum ppn_error node_counters_raise(const struct node_flows *flows, const struct ppn_request_id *vm,
                                   const json_t *values, node_shared_done_fn *done, void *context,
                                   struct ppn_failure *failure) PPN_CHECK;

/* Call it before a VM is created from another's backup, export or snapshot. A failure is only logged,
 * because it must not keep the owner from the data. */
void node_counters_inherit(const struct node_flows *flows, const struct ppn_request_id *original,
                           const struct ppn_request_id *vm);
