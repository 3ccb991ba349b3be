// SPDX-License-Identifier: ISC
#pragma once

/* Stores this machine's replicas of other machines' VMs, in STATE/replicas/ID
 * (docs/internals/replicas.md). The caller talks to the source and decides who may send. Nothing
 * that arrives is trusted.
 *
 *              apply: full            apply; confirm
 *   open --> EMPTY ------> GOOD <------------------+       promote
 *                          | ^ +-------------------+    GOOD ------> GOOD, and a vm_arrival
 *      scrub, check, or a  | | apply: full or resync;
 *      changed file        v | or the damage is gone     UNREADABLE --> GOOD: apply, full
 *                         DAMAGED                        NEWER: never touched
 *
 * A first increment may come in slices. Until the last one the replica is PARTIAL, not GOOD.
 *
 * Invariants:
 * - A GOOD replica equals the VM's disk at the replica's point, and has the last pack that was sent
 *   before that point.
 * - A PARTIAL replica equals that disk below `filled_bytes`, and has only the base image above that
 *   offset.
 * - An increment is checked completely before a single write makes it the journal. Until that write
 *   the old state is untouched. After it, the new state can always be built from the journal. Only
 *   the new range of a slice bypasses the journal (vm_replica_append.h).
 * - A point identifies exactly one content. So a damaged replica gets a new point that no source
 *   has.
 * - An encrypted replica never becomes unencrypted. An unencrypted one becomes encrypted only by a
 *   full increment, and its old files are then overwritten. Nothing here needs the VM's key.
 * - Only a GOOD replica is promoted, and only after `check`. Its data is never newer than it says.
 *
 *   what happens                              then
 *   a crash or full disk before the journal   the old state remains; send the increment again
 *   the same, after the journal               the new state is finished automatically when there is
 *                                             space
 *   a replayed journal fails its              a full check runs before any start
 *     verification
 *   a crash after `confirm`                   the data seems up to VM_REPLICA_TIME_WRITE_S older
 *   a bad increment or pack                   INVALID, and the old state remains
 *   a file or the base image is damaged       DAMAGED; `offer_checksums` and a resync repair it
 *   qcow2 tables or the state are damaged     there are no checksums to offer; a full increment
 *                                             repairs it
 *   a crash in `promote`, or the arrival is   the replica is still intact; promote it again
 *     discarded
 *   a crash after the arrival is accepted     the replica removes itself
 *
 * Call everything from the loop. The requests of one replica run one at a time, and at most
 * VM_REPLICA_STEPS_MAX may be pending. `done` is called once, never from inside the call; `failure`
 * is NULL on success. */

#include "vm/replica/vm_replica_types.h"

/* ---- the set of replicas ---- */

/* Reads the folders, and blocks. From then on vm_host_uses_image counts the base images, and
 * vm_host_usage the space that replicas may grow by. Call it before unused images are deleted. */
enum ppn_error vm_replicas_open(const struct vm_replicas_config *config,
                                struct vm_replicas **replicas,
                                struct ppn_failure *failure) PPN_CHECK;
/* Call it before vm_host_close. No `done` is called afterwards. NULL is allowed. */
void vm_replicas_close(struct vm_replicas *replicas);

/* Iterates from index 0 until it returns NULL. Keep ids, not pointers: a replica is freed when it
 * is removed. */
struct vm_replica *vm_replicas_at(const struct vm_replicas *replicas, uint32_t index);
struct vm_replica *vm_replica_find(const struct vm_replicas *replicas,
                                   const struct ppn_request_id *id);

/* ---- one replica ---- */

