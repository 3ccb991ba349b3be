// SPDX-License-Identifier: ISC
#pragma once

/* The structs that only src/vm/replica uses. `facts` is changed in memory first, and
 * vm_replica_step_save then stores it. */

#include "lib/base/retry.h"
#include "vm/increment/vm_checksums.h"
#include "vm/replica/vm_replica_job.h"
#include "vm/scrub/vm_scrub_pace.h"
#include "vm/stream/vm_stream_job.h"
#include "vm/write_log/store/log_store.h"

/* What a caller has asked for. */
struct vm_replica_request {
    vm_script_step *const *steps;
    struct vm_replica_increment increment;
    struct vm_promotion promotion;
    struct vm_replica_snapshot_update update;
    struct ppn_request_id recovery_point; /* the point that the request creates or removes */
    bool from_log;                        /* the request replays the write log */
    bool pins;                            /* see vm_replica_pin.h */
    bool urgent;                          /* the request interrupts a scrub */
    vm_done_fn *done;                     /* NULL if the caller has detached */
    void *context;
};

/* What is at fault if the current step fails for a reason other than space, memory or time. */
enum vm_blame {
    VM_BLAME_NOTHING,
    VM_BLAME_INCREMENT,
    VM_BLAME_IMAGE,       /* the increment's base image differs from its hash */
    VM_BLAME_REPLICA,     /* the replica is damaged */
    VM_BLAME_NO_CHECKSUMS /* the replica is too damaged for a resync */
};

struct vm_replica_log_state {
    struct vm_helper *receiver, *reader; /* at most one of them runs */
    /* the receiver's callback; NULL if the caller has detached */
    vm_done_fn *done;
    void *context;
    bool exists;
    uint64_t bytes; /* the size that vm_replica_work_read_stamp last saw */
    bool answered;  /* `answer` describes the file, for `point` */
    struct ppn_request_id point;
    struct log_store_answer answer;
};

struct vm_replica {
    struct vm_replicas *replicas;
    struct vm_script script;
    struct vm_scope scope;
    struct vm_replica_request requests[VM_REPLICA_STEPS_MAX]; /* the oldest first */
    uint32_t request_count;
    bool serving; /* the running script serves the first request, and is not maintenance */
    bool removed; /* the replica is hidden, and will be freed soon */

    enum vm_replica_state known; /* never DAMAGED or PARTIAL: see vm_replica_state */
    struct vm_replica_facts facts;
    struct vm_replica_redo_state redo;
    bool unsaved;
    bool thin;             /* only its data and some headroom are reserved */
    int64_t saved_unix_ms; /* the time of the data in state.json */
    struct vm_record record;
    bool has_record;
    struct ppn_hash wanted_image; /* reserved by vm_replica_open, as are the next two */
    struct ppn_cd wanted_cds[PPN_CDS];
    uint64_t wanted_bytes;
    uint64_t seed_bytes; /* the part of wanted_bytes that an old disk is about to provide */
    uint64_t data_bytes; /* the data of a thin disk, as its source has announced it */

    uint64_t used_bytes, journal_bytes;     /* as last read by vm_replica_work_read_stamp */
    struct vm_replica_disk_version version; /* likewise */
    struct ppn_disk_figures space;          /* likewise */
    struct vm_snapshot_ids snapshots;       /* likewise */
    struct vm_trash_links trash;            /* likewise */
    bool shared, is_vm;
    bool suspect;            /* a scrub is due at once, even if the replica is damaged */
    bool scrub_wanted;       /* the source has requested one more slice */
    int64_t damaged_unix_ms; /* when this daemon last found damage */
    /* the replica is damaged, and the table describes the disk's real content */
    bool offered;
    bool told_damaged; /* whether it was damaged at the last call of the hook `changed` */
    bool distrusted;   /* another program has changed its disk since that hook was called */
    bool appending;    /* a stream may be using the tail */
    bool placing;      /* a callback from the arrival is pending */
    struct ppn_instant checked_until, sampled_until, retry_at;
    struct ppn_instant rescrub_at;     /* when facts.replayed starts a scrub */
    char holdup[PPN_FAILURE_TEXT_MAX]; /* why the journal is not finished */
    struct ppn_streak maintenance_failures;
    struct ppn_failure maintenance_failure; /* the most recent failure */
    struct vm_replica_log_state log;

    /* The state of the running script. */
    enum vm_blame blame;
    bool fresh_journal; /* this script wrote the journal, so no crash or failure has followed it */
    bool uses_redo_log; /* its increment is small, and next.* are not synced */
    bool surveying;     /* the script computes the checksums that a damaged disk really has */
    bool base_differs;  /* the base image does not match its hash */
    /* the value for `facts` once the snapshot's table is written */
    struct vm_arriving_snapshot arriving;
    struct vm_checksums *checksums;
    struct vm_checksums_result hashed;
    struct vm_scrub_slice slice;
    struct vm_replica_job *received;
    struct vm_stream_job linker;
    struct vm_stream_tail tail; /* the one that is being linked */
};

struct vm_replicas {
    struct vm_replicas_config config;
    char root[VM_PATH_MAX + 1];
    struct os_timer maintenance, sweep;
    uint32_t count, next_maintained;
    struct vm_replica *all[VM_REPLICAS_MAX];
    const struct vm_replica *scrubbing; /* only one replica is scrubbed at a time */
    struct vm_shredding *shredding;
    bool surplus; /* there are folders beyond VM_REPLICAS_MAX, which are left alone */
};

static inline enum vm_replica_state vm_replica_state(const struct vm_replica *replica)
{
    if (replica->known != VM_REPLICA_GOOD)
        return replica->known;
    if (replica->facts.damage[0])
        return VM_REPLICA_DAMAGED;
    return replica->facts.filled_bytes > 0 ? VM_REPLICA_PARTIAL : VM_REPLICA_GOOD;
}
