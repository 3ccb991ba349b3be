// SPDX-License-Identifier: ISC

/* Walks over the VMs of the pool. */

#include <stdlib.h>
#include <string.h>

#include "node/pool/owners.h"
#include "node/vms/directory_internal.h"
#include "node/vms/own_vms.h"

/* Whether the VM moved to a member that went off before listing it. Then *vm shows it there. */
static bool never_arrived(const struct node_directory *directory, const struct node_vm *left,
                          struct node_vm *vm)
{
    const struct node_pool *pool = directory->pool;
    const struct ppn_ownership_record *record = node_owner_of(pool, &left->info.id);
    struct node_member target;
    if (record == NULL || record->kind != PPN_OWNERSHIP_MOVE || record->ended_unix_ms != 0 ||
        record->epoch != ppn_vm_epoch(&left->info.ownership) + 1 ||
        !node_member_now(pool, &record->node, &target) ||
        ppn_node_id_equal(&target.id, &pool->identity.id) || node_member_alive(pool, &target.id) ||
        node_directory_listed(directory, &target.id, &left->info.id, &vm->info))
        return false;
    *vm = (struct node_vm){left->info, target.id};
    vm->info.ownership = ownership_of_record(record);
    memset(&vm->info.status.task, 0, sizeof(vm->info.status.task));
    (void)ppn_text_copy(vm->info.status.reason, sizeof(vm->info.status.reason),
                        "its new machine went off in the move; see ppn tasks");
    return !node_vm_disowned(pool, vm);
}

/* The three each_* functions return false as soon as `fn` does. */
static bool each_own(const struct node_directory *directory, node_vm_fn *fn, void *context)
{
    struct ppn_vm_info *own = malloc(PPN_VMS_MAX * sizeof(*own));
    bool go_on = own != NULL;
    uint32_t count = own != NULL ? node_own_vms_list(directory->own_vms, own) : 0;
    for (uint32_t i = 0; go_on && i < count; i++) {
        struct node_vm vm = {own[i], directory->pool->identity.id};
        go_on = fn(context, &vm);
    }
    free(own);
    return go_on;
}

static bool each_listed(const struct list *list, node_vm_fn *fn, void *context)
{
    bool go_on = true;
    for (uint32_t i = 0; go_on && i < list->count; i++) {
        struct node_vm vm = node_directory_heard(list, &list->infos[i]);
        if (vm.info.status.state == PPN_VM_TRASHED || !node_vm_disowned(list->directory->pool, &vm))
            go_on = fn(context, &vm);
    }
    return go_on;
}

static bool each_left(const struct node_directory *directory, node_vm_fn *fn, void *context)
{
    bool go_on = true;
    for (uint32_t i = 0; go_on && i < directory->left_count && i < NODE_LEFT_MAX; i++) {
        struct node_vm vm;
        if (never_arrived(directory, &directory->left[i], &vm))
            go_on = fn(context, &vm);
    }
    return go_on;
}

void node_vm_each(const struct node_directory *directory, node_vm_fn *fn, void *context)
{
    bool go_on = each_own(directory, fn, context);
    for (const struct list *list = directory->lists; go_on && list != NULL; list = list->next)
        go_on = each_listed(list, fn, context);
    if (go_on)
        (void)each_left(directory, fn, context);
}

static const struct list *list_after(const struct node_directory *directory,
                                     const struct ppn_node_id *last)
{
    const struct list *next = NULL;
    for (const struct list *list = directory->lists; list != NULL; list = list->next) {
        if (memcmp(&list->id, last, sizeof(*last)) > 0 &&
            (next == NULL || memcmp(&list->id, &next->id, sizeof(*last)) < 0))
            next = list;
    }
    return next;
}

bool node_vm_each_part(const struct node_directory *directory, struct node_vm_cursor *cursor,
                       node_vm_fn *fn, void *context)
{
    if (cursor->part == NODE_VMS_DONE)
        return false;
    const struct list *list = list_after(directory, &cursor->last);
    if (cursor->part == NODE_VMS_OWN) {
        cursor->part = NODE_VMS_OF_MEMBERS;
        (void)each_own(directory, fn, context);
    } else if (list != NULL) {
        cursor->last = list->id;
        (void)each_listed(list, fn, context);
    } else {
        cursor->part = NODE_VMS_DONE;
        (void)each_left(directory, fn, context);
    }
    return true;
}

const struct ppn_vm_info *node_directory_stored(const struct node_directory *directory,
                                                const struct node_vm *vm)
{
    const struct list *list = directory->lists;
    while (list != NULL && !ppn_node_id_equal(&list->id, &vm->node))
        list = list->next;
    for (uint32_t i = 0; list != NULL && i < list->count; i++) {
        if (ppn_request_id_equal(&list->infos[i].id, &vm->info.id))
            return &list->infos[i];
    }
    return NULL;
}
