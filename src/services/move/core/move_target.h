// SPDX-License-Identifier: ISC
#pragma once

/* The target's side of one move (move.h). Report each event, and then call move_target_next until
 * it returns false. Also call it at move_target_deadline. A node has at most one such object for
 * each VM. */

#include "lib/base/time.h"
#include "services/move/core/move.h"

/* What the target keeps on its disk. */
struct move_target_record {
    uint32_t layers;
    bool promised, dropping;
};

/* Report the end of each action, except the last three, with move_target_done. Any action may be
 * repeated. */
enum move_target_do {
    MOVE_TARGET_SAVE,   /* write `record` */
    MOVE_TARGET_PULL,   /* end any waiting QEMU; pull layer record.layers, and commit it durably */
    MOVE_TARGET_LISTEN, /* start the QEMU that waits for the guest */
    /* durably turn the received disk into a VM of this node; then set `arrival` */
    MOVE_TARGET_ARRIVE,
    MOVE_TARGET_DROP,      /* end any waiting QEMU, and delete the received disk */
    MOVE_TARGET_FORGET,    /* delete the record */
    MOVE_TARGET_INTERRUPT, /* make PULL or LISTEN fail soon */
    MOVE_TARGET_SEND,      /* send the result of move_target_status */
    MOVE_TARGET_FINISH
};

/* Callers may read `record`, and set `done_bytes`, `total_bytes` and `arrival`. */
struct move_target {
    struct move_target_record record;
    uint64_t done_bytes, total_bytes;
    enum move_arrival arrival;

    struct move_target_record stored;
    struct move_order order; /* PULL or LISTEN, if `ordered` */
    struct ppn_failure failure, listen_failure;
    enum move_target_do work;
    bool has_stored, ordered, working, interrupted, listening;
    /* the VM was released to this node; it never will be */
    bool owned, abandoned;
    bool settled, forgotten, finished;
    struct ppn_instant work_at, send_at, heard_at;
};

/* `record` comes from the disk, or is NULL for a new OFFER that the caller accepts. */
void move_target_init(struct move_target *target, const struct move_target_record *record,
                      struct ppn_instant now);

/* RELEASE only asks for the status: the caller verifies the record and calls move_target_owned. */
void move_target_order(struct move_target *target, const struct move_order *order,
                       struct ppn_instant now);
/* Reports that this node has stored the release. After a restart, call it before anything else. */
void move_target_owned(struct move_target *target);
/* Reports that this node has another ownership record for that epoch, or for a later one. */
void move_target_superseded(struct move_target *target);
/* Reports the end of the work in progress. `failure` is NULL on success. */
void move_target_done(struct move_target *target, const struct ppn_failure *failure,
                      struct ppn_instant now);

bool move_target_next(struct move_target *target, struct ppn_instant now,
                      enum move_target_do *action);
struct ppn_instant move_target_deadline(const struct move_target *target);
void move_target_status(const struct move_target *target, struct move_status *status);

/* Whether the target has neither files nor a record left, so that it may be freed before FINISH. */
static inline bool move_target_is_over(const struct move_target *target)
{
    return target->forgotten;
}
