// SPDX-License-Identifier: ISC
#pragma once

/* The replicas that this machine holds of other machines' VMs, in STATE/replicas/ID
 * (docs/internals/replicas.md). The caller talks to the source and decides who may send;
 * nothing that arrives is trusted.
 *
 *              apply: full            apply; confirm
 *   open --> EMPTY ------> GOOD <------------------+       promote
 *                          | ^ +-------------------+    GOOD ------> GOOD, and a vm_arrival
 *      scrub, check, or a  | | apply: full or resync;
 *      changed file        v | or the damage is gone     UNREADABLE --> GOOD: apply, full
 *                         DAMAGED                        NEWER: never touched
 *
 * Invariants:
 * - A GOOD replica is the VM's disk at its point, with the pack that was sent last before that.
 * - An increment is checked to its last byte before one write makes it the journal. Until then
 *   the old state is untouched; from then on the new one can be made from the journal.
 * - A point names one content. Damage gives the replica a point that no source has.
 * - An encrypted replica never becomes a plain one. A plain one becomes encrypted only by a full
 *   increment, and its old files are then overwritten. Nothing here needs the VM's key.
 * - Only a GOOD replica is promoted, and only after `check`. Its data is never newer than it says.
 *
 *   what happens                          then
 *   death or a full disk, before journal  the old state; send the increment again
 *   the same, after it                    the new state, finished by itself when there is room
 *   death after `confirm`                 the data seems up to VM_REPLICA_TIME_WRITE_S older
 *   a bad increment or pack               INVALID, and the old state
 *   a file or the base image is damaged   DAMAGED: `offer_sums`, then a resync heals it
 *   qcow2 tables or the state are damaged no sums to offer: a full increment heals it
 *   death in `promote`, arrival discarded the replica is still whole: promote it again
 *   death after the arrival is accepted   the replica removes itself
 *
 * Call everything from the loop. The steps of one replica run in turn; at most VM_REPLICA_STEPS_MAX
 * may be unfinished. `done` comes once, never from inside the call; failure is NULL at success. */

#include "vm/move/vm_departure.h"

enum {
    VM_REPLICAS_MAX = 512,
    VM_REPLICA_STEPS_MAX = 8,
    VM_REPLICA_BLOCK_BITS = 16, /* of its table (vm_sums.h) */
    VM_REPLICA_TIME_WRITE_S = 900,
    VM_REPLICA_LOOK_S = 10,             /* between looks at the sizes and times of the files */
    VM_REPLICA_SCRUB_S = 7 * 24 * 3600, /* all sums are compared this often */
    VM_REPLICA_OVERDUE_S = 3 * VM_REPLICA_SCRUB_S, /* and before a start, if it is longer ago */
    VM_REPLICA_CHECK_MS = 2000                     /* else for this long */
};

struct vm_replicas;
struct vm_replica;

/* ---- all of them ---- */

struct vm_replicas_config {
    struct vm_host *host; /* after vm_moves_open */
    /* A replica has become damaged or good by itself, or has removed itself. May be NULL. */
    void (*changed)(void *context, const struct ppn_request_id *id);
    /* This base image differs from its hash and cannot be opened, so it serves nobody, and a source
     * that has it is sending an increment: remove it, and fetch it again. May be NULL. */
    void (*image_ruined)(void *context, const struct ppn_hash *image);
    void *context;
};
/* Reads the folders, which blocks. From then on vm_host_uses_image counts their base images, and
 * vm_host_usage the room by which they may grow. Open it before any image is collected. */
enum ppn_error vm_replicas_open(const struct vm_replicas_config *config,
                                struct vm_replicas **replicas,
                                struct ppn_failure *failure) PPN_CHECK;
/* Before vm_host_close. No `done` comes any more. NULL is allowed. */
void vm_replicas_close(struct vm_replicas *replicas);

/* From index 0 on; NULL: there are no more. Keep ids, not pointers: a replica is freed when it is
 * removed. */
struct vm_replica *vm_replicas_at(const struct vm_replicas *replicas, uint32_t index);
/* NULL: none. */
struct vm_replica *vm_replica_find(const struct vm_replicas *replicas,
                                   const struct ppn_request_id *id);

/* ---- one ---- */

enum vm_replica_state {
    VM_REPLICA_EMPTY,
    VM_REPLICA_GOOD,
    VM_REPLICA_DAMAGED,
    VM_REPLICA_UNREADABLE, /* nothing is known of it but its id */
    VM_REPLICA_NEWER       /* likewise; a newer PPN wrote it */
};

/* Where and when the data is from. */
struct vm_replica_origin {
    struct ppn_node_id source;
    uint64_t epoch;
    struct ppn_request_id point; /* random */
    int64_t data_unix_ms;        /* by this machine's clock, and never too late */
};

