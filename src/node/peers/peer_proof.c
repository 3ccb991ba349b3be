// SPDX-License-Identifier: ISC
#include "node/peers/peer_proof.h"

#include <sodium.h>
#include <string.h>

#include "lib/base/assert.h"

static const char domain[] = "ppn-peer-1";

enum { TRANSCRIPT = sizeof(domain) + PPN_HASH_SIZE + 2 * (PPN_ID_SIZE + WIRE_NONCE_SIZE) };

_Static_assert(WIRE_PROOF_SIZE == crypto_sign_BYTES, "an Ed25519 signature");

static void write_transcript(const struct ppn_hash *network, const struct node_proof_side *signer,
                             const struct node_proof_side *other, uint8_t *to)
{
    struct ppn_writer writer = ppn_writer(to, TRANSCRIPT);
    ppn_write(&writer, ppn_slice(domain, sizeof(domain)));
    ppn_write(&writer, ppn_slice(network->bytes, PPN_HASH_SIZE));
    ppn_write(&writer, ppn_slice(signer->id.bytes, PPN_ID_SIZE));
    ppn_write(&writer, ppn_slice(other->id.bytes, PPN_ID_SIZE));
    ppn_write(&writer, ppn_slice(signer->nonce, WIRE_NONCE_SIZE));
    ppn_write(&writer, ppn_slice(other->nonce, WIRE_NONCE_SIZE));
    PPN_ASSERT(writer.size == TRANSCRIPT && !writer.overflow);
}

void node_proof_sign(const struct ppn_hash *network, const struct node_proof_side *signer,
                     const struct node_proof_side *other, const uint8_t *secret_key,
                     uint8_t proof[static WIRE_PROOF_SIZE])
{
    uint8_t transcript[TRANSCRIPT];
    write_transcript(network, signer, other, transcript);
    crypto_sign_detached(proof, NULL, transcript, sizeof(transcript), secret_key);
}

bool node_proof_check(const struct ppn_hash *network, const struct node_proof_side *signer,
                      const struct node_proof_side *other,
                      const uint8_t proof[static WIRE_PROOF_SIZE])
{
    uint8_t transcript[TRANSCRIPT];
    write_transcript(network, signer, other, transcript);
    return crypto_sign_verify_detached(proof, transcript, sizeof(transcript), signer->id.bytes) ==
           0;
}
