// SPDX-License-Identifier: ISC
#include "vm/core/vm_balloon.h"

#include "lib/base/number.h"
#include "lib/model/vm_fields.h"
#include "vm/core/vm.h"

#define MIB ((uint64_t)1 << 20)

enum {
    STEP_MAX_MS = 2 * VM_BALLOON_STATS_S * 1000, /* of a longer gap, only this much counts */
    MARGIN_SHARE = 16, /* of a size, so that a guest near a limit does not cross it all the time */
    BOOT_MARGIN_SHARE = 8,
    STARVED_SHARE = 8 /* of a guest's memory; with less available, it is starved */
};

static uint64_t minimum(const struct vm *vm)
{
    return vm->record.config.demand.min_memory_bytes;
}

uint64_t vm_balloon_size_bytes(const struct vm *vm)
{
    return ppn_vm_sizes_now(&vm->record.config, &vm->record.status).memory_bytes;
}

uint64_t vm_balloon_share_bytes(const struct vm *vm)
{
    return vm_balloon_size_bytes(vm) -
           ppn_balloon_returned_bytes(&vm->record.config, &vm->record.status);
}

uint64_t vm_balloon_target_bytes(const struct vm *vm)
{
    uint64_t share = vm_balloon_share_bytes(vm);

    return vm->balloon.asking ? ppn_min(minimum(vm), share) : share;
}

static void set_share(struct vm *vm, uint64_t bytes)
{
    vm->record.status.balloon.share_bytes = bytes < vm_balloon_size_bytes(vm) ? bytes : 0;
}

static void enter(struct vm *vm, enum ppn_balloon_state state, bool asking)
{
    vm->record.status.balloon.state = state;
    vm->balloon.asking = asking;
    vm->balloon.reclaiming = false;
    vm->balloon.state_ms = 0;
}

/* ---- the config and the process ---- */

static bool has_minimum(const struct vm *vm)
{
    return minimum(vm) != 0 && minimum(vm) < vm_balloon_size_bytes(vm);
}

static void follow_config(struct vm *vm)
{
    const struct ppn_balloon_status *status = &vm->record.status.balloon;

    if (!has_minimum(vm))
        enter(vm, PPN_BALLOON_OFF, false);
    else if (vm->process != VM_PROCESS_NONE && !status->enabled)
        enter(vm, PPN_BALLOON_NEEDS_RESTART, false);
    else if (status->state == PPN_BALLOON_OFF || status->state == PPN_BALLOON_NEEDS_RESTART)
        enter(vm, PPN_BALLOON_UNTESTED, false);
}

/* No guest runs, so the share may rise freely: it is checked against the machine before a start. */
static void fit_share_to_boot(struct vm *vm)
{
    const struct ppn_balloon_status *status = &vm->record.status.balloon;

    if (status->share_bytes == 0 || status->boot_bytes == 0 || !has_minimum(vm))
        set_share(vm, 0);
    else
        set_share(vm, ppn_max(ppn_max(status->share_bytes, status->boot_bytes), minimum(vm)));
}

void vm_balloon_launch(struct vm *vm)
{
    struct ppn_balloon_status *status = &vm->record.status.balloon;

    status->enabled = has_minimum(vm);
    follow_config(vm);
    if (status->enabled && status->state != PPN_BALLOON_READY)
        status->state = PPN_BALLOON_UNTESTED;
    vm->balloon = (struct vm_balloon){.asking = status->enabled, .booting = true};
}

void vm_balloon_process_ended(struct vm *vm)
{
    struct ppn_balloon_status *status = &vm->record.status.balloon;

    status->enabled = status->exceeded = false;
    status->returnable_bytes = 0;
    vm->balloon = (struct vm_balloon){0};
    follow_config(vm);
    fit_share_to_boot(vm);
}

void vm_balloon_reconfigure(struct vm *vm, uint64_t old_min_bytes)
{
    if (minimum(vm) < old_min_bytes) {
        vm->balloon.proven = false;
        enter(vm, PPN_BALLOON_UNTESTED, false);
    }

    follow_config(vm);
    if (vm->process == VM_PROCESS_NONE)
        fit_share_to_boot(vm);
}

