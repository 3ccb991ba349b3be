// SPDX-License-Identifier: ISC
#pragma once

/* Gives the pool the keys of a new recovery phrase (docs/internals/encryption.md, "Rotation"). All
 * functions take the pool key's instance of keys.h.
 *
 *   old phrase --the sealing key is replaced--> unfinished --the pool key is replaced--> new phrase
 *
 * The sealing key is replaced first, because a sealed machine checks a phrase against it. After a
 * failure, the new phrase is therefore already the current one, and repeating the request with it
 * replaces only the pool key. */

#include "node/keys/keys.h"

struct node_shared;

enum { NODE_NEW_PHRASE_S = 600 };

struct node_phrase_secrets {
    struct keys_pool_secret pool, sealing;
};

/* Whether this machine could rotate now. */
enum ppn_error node_rotation_check(const struct node_keys *keys,
                                   struct ppn_failure *failure) PPN_CHECK;
/* Anyone may sit at the screen of PPN OS, so there the owner must enter the current recovery
 * phrase. */
bool node_rotation_needs_phrase(const struct node_keys *keys);
/* Waives that requirement for one rotation within NODE_NEW_PHRASE_S. It does not check who asks. */
void node_rotation_allow(struct node_keys *keys);
uint32_t node_rotation_allowed_s(const struct node_keys *keys);

/* Runs the checks, and replaces the sealing key, or the pool key if there is no sealing key. In the
 * first case the caller continues with node_keys_rotate after `done`. `present` may be NULL. */
enum ppn_error node_rotation_begin(struct node_keys *keys, struct node_shared *shared,
                                   const struct node_phrase_secrets *next,
                                   const struct node_phrase_secrets *present,
                                   node_keys_done_fn *done, void *context,
                                   struct ppn_failure *failure) PPN_CHECK;

/* What a shared setting records about the last rotation. It is only for display, and grants
 * nothing. */
struct node_rotation {
    int64_t unix_ms; /* 0 if there was no rotation, or its time is unknown */
    bool unfinished;
    uint8_t pool_key_id[PPN_POOL_KEY_ID_SIZE]; /* derived from the new recovery phrase */
};

struct node_rotation node_rotation_last(const struct node_keys *keys,
                                        const struct node_shared *shared);
