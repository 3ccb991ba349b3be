// SPDX-License-Identifier: ISC
#pragma once

/* The checks of POST /v1/vms/VM/change (route_change.c), which the preview route also uses. Neither
 * function stores or claims anything. */

#include "node/api/action.h"

/* Runs on the node that received the request. Fails with UNSUPPORTED if the VM's node is too old
 * for one of the fields. */
enum ppn_error node_change_check_features(const struct node_call *call,
                                          const struct ppn_vm_change *change,
                                          struct ppn_failure *failure) PPN_CHECK;

/* Runs on the VM's node. It applies the change to `next`, which starts as the VM's config, and
 * checks the result. `planned` is described in node/vms/spawn/spawn_planned.h, and may be NULL. */
enum ppn_error node_change_check(const struct node_call *call, const struct ppn_vm_change *change,
                                 const json_t *planned, struct ppn_vm_config *next,
                                 struct ppn_failure *failure) PPN_CHECK;
