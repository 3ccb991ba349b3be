// SPDX-License-Identifier: ISC
#include "services/devices/passkey/verify/assertion.h"

#include <fido.h>
#include <fido/es256.h>
#include <fido/rs256.h>
#include <openssl/x509.h>
#include <sodium.h>
#include <string.h>

#include "lib/base/json.h"

#define RELYING_PARTY "pool.ppn"

enum { BYTES_MAX = 2048, CHALLENGE_TEXT = 44, GROUP_TEXT = 32 };

struct bytes {
    uint8_t data[BYTES_MAX];
    size_t size;
};

static bool read_bytes(const json_t *order, const char *key, struct bytes *bytes)
{
    const char *hex = ppn_json_text(order, key);
    return sodium_hex2bin(bytes->data, BYTES_MAX, hex, strlen(hex), NULL, &bytes->size, NULL) ==
               0 &&
           bytes->size > 0;
}

/* ---- the key ---- */

/* At most one of the two is set. Windows Hello may offer only RSA. */
struct key {
    es256_pk_t *es256;
    rs256_pk_t *rs256;
};

static void free_key(struct key *key)
{
    es256_pk_free(&key->es256);
    rs256_pk_free(&key->rs256);
}

static bool read_key(const json_t *order, struct key *key)
{
    char group[GROUP_TEXT] = "";
    struct bytes der;
    const uint8_t *at = der.data;
    bool usable = false;
    EVP_PKEY *parsed =
        read_bytes(order, "public_key", &der) ? d2i_PUBKEY(NULL, &at, (long)der.size) : NULL;
    if (parsed == NULL)
        return false;
    if (EVP_PKEY_is_a(parsed, "RSA")) {
        key->rs256 = rs256_pk_new();
        usable = key->rs256 != NULL && rs256_pk_from_EVP_PKEY(key->rs256, parsed) == FIDO_OK;
    } else if (EVP_PKEY_get_group_name(parsed, group, sizeof(group), NULL) == 1 &&
               strcmp(group, SN_X9_62_prime256v1) == 0) {
        key->es256 = es256_pk_new();
        usable = key->es256 != NULL && es256_pk_from_EVP_PKEY(key->es256, parsed) == FIDO_OK;
    }
    EVP_PKEY_free(parsed);
    return usable;
}

const char *passkey_check_key(const json_t *order)
{
    struct key key = {NULL, NULL};
    bool usable = read_key(order, &key);
    free_key(&key);
    return usable ? NULL : "its key is neither P-256 nor RSA with 2048 bits";
}

/* ---- the assertion ---- */

/* Writes the challenge in the form that browsers put into the client data. */
static void challenge_text(const json_t *order, char text[static CHALLENGE_TEXT])
{
    static const char name[] = "ppn-approval-1";
    static const char *const lines[] = {"nonce", "method", "target", "body"};
    uint8_t hash[crypto_hash_sha256_BYTES];
    crypto_hash_sha256_state state;
    (void)crypto_hash_sha256_init(&state);
    (void)crypto_hash_sha256_update(&state, (const uint8_t *)name, strlen(name));
    for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++) {
        const char *line = ppn_json_text(order, lines[i]);
        (void)crypto_hash_sha256_update(&state, (const uint8_t *)"\n", 1);
        (void)crypto_hash_sha256_update(&state, (const uint8_t *)line, strlen(line));
    }
    (void)crypto_hash_sha256_final(&state, hash);
    (void)sodium_bin2base64(text, CHALLENGE_TEXT, hash, sizeof(hash),
                            sodium_base64_VARIANT_URLSAFE_NO_PADDING);
}

static const char *check_client_data(const json_t *order, const struct bytes *bytes)
{
    char challenge[CHALLENGE_TEXT];
    const char *fault = NULL;
    json_auto_t *data =
        json_loadb((const char *)bytes->data, bytes->size, JSON_REJECT_DUPLICATES, NULL);
    challenge_text(order, challenge);
    if (!ppn_json_is(data, "type", "webauthn.get") || !ppn_json_is(data, "challenge", challenge))
        fault = "it is for another request";
    else if (!ppn_json_is(data, "origin", "https://" RELYING_PARTY) ||
             ppn_json_flag(data, "crossOrigin"))
        fault = "it was issued for another site";
    return fault;
}

/* The authenticator's counter is not compared: passkeys that a phone synchronises have none. */
static bool verify(const struct key *key, const struct bytes *authenticator,
                   const struct bytes *client, const struct bytes *signature)
{
    const void *public_key = key->es256 != NULL ? (const void *)key->es256 : key->rs256;
    fido_assert_t *assertion = fido_assert_new();
    bool valid = assertion != NULL && fido_assert_set_rp(assertion, RELYING_PARTY) == FIDO_OK &&
                 fido_assert_set_up(assertion, FIDO_OPT_TRUE) == FIDO_OK &&
                 fido_assert_set_uv(assertion, FIDO_OPT_TRUE) == FIDO_OK &&
                 fido_assert_set_clientdata(assertion, client->data, client->size) == FIDO_OK &&
                 fido_assert_set_count(assertion, 1) == FIDO_OK &&
                 fido_assert_set_authdata_raw(assertion, 0, authenticator->data,
                                              authenticator->size) == FIDO_OK &&
                 fido_assert_set_sig(assertion, 0, signature->data, signature->size) == FIDO_OK &&
                 fido_assert_verify(assertion, 0, key->es256 != NULL ? COSE_ES256 : COSE_RS256,
                                    public_key) == FIDO_OK;
    fido_assert_free(&assertion);
    return valid;
}

const char *passkey_check_assertion(const json_t *order)
{
    struct bytes authenticator, client, signature;
    struct key key = {NULL, NULL};
    if (!read_bytes(order, "authenticator_data", &authenticator) ||
        !read_bytes(order, "client_data", &client) || !read_bytes(order, "signature", &signature))
        return "it is malformed";
    const char *fault = check_client_data(order, &client);
    if (fault == NULL &&
        !(read_key(order, &key) && verify(&key, &authenticator, &client, &signature)))
        fault = "it is not from this device's passkey, or the passkey was not unlocked";
    free_key(&key);
    return fault;
}
