// SPDX-License-Identifier: ISC
#include "services/backup/restic/restic_checkpoint.h"

#include <errno.h>
#include <sodium.h>
#include <string.h>
#include <unistd.h>

#include "services/backup/restic/restic_pieces.h"

/* The record has a version, `next`, `taken`, the clusters in use, and a hash that is keyed with the
 * backup's id. */
enum { VERSION = 1, AT_NEXT = 4, AT_TAKEN = 8, AT_CLUSTERS = 12, AT_HASH = 20, RECORD_BYTES = 52 };
enum {
    RECORD_OFFSET = VM_STREAM_CLUSTER / 2,
    FIXED_CLUSTERS = 2, /* the header and the L1 table */
    PIECE_CLUSTERS_MAX = RESTIC_PIECE_BYTES / VM_STREAM_CLUSTER + 1 /* including an L2 table */
};

static void encode(const char *backup, const struct restic_checkpoint *checkpoint,
                   uint64_t clusters, uint8_t record[static RECORD_BYTES])
{
    struct ppn_writer out = ppn_writer(record, AT_HASH);

    ppn_write_u32(&out, VERSION);
    ppn_write_u32(&out, checkpoint->next);
    ppn_write_u32(&out, checkpoint->taken);
    ppn_write_u64(&out, clusters);
    (void)crypto_generichash(record + AT_HASH, RECORD_BYTES - AT_HASH, record, AT_HASH,
                             (const uint8_t *)backup,
                             strnlen(backup, crypto_generichash_KEYBYTES_MAX));
}

static bool decode(const char *backup, const uint8_t record[static RECORD_BYTES],
                   struct restic_checkpoint *checkpoint, struct vm_stream_progress *progress)
{
    uint8_t expected[RECORD_BYTES];

    checkpoint->next = ppn_read_u32(record + AT_NEXT);
    checkpoint->taken = ppn_read_u32(record + AT_TAKEN);
    progress->position = (uint64_t)checkpoint->next << RESTIC_PIECE_BITS;
    progress->clusters = ppn_read_u64(record + AT_CLUSTERS);
    encode(backup, checkpoint, progress->clusters, expected);

    /* The sender chooses `next`, so even an intact record may be out of range. */
    return memcmp(record, expected, sizeof(expected)) == 0 &&
           progress->position < progress->disk_bytes && checkpoint->taken <= checkpoint->next &&
           progress->clusters >= FIXED_CLUSTERS &&
           progress->clusters <= FIXED_CLUSTERS + (uint64_t)checkpoint->taken * PIECE_CLUSTERS_MAX;
}

int restic_checkpoint_resume(struct vm_stream_file *file, int fd, const char *backup,
                             uint64_t disk_bytes, struct restic_checkpoint *checkpoint)
{
    uint8_t record[RECORD_BYTES] = {0};
    struct vm_stream_progress progress = {.disk_bytes = disk_bytes};
    int error = os_sparse_read(fd, RECORD_OFFSET, record, sizeof(record));

    if (error == 0 && decode(backup, record, checkpoint, &progress)) {
        error = vm_stream_file_rewind(fd, &progress);
    } else {
        *checkpoint = (struct restic_checkpoint){0};
        progress = (struct vm_stream_progress){.disk_bytes = disk_bytes};
        error = os_sparse_finish(&(struct os_sparse){.fd = fd}, 0);
    }
    return error != 0 ? error : vm_stream_file_open(file, fd, &progress);
}

int restic_checkpoint_save(struct vm_stream_file *file, const char *backup,
                           const struct restic_checkpoint *checkpoint)
{
    uint8_t record[RECORD_BYTES];
    int error = vm_stream_file_suspend(file);
    if (error != 0)
        return error;
    if (fdatasync(file->out.fd) != 0)
        return errno;

    encode(backup, checkpoint, file->progress.clusters, record);
    return os_sparse_write(&file->out, RECORD_OFFSET, ppn_slice(record, sizeof(record)));
}
