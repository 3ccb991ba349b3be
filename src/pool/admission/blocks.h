// SPDX-License-Identifier: ISC
#pragma once

/* The addresses of guests, which are VMs. The network has a range of IPv4 addresses. Each member
 * owns a block of 256 of them, and a /96 of IPv6 addresses. The fold says which;
 * docs/internals/admission.md has the rules. All functions here are pure. */

#include <stdbool.h>
#include <stdint.h>

#include "pool/admission/entry.h"

enum {
    ADMISSION_BLOCK_BITS = 24, /* of the prefix of a block */
    ADMISSION_RANGE_BITS_MIN = 8,
    ADMISSION_RANGE_BITS_MAX = ADMISSION_BLOCK_BITS - 1
};

/* 198.18.0.0/15: the range of a genesis that names none. It is a part of the log's format. */
struct admission_range admission_range_usual(void);

/* Whether the range holds no public internet addresses. Otherwise a founder could capture packets
 * that other members send to the internet. */
bool admission_range_valid(const struct admission_range *range);

/* How many blocks there are: a power of two. */
uint32_t admission_range_blocks(const struct admission_range *range);

/* The first address of a block. */
uint32_t admission_block_address(const struct admission_range *range, uint32_t block);

/* Whether no member may get this block. Block 0 is reserved: its first addresses are the same on
 * every node. So is 198.19.0.0/22: each node uses it for the links to its own VMs. */
bool admission_block_reserved(const struct admission_range *range, uint32_t block);

/* The order in which a node tries the blocks. */
struct admission_block_order {
    uint16_t first, step;
};

/* The block that a node tries after `tries` others. The order visits each block once before it
 * repeats. */
uint32_t admission_block_try(const struct admission_block_order *order,
                             const struct admission_range *range, uint32_t tries);
