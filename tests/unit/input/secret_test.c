// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <sodium.h>
#include <string.h>

#include "lib/base/hash.h"
#include "lib/base/random.h"
#include "lib/input/certificate.h"
#include "lib/input/secret.h"
#include "lib/input/text.h"

#define MARK        "\xef\xbb\xbf"
#define BYTES(text) {(const uint8_t *)(text), sizeof(text) - 1}

Test(secret, is_the_same_however_it_was_saved)
{
    static const struct ppn_slice files[] = {BYTES("my wö"),
                                             BYTES("my wö\n"),
                                             BYTES(MARK "my wö\r\n"),
                                             BYTES(MARK MARK "my wö \r\n"),
                                             BYTES(MARK "\r\n\t my wö\xc2\xa0\r\n\r\n"),
                                             BYTES("my wö\rfor the NAS\r"),
                                             BYTES("\xff\xfem\0y\0 \0w\0\xf6\0\r\0\n\0"),
                                             BYTES("\xfe\xff\0m\0y\0 \0w\0\xf6")};
    char line[INPUT_SECRET_MAX + 1];
    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
        cr_assert_eq(input_secret_line(files[i], line, NULL), PPN_OK, "%zu", i);
        (void)input_secret_trim(line);
        cr_assert_str_eq(line, "my wö", "%zu", i);
    }
}

static char *add_padding(char *end, struct ppn_random *chance)
{
    static const char *const pieces[] = {" ", "\t", "\xc2\xa0", "\r\n", "\n"};
    for (uint64_t left = ppn_random_below(chance, 6); left > 0; left--)
        end = stpcpy(end, pieces[ppn_random_below(chance, sizeof(pieces) / sizeof(pieces[0]))]);
    return end;
}

Test(secret, comes_back_from_any_blanks_and_empty_lines)
{
    static const char *const letters[] = {"a", "ö", "'", "\"", "#", "\\", "a b"};
    struct ppn_random chance;
    ppn_random_init(&chance, 1);
    for (int round = 0; round < 1000; round++) {
        char secret[64], file[128], line[INPUT_SECRET_MAX + 1], *end = secret;
        for (uint64_t left = 1 + ppn_random_below(&chance, 16); left > 0; left--)
            end = stpcpy(end,
                         letters[ppn_random_below(&chance, sizeof(letters) / sizeof(letters[0]))]);
        end = add_padding(stpcpy(file, round % 2 == 0 ? MARK : ""), &chance);
        (void)add_padding(stpcpy(end, secret), &chance);
        cr_assert_eq(input_secret_line(input_string(file), line, NULL), PPN_OK);
        (void)input_secret_trim(line);
        cr_assert_str_eq(line, secret);
    }
}

Test(secret, is_not_guessed_from_other_files)
{
    static const struct ppn_slice files[] = {BYTES(""), BYTES("\r\n"), BYTES("w\xf6"),
                                             BYTES("m\0y\0"), BYTES("\xff\xfem")};
    char line[INPUT_SECRET_MAX + 1];
    memset(line, 'a', sizeof(line));
    cr_assert_eq(input_secret_line(ppn_slice(line, sizeof(line)), line, NULL), PPN_ERROR_TOO_BIG);
    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++)
        cr_assert_eq(input_secret_line(files[i], line, NULL), PPN_ERROR_INVALID, "%zu", i);
}

/* Counts from 1; 0: never. */
static unsigned turn_of(const char *wanted, const char *file)
{
    char line[INPUT_SECRET_MAX + 1], secret[INPUT_SECRET_MAX + 1];
    cr_assert_eq(input_secret_line(input_string(file), line, NULL), PPN_OK);
    for (unsigned cursor = 0, turn = 1;
         input_secret_spelling(line, &cursor, secret, sizeof(secret)); turn++)
        if (strcmp(secret, wanted) == 0)
            return turn;
    return 0;
}

