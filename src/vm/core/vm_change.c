// SPDX-License-Identifier: ISC
#include <string.h>

#include "lib/base/assert.h"
#include "lib/model/disk_layout.h"
#include "lib/model/endpoint.h"
#include "lib/model/mac.h"
#include "lib/model/vm_fields.h"
#include "vm/core/vm_disk_use.h"
#include "vm/core/vm_internal.h"

/* Changes the config of an existing VM. A running guest keeps its old sizes for a while. */

/* A running guest keeps its LAN interface, because PPN does not hotplug devices. */
static void follow_lan(struct vm_record *record, bool runs)
{
    struct vm_address *address = &record->status.address;
    uint8_t wanted[PPN_MAC_SIZE] = {0};
    uint16_t vlan = 0;
    if (!ppn_address_is_zero(address->ipv6)) {
        ppn_vm_lan_mac(&record->id, &record->config.demand, wanted);
        vlan = record->config.demand.vlan;
    }

    if (!runs) {
        memcpy(address->lan_mac, wanted, sizeof(wanted));
        address->lan_vlan = vlan;
    }
    record->status.outdated_lan =
        memcmp(address->lan_mac, wanted, sizeof(wanted)) != 0 || address->lan_vlan != vlan;
}

void vm_lan_catch_up(struct vm_record *record)
{
    if (record->status.outdated_lan ||
        record->status.address.lan_vlan != record->config.demand.vlan)
        follow_lan(record, false);
}

/* With data disks, the image grows only before a launch, and a running guest keeps its disks. */
static void keep_disks(const struct vm *vm, struct vm_record *next)
{
    const struct vm_record *old = &vm->record;
    struct ppn_disk_layout now = ppn_disks_layout_now(&old->config, &old->status);

    next->status.outdated.disk_bytes = 0;
    if (vm->process == VM_PROCESS_NONE ||
        ppn_disks_equal(&old->config.demand, &next->config.demand))
        return;

    for (uint32_t i = 0; i < now.count; i++)
        next->status.outdated_disks[i] = now.disks[i].bytes;
}

enum ppn_error vm_reconfigure(struct vm *vm, const struct ppn_vm_config *config,
                              const struct ppn_vm_ownership *ownership)
{
    struct vm_record next = vm->record;
    struct ppn_vm_sizes now = ppn_vm_sizes_now(&next.config, &next.status);
    struct ppn_vm_sizes *outdated = &next.status.outdated;
    const struct ppn_demand *demand = &config->demand;
    bool runs = vm->process != VM_PROCESS_NONE;
    /* After a rotation, a VM in the trash gets the new wrapping of its key too. */
    bool rewraps = memcmp(&config->lock, &next.config.lock, sizeof(config->lock)) != 0;
    if (vm->hold[0])
        return PPN_ERROR_BUSY;
    if (vm->process == VM_PROCESS_LAUNCHING && ppn_demand_has_data_disks(demand) &&
        !ppn_disks_equal(demand, &next.config.demand))
        return PPN_ERROR_BUSY; /* the image is being resized for the old layout */
    if (next.removing || (next.status.state == PPN_VM_TRASHED && !rewraps) ||
        next.status.state == PPN_VM_PREPARED)
        return PPN_ERROR_CONFLICT;
    next.config = *config;
    next.ownership = *ownership;
    if (vm_record_check(&next) || demand->disk_bytes < vm->record.config.demand.disk_bytes ||
        !ppn_disks_contain(demand, &vm->record.config.demand))
        return PPN_ERROR_INVALID;
    outdated->memory_bytes =
        runs && now.memory_bytes != demand->memory_bytes ? now.memory_bytes : 0;
    outdated->vcpus = runs && now.vcpus != demand->vcpus ? now.vcpus : 0;
    outdated->disk_bytes = now.disk_bytes < demand->disk_bytes ? now.disk_bytes : 0;
    if (ppn_demand_has_data_disks(demand))
        keep_disks(vm, &next);
    if (next.status.oversized_bytes <= ppn_vm_disk_rounded(config))
        next.status.oversized_bytes = 0;
    vm->disk_checked = vm->disk_checked && outdated->disk_bytes == 0;
    follow_lan(&next, runs);

    uint64_t old_min_bytes = vm->record.config.demand.min_memory_bytes;
    vm->record = next;
    vm_balloon_reconfigure(vm, old_min_bytes);
    return PPN_OK;
}

void vm_encrypt(struct vm *vm, const struct vm_record *sealed)
{
    struct vm_record *record = &vm->record;
    record->encrypting = sealed != NULL;
    if (!sealed)
        return;
    PPN_ASSERT(vm->process == VM_PROCESS_NONE);
    PPN_ASSERT(ppn_config_sealed(&sealed->config) || !ppn_config_sealed(&record->config));
    record->config.demand.encrypted = true;
    record->config.demand.sealed = ppn_vm_lock_sealed(&sealed->config.lock);
    record->config.demand.image_hash = (struct ppn_hash){0};
    record->config.lock = sealed->config.lock;
    memcpy(record->config.layout_tag, sealed->config.layout_tag, PPN_LAYOUT_TAG_SIZE);
    record->config.revision++;
    memset(record->login_secret, 0, sizeof(record->login_secret));
    memcpy(record->login_sealed, sealed->login_sealed, sizeof(record->login_sealed));
    memcpy(record->firewall_tag, sealed->firewall_tag, sizeof(record->firewall_tag));
    PPN_ASSERT(vm_record_check(record) == PPN_OK);
}

void vm_sizes_catch_up(struct vm *vm)
{
    vm->record.status.outdated.memory_bytes = 0;
    vm->record.status.outdated.vcpus = 0;
    memset(vm->record.status.outdated_disks, 0, sizeof(vm->record.status.outdated_disks));
    vm->record.status.added_cd_drives = vm->record.status.rescue_boot = false;
    vm->record.status.windows_cpu = false;
    vm->record.status.devices = (struct ppn_windows_devices){0};
    vm_lan_catch_up(&vm->record);
}

bool vm_disk_measured(struct vm *vm, uint64_t bytes)
{
    struct ppn_vm_status *status = &vm->record.status;
    uint64_t outdated = bytes < vm->record.config.demand.disk_bytes ? bytes : 0;
    uint64_t oversized = bytes > ppn_vm_disk_rounded(&vm->record.config) ? bytes : 0;
    bool changed = outdated != status->outdated.disk_bytes || oversized != status->oversized_bytes;

    vm->disk_checked = true;
    if (bytes == 0)
        return false;

    status->outdated.disk_bytes = outdated;
    status->oversized_bytes = oversized;
    return changed;
}

bool vm_disk_due(const struct vm *vm)
{
    const struct vm_record *record = &vm->record;
    if (ppn_demand_has_data_disks(&record->config.demand))
        return false;
    if (vm->disk_checked || record->removing || !vm_disk_allows(VM_USE_GROWTH, vm_core_uses(vm)))
        return false;
    /* An encrypted guest is paused while its disk grows; ppn-node may have died meanwhile. */
    bool left_paused = record->config.demand.encrypted && record->status.state == PPN_VM_PAUSED &&
                       vm->pause == VM_PAUSE_OTHER && !record->status.balloon.exceeded;
    if (vm->process != VM_PROCESS_NONE)
        return vm->answers && (record->status.state == PPN_VM_RUNNING || left_paused);
    return record->status.outdated.disk_bytes != 0 && record->status.state != PPN_VM_TRASHED;
}
