// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <string.h>

#include "lib/base/random.h"
#include "lib/transfer/transfer_chunk.h"
#include "lib/transfer/transfer_frame.h"

static const struct transfer_frame samples[] = {
    {.kind = TRANSFER_FILE, .file_bytes = TRANSFER_FILE_MAX, .data_bytes = 7, .hash = {{1}}},
    {.kind = TRANSFER_TUNNEL},
    {.kind = TRANSFER_REFUSED, .error = PPN_ERROR_BUSY},
    {.kind = TRANSFER_WANT, .chunk = 5, .count = 1 << 30},
    {.kind = TRANSFER_CHECK, .chunk = 5, .count = 1, .hash = {{2}}},
    {.kind = TRANSFER_DATA, .chunk = 5, .blocks = UINT64_MAX, .hash = {{3}}},
    {.kind = TRANSFER_ZERO, .chunk = 5, .count = TRANSFER_ZERO_CHUNKS_MAX},
    {.kind = TRANSFER_SAME, .chunk = 5, .count = 1},
};

Test(frame, comes_back_and_every_flipped_bit_is_noticed)
{
    for (size_t i = 0; i < sizeof(samples) / sizeof(samples[0]); i++) {
        uint8_t bytes[TRANSFER_FRAME_SIZE];
        struct transfer_frame frame = {0};
        transfer_frame_encode(&samples[i], bytes);
        cr_assert_eq(transfer_frame_decode(bytes, &frame), PPN_OK);
        cr_expect(frame.kind == samples[i].kind && frame.error == samples[i].error &&
                  frame.chunk == samples[i].chunk && frame.count == samples[i].count &&
                  ppn_hash_equal(&frame.hash, &samples[i].hash));
        for (size_t bit = 0; bit < 8 * sizeof(bytes); bit++) {
            bytes[bit / 8] ^= (uint8_t)(1 << bit % 8);
            cr_assert_eq(transfer_frame_decode(bytes, &frame), PPN_ERROR_INVALID);
            bytes[bit / 8] ^= (uint8_t)(1 << bit % 8);
        }
    }
}

/* Later releases must send and hash exactly this. */
Test(frame, has_a_fixed_form)
{
    static struct transfer_chunk chunk = {.bytes = {[5000] = 1}};
    uint8_t bytes[TRANSFER_FRAME_SIZE];
    char hex[2 * TRANSFER_FRAME_SIZE + 1];
    transfer_chunk_pack(&chunk, 6000);
    struct transfer_frame frame = {.kind = TRANSFER_DATA,
                                   .chunk = 3,
                                   .blocks = chunk.blocks,
                                   .hash = transfer_chunk_hash(&chunk, 3)};
    transfer_frame_encode(&frame, bytes);
    ppn_hex(bytes, sizeof(bytes) - 8, hex);
    cr_expect_str_eq(hex, "000000060000000000000000000000030000000000000002"
                          "aae825c68d230d5bd87d1d180e7324efc39fcce5c141422b5b0f8200754cfbc1");
}

Test(chunk, loses_its_zero_blocks_and_gets_them_back)
{
    static struct transfer_chunk chunk;
    static uint8_t plain[TRANSFER_CHUNK_SIZE];
    struct ppn_random random;
    ppn_random_init(&random, 1);
    for (int round = 0; round < 200; round++) {
        size_t length = 1 + ppn_random_below(&random, TRANSFER_CHUNK_SIZE);
        uint64_t blocks = 0;
        memset(plain, 0, sizeof(plain));
        for (int i = 0; i < round; i++) {
            size_t at = ppn_random_below(&random, length);
            plain[at] = (uint8_t)(1 + i);
            blocks |= UINT64_C(1) << at / TRANSFER_BLOCK_SIZE;
        }
        memset(chunk.bytes, 0xff, sizeof(chunk.bytes));
        memcpy(chunk.bytes, plain, length);
        transfer_chunk_pack(&chunk, length);
        cr_assert_eq(chunk.blocks, blocks);
        struct ppn_hash here = transfer_chunk_hash(&chunk, 1),
                        there = transfer_chunk_hash(&chunk, 2);
        cr_assert_not(ppn_hash_equal(&here, &there));
        transfer_chunk_unpack(&chunk);
        cr_assert_eq(memcmp(chunk.bytes, plain, sizeof(plain)), 0);
    }
}
