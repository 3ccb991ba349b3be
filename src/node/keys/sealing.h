// SPDX-License-Identifier: ISC
#pragma once

/* Which machines are sealed, and what they trust (docs/internals/sealing.md). A second instance of
 * keys.h keeps the sealing key. All functions here take the pool key's instance.
 *
 * Only the answers of a machine that is itself sealed can be relied on. On any other machine, root
 * can change them, and a member may have chosen the policy. */

#include "lib/attest/attest.h"
#include "node/keys/keys.h"

/* A member's sealing state, for display. */
struct node_sealing_state {
    bool sealed;
    bool pinned;       /* the owner has sealed it, and must be notified if it is not sealed now */
    const char *word;  /* for JSON: sealed, off, unsealed, rented, no-tpm, other-firmware ... */
    const char *cause; /* completes "NAME is not sealed: "; "" if it is sealed */
    const char *fix;   /* how to get the member sealed */
    struct ppn_advice advice; /* the steps of `fix` */
};

struct node_sealing_state node_sealing_state(const struct node_keys *keys,
                                             const struct ppn_node_id *member);
/* Whether the owner must be notified, because the member was sealed, is running, and is not sealed
 * now. A missing or old quote counts only after two minutes. Sets *state if so. */
bool node_sealing_alarm(const struct node_keys *keys, const struct ppn_node_id *member,
                        struct node_sealing_state *state);
/* The state and messages for a verdict, including one about a quote that arrived some other way. */
struct node_sealing_state node_sealing_verdict(enum attest_verdict verdict);
/* Puts the member's name into the steps of such a state. */
struct node_sealing_state node_sealing_about(const struct node_pool *pool,
                                             const struct ppn_node_id *member,
                                             struct node_sealing_state state);

/* Empty if no machine is sealed. It is valid until the next loop iteration. */
const struct attest_policy *node_sealing_policy(const struct node_keys *keys);
/* Whether the owner has sealed this machine. This stays true while its current boot is not
 * approved, and while it is not a member, so it tells whether the machine must protect itself. */
bool node_sealing_confirmed(const struct node_keys *keys);
/* Whether the machine's disk was sealed when it booted, but node_sealing_confirmed is false. An
 * attacker can cause this by damaging a file while the machine is off, so the machine stays
 * protected, and trusts no policy. */
bool node_sealing_lost(const struct node_keys *keys);
/* What the member's TPM has vouched for recently, or NULL. */
const struct attest_boot *node_sealing_boot(const struct node_keys *keys,
                                            const struct ppn_node_id *member);

/* The following are requests of the owner, as in keys.h. They do not check who asks. */

/* Seals this machine, with the two keys of the recovery phrase that was entered here. */
enum ppn_error node_sealing_seal(struct node_keys *keys, const struct keys_pool_secret *pool,
                                 const struct keys_pool_secret *sealing, node_keys_done_fn *done,
                                 void *context, struct ppn_failure *failure) PPN_CHECK;
/* Signs a changed copy of node_sealing_policy. This machine must be sealed, and stay so. */
enum ppn_error node_sealing_change(struct node_keys *keys, const struct attest_policy *policy,
                                   node_keys_done_fn *done, void *context,
                                   struct ppn_failure *failure) PPN_CHECK;
/* Like node_keys_hold. A machine that cannot be sealed ignores it. */
void node_sealing_hold(struct node_keys *keys, const struct keys_pool_secret *sealing);
