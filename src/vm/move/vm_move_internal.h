// SPDX-License-Identifier: ISC
#pragma once

/* Shared by the files of vm/move only. */

#include "vm/core/vm_convergence.h"
#include "vm/host/vm_scope.h"
#include "vm/move/vm_arrival.h"
#include "vm/move/vm_relay.h"

/* Names in QEMU. */
#define VM_EXPORT     "disk"
#define VM_MIRROR_JOB "mirror"
#define VM_PEER_NODE  "peer"
#define VM_DISK_FD    "move-disk"
#define VM_MEMORY_FD  "move-memory"

/* In the folder of an arrival: how many layers were taken. */
#define VM_LAYERS_FILE "layers"

struct vm_merge;

struct vm_moves {
    char incoming[VM_PATH_MAX + 1], outgoing[VM_PATH_MAX + 1];
    struct vm_merge *merges[PPN_VMS_MAX]; /* by slot */
    uint32_t probes;                      /* so far */
};

/* ---- asking QEMU about its hardware (vm_inspect.c) ---- */

/* The state of vm_inspect_cpu. It must be the first member of the script's owner. */
struct vm_inspection {
    struct vm_cpu cpu;
    char candidates[VM_FEATURES_TEXT];
    const char *next;
    char asked[VM_WORD_MAX + 1];
    uint32_t property;
};
/* Fills `cpu`. */
void vm_inspect_cpu(struct vm_script *script);
/* Lists the guest's network cards, which the second function counts in `result`. */
void vm_inspect_cards(struct vm_script *script);
size_t vm_inspect_card_count(const struct vm_script *script);
void vm_inspect_machine_types(struct vm_script *script);

/* ---- what this machine can give (vm_compat_check.c) ---- */

/* Valid inside the `done` of vm_host_fits, at success. */
const struct vm_offer *vm_compat_check_offer(const struct vm_compat_check *compat);

/* ---- merges (vm_merge.c) ---- */

/* Marks the overlays for the merge, and begins it unless it runs. It unlocks the VM first. */
void vm_merge_want(struct vm_instance *instance);
/* How the last try failed. NULL: it still runs, or there is no merge. */
const struct ppn_failure *vm_merge_failure(const struct vm_instance *instance);
void vm_merges_close(struct vm_host *host);

/* ---- the source (vm_departure.c, vm_send.c, vm_pass.c) ---- */

struct vm_sending {
    struct vm_relay *relay;
    int disk_fd, memory_fd; /* QEMU's ends; -1: none */
    struct os_timer watchdog;
    struct vm_qmp_call events;
    struct ppn_instant end, moved; /* the limit, and the last progress */
    struct ppn_instant stopped;    /* when the guest was paused; PPN_NEVER: it runs */
    struct ppn_instant blocked;    /* since when the NBD handshake blocks the guest */
    bool memory;                   /* the disk has caught up, and the memory is being sent */
    const char *awaited;           /* the status of query-migrate that is waited for */
    bool asleep, news;             /* it waits for the next poll; an event came since the last */
    uint64_t seen_bytes;
    uint64_t disk_sent, disk_total, memory_sent, memory_total;
    uint32_t downtime_ms, paused_ms;
    struct vm_backlog disk_backlog;
    struct vm_memory_progress memory_progress;
    /* An encrypted disk goes in passes (vm_pass.c). */
    uint32_t passes;
    uint64_t passed_bytes; /* of those that have ended */
    struct ppn_instant pass_begun;
};

struct vm_departure {
    struct vm_inspection inspection;
    struct vm_script script;
    struct vm_scope scope;
    struct vm_machine *machine;
    struct vm_record *packed; /* as the target knows it; NULL: not packed by this daemon */
    struct vm_sending sending;
};

/* Fails the script, because the move does not converge. The code TOO_BIG tells the core of the move
 * that another try is of no use. */
static inline void vm_send_give_up(struct vm_script *script, const struct vm_sending *sending)
{
    vm_script_fail(script, PPN_ERROR_TOO_BIG,
                   "the guest changes its %s faster than the link carries it",
                   sending->memory ? "memory" : "disk");
}

/* Steps before and after the passes. They do nothing for a plain VM. */
void vm_pass_open(struct vm_script *script);
void vm_pass_close(struct vm_script *script);
/* In place of the mirror: passes until little is left; one pass; the last, with a paused guest. */
void vm_pass_catch_up(struct vm_script *script);
void vm_pass_once(struct vm_script *script);
void vm_pass_last(struct vm_script *script);
/* The options of the NBD node that leads to the target, for blockdev-add and blockdev-reopen. */
json_t *vm_peer_options(bool read_only);

/* Closes the connections to the target. */
void vm_send_cut(struct vm_departure *departure);
/* Ends what is left of a `send` in QEMU, and lets the guest go on. */
void vm_send_undo(struct vm_script *script);
/* Runs vm_send_undo, and unlocks the VM. It needs no departure. */
void vm_step_resume(struct vm_script *script);

/* ---- the target (vm_arrival.c, vm_listen.c, vm_accept.c) ---- */

struct vm_arrival {
    struct vm_inspection inspection;
    struct vm_script script;
    struct vm_scope scope;
    struct vm_expected expected;
    uint32_t layers, layer;
    uint8_t *seed; /* of a new VM, until layer 0 is taken */
    bool accepting, has_guest;
    vm_done_fn *done; /* of `accept` */
    void *context;

    struct vm_machine machine;
    struct vm_compat_check *compat;
    char cpu[VM_CPU_TEXT];
    int disk_fd, memory_fd, server_fd, directory_fd; /* -1: none */
    struct vm_relay *relay;
    struct vm_flusher *flusher;
    struct vm_qmp_call events, aside;
    bool loaded; /* its QEMU has said that it has the guest */
};

/* Steps of an arrival. */
void vm_arrival_write_record(struct vm_script *script);
/* Connects to its QEMU, if there is one: script->qmp. */
void vm_listen_connect(struct vm_script *script);
/* Ends that QEMU, and waits until it has ended. */
void vm_listen_end(struct vm_script *script);

/* Closes all connections to its QEMU and to the source. */
void vm_listen_close(struct vm_arrival *arrival);
void vm_listen_kill(struct vm_arrival *arrival);
/* Kills a QEMU that is still receiving its guest, so that the guest stays at the source. */
void vm_listen_reject_guest(const struct vm_arrival *arrival);
/* EXISTS: this host has files of the VM that the arrival must not replace. */
enum ppn_error vm_arrival_check_existing(const struct vm_host *host,
                                         const struct ppn_request_id *id,
                                         struct ppn_failure *failure) PPN_CHECK;
void vm_arrival_free(struct vm_arrival *arrival);
struct vm_arrival *vm_arrival_at(const struct vm_host *host, uint32_t index);
enum ppn_error vm_arrivals_restore(struct vm_host *host, struct ppn_failure *failure) PPN_CHECK;
/* STATE/incoming/ID or STATE/outgoing/ID. */
void vm_move_directory(const char *root, const struct ppn_request_id *id,
                       char path[static VM_PATH_MAX + 1]);
void vm_move_path(const char *directory, uint32_t layer, char path[static VM_PATH_MAX + 1]);
/* Renames the folder before deleting it, so that a half-deleted folder is never taken for a VM. */
enum ppn_error vm_move_delete(const char *directory, struct ppn_failure *failure) PPN_CHECK;
