// SPDX-License-Identifier: ISC
#pragma once

/* The interface through which pure code reads a file or a disk, which may be far larger than
 * memory. */

#include <stddef.h>
#include <stdint.h>

enum { IMAGE_READ_MAX = 128 * 1024 };

/* `read` fills exactly `size` bytes, from 1 to IMAGE_READ_MAX, or returns false. It is never asked
 * for bytes at or beyond `size_bytes`. */
struct image_reader {
    bool (*read)(void *context, uint64_t offset, uint8_t *bytes, size_t size);
    void *context;
    uint64_t size_bytes;
};
