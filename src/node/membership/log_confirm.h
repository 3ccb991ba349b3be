// SPDX-License-Identifier: ISC
#pragma once

/* Which members have shown this node that their log holds all revocations of nodes and devices. A
 * member that joined after them has them, too. Pure. */

#include <stdbool.h>
#include <stdint.h>

#include "base/id.h"
#include "base/limits.h"

struct admission;

/* Starts as zeros. */
struct node_log_confirm {
    uint32_t read; /* entries of the log that were searched for revocations */
    uint32_t last; /* the last revocation among them; 0: none */
    /* Names the set of these revocations, in whichever order a restart reads them. A stored
     * confirmation holds as long as this is the same. */
    struct ppn_hash mark;
    uint32_t count;
    struct ppn_node_id members[PPN_MEMBERS_MAX];
};

/* Whether the log has a revocation that this member has not confirmed. */
bool node_log_confirm_pending(struct node_log_confirm *confirm, const struct admission *log,
                              const struct ppn_node_id *member);
/* The member has all entries that the log has now, or had when `mark` was the same. */
void node_log_confirm_add(struct node_log_confirm *confirm, const struct admission *log,
                          const struct ppn_node_id *member);
