// SPDX-License-Identifier: ISC
#pragma once

/* The log has only the hash of a recovery key, and nothing can be sealed to a hash. So the machine
 * that creates the pool, and `ppn recover`, put the public half into the shared setting
 * "recovery/HASH". A reader checks it against the log, and need not trust who wrote it. */

#include "pool/admission/entry.h"

struct node_flows;

/* Reads the recovery keys that are valid now, as far as this node knows them. Returns their
 * number. */
uint32_t recovery_keys_read(const struct node_flows *flows,
                            struct admission_key keys[static ADMISSION_RECOVERY_MAX]);

/* Reads the hashes of the valid recovery keys, including keys that this node does not know. */
uint32_t recovery_keys_hashes(const struct node_flows *flows,
                              struct ppn_hash hashes[static ADMISSION_RECOVERY_MAX]);

/* Whether the log names this key now, and no setting has it yet. */
bool recovery_key_is_missing(const struct node_flows *flows, const struct admission_key *key);

/* Writes the key's shared setting. The errors are those of node_shared_set. */
enum ppn_error recovery_key_share(const struct node_flows *flows, const struct admission_key *key,
                                  struct ppn_failure *failure) PPN_CHECK;
