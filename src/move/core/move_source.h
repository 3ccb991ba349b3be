// SPDX-License-Identifier: ISC
#pragma once

/* The source's side of one move (move.h). Tell it what happened, then call move_source_next until
 * it returns false, and again at move_source_deadline. */

#include "base/time.h"
#include "move/core/move.h"

/* The numbers are stored. */
enum move_step {
    MOVE_STEP_OFFER,
    MOVE_STEP_COPY,
    MOVE_STEP_SWITCH,
    MOVE_STEP_HALT,
    MOVE_STEP_LAST,
    MOVE_STEP_UNDO,
    MOVE_STEP_RELEASED /* never stored: the ownership record says it */
};

/* What the source keeps on its disk. */
struct move_source_record {
    enum move_step step;
    uint32_t layer;
    uint32_t failed_switches;
    bool live, may_restart;
    struct ppn_failure failure; /* UNDO: why */
};

struct move_guest {
    bool runs;              /* it has a process, or is about to */
    bool wanted;            /* it should run */
    bool diverged;          /* a layer has changed, or lost writes that were mirrored */
    uint64_t overlay_bytes; /* of the layer that it writes to */
};

/* Each but the last three is answered by move_source_done, and may be asked for again. */
enum move_source_do {
    MOVE_SOURCE_SAVE,    /* write `record` */
    MOVE_SOURCE_FREEZE,  /* record.layer gets an overlay, unless it has one. BUSY: not now */
    MOVE_SOURCE_HALT,    /* no more starts. A guest that runs: shut down if may_stop, or CONFLICT */
    MOVE_SOURCE_PACK,    /* offer the files that the target needs to listen */
    MOVE_SOURCE_MIGRATE, /* OK: the guest is paused and the target has all. Else it continues here */
    MOVE_SOURCE_RELEASE,   /* any error but IO means that the release is not on the disk */
    MOVE_SOURCE_RETIRE,    /* end QEMU; its files are put aside until FINISH */
    MOVE_SOURCE_STAY,      /* the guest continues or may start; merge the layers */
    MOVE_SOURCE_INTERRUPT, /* let MIGRATE fail soon */
    MOVE_SOURCE_SEND,
    MOVE_SOURCE_FINISH /* with record.failure, whose code is OK after a success */
};

struct move_source_action {
    enum move_source_do kind;
    bool may_stop;           /* HALT */
    struct move_order order; /* SEND */
};

/* Callers read `record` and `status`. */
struct move_source {
    struct move_source_record record;
    struct move_status status; /* the target's last, in this step */
    struct ppn_failure ending; /* why the move is to end when the work in progress is done */
    enum move_source_do work;
    bool working, interrupted, finished;
    bool saved, prepared, heard, migrated, told; /* of this step */
    bool release_unsure;
    struct ppn_instant work_at, send_at, heard_at, progress_at;
};

/* For a new move and after a restart; `record` is on the disk. released: so is its release. */
void move_source_init(struct move_source *source, const struct move_source_record *record,
                      bool released, struct ppn_instant now);

void move_source_status(struct move_source *source, const struct move_status *status,
                        struct ppn_instant now);
/* failure: NULL at success. */
void move_source_done(struct move_source *source, const struct ppn_failure *failure,
                      struct ppn_instant now);
/* Ends the move for this reason. False: it is too late. */
bool move_source_cancel(struct move_source *source, const struct ppn_failure *why);
/* The target is no member any more. */
void move_source_target_gone(struct move_source *source);

bool move_source_next(struct move_source *source, const struct move_guest *guest,
                      struct ppn_instant now, struct move_source_action *action);
struct ppn_instant move_source_deadline(const struct move_source *source);

/* "copy": the word in logs and in `ppn tasks`. */
const char *move_step_name(enum move_step step);
