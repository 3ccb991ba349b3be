// SPDX-License-Identifier: ISC
#pragma once

/* A routine round is one that nobody waits for, after a round that found no changes. Such rounds are
 * all that an idle VM costs, so they are made cheap:
 *
 * - Those of all VMs begin at the same moments (replica_routine_is_due).
 * - Their messages are batched, so that the VMs share packets.
 * - The ASK has only a digest of the VM's listing, if that is the same as in the previous ASK. A
 *   target that does not have that listing stays silent, and the repeated ASK is complete.
 *
 * They are ordinary rounds in every other way, so the ages of replicas keep their meaning. */

#include "vm/replica/core/replica_codec.h"

struct node_routine_sender {
    uint64_t listed_digest; /* of the listing in the last ASK */
    uint64_t round;         /* of that ASK */
    uint8_t abbreviation[sizeof(uint64_t)];
};

struct node_routine_target {
    uint8_t *listed; /* from the last complete ASK that was admitted; malloc */
    size_t size;
};

/* Call it for every ASK. If `allowed`, it may replace the listing with a slice of `sender`. */
void node_routine_abbreviate(struct node_routine_sender *sender, struct wire_replica *ask,
                             bool allowed);

bool node_routine_is_abbreviated(const struct wire_replica *ask);
/* Returns the ASK's complete listing, or an empty slice if it is unknown. `target` may be NULL. */
struct ppn_slice node_routine_listing(const struct node_routine_target *target,
                                      const struct wire_replica *ask);
/* Call it for every ASK that is admitted. */
void node_routine_remember(struct node_routine_target *target, const struct wire_replica *ask);
