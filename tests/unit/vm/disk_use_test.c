// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "vm/host/instance/vm_instance.h"

/* ---- the table ---- */

static enum vm_disk_verdict verdict(enum vm_disk_use use, enum vm_disk_use other)
{
    return vm_disk_decide(use, 1u << other).verdict;
}

/* How a use appears to the others. */
static enum vm_disk_use shown_as(enum vm_disk_use use)
{
    if (use == VM_USE_LOG_ATTACH || use == VM_USE_LOG_DETACH || use == VM_USE_LOG_YIELD)
        return VM_USE_LOG_CHANGE;
    if (use == VM_USE_LAUNCH)
        return VM_USE_TRANSITION;
    return use == VM_USE_LAST_ROUND || use == VM_USE_SCRUB ? VM_USE_ROUND : use;
}

Test(disk_use, conflicting_work_never_overlaps)
{
    const vm_disk_uses writers = VM_USE(LAUNCH) | VM_USE(TASK) | VM_USE(MOVE) | VM_USE(GROWTH);
    const vm_disk_uses filter = VM_USE(LOG_ATTACH) | VM_USE(LOG_DETACH) | VM_USE(LOG_YIELD);
    const vm_disk_uses conflicts[VM_USES] = {[VM_USE_ROUND] = writers | filter,
                                             [VM_USE_LAST_ROUND] = writers | filter,
                                             [VM_USE_SCRUB] = writers | filter};

    for (enum vm_disk_use a = 0; a < VM_USES; a++)
        for (enum vm_disk_use b = 0; b < VM_USES; b++)
            if (conflicts[a] >> b & 1)
                cr_expect(verdict(a, shown_as(b)) != VM_DISK_GO &&
                              verdict(b, shown_as(a)) != VM_DISK_GO,
                          "uses %d and %d", (int)a, (int)b);
}

Test(disk_use, work_that_must_yield_is_told_so)
{
    for (enum vm_disk_use a = 0; a < VM_USES; a++)
        for (enum vm_disk_use b = 0; b < VM_USES; b++)
            if (verdict(a, b) == VM_DISK_YIELD)
                cr_expect_eq(verdict(b, shown_as(a)), VM_DISK_WAIT, "uses %d and %d", (int)a,
                             (int)b);
}

/* These uses are present while they wait. In every set of them, one can proceed. */
Test(disk_use, no_uses_wait_for_each_other)
{
    const vm_disk_uses waiters = VM_USE(LAUNCH) | VM_USE(TASK) | VM_USE(MOVE) | VM_USE(GROWTH) |
                                 VM_USE(CLEANUP) | VM_USE(LOG_ATTACH) | VM_USE(LOG_DETACH) |
                                 VM_USE(LOG_YIELD);

    for (vm_disk_uses set = waiters; set != 0; set = (set - 1) & waiters) {
        vm_disk_uses present = 0;
        bool proceeds = false;

        for (enum vm_disk_use use = 0; use < VM_USES; use++)
            present |= (set >> use & 1) << shown_as(use);
        for (enum vm_disk_use use = 0; use < VM_USES; use++)
            proceeds |= (set >> use & 1) && vm_disk_allows(use, present);
        cr_assert(proceeds, "set %x", set);
    }
}

/* ---- every state of a VM, against each feature's conditions written out ---- */

static struct vm_host host;
static struct vm_instance instance = {.host = &host};
static bool connected, log_changes, head_start;

bool wrapped_negotiated(const struct vm_qmp *qmp) __asm__("__wrap_vm_qmp_negotiated");
bool wrapped_negotiated(const struct vm_qmp *qmp)
{
    (void)qmp;
    return connected;
}

struct ppn_instant wrapped_now(const struct os_loop *loop) __asm__("__wrap_os_now");
struct ppn_instant wrapped_now(const struct os_loop *loop)
{
    (void)loop;
    return ppn_after(instance.shared_at, ppn_seconds(head_start ? 9 : 10));
}

static bool write_log_changes(const struct vm_instance *asked)
{
    (void)asked;
    return log_changes;
}

static bool next_bit(uint32_t *bits)
{
    bool bit = *bits & 1;
    *bits >>= 1;
    return bit;
}

enum { STATE_BITS = 23 };

