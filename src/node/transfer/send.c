// SPDX-License-Identifier: ISC
#include "node/transfer/send.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/log.h"
#include "lib/os/os_delete.h"
#include "lib/os/os_file.h"
#include "lib/os/os_sparse.h"
#include "lib/transfer/transfer_chunk.h"
#include "node/transfer/dial.h"
#include "node/transfer/pacer.h"

enum { STAT_BLOCK = 512, GONE_S = 60, LIMIT_POLL_US = 10000 };

struct send {
    struct node_transfer_job job;
    char path[OS_PATH_MAX];
    node_send_unreadable_fn *unreadable;
    _Atomic uint64_t limit, wanted;
    /* The remaining fields belong to the thread. */
    struct os_tcp tcp;
    struct node_pacer pacer;
    int file;
    struct transfer_frame head; /* FILE */
    enum ppn_error refusal;     /* what is wrong with the file; STALE if it does not exist */
    struct transfer_chunk chunk;
    bool read_failed;
    uint64_t read_offset;
};

static bool proceed(void *context)
{
    struct send *send = context;
    (void)node_pacer_tick(&send->pacer, send->job.jobs, send->tcp.fd);
    return !send->job.stop;
}

static enum ppn_error refuse(struct send *send, enum ppn_error error)
{
    send->refusal = error;
    return error;
}

static enum ppn_error describe(struct send *send, struct transfer_frame *head)
{
    struct stat info;
    if (fstat(send->file, &info) != 0 || !S_ISREG(info.st_mode))
        return refuse(send, PPN_ERROR_IO);
    uint64_t size = (uint64_t)info.st_size, taken = (uint64_t)info.st_blocks * STAT_BLOCK;
    if (size > TRANSFER_FILE_MAX)
        return refuse(send, PPN_ERROR_TOO_BIG);
    *head = (struct transfer_frame){
        .kind = TRANSFER_FILE, .file_bytes = size, .data_bytes = taken < size ? taken : size};
    const uint64_t version[] = {info.st_ino, size, (uint64_t)info.st_mtim.tv_sec,
                                (uint64_t)info.st_mtim.tv_nsec};
    crypto_generichash(head->hash.bytes, PPN_HASH_SIZE, (const uint8_t *)version, sizeof(version),
                       send->job.jobs->pool->identity.id.bytes, PPN_ID_SIZE);
    return PPN_OK;
}

/* Sends an answer unless the file changed: chunk hashes would not reveal a mix of two versions. */
static enum ppn_error answer(struct send *send, const struct transfer_frame *frame)
{
    struct transfer_frame now;
    enum ppn_error error = describe(send, &now);
    if (error != PPN_OK)
        return error;
    if (!ppn_hash_equal(&now.hash, &send->head.hash))
        return refuse(send, PPN_ERROR_CONFLICT);
    error = node_transfer_write(&send->tcp, frame);
    if (error != PPN_OK || frame->kind != TRANSFER_DATA)
        return error;
    return os_tcp_write(&send->tcp,
                        ppn_slice(send->chunk.bytes, transfer_packed_size(frame->blocks)), false);
}

/* Returns false if the send was stopped meanwhile. */
static bool await_limit(struct send *send, uint64_t end)
{
    send->wanted = end;
    while (end > send->limit && !send->job.stop)
        (void)usleep(LIMIT_POLL_US);
    return end <= send->limit;
}

/* Counts the all-zero chunks from `first` on, up to `most`. If there are fewer, the chunk after
 * them is left in send->chunk. */
static enum ppn_error read_next(struct send *send, uint64_t first, uint64_t most, uint64_t *zeros)
{
    for (uint64_t index = first;; index++) {
        index = os_sparse_next_data(send->file, index * TRANSFER_CHUNK_SIZE) / TRANSFER_CHUNK_SIZE;
        *zeros = index - first < most ? index - first : most;
        send->chunk.blocks = 0;
        if (*zeros == most)
            return PPN_OK;
        size_t length = transfer_chunk_length(send->head.file_bytes, index);
        send->read_offset = index * TRANSFER_CHUNK_SIZE;
        if (!await_limit(send, send->read_offset + length))
            return PPN_ERROR_CANCELLED;
        send->read_failed =
            os_sparse_read(send->file, send->read_offset, send->chunk.bytes, length);
        if (send->read_failed)
            return send->unreadable != NULL ? PPN_ERROR_IO : refuse(send, PPN_ERROR_IO);
        transfer_chunk_pack(&send->chunk, length);
        if (send->chunk.blocks != 0)
            return PPN_OK;
    }
}

static enum ppn_error serve(struct send *send, const struct transfer_frame *request)
{
    uint64_t at = request->chunk, end = at + request->count, zeros = 0;
    if ((request->kind != TRANSFER_WANT && request->kind != TRANSFER_CHECK) ||
        end > transfer_chunk_count(send->head.file_bytes))
        return PPN_ERROR_INVALID;
    enum ppn_error error = PPN_OK;
    while (at < end && error == PPN_OK) {
        uint64_t most = end - at < TRANSFER_ZERO_CHUNKS_MAX ? end - at : TRANSFER_ZERO_CHUNKS_MAX;
        error = read_next(send, at, most, &zeros);
        struct transfer_frame frame = {.kind = TRANSFER_ZERO, .chunk = at, .count = zeros};
        if (error == PPN_OK && zeros > 0)
            error = answer(send, &frame);
        at += zeros;
        if (error != PPN_OK || zeros == most)
            continue;
        frame = (struct transfer_frame){.kind = TRANSFER_DATA,
                                        .chunk = at,
                                        .blocks = send->chunk.blocks,
                                        .hash = transfer_chunk_hash(&send->chunk, at)};
        if (request->kind == TRANSFER_CHECK && ppn_hash_equal(&frame.hash, &request->hash))
            frame = (struct transfer_frame){.kind = TRANSFER_SAME, .chunk = at, .count = 1};
        error = answer(send, &frame);
        at++;
    }
    return error;
}

