// SPDX-License-Identifier: ISC
#pragma once

/* The payload of KEYS and SEALING, and the file in which a node keeps its shares and its release key
 * (docs/internals/encryption.md). The core checks points and signatures. */

#include "lib/base/slice.h"
#include "pool/keys/keys_data.h"

enum { WIRE_KEYS_MAX = 30 * 1024 }; /* limit for the payload and for the file */

struct wire_codec;
void wire_evidence_fields(struct wire_codec *c, struct attest_evidence *evidence);

enum ppn_error wire_keys_encode(const struct keys_message *message,
                                struct ppn_writer *writer) PPN_CHECK;
enum ppn_error wire_keys_decode(struct ppn_slice bytes, struct keys_message *message) PPN_CHECK;

enum ppn_error wire_keys_stored_encode(const struct keys_stored *stored,
                                       struct ppn_writer *writer) PPN_CHECK;
enum ppn_error wire_keys_stored_decode(struct ppn_slice bytes,
                                       struct keys_stored *stored) PPN_CHECK;
