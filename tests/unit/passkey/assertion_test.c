// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <openssl/ec.h>
#include <openssl/rsa.h>
#include <openssl/x509.h>
#include <sodium.h>
#include <string.h>

#include "services/devices/passkey/verify/assertion.h"

enum { PRESENT = 1, VERIFIED = 4, DATA_SIZE = 37 };

struct answer {
    const char *party, *type, *origin;
    uint8_t flags;
    bool framed;
};

static const struct answer honest = {"pool.ppn", "webauthn.get", "https://pool.ppn",
                                     PRESENT | VERIFIED, false};

static void set_hex(json_t *order, const char *key, const void *bytes, size_t size)
{
    char text[2048];
    json_object_set_new(order, key, json_string(sodium_bin2hex(text, sizeof(text), bytes, size)));
}

/* What an authenticator with this key and a browser would give. */
static json_t *order_of(EVP_PKEY *key, struct answer answer)
{
    static const char request[] = "ppn-approval-1\nab\nPOST\n/v1/invites\n{}";
    uint8_t hash[32], data[DATA_SIZE + 32] = {0}, bytes[1000], *end = bytes;
    char challenge[44], client[256];
    size_t size = sizeof(bytes);
    json_t *order = json_pack("{ss ss ss ss}", "nonce", "ab", "method", "POST", "target",
                              "/v1/invites", "body", "{}");
    set_hex(order, "public_key", bytes, (size_t)i2d_PUBKEY(key, &end));
    crypto_hash_sha256(hash, (const uint8_t *)request, strlen(request));
    sodium_bin2base64(challenge, sizeof(challenge), hash, sizeof(hash),
                      sodium_base64_VARIANT_URLSAFE_NO_PADDING);
    (void)snprintf(client, sizeof(client),
                   "{\"type\":\"%s\",\"challenge\":\"%s\",\"origin\":\"%s\",\"crossOrigin\":%s}",
                   answer.type, challenge, answer.origin, answer.framed ? "true" : "false");
    crypto_hash_sha256(data, (const uint8_t *)answer.party, strlen(answer.party));
    data[32] = answer.flags;
    crypto_hash_sha256(data + DATA_SIZE, (const uint8_t *)client, strlen(client));
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    cr_assert(EVP_DigestSignInit(context, NULL, EVP_sha256(), NULL, key) == 1 &&
              EVP_DigestSign(context, bytes, &size, data, sizeof(data)) == 1);
    EVP_MD_CTX_free(context);
    set_hex(order, "authenticator_data", data, DATA_SIZE);
    set_hex(order, "client_data", client, strlen(client));
    set_hex(order, "signature", bytes, size);
    return order;
}

static bool accepts(json_t *order)
{
    bool accepted = passkey_check_assertion(order) == NULL;
    json_decref(order);
    return accepted;
}

Test(assertion, only_keys_that_libfido2_verifies_are_taken)
{
    EVP_PKEY *keys[] = {EVP_EC_gen("P-256"), EVP_RSA_gen(2048), EVP_EC_gen("secp256k1"),
                        EVP_RSA_gen(1024)};
    for (size_t i = 0; i < 4; i++) {
        json_t *order = order_of(keys[i], honest);
        cr_expect_eq(passkey_check_key(order) == NULL, i < 2, "key %zu", i);
        cr_expect_eq(accepts(order), i < 2, "key %zu", i);
        EVP_PKEY_free(keys[i]);
    }
}

Test(assertion, a_good_signature_is_not_enough)
{
    EVP_PKEY *key = EVP_EC_gen("P-256");
    struct answer wrong[] = {honest, honest, honest, honest, honest, honest, honest};
    wrong[0].party = "shop.ppn";
    wrong[1].type = "webauthn.create";
    wrong[2].origin = "https://x.pool.ppn";
    wrong[3].origin = "http://pool.ppn";
    wrong[4].flags = PRESENT;
    wrong[5].flags = VERIFIED;
    wrong[6].framed = true;
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++)
        cr_expect_not(accepts(order_of(key, wrong[i])), "answer %zu", i);
    EVP_PKEY_free(key);
}

Test(assertion, no_character_of_an_order_may_change)
{
    EVP_PKEY *key = EVP_EC_gen("P-256");
    json_t *order = order_of(key, honest), *value;
    const char *name;
    json_object_foreach(order, name, value)
    {
        for (size_t at = 0; at < json_string_length(value); at++) {
            char text[2048];
            json_t *changed = json_deep_copy(order);
            (void)snprintf(text, sizeof(text), "%s", json_string_value(value));
            text[at] = text[at] == 'f' ? 'e' : 'f';
            json_object_set_new(changed, name, json_string(text));
            cr_expect_not(accepts(changed), "%s at %zu", name, at);
        }
    }
    cr_expect(accepts(order));
    EVP_PKEY_free(key);
}
