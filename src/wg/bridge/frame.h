// SPDX-License-Identifier: ISC
#pragma once

/* Sends datagrams through a byte stream, for networks that block UDP. A bridge is one TLS
 * connection from a node to a relay's machine. It carries the node's WireGuard and path packets
 * unchanged, and cannot decrypt them.
 *
 * A frame is a size, a port and a datagram. Size (1 to BRIDGE_DATAGRAM_MAX) and port have 16 bits
 * each, big-endian. The port is the UDP port on the relay's machine that the datagram goes to or
 * comes from. Two numbers below 1024 have another meaning:
 *  - BRIDGE_PORT_WIREGUARD: the WireGuard port of the relay's node, whatever its number is.
 *  - BRIDGE_PORT_LINK: the other end of the bridge. The datagram is the version. The node sends it
 *    first, and again when it hears nothing for long. The relay's end sends it back. So both know
 *    that the other end is a bridge and that it is alive.
 *
 * A wrong size or version ends the connection. If the connection is slower than the datagrams, new
 * datagrams are dropped, as a router with a full queue does. The queue has extra room for path
 * packets and handshakes. */

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/slice.h"
#include "lib/base/time.h"

enum {
    BRIDGE_VERSION = 1,
    BRIDGE_HEADER = 4,
    BRIDGE_DATAGRAM_MAX = 1472, /* fits an Ethernet packet with IPv4 and UDP headers */
    BRIDGE_FRAME_MAX = BRIDGE_HEADER + BRIDGE_DATAGRAM_MAX,
    BRIDGE_PORT_WIREGUARD = 0,
    BRIDGE_PORT_LINK = 1,
    BRIDGE_PORT_MIN = 1024, /* lowest port of a relay */
    BRIDGE_QUEUE_MAX = 64 * 1024,
    BRIDGE_QUEUE_URGENT = 16 * 1024 /* additional room for all but WireGuard's data */
};

struct bridge_frame {
    uint16_t port;
    struct ppn_slice datagram;
};

/* False: the datagram is empty or too long, and nothing is written. *writer must have the room. */
bool bridge_frame_put(struct ppn_writer *writer, uint16_t port, struct ppn_slice datagram);

/* Whether this datagram fits into a queue that holds `queued` bytes. */
bool bridge_frame_fits(size_t queued, struct ppn_slice datagram);

/* Puts frames together that arrive in pieces. Zero at the start. */
struct bridge_reader {
    size_t size;
    uint8_t bytes[BRIDGE_FRAME_MAX];
};

enum bridge_read { BRIDGE_READ_MORE, BRIDGE_READ_FRAME, BRIDGE_READ_BAD };

/* Takes the next frame from the front of *input, or takes all of *input if the frame is not
 * complete. The frame is valid until the next call, as long as *input's bytes are. */
enum bridge_read bridge_reader_next(struct bridge_reader *reader, struct ppn_slice *input,
                                    struct bridge_frame *frame);

/* Finds out whether the other end is alive. Used by the end that connected. */
enum {
    BRIDGE_QUIET_MS = 10000,  /* ask after this time without a frame */
    BRIDGE_DOUBT_MS = 2000,   /* the same while datagrams are sent */
    BRIDGE_PATIENCE_MS = 4000 /* no answer within this time: DEAD */
};

struct bridge_alive {
    struct ppn_instant heard_at, sent_at, asked_at;
    bool sent, asked; /* since the last frame arrived */
};

enum bridge_alive_verdict { BRIDGE_ALIVE, BRIDGE_ASK, BRIDGE_DEAD };

void bridge_alive_heard(struct bridge_alive *alive, struct ppn_instant now);
void bridge_alive_sent(struct bridge_alive *alive, struct ppn_instant now);
/* Call it about once a second. After ASK the caller must send the version. */
enum bridge_alive_verdict bridge_alive_tick(struct bridge_alive *alive, struct ppn_instant now);
