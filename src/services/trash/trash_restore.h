// SPDX-License-Identifier: ISC
#pragma once

/* Restores a VM from this node's trash.
 *
 *   check -> claim the name -> restore
 *                  '--its disk is shared--> task: unshare -> claim the name again -> restore
 *
 * The request waits briefly for that task. If the task takes longer, the answer names it. The VM
 * stays in the trash until the last step, so a failure or a cancellation loses nothing. */

#include "node/api/action.h"

extern const struct node_task_kind node_trash_restore_kind;

/* Answers call->request, now or later. */
void node_trash_restore(const struct node_call *call, const struct node_vm *vm, const char *name);
