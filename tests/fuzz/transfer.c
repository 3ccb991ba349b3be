// SPDX-License-Identifier: ISC
/* Plays a sender that may send anything. Each 24 bytes of the input begin one frame, which gets a
 * correct checksum. The receiver must never be told to write outside the file, or to count a chunk
 * twice. */

#include <string.h>

#include "fuzz.h"
#include "lib/base/assert.h"
#include "lib/base/hash.h"
#include "lib/transfer/transfer_chunk.h"
#include "lib/transfer/transfer_pull.h"

enum { STEP = 24, SUMMED = TRANSFER_FRAME_SIZE - 8 };

static void check_queue(const struct transfer_pull *pull)
{
    uint64_t open = 0;
    for (uint32_t i = 0; i < pull->count; i++)
        open += pull->queue[(pull->first + i) % TRANSFER_QUEUE_MAX].frame.count;
    PPN_ASSERT(pull->done + open == pull->asked && pull->asked <= pull->chunks);
}

static void take(struct transfer_pull *pull, const struct transfer_frame *frame, bool choice)
{
    struct transfer_action action;
    uint8_t bytes[TRANSFER_FRAME_SIZE];
    if (frame->kind == TRANSFER_FILE)
        (void)transfer_pull_connect(pull, frame);
    else if (transfer_pull_answer(pull, frame, choice, &action) == PPN_OK)
        PPN_ASSERT(frame->chunk + action.count <= pull->chunks);
    if (transfer_pull_may_ask(pull) && choice)
        transfer_pull_has(pull, &frame->hash);
    else if (transfer_pull_may_ask(pull))
        transfer_pull_report_hole(pull, frame->count | 1);
    for (const struct transfer_frame *next = NULL; (next = transfer_pull_next(pull)) != NULL;)
        transfer_frame_encode(next, bytes);
    check_queue(pull);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct transfer_pull pull;
    pull = (struct transfer_pull){0};
    for (size_t at = 0; at + STEP <= size; at += STEP) {
        uint8_t bytes[TRANSFER_FRAME_SIZE] = {[STEP] = 1}, again[TRANSFER_FRAME_SIZE];
        struct ppn_writer sum = ppn_writer(bytes + SUMMED, sizeof(bytes) - SUMMED);
        struct transfer_frame frame;
        memcpy(bytes, data + at, STEP);
        bytes[0] &= 0xfe; /* that bit is the choice */
        ppn_write_u64(&sum, ppn_hash64((struct ppn_hash_key){0, 0}, ppn_slice(bytes, SUMMED)));
        if (transfer_frame_decode(bytes, &frame) != PPN_OK)
            continue;
        transfer_frame_encode(&frame, again);
        PPN_ASSERT(frame.error == PPN_ERROR_REFUSED || memcmp(bytes, again, sizeof(bytes)) == 0);
        take(&pull, &frame, (data[at] & 1) != 0);
    }
    return 0;
}
