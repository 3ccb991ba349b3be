// SPDX-License-Identifier: ISC
#pragma once

/* The state machine of one VM. It compares the requested state with the observed state and decides
 * the next step. Pure: no process, no file, no clock, no random numbers. The shell (vm_host.h)
 * carries out the updates and reports the results.
 *
 *   PREPARED --start--> STARTING --QMP says running--> RUNNING --stop--> STOPPING --exit--> STOPPED
 *                          ^                            |   ^ |
 *                          |                       exit |   | | the disk cannot be written
 *                          +------ WAITING <------------+   PAUSED
 *
 *   any, off --remove--> TRASHED --restore--> STOPPED      TRASHED --purge, or 7 days--> no VM
 *
 * record.want_running is separate from the state. It changes only with start, stop, kill and
 * remove, or when the guest switches itself off. A wanted VM that ends for another reason becomes
 * WAITING. It starts again when the machine has room (vm_start.h), after a pause that doubles from
 * 5 s to 5 min. It does not start again if restart is NEVER, if it never ran (its request tries
 * another node), or while the machine shuts down.
 *
 *   what dies                   then
 *   QEMU                        WAITING, started again
 *   ppn-node                    RESTORED_ALIVE: the guest noticed nothing
 *   the host, any time          RESTORED_DEAD: WAITING, on the disk as the power cut left it
 *   the host, in cloud-init     the same, with a note; the guest repeats its login setup
 *
 * SIGKILL loses the dirty bitmaps, so that the whole disk has to be read again. When the owner
 * forces a guest off, or its shutdown times out, QEMU is therefore asked to quit first. That stops
 * the guest without notice. Every other reason to end a guest sends SIGKILL, even during a quit.
 *
 * A sealed VM (struct vm_transit) is neither launched nor continued, and takes no request but
 * KILL, DISOWN and OWN.
 *
 * An encrypted VM whose key is not here is WAITING, whatever its restart rule, and is due at once
 * when the key comes.
 *
 * A guest that does not boot stays RUNNING, with its likely cause (vm_boot.h). */

#include "lib/base/error.h"
#include "lib/base/time.h"
#include "lib/model/vm.h"
#include "vm/core/vm_balloon.h"
#include "vm/core/vm_boot.h"
#include "vm/core/vm_health.h"
#include "vm/core/vm_report.h"
#include "vm/core/vm_msg.h"

enum { VM_LOOK_AGAIN_S = 10 }; /* after NO_ROOM */
enum { VM_QUIT_S = 5 };        /* from VM_UPDATE_QUIT to VM_UPDATE_KILL */

/* A removal raises the config's revision by this much, so that an older copy of the VM does not
 * catch up through a few changes (pool/ownership/removal.h). */
enum { VM_REMOVAL_REVISIONS = 100 };

struct vm_config {
    struct ppn_duration start_timeout;      /* launch to QMP's first answer, then it is killed */
    struct ppn_duration stop_timeout;       /* ACPI power-down to exit, then it is killed */
    struct ppn_duration press_interval;     /* repeats the power button; booting guests miss it */
    struct ppn_duration reconnect_interval; /* to QMP, while the process lives */
    struct ppn_duration restart_first, restart_max; /* the pause before a start after a crash */
    struct ppn_duration calm;                       /* running this long resets the pause */
    uint32_t trash_hours;                           /* then the files are deleted */
};

/* 30 s, 60 s, 5 s, 1 s, 5 s to 5 min, 10 min, 7 days. */
struct vm_config vm_config_default(void);

