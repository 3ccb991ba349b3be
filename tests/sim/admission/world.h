// SPDX-License-Identifier: ISC
#pragma once

/* A random history: a few honest and a few Byzantine keys in three groups, which sometimes get each
 * other's entries. Each new entry names the entries as parents that its author knows, or pretends
 * to know. */

#include "lib/base/random.h"
#include "model.h"

enum {
    WORLD_ENTRIES = 72, /* entries made, accepted or not */
    WORLD_GROUPS = 3,
    WORLD_RECOVERY = 8, /* the first of the recovery keys */
    WORLD_RECOVERIES = 2,
    WORLD_START_MS = 1000000
};

struct world_entry {
    uint8_t bytes[ADMISSION_ENVELOPE_MAX];
    uint32_t size;
    struct ppn_hash id;
    bool accepted; /* as the model says */
};

struct world {
    struct ppn_random random;
    struct model model;
    struct world_entry entries[WORLD_ENTRIES];
    uint32_t entry_count;
    uint64_t seen[WORLD_GROUPS]; /* accepted entries by number in the model */
    int64_t now_unix_ms;
    uint32_t byzantine; /* percent of entries whose author pretends */
    uint32_t quarrel;   /* 0: peaceful */
};

/* Fast, and without any security: equal inputs give equal outputs. The rules need no more. */
const struct admission_crypto *world_crypto(void);

/* That a node has the WireGuard key, in this crypto. */
void world_prove(const struct ppn_hash *network, const struct ppn_node_id *node,
                 const uint8_t wg_key[static ADMISSION_WG_KEY_SIZE],
                 struct admission_wg_proof *proof);
/* Borrows the key. */
struct admission_signer world_signer(struct admission_key *key);
void world_make(struct world *world, uint64_t seed);
