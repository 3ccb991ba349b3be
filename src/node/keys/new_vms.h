// SPDX-License-Identifier: ISC
#pragma once

/* Whether new VMs are encrypted. The pool's signed settings say so, unless the owner accepted
 * encryption while a machine had unencrypted swap. Their default is then off, and the shared setting
 * NODE_AWAITS_SWAP records why. Signing again is not an option, because that needs a helper.
 *
 *   none    -> waiting   the pool gets its key while a machine has unencrypted swap
 *   waiting -> ended     all of the owner's machines report that they have none
 *   any     -> none      the owner chooses a default
 *
 * Invariants:
 *   1. The shared setting can only turn encryption on, because the pool key does not sign it.
 *   2. While waiting, new VMs are unencrypted only if a machine is known to have such swap, and a
 *      problem names that machine.
 *   3. Swap that appears after the end changes nothing.
 *
 *   failure                           result
 *   "waiting" cannot be stored        the signed default is on instead
 *   a kill before the key is stored   the setting has no effect without a key
 *   "ended" cannot be stored          new VMs are encrypted anyway, and the next poll tries again
 *   "ended" crosses a choice          the choice wins */

#include "node/pool/flows.h"
#include "pool/keys/keys_view.h"

#define NODE_AWAITS_SWAP "encryption/awaits-swap"

/* Whether this member of the view is known to have unencrypted swap. */
bool node_has_clear_swap(const struct node_pool *pool, const struct keys_view_member *member);

/* Whether a new VM is encrypted if its request does not specify it. */
bool node_new_vms_encrypted(const struct node_flows *flows);
/* Lists the machines whose swap keeps new VMs unencrypted, and returns their number. */
uint32_t node_new_vms_obstacles(const struct node_flows *flows,
                                struct ppn_node_id machines[static KEYS_MEMBERS_MAX]);
/* Records the end of the waiting. Call it regularly, when this machine's load is fresh. */
void node_new_vms_poll(const struct node_flows *flows);
