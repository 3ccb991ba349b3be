// SPDX-License-Identifier: ISC
#pragma once

/* Checks the metadata of a qcow2 file, and salvages a file that fails the check. Pure.
 *
 * `qemu-img check` cannot do this job. It reports errors in a healthy file that QEMU is writing, or
 * whose snapshot was interrupted, and it reports a wiped L1 table as harmless leaks. This check
 * tests only what QEMU keeps true after every single write:
 *
 * - The header is valid, and each entry is well formed and points into the file.
 * - No cluster has two purposes, or more references than its reference count.
 * - No data is mapped beyond the end of the disk.
 *
 * A crash can leave leaked clusters, outdated COPIED flags and bitmaps that are marked as in use,
 * so these are accepted. A malformed entry that only a snapshot uses does not endanger the current
 * state, and is left to the scrub. */

#include <stddef.h>
#include <stdint.h>

enum qcow2_verdict : uint64_t {
    QCOW2_SOUND,
    QCOW2_UNDECIDED, /* the file changes too fast, or memory is short */
    QCOW2_BAD_HEADER,
    QCOW2_MARKED_CORRUPT,
    QCOW2_UNREADABLE,
    QCOW2_BAD_L1,
    QCOW2_BAD_L2,
    QCOW2_BAD_REFCOUNTS,
    QCOW2_BAD_SNAPSHOT_LIST,
    QCOW2_BAD_BITMAPS,
    QCOW2_LOST_TABLE, /* a sector of the L1 table is blank, and an L2 table has no reference */
    QCOW2_NO_SPACE,   /* a salvage has no space to save what it would remove */
    QCOW2_VERDICTS
};

struct qcow2_finding {
    enum qcow2_verdict verdict;
    uint64_t offset; /* the position in the file */
};

enum {
    QCOW2_SECTOR_BYTES = 4096,
    QCOW2_READ_MAX = 128 * 1024,
    QCOW2_CLUSTERS_MAX = 1 << 28 /* 16 TiB in clusters of 64 KiB */
};

struct qcow2_file {
    void *context;
    uint64_t (*size)(void *context);
    /* Returns a number that the next write is certain to change, or 0 if no such number is
     * available. */
    uint64_t (*version)(void *context);
    /* Reads up to QCOW2_READ_MAX bytes. Bytes beyond the end of the file read as zeros. */
    bool (*read)(void *context, uint64_t offset, uint8_t *bytes, size_t size);
    /* Returns zeroed memory that is valid until the next call, or NULL. A check needs two bytes per
     * cluster, plus the size of two clusters. */
    void *(*memory)(void *context, size_t size);

    /* Only a salvage calls the remaining functions. `write` stores a big-endian number. */
    void (*write)(void *context, uint64_t offset, uint64_t value);
    /* Saves a part of the file elsewhere. The copy must be durable before the next write. */
    void (*keep)(void *context, uint64_t offset, uint64_t size);
    /* Whether `keep` has space for this many more bytes. */
    bool (*has_space)(void *context, uint64_t bytes);
    /* Replaces an unreadable sector with zeros, if it can. */
    bool (*erase)(void *context, uint64_t offset);
};

/* Another process may be writing the file, so a fault counts only if several passes find it. */
struct qcow2_finding qcow2_check(const struct qcow2_file *file);

/* Corrects each invalid entry of the current state if one flipped bit explains it, and otherwise
 * clears it. Also drops the bitmaps and the corrupt flag. `qemu-img check -r all` must follow, to
 * rebuild the reference counts. An interrupted salvage can be repeated.
 *
 * It saves all metadata with `keep` before its first write. At the end, it also saves the clusters
 * that qemu-img will free. Writing the saved data back restores the original file, provided that no
 * guest has changed it since.
 *
 * *lost_bytes is the size of the guest ranges that were cleared. Any result but QCOW2_SOUND says
 * why the file cannot be salvaged. */
struct qcow2_finding qcow2_salvage(const struct qcow2_file *file, uint64_t *lost_bytes);

const char *qcow2_verdict_text(enum qcow2_verdict verdict);
