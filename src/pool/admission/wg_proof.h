// SPDX-License-Identifier: ISC
#pragma once

/* The proof that a node has the private key to the WireGuard key that it names. Without the proof a
 * member could claim the key of a machine that is about to join, and so keep that machine out.
 *
 * WireGuard's keys (X25519) cannot sign. But the same secret number is also an Ed25519 key, and
 * everybody can compute the WireGuard key from its public key. So the proof is that public key and
 * a signature by it. */

#include "pool/admission/crypto.h"

enum { ADMISSION_WG_KEY_SIZE = 32 };

struct admission_wg_proof {
    struct admission_key key;
    struct admission_signature signature; /* over "ppn-wg-1", network, node id, WireGuard key */
};

enum { ADMISSION_WG_TRANSCRIPT = 8 + 3 * 32 };

/* The bytes that are signed. */
struct ppn_slice admission_wg_transcript(const struct ppn_hash *network,
                                         const struct ppn_node_id *node,
                                         const uint8_t wg_key[static ADMISSION_WG_KEY_SIZE],
                                         uint8_t buffer[static ADMISSION_WG_TRANSCRIPT]);

/* Fills the public key, and the proof for this node in this network. */
void admission_wg_prove(const uint8_t private_key[static ADMISSION_WG_KEY_SIZE],
                        const struct ppn_hash *network, const struct ppn_node_id *node,
                        uint8_t wg_key[static ADMISSION_WG_KEY_SIZE],
                        struct admission_wg_proof *proof);

bool admission_wg_proven(const struct admission_crypto *crypto, const struct ppn_hash *network,
                         const struct ppn_node_id *node,
                         const uint8_t wg_key[static ADMISSION_WG_KEY_SIZE],
                         const struct admission_wg_proof *proof);
