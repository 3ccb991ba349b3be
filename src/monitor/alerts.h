// SPDX-License-Identifier: ISC
#pragma once

/* Sends alerts to the owner (docs/internals/monitoring.md), by the rules of monitor/core/notifier.h. Each shared
 * setting "alerts/NAME" defines a channel, and this node runs each one that it can read (alert_channel.h). */

#include "monitor/alert_channel.h"

struct node_alerts;
struct node_directory;
struct node_keys;
struct node_retention_source;
struct node_state_keys;
struct wire_peer_frame;

enum { NODE_ALERT_CHANNELS_MAX = 8 };

struct node_alerts_config {
    struct node_pool *pool;
    struct node_peers *peers;
    struct node_shared *shared;
    const struct node_directory *directory;
    const struct node_keys *keys;
    const struct node_state_keys *state_keys;
    const struct node_upgrade *upgrade;
};

/* NULL: out of memory. */
struct node_alerts *node_alerts_open(const struct node_alerts_config *config);
/* NULL is allowed. */
void node_alerts_close(struct node_alerts *alerts);
/* Adds delayed deletions of backups to what is reported. The source must outlive the alerts. */
void node_alerts_observe_retention(struct node_alerts *alerts,
                                   const struct node_retention_source *source);

/* NULL: this node cannot send through a channel of that name. Valid until the caller returns to
 * the loop. */
struct node_channel *node_alerts_channel(struct node_alerts *alerts, const char *name);

/* The state of this machine's disks. */
const struct alert_health *node_alerts_health(const struct node_alerts *alerts);

enum ppn_error node_alerts_frame(struct node_alerts *alerts, const struct ppn_node_id *from,
                                 const struct wire_peer_frame *frame) PPN_CHECK;
