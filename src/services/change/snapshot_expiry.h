// SPDX-License-Identifier: ISC
#pragma once

/* Removes the snapshots that PPN took automatically, each with an ordinary task:
 * - a recovery point of a replica that has become a VM's disk, when it expires;
 * - the snapshot of a successful update, when disk space runs short (vm_update_snapshots.h).
 *
 * A removal that cannot begin, or fails, is tried again. */

struct node_flows;
struct node_snapshot_expiry;

/* Returns NULL if memory runs out. */
struct node_snapshot_expiry *node_snapshot_expiry_open(const struct node_flows *flows);
/* NULL is allowed. */
void node_snapshot_expiry_close(struct node_snapshot_expiry *expiry);
