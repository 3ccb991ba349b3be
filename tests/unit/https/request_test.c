// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/id.h"
#include "services/https/core/request.h"

enum { HEAD_SIZE = 27 };

static struct https_body body;

static enum https_request read_text(const char *text)
{
    return https_request_read(ppn_slice(text, strlen(text)), &body);
}

static enum https_request post(const char *label, const uint8_t *der, size_t size)
{
    char base64[256], text[512];
    sodium_bin2base64(base64, sizeof(base64), der, size, sodium_base64_VARIANT_ORIGINAL);
    (void)snprintf(text, sizeof(text),
                   "POST /certificate HTTP/1.1\r\nHost: pool.ppn\r\n\r\n"
                   "-----BEGIN %s-----\n%.64s\r\n%s\n-----END %s-----\n",
                   label, base64, base64 + 64, label);
    return read_text(text);
}

Test(https_request, only_a_key_of_p256_is_taken)
{
    for (size_t round = 0; round < HEAD_SIZE; round++) {
        uint8_t seed[randombytes_SEEDBYTES] = {(uint8_t)round}, der[HTTPS_PUBLIC_KEY_SIZE + 1];
        randombytes_buf_deterministic(der, sizeof(der), seed);
        cr_assert_eq(
            ppn_unhex("3059301306072a8648ce3d020106082a8648ce3d03010703420004", der, HEAD_SIZE),
            PPN_OK);
        cr_assert_eq(post("PUBLIC KEY", der, sizeof(body.key)), HTTPS_REQUEST_CERTIFICATE);
        cr_assert_arr_eq(body.key, der, sizeof(body.key));
        cr_assert_eq(post("PUBLIC KEY", der, sizeof(body.key) - 1), HTTPS_REQUEST_BAD);
        cr_assert_eq(post("PUBLIC KEY", der, sizeof(body.key) + 1), HTTPS_REQUEST_BAD);
        cr_assert_eq(post("CERTIFICATE REQUEST", der, sizeof(body.key)), HTTPS_REQUEST_BAD);
        der[round] ^= 1;
        cr_assert_eq(post("PUBLIC KEY", der, sizeof(body.key)), HTTPS_REQUEST_BAD);
    }
}

Test(https_request, other_requests)
{
    static char endless[HTTPS_REQUEST_MAX + 2];
    memset(endless, 'a', sizeof(endless) - 1);
    cr_expect_eq(read_text(endless), HTTPS_REQUEST_BAD);
    cr_expect_eq(read_text("GET /certificate HTTP/1.1\r\n"), HTTPS_REQUEST_INCOMPLETE);
    cr_expect_eq(read_text("GET /certificate HTTP/1.1\r\n\r\n"), HTTPS_REQUEST_SCRIPT);
    cr_expect_eq(read_text("POST /certificate?name=pool HTTP/1.1\r\n\r\n"), HTTPS_REQUEST_BAD);
    cr_expect_eq(read_text("POST /certificate HTTP/1.1\r\n\r\n-----BEGIN PUBLIC KEY-----END"),
                 HTTPS_REQUEST_BAD);
}

#define POST_COUNTERS "POST /counters HTTP/1.1\r\n\r\n"

Test(https_request, counters_are_read_up_to_their_limit)
{
    char text[HTTPS_REQUEST_MAX] = POST_COUNTERS;
    for (uint32_t count = 1; count <= HTTPS_REQUEST_COUNTERS_MAX + 1; count++) {
        char *line = text + strlen(text), name[HTTPS_COUNTER_NAME_SIZE + 1];
        (void)snprintf(name, sizeof(name), "%016x", count * 0x9e3779b9U);
        char *end = line + snprintf(line, 64, "%s %u\n", name, 1000000000 - count);
        bool fits = count <= HTTPS_REQUEST_COUNTERS_MAX;
        cr_assert_eq(read_text(text), fits ? HTTPS_REQUEST_INCOMPLETE : HTTPS_REQUEST_BAD);

        memcpy(end, "end\n", sizeof("end\n"));
        cr_assert_eq(read_text(text), fits ? HTTPS_REQUEST_COUNTERS : HTTPS_REQUEST_BAD);
        *end = '\0';
        if (fits) {
            cr_assert_eq(body.counter_count, count);
            cr_assert_str_eq(body.counters[count - 1].name, name);
            cr_assert_eq(body.counters[count - 1].value, 1000000000 - count);
        }
    }
    cr_expect_eq(read_text("GET /counters HTTP/1.1\r\n\r\n"), HTTPS_REQUEST_COUNTERS);
    cr_expect_eq(body.counter_count, 0);
}

Test(https_request, malformed_counters_are_refused)
{
    static const char *const texts[] = {POST_COUNTERS "\n",
                                        POST_COUNTERS "0123456789abcde 1\n",
                                        POST_COUNTERS "0123456789abcdeF 1\n",
                                        POST_COUNTERS "0123456789abcdef\n",
                                        POST_COUNTERS "0123456789abcdef \n",
                                        POST_COUNTERS "0123456789abcdef -1\n",
                                        POST_COUNTERS "0123456789abcdef 1 2\n",
                                        POST_COUNTERS "0123456789abcdef 1000000000\n"};
    for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++)
        cr_expect_eq(read_text(texts[i]), HTTPS_REQUEST_BAD, "%s", texts[i]);
}
