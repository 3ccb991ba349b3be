// SPDX-License-Identifier: ISC
#pragma once

/* Messages inside the join channel, one per record: [major, kind, fields...].
 *
 *   joiner -> seed   REQUEST (first), KEEPALIVE, DONE (last)
 *   admin  -> seed   ADMIN (first), DATA..., DONE (last)
 *   seed -> joiner   STATUS (whenever it changes, and first), LOG_BATCH..., PEER_HINTS...,
 *                    KEEPALIVE, DONE (last)
 *
 * A joiner whose request waits keeps the channel open; either side sends KEEPALIVE every
 * WIRE_JOIN_KEEPALIVE_MS and closes when nothing came for three times as long. After STATUS
 * admitted the seed sends the log in batches and then hints, then DONE. The joiner trusts none of
 * it before the log verifies: the fold decides whether it is admitted, not STATUS. A member that
 * cannot reach the mesh sends the same request and is admitted at once.
 *
 * A client that has proved an admin key may send ADMIN instead of REQUEST. After STATUS admitted,
 * DATA messages carry the node's HTTP API in both directions. docs/internals/PROTOCOL.md lists the
 * allowed requests.
 *
 * A machine whose disk is locked sends STATE_KEY instead. It gets STATUS or DATA, and then DONE. */

#include "lib/model/facts.h"
#include "lib/base/id.h"
#include "lib/base/name.h"
#include "lib/base/slice.h"
#include "pool/wire/peer.h"

enum {
    WIRE_JOIN_MAJOR = 1,
    WIRE_JOIN_REQUEST_BYTES_MAX = 4096, /* admission's join request, opaque here */
    WIRE_JOIN_REASON_MAX = 255,
    WIRE_JOIN_HINTS_MAX = 64, /* in one message; several may follow each other */
    WIRE_JOIN_MESSAGE_MAX = 64 * 1024,
    WIRE_JOIN_DATA_MAX = 8 * 1024,
    WIRE_JOIN_KEEPALIVE_MS = 15000
};

enum wire_join_kind {
    WIRE_JOIN_REQUEST = 1,
    WIRE_JOIN_STATUS = 2,
    WIRE_JOIN_LOG_BATCH = 3,
    WIRE_JOIN_PEER_HINTS = 4,
    WIRE_JOIN_KEEPALIVE = 5,
    WIRE_JOIN_DONE = 6,
    WIRE_JOIN_ADMIN = 7,
    WIRE_JOIN_DATA = 8,
    WIRE_JOIN_STATE_KEY = 9
};

enum wire_join_state { WIRE_JOIN_PENDING, WIRE_JOIN_DENIED, WIRE_JOIN_ADMITTED };

struct wire_join_status {
    enum wire_join_state state;
    char network_name[PPN_NAME_MAX + 1]; /* ADMITTED: for people; else "" */
    uint32_t position;                   /* PENDING: 1 is next; 0 unknown */
    enum ppn_error error;                /* DENIED: the error code */
    struct ppn_slice reason;             /* DENIED: the reason as printable text */
    char action[PPN_NAME_MAX + 1];       /* DENIED: the name of the step in that text, or "" */
};

/* Where a member was last seen, so that the joiner's WireGuard can reach it. Keys come from the
 * log, never from here. */
struct wire_join_hint {
    struct ppn_node_id node;
    uint32_t endpoint_count;
    struct ppn_endpoint endpoints[PPN_ENDPOINTS_MAX];
};

struct wire_join_message {
    enum wire_join_kind kind;
    union {
        struct ppn_slice request; /* pool/admission/request.h */
        struct wire_join_status status;
        struct ppn_slice batch; /* pool/wire/log.h */
        struct ppn_slice hints; /* wire_join_hints_* */
        struct ppn_slice data;  /* DATA, STATE_KEY */
    };
};

/* Slices are borrowed. The encoder asserts that the message is within the limits. */
enum ppn_error wire_join_encode(const struct wire_join_message *message,
                                struct ppn_writer *writer) PPN_CHECK;
enum ppn_error wire_join_decode(struct ppn_slice bytes,
                                struct wire_join_message *message) PPN_CHECK;

/* The payload of PEER_HINTS; at most WIRE_JOIN_HINTS_MAX, WIRE_JOIN_HINTS_BYTES_MAX bytes. */
enum { WIRE_JOIN_HINTS_BYTES_MAX = 16 * 1024 };
enum ppn_error wire_join_hints_encode(const struct wire_join_hint *hints, uint32_t count,
                                      struct ppn_writer *writer) PPN_CHECK;
enum ppn_error wire_join_hints_decode(struct ppn_slice bytes, struct wire_join_hint *hints,
                                      uint32_t capacity, uint32_t *count) PPN_CHECK;
