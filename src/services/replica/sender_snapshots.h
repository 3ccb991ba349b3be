// SPDX-License-Identifier: ISC
#pragma once

/* Sends a VM's snapshots to its complete replica. This runs in parallel with the rounds.
 * vm/replica/vm_replica_snapshots.h describes what the target does with them.
 *
 *   source                                       target
 *   after a round    -- the VM's snapshots --->  deletes the others, chooses one that is missing
 *                    <- its own, a request ----  offers that snapshot's table of checksums
 *   pulls the table, and writes the next blocks
 *   that differ from it into a slice
 *                    -- the slice's id ------->  pulls and applies it; the last slice also brings
 *                    <- its own, a request ----  the firmware state
 *
 * Each message contains the full state of the node that sends it. The source stores nothing, and
 * repeats its state until the target has the same snapshots and nothing left to do. Requests and
 * slices have random ids, from which the keys of their files are derived, so one file is never
 * mistaken for another.
 *
 * The target also names the origin of its table, so that the source reads only what has changed
 * (vm_snapshot_slice.h). The origin is a newer snapshot, or a *lineage*: a random id for a series
 * of rounds without a resync, which the source announces with its snapshots.
 *
 * Invariant: a snapshot is announced with a lineage only after a round that began when the snapshot
 * was already ready. So each later state of the replica is newer than the snapshot.
 *
 *   what happens                            then
 *   a message is lost, or a side restarts   at most the current slice is made again
 *   a resync, or the source restarts        a new lineage begins. The snapshot starts over if no
 *                                           slice has arrived; otherwise the rest of it is read in
 *                                           full
 *   the snapshot is removed during a slice  that slice may contain other data, and is never offered
 *   a disk is too full, or fails            the VM's note says so, and the slice is retried with a
 *                                           backoff
 *   either side does not have the feature,  the replica has no snapshots
 *     or the source has no `operate`
 *     permission */

#include "services/replica/snapshot_link.h"
#include "vm/increment/vm_snapshot_slice.h"
#include "vm/replica/core/replica_source.h"

/* The last round that read the VM's disk. */
struct node_snapshot_round {
    int64_t taken_ms;
    struct vm_snapshot_ids ready; /* the snapshots that were ready when the round began */
};

struct node_sender_snapshots {
    /* The sender sets these four fields, and zeroes the rest. */
    const struct node_flows *flows;
    const struct replica_timeline *timeline;
    struct ppn_request_id vm;
    const char *name;

    struct node_snapshot_round round;
    /* `point` is the last one that the target has confirmed */
    struct ppn_request_id lineage, point;
    struct ppn_node_id target;
    int64_t round_ms;  /* the time of the round after which `wanted` was read */
    int64_t repeat_ms; /* when to send the state again */
    struct vm_snapshot_ids wanted, replicated;
    uint8_t key_id[PPN_KEY_ID_SIZE];
    bool known;   /* `wanted` was read */
    bool settled; /* the target has nothing to do */
    char target_problem[PPN_REASON_MAX + 1];

    struct ppn_request_id request, snapshot, origin;
    uint64_t block; /* where the slice begins; once it is made, where it ends */
    struct node_pull *pull;
    struct vm_snapshot_slice reading;
    struct ppn_request_id slice; /* the slice that is being offered */
    /* a bit for each kind of firmware state that is offered with the slice */
    uint32_t firmware;
    char *entry; /* the snapshot's entry of the list, as text */
    struct node_snapshot_trouble trouble;
};

/* Call it at least once a second, and after each round. Unless `active`, it stops all work. */
void node_sender_snapshots_pump(struct node_sender_snapshots *snapshots,
                                const struct replica_source *core, bool active);
/* Call it before each increment is requested. */
void node_sender_snapshots_taking(struct node_sender_snapshots *snapshots,
                                  const struct replica_source *core,
                                  const struct vm_increment_request *request);
/* Acts on a message of the target. */
void node_sender_snapshots_state(struct node_sender_snapshots *snapshots,
                                 const struct ppn_node_id *from,
                                 const struct wire_replica_snapshots *state);
/* Ends all work, and deletes its files. */
void node_sender_snapshots_stop(struct node_sender_snapshots *snapshots);
/* See node_replicas_has_snapshots. */
bool node_sender_snapshots_are_replicated(const struct node_sender_snapshots *snapshots,
                                          uint32_t count);
/* How the target's snapshots may differ from the VM's. Both are false if the target receives no
 * snapshots. */
struct node_snapshot_lag {
    bool lacks, keeps_removed;
};
struct node_snapshot_lag node_sender_snapshots_lag(const struct node_sender_snapshots *snapshots,
                                                   const struct ppn_node_id *target);
/* Returns why snapshots do not arrive, or "". */
const char *node_sender_snapshots_problem(const struct node_sender_snapshots *snapshots);
