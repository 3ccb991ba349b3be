// SPDX-License-Identifier: ISC
#pragma once

/* What sources and targets share for the snapshots of a replica (sender_snapshots.h). */

#include "services/replica/replica_link.h"
#include "vm/replica/vm_replica_snapshots.h"

enum {
    NODE_SNAPSHOT_SLICE_BYTES = 64 * 1024 * 1024, /* the data in one slice */
    /* the slice's file, including the tables of the largest disk */
    NODE_SNAPSHOT_FILE_MAX = 4 * NODE_SNAPSHOT_SLICE_BYTES
};

/* The files of a slice are numbered: first the kinds of firmware state, and then
 * NODE_SNAPSHOT_SLICE. */
enum node_snapshot_file { NODE_SNAPSHOT_SLICE = VM_FIRMWARE_STATES, NODE_SNAPSHOT_TABLE };
/* `id` is the slice's id, or the request's id if the file is the table. */
struct ppn_hash node_snapshot_key(const struct ppn_request_id *id, uint32_t file);

/* These convert the ids to and from their form in a message. Reading fails if there are too
 * many. */
struct ppn_slice node_snapshot_ids_bytes(const struct vm_snapshot_ids *ids);
bool node_snapshot_ids_read(struct ppn_slice bytes, struct vm_snapshot_ids *ids);

/* The consecutive failures of one side. Zeros mean that there are none. */
struct node_snapshot_trouble {
    uint32_t count;
    int64_t retry_ms;
    char text[PPN_REASON_MAX + 1];
};
void node_snapshot_trouble_note(struct node_snapshot_trouble *trouble,
                                const struct node_flows *flows, const char *vm,
                                const struct ppn_failure *failure);
