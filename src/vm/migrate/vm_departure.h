// SPDX-License-Identifier: ISC
#pragma once

/* The source's side of a move: everything that a move does to the VM on this machine. The caller
 * talks to the target, and makes decisions based on the ownership record. The VM's record stores
 * the state LOCKED as `sealed`.
 *
 *            freeze, up to VM_OVERLAYS_MAX times
 *              +--+
 *              v  |    lock, or send                 leave              vm_host_forget
 *   open ---> COPYING ---------------> LOCKED -----------------> GONE -----------------> deleted
 *              |  ^                      |          STATE/outgoing/ID
 *        merge |  +------- resume -------+
 *              v
 *        one file again
 *
 * Invariants:
 * - The VM's record names an overlay from before the guest first writes into it until disk.qcow2
 *   has all of its data. PPN 0.2.0 refuses such a record.
 * - From `freeze` until a merge begins, the layers below the top are durable and do not change.
 * - A locked VM is not started, continued or merged until `resume`, even after a restart. If no
 *   task holds the VM and no departure is open, the host resumes and merges it.
 * - Before the guest is paused for the switch, it never waits for the target. It is paused for at
 *   most VM_SWITCH_MS until `send` ends.
 *
 *   what dies, and when       then
 *   ppn-node, in COPYING      the guest keeps running; open the departure again, and continue with
 *                             status.overlays
 *   QEMU or host, in COPYING  the VM restarts on its overlays; frozen layers stay as they are
 *   ppn-node, in LOCKED       QEMU stays as it is (mirroring, paused or done); call `resume` or
 *                             `leave`
 *   QEMU or host, in LOCKED   the VM stays off; call `resume` or `leave`
 *   the target, in `send`     `send` fails, and the guest keeps running, still locked
 *   anything, in a merge      the merge continues automatically
 *
 * A failed `send` has written parts of the top layer into the target's disk. Sending or committing
 * that layer again repairs this, unless the source's QEMU died in between and lost writes that the
 * guest had not flushed. In that case (status.mirror_lost), discard the arrival.
 *
 * Steps run one at a time. `done` is called once, from the loop, never from inside the call and
 * never after vm_departure_close; failure is NULL on success. A step may be repeated after a
 * crash. */

#include "vm/core/vm_machine.h"
#include "vm/host/vm_host.h"
#include "vm/job/vm_script.h"

enum {
    VM_SWITCH_MS = 3000, /* the guest is paused this long at most, then `send` fails */
    VM_SILENCE_MS = 5000 /* `send` fails after this long without progress */
};
enum {
    VM_SHUTDOWN_BYTES = 32 << 20, /* a thin VM may write this much in `lock`, even on a full disk */
    VM_OVERLAYS_KEPT_MAX = 6      /* a move can begin with this many overlays of an earlier one */
};
/* The file of vm_departure_write_changes has the name of this overlay, which no move needs. */
enum { VM_LAYER_CHANGES = VM_OVERLAYS_MAX };

struct vm_departure;

/* Fails with NOT_FOUND if there is no such VM, with BUSY if its departure is already open, and with
 * CONFLICT if the VM is in the trash or damaged. After a restart, open the departure before the
 * loop runs, because the host merges the overlays of an unlocked VM that has no open departure. */
enum ppn_error vm_departure_open(struct vm_host *host, const struct ppn_request_id *id,
                                 struct vm_departure **departure,
                                 struct ppn_failure *failure) PPN_CHECK;
/* Call it before vm_host_close. It is allowed at any time, even inside `done`. It interrupts a
 * running `send`, but a locked VM stays locked. NULL is allowed. */
void vm_departure_close(struct vm_departure *departure);

struct vm_departure_status {
    uint32_t overlays;  /* the number of the top layer */
    uint64_t top_bytes; /* the space that the top layer uses */
    bool running;       /* the VM has a process */
    bool wanted;        /* the VM should be running */
    uint32_t revision;  /* the revision of its config */
    bool paused;        /* it is paused because the disk is full */
    bool sealed;
    /* the frozen layers are changing, so the target's copies of them are useless */
    bool merging;
    bool mirror_lost; /* see above */
    /* the progress of `send`, with disk and memory; the total may grow */
    uint64_t sent_bytes, total_bytes;
    uint32_t paused_ms; /* how long the guest was paused until `send` ended */
};
struct vm_departure_status vm_departure_status(const struct vm_departure *departure);

/* For a plan: refuses a VM that a later step, or the target, would refuse as it is now. */
enum ppn_error vm_departure_check(const struct vm_departure *departure,
                                  struct ppn_failure *failure) PPN_CHECK;
/* A thin VM that moves live may use the space that is otherwise kept for its shutdown. */
void vm_departure_set_live(struct vm_departure *departure, bool live);

/* Returns the record for vm_arrival_open, or NULL if memory runs out. It has at most VM_FILE_MAX
 * bytes, and contains the login secret. The caller frees it. */
char *vm_departure_record(const struct vm_departure *departure);

/* Describes the running guest's CPU and devices, for vm_host_fits at the target. It changes
 * nothing. *machine must stay valid until `done` is called or the departure is closed. Fails with
 * CONFLICT unless the guest is running, or paused on a full disk. */
