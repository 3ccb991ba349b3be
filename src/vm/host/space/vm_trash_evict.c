// SPDX-License-Identifier: ISC
#include "vm/host/space/vm_trash_evict.h"

#include "lib/base/log.h"
#include "lib/os/os_clock.h"
#include "vm/core/vm_eviction.h"
#include "vm/host/state/vm_resources.h"
#include "vm/host/state/vm_state.h"

enum { HOUR_MS = 3600 * 1000 };

struct choice {
    enum vm_shortage shortage;
    struct vm_instance *victim; /* NULL until there is a candidate */
    struct vm_trash_entry entry;
};

static struct vm_trash_entry entry_of(const struct vm_instance *instance)
{
    const struct vm_record *record = &instance->vm.record;

    return (struct vm_trash_entry){
        .kept = record->ownership.standing == PPN_STANDING_SUPERSEDED ||
                record->status.protection.divergence == PPN_DIVERGENCE_CONFIRMED ||
                instance->vm.hold[0],
        .imported = record->imported,
        .spared = !ppn_due(instance->spared_until, os_now(instance->host->loop)),
        .spared_until = instance->spared_until,
        .trash_hours = record->trash_hours,
        .age_hours = (os_clock_wall().unix_ms - record->status.created_unix_ms) / HOUR_MS,
        .used_bytes = instance->disk_used_bytes};
}

static bool may_evict(const struct vm_instance *instance, enum vm_shortage shortage)
{
    struct vm_trash_entry entry = entry_of(instance);

    return instance->vm.record.status.state == PPN_VM_TRASHED &&
           vm_eviction_allowed(shortage, &entry);
}

static bool is_better_victim(const struct choice *choice, const struct vm_instance *instance)
{
    struct vm_trash_entry entry = entry_of(instance);

    return may_evict(instance, choice->shortage) &&
           (!choice->victim || vm_eviction_precedes(choice->shortage, &entry, &choice->entry));
}

static void choose(struct choice *choice, struct vm_instance *instance)
{
    choice->victim = instance;
    choice->entry = entry_of(instance);
}

static void evict(struct vm_instance *instance, vm_event_fn *send, const char *why)
{
    if (instance->vm.record.removing)
        return;

    ppn_log(PPN_LOG_WARN, "trash-early", "vm=%s cause=\"%s\"", instance->vm.record.config.name,
            why);
    send(instance, VM_EVENT_PURGE, why);
}

void vm_trash_evict_for_space(struct vm_host *host, vm_event_fn *send)
{
    struct choice choice = {.shortage = VM_SHORT_OF_SPACE};

    for (uint32_t i = 0; i < host->instance_count; i++)
        if (is_better_victim(&choice, host->instances[i]))
            choose(&choice, host->instances[i]);

    if (choice.victim)
        evict(choice.victim, send, "deleted from the trash early: the disk is full");
}

uint64_t vm_trash_evictable_bytes(const struct vm_host *host)
{
    uint64_t bytes = 0;

    for (uint32_t i = 0; i < host->instance_count; i++)
        if (may_evict(host->instances[i], VM_SHORT_OF_SPACE))
            bytes += host->instances[i]->disk_used_bytes;
    return bytes;
}

void vm_trash_evict_for_spare_space(struct vm_host *host, uint64_t spare_bytes, vm_event_fn *send)
{
    struct choice choice = {.shortage = VM_SHORT_OF_SPARE_SPACE};
    uint32_t count = 0;
    uint64_t bytes = 0;

    for (uint32_t i = 0; i < host->instance_count; i++) {
        struct vm_instance *instance = host->instances[i];
        if (!may_evict(instance, choice.shortage))
            continue;

        count++;
        bytes += instance->disk_used_bytes;
        if (is_better_victim(&choice, instance))
            choose(&choice, instance);
    }

    if (choice.victim && vm_eviction_frees_spare_space(count, bytes, spare_bytes))
        evict(choice.victim, send, "deleted from the trash early: new VMs need its disk space");
}

void vm_trash_evict_for_slots(struct vm_host *host, bool creating, vm_event_fn *send)
{
    struct choice choice = {.shortage = VM_SHORT_OF_SLOTS};
    uint32_t count = host->damaged_count + host->preparation_count + host->expected_count;

    for (uint32_t i = 0; i < host->instance_count; i++) {
        struct vm_instance *instance = host->instances[i];
        if (instance->vm.record.removing && may_evict(instance, choice.shortage))
            continue;

        count++;
        if (is_better_victim(&choice, instance))
            choose(&choice, instance);
    }

    if (choice.victim && vm_eviction_frees_slot(count, creating, &choice.entry))
        evict(choice.victim, send, "deleted from the trash early: this node has too many VMs");
}

/* The address may be from another machine's block, or in use by a VM that has moved away. */
static bool frees_address(struct vm_instance *instance, bool grouped)
{
    struct vm_address *own = &instance->vm.record.status.address, kept = *own, chosen;

    *own = (struct vm_address){0};
    bool freed = vm_host_choose_address(instance->host, grouped, &chosen, NULL) == PPN_OK;
    *own = kept;
    return freed;
}

void vm_trash_evict_for_address(struct vm_host *host, bool grouped, vm_event_fn *send)
{
    struct choice choice = {.shortage = VM_SHORT_OF_ADDRESSES};

    for (uint32_t i = 0; i < host->instance_count; i++) {
        struct vm_instance *instance = host->instances[i];
        if (is_better_victim(&choice, instance) && frees_address(instance, grouped))
            choose(&choice, instance);
    }

    struct vm_instance *victim = choice.victim;
    if (!victim)
        return;

    victim->vm.record.status.address = (struct vm_address){0};
    vm_nic_guest(host->nic, victim->vm.record.slot, &victim->vm.record.status.address,
                 &victim->vm.record.config.demand.firewall);
    evict(victim, send, "deleted from the trash early: a new VM needs its address");
}
