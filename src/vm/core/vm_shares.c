// SPDX-License-Identifier: ISC
#include "vm/core/vm_shares.h"

#include "lib/base/assert.h"
#include "lib/base/limits.h"
#include "lib/base/number.h"
#include "lib/model/vm_fields.h"

enum {
    GROWTH_SHARE = 4, /* of its memory, by which a starved guest grows at a time */
    GROWING_S = 60    /* after each step, in which it may turn out to need another */
};

static uint64_t returned(const struct vm *vm)
{
    return vm_balloon_size_bytes(vm) - vm_balloon_share_bytes(vm);
}

static int64_t spare(const struct vm_shares *shares)
{
    return shares->free_bytes < shares->available_bytes ? shares->free_bytes
                                                        : shares->available_bytes;
}

static uint32_t priority(const struct vm *vm)
{
    return vm->record.config.demand.priority;
}

/* Lists the running guests that are below their size, the highest priority first. */
static uint32_t list_shrunk(const struct vm_shares *shares, struct vm *list[static PPN_VMS_MAX])
{
    uint32_t found = 0;
    PPN_ASSERT(shares->count <= PPN_VMS_MAX);

    for (uint32_t i = 0; i < shares->count; i++) {
        struct vm *vm = shares->vms[i];
        if (vm->process != VM_PROCESS_ALIVE || returned(vm) == 0)
            continue;

        uint32_t at = found++;
        for (; at > 0 && priority(vm) > priority(list[at - 1]); at--)
            list[at] = list[at - 1];
        list[at] = vm;
    }
    return found;
}

bool vm_shares_in_force(const struct vm_shares *shares, const struct vm *starting)
{
    for (uint32_t i = 0; i < shares->count; i++)
        if (shares->vms[i]->record.want_running && returned(shares->vms[i]) > 0)
            return true;
    return returned(starting) > 0;
}

/* ---- shrinking ---- */

static bool is_shrinking(const struct vm_shares *shares, const struct vm *vm)
{
    return vm->balloon.reclaiming &&
           !ppn_due(ppn_after(vm->balloon.reclaimed_at, ppn_seconds(VM_SHARES_WAIT_S)),
                    shares->now);
}

static uint64_t reclaimable(const struct vm_shares *shares, const struct vm *vm)
{
    if (vm->process == VM_PROCESS_NONE || vm->pause != VM_PAUSE_NONE ||
        vm->record.status.balloon.state != PPN_BALLOON_READY ||
        (vm->balloon.reclaiming && !is_shrinking(shares, vm)))
        return 0;

    return ppn_minus(vm_balloon_share_bytes(vm), vm->record.config.demand.min_memory_bytes);
}

/* A guest adds to MemAvailable only what it has touched. */
static bool could_free(const struct vm_shares *shares, int64_t need)
{
    int64_t free_bytes = shares->free_bytes, available = shares->available_bytes;

    for (uint32_t i = 0; i < shares->count; i++) {
        const struct vm *vm = shares->vms[i];
        uint64_t most = reclaimable(shares, vm);
        uint64_t touched =
            ppn_minus(vm->balloon.used_bytes, vm->record.config.demand.min_memory_bytes);

        free_bytes += (int64_t)most;
        available += (int64_t)ppn_min(most, touched);
    }
    return need <= free_bytes && need <= available;
}

static void reclaim_below(const struct vm_shares *shares, uint32_t priority_limit)
{
    for (uint32_t i = 0; i < shares->count; i++)
        if (priority(shares->vms[i]) < priority_limit && reclaimable(shares, shares->vms[i]) > 0)
            vm_balloon_reclaim(shares->vms[i], shares->now);
}

static uint64_t start_saving(const struct vm *vm)
{
    return ppn_max(returned(vm),
                   ppn_balloon_boot_saving_bytes(&vm->record.config, &vm->record.status));
}

bool vm_shares_would_help(const struct vm_shares *shares, const struct vm *vm, uint64_t need_bytes)
{
    PPN_ASSERT(vm->process == VM_PROCESS_NONE);

    return (int64_t)ppn_minus(need_bytes, returned(vm)) > spare(shares) &&
           could_free(shares, (int64_t)ppn_minus(need_bytes, start_saving(vm)));
}

void vm_shares_make_space(const struct vm_shares *shares, struct vm *waiting, uint64_t need_bytes)
{
    uint64_t saving = start_saving(waiting);
    int64_t least = (int64_t)ppn_minus(need_bytes, saving);

    if (saving > 0)
        waiting->record.status.balloon.share_bytes = vm_balloon_size_bytes(waiting) - saving;
    /* Even if it fits now, it has the better claim to the memory of less important guests. */
    reclaim_below(shares, least > spare(shares) ? UINT32_MAX : priority(waiting));
}

/* ---- growing ---- */

