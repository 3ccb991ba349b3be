// SPDX-License-Identifier: ISC
#pragma once

/* Restores what is readable of a damaged backup, without changing the repository.
 *
 * The archive has the form of `restic dump`, as far as restic_tar_parse reads it. Each lost piece,
 * and each lost folder of pieces, is an empty file. */

#include "backup/restic/restic_order.h"
#include "backup/restic/restic_pieces.h"

enum { RESTIC_GAPS_MAX = 2000 }; /* the last gap in a full list also spans all further ones */

/* Sends the archive of the order's snapshot to the socket. CORRUPT: its list of pieces is lost. */
enum ppn_error restic_salvage_write(struct restic_job *job, int fd) PPN_CHECK;

/* What the receiver has found missing; initially all zeros. */
struct restic_gaps {
    bool any, unnamed; /* unnamed: a folder is lost, and with it the checksums of its pieces */
    bool lost[RESTIC_PIECES_END];
};

/* Records an empty file of the archive. */
void restic_gaps_add(struct restic_gaps *gaps, const char *path);
/* Returns {"lost_bytes", "gaps": [{"offset", "bytes"}], "lost_files": [NAME]}. */
json_t *restic_gaps_json(const struct restic_gaps *gaps, uint64_t disk_bytes);
