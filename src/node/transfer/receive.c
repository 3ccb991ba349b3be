// SPDX-License-Identifier: ISC
#include "node/transfer/receive.h"

#include <errno.h>
#include <string.h>

#include "lib/base/step.h"
#include "lib/model/space.h"
#include "lib/os/os_clock.h"

_Static_assert((int)NODE_PULL_SOURCES_MAX <= (int)TRANSFER_SOURCES_MAX, "each source has a bit");

/* How one connection ended. All but COMPLETE have set receive->failure. */
enum outcome {
    COMPLETE,
    AGAIN,     /* the same member may succeed later */
    ELSEWHERE, /* only another member can help */
    FATAL      /* no member can help */
};

static const char *source_name(const struct node_receive *receive)
{
    return receive->sources[receive->source].name;
}

static bool is_revoked(const struct node_receive *receive)
{
    return (receive->revoked >> receive->source & 1) != 0;
}

static bool proceed(void *context)
{
    const struct node_receive *receive = context;
    return !*receive->stop && !is_revoked(receive) &&
           !transfer_retry_too_slow(&receive->retry, os_clock_monotonic());
}

static enum outcome disk_failed(struct node_receive *receive, int number)
{
    if (os_errno(number) == PPN_ERROR_NO_SPACE)
        (void)ppn_fail_with(&receive->failure, PPN_ERROR_NO_SPACE, ppn_space_advice(receive->node),
                            "the data does not fit: the disk of %s is full, apart from its reserve",
                            receive->node);
    else
        (void)ppn_fail_with(&receive->failure, PPN_ERROR_IO, PPN_NEXT(KERNEL_LOG),
                            "the receiving node cannot write %.120s: %s; see {next} there",
                            receive->path, strerror(number));
    return FATAL;
}

static enum outcome broken(struct node_receive *receive, enum ppn_error error)
{
    (void)ppn_fail(&receive->failure, error, "%s: %s", source_name(receive), ppn_error_text(error));
    return AGAIN;
}

static enum outcome give_up_on(struct node_receive *receive, enum ppn_error error, const char *text)
{
    (void)ppn_fail(&receive->failure, error, "%s %s", source_name(receive), text);
    return ELSEWHERE;
}

static enum outcome refused(struct node_receive *receive, enum ppn_error error)
{
    if (error == PPN_ERROR_IO) {
        (void)ppn_fail_with(&receive->failure, error, PPN_NEXT(KERNEL_LOG, source_name(receive)),
                            "%s cannot read the file; see {next} there", source_name(receive));
        return ELSEWHERE;
    }
    if (error == PPN_ERROR_CONFLICT)
        return give_up_on(receive, error, "changed the file while sending it; try again");
    if (error == PPN_ERROR_TOO_BIG)
        return give_up_on(receive, error, "has a file that is too large to send");
    /* An offer may still arrive later, but a shared image is either available from the start or
     * never. */
    if (error == PPN_ERROR_STALE || (error == PPN_ERROR_NOT_FOUND && receive->part.hashes))
        return give_up_on(receive, PPN_ERROR_NOT_FOUND, "no longer has the file");
    if (error != PPN_ERROR_NOT_FOUND)
        return broken(receive, error);
    (void)ppn_fail(&receive->failure, error, "%s does not offer the file", source_name(receive));
    return AGAIN;
}

static void count_progress(struct node_receive *receive)
{
    const struct transfer_pull *core = &receive->part.core;
    receive->done_bytes =
        transfer_pull_complete(core) ? core->file_bytes : core->done * TRANSFER_CHUNK_SIZE;
}

static enum ppn_error send_requests(struct node_receive *receive)
{
    const struct transfer_frame *request = NULL;
    enum ppn_error error = PPN_OK;
    while (error == PPN_OK && (request = transfer_pull_next(&receive->part.core)) != NULL)
        error = node_transfer_write(&receive->tcp, request);
    return error;
}

static enum ppn_error read_answer(struct node_receive *receive, struct transfer_frame *answer,
                                  bool *intact)
{
    struct transfer_chunk *chunk = &receive->part.chunk;
    enum ppn_error error = node_transfer_read(&receive->tcp, answer);
    if (error != PPN_OK || answer->kind != TRANSFER_DATA)
        return error;
    chunk->blocks = answer->blocks;
    error = os_tcp_read(&receive->tcp, chunk->bytes, transfer_packed_size(chunk->blocks));
    if (error != PPN_OK)
        return error;
    struct ppn_hash hash = transfer_chunk_hash(chunk, answer->chunk);
    *intact = ppn_hash_equal(&hash, &answer->hash);
    receive->received_bytes += transfer_packed_size(chunk->blocks);
    return PPN_OK;
}

