// SPDX-License-Identifier: ISC
#pragma once

#include "lib/attest/attest.h"

/* An attest_verify_fn that uses GnuTLS, because TPMs do not support libsodium's curve and
 * libmicrohttpd loads GnuTLS anyway. */
bool attest_ecdsa_verify(const struct attest_key *key, struct ppn_slice message,
                         const struct attest_signature *signature);
