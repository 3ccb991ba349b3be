// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <string.h>

#include "lib/model/vm_group.h"
#include "services/problem/core/judge.h"

/* Within a group, the VM that it is named after comes first. */
static int group_order(const void *left, const void *right)
{
    const struct problem_vm_name *a = left, *b = right;
    int order = strcmp(a->group, b->group);
    if (order == 0)
        order = ppn_group_is_own(b->group, &b->id) - ppn_group_is_own(a->group, &a->id);
    return order != 0 ? order : memcmp(&a->id, &b->id, sizeof(a->id));
}

/* Releases up to 0.6.0 left a clone in the group that isolated its original. The group is not
 * changed automatically, because the two VMs may depend on each other by now. */
void problem_evaluate_groups(struct problem_list *list, struct problem_vm_name *vms, uint32_t count)
{
    if (count > 1)
        qsort(vms, count, sizeof(*vms), group_order);

    const struct problem_vm_name *first = vms;
    for (uint32_t i = 1; i < count; i++) {
        const struct problem_vm_name *vm = &vms[i];
        if (strcmp(first->group, vm->group) != 0)
            first = vm;
        if (!ppn_group_isolates(vm->group) || ppn_request_id_equal(&vms[i - 1].id, &vm->id) ||
            first == vm)
            continue;

        struct problem_subject subject = problem_subject(&vm->id, sizeof(vm->id), vm->name);
        PROBLEM_ADD(list, ISOLATION_SHARED, &subject, first->name);
    }
}
