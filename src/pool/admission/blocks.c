// SPDX-License-Identifier: ISC
#include "pool/admission/blocks.h"

#include <stddef.h>

#define IPV4(a, b, c, d) ((uint32_t)(a) << 24 | (uint32_t)(b) << 16 | (uint32_t)(c) << 8 | (d))

static bool inside(uint32_t address, const struct admission_range *range)
{
    return ((address ^ range->address) & (UINT32_MAX << (32 - range->bits))) == 0;
}

struct admission_range admission_range_usual(void)
{
    return (struct admission_range){IPV4(198, 18, 0, 0), 15};
}

bool admission_range_valid(const struct admission_range *range)
{
    static const struct admission_range private[] = {{IPV4(10, 0, 0, 0), 8},
                                                     {IPV4(100, 64, 0, 0), 10},
                                                     {IPV4(172, 16, 0, 0), 12},
                                                     {IPV4(192, 168, 0, 0), 16},
                                                     {IPV4(198, 18, 0, 0), 15}};
    if (range->bits < ADMISSION_RANGE_BITS_MIN || range->bits > ADMISSION_RANGE_BITS_MAX ||
        (range->address & (UINT32_MAX >> range->bits)) != 0)
        return false;
    for (size_t i = 0; i < sizeof private / sizeof private[0]; i++) {
        if (range->bits >= private[i].bits && inside(range->address, &private[i]))
            return true;
    }
    return false;
}

uint32_t admission_range_blocks(const struct admission_range *range)
{
    return 1u << (ADMISSION_BLOCK_BITS - range->bits);
}

uint32_t admission_block_address(const struct admission_range *range, uint32_t block)
{
    return range->address + (block << (32 - ADMISSION_BLOCK_BITS));
}

bool admission_block_reserved(const struct admission_range *range, uint32_t block)
{
    static const struct admission_range taps = {IPV4(198, 19, 0, 0), 22};
    return block == 0 || inside(admission_block_address(range, block), &taps);
}

/* The number of blocks is a power of two, so an odd step leads to each of them. */
uint32_t admission_block_try(const struct admission_block_order *order,
                             const struct admission_range *range, uint32_t tries)
{
    return (order->first + tries * (order->step | 1u)) & (admission_range_blocks(range) - 1);
}
