// SPDX-License-Identifier: ISC
#pragma once

/* A file is sent in chunks, and a chunk consists of blocks. Blocks of zeros are left out, so a
 * sparse disk stays sparse. The last chunk is padded with zeros. Pure. */

#include <stddef.h>
#include <stdint.h>

#include "lib/base/id.h"

enum {
    TRANSFER_BLOCK_SIZE = 4096,
    TRANSFER_CHUNK_BLOCKS = 64, /* one bit each in a uint64_t */
    TRANSFER_CHUNK_SIZE = TRANSFER_BLOCK_SIZE * TRANSFER_CHUNK_BLOCKS
};

#define TRANSFER_FILE_MAX (UINT64_C(1) << 50) /* bytes */

struct transfer_chunk {
    uint64_t blocks;                    /* bit N is set if block N is in `bytes` */
    uint8_t bytes[TRANSFER_CHUNK_SIZE]; /* those blocks, without gaps */
};

uint64_t transfer_chunk_count(uint64_t file_bytes);
/* How many bytes of the file this chunk covers. */
size_t transfer_chunk_length(uint64_t file_bytes, uint64_t index);
size_t transfer_packed_size(uint64_t blocks);

/* `bytes` begins with `length` bytes of the file. This removes the blocks of zeros, and sets
 * `blocks`. */
void transfer_chunk_pack(struct transfer_chunk *chunk, size_t length);
/* Reverses transfer_chunk_pack, so that `bytes` holds the complete chunk. */
void transfer_chunk_unpack(struct transfer_chunk *chunk);
/* BLAKE2b-256 of the index, `blocks` and the packed bytes. */
struct ppn_hash transfer_chunk_hash(const struct transfer_chunk *chunk, uint64_t index);
