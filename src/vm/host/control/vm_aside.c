// SPDX-License-Identifier: ISC
#include "vm/host/control/vm_aside.h"

#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/log.h"
#include "lib/model/selftest_id.h"
#include "vm/core/vm_recovery_point.h"
#include "vm/disk/vm_layer.h"
#include "vm/host/instance/vm_instance.h"
#include "vm/host/state/vm_trash_link.h"

struct ppn_request_id vm_aside_id(const struct ppn_request_id *id,
                                  const struct ppn_vm_ownership *ownership)
{
    uint8_t hash[crypto_hash_sha256_BYTES];
    int64_t made_unix_ms = 0;
    crypto_hash_sha256_state state;
    crypto_hash_sha256_init(&state);
    crypto_hash_sha256_update(&state, id->bytes, sizeof(id->bytes));
    crypto_hash_sha256_update(&state, ownership->assignment.signature, PPN_ASSIGNMENT_SIGNATURE);
    for (unsigned shift = 0; shift < 64; shift += 8)
        crypto_hash_sha256_update(&state, &(uint8_t){(uint8_t)(ppn_vm_epoch(ownership) >> shift)},
                                  1);
    crypto_hash_sha256_final(&state, hash);
    (void)ppn_request_id_time(id, &made_unix_ms);

    struct ppn_request_id aside = ppn_request_id_make(made_unix_ms, hash);
    ppn_inherit_selftest_mark(&aside, id);
    return aside;
}

/* No guest has ever run on an entry of the trash that was made from a replica. */
static bool is_accounted(const struct vm_record *record)
{
    return record->accounted_epoch == ppn_vm_epoch(&record->ownership) ||
           !ppn_node_id_is_zero(&record->replica_source);
}

void vm_aside_record(struct vm_record *record, const struct ppn_request_id *folder)
{
    struct ppn_request_id aside = vm_aside_id(&record->id, &record->ownership);
    if (!ppn_request_id_equal(&aside, folder))
        return;
    bool accounted = is_accounted(record);
    record->id = aside;
    record->aside_epoch = ppn_vm_epoch(&record->ownership);
    record->ownership = (struct ppn_vm_ownership){.standing = PPN_STANDING_SUPERSEDED};
    record->accounted_epoch = accounted ? ppn_vm_epoch(&record->ownership) : 0;
    record->config.demand.lan = false;
    record->config.demand.vlan = 0;
    memset(record->config.demand.mac, 0, sizeof(record->config.demand.mac));
    record->config.demand.hardware_id = (struct ppn_request_id){0};
    record->config.publication_count = 0;
    memset(record->config.publications, 0, sizeof(record->config.publications));
    record->config.protection = (struct ppn_protection){0};
    record->status.address = (struct vm_address){0};
}

bool vm_is_old_disk(const struct vm_record *record)
{
    return record->status.state == PPN_VM_TRASHED && !record->removing &&
           record->ownership.standing == PPN_STANDING_SUPERSEDED;
}

enum ppn_error vm_host_set_aside(struct vm_host *host, const struct ppn_request_id *id)
{
    char directory[VM_PATH_MAX + 1];
    struct vm_instance *instance = vm_instance_find(host, id);
    if (instance == NULL)
        return PPN_ERROR_NOT_FOUND;
    struct vm_record *record = &instance->vm.record;
    if (!vm_is_old_disk(record))
        return PPN_ERROR_CONFLICT;
    if (!vm_instance_written(instance) || instance->job != NULL || instance->vm.hold[0] != '\0' ||
        instance->find_tries > 0)
        return PPN_ERROR_BUSY;
    struct ppn_request_id aside = vm_aside_id(id, &record->ownership);
    vm_host_directory(host, &aside, directory);
    if (rename(instance->directory, directory) != 0)
        return os_errno(errno);
    vm_aside_record(record, &aside);
    memcpy(instance->directory, directory, sizeof(directory));
    ppn_request_id_text(&aside, instance->uuid);
    ppn_log(PPN_LOG_INFO, "vm-aside", "name=%s id=%s", record->config.name, instance->uuid);
    if (host->nic != NULL)
        vm_nic_guest(host->nic, record->slot, &record->status.address,
                     &record->config.demand.firewall);
    vm_instances_sort(host);
    instance->pending |= 1u << VM_UPDATE_PUBLISH;
    vm_instance_continue(instance);
    return PPN_OK;
}

