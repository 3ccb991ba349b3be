// SPDX-License-Identifier: ISC
#include "fixture.h"
#include <ctype.h>

#include <stdio.h>
#include <string.h>

#include "pool/admission/keyfile.h"
#include "pool/admission/member_name.h"
#include "pool/admission/paper.h"
#include "pool/admission/request.h"
#include "pool/admission/token.h"
#include "pool/admission/words.h"

Test(text, a_token_survives_paste_and_every_typing_error_is_noticed)
{
    struct admission_token token = {.endpoint_count = 2}, back;
    char text[ADMISSION_TOKEN_TEXT_MAX], padded[ADMISSION_TOKEN_TEXT_MAX + 4];
    struct ppn_failure why;
    memset(token.network.bytes, 7, PPN_HASH_SIZE);
    memset(token.seed, 9, sizeof token.seed);
    token.endpoints[1].port = 51820;
    cr_assert_eq(admission_token_text(&token, text), PPN_OK);
    snprintf(padded, sizeof padded, " %s\n", text);
    cr_assert_eq(admission_token_parse(padded, &back, &why), PPN_OK);
    cr_assert_eq(back.endpoints[1].port, 51820);
    cr_assert_eq(memcmp(back.seed, token.seed, sizeof token.seed), 0);
    for (size_t i = 0; padded[i] != '\0'; i++)
        padded[i] = (char)toupper((unsigned char)padded[i]);
    memset(&back, 0, sizeof back);
    cr_assert_eq(admission_token_parse(padded, &back, &why), PPN_OK, "in capitals: %s", why.text);
    cr_assert_eq(memcmp(back.seed, token.seed, sizeof token.seed), 0);
    for (size_t i = 0; text[i] != '\0'; i++) {
        char kept = text[i];
        text[i] = kept == 'q' ? 'r' : 'q';
        cr_assert_neq(admission_token_parse(text, &back, &why), PPN_OK, "character %zu", i);
        text[i] = '\0';
        cr_assert_neq(admission_token_parse(text, &back, &why), PPN_OK, "cut at %zu", i);
        text[i] = kept;
    }
    token.endpoint_count = 0;
    cr_assert_eq(admission_token_text(&token, text), PPN_ERROR_INVALID);
}

Test(text, words_are_distinct_and_six)
{
    char text[ADMISSION_WORDS_TEXT];
    struct ppn_hash network = {{1}};
    struct ppn_node_id node = {{2}};
    uint8_t wg_key[32] = {3};
    for (uint32_t i = 0; i < 256; i++) {
        size_t length = strlen(admission_word((uint8_t)i));
        cr_assert(length >= 3 && length <= ADMISSION_WORD_MAX);
        for (uint32_t k = 0; k < i; k++)
            cr_assert_str_neq(admission_word((uint8_t)i), admission_word((uint8_t)k));
    }
    admission_words(admission_crypto_sodium(), &network, &node, wg_key, text);
    uint32_t blanks = 0;
    for (const char *c = text; *c != '\0'; c++)
        blanks += *c == ' ';
    cr_assert_eq(blanks, 5);
    admission_network_words(admission_crypto_sodium(), &network, text);
}

Test(text, a_request_that_was_touched_is_refused)
{
    struct fixture f = fixture_new();
    struct admission_keypair node = pair(10), key = pair(100);
    struct admission_signer signer = admission_keypair_signer(&node);
    struct admission_signer invited = admission_keypair_signer(&key);
    struct admission_request made = {.network = admission_network(f.log), .name = "laptop"}, back;
    uint8_t bytes[ADMISSION_REQUEST_MAX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof bytes);
    made.node = node_id(10);
    wg_key(&f, 1, &made.node, made.wg_key, &made.wg_proof);
    cr_assert_eq(admission_request_make(&made, &signer, &invited, &writer), PPN_OK);
    cr_assert_eq(admission_request_decode(admission_crypto_sodium(), ppn_written(&writer), &back),
                 PPN_OK);
    cr_assert(back.has_invite);
    for (size_t i = 0; i < writer.size; i++) {
        bytes[i] ^= 4;
        cr_assert_neq(
            admission_request_decode(admission_crypto_sodium(), ppn_written(&writer), &back),
            PPN_OK, "byte %zu", i);
        bytes[i] ^= 4;
    }
    struct ppn_node_id other = node_id(11);
    wg_key(&f, 1, &other, made.wg_key, &made.wg_proof);
    writer = ppn_writer(bytes, sizeof bytes);
    cr_assert_eq(admission_request_make(&made, &signer, &invited, &writer), PPN_OK);
    cr_assert_eq(admission_request_decode(admission_crypto_sodium(), ppn_written(&writer), &back),
                 PPN_ERROR_SIGNATURE, "the WireGuard key is another machine's");
    fixture_free(&f);
}

