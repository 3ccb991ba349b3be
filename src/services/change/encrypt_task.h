// SPDX-License-Identifier: ISC
#pragma once

/* The task of `ppn encrypt`. The progress is stored in the VM's record (vm/host/operations/vm_conversion.h),
 * so the task stores only its request and whether it has passed the point of no return. A resumed
 * task simply runs again. */

#include "lib/model/vm.h"
#include "node/tasks/tasks.h"

/* The context of this kind of task is the struct node_flows. */
extern const struct node_task_kind node_encrypt_kind;

enum { NODE_ENCRYPT_TEXT = 128 };

/* `node` is this machine's name, and `target` that of the machine with the VM's replica, or "". The
 * returned step points into `text`. */
struct node_task_step node_encrypt_first_step(const struct ppn_vm_info *vm, const char *node,
                                              const char *target, uint32_t grace_seconds,
                                              bool sealed, char text[static NODE_ENCRYPT_TEXT]);
