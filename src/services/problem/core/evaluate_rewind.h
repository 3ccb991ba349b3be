// SPDX-License-Identifier: ISC
#pragma once

/* Problems of a machine whose files were restored to an earlier day. */

#include "services/problem/core/judge.h"

struct problem_rewind {
    const struct ppn_vm_info *entry; /* in the trash, with the newer state */
    const char *node;                /* the machine that has the entry */
    const struct ppn_vm_info *vm;    /* NULL if the VM is gone or in the trash */
    bool can_fetch;                  /* the VM's machine may read that machine's recovery points */

    /* Machines that are rented or do not have `operate` could have forged the state. */
    bool node_untrusted;
    const char *untrusted_source; /* the VM's machine if it is untrusted, or NULL */
};

void problem_evaluate_rewind(struct problem_list *list, const struct problem_rewind *rewind);

/* A part of problem_evaluate_node. */
void problem_evaluate_missing_vms(struct problem_list *list, const struct problem_node *node);
