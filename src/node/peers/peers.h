// SPDX-License-Identifier: ISC
#pragma once

/* TCP connections to other members inside the mesh. They carry the frames of pool/wire/peer.h. WireGuard
 * guarantees that the source address belongs to the machine. A signature on each connection proves
 * that the sender is ppn-node and not another program there.
 *
 * A node sends requests on connections that it dialled, and answers on connections that it
 * accepted. An idle connection is closed after a while. Other flows interpret the frames. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/error.h"
#include "lib/base/id.h"
#include "lib/base/time.h"
#include "lib/os/os_frames.h"
#include "lib/os/os_loop.h"
#include "pool/wire/peer.h"

struct node_pool;
struct node_peers;
struct node_link;

enum {
    NODE_LINKS_MAX = 1024,       /* connections, both directions together */
    NODE_LINKS_PER_PEER_MAX = 4, /* accepted from one member */
    NODE_LINKS_UNPROVEN_MAX = 8, /* more from its address that have no proof yet */
    NODE_PROVE_S = 15,           /* for the proof, connecting included */
    NODE_ANSWER_S = 5,           /* for a frame from a peer that started again */
    NODE_EXCHANGES_MAX = 64,     /* open streams of one connection */
    NODE_LINK_IDLE_S = 90,
    NODE_DIAL_TIMEOUT_S = 7 /* WireGuard repeats a lost handshake after 5 s (REKEY_TIMEOUT) */
};

/* One stream; its owner embeds this struct. Zero means "not open". It ends once, with on_end or
 * with node_exchange_close. No callback comes after that. */
struct node_exchange {
    void *context;
    /* A frame of this stream. May close the exchange. */
    void (*on_frame)(void *context, const struct wire_peer_frame *frame);
    /* The peer closed the stream, the connection was lost, or the time was up. */
    void (*on_end)(void *context, enum ppn_error reason, const char *text);
    /* The connection's queue has room again; may be NULL. */
    void (*on_drain)(void *context);
    struct node_link *link;
    uint32_t stream;
    struct ppn_instant deadline;
    struct ppn_duration patience;
    /* Of the text with which the stream is closed: set it before node_exchange_close, and read it in
     * on_end. */
    struct ppn_packed_advice advice;
};

/* The context must stay valid until node_peers_free. */
struct node_peers_hooks {
    void *context;
    /* A frame that opens a stream or belongs to the connection. Returns UNSUPPORTED for an unknown
     * kind. Any other error means that the frame is malformed, and ends the connection. */
    enum ppn_error (*frame)(void *context, struct node_link *link,
                            const struct wire_peer_frame *frame);
    /* Whether packets reach the member. If not, a failed connection says nothing about its firewall.
     * May be NULL. */
    bool (*reaches)(void *context, const struct ppn_node_id *member);
    /* A connection is proven, and no other frame of it has been handled yet. `boot` identifies the
     * current run of the member's daemon. May be NULL. */
    void (*proven)(void *context, const struct ppn_node_id *member, uint64_t boot);
};

/* NULL: out of memory. It connects to nobody before node_peers_listen. */
struct node_peers *node_peers_new(const struct node_pool *pool,
                                  const struct node_peers_hooks *hooks);
/* Call it when the mesh exists. Listens on the mesh address, even if the interface does not have it
 * yet. EXISTS: the port is in use. */
enum ppn_error node_peers_listen(struct node_peers *peers, struct ppn_failure *failure) PPN_CHECK;
/* Ends all connections. It may listen again. */
void node_peers_shut(struct node_peers *peers);
void node_peers_free(struct node_peers *peers);
/* Whether it listens. */
bool node_peers_up(const struct node_peers *peers);

/* Sends a frame of the connection (stream 0) to a member, dialling if necessary. UNREACHABLE for a
 * node that is not a member, and while there is no mesh; FULL when the queue to it is full.
 * Delivery is not promised: the flows retry. */
enum ppn_error node_peers_send(struct node_peers *peers, const struct ppn_node_id *to,
                               const struct wire_peer_frame *frame) PPN_CHECK;

/* Tells the present epoch of a member (it rises with each start). A connection from before its
 * restart is dead, but TCP may notice that only minutes later. A working connection may also be
 * older than this news. So each connection gets a ping, and carries nothing new until the peer
 * answers. */
void node_peers_epoch(struct node_peers *peers, const struct ppn_node_id *peer, uint32_t epoch);

/* The same for a peer that has not answered for long. After an outage TCP repeats so rarely that a
 * new connection is faster. */
void node_peers_doubt(struct node_peers *peers, const struct ppn_node_id *peer);

/* Answers on the connection that a frame came over (stream as in the frame). */
enum ppn_error node_link_send(struct node_link *link,
                              const struct wire_peer_frame *frame) PPN_CHECK;
const struct ppn_node_id *node_link_peer(const struct node_link *link);
/* Call it from the `frame` hook for frames that must not arrive after later ones. Returns false if
 * such a frame has come over a newer connection from that member. After an outage, TCP can deliver
 * the frames of an abandoned connection many seconds after those of its replacement. */
bool node_link_in_order(struct node_link *link);
/* From the `frame` hook only: gives the socket away, and the link ends when the hook returns. -1:
 * this node dialled it, it has carried streams, or no descriptor is left. */
int node_link_take(struct node_link *link);

/* Opens a stream to a member with its first frame (the stream number is filled in). The exchange's
 * callbacks are set by the caller before. patience: longest silence before on_end(TIMEOUT); 0:
 * none. */
enum ppn_error node_exchange_open(struct node_peers *peers, const struct ppn_node_id *to,
                                  struct node_exchange *exchange, struct ppn_duration patience,
                                  struct wire_peer_frame *first) PPN_CHECK;

/* Takes over a stream that the peer opened on `link` with `frame`. */
enum ppn_error node_exchange_accept(struct node_link *link, const struct wire_peer_frame *frame,
                                    struct node_exchange *exchange,
                                    struct ppn_duration patience) PPN_CHECK;

bool node_exchange_is_open(const struct node_exchange *exchange);
enum ppn_error node_exchange_send(struct node_exchange *exchange,
                                  struct wire_peer_frame *frame) PPN_CHECK;
bool node_exchange_congested(const struct node_exchange *exchange);
/* Ends our side and forgets the stream. tell: send CLOSE with the reason (not for a stream whose
 * last answer was given). Does nothing when it is not open. */
void node_exchange_close(struct node_exchange *exchange, bool tell, enum ppn_error reason,
                         const char *text);

/* Whether the member is alive but refuses connections (refusals.h). */
bool node_peers_refused(const struct node_peers *peers, const struct ppn_node_id *id);

/* Ends every connection to a member, at once: it was revoked or left. */
void node_peers_drop(struct node_peers *peers, const struct ppn_node_id *peer);
