// SPDX-License-Identifier: ISC
#include "services/backup/restic/restic_archive.h"

#include <stdio.h>

#include "lib/base/json.h"
#include "lib/base/number.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_file.h"
#include "services/backup/core/backup_restore.h"
#include "services/backup/restic/restic_source.h"

enum { TAR_SIZE_AT = 124 };

struct archive {
    int socket;
    uint32_t next; /* the number of the next piece */
    uint8_t bytes[RESTIC_PIECE_BYTES + 1];
    struct restic_source source;
};

static enum ppn_error send_file(struct archive *archive, const char *path, size_t size)
{
    char header[RESTIC_TAR_BLOCK] = "";
    size_t padding = -size % RESTIC_TAR_BLOCK;

    (void)ppn_text_copy(header, RESTIC_PIECE_PATH, path);
    if (path[0] != '\0')
        (void)snprintf(header + TAR_SIZE_AT, sizeof(header) - TAR_SIZE_AT, "%011zo", size);
    memset(archive->bytes + size, 0, padding);

    return os_send_all(archive->socket, header, sizeof(header)) &&
                   os_send_all(archive->socket, archive->bytes, size + padding)
               ? PPN_OK
               : restic_job_cut_off(archive->source.job);
}

static enum ppn_error send_marker(struct archive *archive, const char *prefix, uint32_t number)
{
    char path[RESTIC_PIECE_PATH];

    (void)snprintf(path, sizeof(path), "%s%u", prefix, number);
    return send_file(archive, path, 0);
}

static enum ppn_error send_piece(struct archive *archive, uint32_t number, size_t size)
{
    char path[RESTIC_PIECE_PATH];

    restic_piece_path(number, &archive->source.pieces.checksums[number], path);
    return send_file(archive, path, size);
}

/* A receiver that accepts damage needs the names, to find the gaps of its earlier attempts. */
static enum ppn_error skip(struct archive *archive, uint32_t first)
{
    const struct restic_source *source = &archive->source;
    bool sends_names = source->job->accept_damage;
    enum ppn_error error = PPN_OK;

    for (uint32_t folder = 0; error == PPN_OK && folder < sizeof(source->lost_folders); folder++)
        if (source->lost_folders[folder])
            error = send_marker(archive, "disk/", folder);

    uint64_t verified = ppn_json_count(source->job->order, "skip_pieces");
    for (uint32_t count = 0;
         error == PPN_OK && restic_pieces_next(&source->pieces, &archive->next) &&
         (archive->next < first || count < verified);
         count++, archive->next++)
        if (sends_names)
            error = send_piece(archive, archive->next, 0);
    return error;
}

static enum ppn_error send_batch(struct archive *archive, uint32_t most)
{
    struct restic_source *source = &archive->source;
    uint32_t numbers[RESTIC_BATCH_PIECES], count = 0;
    while (count < most && restic_pieces_next(&source->pieces, &archive->next))
        numbers[count++] = archive->next++;

    enum ppn_error error = restic_source_prefetch(source, numbers, count);
    for (uint32_t i = 0; error == PPN_OK && i < count; i++) {
        error = restic_source_read(source, numbers[i], archive->bytes);
        if (error == PPN_OK)
            error = send_piece(archive, numbers[i], restic_piece_size(numbers[i]));
        else if (error == PPN_ERROR_CORRUPT && source->job->accept_damage)
            error = send_piece(archive, numbers[i], 0);
    }
    return error;
}

static enum ppn_error send_batches(struct archive *archive)
{
    enum ppn_error error = PPN_OK;
    uint32_t size = BACKUP_RESTORE_FIRST_BATCH;

    while (error == PPN_OK && restic_pieces_next(&archive->source.pieces, &archive->next)) {
        struct ppn_instant began = os_clock_monotonic();
        size = (uint32_t)ppn_min(size, restic_source_batch_max(&archive->source));
        error = send_marker(archive, RESTIC_CHECKPOINT_PREFIX, archive->next);
        if (error == PPN_OK)
            error = send_batch(archive, size);

        int64_t took_s = ppn_to_ms(ppn_between(began, os_clock_monotonic())) / 1000;
        size = backup_restore_next_batch(size, took_s);
    }
    return error;
}

enum ppn_error restic_archive_send(struct restic_job *job, int socket, uint32_t first)
{
    struct archive *archive = calloc(1, sizeof(*archive));
    if (archive == NULL)
        return ppn_fail(&job->failure, PPN_ERROR_NO_MEMORY, "out of memory");
    archive->socket = socket;

    enum ppn_error error = restic_source_open(&archive->source, job);
    if (error == PPN_OK)
        error = skip(archive, first);
    if (error == PPN_OK)
        error = send_batches(archive);

    /* Two blocks of zeros end an archive. */
    for (unsigned i = 0; error == PPN_OK && i < 2; i++)
        error = send_file(archive, "", 0);

    restic_source_close(&archive->source);
    free(archive);
    job->failure.code = error;
    return error;
}
