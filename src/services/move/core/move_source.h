// SPDX-License-Identifier: ISC
#pragma once

/* The source's side of one move (move.h). Report each event, and then call move_source_next until
 * it returns false. Also call it at move_source_deadline. */

#include "lib/base/time.h"
#include "services/move/core/move.h"

/* These values are stored, and must not change. */
enum move_step {
    MOVE_STEP_OFFER,
    MOVE_STEP_COPY,
    MOVE_STEP_SWITCH,
    MOVE_STEP_HALT,
    MOVE_STEP_LAST,
    MOVE_STEP_UNDO,
    MOVE_STEP_RELEASED /* never stored, because the ownership record shows this step */
};

/* What the source keeps on its disk. */
struct move_source_record {
    enum move_step step;
    uint32_t layer;
    uint32_t failed_switches;
    bool live, may_restart;
    struct ppn_failure failure; /* for UNDO: why the move is undone */
};

struct move_guest {
    bool runs;        /* the guest has a process, or is about to get one */
    bool wanted;      /* the guest should run */
    bool diverged;    /* a frozen layer has changed, or mirrored writes were lost */
    bool catching_up; /* its replica is being updated, so OFFER and HALT must not end yet */
    /* the number of the top layer; an earlier move may have left overlays */
    uint32_t overlays;
    uint64_t overlay_bytes; /* the size of the layer that the guest writes to */
};

/* Report the end of each action, except the last three, with move_source_done. Any action may be
 * repeated. */
enum move_source_do {
    MOVE_SOURCE_SAVE, /* write `record` */
    /* put an overlay on record.layer, unless it has one. BUSY means retry later */
    MOVE_SOURCE_FREEZE,
    /* block starts; shut a running guest down if may_stop is set, else CONFLICT */
    MOVE_SOURCE_HALT,
    MOVE_SOURCE_PACK, /* offer the files that the target needs to listen */
    /* on success the guest is paused and fully sent; otherwise it keeps running here */
    MOVE_SOURCE_MIGRATE,
    MOVE_SOURCE_RELEASE,   /* any error but IO means that the release is not on the disk */
    MOVE_SOURCE_RETIRE,    /* end QEMU, and put the VM's files aside until FINISH */
    MOVE_SOURCE_STAY,      /* the guest continues or may start; merge the layers */
    MOVE_SOURCE_INTERRUPT, /* make MIGRATE fail soon */
    MOVE_SOURCE_SEND,
    MOVE_SOURCE_FINISH /* finish with record.failure, whose code is OK after a success */
};

struct move_source_action {
    enum move_source_do kind;
    bool may_stop;           /* for HALT */
    struct move_order order; /* for SEND */
};

/* Callers may read `record` and `status`. The other fields are private. */
struct move_source {
    struct move_source_record record;
    struct move_status status; /* the target's latest status in this step */
    struct ppn_failure ending; /* why the move must end once the work in progress is done */
    enum move_source_do work;
    bool working, interrupted, finished;
    bool saved, prepared, heard, migrated, told; /* progress within this step */
    bool release_unsure;
    struct ppn_instant work_at, send_at, heard_at, progress_at;
};

/* Begins or resumes a move whose `record` is on the disk. `released` says that its release is
 * stored too. */
void move_source_init(struct move_source *source, const struct move_source_record *record,
                      bool released, struct ppn_instant now);

void move_source_status(struct move_source *source, const struct move_status *status,
                        struct ppn_instant now);
/* Reports the end of the work in progress. `failure` is NULL on success. */
void move_source_done(struct move_source *source, const struct ppn_failure *failure,
                      struct ppn_instant now);
/* Ends the move for this reason. Returns false if it is too late, because the release has begun. */
bool move_source_cancel(struct move_source *source, const struct ppn_failure *why);
/* Reports that the target is no longer a member. */
void move_source_target_gone(struct move_source *source);

bool move_source_next(struct move_source *source, const struct move_guest *guest,
                      struct ppn_instant now, struct move_source_action *action);
struct ppn_instant move_source_deadline(const struct move_source *source);
