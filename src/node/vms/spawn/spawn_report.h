// SPDX-License-Identifier: ISC
#pragma once

/* The progress messages that a client gets while it waits for a new VM. */

#include "api/api_request.h"
#include "pool/fleet/fleet.h"

struct node_pool;
struct node_vm;

/* Sends a NEWS action as a progress line. `name` is the name of the node in the action, or NULL. */
void node_spawn_report_news(struct api_request *request, const struct fleet_action *action,
                            const char *name);

/* A client's wait for the first boot. Initialise it with zero. */
struct node_boot_wait {
    bool listed;
    char note[PPN_REASON_MAX + 1]; /* the last note that the client got */
};

/* Sends the note of a VM that is not ready yet, if it changed. vm is NULL while the node `target`
 * does not list it. An error means that further waiting is useless. */
enum ppn_error node_spawn_report_boot(const struct node_pool *pool, struct api_request *request,
                                      const struct ppn_node_id *target, const struct node_vm *vm,
                                      struct node_boot_wait *wait,
                                      struct ppn_failure *failure) PPN_CHECK;
