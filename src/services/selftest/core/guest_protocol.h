// SPDX-License-Identifier: ISC
#pragma once

/* The messages on the serial console of services/selftest/guest.s, which describes them. The console also has
 * the output of the BIOS, and is as untrusted as that of any guest. */

#include <stdint.h>

enum {
    SELFTEST_NUMBER_MASK = (1 << 28) - 1,
    SELFTEST_MESSAGE_SIZE = 5,
    SELFTEST_STAMP_SECTOR = 2048, /* the guest prints its stamp at boot */
    SELFTEST_PING_HEADERS_SIZE = 28,
    SELFTEST_PING_SIZE_MAX = 1500,
    SELFTEST_REQUEST_MAX = (SELFTEST_PING_HEADERS_SIZE / 2 + 1) * SELFTEST_MESSAGE_SIZE
};

struct selftest_message {
    uint32_t number; /* within SELFTEST_NUMBER_MASK */
    uint32_t letter;
};

/* One or more messages, and the answer that is expected. */
struct selftest_request {
    struct selftest_message answer;
    uint32_t size;
    bool any_number; /* only the answer's letter is known */
    uint8_t bytes[SELFTEST_REQUEST_MAX];
};

struct selftest_request selftest_request_echo(uint32_t number);
struct selftest_request selftest_request_write(uint32_t stamp);
struct selftest_request selftest_request_read(void);
/* An ICMP echo request of `size` bytes, including its IPv4 header, that may not be fragmented. */
struct selftest_request selftest_request_ping(const uint8_t from[static 4],
                                              const uint8_t to[static 4], uint16_t size,
                                              uint16_t sequence);

/* Initialise it with zeros. */
struct selftest_decoder {
    uint32_t number, digits;
};

/* Consumes one byte of output. Returns true if that byte completes *message. All other text is
 * ignored. */
bool selftest_decode(struct selftest_decoder *decoder, uint8_t byte,
                     struct selftest_message *message);
