// SPDX-License-Identifier: ISC
#pragma once

/* The cryptography for releasing the pool key: the McCallum-Relyea exchange, as in Tang, on
 * ristretto255, and the signatures that the pool key makes. Pure: random numbers come from a struct
 * keys_random.
 *
 *   helper       s, and S = s*G
 *   a share      C = c*G and the pool's key in a box whose key comes from c*S; c is forgotten
 *   the asker    sends X = C + e*G with a new e, so X is a uniformly random point
 *   the helper   answers Y = s*X
 *   the asker    has c*S = Y - e*S */

#include "lib/base/slice.h"
#include "pool/keys/keys_data.h"

/* Each draw replaces the seed, so the state does not reveal earlier draws. */
struct keys_random {
    uint8_t seed[KEYS_SIZE];
};

uint64_t keys_random_number(struct keys_random *random); /* never 0 */
void keys_random_scalar(struct keys_random *random, struct keys_scalar *scalar);

#define KEYS_NONE(value) ppn_all_zero((value)->bytes, sizeof((value)->bytes))

bool keys_point_equal(const struct keys_point *a, const struct keys_point *b);
/* Whether the point is canonically encoded and not the identity. */
bool keys_point_valid(const struct keys_point *point);
/* The public point of a scalar, or zero for a scalar of zeros. */
struct keys_point keys_point_of(const struct keys_scalar *scalar);
uint64_t keys_point_tag(const struct keys_point *point);

/* These four return false if a point is not valid. */
bool keys_share_make(const struct keys_pool_secret *secret, const struct keys_point *helper,
                     struct keys_random *random, struct keys_share *share);
bool keys_share_ask(const struct keys_share *share, struct keys_random *random,
                    struct keys_scalar *blind, struct keys_point *ask);
bool keys_share_answer(const struct keys_scalar *release, const struct keys_point *ask,
                       struct keys_point *answer);
/* Also returns false if the answer or the share is wrong. */
bool keys_share_open(const struct keys_share *share, const struct keys_scalar *blind,
                     const struct keys_point *answer, struct keys_pool_secret *secret);

/* `policy` is NULL unless these are the settings of the sealing key. */
void keys_settings_sign(const struct ppn_hash *network, const struct keys_pool_secret *secret,
                        struct keys_settings *settings, const struct attest_policy *policy);
bool keys_settings_signed(const struct ppn_hash *network, const struct keys_settings *settings,
                          const struct attest_policy *policy);
/* Whether the settings `a` replace `b`. Both must have the same pool key. */
bool keys_settings_higher(const struct keys_settings *a, const struct keys_settings *b);

/* Adds `old` to the history of its successor. If the history is full, the oldest key is dropped. */
void keys_history_add(const struct ppn_hash *network, const struct keys_pool_secret *old,
                      const struct keys_pool_secret *successor, struct keys_history *history);
bool keys_history_signed(const struct ppn_hash *network, const struct keys_history *history,
                         const struct keys_pool_public *present);
/* The index of a key, or -1. */
int keys_history_find(const struct keys_history *history, const struct keys_pool_public *pool);
/* Whether each key from `from` on has signed the next one, up to `present`. */
bool keys_history_leads(const struct ppn_hash *network, const struct keys_history *history,
                        const struct keys_pool_public *from,
                        const struct keys_pool_public *present);
/* Replaces the current secret with the earlier one that has this id. Returns false if there is
 * none. */
bool keys_history_open(const struct keys_history *history,
                       const uint8_t id[static PPN_POOL_KEY_ID_SIZE],
                       struct keys_pool_secret *secret);

/* A pass proves that a member had the pool's key during a session. */
struct keys_signature keys_pass_make(const struct ppn_hash *network,
                                     const struct keys_pool_secret *secret,
                                     const struct ppn_node_id *member, uint64_t session);
bool keys_pass_valid(const struct ppn_hash *network, const struct keys_pool_public *pool,
                     const struct ppn_node_id *member, uint64_t session,
                     const struct keys_signature *pass);

/* The fingerprint of a router for the member whose first identity is `salt`; 0 for a zero hash. It
 * is short on purpose: a stolen machine stores fingerprints of its home, and a long one would let
 * the thief brute-force the router's address and so pass as being at home. */
uint32_t keys_fingerprint(const struct ppn_hash *router, const struct ppn_node_id *salt);
