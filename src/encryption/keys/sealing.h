// SPDX-License-Identifier: ISC
#pragma once

/* Which machines are sealed, and what they trust (docs/internals/sealing.md). A second instance of
 * keys.h keeps the sealing key. All functions here take the first one.
 *
 * Only the answers of a machine that is itself sealed are to be relied on. Elsewhere root can change
 * them, and a member can have chosen the policy. */

#include "encryption/attest/attest.h"
#include "encryption/keys/keys.h"

/* What a member is, for people. */
struct node_sealing_state {
    bool sealed;
    bool pinned;       /* the owner has sealed it: if it is not sealed now, he must be told */
    const char *word;  /* for JSON: sealed, off, unsealed, rented, no-tpm, other-firmware ... */
    const char *cause; /* completes "NAME is not sealed: "; "" if it is */
    const char *fix;   /* what would change that */
    struct ppn_advice advice; /* the steps of `fix` */
};

struct node_sealing_state node_sealing_state(const struct node_keys *keys,
                                             const struct ppn_node_id *member);
/* Whether the owner must be told: he has sealed it, it runs, and it is not sealed. A quote that is
 * missing or old counts only after two minutes. Sets *state if so. */
bool node_sealing_alarm(const struct node_keys *keys, const struct ppn_node_id *member,
                        struct node_sealing_state *state);
/* The words of a verdict, also for a quote that came in another way. */
struct node_sealing_state node_sealing_verdict(enum attest_verdict verdict);
/* Puts the member's name into the steps of such a state. */
struct node_sealing_state node_sealing_about(const struct node_pool *pool,
                                             const struct ppn_node_id *member,
                                             struct node_sealing_state state);

/* Empty if no machine is sealed. It is valid until the loop's next turn. */
const struct attest_policy *node_sealing_policy(const struct node_keys *keys);
/* Whether the owner has sealed this machine. That holds also while its own boot is not approved, and
 * while it is no member, so it says whether the machine must guard itself. */
bool node_sealing_confirmed(const struct node_keys *keys);
/* Whether it is not confirmed, though its disk was sealed when it booted. Whoever damages a file of a
 * machine that is off brings that about, so the machine stays guarded, and believes no policy. */
bool node_sealing_lost(const struct node_keys *keys);
/* What the member's TPM has vouched for lately, or NULL. */
const struct attest_boot *node_sealing_boot(const struct node_keys *keys,
                                            const struct ppn_node_id *member);

/* The following are requests of the owner, as in keys.h. They do not check who asks. */

/* Seals this machine, with the two keys of the paper that was typed here. */
enum ppn_error node_sealing_seal(struct node_keys *keys, const struct keys_pool_secret *pool,
                                 const struct keys_pool_secret *sealing, node_keys_done_fn *done,
                                 void *context, struct ppn_failure *failure) PPN_CHECK;
/* Signs a changed copy of node_sealing_policy. This machine must be sealed, and stay so. */
enum ppn_error node_sealing_change(struct node_keys *keys, const struct attest_policy *policy,
                                   node_keys_done_fn *done, void *context,
                                   struct ppn_failure *failure) PPN_CHECK;
/* Like node_keys_hold. A machine that cannot be sealed ignores it. */
void node_sealing_hold(struct node_keys *keys, const struct keys_pool_secret *sealing);
