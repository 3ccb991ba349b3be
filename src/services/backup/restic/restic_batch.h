// SPDX-License-Identifier: ISC
#pragma once

/* Runs `restic backup` for the VM's tree in a thread, so that the caller can stage the next batch
 * meanwhile. restic reports only at its end, so the batch counts the pieces that restic has closed.
 * It also empties them, which makes space for restic's packs and for the next batch.
 *
 * While a batch runs, the caller must not change the current folder, the tree, or the job's answer. */

#include <pthread.h>

#include "services/backup/restic/restic_child.h"
#include "services/backup/restic/restic_pieces.h"

struct restic_batch {
    /* The caller sets these before the start. */
    uint32_t numbers[RESTIC_BATCH_PIECES], count; /* the pieces that restic must read */
    char parent[RESTIC_ID_TEXT];                  /* "" if there is none */
    struct restic_snapshot snapshot;              /* its id is set by a successful run */
    bool compress;

    bool runs;
    uint32_t closed; /* it stays 0 if inotify is not available */
    struct ppn_duration took;

    /* The rest is private. */
    const struct restic_pieces *pieces;
    struct restic_job job; /* the thread's own copy */
    pthread_t thread;
    int events, ended, watches[RESTIC_BATCH_PIECES];
};

enum ppn_error restic_batch_start(struct restic_batch *batch, struct restic_job *job,
                                  const struct restic_pieces *pieces) PPN_CHECK;
/* Updates `closed`, and returns true once restic has ended. With `wait`, it first waits for news. */
bool restic_batch_poll(struct restic_batch *batch, bool wait);
/* Call it after restic_batch_poll has returned true. A failure replaces that of `job`. */
enum ppn_error restic_batch_finish(struct restic_batch *batch, struct restic_job *job) PPN_CHECK;
