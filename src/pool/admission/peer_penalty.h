// SPDX-License-Identifier: ISC
#pragma once

/* The penalty for a member that sends a bad entry: this node ignores its log frames for a while.
 * This is a pure core with a fixed size; the caller passes the time.
 *
 * Every node accepts or refuses an entry by its bytes and its ancestors alone. So an honest member
 * never sends an entry that this node must refuse: it would have refused the entry itself. A bad
 * entry does not enter the log, but this node still has to decode it, hash it and check its
 * signatures. The penalty limits that work. Each further bad entry doubles the time:
 *
 *     no penalty --refused--> muted for 10 s --time--> watched --refused--> muted for 20 .. 600 s
 *                                                         '--half an hour without--> no penalty
 *
 * Every mute ends, so that a member can take part again after it was repaired, or after this
 * program was updated. Meanwhile this node gets entries from other members. The penalty is for the
 * member that sent the entry, not for the entry's author: this node still accepts a muted member's
 * entries from other senders. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/error.h"
#include "lib/base/id.h"
#include "lib/base/time.h"

enum {
    /* When the table is full, the member whose penalty ends first is forgotten. */
    ADMISSION_PENALTIES_MAX = 256,
    ADMISSION_MUTE_MIN_S = 10,
    ADMISSION_MUTE_MAX_S = 600,
    ADMISSION_FORGIVEN_S = 1800 /* after the end of the last mute */
};

_Static_assert(ADMISSION_FORGIVEN_S >= 2 * ADMISSION_MUTE_MAX_S,
               "a member that is muted again and again is not forgiven");

struct admission_peer_penalty {
    struct ppn_node_id node;
    struct ppn_instant muted_until;
    uint32_t mute_s; /* how long the last mute was */
};

/* The caller owns the struct; only the functions below use its fields. */
struct admission_peer_penalties {
    uint32_t count;
    struct admission_peer_penalty items[ADMISSION_PENALTIES_MAX];
};

void admission_peer_penalty_init(struct admission_peer_penalties *penalties);

/* An entry or a batch from `node` was refused with `error`. Returns true when this begins a mute.
 * Log a warning only then, so that a flood of bad entries gives one line. */
bool admission_peer_penalty_refused(struct admission_peer_penalties *penalties,
                                    struct ppn_instant now, const struct ppn_node_id *node,
                                    enum ppn_error error);

/* For how long the caller must still ignore log frames of `node`; 0: it must read them. */
struct ppn_duration admission_peer_penalty_muted(const struct admission_peer_penalties *penalties,
                                                 struct ppn_instant now,
                                                 const struct ppn_node_id *node);
