// SPDX-License-Identifier: ISC
#pragma once

/* Reports background work that has kept failing for longer than its deadline. The module that
 * retries the work decides when that is (lib/base/retry.h), and docs/internals/deadlines.md lists the
 * loops. */

#include "lib/model/vm.h"
#include "services/problem/core/list.h"

/* The work that a VM's machine reports in the VM's status. */
void problem_report_vm_retries(struct problem_list *list, const struct problem_subject *vm,
                               const char *node, const struct ppn_vm_status *status);

/* Only the machine `here` knows about the following problems, because the VM's machine may be
 * gone. */

void problem_report_failover(struct problem_list *list, const struct problem_subject *owner,
                             const char *vm, const char *here, const struct ppn_failure *failure);
/* `node` is the machine at fault. */
void problem_report_move(struct problem_list *list, const struct problem_subject *node,
                         const char *vm, const struct ppn_failure *failure);
/* For a failover that has taken the VM from its owner, but cannot start it. */
void problem_report_stuck_failover(struct problem_list *list, const struct problem_subject *here,
                                   const char *vm, const struct ppn_failure *failure);
/* `omitted`: the last backup that this machine ran does not include the pool's settings. */
void problem_report_settings(struct problem_list *list, const struct problem_subject *here,
                             bool omitted);
