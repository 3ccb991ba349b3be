// SPDX-License-Identifier: ISC
#pragma once

/* The table of machines that wait to be admitted. Each join request is sent to all members, so
 * any member can show it, and the one with the admin key can decide. A row stays as long as the
 * machine repeats its request. */

#include <stdbool.h>
#include <stdint.h>

#include "admission/request.h"
#include "base/facts.h"
#include "base/slice.h"
#include "base/time.h"
#include "wire/peer.h"

struct node_joins;
struct node_peers;
struct node_pool;
struct node_time;

enum {
    NODE_JOINS_MAX = 256,
    NODE_JOINS_PER_MEMBER_MAX = 128, /* of these, told by one member (or knocking here) */
    NODE_JOIN_REPEAT_S = 15,         /* how often a waiting request is told again */
    NODE_JOIN_EXPIRY_S = 50          /* forgotten when not told again */
};

struct node_join {
    struct admission_request request;
    struct ppn_endpoint from;
    struct ppn_node_id told_by;
    int64_t asked_unix_ms;
    struct ppn_instant expires;
};

struct node_joins_hooks {
    void *context;
    /* A request came; ended: it was decided, or is told no more. */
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

/* A request that knocked here (its signature was checked): shown, and told to the other members. */
void node_joins_knock(struct node_joins *joins, const struct admission_request *request,
                      struct ppn_slice bytes, const struct ppn_endpoint *from);
/* Another member's word that somebody knocked there. An error: it is malformed, and was not told by
 * an honest one. */
enum ppn_error node_joins_told(struct node_joins *joins, const struct ppn_node_id *by,
                               const struct wire_peer_frame *frame) PPN_CHECK;

/* The log changed: requests that it decides are removed. Those told no more go within 5 s. */
void node_joins_sweep(struct node_joins *joins);

uint32_t node_joins_count(const struct node_joins *joins);
/* NULL beyond the end; ordered by time of asking. */
const struct node_join *node_joins_at(struct node_joins *joins, uint32_t index);
