// SPDX-License-Identifier: ISC
#pragma once

/* A sender replicates one VM of this node. It is the shell around vm/replica/core/replica_source.h: it
 * takes increments, offers them to the target, and stores which members have a replica. It is not
 * the log sender, which is a separate program (sender_sync.h). */

#include "lib/model/vm.h"
#include "node/tasks/task_estimate.h"
#include "services/replica/routine.h"
#include "services/replica/sender_snapshots.h"
#include "services/replica/sender_sync.h"
#include "services/replica/sender_timeline.h"

struct node_sender {
    const struct node_flows *flows;
    struct node_sender *next;
    struct ppn_request_id vm;
    char name[PPN_NAME_MAX + 1];
    struct replica_source core;
    bool removed; /* a user removed the VM, so all its replicas must be deleted */
    bool active;  /* false while it is unclear who owns the VM; it then sends nothing */
    /* The core's `good` and `target` as they were stored when the daemon started, or zero. These
     * members may have taken the VM over since. */
    struct ppn_node_id earlier[2];
    bool failed_in_move; /* the rounds failed even during a move, and none has succeeded since */
    struct os_closure pump;
    struct sender_write *write;

    /* The VM as it was last seen, and when that or `removed` last changed. */
    uint32_t revision;
    bool want_running;
    uint8_t key_id[PPN_KEY_ID_SIZE];
    int64_t changed_ms;

    int64_t choose_ms, first_choice_ms;
    bool slow, target_full;
    int64_t awaited_unix_ms; /* the time that a caller is waiting for the replica to reach, or 0 */
    struct ppn_failure why_none, cannot_run, unsuited;
    char alternative[PPN_NAME_MAX + 1]; /* as in struct node_replica_survey */
    /* the value of the setting `replica_on` to which why_none refers */
    char surveyed_for[PPN_NAME_MAX + 1];
    int64_t stamped_ms, data_unix_ms; /* core.data_ms, and the same by the wall clock */
    struct ppn_protection_status shown;
    struct node_sender_snapshots snapshots;
    struct ppn_streak snapshot_failures;
    struct node_sender_sync sync;
    struct node_sender_timeline timeline;

    uint64_t routine_round; /* the last round that was a routine one */
    struct node_routine_sender routine;
    struct vm_increment_round *round;
    struct node_pull *pull;
    struct replica_point base, offered; /* points of this round; `offered` is zero without data */
    struct node_tunnel *tunnel;         /* the tunnel on which the target fetches a stream */
    struct node_tunnel *expected;       /* the tunnel that the target may open next */
    bool resync, has_pack;
    bool partial; /* the target had only slices when this round began */
    uint64_t offered_bytes;
    int64_t offered_ms;
    struct task_estimate estimate; /* of an initial replication */
};

#define NODE_SENDER_KEY "replica/" /* followed by the VM's id, in the table `meta` */

/* `row` is what was stored, or has only the epoch. Returns NULL if memory runs out. */
struct node_sender *node_sender_new(const struct node_flows *flows, const struct ppn_request_id *vm,
                                    const struct wire_replica_row *row);
/* With `forget`, the stored row and the VM's bitmaps are deleted too. */
void node_sender_free(struct node_sender *sender, bool forget);

/* Schedules the core's pending work, which then runs before the loop sleeps. */
void node_sender_wake(struct node_sender *sender);
/* Begins a round now because the VM has changed, and publishes the replica's time when it ends. */
void node_sender_update_now(struct node_sender *sender);
/* Calls node_sender_update_now if a user has changed the record since the last call. */
void node_sender_check_record(struct node_sender *sender, const struct vm_record *record);
/* See node_replicas_replace_unfit. */
bool node_sender_replace_unfit(struct node_sender *sender, const struct ppn_vm_info *info,
                               enum ppn_cause cause);
/* Sets the fields `replica_*` and `sync_*`. */
void node_sender_describe(const struct node_sender *sender, struct ppn_protection_status *status);
