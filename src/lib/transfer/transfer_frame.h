// SPDX-License-Identifier: ISC
#pragma once

/* The frames of a transfer connection (docs/internals/PROTOCOL.md). Pure.
 *
 * Each frame has 64 bytes: the kind (4), an error (4), two numbers (8 each), a hash (32), and a
 * checksum of all that (8). Numbers are big-endian. Only DATA has a body. The receiver sends
 * requests, and the sender answers them in their order. */

#include <stdint.h>

#include "lib/base/error.h"
#include "lib/base/id.h"

enum {
    TRANSFER_FRAME_SIZE = 64,
    /* the limit for one ZERO frame, so that no frame takes long to handle */
    TRANSFER_ZERO_CHUNKS_MAX = 256
};

enum transfer_frame_kind {
    /* The first frame, sent by the side that accepted the connection. REFUSED may also end a
     * transfer later. */
    TRANSFER_FILE = 1,
    TRANSFER_TUNNEL = 2,
    TRANSFER_REFUSED = 3,
    /* Requests. */
    TRANSFER_WANT = 4,  /* chunks that the receiver does not have; answered by DATA and ZERO */
    TRANSFER_CHECK = 5, /* a chunk that it has, with its hash; answered by SAME, DATA or ZERO */
    /* Answers. */
    TRANSFER_DATA = 6, /* one chunk with its hash; the packed blocks follow */
    TRANSFER_ZERO = 7, /* chunks of zeros */
    TRANSFER_SAME = 8
};

struct transfer_frame {
    enum transfer_frame_kind kind;
    enum ppn_error error; /* REFUSED */
    union {
        uint64_t chunk;      /* the index of the first chunk */
        uint64_t file_bytes; /* FILE */
    };
    union {
        uint64_t count;      /* the number of chunks; 1 in CHECK and SAME */
        uint64_t blocks;     /* DATA */
        uint64_t data_bytes; /* in FILE: the disk space that the file uses */
    };
    struct ppn_hash hash; /* in FILE: differs for each version of the file */
};

void transfer_frame_encode(const struct transfer_frame *frame,
                           uint8_t bytes[static TRANSFER_FRAME_SIZE]);
/* Returns INVALID if the frame is damaged or exceeds its limits. The connection is then
 * unusable. */
enum ppn_error transfer_frame_decode(const uint8_t bytes[static TRANSFER_FRAME_SIZE],
                                     struct transfer_frame *frame) PPN_CHECK;
