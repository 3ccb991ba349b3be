// SPDX-License-Identifier: ISC
#include "lib/base/number.h"
#include "lib/model/disk_layout.h"
#include "lib/model/qcow2_cache.h"
#include "node/vms/spawn/spawn_room_internal.h"

#include "lib/base/step.h"
#include "lib/host/facts.h"
#include "lib/model/disk.h"
#include "lib/model/vm_fields.h"
#include "node/keys/keys.h"
#include "node/pool/labels.h"
#include "node/pool/owners.h"
#include "node/pool/pool.h"
#include "node/vms/spawn/spawn.h"
#include "vm/core/vm.h"
#include "vm/host/running/vm_balloons.h"
#include "vm/host/space/vm_thin.h"
#include "vm/host/state/vm_keys.h"
#include "vm/host/state/vm_priority.h"

struct fleet_reserve node_spawn_target_reserved(const struct node_spawn_target *target)
{
    struct fleet_reserve sum = {0};
    struct fleet_hold_view hold;
    struct ppn_vm_info info;
    uint32_t cursor = 0;
    while (fleet_hold_next(node_spawn_core(target->spawn), &cursor, &hold)) {
        if (vm_host_find(target->host, &hold.id, &info))
            continue;
        sum.memory_bytes += hold.reserve.memory_bytes;
        sum.disk_bytes += hold.reserve.disk_bytes;
        sum.vcpus += hold.reserve.vcpus;
    }
    return sum;
}

void node_spawn_target_describe(struct node_spawn_target *target, struct placement_node *self,
                                struct ppn_profile *profile, struct ppn_load *load)
{
    struct node_pool *pool = target->pool;
    struct vm_host_usage usage = vm_host_usage(target->host);
    struct fleet_reserve promised = node_spawn_target_reserved(target);
    *load = pool->load;
    load->memory_reserved_bytes =
        usage.memory_bytes + promised.memory_bytes + pool->options.memory_reserve_bytes;
    load->vcpus_reserved = usage.vcpus + promised.vcpus;
    *profile = pool->profile;
    node_labels_of(pool, &pool->identity.id, profile);
    *self = (struct placement_node){
        .id = pool->identity.id,
        .name = pool->name,
        .rights = node_rights(pool),
        .profile = profile,
        .load = load,
        .state = PLACEMENT_STATE_ALIVE,
        .sealed = node_keys_sealed(target->keys, NULL),
    };
}

/* Only starts count guests at their shares. New VMs and moves must find their full size free. */
static void describe_for_start(struct node_spawn_target *target, struct placement_node *self,
                               struct ppn_profile *profile, struct ppn_load *load)
{
    uint64_t returned = vm_balloons_savings(target->host).returned_bytes;
    struct host_memory memory;

    node_spawn_target_describe(target, self, profile, load);
    /* Waiting VMs are left out, because they would block each other. */
    load->memory_reserved_bytes -= returned + vm_host_usage(target->host).waiting_bytes;
    /* The load is a few seconds old, and may not show yet what the guests have returned. */
    if (returned > 0 && host_memory("", &memory) == PPN_OK)
        load->memory_available_bytes = memory.available_bytes;
}

void node_spawn_target_describe_shrunk(struct node_spawn_target *target,
                                       struct placement_node *self, struct ppn_profile *profile,
                                       struct ppn_load *load)
{
    struct vm_balloon_savings savings = vm_balloons_savings(target->host);

    describe_for_start(target, self, profile, load);
    load->memory_reserved_bytes = ppn_minus(load->memory_reserved_bytes + savings.returned_bytes +
                                                vm_host_usage(target->host).waiting_bytes,
                                            savings.possible_bytes);
    load->memory_available_bytes += savings.returnable_bytes;
}

struct fleet_reserve node_room_need(const struct placement_verdict *verdict,
                                    const struct ppn_demand *demand)
{
    return (struct fleet_reserve){verdict->memory_need_bytes, verdict->disk_need_bytes,
                                  demand->vcpus};
}

bool node_room_fits_share(const struct node_spawn_target *target, const struct node_share_ask *ask,
                          struct ppn_failure *why)
{
    return node_share_fits(target->pool, target->host, node_spawn_core(target->spawn), ask, why);
}

