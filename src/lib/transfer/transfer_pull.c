// SPDX-License-Identifier: ISC
#include "lib/transfer/transfer_pull.h"

#include "lib/base/assert.h"
#include "lib/transfer/transfer_chunk.h"

static struct transfer_request *request_at(struct transfer_pull *pull, uint32_t index)
{
    return &pull->queue[(pull->first + index) % TRANSFER_QUEUE_MAX];
}

static void add(struct transfer_pull *pull, const struct transfer_frame *frame, bool has_data)
{
    PPN_ASSERT(pull->count < TRANSFER_QUEUE_MAX);
    *request_at(pull, pull->count++) = (struct transfer_request){*frame, has_data};
}

bool transfer_pull_connect(struct transfer_pull *pull, const struct transfer_frame *file)
{
    PPN_ASSERT(file->kind == TRANSFER_FILE);
    pull->sent = 0;
    if (!ppn_hash_is_zero(&pull->version) && ppn_hash_equal(&pull->version, &file->hash) &&
        pull->file_bytes == file->file_bytes)
        return false;
    *pull = (struct transfer_pull){.file_bytes = file->file_bytes,
                                   .chunks = transfer_chunk_count(file->file_bytes),
                                   .version = file->hash};
    return true;
}

bool transfer_pull_may_ask(const struct transfer_pull *pull)
{
    return pull->asked < pull->chunks && pull->count < TRANSFER_WINDOW;
}

void transfer_pull_report_hole(struct transfer_pull *pull, uint64_t count)
{
    PPN_ASSERT(transfer_pull_may_ask(pull) && count > 0);
    uint64_t left = pull->chunks - pull->asked;
    struct transfer_frame want = {
        .kind = TRANSFER_WANT, .chunk = pull->asked, .count = count < left ? count : left};
    add(pull, &want, false);
    pull->asked += want.count;
}

void transfer_pull_has(struct transfer_pull *pull, const struct ppn_hash *hash)
{
    PPN_ASSERT(transfer_pull_may_ask(pull));
    struct transfer_frame check = {
        .kind = TRANSFER_CHECK, .chunk = pull->asked++, .count = 1, .hash = *hash};
    add(pull, &check, true);
}

const struct transfer_frame *transfer_pull_next(struct transfer_pull *pull)
{
    return pull->sent < pull->count ? &request_at(pull, pull->sent++)->frame : NULL;
}

static bool answers(const struct transfer_frame *answer, const struct transfer_frame *request)
{
    if (answer->chunk != request->chunk)
        return false;
    return answer->kind == TRANSFER_DATA ||
           (answer->kind == TRANSFER_ZERO && answer->count <= request->count) ||
           (answer->kind == TRANSFER_SAME && request->kind == TRANSFER_CHECK);
}

enum ppn_error transfer_pull_answer(struct transfer_pull *pull, const struct transfer_frame *answer,
                                    bool intact, struct transfer_action *action)
{
    struct transfer_request *request = request_at(pull, 0);
    if (pull->sent == 0 || !answers(answer, &request->frame))
        return PPN_ERROR_INVALID;
    bool is_data = answer->kind == TRANSFER_DATA, has_data = request->has_data;
    bool damaged = is_data && !intact;
    if (damaged && pull->count == TRANSFER_QUEUE_MAX)
        return PPN_ERROR_CORRUPT;
    uint64_t count = is_data ? 1 : answer->count;
    request->frame.chunk += count;
    request->frame.count -= count;
    if (request->frame.count == 0) {
        pull->first = (pull->first + 1) % TRANSFER_QUEUE_MAX;
        pull->count--;
        pull->sent--;
    }
    if (damaged) {
        struct transfer_frame again = {.kind = TRANSFER_WANT, .chunk = answer->chunk, .count = 1};
        add(pull, &again, has_data);
        *action = (struct transfer_action){0};
        return PPN_OK;
    }
    pull->done += count;
    *action = (struct transfer_action){
        .count = count, .clear = has_data && answer->kind != TRANSFER_SAME, .write = is_data};
    return PPN_OK;
}

bool transfer_pull_complete(const struct transfer_pull *pull)
{
    return pull->done == pull->chunks;
}
