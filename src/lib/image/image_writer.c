// SPDX-License-Identifier: ISC
#include "lib/image/image_writer.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/step.h"
#include "lib/model/disk.h"
#include "lib/os/os_delete.h"
#include "lib/os/os_file.h"
#include "lib/os/os_sha256.h"
#include "lib/os/os_space.h"
#include "lib/os/os_sparse.h"

struct piece {
    struct piece *next;
    uint64_t offset;
    size_t size; /* if 0, nothing is written, and the file's length is set to `offset` */
    uint8_t bytes[];
};

struct image_writer {
    struct image_writer_config config;
    struct piece *queue, **queue_end;
    size_t queued_bytes;
    bool working, closed;
    struct ppn_failure failure;
    os_fn *on_drained;
    void *drained_context;
    image_written_fn *flushed;
    void *flushed_context;

    /* The worker thread owns these fields while `working` is set. */
    struct piece *batch;
    struct ppn_failure batch_failure;
    struct os_sparse file;
    struct os_sha256 sha;
};

enum ppn_error image_check_space(const char *directory, uint64_t needed,
                                 struct ppn_failure *failure)
{
    struct ppn_disk_figures figures = os_space_at(directory);
    uint64_t free_bytes = figures.free_bytes;

    figures.free_bytes += os_delete_pending_bytes();
    uint64_t shortage = ppn_disk_shortage(PPN_WORK_UPLOAD, figures, needed);
    if (shortage == 0)
        return PPN_OK;

    return ppn_fail_with(
        failure, PPN_ERROR_NO_SPACE, PPN_NEXT(LIST_IMAGES),
        "the image's contents do not fit: %s has only %" PRIu64 " MiB free, and %" PRIu64
        " MiB are reserved for running VMs; free some disk space, see {next}",
        directory, free_bytes >> 20, (figures.free_bytes + shortage - needed) >> 20);
}

static void free_pieces(struct piece *piece)
{
    for (struct piece *next = NULL; piece != NULL; piece = next) {
        next = piece->next;
        free(piece);
    }
}

static int write_piece(struct image_writer *writer, const struct piece *piece)
{
    struct ppn_slice bytes = ppn_slice(piece->bytes, piece->size);
    if (piece->size == 0)
        return os_truncate_gently(writer->file.fd, piece->offset);
    os_sha256_add(&writer->sha, bytes);
    return os_sparse_write(&writer->file, piece->offset, bytes);
}

static void work(void *context)
{
    struct image_writer *writer = context;
    const char *directory = writer->config.directory;
    uint64_t needed = 0;
    int number = 0;
    for (const struct piece *piece = writer->batch; piece != NULL; piece = piece->next)
        needed += ppn_all_zero(piece->bytes, piece->size) ? 0 : piece->size;
    if (needed > 0 && image_check_space(directory, needed, &writer->batch_failure) != PPN_OK)
        return;
    for (const struct piece *piece = writer->batch; piece != NULL && number == 0;
         piece = piece->next)
        number = write_piece(writer, piece);
    if (number != 0 && image_check_space(directory, needed, &writer->batch_failure) == PPN_OK)
        (void)ppn_fail(&writer->batch_failure, os_errno(number), "cannot write in %s: %s",
                       directory, strerror(number));
}

static void release(struct image_writer *writer)
{
    free_pieces(writer->queue);
    os_sha256_end(&writer->sha, NULL);
    os_close_gently(writer->file.fd);
    free(writer);
}

static void notify_flushed(struct image_writer *writer)
{
    image_written_fn *flushed = writer->flushed;
    struct ppn_failure failure = writer->failure;
    struct ppn_hash hash = {0};
    writer->flushed = NULL;
    os_sha256_end(&writer->sha, &hash);
    flushed(writer->flushed_context, &hash, failure.code != PPN_OK ? &failure : NULL);
}

static void on_written(void *context, bool cancelled);

static void start_batch(struct image_writer *writer)
{
    if (writer->working || writer->failure.code != PPN_OK)
        return;
    writer->batch = writer->queue;
    writer->queue = NULL;
    writer->queue_end = &writer->queue;
    writer->queued_bytes = 0;
    enum ppn_error error = os_worker_submit(writer->config.worker, work, on_written, writer);
    writer->working = error == PPN_OK;
    if (writer->working)
        return;
    free_pieces(writer->batch);
    (void)ppn_fail(&writer->failure, error, "this node is stopping or too busy; try again");
}

static void on_written(void *context, bool cancelled)
{
    struct image_writer *writer = context;
    os_fn *on_drained = writer->on_drained;
    free_pieces(writer->batch);
    writer->working = false;
    writer->on_drained = NULL;
    writer->failure = writer->batch_failure;
    if (cancelled)
        (void)ppn_fail(&writer->failure, PPN_ERROR_CANCELLED, "ppn-node is stopping");
    if (writer->closed) {
        release(writer);
        return;
    }
    if (writer->queue != NULL)
        start_batch(writer);
    if (writer->flushed != NULL && !writer->working)
        notify_flushed(writer);
    else if (on_drained != NULL)
        on_drained(writer->drained_context);
}

static enum ppn_error add(struct image_writer *writer, uint64_t offset, struct ppn_slice bytes,
                          struct ppn_failure *failure)
{
    struct piece *piece = malloc(sizeof(*piece) + bytes.size);
    if (piece == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    *piece = (struct piece){.offset = offset, .size = bytes.size};
    memcpy(piece->bytes, bytes.data, bytes.size);
    *writer->queue_end = piece;
    writer->queue_end = &piece->next;
    writer->queued_bytes += sizeof(*piece) + bytes.size;
    start_batch(writer);
    if (writer->failure.code != PPN_OK)
        *failure = writer->failure;
    return writer->failure.code;
}

enum ppn_error image_writer_put(struct image_writer *writer, uint64_t offset,
                                struct ppn_slice bytes, struct ppn_failure *failure)
{
    return bytes.size > 0 ? add(writer, offset, bytes, failure) : PPN_OK;
}

enum ppn_error image_writer_resize(struct image_writer *writer, uint64_t size_bytes,
                                   struct ppn_failure *failure)
{
    return add(writer, size_bytes, ppn_slice("", 0), failure);
}

bool image_writer_congested(struct image_writer *writer, os_fn *on_drained, void *context)
{
    if (!writer->working || writer->queued_bytes <= IMAGE_WRITER_QUEUE_BYTES)
        return false;
    writer->on_drained = on_drained;
    writer->drained_context = context;
    return true;
}

void image_writer_flush(struct image_writer *writer, image_written_fn *done, void *context)
{
    writer->on_drained = NULL;
    writer->flushed = done;
    writer->flushed_context = context;
    start_batch(writer);
    if (!writer->working)
        notify_flushed(writer);
}

struct image_writer *image_writer_open(const struct image_writer_config *config)
{
    struct image_writer *writer = calloc(1, sizeof(*writer));
    if (writer == NULL)
        return NULL;
    writer->config = *config;
    writer->queue_end = &writer->queue;
    writer->file.fd = fcntl(config->fd, F_DUPFD_CLOEXEC, 0);
    if (writer->file.fd < 0) {
        free(writer);
        return NULL;
    }
    os_sha256_begin(&writer->sha);
    return writer;
}

void image_writer_close(struct image_writer *writer)
{
    if (writer != NULL && writer->working)
        writer->closed = true;
    else if (writer != NULL)
        release(writer);
}