static uint64_t disk_free(const struct node_spawn_target *target)
{
    uint64_t held = node_spawn_target_reserved(target).disk_bytes;
    uint64_t unused = vm_host_disk_free(target->host), now = unused > held ? unused - held : 0;
    /* The free space in the node's load also has the reservations subtracted. Use the lower of the
     * two values, because the load is slightly out of date, and describes another disk if the VMs
     * have their own disk. */
    uint64_t told = target->pool->load.disk_free_bytes;
    return now < told ? now : told;
}

/* Returns the disk space to reserve for a request without a disk size. It is at most half of the
 * free space of the machine and of the requester's share, so that the next VM fits too. */
uint64_t node_room_default_disk(const struct node_spawn_target *target, struct node_share_ask ask,
                                uint64_t data_disk_bytes)
{
    struct ppn_failure why = {0};
    uint64_t least = ask.wanted.disk_bytes;
    uint64_t spare = ppn_disk_reservable(target->pool->profile.disk_total_bytes, disk_free(target));
    uint64_t size = ppn_disk_default(spare > least ? (spare - least) / 2 : 0);
    for (; size + data_disk_bytes > least && size > 0; size = ppn_disk_default(size / 2)) {
        ask.wanted.disk_bytes = 2 * size + data_disk_bytes;
        if (node_room_fits_share(target, &ask, &why))
            return size + data_disk_bytes;
    }
    return least;
}

enum ppn_error node_spawn_check_open(const struct node_pool *pool, const struct vm_host *host,
                                     struct ppn_failure *why)
{
    if (vm_host_check_on(host, why) != PPN_OK)
        return PPN_ERROR_REFUSED;
    return pool->battery_low ? ppn_fail(why, PPN_ERROR_REFUSED, NODE_BATTERY_LOW_TEXT) : PPN_OK;
}

static bool leaves_claimed_memory(const struct vm_host *host, const struct vm_record *record,
                                  const struct ppn_load *load,
                                  const struct placement_verdict *verdict, struct ppn_failure *why)
{
    uint64_t free_bytes = verdict->memory_free_bytes < load->memory_available_bytes
                              ? verdict->memory_free_bytes
                              : load->memory_available_bytes;
    uint64_t claimed = vm_priority_claimed_bytes(host, record->config.demand.priority, free_bytes);
    if (claimed == 0 || verdict->memory_need_bytes <= free_bytes - claimed)
        return true;

    (void)ppn_fail_with(why, PPN_ERROR_REFUSED, PPN_NEXT(LIST_VMS),
                        "a waiting VM with a higher priority needs the free memory; see {next}");
    return false;
}

static struct ppn_demand start_demand(const struct vm_record *record)
{
    return (struct ppn_demand){.memory_bytes = record->config.demand.memory_bytes,
                               .vcpus = record->config.demand.vcpus,
                               .kvm_required = record->kvm,
                               .allow_emulation = !record->kvm,
                               .private_only = record->config.demand.private_only};
}

void node_spawn_target_memory(struct node_spawn_target *target, const struct vm_record *record,
                              struct vm_memory_budget *budget)
{
    static struct ppn_profile profile;
    struct placement_node self;
    struct ppn_load load;

    describe_for_start(target, &self, &profile, &load);
    *budget = (struct vm_memory_budget){
        .free_bytes = (int64_t)profile.memory_total_bytes -
                      (int64_t)(PLACEMENT_HOST_RESERVE_BYTES + load.memory_reserved_bytes),
        .available_bytes = load.memory_available_bytes};
    if (record == NULL)
        return;

    const struct ppn_ownership_record *owner = node_owner_of(target->pool, &record->id);
    struct ppn_demand demand = start_demand(record);
    demand.disk_bytes = ppn_disks_total_bytes(&record->config.demand);
    uint64_t spare =
        budget->free_bytes > 0 ? ppn_min((uint64_t)budget->free_bytes, budget->available_bytes) : 0;
    budget->need_bytes =
        placement_memory_need_bytes(&demand, placement_emulated(&profile, &demand)) +
        vm_priority_claimed_bytes(target->host, record->config.demand.priority, spare);
    budget->failed_over = owner != NULL && (owner->kind == PPN_OWNERSHIP_TAKEOVER ||
                                            owner->kind == PPN_OWNERSHIP_FAILOVER);
}

