// SPDX-License-Identifier: ISC
#pragma once

/* The state of this machine's disks, and what members have said about theirs. A machine tells the
 * senders, because it may have no channel itself, or no way to the outside. */

#include "monitor/core/trouble.h"
#include "monitor/senders.h"

struct node_health_row {
    struct ppn_node_id node;
    struct alert_health health;
};

/* Zero but for `pool` at first. */
struct node_health {
    struct node_pool *pool;
    struct alert_health own;
    bool changed;
    struct ppn_instant repeat_at;
    struct node_health_row *rows; /* at most one for each member */
    uint32_t count;
};

void node_health_free(struct node_health *health);

/* Looks at the own disks, and updates the finding for ppn doctor. */
void node_health_measure(struct node_health *health);
/* Sends it to the fresh senders; to all if it has changed, if `all` is set, and now and then. */
void node_health_spread(struct node_health *health, const struct node_senders *senders, bool all);

void node_health_hear(struct node_health *health, const struct ppn_node_id *from,
                      const struct alert_health *theirs);
/* Unknown for a member that has said nothing. */
const struct alert_health *node_health_of(const struct node_health *health,
                                          const struct ppn_node_id *node);