/* Sends REFUSED and waits for the peer to close. Closing first could discard the frame. */
static void send_refusal(struct send *send)
{
    struct transfer_frame frame = {.kind = TRANSFER_REFUSED, .error = send->refusal};
    send->tcp.silence = ppn_seconds(NODE_TRANSFER_SILENCE_S);
    enum ppn_error error = node_transfer_write(&send->tcp, &frame);
    while (error == PPN_OK)
        error = node_transfer_read(&send->tcp, &frame);
}

static void work(void *context)
{
    struct send *send = context;
    struct transfer_frame request;
    os_tcp_keep_alive(send->tcp.fd, ppn_seconds(GONE_S));
    send->file = open(send->path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    enum ppn_error error = send->file >= 0
                               ? describe(send, &send->head)
                               : refuse(send, errno == ENOENT ? PPN_ERROR_STALE : PPN_ERROR_IO);
    if (error == PPN_OK)
        error = node_transfer_write(&send->tcp, &send->head);
    while (error == PPN_OK) {
        error = node_transfer_read(&send->tcp, &request);
        if (error == PPN_OK)
            error = serve(send, &request);
    }
    if (send->refusal != PPN_OK)
        send_refusal(send);
    os_tcp_abort(&send->tcp);
    node_pacer_end(&send->pacer, send->job.jobs);
    if (send->file >= 0)
        os_close_gently(send->file);
}

static void on_done(void *context, [[maybe_unused]] bool cancelled)
{
    struct send *send = context;
    if (send->refusal != PPN_OK)
        ppn_log(PPN_LOG_WARN, "transfer-unsent", "file=\"%s\" cause=\"%s\"", send->path,
                send->refusal == PPN_ERROR_STALE ? "it is gone" : ppn_error_text(send->refusal));
    /* A stopped send no longer represents the offer, because another send may have delivered the
     * file. */
    if (send->read_failed && send->unreadable != NULL && !send->job.stop)
        send->unreadable(send->job.jobs, &send->job.key, send->read_offset);
    os_tcp_abort(&send->tcp);
    node_transfer_job_join(&send->job);
    node_transfer_job_remove(&send->job);
    free(send);
}

static void drop(struct node_transfer_job *job, const struct ppn_node_id *peer)
{
    if (peer == NULL || ppn_node_id_equal(&job->peer, peer))
        job->stop = true;
}

static const struct node_transfer_kind kind = {.drop = drop, .close = node_transfer_job_join};

void node_send_stop(struct node_transfer_jobs *jobs, const struct ppn_hash *key,
                    const struct ppn_node_id *peer)
{
    for (struct node_transfer_job *job = jobs->first; job != NULL; job = job->next) {
        if (job->kind == &kind && ppn_hash_equal(&job->key, key))
            drop(job, peer);
    }
}

uint64_t node_send_limit(struct node_transfer_jobs *jobs, const struct ppn_hash *key,
                         uint64_t limit)
{
    uint64_t reached = 0;

    for (struct node_transfer_job *job = jobs->first; job != NULL; job = job->next) {
        if (job->kind == &kind && !job->stop && ppn_hash_equal(&job->key, key)) {
            ((struct send *)job)->limit = limit;
            reached = ((struct send *)job)->wanted;
        }
    }
    return reached;
}

enum ppn_error node_send_start(struct node_transfer_jobs *jobs, const struct ppn_hash *key,
                               const struct ppn_node_id *peer, const char *path, int fd,
                               uint64_t limit, node_send_unreadable_fn *unreadable)
{
    uint32_t count = 0;
    node_send_stop(jobs, key, peer); /* a member that dials again has lost its connection */
    for (const struct node_transfer_job *job = jobs->first; job != NULL; job = job->next)
        count += job->kind == &kind;
    struct send *send = count < NODE_TRANSFER_SENDS_MAX ? calloc(1, sizeof(*send)) : NULL;
    if (send == NULL)
        return PPN_ERROR_BUSY;
    send->job = (struct node_transfer_job){.kind = &kind, .key = *key, .peer = *peer};
    send->tcp = (struct os_tcp){fd, ppn_seconds(NODE_SEND_TIMEOUT_S), proceed, send};
    send->limit = limit;
    send->unreadable = unreadable;
    (void)ppn_text_copy(send->path, sizeof(send->path), path);
    node_transfer_job_add(jobs, &send->job);
    if (node_transfer_job_run(&send->job, work, on_done, NULL) == PPN_OK)
        return PPN_OK;
    node_transfer_job_remove(&send->job);
    free(send);
    return PPN_ERROR_BUSY;
}
