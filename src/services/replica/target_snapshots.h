// SPDX-License-Identifier: ISC
#pragma once

/* The target's side of a replica's snapshots. sender_snapshots.h has the protocol.
 *
 *   OUTDATED --> UPDATING --> UPDATED              if no snapshot is missing
 *                 ^    |
 *                 |    +----> REQUESTING --> PULLING
 *                 +-----------------------------+  once for each slice
 *
 * A failure, another list of snapshots or node_target_snapshots_stop leads back to OUTDATED. From
 * UPDATING it leads through STOPPING, because the store's work cannot be cancelled. */

#include "services/replica/snapshot_link.h"
#include "vm/replica/core/replica_target.h"

enum node_target_snapshots_state {
    NODE_SNAPSHOTS_OUTDATED,   /* the next order begins an update, unless a backoff is running */
    NODE_SNAPSHOTS_UPDATING,   /* the store is carrying out `update` */
    NODE_SNAPSHOTS_STOPPING,   /* the store is finishing an update that is no longer wanted */
    NODE_SNAPSHOTS_UPDATED,    /* the update has ended, and no slice is requested */
    NODE_SNAPSHOTS_REQUESTING, /* the table of `request` is offered to the source */
    NODE_SNAPSHOTS_PULLING     /* the table is still offered, and `slice` is being pulled */
};

struct node_target_snapshots {
    /* The replica's node_target sets this group, and zeroes the rest. */
    const struct node_flows *flows;
    struct vm_replicas *store;
    struct ppn_request_id vm;
    const char *name;
    const struct ppn_node_id *source;
    const struct replica_target *core;

    enum node_target_snapshots_state state;
    struct vm_replica_snapshot_update update;
    struct ppn_request_id request, slice;
    uint32_t files; /* a bit for each node_snapshot_file that is still to be pulled */
    struct node_pull *pull;
    struct node_snapshot_trouble trouble;
};

/* Acts on a message of the VM's owner, and answers it. */
void node_target_snapshots_order(struct node_target_snapshots *snapshots,
                                 const struct wire_replica *message);
/* Ends the transfers. Work that the store has begun continues. */
void node_target_snapshots_stop(struct node_target_snapshots *snapshots);
