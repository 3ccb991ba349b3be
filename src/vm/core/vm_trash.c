// SPDX-License-Identifier: ISC
#include <stdio.h>
#include <string.h>

#include "lib/base/name.h"
#include "vm/core/vm_internal.h"

/* A removed VM stays where it is, with its disk and its record; only its state says that it is in
 * the trash. So removing and restoring cannot lose a file. Its age is counted in hours in which
 * ppn-node ran: a clock that jumps deletes nothing. */

void vm_removed(struct vm *vm, struct vm_update *update)
{
    bool never_ran = vm->record.disk == VM_DISK_FRESH && !vm->record.served && !vm->hold[0];
    if (never_ran || vm->record.status.state == PPN_VM_TRASHED) {
        vm->record.removing = true;
        vm_add_update(update, VM_UPDATE_PUBLISH);
        vm_add_update(update, VM_UPDATE_REMOVE_FILES);
        return;
    }
    vm->record.removing = false;
    vm->record.trash_hours = 0;
    vm->record.status.protection.divergence = PPN_DIVERGENCE_NONE;
    vm->record.status.protection.rewound_vm[0] = '\0';
    vm->record.transit.sealed = false; /* ownership decides whether it may come back */
    vm_change(vm, PPN_VM_TRASHED, update);
    vm_add_update(update, VM_UPDATE_REMOVED);
}

void vm_record_for_trash(struct vm_record *record)
{
    record->status = (struct ppn_vm_status){.state = PPN_VM_TRASHED,
                                            .ready = record->status.ready,
                                            .no_cloud_init = record->status.no_cloud_init,
                                            .created_unix_ms = record->status.created_unix_ms,
                                            .isolation = record->status.isolation,
                                            .hardware = record->status.hardware};
    record->transit = (struct vm_transit){0};
    record->want_running = record->removing = false;
    record->trash_hours = 0;
    record->disk = VM_DISK_KEPT;
}

/* The VM gets a group of its own, because the default group would let it reach most other VMs. */
void vm_record_sanitize(struct vm_record *record, enum ppn_isolation isolation)
{
    struct ppn_vm_config *config = &record->config;
    char id[PPN_UUID_TEXT];
    ppn_request_id_text(&record->id, id);

    (void)snprintf(config->group, sizeof(config->group), "restored-%s", id + strlen(id) - 8);
    memset(config->demand.cds, 0, sizeof(config->demand.cds));
    memset(config->usb, 0, sizeof(config->usb));
    config->demand.rescue = false;

    record->kvm = isolation != PPN_ISOLATION_TCG;
    record->status.isolation = isolation;
}

enum ppn_error vm_restore(struct vm *vm, const char *name, struct vm_update *update)
{
    if (vm->record.status.state != PPN_VM_TRASHED || vm->record.removing)
        return PPN_ERROR_CONFLICT;
    if (name && !ppn_name_valid(name))
        return PPN_ERROR_INVALID;
    if (name && strcmp(name, vm->record.config.name) != 0) {
        (void)ppn_text_copy(vm->record.config.name, sizeof(vm->record.config.name), name);
        vm->record.ownership.assignment =
            (struct ppn_vm_assignment){0}; /* its owner signed the old name */
    }
    vm->record.status.protection.divergence = PPN_DIVERGENCE_NONE;
    vm->record.status.protection.rewound_vm[0] = '\0';
    vm->record.replica_source = (struct ppn_node_id){0};
    vm->record.unconfirmed_epoch = 0;
    vm->record.aside_epoch = 0;
    vm->record.config.revision++;
    vm_set_reason(vm, NULL);
    vm_change(vm, PPN_VM_STOPPED, update);
    return PPN_OK;
}

enum ppn_error vm_purge(struct vm *vm, const char *reason, struct vm_update *update)
{
    if (vm->record.status.state != PPN_VM_TRASHED)
        return PPN_ERROR_CONFLICT;
    if (vm->record.removing)
        return PPN_OK;
    vm_set_reason(vm, reason);
    vm_removed(vm, update);
    return PPN_OK;
}

void vm_trash_hour(struct vm *vm, struct vm_update *update)
{
    if (vm->record.status.state != PPN_VM_TRASHED || vm->record.removing)
        return;
    if (vm->record.status.protection.divergence == PPN_DIVERGENCE_CONFIRMED)
        return;
    if (++vm->record.trash_hours >= vm->config.trash_hours)
        vm_removed(vm, update);
    else
        vm_change(vm, PPN_VM_TRASHED, update);
}
