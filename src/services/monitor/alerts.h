// SPDX-License-Identifier: ISC
#pragma once

/* Sends alerts to the owner (docs/internals/monitoring.md), by the rules of services/monitor/core/notifier.h. Each shared
 * setting "alerts/NAME" defines a channel, and this node runs each one that it can read (alert_channel.h). */

#include "services/monitor/alert_channel.h"

struct node_alerts;
struct node_flows;
struct node_health;
struct problem_list;
struct wire_peer_frame;

enum { NODE_ALERT_CHANNELS_MAX = 8 };

/* Fills an empty list, and sorts it. `full` is as in services/problem/find.h. This is a callback because
 * src/services/problem depends on all subjects, including this one. */
typedef void node_problems_fn(const struct node_flows *flows, bool full, struct problem_list *list);

/* Returns NULL if memory runs out. */
struct node_alerts *node_alerts_open(const struct node_flows *flows, node_problems_fn *find);
/* NULL is allowed. */
void node_alerts_close(struct node_alerts *alerts);

/* Fills an empty list with all problems. */
void node_alerts_problems(const struct node_alerts *alerts, struct problem_list *list);
/* Returns the conditions that would be sent if they persisted, or NULL if memory runs out. It also
 * fills the empty list. The caller frees both. */
struct alert_condition *node_alerts_conditions(const struct node_alerts *alerts,
                                               struct problem_list *problems, uint32_t *count);

/* Returns NULL if this node cannot send through a channel of that name. The result is valid until
 * the caller returns to the loop. */
struct node_channel *node_alerts_channel(struct node_alerts *alerts, const char *name);

/* The texts are valid until the caller returns to the loop. */
struct node_alerts_summary {
    uint32_t channels; /* includes those withheld from this node */
    struct {
        const char *node, *channel, *error; /* the first channel that does not work, or NULL */
    } failed;
    const char *exposed; /* the first channel whose password a rented machine had, or NULL */
    /* A rented machine could report an outage of the office, but has no channel to do it, because
     * it does not get a mail password. */
    bool office_only;
};

struct node_alerts_summary node_alerts_summary(const struct node_alerts *alerts);

const struct node_health *node_alerts_health(const struct node_alerts *alerts);

enum ppn_error node_alerts_frame(struct node_alerts *alerts, const struct ppn_node_id *from,
                                 const struct wire_peer_frame *frame) PPN_CHECK;
