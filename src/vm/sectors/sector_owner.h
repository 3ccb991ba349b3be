// SPDX-License-Identifier: ISC
#pragma once

/* Finds out what a qcow2 file stores in given sectors. `qemu-img map` cannot, because it shows
 * neither snapshots nor free clusters. Pure. The file is untrusted, so this is linked only into
 * ppn-sectors. */

#include "image/image_reader.h"

/* The unit in which a file system loses data, whatever the drive's own sector size. */
enum { SECTOR_BYTES = 4096, SECTOR_TAG = 64 };

/* If several apply, the last one counts. */
enum sector_owner {
    SECTOR_METADATA, /* allocated, but not for data: tables, dirty bitmaps or a leaked cluster */
    SECTOR_UNUSED,
    SECTOR_OTHER_SNAPSHOT, /* not the one that was asked for */
    SECTOR_SNAPSHOT,
    SECTOR_DISK
};

struct sector {
    uint64_t file_offset; /* a multiple of SECTOR_BYTES, set by the caller */
    enum sector_owner owner;
    uint64_t guest_offset; /* for a snapshot or the disk */
    char tag[SECTOR_TAG];  /* the snapshot's name in the file */
};

/* `sectors` are in ascending order. `tag` names the snapshot of interest, or is "" for all. The file
 * is read in whole, aligned sectors, of which the last may extend beyond its end.
 * False: a table is unreadable or invalid, so no result may be used. */
bool sector_find_owners(const struct image_reader *file, const char *tag, struct sector *sectors,
                        uint32_t count);
