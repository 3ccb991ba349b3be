// SPDX-License-Identifier: ISC
#pragma once

/* A remote call to the API of another member, which sees this node as the caller. Surveys, backups
 * and live events build on it. The one exception is remote.h, which forwards the requests of local
 * clients.
 *
 * A call has at most one open request. It ends without an answer if the member is silent for too
 * long, the connection is lost, or the answer is too large or not JSON. */

#include <jansson.h>

#include "node/peers/peers.h"

struct node_flows;

/* The caller embeds this struct, zeroed, and sets the fields of the first group. All callbacks come
 * from the loop. */
struct node_rpc {
    const struct node_flows *flows;
    struct ppn_node_id member;
    uint32_t timeout_s; /* how long the member may stay silent */
    size_t answer_max;  /* most bytes in the answer, or in each line of a stream */
    void *context;
    /* Called once for each request that was sent, and may free the call. `answer` is NULL if no
     * answer arrived, and at the end of a stream. `failure` is set if the answer is an error. */
    void (*answered)(void *context, json_t *answer, const struct ppn_failure *failure);
    /* If set, the answer is a stream with one JSON value per line. This callback must not close the
     * call. */
    void (*line)(void *context, const json_t *value);
    /* Sends the next request of a caller that polls; see node_rpc_repeat. */
    void (*ask)(void *context);

    struct node_exchange exchange;
    struct os_timer timer;
    char *text;
    size_t size;
    uint32_t taken; /* bytes of a stream whose credit was not given back yet */
};

/* Cancels the open request, if any, and sends this one. `body` may be NULL. Returns false if
 * nothing was sent; `answered` is then not called. */
bool node_rpc_send(struct node_rpc *call, enum wire_api_method method, const char *path,
                   const char *query, const json_t *body);
bool node_rpc_is_open(const struct node_rpc *call);
/* Calls `ask` after this delay, instead of any time that was set before. */
void node_rpc_repeat(struct node_rpc *call, struct ppn_duration delay);
/* Allows a stream to send more. Between two of these calls, it can send at most one window
 * (pool/wire/peer.h). */
void node_rpc_give_credit(struct node_rpc *call);
/* Cancels the request and the repetition, without a callback. It may be called twice. */
void node_rpc_close(struct node_rpc *call);
/* Like node_rpc_close, but the member still handles the request. */
void node_rpc_detach(struct node_rpc *call);
