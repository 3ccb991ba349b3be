// SPDX-License-Identifier: ISC
#pragma once

/* DETECTING A DISK THAT HAS GONE BACK IN TIME
 *
 * A resync cannot distinguish a crash from a restore of the machine's files, but the timeline can.
 * It is a small file beside the VM's disk, so a restore also restores an older timeline. A power
 * cut does not, because the file is synced before any other node sees its contents.
 *
 * The timeline counts generations. Each run of the daemon continues it on a new branch with a random
 * id, and the file lists the last generation of each branch. Every order carries the timeline, and
 * the replica stores the newest generation with its data. A replica is ahead if its generation is
 * not on the timeline:
 *
 *     branch a: 1 - 2 - 3 - 4 - 5        the replica has a/5
 *                       \
 *     branch b:          4 - 5 - 6       the files were restored to a/3, and the VM kept running
 *
 * On the replica's machine (services/replica/target_rewind.h):
 *
 *   IN LINE --the replica's generation is not on an order's timeline--> AHEAD: orders are refused
 *      ^                                                                  |
 *      +-- the state is pinned, and the generation is cleared <-----------+
 *
 * A pinned state is a recovery point with an entry in the trash (vm/replica/vm_replica_pin.h):
 *
 *   PINNED --the user restores it in place, or keeps the current disk--> it expires in a week
 *          --the user restores it from the trash--> it becomes a separate VM
 *
 * Until then, the pin is reported as a problem, and does not expire.
 *
 * INVARIANTS
 *   1. A generation is on the source's disk before an order carries it.
 *   2. No order changes or deletes a replica that is ahead.
 *   3. Only a user ends a pin. A pin never stops or changes a VM.
 *   4. After a round has carried a write, a new generation begins within REPLICA_TIMELINE_ROUNDS
 *      rounds or REPLICA_TIMELINE_S, and at once if anybody is waiting for that round.
 *
 * WHAT CAN FAIL
 *   a power cut, a crash, a revert          The timeline stays as it is, so no replica is ahead.
 *   a move                                  The VM's new node receives the timeline and continues
 *                                           it.
 *   a failover or a claim                   That disk was chosen on purpose, so a new timeline
 *                                           starts.
 *   an order arrives after a later one      It is dropped (node_link_in_order).
 *   a clock is wrong                        No decision depends on the time of day.
 *   the file cannot be written              Rounds keep the last generation, and the failure is
 *                                           reported.
 *   the file is unreadable or damaged       The same. After a restart, orders carry no timeline.
 *   the file is missing                     The timeline is empty, so the replica counts as ahead.
 *   the files are restored while the        The daemon adopts the restored file instead of
 *     daemon runs                           overwriting it.
 *   the restore goes back less than one     It looks like a power cut, and leaves an ordinary
 *     generation                            recovery point.
 *   0.5.0 or older stored the replica       The replica has no generation, and is never ahead.
 *   the replica's machine lies              There is a false alarm, or a missed one. The VM keeps
 *                                           running.
 *   the replica's machine is restored       Its state says how old the replica is, and the
 *                                           source believes that.
 *
 * Pure. */

#include <stdint.h>

enum {
    /* a replica that has missed more daemon restarts than this is not compared */
    REPLICA_BRANCHES_MAX = 32,
    REPLICA_TIMELINE_ROUNDS = 10,
    REPLICA_TIMELINE_S = 300
};

/* Both fields are at most INT64_MAX. A number of 0 means none. */
struct replica_generation {
    uint64_t branch, number;
};

/* An epoch of 0 means that the source has no timeline, which is not the same as an empty one. */
struct replica_timeline {
    uint64_t epoch;
    uint64_t moves;     /* it also covers this many epochs before `epoch` */
    uint64_t forgotten; /* the last number on the branches that no longer fit into the list */
    uint32_t count;
    struct replica_generation ends[REPLICA_BRANCHES_MAX]; /* the oldest branch first */
};

struct replica_generation replica_timeline_newest(const struct replica_timeline *timeline);
bool replica_timeline_equal(const struct replica_timeline *a, const struct replica_timeline *b);
/* Adds a generation on this branch, which is either the newest one or new. */
void replica_timeline_advance(struct replica_timeline *timeline, uint64_t branch);
/* Returns the timeline with which the VM's new node continues after a move, in the next epoch. */
struct replica_timeline replica_timeline_moved(struct replica_timeline timeline);
/* Whether more generations can follow. That is false only for a forged timeline. */
bool replica_timeline_can_continue(const struct replica_timeline *timeline);

/* Whether a replica that was updated at this epoch and generation is ahead of the VM's disk. */
bool replica_is_ahead(const struct replica_timeline *timeline, uint64_t epoch,
                      struct replica_generation generation);

/* Each generation costs a sync, so most rounds do not start one. */
struct replica_timeline_pace {
    bool advanced; /* a generation was added since the daemon started */
    bool changed;  /* a round has carried data since that generation */
    int64_t advanced_ms;
};

struct replica_timeline_round {
    bool has_data;
    /* somebody is waiting for the round, it is a resync, or the VM replicates synchronously */
    bool urgent;
    int64_t every_ms;
};

/* Call it when a round has taken its increment. Returns whether to start a new generation before
 * the increment is sent. */
bool replica_timeline_is_due(struct replica_timeline_pace *pace,
                             const struct replica_timeline_round *round, int64_t now_ms);
/* Call it once the new generation is stored. */
void replica_timeline_stored(struct replica_timeline_pace *pace, int64_t now_ms);
