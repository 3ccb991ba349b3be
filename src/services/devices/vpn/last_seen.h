// SPDX-License-Identifier: ISC
#pragma once

/* When each device last completed a WireGuard handshake, with or without the VPN.
 *
 * Each trusted member publishes what it has seen in a private shared setting of its own,
 * "devices-seen/NODE": {DEVICE: unix_ms}. The times therefore survive restarts and failovers. Every
 * write reaches all members' disks, so a time is published only once it has advanced by
 * LAST_SEEN_PRECISION_S. A failed write is retried at the next poll. */

#include <stdint.h>

struct node_flows;
struct ppn_node_id;
struct vpn_link;

enum { LAST_SEEN_POLL_S = 10, LAST_SEEN_PRECISION_S = 600 };

/* `link` may be NULL in this function and the following ones. */
void last_seen_publish(const struct node_flows *flows, const struct vpn_link *link);
/* Returns 0 if no connection is known. */
int64_t last_seen_unix_ms(const struct node_flows *flows, const struct vpn_link *link,
                          const struct ppn_node_id *device);
