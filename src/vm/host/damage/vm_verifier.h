// SPDX-License-Identifier: ISC
#pragma once

/* Verifies a disk against its checksums while a move, a clone or an export copies it. ppn-sectors
 * reads the same data in the same order, a little ahead of the copy. The copy then finds that data in
 * the page cache, so the medium is read only once. Nothing is stored, except in the damage record.
 *
 *   the block                             then
 *   has no valid checksum                 it is skipped
 *   is unreadable                         it is skipped, and the copy finds it (vm_sector_scan.h)
 *   differs, and the current disk has it  it becomes suspect; the caller repairs it and starts over
 *   differs, and only the snapshot has it the snapshot is recorded as damaged */

#include "lib/os/os_loop.h"
#include "vm/disk/vm_snapshots.h"
#include "vm/scrub/table/scrub_table.h"

struct vm_host;

struct vm_verifier {
    /* The caller sets these fields, and zeroes the rest. */
    struct vm_host *host;
    struct ppn_request_id vm;
    /* Called often with the position up to which everything is verified. It returns the position of
     * the copy. For the disk, a position is an offset in disk.qcow2. For a snapshot, it is an
     * amount of data. UINT64_MAX means the end. */
    uint64_t (*follow)(void *context, uint64_t verified);
    /* Called once from the loop. A failure says nothing about the disk. */
    void (*done)(void *context, const struct ppn_failure *failure);
    void *context;

    uint64_t visited_blocks;
    bool needs_repair;
    char lost[PPN_FAILURE_TEXT_MAX]; /* names the damage that only the snapshot has, or is "" */
    struct vm_helper *helper;        /* NULL unless the verifier is running */

    struct vm_snapshot snapshot;
    struct os_timer timer;
    int progress_fd;
};

bool vm_has_checksums(const struct vm_host *host, const struct ppn_request_id *vm);

/* Verifies the current state in disk.qcow2, which no QEMU may have open for writing. */
enum ppn_error vm_verifier_begin_disk(struct vm_verifier *verifier,
                                      struct ppn_failure *failure) PPN_CHECK;
/* Verifies a snapshot, which a hold must keep from being removed. `table` is the result of a
 * VM_SCRUB_TABLE (vm_scrub.h) after the snapshot was taken. If it is all zeros, only the snapshot's
 * own checksums are used. */
enum ppn_error vm_verifier_begin_snapshot(struct vm_verifier *verifier,
                                          const struct vm_snapshot *snapshot,
                                          const struct scrub_header *table,
                                          struct ppn_failure *failure) PPN_CHECK;
/* `done` is not called. The verifier does not have to be running. */
void vm_verifier_cancel(struct vm_verifier *verifier);