enum vm_event_kind {
    VM_EVENT_TIME, /* the deadline came; also safe at any other time */
    /* Requests. */
    VM_EVENT_START,
    VM_EVENT_STOP,      /* power-down, and a kill after the time-out */
    VM_EVENT_KILL,      /* quit: see below */
    VM_EVENT_REMOVE,    /* as STOP, and then into the trash */
    VM_EVENT_DISOWN,    /* as KILL, and then into the trash; text: why, or NULL; revision */
    VM_EVENT_RESTORE,   /* out of the trash; text: a new name, or NULL */
    VM_EVENT_PURGE,     /* TRASHED: deletes the files; text: why, or NULL */
    VM_EVENT_OWN,       /* ownership: replaces that of the record */
    VM_EVENT_WANT,      /* as START, but it is WAITING until the shell agrees */
    VM_EVENT_CHANGE,    /* config, ownership. INVALID: out of range, or a smaller disk */
    VM_EVENT_PUBLISH,   /* publication: one more. FULL */
    VM_EVENT_UNPUBLISH, /* publication: all with this port, protocol and domain. NOT_FOUND */
    /* Decided by the shell. */
    VM_EVENT_AUTOSTART, /* a WAITING one may start now */
    VM_EVENT_NO_ROOM,   /* it may not: text */
    VM_EVENT_HOST_OFF,  /* the machine shuts down: power-down; want_running stays */
    VM_EVENT_ROOM,      /* there is free space on the disk again */
    VM_EVENT_HOLD,      /* a task holds it: text: why, or NULL for no more; keep_off */
    VM_EVENT_HALT,      /* for that task, as HOST_OFF: stop_timeout; force */
    VM_EVENT_TRANSIT,   /* transit */
    VM_EVENT_ENCRYPT,   /* "ppn encrypt" decides: sealed; or NULL: the new files have their names */
    VM_EVENT_KEY,       /* locked; text: why, or NULL */
    VM_EVENT_HOUR,      /* TRASHED: one more hour */
    /* Observed. */
    VM_EVENT_RESTORED_ALIVE, /* first event of a record read back from the disk: a process ... */
    VM_EVENT_RESTORED_DEAD,  /* ... holds the VM's lock, or none does; text: it has just arrived */
    VM_EVENT_LAUNCHED,       /* text: a missing feature, for people, or NULL */
    VM_EVENT_LAUNCH_FAILED,  /* text; locked: only its key is missing, so it waits */
    VM_EVENT_RUNNING,        /* QMP negotiated, and QEMU says that the guest's CPUs run */
    VM_EVENT_PAUSED,         /* QEMU paused the guest: text; disk_full */
    VM_EVENT_BEGUN,          /* the guest's cloud-init said that it begins */
    VM_EVENT_READY,          /* cloud-init finished a boot: errors */
    VM_EVENT_APP,            /* the guest has checked its app: errors */
    VM_EVENT_SAMPLE,         /* sample; due while boot.watched, and after each POWERDOWN */
    VM_EVENT_HARDWARE,       /* hardware */
    VM_EVENT_DISK_SIZE,      /* after vm_disk_due: disk_bytes, or 0 if that is not known */
    VM_EVENT_GUEST_OFF,      /* the guest switched itself off */
    VM_EVENT_GUEST_RESET,
    VM_EVENT_TPM_LOST, /* its swtpm has ended, and QEMU runs on */
    VM_EVENT_QMP_LOST,
    VM_EVENT_EXITED, /* text: QEMU's last message, may be "" */
    VM_EVENT_FILES_REMOVED,
    VM_EVENT_KINDS
};

struct vm_event {
    enum vm_event_kind kind;
    const char *text; /* see above; else NULL. Copied. */
    const struct ppn_advice *advice; /* of the text, or NULL */
    const struct ppn_publication *publication;
    const struct ppn_vm_ownership *ownership;
    struct ppn_duration stop_timeout; /* STOP: 0 is the configured one */
    bool disk_full;                   /* PAUSED: goes on by itself once there is room */
    bool keep_off;                    /* HOLD: no launch */
    bool force;                       /* HALT: without asking the guest */
    bool quit; /* KILL: QEMU may quit first. RESTORED_ALIVE: it was asked to quit already */
    bool for_move;                    /* HOST_OFF: the VM leaves, and the machine stays on */
    bool errors;
    bool locked; /* its node does not have its key */
    uint32_t revision; /* DISOWN: the least revision of its config in the trash */
    struct vm_transit transit;
    uint64_t disk_bytes;
    const struct ppn_vm_config *config;
    const struct vm_record *sealed; /* only its lock and its sealed login secret count */
    struct vm_boot_sample sample;
    struct ppn_vm_hardware hardware;
};

