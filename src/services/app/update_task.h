// SPDX-License-Identifier: ISC
#pragma once

/* The task that updates a guest. services/app/core/update_plan.h has its steps and failures. */

#include "lib/model/vm.h"
#include "node/tasks/tasks.h"

/* Its context is the struct node_flows. */
extern const struct node_task_kind node_update_kind;

/* A nightly update waits for a guest that is still booting, and reports each failure as an
 * alert. */
struct node_task_step node_update_first_step(bool nightly);

/* Fails if PPN cannot log in to the guest now. The failure's text is worded to follow "because". */
enum ppn_error node_update_check(const struct ppn_vm_info *vm, struct ppn_failure *why) PPN_CHECK;
/* Returns when the VM's last update ended, or else when the VM was created. */
int64_t node_update_last_ms(const struct ppn_vm_status *status);