struct vm_replica_status {
    struct ppn_request_id id;
    enum vm_replica_state state;
    struct vm_replica_origin origin; /* zero unless GOOD, DAMAGED or PARTIAL */
    /* The VM's record as the source sent it, and no more trusted than the source. It is NULL if
     * none can be read, and valid until control returns to the loop. */
    const struct vm_record *record;
    const char *name;           /* the VM's name, or "" if unknown */
    struct ppn_hash image_hash; /* the hash of the base image, or zero */
    struct ppn_hash pack_hash;  /* if zero, the next increment must include a pack */
    uint64_t disk_bytes, used_bytes;
    uint64_t filled_bytes;    /* 0 unless PARTIAL */
    int64_t scrubbed_unix_ms; /* when all checksums last matched */
    bool busy;                /* a request is pending */
    /* a program such as qemu-img runs, and must keep a minimum rate (os_stall.h) */
    bool runs_program;
    bool promoted;       /* an arrival or a VM shares its disk, so it accepts no increment */
    const char *problem; /* for users: what is damaged or what delays it, or "" */
    /* Why its scrubs or other maintenance keep failing, or NULL. */
    const struct ppn_failure *maintenance_failure;
};
struct vm_replica_status vm_replica_status(const struct vm_replica *replica);

/* Finds the replica, or creates an EMPTY one, and reserves the base image and disk space that this
 * config needs. Fails with FULL if there are too many replicas, with VERSION if the replica is
 * NEWER, and with BUSY if it was removed a moment ago. */
enum ppn_error vm_replica_open(struct vm_replicas *replicas, const struct ppn_request_id *id,
                               const struct ppn_vm_config *config, struct vm_replica **replica,
                               struct ppn_failure *failure) PPN_CHECK;

/* Cancels the replica's steps, whose `done` gets CANCELLED, and deletes its folder in the
 * background. End transfers into it first. Fails with REFUSED, and deletes nothing, if the replica
 * is UNREADABLE or NEWER. */
enum ppn_error vm_replica_remove(struct vm_replica *replica, struct ppn_failure *failure) PPN_CHECK;
/* The same for a VM that has since been encrypted. If its replica is unencrypted, it is also
 * overwritten. */
enum ppn_error vm_replica_remove_plain(struct vm_replica *replica,
                                       struct ppn_failure *failure) PPN_CHECK;
/* Drops the callbacks with this context, for a caller that goes away. A running step continues. */
void vm_replica_detach(struct vm_replica *replica, const void *context);
/* The same for all replicas, including those that were removed a moment ago. */
void vm_replicas_detach(struct vm_replicas *replicas, const void *context);

/* ---- increments ---- */

enum vm_replica_file {
    VM_REPLICA_INCREMENT, /* the caller writes these two; `apply` consumes them */
    VM_REPLICA_PACK,
    VM_REPLICA_SLICE,     /* a slice of a snapshot (vm_replica_snapshots.h) */
    VM_REPLICA_CHECKSUMS, /* readable after `offer_checksums`, until the next `apply` */
    VM_REPLICA_DATA       /* the qcow2 file; readable after `check`, until the next `apply` */
};
void vm_replica_path(const struct vm_replica *replica, enum vm_replica_file file,
                     char path[static VM_PATH_MAX + 1]);
/* Deletes a received file that will not be applied. vm_replicas_open deletes all of them. */
void vm_replica_discard(const struct vm_replica *replica, enum vm_replica_file file);

/* Prepares a PARTIAL replica for a slice whose new range goes straight into its disk
 * (vm_replica_append.h). BUSY means that the replica does not allow that. */
void vm_replica_begin_append(struct vm_replica *replica, vm_done_fn *done, void *context);

/* Applies an increment durably. The base image must be here. After a failure the status has either
 * the old point or the new one. STALE means that the increment has a lower epoch. CONFLICT means
 * that it does not fit the replica's point or state, or that the replica is promoted. INVALID means
 * that the files are bad, or that the disk is larger than the record says. CORRUPT means that the
 * replica is damaged. The other errors are NO_SPACE, NOT_FOUND and BUSY. */
void vm_replica_apply(struct vm_replica *replica, const struct vm_replica_increment *increment,
                      vm_done_fn *done, void *context);

