// SPDX-License-Identifier: ISC
#pragma once

/* Functions on endpoints that need no system call, so cores can use them. For text and sockets see
 * lib/os/os_address.h. */

#include <stdbool.h>
#include <string.h>

#include "lib/model/facts.h"

static inline bool ppn_endpoint_equal(const struct ppn_endpoint *a, const struct ppn_endpoint *b)
{
    return a->port == b->port && memcmp(a->address, b->address, sizeof(a->address)) == 0;
}

static inline bool ppn_address_is_ipv4(const uint8_t address[static 16])
{
    static const uint8_t mapped[12] = {[10] = 0xff, 0xff};
    return memcmp(address, mapped, sizeof(mapped)) == 0;
}

/* All zeros stand for no address. */
static inline bool ppn_address_is_zero(const uint8_t address[static 16])
{
    static const uint8_t zero[16];
    return memcmp(address, zero, sizeof(zero)) == 0;
}

/* From a number: 198.18.0.0 is 0xc6120000. */
static inline void ppn_address_from_ipv4(uint32_t number, uint8_t address[static 16])
{
    memset(address, 0, 16);
    address[10] = address[11] = 0xff;
    for (uint32_t i = 0; i < 4; i++)
        address[12 + i] = (uint8_t)(number >> (24 - 8 * i));
}

/* 127.0.0.0/8: this machine itself. */
static inline bool ppn_address_is_loopback4(const uint8_t address[static 16])
{
    return ppn_address_is_ipv4(address) && address[12] == 127;
}
