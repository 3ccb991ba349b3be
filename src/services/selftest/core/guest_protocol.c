// SPDX-License-Identifier: ISC
#include "services/selftest/core/guest_protocol.h"

#include <string.h>

#include "lib/base/assert.h"
#include "vm/net/vm_packet.h"

enum { DIGITS = SELFTEST_MESSAGE_SIZE - 1, DIGIT_BITS = 7, DIGIT = 0x80 };
enum { IP_SIZE = 20, DONT_FRAGMENT = 0x40, TTL = 64, ICMP = 1, ECHO_REQUEST = 8 };

static void add(struct selftest_request *request, uint8_t letter, uint32_t number)
{
    PPN_ASSERT(number <= SELFTEST_NUMBER_MASK);
    PPN_ASSERT(request->size + SELFTEST_MESSAGE_SIZE <= sizeof(request->bytes));

    for (int digit = DIGITS - 1; digit >= 0; digit--)
        request->bytes[request->size++] = (uint8_t)(number >> digit * DIGIT_BITS | DIGIT);
    request->bytes[request->size++] = letter;
}

struct selftest_request selftest_request_echo(uint32_t number)
{
    struct selftest_request request = {.answer = {number, 'n'}};

    add(&request, 'N', number);
    return request;
}

struct selftest_request selftest_request_write(uint32_t stamp)
{
    struct selftest_request request = {.answer = {stamp, 'w'}};

    add(&request, 'L', SELFTEST_STAMP_SECTOR);
    add(&request, 'W', stamp);
    return request;
}

struct selftest_request selftest_request_read(void)
{
    struct selftest_request request = {.answer.letter = 'r', .any_number = true};

    add(&request, 'L', SELFTEST_STAMP_SECTOR);
    add(&request, 'R', 0);
    return request;
}

/* RFC 1071. */
static uint16_t checksum(const uint8_t *bytes, size_t size)
{
    uint32_t sum = 0;
    for (size_t i = 0; i < size; i += 2)
        sum += (uint32_t)(bytes[i] << 8 | bytes[i + 1]);

    while (sum > UINT16_MAX)
        sum = (sum & UINT16_MAX) + (sum >> 16);
    return (uint16_t)~sum;
}

/* The payload is zeros, which add nothing to the checksum. */
struct selftest_request selftest_request_ping(const uint8_t from[static 4],
                                              const uint8_t to[static 4], uint16_t size,
                                              uint16_t sequence)
{
    struct selftest_request request = {.answer = {sequence, 'p'}};
    uint8_t ip[SELFTEST_PING_HEADERS_SIZE] = {0x45, [6] = DONT_FRAGMENT, [8] = TTL, [9] = ICMP};
    uint8_t *icmp = ip + IP_SIZE;
    PPN_ASSERT(size >= sizeof(ip) && size <= SELFTEST_PING_SIZE_MAX);

    vm_packet_put_u16(ip + 2, size);
    memcpy(ip + 12, from, 4);
    memcpy(ip + 16, to, 4);
    vm_packet_put_u16(ip + 10, checksum(ip, IP_SIZE));

    icmp[0] = ECHO_REQUEST;
    vm_packet_put_u16(icmp + 4, 1); /* the identifier */
    vm_packet_put_u16(icmp + 6, sequence);
    vm_packet_put_u16(icmp + 2, checksum(icmp, sizeof(ip) - IP_SIZE));

    for (uint32_t at = 0; at < sizeof(ip); at += 2)
        add(&request, 'H', at << 16 | (uint32_t)(ip[at + 1] << 8 | ip[at]));
    add(&request, 'P', 0);
    return request;
}

bool selftest_decode(struct selftest_decoder *decoder, uint8_t byte,
                     struct selftest_message *message)
{
    if ((byte & DIGIT) != 0) {
        decoder->number =
            (decoder->number << DIGIT_BITS | (byte & (DIGIT - 1))) & SELFTEST_NUMBER_MASK;
        decoder->digits += decoder->digits < DIGITS;
        return false;
    }

    bool complete = decoder->digits == DIGITS;
    *message = (struct selftest_message){decoder->number, byte};
    *decoder = (struct selftest_decoder){0};
    return complete;
}
