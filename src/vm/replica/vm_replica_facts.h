// SPDX-License-Identifier: ISC
#pragma once

/* Reads and writes state.json, the stored state of a replica (docs/internals/replicas.md). Pure. */

#include "vm/core/vm_recovery_point.h"
#include "vm/replica/vm_replica_types.h"

/* Version 1, which 0.3.0 can read, is written whenever it can express the state. */
enum { VM_REPLICA_FACTS_VERSION = 2, VM_REPLICA_FACTS_MAX = 4096 };

/* The work that remains to be done with the files next.* before the rest of state.json is true. */
enum vm_journal {
    VM_JOURNAL_NONE,
    VM_JOURNAL_PACK,    /* rename next.pack, if it is there; the kinds below do that too */
    VM_JOURNAL_COMMIT,  /* commit next.qcow2 and merge next.sums */
    VM_JOURNAL_SHRINK,  /* the same, but the disk becomes smaller */
    VM_JOURNAL_REPLACE, /* rename next.qcow2, and make the table from next.sums */
    /* use no next.* file, but repair the reference counts, and restore the active state if a snapshot
     * has it (vm_replica_snapshots.h, vm_replica_append.h) */
    VM_JOURNAL_SNAPSHOTS
};

struct vm_replica_facts {
    struct vm_replica_origin origin;
    char name[PPN_NAME_MAX + 1];
    struct ppn_hash image_hash, pack_hash;
    uint64_t disk_bytes;
    /* how far the slices of a first increment reach; 0 once it is complete */
    uint64_t filled_bytes;
    uint64_t tail_offset; /* unless 0, disk.qcow2 has a tail from here on (vm_replica_append.h) */
    enum vm_journal journal;
    uint8_t stamp[8];         /* a hash of the sizes and times of its files and its base image */
    int64_t scrubbed_unix_ms; /* 0 if no full scrub has run since another program changed a file */
    uint64_t scrub_block;     /* where the scrub continues */
    char damage[PPN_REASON_MAX + 1]; /* printable ASCII; empty if there is no damage */
    bool checksums_given_up; /* the table describes the damaged disk, so a match proves nothing */
    bool checksums_missing;  /* the table is incomplete, and the next scrub fills it */
    bool replayed;           /* a journal was repeated, and no scrub has finished since */
    bool promoting;          /* the VM's arrival on this machine was made from this replica */
    bool has_snapshots;      /* the disk may contain snapshots */
    uint32_t trash_links;    /* entries of the trash that shared the disk at the last pruning */
    struct vm_arriving_snapshot arriving;
    struct vm_recovery_points points;
};

/* Returns the text of state.json, which the caller frees, or NULL if memory runs out. */
char *vm_replica_facts_text(const struct ppn_request_id *id, const struct vm_replica_facts *facts);
/* Fails with VERSION if a newer PPN wrote the text, and with INVALID if it is damaged or belongs to
 * another VM. */
enum ppn_error vm_replica_facts_parse(struct ppn_slice text, const struct ppn_request_id *id,
                                      struct vm_replica_facts *facts) PPN_CHECK;
