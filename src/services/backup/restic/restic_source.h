// SPDX-License-Identifier: ISC
#pragma once

/* Reads the pieces of one backup in any order, for restores, restore tests and file recovery.
 *
 * A folder is read directly (restic_reader.h), because each run of restic loads the whole index. From
 * a server, `restic restore` downloads batches of pieces, because it fetches only the parts of the
 * packs that it needs. With "accept_damage" a server is read directly too.
 *
 * It takes no lock, so backups and prunes continue. A prune may move a pack, so a failed read is
 * repeated with the new index. The functions block, and return the code of job->failure. */

#include "services/backup/restic/restic_pieces.h"
#include "services/backup/restic/restic_reader.h"

enum { RESTIC_PIECE_BLOBS = 3 }; /* only the last blob of a file is smaller than 512 KiB */

/* Allocate it zeroed. It is large, but is touched only where the disk has data. */
struct restic_source {
    struct restic_job *job;
    struct restic_pieces pieces;
    uint32_t count;
    bool lost_folders[RESTIC_PIECES_MAX / RESTIC_FOLDER_PIECES]; /* only with "accept_damage" */

    bool direct, has_lost_folder;
    uint32_t losses;
    struct restic_reader reader;
    uint32_t blobs[RESTIC_PIECES_END][RESTIC_PIECE_BLOBS]; /* 1 + the index in reader.entries */
};

/* Lists the pieces, and compares them with the manifest in job->answer. Close the source even if
 * this fails. */
enum ppn_error restic_source_open(struct restic_source *source, struct restic_job *job) PPN_CHECK;
void restic_source_close(struct restic_source *source);

/* The most pieces that may be prefetched at once; at least 1 and at most RESTIC_BATCH_PIECES. */
uint32_t restic_source_batch_max(const struct restic_source *source);
/* Prepares to read these pieces, and puts them in the best order for that. */
enum ppn_error restic_source_prefetch(struct restic_source *source, uint32_t *numbers,
                                      uint32_t count) PPN_CHECK;
/* Whether reading the piece needs no run of restic. */
bool restic_source_is_ready(const struct restic_source *source, uint32_t number);
/* Reads an existing piece. The caller verifies its checksum. Returns CORRUPT if the piece is
 * lost. */
enum ppn_error restic_source_read(struct restic_source *source, uint32_t number,
                                  uint8_t bytes[static RESTIC_PIECE_BYTES + 1]) PPN_CHECK;