static bool may_start(struct node_spawn_target *target, const struct vm_record *record,
                      bool failover, struct ppn_failure *why)
{
    static struct ppn_profile profile;
    struct placement_node self;
    struct ppn_load load;
    struct placement_verdict verdict;
    struct ppn_demand demand = start_demand(record);
    struct placement_request request = {
        .demand = &demand,
        .whole_disk_bytes = ppn_disks_total_bytes(&record->config.demand),
        .memory_saving_bytes = failover
                                   ? ppn_balloon_boot_saving_bytes(&record->config, &record->status)
                                   : ppn_balloon_returned_bytes(&record->config, &record->status)};
    struct node_member owner;
    /* A VM that has its key still needs a sealed machine, because the key may outlast the approval
     * of the release. A VM without its key reports that separately. */
    demand.sealed = ppn_config_sealed(&record->config) &&
                    vm_keys_have(target->host, &record->config.lock, NULL);
    if (node_member_now(target->pool, ppn_vm_requester(&record->ownership), &owner))
        request.asker_rights = owner.rights;
    if (failover)
        node_spawn_target_describe_shrunk(target, &self, &profile, &load);
    else
        describe_for_start(target, &self, &profile, &load);
    enum placement_reason reason = placement_start(&self, &request, &verdict);
    if (reason == PLACEMENT_KVM)
        (void)ppn_fail(why, PPN_ERROR_REFUSED, "KVM does not work on its machine at the moment");
    else if (reason == PLACEMENT_UNSEALED)
        (void)ppn_fail_with(why, PPN_ERROR_REFUSED, PPN_NEXT(LIST_NODES),
                            "its machine is not sealed now; {next} shows why");
    else if (reason != PLACEMENT_FITS)
        placement_refuse(&self, &request, &verdict, why);
    struct node_share_ask ask = {.member = ppn_vm_requester(&record->ownership),
                                 .vm = &record->id,
                                 .wanted = node_room_need(&verdict, &demand),
                                 .starts = true};
    return reason == PLACEMENT_FITS &&
           (failover || leaves_claimed_memory(target->host, record, &load, &verdict, why)) &&
           node_room_fits_share(target, &ask, why);
}

bool node_spawn_target_room(struct node_spawn_target *target, const struct vm_record *record,
                            struct ppn_failure *why)
{
    return may_start(target, record, false, why);
}

bool node_spawn_target_fits_failover(struct node_spawn_target *target,
                                     const struct vm_record *record, struct ppn_failure *why)
{
    return may_start(target, record, true, why);
}

/* Removes the VM's own resources from the load. Only the sizes that grow are checked. */
static void leave_out(const struct ppn_vm_info *info, bool runs, struct ppn_demand *more,
                      struct ppn_load *load)
{
    struct ppn_vm_sizes held = ppn_vm_sizes_held(&info->config, &info->status);
    struct ppn_vm_sizes now = ppn_vm_sizes_now(&info->config, &info->status);
    uint64_t memory = vm_host_memory_bytes(held, !more->allow_emulation);
    bool cache_grows = ppn_qcow2_cache_extra_bytes(more->disk_bytes) >
                       ppn_qcow2_cache_extra_bytes(held.disk_bytes);
    if (more->memory_bytes <= held.memory_bytes)
        more->memory_bytes = cache_grows ? held.memory_bytes : 0;
    more->vcpus = more->vcpus > held.vcpus ? more->vcpus : 0;
    if (runs && more->memory_bytes > 0) {
        load->memory_reserved_bytes = ppn_minus(load->memory_reserved_bytes, memory);
        load->memory_available_bytes += now.memory_bytes;
    } else {
        load->memory_reserved_bytes = 0;
        load->memory_available_bytes = UINT64_MAX;
    }
    load->vcpus_reserved = runs ? (uint32_t)ppn_minus(load->vcpus_reserved, held.vcpus) : 0;
}

