// SPDX-License-Identifier: ISC
#pragma once

/* The checks of POST /v1/vms/VM/protect (routes.c), which its preview shares. */

#include "node/api/action.h"

/* Reads the route's body into a zeroed struct ppn_vm_change. */
void node_protect_read(struct api_fields *fields, void *change);

/* At the VM's node: applies the request to `next`, and checks the result. It stores nothing, and
 * does not measure the connection for synchronous replication. */
enum ppn_error node_protect_check(const struct node_pool *pool, const struct ppn_vm_change *asked,
                                  struct ppn_vm_config *next,
                                  struct ppn_failure *failure) PPN_CHECK;