Test(text, a_key_file_opens_with_its_passphrase_only)
{
    uint8_t seed[32], back[32], salt[ADMISSION_KEYFILE_SALT] = {1};
    uint8_t nonce[ADMISSION_KEYFILE_NONCE] = {2};
    char text[ADMISSION_KEYFILE_TEXT_MAX];
    struct admission_keyfile_cost cost = {1, 64};
    struct ppn_slice good = ppn_slice("correct horse", 13), bad = ppn_slice("battery", 7);
    struct admission_key key;
    bool locked;
    memset(seed, 5, sizeof seed);
    cr_assert_eq(admission_keyfile_locked(seed, good, cost, salt, nonce, text), PPN_OK);
    cr_assert_eq(admission_keyfile_peek(text, &locked, &key), PPN_OK);
    cr_assert(locked);
    cr_assert_eq(admission_keyfile_open(text, bad, back), PPN_ERROR_UNAUTHORIZED);
    cr_assert_eq(admission_keyfile_open(text, good, back), PPN_OK);
    cr_assert_eq(memcmp(seed, back, sizeof seed), 0);
    cr_assert_eq(admission_keyfile_plain(seed, text), PPN_OK);
    cr_assert_eq(admission_keyfile_open(text, bad, back), PPN_OK);
    text[30] = text[30] == '0' ? '1' : '0';
    cr_assert_eq(admission_keyfile_open(text, bad, back), PPN_ERROR_CORRUPT);
    cr_assert_eq(admission_keyfile_open("ppn-admin-key-2 x", bad, back), PPN_ERROR_VERSION);
    cr_assert_eq(admission_keyfile_open("hello", bad, back), PPN_ERROR_INVALID);
}

Test(text, a_recovery_key_on_paper_is_read_as_people_type_it)
{
    const uint8_t bits[ADMISSION_PAPER_BITS / 8] = {0, 1, 2, 250, 251, 252, 7, 8, 9, 10, 255};
    char text[ADMISSION_PAPER_TEXT], typed[2 * ADMISSION_PAPER_TEXT];
    struct admission_keypair first, again;
    struct ppn_failure why;
    admission_paper_text(bits, text);
    cr_expect_eq(strncmp(text, "    acorn actor agent ", 22), 0, "%s", text);
    cr_assert_eq(admission_paper_count(text), ADMISSION_PAPER_WORDS);
    cr_assert_eq(admission_paper_key(text, &first, &why), PPN_OK, "%s", why.text);
    /* The key must come out of the words in every later version. */
    char hex[PPN_HEX_MAX];
    ppn_hex(first.key.bytes, sizeof first.key.bytes, hex);
    cr_expect_str_eq(hex, "ec22386499dc48fa24903a3398993fb5a9e15756a7b24896b344a54e38ea5710");
    size_t used = 0;
    for (const char *c = text; *c != '\0'; c++)
        used += (size_t)snprintf(typed + used, sizeof typed - used, "%s%c", *c == ' ' ? "," : "",
                                 toupper((unsigned char)*c));
    cr_assert_eq(admission_paper_key(typed, &again, &why), PPN_OK, "%s", why.text);
    cr_expect(admission_key_equal(&first.key, &again.key));
}

Test(text, a_mistake_on_the_paper_is_named)
{
    static const char good[] = "acorn actor agent alarm album alley alpha amber angle ankle apple ";
    struct admission_keypair pair;
    struct ppn_failure why;
    char typed[128];
    int fitting = 0;
    cr_assert_eq(admission_paper_key("acorn aktor", &pair, &why), PPN_ERROR_INVALID);
    cr_expect_not_null(strstr(why.text, "word 2 "), "%s", why.text);
    cr_assert_eq(admission_paper_key(good, &pair, &why), PPN_ERROR_INVALID);
    cr_expect_not_null(strstr(why.text, "12 words, not 11"), "%s", why.text);
    for (int last = 0; last < 256; last++) {
        snprintf(typed, sizeof typed, "%s%s", good, admission_word((uint8_t)last));
        fitting += admission_paper_key(typed, &pair, &why) == PPN_OK;
    }
    cr_expect_eq(fitting, 1, "the last word checks the others");
}

Test(text, a_name_matches_with_the_suffix_of_its_own_id_only)
{
    static const char id[] = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef";
    cr_expect(admission_name_matches("desk", "desk", id));
    cr_expect(admission_name_matches("desk-0123", "desk", id));
    cr_expect(admission_name_matches("desk-01234567", "desk", id));
    cr_expect_not(admission_name_matches("desk-2024", "desk", id));
    cr_expect_not(admission_name_matches("desk", "desk-0123", id));
    cr_expect_not(admission_name_matches("desk", "attic", id));
}
