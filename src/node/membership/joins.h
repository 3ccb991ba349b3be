// SPDX-License-Identifier: ISC
#pragma once

/* The table of machines that wait to be admitted. Each join request is sent to all members, so
 * any member can show it, and the one with the admin key can decide. A row stays as long as the
 * machine repeats its request. */

#include <stdbool.h>
#include <stdint.h>

#include "pool/admission/request.h"
#include "lib/model/facts.h"
#include "lib/base/slice.h"
#include "lib/base/time.h"
#include "pool/wire/peer.h"

struct node_joins;
struct node_peers;
struct node_pool;
struct node_time;

enum {
    NODE_JOINS_MAX = 256,
    NODE_JOINS_PER_MEMBER_MAX = 128, /* requests that came through one member, or this node */
    NODE_JOIN_REPEAT_S = 15,         /* how often a waiting request is repeated */
    NODE_JOIN_EXPIRY_S = 50          /* a request that is not repeated in this time is removed */
};

struct node_join {
    struct admission_request request;
    struct ppn_endpoint from;
    struct ppn_node_id told_by;
    int64_t asked_unix_ms;
    struct ppn_instant expires;
    /* It asks from outside the office, and has no earlier permissions to keep. */
    bool outside;
};

struct node_joins_hooks {
    void *context;
    /* A request was added. With `ended`, it was removed: it was decided or has expired. */
    void (*changed)(void *context, const struct node_join *join, bool ended);
};

struct node_joins_config {
    const struct node_pool *pool;
    struct node_peers *peers;
    struct node_time *time;
    struct node_joins_hooks hooks;
};

/* NULL: out of memory. */
struct node_joins *node_joins_open(const struct node_joins_config *config);
/* NULL is allowed. */
void node_joins_close(struct node_joins *joins);

/* Adds a request that a joiner sent to this node, and forwards it to the other members. The caller
 * has checked its signature. */
void node_joins_knock(struct node_joins *joins, const struct admission_request *request,
                      struct ppn_slice bytes, const struct ppn_endpoint *from);
/* Adds a request that another member forwarded. An error means that the request is invalid; an
 * honest member never forwards such a request. */
enum ppn_error node_joins_told(struct node_joins *joins, const struct ppn_node_id *by,
                               const struct wire_peer_frame *frame) PPN_CHECK;

/* Removes decided and expired requests. Call it when the log has changed; a timer also calls it
 * every 5 s. */
void node_joins_sweep(struct node_joins *joins);

uint32_t node_joins_count(const struct node_joins *joins);
/* The requests in the order in which they came; NULL after the last one. */
const struct node_join *node_joins_at(struct node_joins *joins, uint32_t index);
