// SPDX-License-Identifier: ISC
#include "vm/core/vm_disk_use.h"

#include "lib/base/assert.h"
#include "vm/core/vm.h"

_Static_assert(VM_USES < 32, "a set of uses has a bit for each");

#define MOVING (VM_USE(OVERLAYS) | VM_USE(HANDOVER))
/* QEMU has, or may still have, the jobs and exports of a round. */
#define IN_ROUND (VM_USE(ROUND) | VM_USE(CLEANUP))
/* HANDOVER is not listed, because a move that catches up needs a round of the locked VM. */
#define BEFORE_ROUNDS                                                                              \
    (VM_USE(CREATION) | VM_USE(ADOPTION) | VM_USE(TRANSITION) | VM_USE(TASK) | VM_USE(QUIET) |     \
     VM_USE(ENCRYPTION) | VM_USE(GROWTH) | VM_USE(MOVE) | VM_USE(OVERLAYS) | VM_USE(LOG_CHANGE))

static const struct rule {
    vm_disk_uses waits_for, interrupts;
} rules[VM_USES] = {
    /* The owner's requests interrupt a round, which can start over. */
    [VM_USE_LAUNCH] = {0, VM_USE(ROUND)},
    [VM_USE_TASK] = {VM_USE(CLEANUP) | VM_USE(ADOPTION) | VM_USE(TRANSITION) | VM_USE(SHUTDOWN),
                     VM_USE(ROUND)},
    [VM_USE_SNAPSHOT] = {MOVING, 0},
    [VM_USE_ENCRYPTION] = {MOVING | VM_USE(CREATION) | VM_USE(ENCRYPTION), 0},
    [VM_USE_MOVE] = {VM_USE(CLEANUP) | VM_USE(ADOPTION), VM_USE(ROUND)},
    [VM_USE_GROWTH] = {MOVING | VM_USE(CLEANUP) | VM_USE(ADOPTION) | VM_USE(TASK) | VM_USE(READER) |
                           VM_USE(ENCRYPTION),
                       VM_USE(ROUND)},

    [VM_USE_CLEANUP] = {MOVING, 0},
    [VM_USE_ROUND] = {BEFORE_ROUNDS | VM_USE(SHUTDOWN), 0},
    [VM_USE_LAST_ROUND] = {BEFORE_ROUNDS, 0},

    /* The filter stays as it is during a task, because the recovery of a snapshot depends on it. */
    [VM_USE_LOG] = {MOVING | VM_USE(CATCH_UP), 0},
    [VM_USE_LOG_ATTACH] = {IN_ROUND | MOVING | VM_USE(TASK) | VM_USE(CATCH_UP) | VM_USE(GROWTH), 0},
    [VM_USE_LOG_DETACH] = {IN_ROUND | VM_USE(TASK), 0},
    [VM_USE_LOG_YIELD] = {IN_ROUND, 0},

    /* A scrub yields to everything except rounds, with which it shares the disk like another
     * round. */
    [VM_USE_SCRUB] = {~VM_USE(ROUND), 0},
};

static enum vm_disk_use first_of(vm_disk_uses uses)
{
    return (enum vm_disk_use)__builtin_ctz(uses);
}

struct vm_disk_answer vm_disk_decide(enum vm_disk_use use, vm_disk_uses present)
{
    PPN_ASSERT(use < VM_USES && present >> VM_USES == 0);
    vm_disk_uses awaited = present & rules[use].waits_for;
    vm_disk_uses interrupted = present & rules[use].interrupts;

    if (awaited != 0)
        return (struct vm_disk_answer){VM_DISK_WAIT, first_of(awaited)};
    if (interrupted != 0)
        return (struct vm_disk_answer){VM_DISK_YIELD, first_of(interrupted)};
    return (struct vm_disk_answer){VM_DISK_GO, VM_USES};
}

bool vm_disk_allows(enum vm_disk_use use, vm_disk_uses present)
{
    return vm_disk_decide(use, present).verdict == VM_DISK_GO;
}

vm_disk_uses vm_record_uses(const struct vm_record *record)
{
    vm_disk_uses uses = 0;

    if (record->status.state == PPN_VM_PREPARED)
        uses |= VM_USE(CREATION);
    if (record->transit.overlays > 0 || record->transit.merging)
        uses |= VM_USE(OVERLAYS);
    if (record->transit.sealed)
        uses |= VM_USE(HANDOVER);
    if (record->encrypting)
        uses |= VM_USE(ENCRYPTION);
    return uses;
}

vm_disk_uses vm_core_uses(const struct vm *vm)
{
    vm_disk_uses uses = vm_record_uses(&vm->record);
    bool has_process = vm->process != VM_PROCESS_NONE;

    if (vm->hold[0])
        uses |= vm->kept_off ? VM_USE(TASK) : VM_USE(READER);
    if (has_process && !vm->record.want_running)
        uses |= VM_USE(SHUTDOWN);
    if (has_process && (vm->host_off || vm->killed || vm->guest_off))
        uses |= VM_USE(TRANSITION);
    return uses;
}

bool vm_is_moving(const struct vm_record *record)
{
    return (vm_record_uses(record) & MOVING) != 0;
}
