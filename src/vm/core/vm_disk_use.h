// SPDX-License-Identifier: ISC
#pragma once

/* Decides which work may use a VM's disk now. The caller names its own use and the set of current
 * uses, and one table gives the answer: proceed, wait for X, or X must yield.
 * vm/host/state/vm_disk_present.h collects the set.
 *
 * Invariants, which tests/unit/vm/disk_use_test.c checks:
 * - Of two uses that conflict, neither may begin while the other is active.
 * - No uses wait for each other in a cycle. Most uses are active only while they run. Those that
 *   are also active while they wait have a fixed order.
 * - Work that can be interrupted checks the table again while it runs, and stops when the answer is
 *   WAIT. It gets that answer whenever another active use was told that this work must yield. */

#include <stdint.h>

struct vm;
struct vm_record;

enum vm_disk_use {
    /* States that work may have to wait for. They never ask for permission themselves. */
    VM_USE_CREATION,   /* the VM is prepared, but not committed */
    VM_USE_ADOPTION,   /* a new daemon is searching for the VM's QEMU */
    VM_USE_TRANSITION, /* QEMU is starting or ending, or its monitor is not connected */
    VM_USE_SHUTDOWN,   /* the guest was asked to shut down */
    VM_USE_OVERLAYS,   /* a move has put overlays on the disk, or is merging them */
    VM_USE_HANDOVER,   /* another machine may already own the VM */
    VM_USE_CATCH_UP,   /* a move is waiting for a round */
    VM_USE_READER,     /* a task holds the VM, but allows it to start (vm_hold.h) */
    VM_USE_QUIET,      /* such a task needs a period without rounds */
    VM_USE_LOG_CHANGE, /* the write log's filter is being attached or detached, or is about to be */

    /* Work. */
    VM_USE_LAUNCH,
    VM_USE_TASK,     /* a task holds the VM, and keeps it from starting */
    VM_USE_SNAPSHOT, /* a task that holds the VM also needs this to work on snapshots */
    VM_USE_ENCRYPTION,
    VM_USE_MOVE,
    VM_USE_GROWTH,
    VM_USE_CLEANUP,    /* removing what an interrupted round left in QEMU */
    VM_USE_ROUND,      /* an increment for a replica or a backup (vm_increment.h) */
    VM_USE_LAST_ROUND, /* a round that may run during a shutdown; it counts as ROUND */
    VM_USE_LOG,        /* keeping the write log's filter attached */
    VM_USE_LOG_ATTACH,
    VM_USE_LOG_DETACH,
    VM_USE_LOG_YIELD, /* detaching that filter because other work is waiting */
    VM_USE_SCRUB,     /* a scrub reads and repairs inside rounds, so it counts as ROUND */
    VM_USES
};

/* A set of uses. VM_USE(ROUND) is the set that contains only VM_USE_ROUND. */
typedef uint32_t vm_disk_uses;
#define VM_USE(name) ((vm_disk_uses)1 << VM_USE_##name)

enum vm_disk_verdict {
    VM_DISK_GO,
    VM_DISK_WAIT, /* `other` goes first */
    VM_DISK_YIELD /* `other` must stop; ask again once it has */
};

struct vm_disk_answer {
    enum vm_disk_verdict verdict;
    enum vm_disk_use other; /* VM_USES if the answer is GO */
};

struct vm_disk_answer vm_disk_decide(enum vm_disk_use use, vm_disk_uses present);
bool vm_disk_allows(enum vm_disk_use use, vm_disk_uses present);

/* The uses that a stored record shows, and those that the VM's core knows of. */
vm_disk_uses vm_record_uses(const struct vm_record *record);
vm_disk_uses vm_core_uses(const struct vm *vm);

/* Whether a move has changed the VM's files or locked the VM. */
bool vm_is_moving(const struct vm_record *record);
