// SPDX-License-Identifier: ISC
#pragma once

/* One alert channel on this node. It runs the notifier, stores the ledger, exchanges it with the
 * other senders, and starts ppn-alert. */

#include "node/pool/shared_settings.h"
#include "services/monitor/send/channel.h"
#include "services/monitor/senders.h"

#define NODE_ALERTS_PREFIX "alerts/" /* the prefix of the channels' shared settings */

struct os_child;

/* `failure` is NULL if the server has accepted the message. */
typedef void node_channel_tested_fn(void *context, const struct ppn_failure *failure);

struct node_channel {
    const struct node_senders *senders;
    char name[PPN_NAME_MAX + 1];
    uint64_t revision;
    bool for_all;
    json_t *setting;
    struct alert_channel channel;
    struct ppn_failure unusable; /* why ppn-alert refuses the host, if it does */
    struct os_child *child, *test;
    node_channel_tested_fn *tested;
    void *test_context;
    struct ppn_instant compare_at;
    uint64_t stored; /* the digest of the ledger on the disk */
    struct node_channel_write *write;
    struct alert_notifier notifier;
};

/* Returns NULL if the setting is withheld from this node or not understood, or memory runs out. */
struct node_channel *node_channel_open(const struct node_senders *senders,
                                       const struct node_shared_entry *entry);
/* With `forget`, the channel has been removed permanently, so its ledger is deleted. A running test
 * fails. */
void node_channel_close(struct node_channel *channel, bool forget);

void node_channel_step(struct node_channel *channel, struct alert_view view);
void node_channel_hear(struct node_channel *channel, const struct ppn_node_id *from,
                       const struct wire_alert *alert, const struct alert_ledger *ledger);
/* After an error `tested` is not called. */
enum ppn_error node_channel_test(struct node_channel *channel, node_channel_tested_fn *tested,
                                 void *context, struct ppn_failure *failure) PPN_CHECK;
