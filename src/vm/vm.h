// SPDX-License-Identifier: ISC
#pragma once

/* The life of one VM: what was asked for against what is observed, and what to do about it. Pure:
 * no process, no file, no clock. The shell (vm_host.h) carries the updates out and reports what
 * came of them. Nothing here draws lots, so there is no seed.
 *
 *   PREPARED --start--> STARTING --QMP says running--> RUNNING --stop--> STOPPING --exit--> STOPPED
 *                          ^                            |   ^ |
 *                          |                       exit |   | | the disk cannot be written
 *                          +------ WAITING <------------+   PAUSED
 *
 *   any, off --remove--> TRASHED --restore--> STOPPED      TRASHED --purge, or 7 days--> no VM
 *
 * The owner's wish (record.want_running) and the state are two things. Only start, stop, kill and
 * remove change the wish, and a guest that switches itself off. What ends in any other way while it
 * is wanted is WAITING: it starts again, after a pause that doubles from 5 s to 5 min, when the
 * shell finds that the host has room (vm_start.h). Three cases are not started again: restart is
 * NEVER, the VM never served (its request tries another node), and the host is shutting down.
 *
 *   what dies                   then
 *   QEMU                        WAITING, started again
 *   ppn-node                    RESTORED_ALIVE: the guest noticed nothing
 *   the host, any time          RESTORED_DEAD: WAITING, on the disk as the power cut left it
 *   the host, in cloud-init     the same, on a new disk; the old one is kept aside until READY
 *
 * Not being ready in time means "still booting" and never "failed". */

#include "base/error.h"
#include "base/time.h"
#include "base/vm.h"
#include "vm/vm_msg.h"

enum { VM_LOOK_AGAIN_S = 10 }; /* after NO_ROOM */

struct vm_config {
    struct ppn_duration start_timeout;      /* launch to QMP's first answer, then it is killed */
    struct ppn_duration first_boot_timeout; /* cloud-init not done by then: its disk is kept */
    struct ppn_duration stop_timeout;       /* ACPI power-down to exit, then it is killed */
    struct ppn_duration press_interval;     /* the power button again: early guests miss it */
    struct ppn_duration reconnect_interval; /* to QMP, while the process lives */
    struct ppn_duration restart_first, restart_max; /* the pause before a start after a crash */
    struct ppn_duration calm;                       /* ran so long: the next pause is the first */
    uint32_t trash_hours;                           /* then the files are deleted */
};

/* 30 s, 10 min, 60 s, 5 s, 1 s, 5 s to 5 min, 10 min, 7 days. */
struct vm_config vm_config_default(void);

enum vm_event_kind {
    VM_EVENT_TIME, /* the deadline came; also safe at any other time */
    /* Asked for. */
    VM_EVENT_START,
    VM_EVENT_STOP, /* power-down, and a kill after the time-out */
    VM_EVENT_KILL,
    VM_EVENT_REMOVE,    /* into the trash; ends the guest at once, if it runs; text: why, or NULL */
    VM_EVENT_RESTORE,   /* out of it; text: a new name, or NULL */
    VM_EVENT_PURGE,     /* TRASHED: deletes the files; text: why, or NULL */
    VM_EVENT_PUBLISH,   /* publication: one more. FULL */
    VM_EVENT_UNPUBLISH, /* publication: all with this port, protocol and domain. NOT_FOUND */
    /* Decided by the shell. */
    VM_EVENT_AUTOSTART, /* a WAITING one may start now */
    VM_EVENT_NO_ROOM,   /* it may not: text */
    VM_EVENT_HOST_OFF,  /* the host shuts down: power-down, and the wish stays */
    VM_EVENT_ROOM,      /* there is free space on the disk again */
    VM_EVENT_HOUR,      /* TRASHED: one more hour */
    /* Observed. */
    VM_EVENT_RESTORED_ALIVE, /* first event of a record read back from the disk: a process ... */
    VM_EVENT_RESTORED_DEAD,  /* ... holds the VM's lock, or none does */
    VM_EVENT_DISK_MADE,
    VM_EVENT_DISK_FAILED,   /* text */
    VM_EVENT_LAUNCHED,      /* text: what it has to do without, for people, or NULL */
    VM_EVENT_LAUNCH_FAILED, /* text */
    VM_EVENT_RUNNING,       /* QMP negotiated, and QEMU says that the guest's CPUs run */
    VM_EVENT_PAUSED,        /* QEMU holds them: text; disk_full */
    VM_EVENT_BEGUN,         /* the guest's cloud-init said that it begins */
    VM_EVENT_READY,         /* and its last first-boot stage that it ended */
    VM_EVENT_GUEST_OFF,     /* the guest switched itself off */
    VM_EVENT_GUEST_RESET,
    VM_EVENT_QMP_LOST,
    VM_EVENT_EXITED, /* text: QEMU's last words, may be "" */
    VM_EVENT_FILES_REMOVED,
    VM_EVENT_KINDS
};

struct vm_event {
    enum vm_event_kind kind;
    const char *text; /* see above; else NULL. Copied. */
    const struct ppn_publication *publication;
    struct ppn_duration stop_timeout; /* STOP: 0 is the configured one */
    bool disk_full;                   /* PAUSED: goes on by itself once there is room */
};

/* What is to be done. Each kind is pending or it is not: said twice, it is done once. The shell
 * carries them out in this order, those of the second group only when the record, as it is then, is
 * on the disk. So a disk that cannot be written keeps no guest from being ended. */
