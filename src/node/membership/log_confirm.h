// SPDX-License-Identifier: ISC
#pragma once

/* Tracks which members have confirmed that their log holds all revocations of nodes and devices. A
 * member that joined after the revocations counts as having confirmed them. Pure. */

#include <stdint.h>

#include "lib/base/id.h"
#include "lib/base/limits.h"

struct admission;

/* Initialise it with zeros. */
struct node_log_confirm {
    uint32_t read; /* entries of the log that were searched for revocations */
    uint32_t last; /* the last revocation among those entries, or 0 */
    /* The XOR of the ids of these revocations, so the order of reading does not matter. A stored
     * confirmation stays valid as long as this value is unchanged. */
    struct ppn_hash mark;
    uint32_t count;
    struct ppn_node_id members[PPN_MEMBERS_MAX];
};

/* Whether the log has a revocation that this member has not confirmed. */
bool node_log_confirm_pending(struct node_log_confirm *confirm, const struct admission *log,
                              const struct ppn_node_id *member);
/* Records that the member has all entries of the log, either as it is now or as it was with the
 * same `mark`. */
void node_log_confirm_add(struct node_log_confirm *confirm, const struct admission *log,
                          const struct ppn_node_id *member);
