// SPDX-License-Identifier: ISC
#include "services/replica/target_rewind.h"

#include <string.h>

#include "lib/base/step.h"
#include "lib/model/disk_layout.h"
#include "node/vms/directory.h"
#include "node/vms/own_vms.h"
#include "vm/core/vm_msg.h"
#include "vm/host/vm_host.h"
#include "vm/replica/vm_replica.h"
#include "vm/replica/vm_replica_pin.h"

/* Each pin takes one of this machine's PPN_VMS_MAX slots. */
enum { LIMITED_SOURCE_PINS_MAX = 16 };

static void on_pinned(void *context, const struct ppn_failure *failure)
{
    struct node_target *target = context;
    target->pinning = false;
    target->pin_failure = failure != NULL ? *failure : (struct ppn_failure){0};
    node_own_vms_described(target->flows->own_vms, false);
}

static bool is_ahead(const struct vm_replica *replica, const struct replica_timeline *timeline)
{
    struct vm_replica_status status = vm_replica_status(replica);
    struct replica_generation generation = {status.origin.branch, status.origin.generation};
    return status.filled_bytes == 0 && replica_is_ahead(timeline, status.origin.epoch, generation);
}

static bool is_pin_of(const struct vm_record *entry, const struct ppn_request_id *vm)
{
    struct ppn_request_id id;
    return vm_trash_is_pinned(entry) &&
           ppn_request_id_parse(entry->status.protection.rewound_vm, &id) == PPN_OK &&
           ppn_request_id_equal(&id, vm);
}

/* Pins are counted in the trash, because they outlive their replica. */
static enum ppn_error check_pin_limit(const struct node_target *target,
                                      const struct vm_replica *replica, struct ppn_failure *failure)
{
    const struct node_pool *pool = target->flows->pool;
    const struct vm_record *entry, *present = vm_replica_present_entry(replica);
    uint32_t of_vm = 0, of_source = 0, of_both = 0;

    for (uint32_t i = 0; (entry = vm_host_record_at(target->flows->host, i)) != NULL; i++) {
        if (entry == present || !vm_trash_is_pinned(entry))
            continue;

        bool same_vm = is_pin_of(entry, &target->vm);
        bool same_source = node_member_was(pool, &target->source, &entry->replica_source);
        of_vm += same_vm;
        of_source += same_source;
        of_both += same_vm && same_source;
    }

    bool limited = !node_member_operates(pool, &target->source);
    if (of_vm >= VM_REPLICA_PINS_MAX || (limited && of_both > 0))
        return ppn_fail_with(
            failure, PPN_ERROR_FULL, PPN_NEXT(KEEP_CURRENT, target->name),
            "its disk went back in time again; restore a kept state, or use {next}");
    if (limited && of_source >= LIMITED_SOURCE_PINS_MAX)
        return ppn_fail_with(
            failure, PPN_ERROR_FULL, PPN_NEXT(STATUS),
            "its disk went back in time, like %d others that need your decision in {next}",
            LIMITED_SOURCE_PINS_MAX);
    return PPN_OK;
}

uint64_t node_limited_pin_bytes(const struct node_flows *flows, const struct ppn_request_id *vm)
{
    const struct vm_record *entry;
    uint64_t sum = 0;

    for (uint32_t i = 0; (entry = vm_host_record_at(flows->host, i)) != NULL; i++) {
        struct node_member source;
        if (!(vm != NULL ? is_pin_of(entry, vm) : vm_trash_is_pinned(entry)))
            continue;
        if (!node_member_now(flows->pool, &entry->replica_source, &source) ||
            (source.rights & PPN_RIGHT_OPERATE) == 0)
            sum += ppn_disks_total_bytes(&entry->config.demand);
    }
    return sum;
}

struct rented_search {
    const struct node_pool *pool;
    char vm[PPN_UUID_TEXT];
    bool only_plain;
    struct node_member member;
    char entry[PPN_NAME_MAX + 1]; /* "" until one is found */
};

static bool find_rented_pin(void *context, const struct node_vm *entry)
{
    struct rented_search *search = context;
    if (strcmp(entry->info.status.protection.rewound_vm, search->vm) != 0 ||
        (search->only_plain && entry->info.config.demand.encrypted) ||
        !node_member_by_id(search->pool, &entry->node, &search->member) ||
        (search->member.rights & PPN_RIGHT_RENTED) == 0)
        return true;

    memcpy(search->entry, entry->info.config.name, sizeof(search->entry));
    return false;
}

enum ppn_error node_check_rented_pins(const struct node_flows *flows, const struct ppn_vm_info *vm,
                                      bool only_plain, struct ppn_failure *failure)
{
    struct rented_search search = {.pool = flows->pool, .only_plain = only_plain};
    ppn_request_id_text(&vm->id, search.vm);
    node_vm_each(flows->directory, find_rented_pin, &search);
    if (search.entry[0] == '\0')
        return PPN_OK;

    return ppn_fail_with(failure, PPN_ERROR_CONFLICT,
                         PPN_NEXT_OR(PPN_STEP(STATUS), PPN_STEP(KEEP_CURRENT, vm->config.name)),
                         "%s is rented, and keeps its newer state as %s. First restore that (see "
                         "{next}), or discard it: {other}",
                         search.member.name, search.entry);
}

enum ppn_error node_target_check_timeline(struct node_target *target,
                                          const struct replica_timeline *timeline,
                                          struct ppn_failure *failure)
{
    struct vm_replica *replica = vm_replica_find(target->store, &target->vm);
    const char *name = target->flows->pool->name;
    if (replica == NULL || target->core.reserved ||
        (!target->pinning && !is_ahead(replica, timeline)))
        return PPN_OK;

    node_target_invalidate_ticket(target);
    if (!target->pinning && check_pin_limit(target, replica, failure) != PPN_OK)
        return PPN_ERROR_FULL;

    if (!target->pinning && target->core.work == REPLICA_TARGET_NOTHING) {
        target->pinning = true;
        vm_replica_pin(replica, on_pinned, target);
    }

    if (target->pin_failure.code != PPN_OK)
        return ppn_fail_with(failure, target->pin_failure.code, target->pin_failure.advice,
                             "its disk went back in time, and %s cannot save the newer state: %s",
                             name, target->pin_failure.text);
    return ppn_fail(failure, PPN_ERROR_BUSY,
                    "its disk went back in time, and %s is saving the newer state", name);
}

void node_target_describe_pin(const struct node_target *target, struct ppn_vm_info *entry)
{
    const struct vm_replica *replica = vm_replica_find(target->store, &target->vm);
    struct ppn_protection_status *status = &entry->status.protection;

    for (uint32_t i = 0; replica != NULL && i < vm_replica_recovery_points(replica)->count; i++) {
        const struct ppn_request_id *point = &vm_replica_recovery_points(replica)->all[i].id;
        const struct vm_record *record = vm_replica_point_in_trash(replica, point);
        if (record != NULL && ppn_request_id_equal(&record->id, &entry->id))
            (void)ppn_text_copy(status->rewound_point, sizeof(status->rewound_point),
                                vm_recovery_point_name(point).text);
    }
}
