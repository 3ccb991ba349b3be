// SPDX-License-Identifier: ISC
#pragma once

/* Small functions on unsigned numbers. The big-endian readers are in slice.h. */

#include <stddef.h>
#include <stdint.h>

static inline uint64_t ppn_min(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static inline uint64_t ppn_max(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* a - b, or 0 if that would be negative. */
static inline uint64_t ppn_minus(uint64_t a, uint64_t b)
{
    return a > b ? a - b : 0;
}

/* `size` is at most 8. */
static inline uint64_t ppn_read_little(const uint8_t *bytes, size_t size)
{
    uint64_t value = 0;
    while (size > 0)
        value = value << 8 | bytes[--size];
    return value;
}
