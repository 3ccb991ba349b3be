// SPDX-License-Identifier: ISC
#pragma once

/* The keys of this node, made at its first start and kept 0600 in STATE/keys: the node key
 * (Ed25519; its public half is the node id), the WireGuard key (X25519), and on the machine that
 * founded the network the admin key. */

#include <stdbool.h>
#include <stdint.h>

#include "pool/admission/crypto.h"
#include "lib/base/error.h"
#include "lib/base/id.h"

enum { NODE_SECRET_SIZE = 64, NODE_WG_KEY_SIZE = 32 };

struct node_identity {
    struct ppn_node_id id;
    uint8_t secret_key[NODE_SECRET_SIZE]; /* libsodium's form */
    uint8_t wg_private[NODE_WG_KEY_SIZE];
    uint8_t wg_public[NODE_WG_KEY_SIZE];
    bool has_next; /* the next WireGuard key is on the disk; the log may not name it yet */
    uint8_t next_private[NODE_WG_KEY_SIZE];
    uint8_t next_public[NODE_WG_KEY_SIZE];
    bool has_admin;
    struct ppn_node_id admin_id;
    uint8_t admin_secret[NODE_SECRET_SIZE];
};

/* Reads the keys in directory/keys and creates the missing ones. A file of a wrong size, or one
 * that others may read, is refused: PPN_ERROR_CORRUPT, PPN_ERROR_PERMISSION. */
enum ppn_error node_identity_open(const char *directory, struct node_identity *identity,
                                  struct ppn_failure *failure) PPN_CHECK;

/* Reads only the id and creates nothing. NOT_FOUND: there is no key yet. */
enum ppn_error node_identity_peek(const char *directory, struct ppn_node_id *id,
                                  struct ppn_failure *failure) PPN_CHECK;

/* Makes the admin key of a new network. EXISTS when there is one. */
enum ppn_error node_identity_found(const char *directory, struct node_identity *identity,
                                   struct ppn_failure *failure) PPN_CHECK;

/* The first function writes the next WireGuard key to the disk. The second replaces the present key
 * with it. Both may run in any thread, because they change no struct node_identity. Afterwards call
 * node_identity_open, or set the fields. */
enum ppn_error node_identity_write_next(const char *directory,
                                        const uint8_t key[static NODE_WG_KEY_SIZE],
                                        struct ppn_failure *failure) PPN_CHECK;
enum ppn_error node_identity_settle_next(const char *directory,
                                         const uint8_t key[static NODE_WG_KEY_SIZE],
                                         struct ppn_failure *failure) PPN_CHECK;
/* The same two steps in memory: set the next key from its private half, and make it the present
 * key. */
void node_identity_set_next(struct node_identity *identity,
                            const uint8_t key[static NODE_WG_KEY_SIZE]);
void node_identity_use_next(struct node_identity *identity);

/* The node key as a signer of log entries, which points into `pair`; wipe that afterwards. */
struct admission_signer node_identity_signer(const struct node_identity *identity,
                                             struct admission_keypair *pair);

void node_identity_wipe(struct node_identity *identity);
