// SPDX-License-Identifier: ISC
#pragma once

/* The sixteen invariants of the log. They are checked against what the accepted entries say and
 * what the fold says of them, without the model. No correct fold breaks one of them. But a wrong
 * fold can keep them all; the model finds that.
 *
 *    1 one set of entries gives one fold: in any order, repeated, after a partition, incremental
 *      or from scratch
 *    2 only trust_until by root, a recovery, rule 8 or root power of whom it removes undoes a
 *      removal; else it has its effect
 *    3 a removed key cannot undo its removal, and its later entries do not count
 *    4 an entry is void only for a reason that concerns it
 *    5 no bytes make the fold fail, and a key with a power can use it
 *    6 every member and every entry in force has a chain of grants back to the genesis
 *    7 fewer keys than the quorum change nothing
 *    8 what a seal covers is final; what it omits of a removed author is void
 *    9 the last entry that knows all others decides a member's rights; concurrent ones only
 *      take rights away
 *   10 addresses, WireGuard keys and names are unique; no member names a key that it does not have
 *   11 a shell that only reads the updates knows the members
 *   12 the entries of an author are one chain without gaps (the unit tests check the limits)
 *   13 separated logs are equal after as many rounds as there are hops between them
 *   14 clocks have an effect on leases only
 *   15 a member keeps its addresses for guests, whatever comes later; the machine that comes back
 *      with another identity has them, too
 *   16 only a member with the right `operate` says who has a VM; of several such entries one with the
 *      highest attempt decides, and one that frees the VM beats the others of that attempt */

#include "pool/admission/state.h"
#include "world.h"

enum { INVARIANTS = 16 };

/* Which invariants were broken, and how each was broken first. Set it to zero once. */
struct invariants {
    uint32_t broken; /* bit n: invariant n */
    const char *how[INVARIANTS + 1];
};

static inline void invariants_break(struct invariants *out, uint32_t number, const char *how)
{
    if ((out->broken >> number & 1) == 0)
        out->how[number] = how;
    out->broken |= 1u << number;
}

/* Checks one log at any moment: 2, 3, 4, 6, 7, 8, 9, 10, 12, 14, 15, 16. */
void invariants_of_log(const struct admission *log, struct invariants *out);

struct picture;

/* The part of invariants_of_log for 6, 7, 8, 9, 10, 12 and 14. */
void invariants_of_authority(const struct picture *picture, const struct admission *log,
                             struct invariants *out);

/* The part of invariants_of_log for VMs and addresses of guests. */
void invariants_of_guests(const struct picture *picture, const struct admission *log,
                          struct invariants *out);

/* The admin revokes a member and admits a machine: checks 15. */
void invariants_of_next_guest(struct admission *log, struct admission_key admin, int64_t now_ms,
                              struct invariants *out);

/* Adds entries to a log that holds a whole history, and checks 1, 5, 8, 13, 14 and 15. */
void invariants_of_history(struct admission *log, const struct world *world,
                           struct invariants *out);
