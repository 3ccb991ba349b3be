// SPDX-License-Identifier: ISC
#pragma once

/* One alert channel on this node. It runs the notifier, stores the ledger, exchanges it with the
 * other senders, and starts ppn-alert. */

#include "monitor/send/channel.h"
#include "monitor/senders.h"
#include "node/pool/shared_settings.h"

#define NODE_ALERTS_PREFIX "alerts/" /* of the shared settings */

struct os_child;

/* failure NULL: the server has taken the message. */
typedef void node_outlet_tested_fn(void *context, const struct ppn_failure *failure);

struct node_outlet {
    const struct node_senders *senders;
    char name[PPN_NAME_MAX + 1];
    uint64_t revision;
    bool for_all;
    json_t *setting;
    struct alert_channel channel;
    struct os_child *child, *test;
    node_outlet_tested_fn *tested;
    void *test_context;
    struct ppn_instant compare_at;
    uint64_t stored; /* the digest of the ledger on the disk */
    struct node_outlet_write *write;
    struct alert_teller teller;
};

/* Returns NULL if the setting is withheld or not understood, or memory runs out. */
struct node_outlet *node_outlet_open(const struct node_senders *senders,
                                     const struct node_shared_entry *entry);
/* With `forget` the channel is gone for good, so its ledger is deleted. A running test fails. */
void node_outlet_close(struct node_outlet *outlet, bool forget);

void node_outlet_step(struct node_outlet *outlet, struct alert_view view);
void node_outlet_hear(struct node_outlet *outlet, const struct ppn_node_id *from,
                      const struct wire_alert *alert, const struct alert_ledger *ledger);
/* After an error `tested` is not called. */
enum ppn_error node_outlet_test(struct node_outlet *outlet, node_outlet_tested_fn *tested,
                                void *context, struct ppn_failure *failure) PPN_CHECK;
