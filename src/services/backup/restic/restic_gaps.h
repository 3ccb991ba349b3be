// SPDX-License-Identifier: ISC
#pragma once

/* What a restore with "accept_damage" finds missing in an archive (restic_archive.h). Pure. */

#include <jansson.h>

#include "services/backup/restic/restic_pieces.h"

enum { RESTIC_GAPS_MAX = 2000 }; /* the last gap in a full list also spans all further gaps */

/* What the receiver has found missing; initially all zeros. */
struct restic_gaps {
    /* `unnamed` means that a folder is lost, and with it the checksums of its pieces */
    bool any, unnamed;
    bool lost[RESTIC_PIECES_END];
};

/* Records an empty file of the archive. */
void restic_gaps_add(struct restic_gaps *gaps, const char *path);
/* Returns {"lost_bytes", "gaps": [{"offset", "bytes"}], "lost_files": [NAME]}. */
json_t *restic_gaps_json(const struct restic_gaps *gaps, uint64_t disk_bytes);
