// SPDX-License-Identifier: ISC
#pragma once

/* What is known of a replica: its file state.json (docs/internals/replicas.md). Pure. */

#include "vm/replica/vm_replica.h"

enum { VM_REPLICA_FACTS_VERSION = 1, VM_REPLICA_FACTS_MAX = 4096 };

/* What remains to be done with the files next.* for the other facts to be true. */
enum vm_journal {
    VM_JOURNAL_NONE,
    VM_JOURNAL_PACK,    /* rename next.pack, if it is there; the others do that too */
    VM_JOURNAL_COMMIT,  /* commit next.qcow2 and merge next.sums */
    VM_JOURNAL_SHRINK,  /* the same, but the disk becomes smaller */
    VM_JOURNAL_REPLACE, /* rename next.qcow2, and make the table from next.sums */
};

struct vm_replica_facts {
    struct vm_replica_origin origin;
    char name[PPN_NAME_MAX + 1];
    struct ppn_hash image_hash, pack_hash;
    uint64_t disk_bytes;
    enum vm_journal journal;
    uint8_t stamp[8];         /* a hash of the sizes and times of its files and its base image */
    int64_t scrubbed_unix_ms; /* 0: not since somebody else changed a file */
    uint64_t scrub_block;     /* how far the next scrub has come */
    char damage[PPN_REASON_MAX + 1]; /* printable ASCII; "": none */
    bool sums_given_up;              /* the table is no longer that of a state of the VM */
    bool promoting;                  /* an arrival of this VM is this replica's */
};

/* The caller frees it. NULL: out of memory. */
char *vm_replica_facts_text(const struct ppn_request_id *id, const struct vm_replica_facts *facts);
/* VERSION: a newer PPN wrote it. INVALID: it is damaged, or of another VM. */
enum ppn_error vm_replica_facts_parse(struct ppn_slice text, const struct ppn_request_id *id,
                                      struct vm_replica_facts *facts) PPN_CHECK;
