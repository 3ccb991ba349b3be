// SPDX-License-Identifier: ISC
#include "lib/attest/ecdsa.h"

#include <gnutls/abstract.h>
#include <gnutls/crypto.h>

static gnutls_datum_t datum(const uint8_t *bytes, size_t size)
{
    return (gnutls_datum_t){(uint8_t *)bytes, (unsigned)size};
}

bool attest_ecdsa_verify(const struct attest_key *key, struct ppn_slice message,
                         const struct attest_signature *signature)
{
    gnutls_datum_t x = datum(key->bytes, ATTEST_NUMBER_SIZE);
    gnutls_datum_t y = datum(key->bytes + ATTEST_NUMBER_SIZE, ATTEST_NUMBER_SIZE);
    gnutls_datum_t r = datum(signature->r, ATTEST_NUMBER_SIZE);
    gnutls_datum_t s = datum(signature->s, ATTEST_NUMBER_SIZE);
    gnutls_datum_t data = datum(message.data, message.size), encoded = {0};
    gnutls_pubkey_t public_key;
    if (gnutls_pubkey_init(&public_key) < 0)
        return false;
    bool valid =
        gnutls_pubkey_import_ecc_raw(public_key, GNUTLS_ECC_CURVE_SECP256R1, &x, &y) >= 0 &&
        gnutls_encode_rs_value(&encoded, &r, &s) >= 0 &&
        gnutls_pubkey_verify_data2(public_key, GNUTLS_SIGN_ECDSA_SHA256, 0, &data, &encoded) >= 0;
    gnutls_free(encoded.data);
    gnutls_pubkey_deinit(public_key);
    return valid;
}
