// SPDX-License-Identifier: ISC
#include "services/problem/core/evaluate_rewind.h"

#include <string.h>

#include "lib/model/disk_fit.h"
#include "lib/model/disk_layout.h"
#include "lib/model/rights.h"

/* A restore in place accepts the recovery point if this returns true and the VM's disks are large
 * enough. */
static bool is_restorable(const struct problem_rewind *rewind)
{
    const struct ppn_vm_config *then = &rewind->entry->config, *now = &rewind->vm->config;
    return rewind->can_fetch && rewind->entry->status.protection.rewound_point[0] != '\0' &&
           memcmp(then->lock.key_id, now->lock.key_id, PPN_KEY_ID_SIZE) == 0;
}

static bool fits_in_place(const struct problem_rewind *rewind)
{
    const struct ppn_demand *then = &rewind->entry->config.demand,
                            *now = &rewind->vm->config.demand;
    return is_restorable(rewind) && then->disk_bytes <= now->disk_bytes &&
           ppn_disks_contain(now, then);
}

/* Whether resizing the VM would make the newer state fit. `first` is then the first resize. */
static bool needs_resize(const struct problem_rewind *rewind, struct ppn_step *first)
{
    struct ppn_failure why;
    if (!is_restorable(rewind) ||
        ppn_disks_check_fit(&rewind->vm->config, &rewind->entry->config.demand, "it", &why) ==
            PPN_OK)
        return false;

    *first = why.advice.next;
    return first->action == PPN_ACTION_GROW_DISK || first->action == PPN_ACTION_RESIZE_DATA_DISK;
}

/* A restore in place from an untrusted machine needs --allow-rented, which no step includes. Such a
 * machine's report never leads to the advice to resize, because a resize cannot be undone. */
static enum problem_row choose_row(const struct problem_rewind *rewind, struct ppn_step *resize)
{
    if (rewind->vm == NULL)
        return PROBLEM_DISK_REWOUND_NO_VM;
    if (fits_in_place(rewind))
        return rewind->node_untrusted ? PROBLEM_DISK_REWOUND_UNFIT : PROBLEM_DISK_REWOUND;
    if (!rewind->node_untrusted && needs_resize(rewind, resize))
        return PROBLEM_DISK_REWOUND_GROWN;
    if (rewind->entry->config.demand.encrypted && !rewind->vm->config.demand.encrypted)
        return PROBLEM_DISK_REWOUND_PLAIN;
    return PROBLEM_DISK_REWOUND_UNFIT;
}

void problem_evaluate_rewind(struct problem_list *list, const struct problem_rewind *rewind)
{
    const struct ppn_vm_info *entry = rewind->entry, *vm = rewind->vm != NULL ? rewind->vm : entry;
    struct problem_subject subject = problem_subject(&vm->id, sizeof(vm->id), vm->config.name);
    struct ppn_step resize = {0};
    enum problem_row row = choose_row(rewind, &resize);
    bool in_place = rewind->vm != NULL && fits_in_place(rewind);

    struct problem *problem =
        PROBLEM_ADD_ROW(list, row, &subject, rewind->node, entry->config.name,
                        rewind->node_untrusted ? rewind->node : NULL, rewind->untrusted_source,
                        in_place ? entry->status.protection.rewound_point : NULL);
    if (row == PROBLEM_DISK_REWOUND_GROWN)
        problem->advice.next = resize;

    /* The level rises with each later entry, so that a second restore is reported too. */
    int64_t created_unix_ms = 0;
    (void)ppn_request_id_time(&entry->id, &created_unix_ms);
    problem->level = (uint64_t)created_unix_ms;
}

static void evaluate_vanished(struct problem_list *list, const struct problem_node *node)
{
    const struct ppn_vm_info *vm = node->vanished;
    bool has_backup = vm->status.protection.backup_unix_ms != 0;
    char id[PPN_UUID_TEXT];
    ppn_request_id_text(&vm->id, id);

    struct problem *problem =
        PROBLEM_ADD_ROW(list, has_backup ? PROBLEM_VM_VANISHED_WITH_BACKUP : PROBLEM_VM_VANISHED,
                        &node->subject, vm->config.name,
                        node->vanished_count > 1 ? PROBLEM_NUMBER(node->vanished_count) : NULL, id);
    problem->level = node->vanished_count;

    /* Use the id, because the restore may have brought back another VM with this name. */
    *(has_backup ? &problem->advice.other : &problem->advice.next) = PPN_STEP(REMOVE_LOST, id);
}

/* VMs with a replica come first, because a vanished VM may be among them with an old replica. */
void problem_evaluate_missing_vms(struct problem_list *list, const struct problem_node *node)
{
    const struct alert_missing_vms *missing = &node->health.missing;
    const char *target = missing->targets[0];
    if (missing->verdict != ALERT_BAD || !ppn_name_valid(missing->vm) || !ppn_name_valid(target)) {
        if (node->vanished != NULL)
            evaluate_vanished(list, node);
        return;
    }

    bool trusted = (node->rights & (PPN_RIGHT_OPERATE | PPN_RIGHT_RENTED)) == PPN_RIGHT_OPERATE;
    char id[PPN_UUID_TEXT];
    ppn_request_id_text(&missing->id, id);
    struct problem *problem =
        PROBLEM_ADD(list, VM_MISSING, &node->subject, missing->vm, target,
                    missing->count > 1 ? PROBLEM_NUMBER(missing->count) : NULL,
                    node->missing_vm_untrusted ? target : NULL, trusted ? NULL : node->subject.name,
                    id, node->namesake_node);
    problem->level = missing->count;

    /* Use the id, because the replica's machine may also have the replica of another VM with this
     * name. */
    problem->advice.other = PPN_STEP(REMOVE_REPLICA, id, target);
}
