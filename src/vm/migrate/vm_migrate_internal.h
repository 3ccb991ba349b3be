// SPDX-License-Identifier: ISC
#pragma once

/* Shared by the files of vm/migrate only. */

#include "vm/core/vm_convergence.h"
#include "vm/host/state/vm_scope.h"
#include "vm/migrate/vm_departure.h"
#include "vm/migrate/vm_listen.h"
#include "vm/migrate/vm_relay.h"

/* Names in QEMU. */
#define VM_EXPORT     "disk"
#define VM_MIRROR_JOB "mirror"
#define VM_PEER_NODE  "peer"
#define VM_DISK_FD    "move-disk"
#define VM_MEMORY_FD  "move-memory"

struct vm_merge;

struct vm_moves {
    char outgoing[VM_PATH_MAX + 1];
    struct vm_merge *merges[PPN_VMS_MAX]; /* by slot */
    uint32_t probes;                      /* how many probes have run */
};

/* ---- asking QEMU about its hardware (vm_inspect.c) ---- */

/* The state of vm_inspect_cpu. The script's scope points to it. */
struct vm_inspection {
    struct vm_cpu cpu;
    char candidates[VM_FEATURES_TEXT];
    const char *next;
    char asked[VM_WORD_MAX + 1];
    uint32_t property;
};
/* Fills `cpu`. */
void vm_inspect_cpu(struct vm_script *script);
/* The first function lists the guest's NICs, and the second counts them in `result`. */
void vm_inspect_nics(struct vm_script *script);
size_t vm_inspect_nic_count(const struct vm_script *script);
void vm_inspect_machine_types(struct vm_script *script);

/* ---- what this machine can give (vm_compat_check.c) ---- */

/* Valid inside the `done` of vm_host_fits, on success. */
const struct vm_offer *vm_compat_check_offer(const struct vm_compat_check *compat);

/* ---- merges (vm_merge.c) ---- */

/* Marks the overlays for merging, and begins the merge unless it is already running. It unlocks the
 * VM first. `point` is NULL, or the point of vm_departure_track. */
void vm_merge_want(struct vm_instance *instance, const struct ppn_request_id *point);
/* Returns why the last attempt failed, or NULL if it is still running or there is no merge. */
const struct ppn_failure *vm_merge_failure(const struct vm_instance *instance);
/* Whether the last attempt ran out of disk space, and left QEMU on the layers that the record
 * names. */
bool vm_merge_lacks_space(const struct vm_instance *instance);
/* Ends such a merge between two attempts. The overlays stay, so that the open departure can send
 * them. */
void vm_merge_abandon(struct vm_instance *instance);
void vm_merges_close(struct vm_host *host);

/* ---- the source (vm_departure.c, vm_send.c, vm_pass.c, vm_changes.c, vm_bitmap_fit.c) ---- */

struct vm_sending {
    struct vm_relay *relay;
    int disk_fd, memory_fd; /* QEMU's ends of the sockets, or -1 */
    struct os_timer watchdog;
    struct vm_qmp_call events;
    struct ppn_instant end, moved; /* the deadline, and the time of the last progress */
    struct ppn_instant stopped;    /* when the guest was paused; PPN_NEVER while it runs */
    struct ppn_instant blocked;    /* when the NBD handshake began to block the guest */
    bool memory;                   /* the disk has caught up, and the memory is being sent */
    bool write_failed;             /* QEMU has paused the guest because a write failed */
    const char *awaited;           /* the awaited status of query-migrate */
    /* asleep: it waits for the next poll; news: an event has arrived since the last one */
    bool asleep, news;
    uint64_t seen_bytes;
    uint64_t disk_sent, disk_total, memory_sent, memory_total;
    uint32_t downtime_ms, paused_ms;
    struct vm_backlog disk_backlog;
    struct vm_memory_progress memory_progress;
    /* An encrypted disk is sent in passes (vm_pass.c). */
    uint32_t passes;
    uint64_t passed_bytes; /* the bytes of the passes that have ended */
    struct ppn_instant pass_begun;
};

struct vm_departure {
    struct vm_inspection inspection;
    struct vm_script script;
    struct vm_scope scope;
    struct vm_machine *machine;
    /* the record that the target has; NULL if this daemon has not packed it */
    struct vm_record *packed;
    struct vm_sending sending;
    struct ppn_request_id point; /* from vm_departure_write_changes or vm_departure_track */
    uint64_t changed_bytes;      /* at the last vm_departure_fit_changes */
    bool tracks;
    bool took_over; /* the overlays come from a merge that ran out of space */
};

/* Whether the guest's state allows a live move. */
static inline bool vm_can_send(const struct vm_instance *instance)
{
    enum ppn_vm_state state = instance->vm.record.status.state;

    return state == PPN_VM_RUNNING ||
           (state == PPN_VM_PAUSED && instance->vm.pause == VM_PAUSE_FULL);
}

/* Fails the script, because the move does not converge. The code TOO_BIG tells the core of the move
 * that another attempt is pointless. */
static inline void vm_send_give_up(struct vm_script *script, const struct vm_sending *sending)
{
    vm_script_fail(script, PPN_ERROR_TOO_BIG,
                   "the guest changes its %s faster than the link can transfer it",
                   sending->memory ? "memory" : "disk");
}

/* Steps before and after the passes. They do nothing for a plain VM. */
void vm_pass_open(struct vm_script *script);
void vm_pass_close(struct vm_script *script);
/* These steps replace the mirror. The first runs passes until little is left, the second runs one
 * pass, and the third runs the last pass while the guest is paused. */
void vm_pass_catch_up(struct vm_script *script);
void vm_pass_once(struct vm_script *script);
void vm_pass_last(struct vm_script *script);
/* The options of the NBD node that leads to the target, for blockdev-add and blockdev-reopen. */
json_t *vm_peer_options(bool read_only);

/* The steps of vm_departure_write_changes, and the steps that remove their leftovers from QEMU. */
void vm_changes_write(struct vm_script *script);
void vm_changes_close(struct vm_script *script);
/* The steps of vm_departure_fit_changes, and those that resume a guest which it has paused. */
void vm_changes_fit(struct vm_script *script);
void vm_changes_release_guest(struct vm_script *script);

/* Runs before disk.qcow2 is frozen. Dirty bitmaps for which the disk has no space are kept in
 * memory only. */
void vm_step_fit_bitmaps(struct vm_script *script);

/* Closes the connections to the target. */
void vm_send_cut(struct vm_departure *departure);
/* Ends what is left of a `send` in QEMU, and lets the guest continue. */
void vm_send_undo(struct vm_script *script);
/* Runs vm_send_undo, and unlocks the VM. It needs no departure. */
void vm_step_resume(struct vm_script *script);

/* ---- the target (vm_listen.c) ---- */

/* Kills a QEMU that is still receiving its guest, so that the guest stays at the source. */
void vm_listen_reject_guest(const struct vm_arrival *arrival);

enum ppn_error vm_work_create_layer(struct vm_work *work);
struct vm_sending *vm_sending_of(struct vm_script *script);