Test(secret, opens_what_was_locked_without_trimming)
{
    cr_assert_eq(turn_of("my words", MARK "my words\r\n"), 1);
    cr_assert_eq(turn_of(MARK "my words", MARK "my words\r\n"), 2);
    cr_assert_eq(turn_of(MARK "my words", "my words\n"), 2);
    cr_assert_eq(turn_of("my words ", "my words\n"), 3);
    cr_assert_eq(turn_of("  my words\t", "  my words\t\n"), 2);
    cr_assert_eq(turn_of(MARK, MARK "\r\n"), 1);
    cr_assert_eq(turn_of("my words", "MY WORDS"), 0);
}

Test(secret, a_password_of_ppn_is_found_as_people_type_it)
{
    for (uint64_t round = 0; round < 1000; round++) {
        uint8_t random[INPUT_PASSWORD_LETTERS];
        char password[2 * INPUT_PASSWORD_LETTERS], typed[sizeof(password)] = "", *end = typed;
        for (size_t i = 0; i < sizeof(random); i++)
            random[i] = (uint8_t)ppn_hash64((struct ppn_hash_key){round, i}, input_string(""));
        input_password(random, password);
        cr_assert_eq(strlen(password), 35);
        for (const char *at = password; *at != '\0'; at++) {
            if (*at == '-' && round % 3 == 0)
                continue;
            *end++ = (char)(*at == '-'   ? ' '
                            : *at == '0' ? "oO"[round % 2]
                            : *at == '1' ? "lI"[round % 2]
                            : *at >= 'a' ? *at - 'a' + 'A'
                                         : *at);
        }
        cr_assert_eq(turn_of(password, typed), 2, "%s", typed);
    }
}

Test(certificate, becomes_pem_and_never_has_a_key)
{
    static const char plain[] =
        "-----BEGIN CERTIFICATE-----\nMIIAAzCCAQ==\n-----END CERTIFICATE-----\n";
    static const struct ppn_slice good[] = {
        BYTES("\x30\x82\x00\x03\x30\x82\x01"),
        BYTES(MARK "-----BEGIN CERTIFICATE-----\r\nMIIAAzCCAQ==\r\n-----END CERTIFICATE-----\r\n")};
    static const struct ppn_slice bad[] = {
        BYTES(""), BYTES("\x30\x82\x00\x03\x02\x01\x00"), BYTES("-----BEGIN CERTIFICATE-----\nMI"),
        BYTES(
            "-----BEGIN CERTIFICATE-----\n-----END CERTIFICATE-----\n-----BEGIN PRIVATE KEY-----")};
    static char pem[INPUT_CERTIFICATE_MAX + 1];
    for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++) {
        cr_assert_eq(input_certificate(good[i], pem, NULL), PPN_OK);
        cr_assert_str_eq(pem, plain);
    }
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
        cr_assert_eq(input_certificate(bad[i], pem, NULL), PPN_ERROR_INVALID, "%zu", i);
}

Test(certificate, in_der_keeps_each_byte_and_is_refused_when_cut)
{
    static char pem[INPUT_CERTIFICATE_MAX + 1];
    struct ppn_random chance;
    ppn_random_init(&chance, 2);
    for (int round = 0; round < 200; round++) {
        size_t size = 256 + ppn_random_below(&chance, 1024), decoded_size;
        uint8_t der[2048] = {0x30, 0x82, (uint8_t)((size - 4) >> 8), (uint8_t)(size - 4),
                             0x30, 0x82};
        uint8_t decoded[sizeof(der)];
        const char *end;
        for (size_t i = 6; i < size; i++)
            der[i] = (uint8_t)ppn_random_below(&chance, 256);
        cr_assert_neq(input_certificate(ppn_slice(der, ppn_random_below(&chance, size)), pem, NULL),
                      PPN_OK);
        cr_assert_eq(input_certificate(ppn_slice(der, size), pem, NULL), PPN_OK);
        const char *body = strchr(pem, '\n');
        cr_assert_eq(sodium_base642bin(decoded, sizeof(decoded), body, strlen(body), "\n",
                                       &decoded_size, &end, sodium_base64_VARIANT_ORIGINAL),
                     0);
        cr_assert(ppn_slice_equal(ppn_slice(decoded, decoded_size), ppn_slice(der, size)));
    }
}
