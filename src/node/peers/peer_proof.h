// SPDX-License-Identifier: ISC
#pragma once

/* Two members prove their identity to each other when they connect. Each signs both ids and both
 * random numbers with its node key. The mesh address is not enough, because any program on the
 * machine can use it. Pure.
 *
 * The numbers are new for each connection, and the id of the signer comes first. So a proof is
 * valid only for this connection, this member and this direction. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/id.h"
#include "pool/wire/peer.h"

struct node_proof_side {
    struct ppn_node_id id;
    uint8_t nonce[WIRE_NONCE_SIZE];
};

void node_proof_sign(const struct ppn_hash *network, const struct node_proof_side *signer,
                     const struct node_proof_side *other, const uint8_t *secret_key,
                     uint8_t proof[static WIRE_PROOF_SIZE]);
bool node_proof_check(const struct ppn_hash *network, const struct node_proof_side *signer,
                      const struct node_proof_side *other,
                      const uint8_t proof[static WIRE_PROOF_SIZE]);
