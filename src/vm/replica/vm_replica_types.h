// SPDX-License-Identifier: ISC
#pragma once

/* The types and limits that all files of this folder share with their callers. vm_replica.h has the
 * states and the invariants. */

#include "vm/arrival/vm_arrival.h"
#include "vm/disk/vm_snapshots.h"

enum {
    VM_REPLICAS_MAX = 512,
    VM_REPLICA_STEPS_MAX = 8,
    VM_REPLICA_BLOCK_BITS = 16, /* of the table of checksums (vm_checksums.h) */
    VM_REPLICA_TIME_WRITE_S =
        24 * 3600,          /* services/replica/target_times.h stores the time more often */
    VM_REPLICA_STAT_S = 10, /* between checks of the files' sizes and times */
    VM_REPLICA_SCRUB_S = 7 * 24 * 3600, /* a scrub compares all checksums this often */
    /* a start runs a full scrub if the last one is this old */
    VM_REPLICA_OVERDUE_S = 3 * VM_REPLICA_SCRUB_S,
    /* otherwise a start compares checksums for this long */
    VM_REPLICA_CHECK_MS = 2000
};

struct vm_replicas;
struct vm_replica;

struct vm_replicas_config {
    struct vm_host *host; /* vm_moves_open must have been called */
    /* Called when a replica becomes damaged or good without a request, or removes itself. May be
     * NULL. */
    void (*changed)(void *context, const struct ppn_request_id *id);
    /* Called when a base image fails its hash and cannot be opened, while a source that has it is
     * sending an increment. Remove the useless image and fetch it again. May be NULL. */
    void (*image_ruined)(void *context, const struct ppn_hash *image);
    void *context;
};

enum vm_replica_state {
    VM_REPLICA_EMPTY,
    VM_REPLICA_GOOD,
    VM_REPLICA_DAMAGED,
    VM_REPLICA_UNREADABLE, /* only its id is known */
    VM_REPLICA_NEWER,      /* only the id is known, because a newer PPN wrote it */
    VM_REPLICA_PARTIAL
};

/* Where the data comes from, and how old it is. */
struct vm_replica_origin {
    struct ppn_node_id source;
    uint64_t epoch;
    struct ppn_request_id point; /* random */
    int64_t data_unix_ms;        /* by this machine's clock; it may be too early, never too late */
    uint64_t branch, generation; /* on the source's timeline (replica_timeline.h); 0 if unknown */
};

enum vm_replica_apply_kind {
    VM_REPLICA_APPLY_FULL,    /* everything above the base image; it replaces the replica */
    VM_REPLICA_APPLY_CHANGES, /* the changes since the point `from` */
    VM_REPLICA_APPLY_RESYNC   /* what differs from the checksums offered at `from` */
};

struct vm_replica_increment {
    enum vm_replica_apply_kind kind;
    struct ppn_request_id from;
    struct vm_replica_origin origin; /* the replica's origin once this is applied */
    /* For a stream: the replica's `filled_bytes` that it was made for, and where it ended. */
    uint64_t from_filled_bytes, filled_bytes;
    bool has_disk; /* a qcow2 file of the disk's size; a backing file that it names is ignored */
    bool has_pack; /* FULL needs both the disk and the pack */
    /* the file may contain snapshots, because it is this machine's old disk of the VM */
    bool has_snapshots;
    bool is_seed;          /* with FULL: see vm_replica_seed.h */
    bool defers_checksums; /* with FULL: the data is not read now, but by a scrub that follows */
    bool has_checksums;    /* ppn-stream has listed those of the fresh part (vm_stream_job.h) */
    bool has_tail;         /* it has also appended that part to the disk (vm_replica_append.h) */
    bool keeps_recovery_point; /* with RESYNC: see vm_replica_recovery.h */
    /* Lets the caller refuse the record in a pack. If NULL, any valid record of this VM passes. */
    enum ppn_error (*admit)(void *context, const struct vm_record *record,
                            struct ppn_failure *failure);
};

struct vm_promotion {
    struct ppn_balloon_status balloon; /* for vm_arrival_set_balloon */
    bool kvm;
    enum ppn_isolation isolation;
};

/* ---- snapshots (vm_replica_snapshots.h) ---- */

/* Files in the replica's folder. Every file that belongs to snapshots has this prefix. */
#define VM_REPLICA_SNAPSHOT_PREFIX "snapshot"
#define VM_REPLICA_SNAPSHOT_TABLE  "snapshot.sums"
#define VM_REPLICA_SNAPSHOT_SLICE  "snapshot.slice"

struct vm_snapshot_ids {
    uint32_t count;
    struct ppn_request_id all[VM_SNAPSHOTS_MAX]; /* the oldest first */
};

struct vm_arriving_snapshot {
    struct ppn_request_id id; /* zeros if no snapshot is arriving */
    struct ppn_request_id temporary;
    uint64_t next_block; /* the snapshot has the source's content below this block */
    /* the snapshot from which it started, or the source's lineage at that time */
    struct ppn_request_id origin;
};

struct vm_replica_snapshot_update {
    struct vm_snapshot_ids wanted; /* the VM's snapshots; all others are deleted */
    struct ppn_request_id
        lineage; /* the source's lineage (services/replica/sender_snapshots.h), or zeros */
    /* Whether VM_REPLICA_SNAPSHOT_SLICE is the next slice of the arriving snapshot. It must follow
     * an update that succeeded. The firmware state must be in the folder before the last one. */
    bool has_slice;
    struct vm_snapshot snapshot;
    uint64_t next_block; /* where the slice ends; 0 for the last slice */
};