/* Records at once that the VM is unchanged since this point. STALE and CONFLICT are as above. */
enum ppn_error vm_replica_confirm(struct vm_replica *replica,
                                  const struct vm_replica_origin *origin) PPN_CHECK;

/* Makes the table of checksums describe what the disk really contains. A resync can then start from
 * the point in the status. That is quick unless the replica is damaged; then the old checksums are
 * lost, so call it only while the source is alive. NOT_FOUND means that a FULL increment is needed,
 * and BUSY that the deferred checksums are not all computed yet. */
void vm_replica_offer_checksums(struct vm_replica *replica, vm_done_fn *done, void *context);

/* ---- starting a VM from its replica ---- */

/* Finishes the journal, checks the pack, runs `qemu-img check`, and compares checksums for
 * VM_REPLICA_CHECK_MS. It compares all of them if somebody else changed a file, after a crash in
 * `apply`, if the scrub is overdue, or if the replica is DAMAGED. CORRUPT names the damage. */
void vm_replica_check(struct vm_replica *replica, vm_done_fn *done, void *context);

/* Turns the replica into a complete vm_arrival with the VM's address, login and ports. It first
 * runs `check`, unless that has just passed. The caller then finds the arrival, accepts it with the
 * new ownership, and removes the replica. Both share one disk file, so nothing is copied and the
 * arrival may be discarded. The call can be repeated, even once the VM is accepted, and can also
 * fail with the errors of vm_arrival_open. Keep no pointer to the arrival across `check` or
 * `promote`, because they discard a damaged or partial one. */
void vm_replica_promote(struct vm_replica *replica, const struct vm_promotion *promotion,
                        vm_done_fn *done, void *context);

/* ---- requests for snapshots, recovery points, pins and the write log ---- */

/* Applies the slice, deletes what is not wanted, and prepares the next snapshot that is missing.
 * Fails with CONFLICT if the replica is not GOOD, is promoted, or does not expect this slice. The
 * other errors are INVALID and NO_SPACE. */
void vm_replica_update_snapshots(struct vm_replica *replica,
                                 const struct vm_replica_snapshot_update *update, vm_done_fn *done,
                                 void *context);

/* Gives each recovery point that has not expired an entry in the trash. */
void vm_replica_trash_points(struct vm_replica *replica, vm_done_fn *done, void *context);
/* Returns false, and does not call `done`, if too many requests are waiting. */
bool vm_replica_remove_recovery_point(struct vm_replica *replica, const struct ppn_request_id *id,
                                      vm_done_fn *done, void *context);
/* Adds the points, and what the trash keeps in the disk, to the snapshots of the VM's arrival. It may
 * be repeated. */
void vm_replica_share_recovery_points(struct vm_replica *replica, vm_done_fn *done, void *context);

/* Makes the current state, with the write log, an ordinary recovery point. It may be repeated. */
void vm_replica_save_state(struct vm_replica *replica, vm_done_fn *done, void *context);
/* Pins the current state (vm_replica_pin.h). */
void vm_replica_pin(struct vm_replica *replica, vm_done_fn *done, void *context);

/* Ends the receiver, and applies the log as one more increment. It succeeds without a log, and can
 * be repeated. After a failure the replica and its log are as before. */
void vm_replica_log_replay(struct vm_replica *replica, vm_done_fn *done, void *context);

/* ---- for the scrub of its VM (vm/scrub/vm_scrub.h) ---- */

struct vm_replica_scrub {
    bool finished; /* a scrub has ended within `age_ms`, or damage prevents one */
    bool damaged;
    bool found_damage; /* damage was found within `age_ms`; it may have been repaired since */
};

/* Scrubs one more slice, unless a scrub has finished in the last `age_ms`. Poll it. */
struct vm_replica_scrub vm_replica_scrub(struct vm_replica *replica, int64_t age_ms);

/* Whether disk and checksums are those of the replica's point, so that they can be read. */
bool vm_replica_is_settled(const struct vm_replica *replica);
bool vm_replica_has_checksums(const struct vm_replica *replica);
