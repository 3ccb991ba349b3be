// SPDX-License-Identifier: ISC
#pragma once

/* The properties of a restore checkpoint, for its fuzzer and its unit test. */

#include <sodium.h>
#include <sys/mman.h>
#include <unistd.h>

#include "lib/base/assert.h"
#include "services/backup/restic/restic_checkpoint.h"
#include "services/backup/restic/restic_pieces.h"

enum { CHECKPOINT_FIELD_BYTES = 20, CHECKPOINT_BYTES = 52, CHECKPOINT_DISK_PIECES = 4096 };

/* Resumes a file that has this record. `rehash` corrects the hash first, so that any fields reach the
 * parser. The result must be an empty file, or a plausible one. Returns whether it was accepted. */
static inline bool checkpoint_try(uint8_t record[static CHECKPOINT_BYTES], bool rehash)
{
    static struct vm_stream_file file;
    const uint64_t disk_bytes = (uint64_t)CHECKPOINT_DISK_PIECES << RESTIC_PIECE_BITS;
    struct restic_checkpoint checkpoint;
    if (rehash)
        (void)crypto_generichash(record + CHECKPOINT_FIELD_BYTES,
                                 CHECKPOINT_BYTES - CHECKPOINT_FIELD_BYTES, record,
                                 CHECKPOINT_FIELD_BYTES, (const uint8_t *)"id", 2);

    int fd = memfd_create("disk", MFD_CLOEXEC);
    PPN_ASSERT(pwrite(fd, record, CHECKPOINT_BYTES, VM_STREAM_CLUSTER / 2) == CHECKPOINT_BYTES);
    PPN_ASSERT(restic_checkpoint_resume(&file, fd, "id", disk_bytes, &checkpoint) == 0);

    uint64_t size = (uint64_t)lseek(fd, 0, SEEK_END);
    PPN_ASSERT(size <= 2 * disk_bytes && (size > 0 || checkpoint.next == 0));
    PPN_ASSERT(checkpoint.taken <= checkpoint.next && checkpoint.next < CHECKPOINT_DISK_PIECES);
    PPN_ASSERT(file.progress.clusters >= 2); /* or data would overwrite the L1 table */

    uint8_t again[CHECKPOINT_BYTES];
    PPN_ASSERT(restic_checkpoint_save(&file, "id", &checkpoint) == 0);
    PPN_ASSERT(pread(fd, again, sizeof(again), VM_STREAM_CLUSTER / 2) == CHECKPOINT_BYTES);
    PPN_ASSERT(size == 0 || memcmp(record, again, sizeof(again)) == 0);

    close(fd);
    return size > 0;
}
