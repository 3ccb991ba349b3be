// SPDX-License-Identifier: ISC
#pragma once

/* Carries the messages of moves between members. */

#include "node/peers/peers.h"
#include "node/pool/flows.h"
#include "services/move/core/move_codec.h"

#define NODE_MOVE_KIND "move"

/* Sends an order or a status. It may be lost. */
void node_move_send(const struct node_flows *flows, const struct ppn_node_id *to,
                    const struct wire_move *message);

/* Receives either the answer, or a failure of the connection or of the other member. */
typedef void node_move_answer_fn(void *context, const struct wire_move *answer,
                                 const struct ppn_failure *failure);

/* One question to another member. The caller embeds it, zeroed. */
struct node_move_call {
    struct node_exchange exchange;
    char name[PPN_NAME_MAX + 1];
    node_move_answer_fn *done;
    void *context;
};

/* Set `done` and `context` first. After an error `done` is not called. */
enum ppn_error node_move_call(const struct node_flows *flows, struct node_move_call *call,
                              const struct ppn_node_id *to, const struct wire_move *question,
                              struct ppn_duration timeout, struct ppn_failure *failure) PPN_CHECK;
void node_move_call_cancel(struct node_move_call *call);

/* Sends `failure` if it is set, or else `answer`, and ends the stream. */
void node_move_reply(struct node_exchange *exchange, const struct wire_move *answer,
                     const struct ppn_failure *failure);

/* Whether this move's target has since moved the VM to another node, which proves that it received
 * the VM completely. Any other later record may come from a forced takeover of an older disk. */
bool node_move_was_moved_on(const struct node_pool *pool, const struct ppn_ownership_record *move);

/* The files and streams of a move. A transfer's key is made from one of these and the layer. */
enum node_move_key { NODE_MOVE_LAYER, NODE_MOVE_PACK, NODE_MOVE_MIRROR, NODE_MOVE_MEMORY };
struct ppn_hash node_move_key(enum node_move_key what, const struct ppn_request_id *move,
                              uint32_t layer);

/* The two connections of a live switch. The caller embeds it, zeroed. */
struct node_move_tunnels {
    struct node_move_tunnel {
        struct node_move_tunnels *both;
        struct node_tunnel *tunnel;
        int fd;
    } mirror, memory;
    bool settled; /* `ready` was called */
    struct ppn_failure failure;
    void (*ready)(void *context); /* both tunnels are open, or `failure` is set */
    void *context;
};

/* Set `ready` and `context` first. The source opens the connections. After an error `ready` is not
 * called. */
enum ppn_error node_move_tunnels_open(const struct node_flows *flows,
                                      struct node_move_tunnels *tunnels,
                                      const struct ppn_ownership_record *move, uint32_t layer,
                                      struct ppn_failure *failure) PPN_CHECK;
/* After `ready`, duplicates both sockets for QEMU, or returns why the tunnels failed. */
enum ppn_error node_move_tunnels_take(const struct node_move_tunnels *tunnels, int *mirror_fd,
                                      int *memory_fd, struct ppn_failure *failure) PPN_CHECK;
void node_move_tunnels_close(struct node_move_tunnels *tunnels);