struct vm_replica_status {
    struct ppn_request_id id;
    enum vm_replica_state state;
    struct vm_replica_origin origin; /* zero unless GOOD or DAMAGED */
    /* As its source sent it, so not more trusted than that. NULL: none can be read. Valid until the
     * loop goes on. */
    const struct vm_record *record;
    const char *name;           /* of the VM; "": unknown */
    struct ppn_hash image_hash; /* of the base image; zero: none */
    struct ppn_hash pack_hash;  /* zero: the next increment must bring a pack */
    uint64_t disk_bytes, used_bytes;
    int64_t scrubbed_unix_ms; /* when all sums matched last */
    bool busy;                /* a step runs */
    bool promoted;            /* an arrival or a VM has its disk, and it takes no increment */
    const char *problem;      /* for people: what is damaged, or what holds it up. "": nothing */
};
struct vm_replica_status vm_replica_status(const struct vm_replica *replica);
const char *vm_replica_state_name(enum vm_replica_state state);

/* Finds the replica, or makes an EMPTY one. The base image and the room of this config are kept for
 * it from now on. FULL; VERSION: it is NEWER; BUSY: it was removed a moment ago. */
enum ppn_error vm_replica_open(struct vm_replicas *replicas, const struct ppn_request_id *id,
                               const struct ppn_vm_config *config, struct vm_replica **replica,
                               struct ppn_failure *failure) PPN_CHECK;

/* Ends its step, whose `done` comes with CANCELLED, and deletes the folder in the background. End
 * pulls into it first. REFUSED: it is UNREADABLE or NEWER, and stays. */
enum ppn_error vm_replica_remove(struct vm_replica *replica, struct ppn_failure *failure) PPN_CHECK;
/* The same, for a VM that is encrypted by now: a copy that is not is also overwritten. */
enum ppn_error vm_replica_remove_plain(struct vm_replica *replica,
                                       struct ppn_failure *failure) PPN_CHECK;
/* The caller goes away: no `done` with this context comes. A step that has begun goes on. */
void vm_replica_detach(struct vm_replica *replica, const void *context);
/* The same for all, also for one that was removed a moment ago. */
void vm_replicas_detach(struct vm_replicas *replicas, const void *context);

/* ---- increments ---- */

enum vm_replica_file {
    VM_REPLICA_INCREMENT, /* the caller writes these two, durably; `apply` takes them away */
    VM_REPLICA_PACK,
    VM_REPLICA_SUMS /* the caller may read it after `offer_sums`, until the next `apply` */
};
void vm_replica_path(const struct vm_replica *replica, enum vm_replica_file file,
                     char path[static VM_PATH_MAX + 1]);

enum vm_increment_kind {
    VM_INCREMENT_FULL,    /* all that lies on the base image; it replaces the replica */
    VM_INCREMENT_CHANGES, /* since the point `from` */
    VM_INCREMENT_RESYNC   /* the blocks that differ from the sums that were offered at `from` */
};

struct vm_replica_increment {
    enum vm_increment_kind kind;
    struct ppn_request_id from;
    struct vm_replica_origin origin; /* afterwards */
    bool has_disk; /* a qcow2 file as large as the disk; whatever backing it names is ignored */
    bool has_pack; /* FULL needs both */
    /* Asked about the record of a pack before it is taken. NULL: any valid one of this VM. */
    enum ppn_error (*admit)(void *context, const struct vm_record *record,
                            struct ppn_failure *failure);
};
/* At success the new state is durable. The base image must be here. After a failure look at the
 * status: the point is the old one, or the new one. STALE: a lower epoch. CONFLICT: it does not fit
 * the replica's point or state, or the replica is promoted. INVALID: the files are bad, or the disk
 * is larger than the record says. CORRUPT: the replica is damaged. NO_SPACE; NOT_FOUND; BUSY. */
void vm_replica_apply(struct vm_replica *replica, const struct vm_replica_increment *increment,
                      vm_done_fn *done, void *context);

/* "Nothing has changed since this point": only the time moves on, at once. STALE, CONFLICT. */
enum ppn_error vm_replica_confirm(struct vm_replica *replica,
                                  const struct vm_replica_origin *origin) PPN_CHECK;

/* Makes VM_REPLICA_SUMS say what the disk really holds, for a resync from the point that the status
 * has afterwards. That is quick unless it is damaged. Call it only while the source lives: a damaged
 * replica gives up its old sums. NOT_FOUND: it has none, and needs a FULL increment. */
void vm_replica_offer_sums(struct vm_replica *replica, vm_done_fn *done, void *context);

/* ---- starting it ---- */

/* Finishes the journal, and looks for damage: in the pack, by `qemu-img check`, and by the sums for
 * VM_REPLICA_CHECK_MS. It compares all sums if a file was changed by somebody else, after a crash in
 * `apply`, if the scrub is overdue, and if it is DAMAGED. CORRUPT with what is damaged. */
void vm_replica_check(struct vm_replica *replica, vm_done_fn *done, void *context);

/* `check`, unless that has just passed, and then makes a whole vm_arrival with the VM's address,
 * login and ports: find it, and accept it with the new ownership. Both share one file, so nothing is
 * copied, and the arrival may be discarded. Once it is accepted, remove the replica. Repeatable; OK
 * also if the VM has been accepted. Errors also as for vm_arrival_open. Keep no pointer to the arrival
 * across `check` or `promote`: they discard one that is damaged or half made. */
struct vm_promotion {
    bool kvm;
    enum ppn_isolation isolation;
};
void vm_replica_promote(struct vm_replica *replica, const struct vm_promotion *promotion,
                        vm_done_fn *done, void *context);
