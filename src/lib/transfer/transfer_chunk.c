// SPDX-License-Identifier: ISC
#include "lib/transfer/transfer_chunk.h"

#include <sodium.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/slice.h"

uint64_t transfer_chunk_count(uint64_t file_bytes)
{
    PPN_ASSERT(file_bytes <= TRANSFER_FILE_MAX);
    return (file_bytes + TRANSFER_CHUNK_SIZE - 1) / TRANSFER_CHUNK_SIZE;
}

size_t transfer_chunk_length(uint64_t file_bytes, uint64_t index)
{
    PPN_ASSERT(index < transfer_chunk_count(file_bytes));
    uint64_t left = file_bytes - index * TRANSFER_CHUNK_SIZE;
    return left < TRANSFER_CHUNK_SIZE ? (size_t)left : TRANSFER_CHUNK_SIZE;
}

size_t transfer_packed_size(uint64_t blocks)
{
    return (size_t)__builtin_popcountll(blocks) * TRANSFER_BLOCK_SIZE;
}

void transfer_chunk_pack(struct transfer_chunk *chunk, size_t length)
{
    PPN_ASSERT(length <= TRANSFER_CHUNK_SIZE);
    uint8_t *to = chunk->bytes;
    memset(chunk->bytes + length, 0, TRANSFER_CHUNK_SIZE - length);
    chunk->blocks = 0;
    for (size_t i = 0; i < TRANSFER_CHUNK_BLOCKS; i++) {
        const uint8_t *block = chunk->bytes + i * TRANSFER_BLOCK_SIZE;
        if (ppn_all_zero(block, TRANSFER_BLOCK_SIZE))
            continue;
        if (to != block)
            memcpy(to, block, TRANSFER_BLOCK_SIZE);
        to += TRANSFER_BLOCK_SIZE;
        chunk->blocks |= UINT64_C(1) << i;
    }
}

void transfer_chunk_unpack(struct transfer_chunk *chunk)
{
    const uint8_t *from = chunk->bytes + transfer_packed_size(chunk->blocks);
    for (size_t i = TRANSFER_CHUNK_BLOCKS; i-- > 0;) {
        uint8_t *block = chunk->bytes + i * TRANSFER_BLOCK_SIZE;
        if ((chunk->blocks >> i & 1) == 0) {
            memset(block, 0, TRANSFER_BLOCK_SIZE);
            continue;
        }
        from -= TRANSFER_BLOCK_SIZE;
        if (from != block)
            memcpy(block, from, TRANSFER_BLOCK_SIZE);
    }
}

struct ppn_hash transfer_chunk_hash(const struct transfer_chunk *chunk, uint64_t index)
{
    struct ppn_hash hash;
    crypto_generichash_state state;
    uint8_t head[2 * sizeof(uint64_t)];
    struct ppn_writer writer = ppn_writer(head, sizeof(head));
    ppn_write_u64(&writer, index);
    ppn_write_u64(&writer, chunk->blocks);
    crypto_generichash_init(&state, NULL, 0, sizeof(hash.bytes));
    crypto_generichash_update(&state, head, sizeof(head));
    crypto_generichash_update(&state, chunk->bytes, transfer_packed_size(chunk->blocks));
    crypto_generichash_final(&state, hash.bytes, sizeof(hash.bytes));
    return hash;
}
