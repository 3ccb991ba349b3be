// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "lib/base/random.h"
#include "services/selftest/core/guest_protocol.h"

Test(guest_protocol, text_is_not_a_message)
{
    struct selftest_decoder decoder = {0};
    struct selftest_message message;

    for (const char *text = "SeaBIOS \xc3\xa9\xc3 e\nguest login: "; *text != '\0'; text++)
        cr_assert_not(selftest_decode(&decoder, (uint8_t)*text, &message));
}

Test(guest_protocol, a_message_is_found_after_any_output)
{
    struct ppn_random random;
    ppn_random_init(&random, 1);
    struct selftest_decoder decoder = {0};
    struct selftest_message message;

    for (int round = 0; round < 5000; round++) {
        uint32_t number = (uint32_t)ppn_random_below(&random, SELFTEST_NUMBER_MASK + 1);
        struct selftest_request request = selftest_request_echo(number);
        for (uint64_t noise = ppn_random_below(&random, 9); noise > 0; noise--)
            (void)selftest_decode(&decoder, (uint8_t)ppn_random_below(&random, 256), &message);

        for (uint32_t i = 0; i < request.size; i++)
            cr_assert_eq(selftest_decode(&decoder, request.bytes[i], &message),
                         i == request.size - 1);
        cr_assert(message.number == number && message.letter == 'N');
    }
}

Test(guest_protocol, a_ping_has_its_headers_and_checksums)
{
    static const char expected[] =
        "\x45\x00\x05\x00\x00\x00\x40\x00\x40\x01\x1e\xfa\x0a\x00\x01\x02\x0a\x00\x02\x02"
        "\x08\x00\xf7\xf7\x00\x01\x00\x07";
    struct selftest_request request =
        selftest_request_ping((uint8_t[]){10, 0, 1, 2}, (uint8_t[]){10, 0, 2, 2}, 1280, 7);
    struct selftest_decoder decoder = {0};
    struct selftest_message message = {0};
    uint8_t packet[SELFTEST_PING_HEADERS_SIZE] = {0};

    for (uint32_t i = 0; i < request.size; i++) {
        if (selftest_decode(&decoder, request.bytes[i], &message) && message.letter == 'H') {
            packet[message.number >> 16] = (uint8_t)message.number;
            packet[(message.number >> 16) + 1] = (uint8_t)(message.number >> 8);
        }
    }
    cr_assert_arr_eq(packet, expected, sizeof(packet));
    cr_assert(message.letter == 'P' && request.answer.letter == 'p' && request.answer.number == 7);
}
