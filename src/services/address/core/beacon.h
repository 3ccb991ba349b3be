// SPDX-License-Identifier: ISC
#pragma once

/* A beacon is the broadcast with which a machine announces its address to members that it cannot
 * reach. Pure. docs/internals/paths.md has the layout.
 *
 * After the header, all bytes look random without the key that the two members share. The size is
 * fixed, so it does not reveal how many members are missing. */

#include "pool/wire/path.h"

enum {
    BEACON_HEADER_SIZE = 4,
    BEACON_NONCE_SIZE = 16,
    BEACON_CODE_SIZE = 16,
    BEACON_SLOTS = 16,
    BEACON_SIZE = BEACON_HEADER_SIZE + BEACON_NONCE_SIZE + BEACON_SLOTS * BEACON_CODE_SIZE
};

/* What one authentication code proves: this member of a pair is sending from this endpoint. */
struct beacon_claim {
    const struct wire_path_key *key;
    struct ppn_node_id sender;
    struct ppn_endpoint source;
};

/* Turns fresh random bytes into a beacon that addresses no member yet. The bytes remain as the
 * nonce and as the padding of unused slots. */
void beacon_init(uint8_t beacon[static BEACON_SIZE]);
void beacon_put(uint8_t beacon[static BEACON_SIZE], uint32_t slot,
                const struct beacon_claim *claim);

/* Checks only the size and the header, which needs no key. */
bool beacon_is_well_formed(struct ppn_slice datagram);
/* Whether the datagram is a beacon with the code of this claim. It may be a replay. */
bool beacon_has(struct ppn_slice datagram, const struct beacon_claim *claim);
