// SPDX-License-Identifier: ISC
#pragma once

/* Determines what a qcow2 file stores in given sectors. `qemu-img map` cannot do this, because it
 * shows neither snapshots nor free clusters. The code is pure. The file is untrusted, so this is
 * linked only into ppn-sectors. */

#include "lib/image/image_reader.h"

/* The unit in which a file system loses data, whatever the drive's own sector size. */
enum { SECTOR_BYTES = 4096, SECTOR_TAG = 64 };

/* If a sector has several owners, the one that is listed last here is reported. */
enum sector_owner {
    SECTOR_METADATA, /* allocated, but not for data: tables, dirty bitmaps or a leaked cluster */
    SECTOR_UNUSED,
    SECTOR_OTHER_SNAPSHOT, /* a snapshot other than the requested one */
    SECTOR_SNAPSHOT,
    SECTOR_DISK
};

struct sector {
    uint64_t file_offset; /* a multiple of SECTOR_BYTES, set by the caller */
    enum sector_owner owner;
    uint64_t guest_offset; /* set if the owner is a snapshot or the disk */
    char tag[SECTOR_TAG];  /* the snapshot's name in the file */
};

/* `sectors` must be in ascending order. `tag` names the snapshot of interest, or is "" for all. The
 * file is read in aligned sectors, and the last read may extend beyond its end. Returns false if a
 * table is unreadable or invalid, in which case the results must not be used. */
bool sector_find_owners(const struct image_reader *file, const char *tag, struct sector *sectors,
                        uint32_t count);
