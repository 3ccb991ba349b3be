// SPDX-License-Identifier: ISC
#pragma once

/* When a replica becomes a VM's disk, its recovery points become snapshots. This removes each of them
 * when it expires, with an ordinary task. A removal that cannot begin, or fails, is tried again. */

struct node_flows;
struct node_snapshot_expiry;

/* Returns NULL if memory is short. */
struct node_snapshot_expiry *node_snapshot_expiry_open(const struct node_flows *flows);
/* NULL is allowed. */
void node_snapshot_expiry_close(struct node_snapshot_expiry *expiry);
