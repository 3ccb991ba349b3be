// SPDX-License-Identifier: ISC
#pragma once

/* Decides when a restore tries again, and how much it reads between two checkpoints. Pure. */

#include <stdint.h>

#include "lib/base/error.h"

enum {
    BACKUP_RESTORE_TIMEOUT_S = 7 * 24 * 3600,
    BACKUP_RESTORE_IO_ERRORS_MAX = 30, /* about an hour, since such an error may never go away */
    BACKUP_RESTORE_FIRST_BATCH = 32
};

struct backup_restore_facts {
    enum ppn_error error; /* the error of the attempt that has just failed */
    /* the restore has written data, waited for its turn, or survived a restart */
    bool under_way;
    bool freeing;       /* the space of deleted files is about to become free */
    uint32_t io_errors; /* the I/O errors since the last progress */
    int64_t stalled_s;  /* the time since the last progress */
};

/* A restore that is not yet under way fails at once, because the user is still watching. */
bool backup_restore_should_retry(const struct backup_restore_facts *facts);

/* The number of pieces in the next batch. An interruption loses one batch, and each batch from a
 * server costs a run of restic, so a batch should take a minute or two. */
uint32_t backup_restore_next_batch(uint32_t pieces, int64_t took_s);
