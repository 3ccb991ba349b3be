// SPDX-License-Identifier: ISC
#pragma once

/* The shell of services/encryption/state_key/core/requests.h. The member that a locked machine reaches
 * passes its request on to all others, and keeps their decision for the machine's next attempt. */

#include "node/keys/sealing.h"
#include "pool/admission/crypto.h"
#include "services/encryption/state_key/core/requests.h"

struct node_flows;
struct node_state_keys;

/* Returns NULL if memory runs out. */
struct node_state_keys *node_state_keys_open(const struct node_flows *flows);
/* NULL is allowed. */
void node_state_keys_close(struct node_state_keys *keys);

/* Handles a request. `direct` means that it comes from the machine itself, and it is then
 * forwarded. Returns its row, or NULL after a failure. */
const struct state_key_request *node_state_keys_ask(struct node_state_keys *keys,
                                                    const struct ppn_node_id *asker,
                                                    struct ppn_slice bytes, bool direct,
                                                    struct ppn_failure *failure);

/* Records that the owner approves the request with these words. If `words` is NULL, all requests of
 * that machine are refused. `sealed` means that the owner's request satisfies
 * node_request_is_sealed, which is required for the key of a sealed machine. */
enum ppn_error node_state_keys_decide(struct node_state_keys *keys,
                                      const struct ppn_node_id *machine, const char *words,
                                      bool sealed, struct ppn_failure *failure) PPN_CHECK;

/* Iterates over the requests that are waiting or report a missing disk. Start with *cursor = 0.
 * Returns NULL at the end. `keys` may be NULL. */
const struct state_key_request *node_state_keys_next(const struct node_state_keys *keys,
                                                     uint32_t *cursor);

/* Why a sealed machine is locked. `pinned` is false for any other machine. `sealed` means that it
 * may get its key, because it runs an approved release, and only its firmware or its TPM's content
 * has changed. */
struct node_sealing_state node_state_keys_cause(const struct node_state_keys *keys,
                                                const struct state_key_request *request);

/* Publishes the public half of a recovery key, unless the pool already knows it or has no such
 * key. */
void node_state_keys_offer(struct node_state_keys *keys, const struct admission_key *recovery);
