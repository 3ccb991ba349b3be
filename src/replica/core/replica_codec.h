// SPDX-License-Identifier: ISC
#pragma once

/* The replica messages, and the row that a source stores (docs/internals/replicas.md). */

#include "base/slice.h"
#include "replica/core/replica_source.h"

enum { WIRE_REPLICA_VM_MAX = 8 * 1024, WIRE_REPLICA_MAX = 10 * 1024, WIRE_REPLICA_ROW_MAX = 1024 };

struct wire_replica {
    struct ppn_request_id vm;
    bool is_order;
    struct replica_order order;
    struct replica_state state;
    /* Only in ASK. */
    struct ppn_slice listed; /* a list of this VM alone (wire/vm.h); borrowed */
    uint64_t image_bytes;
    /* Only in UPDATE. */
    bool resync; /* the increment was made from the holder's table of checksums */
    bool has_pack;
    bool stream; /* it is a stream, made for the holder's `filled_bytes` */
};

enum ppn_error wire_replica_encode(const struct wire_replica *message,
                                   struct ppn_writer *writer) PPN_CHECK;
/* UNSUPPORTED: an order or an answer of a newer version. */
enum ppn_error wire_replica_decode(struct ppn_slice bytes, struct wire_replica *message) PPN_CHECK;

struct wire_replica_row {
    uint64_t epoch;
    uint32_t peer_count;
    struct ppn_node_id peers[REPLICA_PEERS_MAX];
    struct ppn_node_id holder, good; /* zeros: nobody */
    int64_t data_unix_ms;
    bool removed; /* a person removed the VM */
};

enum ppn_error wire_replica_row_encode(const struct wire_replica_row *row,
                                       struct ppn_writer *writer) PPN_CHECK;
enum ppn_error wire_replica_row_decode(struct ppn_slice bytes,
                                       struct wire_replica_row *row) PPN_CHECK;
