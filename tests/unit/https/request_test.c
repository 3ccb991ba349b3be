// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "base/id.h"
#include "https/core/request.h"

enum { HEAD_SIZE = 27 };

static uint8_t key[HTTPS_PUBLIC_KEY_SIZE];

static enum https_request read_text(const char *text)
{
    return https_request_read(ppn_slice(text, strlen(text)), key);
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
        cr_assert_eq(post("PUBLIC KEY", der, sizeof(key)), HTTPS_REQUEST_CERTIFICATE);
        cr_assert_arr_eq(key, der, sizeof(key));
        cr_assert_eq(post("PUBLIC KEY", der, sizeof(key) - 1), HTTPS_REQUEST_BAD);
        cr_assert_eq(post("PUBLIC KEY", der, sizeof(key) + 1), HTTPS_REQUEST_BAD);
        cr_assert_eq(post("CERTIFICATE REQUEST", der, sizeof(key)), HTTPS_REQUEST_BAD);
        der[round] ^= 1;
        cr_assert_eq(post("PUBLIC KEY", der, sizeof(key)), HTTPS_REQUEST_BAD);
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