/* ---- what the host sees ---- */

static void note_boot(struct vm *vm)
{
    uint64_t peak = vm->balloon.peak_bytes;

    vm->record.status.balloon.boot_bytes =
        ppn_min((peak + peak / BOOT_MARGIN_SHARE) / MIB * MIB + MIB, vm_balloon_size_bytes(vm));
}

/* Each change makes the other members fetch this machine's list, so small ones are left out. */
static void note_returnable(struct vm *vm)
{
    struct ppn_balloon_status *status = &vm->record.status.balloon;
    uint64_t now =
        status->state == PPN_BALLOON_READY ? ppn_minus(vm->balloon.used_bytes, minimum(vm)) : 0;
    uint64_t apart =
        ppn_max(now, status->returnable_bytes) - ppn_min(now, status->returnable_bytes);

    if (now == 0 || apart >= vm_balloon_size_bytes(vm) / MARGIN_SHARE)
        status->returnable_bytes = now;
}

void vm_balloon_measure(struct vm *vm, uint64_t resident_bytes)
{
    struct vm_balloon *balloon = &vm->balloon;
    struct ppn_balloon_status *status = &vm->record.status.balloon;
    struct ppn_vm_sizes sizes = ppn_vm_sizes_now(&vm->record.config, &vm->record.status);
    uint64_t overhead = vm_host_memory_bytes(sizes, vm->record.kvm) - sizes.memory_bytes;

    balloon->used_bytes = ppn_minus(resident_bytes, overhead);
    balloon->peak_bytes = ppn_max(balloon->peak_bytes, balloon->used_bytes);
    if (status->share_bytes == 0 || balloon->used_bytes <= status->share_bytes || status->exceeded)
        return;

    status->exceeded = true;
    balloon->proven = false;
    if (balloon->booting)
        note_boot(vm);
    if (has_minimum(vm))
        enter(vm, PPN_BALLOON_IN_USE, balloon->booting);
}

/* ---- what the guest says ---- */

static void await_minimum(struct vm *vm, const struct vm_balloon_report *report)
{
    struct vm_balloon *balloon = &vm->balloon;
    /* The balloon holds whole pages, and an emulated guest has a few more than its size. */
    bool shrunk = report->actual_bytes <= minimum(vm) + MIB && balloon->used_bytes <= minimum(vm);

    if (!shrunk) {
        if (balloon->state_ms >= (int64_t)VM_BALLOON_SHRINK_S * 1000) {
            balloon->proven = false;
            enter(vm, PPN_BALLOON_REFUSED, false);
        }
        return;
    }

    /* If the daemon missed the boot, the peak since then is the best upper bound. */
    if (balloon->booting || vm->record.status.balloon.boot_bytes == 0)
        note_boot(vm);
    if (balloon->reclaiming)
        set_share(vm, ppn_min(minimum(vm), vm_balloon_share_bytes(vm)));
    balloon->booting = false;
    balloon->proven = true;
    enter(vm, PPN_BALLOON_READY, false);
}

static void follow_usage(struct vm *vm)
{
    struct vm_balloon *balloon = &vm->balloon;
    enum ppn_balloon_state state = vm->record.status.balloon.state;
    uint64_t needed = balloon->needed_bytes;
    bool fits = needed <= minimum(vm) - minimum(vm) / MARGIN_SHARE;
    bool retries =
        state == PPN_BALLOON_REFUSED && balloon->state_ms >= (int64_t)VM_BALLOON_RETRY_S * 1000;

    balloon->proven |= state == PPN_BALLOON_READY; /* an earlier daemon or machine has seen it */
    balloon->busy_reports = needed > minimum(vm) + MIB ? balloon->busy_reports + 1 : 0;
    if (state != PPN_BALLOON_REFUSED && balloon->busy_reports >= VM_BALLOON_BUSY_REPORTS)
        enter(vm, PPN_BALLOON_IN_USE, false);
    else if (state == PPN_BALLOON_IN_USE && fits && balloon->proven)
        enter(vm, PPN_BALLOON_READY, false);
    else if ((state == PPN_BALLOON_UNTESTED && balloon->busy_reports == 0) ||
             (fits && (state == PPN_BALLOON_IN_USE || retries)))
        enter(vm, PPN_BALLOON_UNTESTED, true);
}