/* Work for the shell. A kind that is requested twice while pending is done once. The shell works in
 * this order. The second group waits until the present record is on the disk. The first does not,
 * so a guest can be ended even if the disk cannot be written. */
enum vm_update_kind {
    VM_UPDATE_PUBLISH,      /* vm_info() differs from what was published */
    VM_UPDATE_CONNECT,      /* QMP to the process: RUNNING, PAUSED or QMP_LOST */
    VM_UPDATE_CONTINUE,     /* let the paused guest go on: RUNNING, or PAUSED again */
    VM_UPDATE_POWERDOWN,    /* ask the guest to shut down (vm/host/running/vm_shutdown.h) */
    VM_UPDATE_QUIT,         /* ask QEMU to store its bitmaps and exit (vm_quit.h) */
    VM_UPDATE_KILL,         /* SIGKILL; EXITED follows */
    VM_UPDATE_FORGET,       /* the last update of a VM */
    VM_UPDATE_REMOVE_FILES, /* the VM's directory: FILES_REMOVED */
    VM_UPDATE_PERSIST,      /* write vm->record */

    VM_UPDATE_REMOVED, /* report that the VM is in the trash */
    VM_UPDATE_LAUNCH,  /* LAUNCHED or LAUNCH_FAILED */
    VM_UPDATE_KINDS
};

enum { VM_UPDATES_MAX = 6 };

struct vm_update {
    uint32_t count;
    enum vm_update_kind kinds[VM_UPDATES_MAX];
};

/* The state of the QEMU process. People do not see it. */
enum vm_process {
    VM_PROCESS_NONE,
    VM_PROCESS_LAUNCHING, /* LAUNCH was requested; no result yet */
    VM_PROCESS_ALIVE      /* runs until EXITED */
};

/* Why a Windows guest is not frozen for its backups and snapshots. */
enum vm_vss_fault { VM_VSS_NO_FAULT, VM_VSS_OLD_AGENT, VM_VSS_REFUSED };

enum vm_pause { VM_PAUSE_NONE, VM_PAUSE_FULL, VM_PAUSE_OTHER };

struct vm {
    struct vm_config config;
    struct vm_record record;
    enum vm_process process;
    bool answers;       /* QMP answers */
    bool ran;           /* QMP reported that this process runs the guest */
    bool killed;        /* QUIT or KILL was requested for this process */
    bool forced;        /* the guest was asked to shut down, and killed when it did not */
    bool guest_off;     /* the guest switched itself off, the exit is due */
    bool host_off;      /* it ends because the machine shuts down */
    bool disk_checked;  /* against its config, since the last launch or resize */
    bool first_process; /* nothing ran on this disk before */
    bool halted;        /* it ends for the task that holds it; host_off is set too */
    bool leaving;       /* it shuts down for a move; host_off is set too */
    bool lacked_space;  /* a full disk has paused it during that shutdown */
    bool kept_off;      /* that task allows no launch */
    bool fenced;        /* this process may be frozen (vm_fence.h), so its silence is no fault */
    char hold[PPN_REASON_MAX + 1]; /* why a task holds it; "": none does */
    enum vm_pause pause;
    bool tpm_lost;
    enum vm_vss_fault vss_fault; /* at the last freeze of this process */
    char io_limits_failure[PPN_REASON_MAX / 2]; /* set by vm/host/running/vm_io_limits.c */
    bool locked;
    struct ppn_damage_status damage; /* set by vm/host/damage/vm_damage.c */
    char note[PPN_REASON_MAX + 1]; /* a feature that this process lacks */
    struct ppn_packed_advice note_advice;
    struct vm_boot boot;           /* of this process */
    struct vm_health health;       /* of its app, in this process */
    struct vm_report report;       /* likewise */
    struct vm_balloon balloon;     /* likewise */
    uint32_t crashes;              /* in a row */
    struct ppn_instant running;    /* since when; PPN_NEVER: not */
    struct ppn_instant start_at;   /* WAITING: not before */
    struct ppn_instant start_deadline, stop_deadline, quit_deadline, press_at, reconnect_at;
};

