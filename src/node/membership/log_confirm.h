// SPDX-License-Identifier: ISC
#pragma once

/* Which members have shown this node that their log holds the last revocation. It is not stored:
 * after a restart the members are asked again. Pure. */

#include <stdbool.h>
#include <stdint.h>

#include "base/id.h"
#include "base/limits.h"

struct admission;

/* Starts as zeros. */
struct node_log_confirm {
    uint32_t read; /* entries of the log that were searched for revocations */
    bool any;      /* there was one among them */
    uint32_t count;
    struct ppn_node_id members[PPN_MEMBERS_MAX];
};

/* Whether the log has a revocation that this member has not confirmed. */
bool node_log_confirm_pending(struct node_log_confirm *confirm, const struct admission *log,
                              const struct ppn_node_id *member);
/* The member has all entries that the log has now. */
void node_log_confirm_add(struct node_log_confirm *confirm, const struct admission *log,
                          const struct ppn_node_id *member);