void vm_departure_describe(struct vm_departure *departure, struct vm_machine *machine,
                           vm_done_fn *done, void *context);

/* Freezes the layers up to `layer` by putting an overlay on top, whether the VM runs or not. Call
 * it with 0, 1, 2 and so on. After a restart, call it again for the highest layer before that layer
 * is offered. If an earlier move's overlays cannot be merged for lack of space, they stay and are
 * sent like this move's own. */
void vm_departure_freeze(struct vm_departure *departure, uint32_t layer, vm_done_fn *done,
                         void *context);
/* Writes the pack, a single file with everything except the disk: record, seed, firmware state,
 * snapshot list and console log. Call it after `lock`, or just before `send`. */
void vm_departure_pack(struct vm_departure *departure, vm_done_fn *done, void *context);
/* The files that the target pulls: the layers, VM_LAYER_CHANGES and VM_LAYER_PACK. */
void vm_departure_path(const struct vm_departure *departure, uint32_t layer,
                       char path[static VM_PATH_MAX + 1]);

/* How many snapshots disk.qcow2 has, listed or not. Returns UINT32_MAX if the file cannot be
 * read. */
uint32_t vm_departure_snapshot_count(const struct vm_departure *departure);
/* No round (vm_increment.h) runs while a departure is open or the VM is locked, except between
 * these two calls. The first call deletes VM_LAYER_CHANGES. */
enum ppn_error vm_departure_allow_rounds(struct vm_departure *departure,
                                         struct ppn_failure *failure) PPN_CHECK;
void vm_departure_forbid_rounds(struct vm_departure *departure);
/* Call it after such a round. NO_SPACE means that another round is needed, because the changes since
 * `point` may not fit on this machine. If space is short, the guest is paused until `write_changes`
 * or `merge`. */
void vm_departure_fit_changes(struct vm_departure *departure, const struct ppn_request_id *point,
                              vm_done_fn *done, void *context);
/* Writes VM_LAYER_CHANGES, unless it exists. It is an overlay that turns the disk at a round's
 * point into layer 0. Call it after freeze(0), or for a VM that was locked before that round. */
void vm_departure_write_changes(struct vm_departure *departure, const struct ppn_request_id *point,
                                vm_done_fn *done, void *context);

/* Locks the VM for a move that is not live. A running guest shuts down, but is still marked as
 * wanted. The top layer is then frozen too, without a new overlay. NO_SPACE means that a full disk
 * kept the guest from shutting down in time, and its process is still running. */
void vm_departure_lock(struct vm_departure *departure, vm_done_fn *done, void *context);

/* For a live move, after vm_arrival_listen: locks the VM, mirrors the top layer (an overlay), and
 * sends the memory. It takes ownership of both connected sockets. On success the guest is paused,
 * the target's disk is complete and durable, and its QEMU has the guest. Fails with TIMEOUT if that
 * takes longer than `limit`. */
void vm_departure_send(struct vm_departure *departure, int disk_fd, int memory_fd,
                       struct ppn_duration limit, vm_done_fn *done, void *context);

/* Unlocks the VM: the guest continues, or starts again if it is wanted. It is allowed only while no
 * release is signed. It may interrupt any step, whose `done` is then not called. */
void vm_departure_resume(struct vm_departure *departure, vm_done_fn *done, void *context);
/* Ends a move early: `resume`, and then all overlays go back into disk.qcow2. After a failure the
 * VM runs on its overlays, and the merge is retried automatically. */
void vm_departure_merge(struct vm_departure *departure, vm_done_fn *done, void *context);
/* Call it at the target, before the first merge of a VM that has arrived on its replica. The merge
 * then starts the replica's dirty bitmap for `point`. That bitmap marks all blocks of the overlay,
 * and thus everything that the guest has written since it left its old disk. If this fails, the
 * next round is a resync. */
void vm_departure_track(struct vm_departure *departure, const struct ppn_request_id *point);

/* Ends QEMU and moves the folder to STATE/outgoing; call it once the release is durable, and then
 * only close the departure. After a restart, NOT_FOUND from `open` means that the VM has left. If
 * the task ends without vm_host_forget, the host puts the folder into its trash, as superseded. */
void vm_departure_leave(struct vm_departure *departure, vm_done_fn *done, void *context);
/* Deletes the files that `leave` kept. Call it once the target has confirmed that it has stored
 * everything durably. The deletion continues in the background, even after a restart. It also
 * returns OK if there are no such files. */
enum ppn_error vm_host_forget(struct vm_host *host, const struct ppn_request_id *id,
                              struct ppn_failure *failure) PPN_CHECK;
/* Returns the folder in which `leave` keeps those files. */
void vm_host_outgoing(const struct vm_host *host, const struct ppn_request_id *id,
                      char path[static VM_PATH_MAX + 1]);
/* Describes the VM as it was when it left. Returns false if `leave` has kept none of its files. */
bool vm_host_left(const struct vm_host *host, const struct ppn_request_id *id,
                  struct ppn_vm_info *info);
