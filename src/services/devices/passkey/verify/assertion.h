// SPDX-License-Identifier: ISC
#pragma once

/* Checks the data that a browser's WebAuthn API gives to the web UI. Bytes are in hex, and any
 * value may be hostile. Each function returns NULL on success, and otherwise describes the fault as
 * the end of a sentence. */

#include <jansson.h>

/* `order` has "public_key": a SubjectPublicKeyInfo of P-256 or of RSA with 2048 bits. */
const char *passkey_check_key(const json_t *order);

/* `order` also has "authenticator_data", "client_data", "signature", and the texts "nonce",
 * "method", "target" and "body". The challenge must be the SHA-256 of five lines: "ppn-approval-1"
 * and those four texts. The origin must be https://pool.ppn, and the user must be both present and
 * verified. */
const char *passkey_check_assertion(const json_t *order);
