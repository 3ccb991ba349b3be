// SPDX-License-Identifier: ISC
#pragma once

/* The protocol between the daemon and ppn-sectors (vm/job/vm_helper.h), which reads disks that may
 * have bad sectors. It scans a disk's file for them (vm/host/operations/vm_sector_scan.h), compares a disk
 * with one from a backup (vm/host/operations/vm_fetched.h), or verifies one that is being copied
 * (vm/host/damage/vm_verifier.h). */

#include "lib/base/error.h"
#include "lib/os/os_space.h"
#include "vm/scrub/table/scrub_table.h"
#include "vm/sectors/sector_owner.h"

#define SECTORS_PROGRAM "ppn-sectors"

enum { SECTORS_PROTOCOL = 2, SECTORS_PER_RUN = 100, SECTORS_RUN_S = 20 };
enum { SECTORS_FD_OUTPUT = 3, SECTORS_FD_FETCHED, SECTORS_FD_DISK, SECTORS_FD_BASE };
enum { SECTORS_FD_PROGRESS = SECTORS_FD_BASE + 1, SECTORS_FD_TABLE, SECTORS_FD_SNAPSHOT_TABLE };
/* The largest clusters of plain and of encrypted disks. A comparison lists whole clusters, because
 * QEMU reads the rest of a cluster that a snapshot shares before it writes a part of it. */
enum { SECTORS_CLUSTER_PLAIN = 128 * 1024, SECTORS_CLUSTER_ENCRYPTED = 512 * 1024 };

struct sectors_request {
    uint32_t protocol;
    bool compares, verifies;

    /* For a scan. */
    uint64_t from;
    char tag[SECTOR_TAG];
    bool clears_unused, clears_snapshots, clears_disk;

    /* For a comparison. */
    uint64_t disk_bytes;
    uint32_t cluster_bytes;
    struct os_space_use use;          /* the purpose of the overlay's disk space */
    uint32_t formats[2], layer_count; /* describe the disk and its base image */

    /* For a verification, which also uses `tag` and the layers. The table's header is needed only
     * to verify a snapshot. */
    struct scrub_access table;
};

/* The content of SECTORS_FD_PROGRESS. A position is an offset in the file or, for a snapshot, an
 * amount of data. The daemon writes only the first field, and the program only the others. */
struct sectors_progress {
    uint64_t wanted;   /* the program waits at this position */
    uint64_t verified; /* there is no damage before this position */
    uint64_t blocks;   /* the number of blocks visited */
};

struct sectors_answer {
    uint64_t error; /* CORRUPT means unreadable metadata; the message is on standard error */
    uint64_t next;  /* where the scan continues; 0 if it has ended */
    uint64_t disk_count, disk_offsets[SECTORS_PER_RUN];
    uint64_t unused_count;
    uint64_t snapshot_count, snapshot_offset; /* the offset and tag of the first such sector */
    uint8_t tag[SECTOR_TAG];
};

/* The program's three modes. */
enum ppn_error sectors_verify(const struct sectors_request *request, struct sectors_answer *answer,
                              struct ppn_failure *failure) PPN_CHECK;
enum ppn_error sectors_scan(const struct sectors_request *request, struct sectors_answer *answer,
                            struct ppn_failure *failure) PPN_CHECK;
enum ppn_error sectors_compare(const struct sectors_request *request,
                               struct ppn_failure *failure) PPN_CHECK;