/* Returns false if no VM can be in this state. */
static bool enter_state(uint32_t bits)
{
    struct vm *vm = &instance.vm;

    vm->hold[0] = next_bit(&bits) ? 'x' : '\0';
    vm->kept_off = next_bit(&bits);
    instance.rounds_paused = next_bit(&bits);
    head_start = next_bit(&bits);
    instance.departing = next_bit(&bits);
    instance.catching_up = next_bit(&bits);
    if ((!vm->hold[0] && (vm->kept_off || instance.rounds_paused || head_start)) ||
        (instance.catching_up && !instance.departing))
        return false;

    vm->process = next_bit(&bits) ? VM_PROCESS_ALIVE : VM_PROCESS_NONE;
    vm->answers = connected = next_bit(&bits);
    vm->killed = next_bit(&bits);
    vm->guest_off = next_bit(&bits);
    vm->host_off = next_bit(&bits);
    instance.exited = next_bit(&bits);
    if (vm->process == VM_PROCESS_NONE && (connected || instance.exited))
        return false;

    vm->record.want_running = next_bit(&bits);
    vm->record.transit.overlays = next_bit(&bits);
    vm->record.transit.merging = next_bit(&bits);
    vm->record.transit.sealed = next_bit(&bits);
    vm->record.encrypting = next_bit(&bits);
    vm->record.status.state = next_bit(&bits) ? PPN_VM_PREPARED : PPN_VM_RUNNING;
    vm->disk_checked = next_bit(&bits);
    instance.find_tries = next_bit(&bits);
    instance.tracking = next_bit(&bits);
    instance.tidied = next_bit(&bits);
    log_changes = next_bit(&bits);
    return true;
}

/* Returns the first use whose answer is wrong, or VM_USES. */
static enum vm_disk_use first_wrong_answer(void)
{
    const struct vm *vm = &instance.vm;
    const struct vm_transit *transit = &vm->record.transit;
    bool runs = vm->process != VM_PROCESS_NONE, sought = instance.find_tries > 0;
    bool prepared = vm->record.status.state == PPN_VM_PREPARED;
    bool layered = transit->overlays > 0 || transit->merging, moving = layered || transit->sealed;
    bool tracked = instance.tracking || (!instance.tidied && connected && !moving);
    bool ends =
        runs && (vm->host_off || vm->killed || vm->guest_off || instance.exited || !connected);
    bool stops = runs && !vm->record.want_running;
    bool fixed = vm->hold[0] || moving || vm->record.encrypting;
    bool grows = !vm->disk_checked && !fixed && (!runs || (connected && !prepared));
    bool no_round = vm->kept_off || instance.rounds_paused || head_start || layered ||
                    ((instance.departing || transit->sealed) && !instance.catching_up) || grows ||
                    log_changes || sought || prepared || vm->record.encrypting || ends;

    const bool waits[VM_USES] = {[VM_USE_LAUNCH] = instance.tracking,
                                 [VM_USE_TASK] = sought || tracked || ends || stops,
                                 [VM_USE_SNAPSHOT] = moving,
                                 [VM_USE_ENCRYPTION] = prepared || moving || vm->record.encrypting,
                                 [VM_USE_MOVE] = sought || tracked,
                                 [VM_USE_GROWTH] = fixed || sought || tracked,
                                 [VM_USE_CLEANUP] = moving,
                                 [VM_USE_ROUND] = no_round || stops,
                                 [VM_USE_LAST_ROUND] = no_round,
                                 [VM_USE_LOG] = moving || instance.catching_up,
                                 [VM_USE_LOG_ATTACH] = tracked || vm->kept_off || moving ||
                                                       instance.catching_up || grows,
                                 [VM_USE_LOG_DETACH] = tracked || vm->kept_off,
                                 [VM_USE_LOG_YIELD] = tracked};

    vm_disk_uses present = vm_disk_present(&instance);
    for (enum vm_disk_use use = VM_USE_LAUNCH; use <= VM_USE_LOG_YIELD; use++)
        if (vm_disk_allows(use, present) == waits[use])
            return use;
    return waits[VM_USE_ROUND] && vm_disk_allows(VM_USE_SCRUB, present) ? VM_USE_SCRUB : VM_USES;
}

Test(disk_use, every_state_gets_the_expected_answers)
{
    static struct os_closure opened;

    host.growth_look = &opened;
    host.increments = (struct vm_increments *)&opened;
    host.write_logs = (struct vm_write_logs *)&opened;
    host.write_log_changes = write_log_changes;
    instance.vm.record.status.outdated.disk_bytes = 1;

    for (uint32_t bits = 0; bits < 1u << STATE_BITS; bits++)
        if (enter_state(bits) && first_wrong_answer() != VM_USES)
            cr_assert_fail("state %x, use %d", bits, (int)first_wrong_answer());
}
