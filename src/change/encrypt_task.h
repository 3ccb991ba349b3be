// SPDX-License-Identifier: ISC
#pragma once

/* The task of `ppn encrypt`. The VM's record has the progress (vm/host/vm_conversion.h), so the
 * task stores only its request and its point of no return, and runs again when it is resumed. */

#include "base/vm.h"
#include "node/tasks/tasks.h"

struct node_replicas;
struct vm_host;

#define NODE_ENCRYPT_KIND "encrypt"

enum { NODE_ENCRYPT_TEXT = 128 };

/* `node` is this machine's name, and `holder` that of the machine with the VM's replica, or "". The
 * returned step points into `text`. */
struct node_task_step node_encrypt_first_step(const struct ppn_vm_info *vm, const char *node,
                                              const char *holder, uint32_t grace_seconds,
                                              char text[static NODE_ENCRYPT_TEXT]);
/* The callbacks for struct node_task_kind. */
void node_encrypt_task_run(struct vm_host *host, struct node_replicas *replicas,
                           struct node_task *task, bool resumed);
void node_encrypt_task_cancel(void *context, struct node_task *task);
void node_encrypt_task_close(void *context, struct node_task *task);