static void give(struct vm_shares *shares, struct vm *vm, uint64_t bytes)
{
    vm_balloon_grant(vm, vm_balloon_share_bytes(vm) + bytes);
    shares->free_bytes -= (int64_t)bytes;
    shares->available_bytes -= (int64_t)bytes;
}

bool vm_shares_relieve(struct vm_shares *shares)
{
    struct vm *list[PPN_VMS_MAX];

    for (uint32_t i = 0, count = list_shrunk(shares, list); i < count; i++) {
        struct vm *vm = list[i];
        uint64_t over = ppn_minus(vm->balloon.used_bytes, vm_balloon_share_bytes(vm));
        uint64_t more = ppn_min(over + VM_SHARES_STEP_BYTES, returned(vm));
        if (!vm->record.status.balloon.exceeded)
            continue;

        if ((int64_t)more <= spare(shares)) {
            give(shares, vm, more);
        } else if (could_free(shares, (int64_t)more)) {
            reclaim_below(shares, UINT32_MAX);
            break;
        }
    }

    for (uint32_t i = 0; i < shares->count; i++)
        if (is_shrinking(shares, shares->vms[i]))
            return true;
    return false;
}

/* A VM that is off keeps its share while memory is short, so that it can be started again. */
static void release_stopped(const struct vm_shares *shares, int64_t left)
{
    for (uint32_t i = 0; i < shares->count; i++) {
        struct vm *vm = shares->vms[i];
        struct ppn_vm_sizes sizes = ppn_vm_sizes_now(&vm->record.config, &vm->record.status);

        if (vm->process == VM_PROCESS_NONE &&
            (int64_t)vm_host_memory_bytes(sizes, vm->record.kvm) <= left)
            vm->record.status.balloon.share_bytes = 0;
    }
}

/* Shrinks the guests that can do with their minimum, if that leaves `need` free. */
static bool reclaim_unneeded(const struct vm_shares *shares, int64_t need)
{
    struct vm *list[PPN_VMS_MAX];
    struct vm_shares donors = *shares;

    donors.vms = list;
    donors.count = 0;
    for (uint32_t i = 0; i < shares->count; i++)
        if (!vm_balloon_would_starve_at_minimum(shares->vms[i]))
            list[donors.count++] = shares->vms[i];
    if (!could_free(&donors, need))
        return false;

    reclaim_below(&donors, UINT32_MAX);
    return true;
}

/* A starved guest grows in steps, so that it takes little more from the others than it needs. It
 * still runs, so VMs that wait come first, unless no shrinking could start them. Returns whether
 * guests were asked to shrink. */
static bool grow_starved(struct vm_shares *shares, struct vm *const *list, uint32_t count)
{
    int64_t kept = VM_SHARES_HEADROOM_BYTES +
                   (could_free(shares, shares->waiting_bytes) ? shares->waiting_bytes : 0);

    for (uint32_t i = 0; i < count; i++) {
        struct vm *vm = list[i];
        uint64_t least = ppn_min(VM_SHARES_STEP_BYTES, returned(vm));
        uint64_t step = ppn_max(vm_balloon_share_bytes(vm) / GROWTH_SHARE, least);
        int64_t left = spare(shares) - kept;
        if (!vm_balloon_is_starved(vm))
            continue;

        if (left >= (int64_t)least) {
            give(shares, vm, ppn_min(ppn_min(step, returned(vm)), (uint64_t)left));
            vm->balloon.growing_until = ppn_after(shares->now, ppn_seconds(GROWING_S));
        } else if (reclaim_unneeded(shares, kept + (int64_t)least)) {
            return true;
        }
    }
    return false;
}

void vm_shares_grow(struct vm_shares *shares)
{
    struct vm *list[PPN_VMS_MAX];
    if (grow_starved(shares, list, list_shrunk(shares, list)))
        return;

    uint32_t count = list_shrunk(shares, list);
    int64_t left = spare(shares) - shares->waiting_bytes, missing = 0;
    bool any_growing = false;

    for (uint32_t i = 0; i < count; i++) {
        missing += (int64_t)returned(list[i]);
        any_growing |= !ppn_due(list[i]->balloon.growing_until, shares->now);
    }
    /* A guest that uses more than its minimum cannot give memory back, so none gets it meanwhile. */
    if (left < missing && any_growing)
        return;
    if (left < missing)
        left -= VM_SHARES_HEADROOM_BYTES;

    for (uint32_t i = 0; i < count && left > 0; i++) {
        uint64_t more = ppn_min((uint64_t)left, returned(list[i]));
        bool partial = more < returned(list[i]);
        if (list[i]->balloon.reclaiming ||
            (partial && (more < VM_SHARES_STEP_BYTES || list[i]->record.status.balloon.exceeded)))
            continue;

        give(shares, list[i], more);
        left -= (int64_t)more;
    }
    release_stopped(shares, left - VM_SHARES_HEADROOM_BYTES);
}