void vm_host_set_divergence(struct vm_host *host, const struct ppn_request_id *id,
                            enum ppn_divergence divergence)
{
    struct vm_instance *instance = vm_instance_find(host, id);
    struct ppn_vm_status *status = instance != NULL ? &instance->vm.record.status : NULL;
    if (status == NULL || instance->vm.record.removing ||
        divergence <= status->protection.divergence)
        return;

    status->protection.divergence = divergence;
    if (divergence == PPN_DIVERGENCE_CONFIRMED && vm_is_old_disk(&instance->vm.record))
        ppn_vm_explain(status, PPN_CAUSE(NONE),
                       "this old disk may have changes that the failover missed, and is kept until "
                       "you restore or delete it");
    instance->pending |= 1u << VM_UPDATE_PERSIST | 1u << VM_UPDATE_PUBLISH;
    vm_instance_continue(instance);
}

bool vm_host_ran_unconfirmed(const struct vm_host *host, const struct ppn_request_id *id)
{
    const struct vm_instance *instance = vm_instance_find(host, id);
    return instance != NULL &&
           instance->vm.record.unconfirmed_epoch == ppn_vm_epoch(&instance->vm.record.ownership);
}

void vm_host_set_unconfirmed(struct vm_host *host, const struct ppn_request_id *id, bool ran)
{
    struct vm_instance *instance = vm_instance_find(host, id);
    if (instance == NULL || instance->vm.record.transit.sealed ||
        (instance->vm.record.removing && instance->process == NULL) ||
        vm_host_ran_unconfirmed(host, id) == ran)
        return;

    instance->vm.record.unconfirmed_epoch = ran ? ppn_vm_epoch(&instance->vm.record.ownership) : 0;
    instance->pending |= 1u << VM_UPDATE_PERSIST;
    vm_instance_continue(instance);
}

bool vm_host_is_accounted(const struct vm_host *host, const struct ppn_request_id *id)
{
    const struct vm_instance *instance = vm_instance_find(host, id);
    return instance != NULL && is_accounted(&instance->vm.record);
}

void vm_host_set_accounted(struct vm_host *host, const struct ppn_request_id *id)
{
    struct vm_instance *instance = vm_instance_find(host, id);
    if (instance == NULL || is_accounted(&instance->vm.record))
        return;

    instance->vm.record.accounted_epoch = ppn_vm_epoch(&instance->vm.record.ownership);
    if (!vm_is_old_disk(&instance->vm.record))
        return;
    instance->pending |= 1u << VM_UPDATE_PERSIST;
    vm_instance_continue(instance);
}

/* Seeding stores the time before it changes the disk, and links the disk only afterwards. */
int64_t vm_last_written(const char *directory, const struct vm_record *record)
{
    int64_t unix_ms = 0;
    if (record->status.state == PPN_VM_TRASHED) {
        struct ppn_request_id aside = vm_aside_id(&record->id, &record->ownership);
        struct ppn_request_id snapshot = vm_recovery_point_for_trash(&aside);
        bool shared = vm_trash_link_find(directory, &snapshot);
        if (vm_trash_data_time(directory, &snapshot, &unix_ms) || shared)
            return unix_ms;
    }
    return vm_layer_written_unix_ms(directory, record->transit.overlays);
}

int64_t vm_host_found_written(const struct vm_host *host, const struct ppn_request_id *id)
{
    const struct vm_instance *instance = vm_instance_find(host, id);
    return instance != NULL ? instance->found_written_unix_ms : 0;
}