static enum outcome take_chunks(struct node_receive *receive)
{
    struct node_part *part = &receive->part;
    while (!transfer_pull_complete(&part->core)) {
        struct transfer_frame answer = {.kind = TRANSFER_REFUSED};
        struct transfer_action action = {0};
        bool intact = false, walks = transfer_pull_may_ask(&part->core);
        int number = walks ? node_part_scan(part) : 0;
        if (number != 0)
            return disk_failed(receive, number);
        enum ppn_error error = send_requests(receive);
        if (error == PPN_OK && walks)
            continue;
        if (error == PPN_OK)
            error = read_answer(receive, &answer, &intact);
        if (error == PPN_OK && answer.kind == TRANSFER_REFUSED)
            return refused(receive, answer.error);
        if (error == PPN_OK)
            error = transfer_pull_answer(&part->core, &answer, intact, &action);
        if (error != PPN_OK)
            return broken(receive, error);
        if (receive->max_bytes != 0 && receive->received_bytes > receive->max_bytes)
            return give_up_on(receive, PPN_ERROR_TOO_BIG, "sent more data than it announced");
        number = node_part_apply(part, &answer, &action);
        if (number != 0)
            return disk_failed(receive, number);
        count_progress(receive);
        if (action.count > 0)
            transfer_retry_progress(&receive->retry, action.count, os_clock_monotonic());
        else if (transfer_retry_expired(&receive->retry, os_clock_monotonic()))
            return broken(receive, PPN_ERROR_CORRUPT);
    }
    return COMPLETE;
}

static enum outcome finish(struct node_receive *receive)
{
    struct node_part *part = &receive->part;
    struct ppn_hash found = {0};
    int number = 0;
    while (number == 0 && node_part_unhashed(part) && !*receive->stop)
        number = node_part_hash(part);
    if (*receive->stop)
        return broken(receive, PPN_ERROR_CANCELLED);
    if (number == 0)
        number = node_part_finish(part, receive->path);
    if (number != 0)
        return disk_failed(receive, number);
    if (part->hashes)
        os_sha256_end(&part->sha, &found);
    if (ppn_hash_equal(&found, &receive->sha256))
        return COMPLETE;
    part->core.version = (struct ppn_hash){0}; /* the next connection compares every chunk again */
    return give_up_on(receive, PPN_ERROR_CORRUPT, "sent a damaged file: its SHA-256 is wrong");
}

static enum outcome connect_once(struct node_receive *receive)
{
    struct transfer_frame file;
    enum ppn_error error = node_dial(&receive->dialler, &receive->sources[receive->source],
                                     &receive->key, false, &receive->tcp, &file);
    if (error != PPN_OK)
        return broken(receive, error);
    if (file.kind == TRANSFER_REFUSED)
        return refused(receive, file.error);
    if (receive->size_bytes != 0 && file.file_bytes != receive->size_bytes)
        return give_up_on(receive, PPN_ERROR_CORRUPT, "sent a damaged file: its size is wrong");
    node_part_connect(&receive->part, &file);
    receive->total_bytes = file.file_bytes;
    receive->data_bytes = file.data_bytes;
    receive->waiting = false;
    count_progress(receive);
    enum outcome outcome = take_chunks(receive);
    os_tcp_abort(&receive->tcp);
    return outcome == COMPLETE ? finish(receive) : outcome;
}

static enum outcome try_next(struct node_receive *receive)
{
    struct ppn_duration pause;
    receive->source = transfer_retry_next(&receive->retry, os_clock_monotonic(), &pause);
    enum outcome outcome = AGAIN;
    if (os_tcp_pause(&receive->tcp, pause) == PPN_OK) {
        int number = node_part_open(&receive->part, receive->path);
        if (number == EWOULDBLOCK)
            (void)ppn_fail(&receive->failure, PPN_ERROR_BUSY,
                           "another transfer is writing the file");
        else
            outcome = number != 0 ? disk_failed(receive, number) : connect_once(receive);
    }
    os_tcp_abort(&receive->tcp);
    if (outcome == AGAIN && is_revoked(receive))
        return give_up_on(receive, PPN_ERROR_UNAUTHORIZED,
                          "and this node are no longer in the same pool");
    return outcome;
}

static void time_out(struct node_receive *receive)
{
    struct ppn_failure last = receive->failure;
    (void)ppn_fail_with(
        &receive->failure, PPN_ERROR_TIMEOUT, PPN_NEXT(LIST_NODES),
        "the transfer made no progress for %lld s (%.150s); see {next}, and try again",
        (long long)(ppn_to_ms(receive->timeout) / 1000), last.text);
}

void node_receive_run(struct node_receive *receive)
{
    receive->tcp = (struct os_tcp){-1, ppn_seconds(NODE_TRANSFER_SILENCE_S), proceed, receive};
    receive->part.file.fd = -1;
    receive->part.hashes = !ppn_hash_is_zero(&receive->sha256);
    receive->retry =
        transfer_retry_begin(receive->source_count, receive->timeout, os_clock_monotonic());
    for (;;) {
        enum outcome outcome = try_next(receive);
        if (outcome == COMPLETE)
            receive->failure = (struct ppn_failure){0};
        if (outcome == ELSEWHERE)
            transfer_retry_exclude(&receive->retry, receive->source);
        if (outcome == COMPLETE || outcome == FATAL || receive->retry.usable == 0)
            break;
        receive->waiting = true;
        if (*receive->stop) {
            (void)ppn_fail(&receive->failure, PPN_ERROR_CANCELLED, "the transfer was cancelled");
            break;
        }
        if (transfer_retry_expired(&receive->retry, os_clock_monotonic())) {
            time_out(receive);
            break;
        }
    }
    node_part_close(&receive->part);
}
