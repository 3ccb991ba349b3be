// SPDX-License-Identifier: ISC
#pragma once

/* The live members that send alerts, in the order of their turns: the trusted ones first, since
 * they know all VMs, and then by id. */

#include "lib/base/id.h"
#include "services/monitor/core/alert_codec.h"

struct node_peers;
struct node_pool;

enum { NODE_SENDERS_MAX = 16 };

struct node_sender {
    struct ppn_node_id id;
    uint32_t epoch; /* rises with each of its starts */
    bool trusted;
    bool fresh; /* it was not a sender at the last update, or has restarted */
};

struct node_senders {
    const struct node_pool *pool;
    struct node_peers *peers;
    uint32_t count;
    struct node_sender list[NODE_SENDERS_MAX]; /* includes this node if it ranks high enough */
};

void node_senders_update(struct node_senders *senders);
/* Sends a frame, which may be lost; nothing is sent to this node itself. A member without `operate`
 * gets the ledger without its VM entries. `ledger` may be NULL for a health report. */
void node_senders_send(const struct node_senders *senders, const struct ppn_node_id *to,
                       struct wire_alert *alert, const struct alert_ledger *ledger);