static bool starves_in(const struct vm *vm, uint64_t bytes)
{
    return vm->balloon.needed_bytes > bytes - bytes / STARVED_SHARE;
}

static void follow_need(struct vm *vm, const struct vm_balloon_report *report)
{
    struct vm_balloon *balloon = &vm->balloon;
    uint64_t share = vm->record.status.balloon.share_bytes;

    balloon->needed_bytes = ppn_minus(report->actual_bytes, report->available_bytes);
    if (share == 0 || !starves_in(vm, share))
        balloon->starved_reports = 0;
    else if (balloon->starved_reports < VM_BALLOON_STARVED_REPORTS)
        balloon->starved_reports++;
}

/* `fresh`: the driver has sent new statistics. */
static void follow_driver(struct vm *vm, bool fresh, int64_t passed_ms)
{
    struct vm_balloon *balloon = &vm->balloon;
    int64_t limit_s = balloon->has_driver ? VM_BALLOON_SILENCE_S : VM_BALLOON_BOOT_S;

    balloon->silent_ms = fresh ? 0 : balloon->silent_ms + passed_ms;
    balloon->state_ms = balloon->has_driver ? balloon->state_ms + passed_ms : 0;
    balloon->has_driver |= fresh;

    if (fresh && vm->record.status.balloon.state == PPN_BALLOON_NO_DRIVER) {
        enter(vm, PPN_BALLOON_UNTESTED, balloon->booting);
    } else if (balloon->silent_ms >= limit_s * 1000) {
        /* The request is withdrawn, because a driver may obey it without sending statistics. */
        balloon->has_driver = balloon->proven = false;
        balloon->starved_reports = 0;
        enter(vm, PPN_BALLOON_NO_DRIVER, false);
    }
}

void vm_balloon_hear(struct vm *vm, struct ppn_instant now, const struct vm_balloon_report *report)
{
    struct vm_balloon *balloon = &vm->balloon;
    const struct ppn_balloon_status *status = &vm->record.status.balloon;
    int64_t passed_ms = ppn_between(balloon->reported_at, now).ns / 1000000;

    balloon->reported_at = now;
    if (vm->pause != VM_PAUSE_NONE || status->exceeded || !status->enabled)
        return;

    /* A guest whose minimum was removed keeps its share until there is memory, and may starve. */
    bool fresh = report->stats_stamp != 0 && report->stats_stamp != balloon->stats_stamp;
    balloon->stats_stamp = report->stats_stamp;
    if (fresh && !balloon->asking)
        follow_need(vm, report);
    if (!has_minimum(vm))
        return;

    follow_driver(vm, fresh, passed_ms < STEP_MAX_MS ? passed_ms : STEP_MAX_MS);
    if (balloon->asking && balloon->has_driver)
        await_minimum(vm, report);
    else if (fresh)
        follow_usage(vm);
    note_returnable(vm);
}

bool vm_balloon_is_starved(const struct vm *vm)
{
    return vm->balloon.starved_reports >= VM_BALLOON_BUSY_REPORTS && !vm->balloon.asking &&
           !vm->record.status.balloon.exceeded;
}

bool vm_balloon_would_starve_at_minimum(const struct vm *vm)
{
    return starves_in(vm, minimum(vm));
}

/* ---- shares ---- */

void vm_balloon_reclaim(struct vm *vm, struct ppn_instant now)
{
    struct vm_balloon *balloon = &vm->balloon;
    if (balloon->reclaiming)
        return;

    enter(vm, PPN_BALLOON_READY, true);
    balloon->reclaiming = true;
    balloon->reclaimed_at = now;
}

void vm_balloon_grant(struct vm *vm, uint64_t share_bytes)
{
    set_share(vm, share_bytes);
    vm->balloon.starved_reports = 0;
    vm->record.status.balloon.exceeded = false;
}