enum vm_update_kind {
    VM_UPDATE_PUBLISH,      /* vm_info() differs from what was published */
    VM_UPDATE_CONNECT,      /* QMP to the process: RUNNING, PAUSED or QMP_LOST */
    VM_UPDATE_CONTINUE,     /* let the paused guest go on: RUNNING, or PAUSED again */
    VM_UPDATE_POWERDOWN,    /* ACPI power button through QMP */
    VM_UPDATE_KILL,         /* SIGKILL; EXITED follows */
    VM_UPDATE_FORGET,       /* the last update of a VM */
    VM_UPDATE_REMOVE_FILES, /* the VM's directory: FILES_REMOVED */
    VM_UPDATE_PERSIST,      /* write vm->record */

    VM_UPDATE_REMOVED,   /* for everybody else it is gone: in the trash */
    VM_UPDATE_MAKE_DISK, /* an empty overlay, what is there goes aside: DISK_MADE or _FAILED */
    VM_UPDATE_LAUNCH,    /* LAUNCHED or LAUNCH_FAILED */
    VM_UPDATE_KINDS
};

enum { VM_UPDATES_MAX = 6 };

struct vm_update {
    uint32_t count;
    enum vm_update_kind kinds[VM_UPDATES_MAX];
};

/* Where the machinery is, beneath the state that people see. */
enum vm_process {
    VM_PROCESS_NONE,
    VM_PROCESS_DISK,      /* the overlay is being made */
    VM_PROCESS_LAUNCHING, /* LAUNCH was said, its outcome is open */
    VM_PROCESS_ALIVE      /* runs until EXITED */
};

enum vm_pause { VM_PAUSE_NONE, VM_PAUSE_FULL, VM_PAUSE_OTHER };

struct vm {
    struct vm_config config;
    struct vm_record record;
    enum vm_process process;
    bool answers;       /* QMP does */
    bool ran;           /* QMP said so of this process */
    bool killed;        /* KILL was said for this process */
    bool guest_off;     /* the guest switched itself off, the exit is due */
    bool host_off;      /* it ends because the host does */
    bool first_process; /* nothing ran on this disk before */
    enum vm_pause pause;
    char note[PPN_REASON_MAX + 1]; /* what this process has to do without */
    uint32_t resets;               /* of this process, before ready */
    uint32_t crashes;              /* in a row */
    struct ppn_instant running;    /* since when; PPN_NEVER: not */
    struct ppn_instant start_at;   /* WAITING: not before */
    struct ppn_instant start_deadline, first_boot_deadline, stop_deadline, press_at, reconnect_at;
};

/* The record is either a new one (PREPARED; persist it yourself before people may rely on it) or
 * one read back, which VM_EVENT_RESTORED_* must follow. */
void vm_init(struct vm *vm, const struct vm_config *config, const struct vm_record *record);

/* Fills *update. INVALID never happens by timing: an observation that no longer matters is ignored.
 * CONFLICT: what was asked for does not fit the state (the update is empty). */
enum ppn_error vm_step(struct vm *vm, struct ppn_instant now, const struct vm_event *event,
                       struct vm_update *update) PPN_CHECK;

/* PPN_NEVER when nothing is waited for. */
struct ppn_instant vm_deadline(const struct vm *vm);

struct ppn_vm_info vm_info(const struct vm *vm);

#define VM_MEMORY_MIN ((uint64_t)32 << 20)
#define VM_MEMORY_MAX ((uint64_t)1 << 40)
#define VM_DISK_MAX   ((uint64_t)1 << 42)
enum { VM_VCPUS_MAX = 64 };

/* A record of a new VM that is sound enough to run: names, sizes, enums and slot in range. Also for
 * records read back. */
enum ppn_error vm_record_check(const struct vm_record *record) PPN_CHECK;

/* The slot in the record of a VM. The folder of another machine, or of a backup, comes with one
 * that somebody may have here. */
struct vm_slot {
    uint32_t slot; /* PPN_VMS_MAX: not known; of a fixed one only */
    bool fixed;    /* its guest runs there, or its record is damaged */
    bool moved;    /* out: another one has its slot, so it got a free one */
};

/* Leaves each slot to one VM: to a fixed one, else to the first in the list. */
void vm_slots_separate(struct vm_slot *slots, uint32_t count);

/* Memory of the host that a VM may take in all: guest memory, QEMU itself, and under TCG its
 * translation cache (vm_tb_mib). The one number that placement, admission and launch share. */
uint64_t vm_host_memory_bytes(uint64_t guest_bytes, bool kvm);
uint32_t vm_tb_mib(uint64_t guest_bytes);

/* QEMU has a thread for each vCPU and up to 64 for its disks. Where there are no control groups the
 * limit is one of its user, whom nodes in namespaces of one machine share. */
enum { VM_TASKS_MAX = 1024 };
_Static_assert(VM_TASKS_MAX >= 2 * (VM_VCPUS_MAX + 64), "a healthy QEMU stays far below its limit");

/* What the host gives a VM's processes at most. A healthy VM never meets the limits of memory and
 * tasks: they are for a QEMU that somebody broke into. */
struct vm_limits {
    uint64_t memory_bytes;
    uint32_t cpus;  /* as much time as so many CPUs have */
    uint32_t tasks; /* processes and threads */
};
struct vm_limits vm_limits(const struct vm_record *record);
