// SPDX-License-Identifier: ISC
#pragma once

/* Decides who may use a machine's free disk space. Work names its kind and passes the machine's
 * figures, and one table (disk.c) answers how many bytes it may write. lib/os/os_space.h and
 * vm_host_disk_figures collect the figures.
 *
 * The order of priority:
 * 1. Guests, and the space that is reserved for them.
 * 2. Work that keeps a replica current, or gets data off a full machine.
 * 3. Optional work.
 *
 * Invariants, which tests/unit/base/disk_test.c checks:
 * - Work that leaves files behind never takes the space that is reserved for another VM or replica.
 * - Other work may borrow that space, because it gives way before a guest finds the disk full, and
 *   deletes its files. So a disk that another program has overcommitted does not stop replication.
 * - Optional work stops first. Neither it nor a new replica takes a machine below
 *   PPN_DISK_NEEDED_BYTES (less on a small disk). With that much, rounds, backups and snapshots
 *   all have space.
 *
 * An answer is not a reservation. Work that writes a lot asks again as it writes, so it does not
 * need to know its size, and several jobs at once stop at the same floor. */

#include <stdint.h>

/* The one figure that the manual gives for the free space that a machine needs. */
#define PPN_DISK_NEEDED_BYTES (UINT64_C(2) << 30)

/* The lowest priority comes first, so that work which names no kind is optional. */
enum ppn_work {
    /* Optional work. */
    PPN_WORK_UPLOAD,     /* a file that belongs to no VM: an image, a release, an export, a cache */
    PPN_WORK_IMPORT,     /* filling a new disk from an import, a clone or a backup */
    PPN_WORK_ENCRYPTION, /* the second copy of a disk */
    PPN_WORK_UNTRASH,    /* a separate copy of a disk that the trash shares with another */
    PPN_WORK_RESERVATION, /* a new VM, a larger disk, or more headroom for a thin VM */

    /* Work that protects data. */
    PPN_WORK_NEW_REPLICA,    /* reserving a new or larger replica, or the VM that replaces it */
    PPN_WORK_SNAPSHOT,       /* it writes little, but the guest's next writes need new clusters */
    PPN_WORK_BACKUP,         /* the temporary files of a backup or an export */
    PPN_WORK_REPLICA_GROWTH, /* what stays in a replica beyond its reservation */
    PPN_WORK_REPLICATION,    /* scratch files, increments, write logs and packs */
    PPN_WORK_ARRIVAL,        /* the files of a VM whose space was reserved when it was admitted */
    PPN_WORK_RESYNC,         /* replication after a power cut, which also needs checksum tables */
    PPN_WORK_RECOVERY,   /* a resync of a thin replica, or putting an earlier state into a disk */
    PPN_WORK_REPAIR,     /* the blocks that a repair fetches or replaces */
    PPN_WORK_EVACUATION, /* a move off this machine, and the round that it waits for */
    PPN_WORK_CLEANUP,    /* deleting a snapshot, or finishing a commit: it frees space afterwards */
    PPN_WORK_FAILOVER,   /* replaying the write log of a VM that is about to run here */

    /* Guests. */
    PPN_WORK_THIN_URGENT, /* more headroom for a thin VM that is shutting down or moving away */
    PPN_WORK_THIN,        /* the headroom that a thin VM was already granted */
    PPN_WORK_MERGE,       /* merging the overlays of a cancelled move */
    PPN_WORK_GUEST,       /* resuming a paused guest. With nothing left for it, the disk is full */
    PPN_WORKS
};

struct ppn_disk_figures {
    uint64_t total_bytes;    /* of the file system; 0: unknown */
    uint64_t free_bytes;     /* including what is reserved */
    uint64_t reserved_bytes; /* for VMs and replicas, other than the one that the work is for */
    uint64_t own_bytes;      /* for that one, unless it is thin */

    /* ext4 keeps a share of its blocks for root, 5% by default. QEMU does not run as root. */
    uint64_t root_bytes;    /* what is left of that share; only PPN_WORK_EVACUATION may use it */
    uint64_t deficit_bytes; /* what root has used of it. Freed space repays this first */
};

/* The bytes that this work may write now. */
uint64_t ppn_disk_allowance(enum ppn_work work, struct ppn_disk_figures figures);

/* The bytes that must be freed before this work may write `bytes`, or 0 if it may. */
uint64_t ppn_disk_shortage(enum ppn_work work, struct ppn_disk_figures figures, uint64_t bytes);
/* The same for messages, rounded up to MiB. */
uint64_t ppn_disk_shortage_mib(enum ppn_work work, struct ppn_disk_figures figures, uint64_t bytes);

/* What a new reservation may take, given the free space that a machine announces: that figure
 * already excludes its reservations. */
uint64_t ppn_disk_reservable(uint64_t total_bytes, uint64_t unreserved_bytes);

/* A machine announces its free space in steps of this size, so it may have that much more. */
uint64_t ppn_disk_announced_step(uint64_t total_bytes);

/* The space that optional work leaves on a file system of this size: 5%, at least 1 GiB and at most
 * 16 GiB. On a disk below 4 GiB it is 25%. Size 0 means unknown, and gives 1 GiB. It is not for
 * decisions: tests/unit/layers/check-layers lists who may call it. */
uint64_t ppn_disk_reserve(uint64_t total_bytes);

#define PPN_DISK_DEFAULT_BYTES (UINT64_C(20) << 30)

/* The disk of a VM whose request names no size: the default, or the whole GiB of `most_bytes`. */
uint64_t ppn_disk_default(uint64_t most_bytes);
