// SPDX-License-Identifier: ISC
#pragma once

/* Shared by peers.c, link.c and exchange.c. peers.c dials, accepts and delivers frames. link.c
 * handles one connection, on which both members prove their identity before other frames pass.
 * exchange.c handles one stream of a connection. */

#include "node/peers/peers.h"
#include "node/peers/refusals.h"
#include "node/pool/pool.h"
#include "lib/os/os_stream.h"

struct node_link {
    struct node_peers *peers;
    struct os_frames *frames; /* NULL once the connection ended */
    struct ppn_node_id peer;
    bool dialled;
    bool greeted; /* its HELLO came */
    bool proven;  /* its PROOF came and was valid */
    bool taken;   /* node_link_take */
    bool ordered; /* node_link_in_order */
    uint8_t nonce[WIRE_NONCE_SIZE], peer_nonce[WIRE_NONCE_SIZE];
    uint64_t peer_boot; /* from its HELLO */
    struct ppn_instant prove_by;
    struct ppn_instant answer_by; /* deadline after a restart of the peer; PPN_NEVER: it answered */
    uint8_t *held; /* frames that wait until it is proven: 4 bytes of length, then the frame */
    size_t held_size;
    uint32_t epoch; /* the peer's epoch when it was dialled; 0: unknown */
    uint32_t next_stream;
    uint32_t last_peer_stream;
    struct ppn_instant ping_at; /* while streams are open */
    uint32_t exchange_count;
    struct node_exchange *exchanges[NODE_EXCHANGES_MAX];
    struct node_link *next;
};

struct node_peers {
    const struct node_pool *pool;
    struct node_peers_hooks hooks;
    struct os_listener *listener;
    struct os_timer sweep;
    struct node_link *links;
    uint32_t link_count;
    bool up;
    struct node_refusals refusals;
    uint8_t scratch[PPN_FRAME_MAX + WIRE_FRAME_PREFIX];
};

/* HELLO of this side, with a new nonce. */
enum ppn_error node_link_greet(struct node_link *link) PPN_CHECK;
/* Handle the peer's HELLO and PROOF. On an error, close the connection with the returned text. */
enum ppn_error node_link_hello(struct node_link *link, const struct wire_hello *hello,
                               const char **why) PPN_CHECK;
enum ppn_error node_link_prove(struct node_link *link, const uint8_t proof[static WIRE_PROOF_SIZE],
                               const char **why) PPN_CHECK;

/* FULL: the link has NODE_EXCHANGES_MAX. */
enum ppn_error node_exchange_attach(struct node_link *link, struct node_exchange *exchange,
                                    uint32_t stream, struct ppn_duration patience) PPN_CHECK;
/* NULL: that stream is not open. */
struct node_exchange *node_exchange_find(struct node_link *link, uint32_t stream);
void node_exchange_deliver(struct node_exchange *exchange, const struct wire_peer_frame *frame);
/* Takes the exchange off its link and tells its owner, who may open new ones meanwhile. With PPN_OK
 * and no text the owner is not told. */
void node_exchange_end(struct node_exchange *exchange, enum ppn_error reason, const char *text);
