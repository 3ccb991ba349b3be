// SPDX-License-Identifier: ISC
#pragma once

/* Encodes the replication messages, and the row that a source stores
 * (docs/internals/replicas.md). */

#include "lib/base/slice.h"
#include "lib/model/vm.h"
#include "vm/replica/core/replica_source.h"
#include "vm/replica/core/replica_timeline.h"

enum { WIRE_REPLICA_VM_MAX = 8 * 1024, WIRE_REPLICA_MAX = 10 * 1024, WIRE_REPLICA_ROW_MAX = 1024 };

enum { WIRE_REPLICA_SNAPSHOTS_MAX = 256, WIRE_REPLICA_ENTRY_MAX = 2048 };
enum { WIRE_REPLICA_TIMELINE_MAX = 1024 };

/* One side's state of the snapshots (services/replica/sender_snapshots.h). The slices are borrowed. */
struct wire_replica_snapshots {
    struct ppn_slice ids; /* the snapshots that the sending node has, oldest first */
    /* the request that the target makes, or that the source serves; or zeros */
    struct ppn_request_id request;
    /* from the target: where the slice begins; from the source: where it ends, or 0 */
    uint64_t block;
    /* From the source: its lineage (sender_snapshots.h). From the target: the lineage or the
     * snapshot from which its table started. Zeros mean unknown. */
    struct ppn_request_id origin;
    /* Only the source sends these. The last three are valid if `slice` is not zeros. */
    uint8_t key_id[PPN_KEY_ID_SIZE];
    struct ppn_request_id slice;
    uint32_t firmware;      /* a bit for each kind of firmware state that is offered with it */
    struct ppn_slice entry; /* a list of snapshots that contains only this one (vm_snapshots.h) */
    /* Only the target sends these. */
    struct ppn_request_id snapshot;
    bool settled; /* the target has nothing to do */
    char problem[PPN_REASON_MAX + 1];
};

struct wire_replica {
    struct ppn_request_id vm;
    bool is_order;
    bool routine; /* not encoded: the message is sent in a batch (services/replica/routine.h) */
    bool has_snapshots; /* the message has only `snapshots`, and no order or state */
    struct wire_replica_snapshots snapshots;
    struct replica_order order;
    struct replica_state state;
    char name[PPN_NAME_MAX + 1];      /* the VM's name, in an unsolicited state; may be "" */
    struct replica_timeline timeline; /* from the source, in orders and with its snapshots */
    /* Only in ASK. */
    struct ppn_slice listed; /* a list that contains only this VM (pool/wire/vm.h); borrowed */
    uint64_t image_bytes;
    uint64_t write_log; /* if not 0, the target must open the tunnel of this write log */
    /* Only in UPDATE. */
    bool resync; /* the increment was made from the target's table of checksums */
    bool has_pack;
};

enum ppn_error wire_replica_encode(const struct wire_replica *message,
                                   struct ppn_writer *writer) PPN_CHECK;
/* Returns UNSUPPORTED if the message has an order or an answer that only a newer version knows. */
enum ppn_error wire_replica_decode(struct ppn_slice bytes, struct wire_replica *message) PPN_CHECK;

/* Encodes the timeline file in the VM's folder. */
enum ppn_error wire_replica_timeline_encode(const struct replica_timeline *timeline,
                                            struct ppn_writer *writer) PPN_CHECK;
enum ppn_error wire_replica_timeline_decode(struct ppn_slice bytes,
                                            struct replica_timeline *timeline) PPN_CHECK;

struct wire_replica_row {
    uint64_t epoch;
    uint32_t peer_count;
    struct ppn_node_id peers[REPLICA_PEERS_MAX];
    struct ppn_node_id target, good; /* zeros mean no member */
    int64_t data_unix_ms;
    bool removed; /* a user removed the VM */
};

enum ppn_error wire_replica_row_encode(const struct wire_replica_row *row,
                                       struct ppn_writer *writer) PPN_CHECK;
enum ppn_error wire_replica_row_decode(struct ppn_slice bytes,
                                       struct wire_replica_row *row) PPN_CHECK;