/* The additional space to reserve. A thin disk gets its headroom only as the guest writes. */
static uint64_t more_disk_bytes(const struct vm_host *host, const struct ppn_vm_info *info,
                                const struct ppn_demand *next)
{
    if (next->thin)
        return 0;

    return ppn_minus(ppn_disks_total_bytes(next), ppn_disks_total_bytes(&info->config.demand)) +
           vm_thin_unreserved_bytes(host, &info->id);
}

bool node_spawn_target_may_resize(struct node_spawn_target *target, const struct ppn_vm_info *info,
                                  const struct ppn_demand *next, const json_t *planned,
                                  struct ppn_failure *why)
{
    static struct ppn_profile profile;
    struct placement_node self;
    struct ppn_load load;
    struct placement_verdict verdict;
    enum ppn_vm_state state = info->status.state;
    bool runs = state != PPN_VM_STOPPED && state != PPN_VM_FAILED;
    bool emulated = info->status.isolation == PPN_ISOLATION_TCG;
    struct ppn_demand more = {.memory_bytes = next->memory_bytes,
                              .disk_bytes = ppn_disks_total_bytes(next),
                              .vcpus = next->vcpus,
                              .allow_emulation = emulated};
    struct placement_request request = {.demand = &more, .whole_disk_bytes = more.disk_bytes};
    struct ppn_vm_sizes sizes = {next->memory_bytes, more.disk_bytes, next->vcpus};
    node_spawn_target_describe(target, &self, &profile, &load);
    load.disk_free_bytes = disk_free(target);
    node_planned_add(planned, self.name, &load);
    leave_out(info, runs, &more, &load);
    more.disk_bytes = more_disk_bytes(target->host, info, next);
    request.suggests_thin = !info->config.demand.thin;
    request.vm_name = info->config.name;
    bool grows = ppn_disks_total_bytes(next) > ppn_disks_total_bytes(&info->config.demand);
    if (more.memory_bytes == 0 && more.vcpus == 0 && more.disk_bytes == 0 && !grows)
        return true;
    if (placement_room(&self, &request, &verdict) != PLACEMENT_FITS) {
        placement_refuse(&self, &request, &verdict, why);
        return false;
    }
    struct node_share_ask ask = {.member = ppn_vm_requester(&info->ownership),
                                 .vm = &info->id,
                                 .wanted = {runs ? vm_host_memory_bytes(sizes, !emulated) : 0,
                                            ppn_disks_total_bytes(next), runs ? next->vcpus : 0},
                                 .starts = true};
    return node_room_fits_share(target, &ask, why);
}

struct node_needs node_spawn_target_resize_needs(const struct node_spawn_target *target,
                                                 const struct ppn_vm_info *info,
                                                 const struct ppn_demand *next, bool restarts)
{
    struct node_needs needs = {.disk_bytes = (int64_t)more_disk_bytes(target->host, info, next)};
    enum ppn_vm_state state = info->status.state;

    /* This ignores a thin disk's headroom, so that no preview refuses what would fit. */
    if (next->thin && !info->config.demand.thin)
        needs.disk_bytes = -(int64_t)ppn_minus(ppn_disks_total_bytes(&info->config.demand),
                                               vm_host_data_bytes(target->host, &info->id));
    if (state == PPN_VM_STOPPED || state == PPN_VM_FAILED)
        return needs;

    /* A guest keeps its memory and CPUs until it restarts. */
    struct ppn_vm_sizes held = ppn_vm_sizes_held(&info->config, &info->status);
    struct ppn_vm_sizes kept =
        restarts ? (struct ppn_vm_sizes){0} : ppn_vm_sizes_now(&info->config, &info->status);
    struct ppn_vm_sizes after = {ppn_max(kept.memory_bytes, next->memory_bytes),
                                 ppn_disks_total_bytes(next),
                                 (uint32_t)ppn_max(kept.vcpus, next->vcpus)};
    bool kvm = info->status.isolation != PPN_ISOLATION_TCG;

    needs.memory_bytes =
        (int64_t)vm_host_memory_bytes(after, kvm) - (int64_t)vm_host_memory_bytes(held, kvm);
    needs.vcpus = (int64_t)after.vcpus - held.vcpus;
    return needs;
}