/* The record is either a new one (PREPARED; persist it yourself before people may rely on it) or
 * one read back, which VM_EVENT_RESTORED_* must follow. */
void vm_init(struct vm *vm, const struct vm_config *config, const struct vm_record *record);

/* Fills *update. A late observation is ignored and never causes INVALID. CONFLICT: the request does
 * not fit the state, or BUSY: a task holds the VM; the update is empty then. */
enum ppn_error vm_step(struct vm *vm, struct ppn_instant now, const struct vm_event *event,
                       struct vm_update *update) PPN_CHECK;

/* The time that its guest gets to shut down. asked: that of the request, or 0. */
struct ppn_duration vm_stop_timeout(const struct vm *vm, struct ppn_duration asked);

/* PPN_NEVER when nothing is waited for. */
struct ppn_instant vm_deadline(const struct vm *vm);

/* Whether the shell should now compare the disk with its config, and grow it (vm_growth.h). */
bool vm_disk_due(const struct vm *vm);

struct ppn_vm_info vm_info(const struct vm *vm);

#define VM_MEMORY_MIN ((uint64_t)32 << 20)
#define VM_MEMORY_MAX ((uint64_t)1 << 40)
#define VM_DISK_MAX   ((uint64_t)1 << 42)
enum { VM_VCPUS_MAX = 64 };

/* Checks that names, sizes, enums and slot are in range, for new records and those from the
 * disk. */
enum ppn_error vm_record_check(const struct vm_record *record) PPN_CHECK;

/* The slot in the record of a VM. A folder from another machine or a backup may have a slot that is
 * in use here. */
struct vm_slot {
    uint32_t slot; /* PPN_VMS_MAX: unknown (only if fixed) */
    bool fixed;    /* its guest runs there, or its record is damaged */
    bool moved;    /* out: another one has its slot, so it got a free one */
};

/* Makes the slots unique. In a conflict a fixed VM keeps its slot, else the first in the list. */
void vm_slots_separate(struct vm_slot *slots, uint32_t count);

/* Memory of the host that a VM may take in all: guest memory, QEMU itself, and under TCG its
 * translation cache (vm_tb_mib). The one number that placement, admission and launch share. */
uint64_t vm_host_memory_bytes(struct ppn_vm_sizes sizes, bool kvm);
uint32_t vm_tb_mib(uint64_t guest_bytes);

/* QEMU has a thread for each vCPU and up to 64 for its disks. Without control groups the limit
 * applies to its user id. Nodes in namespaces of one machine share that id. */
enum { VM_TASKS_MAX = 1024 };
_Static_assert(VM_TASKS_MAX >= 2 * (VM_VCPUS_MAX + 64), "a healthy QEMU stays far below its limit");

/* Limits for the processes of a VM. A healthy VM never reaches the memory and task limits; they
 * restrict a QEMU that an attacker controls. */
struct vm_limits {
    uint64_t memory_bytes;
    uint64_t throttle_bytes; /* of a shrunk guest, which stalls above this; else 0 */
    uint32_t cpus;  /* CPU time, as a number of CPUs */
    uint32_t tasks; /* processes and threads */
};
struct vm_limits vm_limits(const struct vm_record *record);
