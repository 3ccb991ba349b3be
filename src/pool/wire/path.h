// SPDX-License-Identifier: ISC
#pragma once

/* Path packets. Nodes and relays use them to find out which paths work. They are sent outside the
 * mesh, from the same UDP port as WireGuard. The layout is fixed and big-endian, see
 * docs/internals/paths.md.
 *
 * A path packet is authenticated but not secret. It proves one thing: a member with the pair's key
 * is at the address that the packet came from, or was there earlier (see the counter).
 *
 * An answer has WIRE_PATH_SIZE_MIN bytes and a request at least as many, so nobody can use a node
 * to send more to a victim than he sends himself. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/error.h"
#include "lib/model/facts.h"
#include "lib/base/id.h"
#include "lib/base/slice.h"
#include "lib/base/time.h"

enum {
    WIRE_PATH_MAGIC = 0xd5, /* differs from WireGuard's first byte, which is 1..4 */
    WIRE_PATH_VERSION = 1,
    WIRE_PATH_HEADER_SIZE = 36,
    WIRE_PATH_MAC_SIZE = 16,
    WIRE_PATH_KEY_SIZE = 32,
    WIRE_PATH_SIZE_MIN = 80,  /* every kind fits; shorter packets are refused */
    WIRE_PATH_SIZE_VPN = 92, /* except a BIND for the VPN, which needs this size */
    WIRE_PATH_SIZE_MAX = 8972 /* UDP payload for an MTU of 9000 */
};

/* A tag names the sender or recipient of a packet. It is the first 8 bytes, as a number, of
 * BLAKE2b-256("ppn-path-tag-1" || network || node id). In the largest network, the probability that
 * two members have the same tag is 2^-37. Their packets would then be confused, and the MAC check
 * would fail. */
uint64_t wire_path_tag(const struct ppn_hash *network, const struct ppn_node_id *node);

/* In a BIND: the sender wants to serve the VPN (wg/relay/relay_vpn.h). */
#define WIRE_PATH_VPN_TAG UINT64_MAX

struct wire_path_key {
    uint8_t bytes[WIRE_PATH_KEY_SIZE];
};

/* The key of two nodes, the same for both: BLAKE2b-256 keyed by X25519 of the two identity keys
 * (Ed25519 turned to Curve25519, RFC 7748 section 4.1) over "ppn-path-1" || network || lower id ||
 * higher id. INVALID: `peer` is not a valid public key. */
enum ppn_error wire_path_key(const struct ppn_hash *network, const uint8_t secret_key[static 64],
                             const struct ppn_node_id *self, const struct ppn_node_id *peer,
                             struct wire_path_key *key) PPN_CHECK;

/* The key for packets to and from the ports of a relay: BLAKE2b-256 over "ppn-relay-1", keyed by
 * the pair key with the relay's node. The relay process gets only this derived key, so it cannot
 * answer in the name of any node. */
void wire_path_relay_key(const struct wire_path_key *pair, struct wire_path_key *key);

enum wire_path_kind {
    WIRE_PATH_PING = 1,
    WIRE_PATH_PONG = 2,       /* answers PING */
    WIRE_PATH_BIND = 3,       /* to a mailbox: I send to its owner from this address */
    WIRE_PATH_BOUND = 4,      /* answers BIND */
    WIRE_PATH_MAILBOX = 5,    /* to any port of a relay: asks for that node's mailbox */
    WIRE_PATH_MAILBOX_IS = 6, /* answers MAILBOX, and a BIND sent to the wrong mailbox */
    WIRE_PATH_STALE = 7,      /* answers a request whose counter is too low */
    WIRE_PATH_KIND_MAX = WIRE_PATH_STALE
};

/* An answer repeats the nonce of its request, and counts only once. The counter is checked for
 * requests only. */
struct wire_path_packet {
    enum wire_path_kind kind;
    uint64_t sender, recipient; /* tags */
    uint64_t counter;           /* of this sender towards this recipient, strictly rising */
    uint64_t nonce;             /* random in a request, echoed by its answer */
    uint16_t size;              /* of the datagram; encoding pads with zeros up to it */
    union {
        struct {
            struct ppn_endpoint observed; /* where the PING came from */
            uint16_t size;                /* of the PING as it arrived */
            uint8_t missed;               /* the sender's last pings that got no answer */
        } pong;
        struct {
            uint64_t node; /* tag of the mailbox's owner */
            uint8_t mac1_key[WIRE_PATH_KEY_SIZE]; /* only in a BIND for the VPN */
        } bind, mailbox;
        struct {
            uint16_t port;                /* the mailbox */
            uint16_t lifetime_s;          /* the bind ends after this time */
            struct ppn_endpoint observed; /* where the BIND came from */
        } bound;
        struct {
            uint16_t port; /* 0: the relay has no mailbox for that node now */
        } mailbox_is;
        struct {
            uint64_t counter; /* the next request must have a higher counter */
        } stale;
    };
};

/* The first counter after a start: the wall clock in microseconds, so it is above all counters of
 * earlier starts. If the clock was set back, one STALE answer corrects the counter. */
static inline uint64_t wire_path_counter(struct ppn_wall now)
{
    return now.unix_ms > 0 ? (uint64_t)now.unix_ms * 1000 : 1;
}

static inline bool wire_path_is_request(enum wire_path_kind kind)
{
    return kind == WIRE_PATH_PING || kind == WIRE_PATH_BIND || kind == WIRE_PATH_MAILBOX;
}

/* Reads the tags, so that the caller can choose the key. It does not check the MAC. False: this is
 * not a path packet of this version. */
bool wire_path_peek(struct ppn_slice datagram, uint64_t *sender, uint64_t *recipient);

/* INVALID: a size out of bounds, an answer longer than WIRE_PATH_SIZE_MIN; NO_SPACE. */
enum ppn_error wire_path_encode(const struct wire_path_packet *packet,
                                const struct wire_path_key *key,
                                struct ppn_writer *writer) PPN_CHECK;

/* SIGNATURE: not made with this key. INVALID, VERSION, TOO_BIG: wrong format (kinds that this
 * version does not know, flags or padding that are not zero). */
enum ppn_error wire_path_decode(struct ppn_slice datagram, const struct wire_path_key *key,
                                struct wire_path_packet *packet) PPN_CHECK;

/* Probe request: a datagram inside the mesh. It asks a member to probe the sender's endpoints now,
 * because the sender does the same. The source address names the sender. moved: its addresses
 * changed. */
enum { WIRE_PATH_PROBE_REQUEST_SIZE = 4 };

void wire_path_probe_request_encode(bool moved, uint8_t bytes[static WIRE_PATH_PROBE_REQUEST_SIZE]);
/* INVALID: this is not a probe request of this version. */
enum ppn_error wire_path_probe_request_decode(struct ppn_slice datagram, bool *moved) PPN_CHECK;
