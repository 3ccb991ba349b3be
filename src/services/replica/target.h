// SPDX-License-Identifier: ISC
#pragma once

/* A target receives one replica on this node. It is the shell around vm/replica/core/replica_target.h:
 * it fetches increments, and has vm/replica/vm_replica.h apply them. */

#include "lib/base/retry.h"
#include "lib/model/vm.h"
#include "services/replica/routine.h"
#include "services/replica/target_log.h"
#include "services/replica/target_recovery.h"
#include "services/replica/target_snapshots.h"
#include "vm/replica/core/replica_target.h"
#include "vm/stream/vm_stream_job.h"

struct vm_replicas;

struct node_target {
    const struct node_flows *flows;
    struct vm_replicas *store;
    struct node_target *next;
    struct ppn_request_id vm;
    struct replica_target core;
    bool gone;                       /* the files are deleted, so targets.c frees this */
    char damage[PPN_REASON_MAX + 1]; /* kept for the history until it is repaired */

    /* From the last ASK that was admitted, or else from the files. */
    struct ppn_node_id source;
    uint64_t epoch, round;
    struct node_routine_target routine;
    uint64_t routine_round; /* the last round whose ASK was abbreviated */
    char name[PPN_NAME_MAX + 1];
    struct ppn_hash image_hash;
    struct ppn_cd cds[PPN_CDS];
    uint64_t image_bytes, disk_bytes;
    uint64_t file_bytes;             /* the result of ppn_vm_image_bytes */
    uint8_t key_id[PPN_KEY_ID_SIZE]; /* zeros if the VM is not encrypted, or there was no ASK */
    uint64_t owner_epoch;     /* the VM's epoch when this target last reported to the owner */
    struct ppn_node_id owner; /* that owner; it changes without an epoch if a machine is replaced */
    uint64_t owner_boot;      /* identifies the run of that owner's daemon */

    void (*const *steps)(struct node_target *target);
    struct node_pull *pull;
    bool fetching;
    bool state_saved;      /* for a DROP; a user who removes that recovery point gets no new one */
    bool resync, has_pack; /* these belong to core.order */
    struct replica_generation generation; /* this also belongs to core.order */

    /* While a stream is received, one of the next three fields is active. */
    struct node_tunnel *tunnel;
    struct vm_stream_job receiver;
    struct os_timer redial;
    struct vm_stream_result received;
    bool appends;        /* the stream's new range goes into the replica's tail */
    int64_t progress_ms; /* when the stream last made progress */

    struct node_target_snapshots snapshots;
    struct node_target_log log;
    struct node_target_recovery recovery;
    struct vm_seeding *seeding;     /* creates the replica from the VM's old disk in the trash */
    bool seeded;                    /* seeding has been tried */
    bool pinning;                   /* see target_rewind.h */
    struct ppn_failure pin_failure; /* why the last attempt to pin failed */

    /* What a restart would know about the replica (target_times.h). */
    struct ppn_request_id stored_point;
    int64_t stored_unix_ms;

    struct ppn_streak drop_failures;
    struct ppn_failure drop_failure; /* the last failure */

    struct os_closure settled;
    void (*reserved)(void *context);
    void *reserved_context;
};

/* The replica must be in the store already. Returns NULL if memory runs out. */
struct node_target *node_target_new(const struct node_flows *flows, struct vm_replicas *store,
                                    const struct ppn_request_id *vm);
void node_target_free(struct node_target *target);

/* Reads the point from the store again. */
void node_target_refresh(struct node_target *target);
/* Carries out an order of the VM's owner, and answers it. */
void node_target_order(struct node_target *target, const struct ppn_node_id *from,
                       const struct wire_replica *message);
/* See replica_target_invalidate_ticket. */
void node_target_invalidate_ticket(struct node_target *target);
/* Whether vm_replica_trash_points must run before PPN drops the replica. */
bool node_target_keeps_points(const struct node_target *target);
/* Returns why the replica cannot be deleted, once that has been failing for a while, or else
 * NULL. */
const char *node_target_undeletable(const struct node_target *target);
/* Deletes the replica's files. No work may be in progress. */
enum ppn_error node_target_drop(struct node_target *target, const char *why,
                                struct ppn_failure *failure) PPN_CHECK;
