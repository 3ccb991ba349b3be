// SPDX-License-Identifier: ISC
#pragma once

/* Decides what a relay does with each packet. A pure core; src/wg/relay/main.c has the sockets.
 *
 * A relay forwards WireGuard packets between members that cannot reach each other. It cannot
 * decrypt the packets.
 *
 * Each member has a mailbox: a UDP port of the relay. To reach member Y, member X sends to Y's
 * mailbox. First X binds there: an authenticated packet tells the relay from which address X sends
 * to Y. Y does the same at X's mailbox. The relay then forwards X's packets to Y's address, and
 * sends them from X's mailbox. So Y sees X at one fixed endpoint.
 *
 * The relay also carries the VPN for phones and PCs: see relay_vpn.h.
 *
 * All other packets are dropped and counted. For each packet that comes in, at most one packet of
 * the same size goes out.
 *
 * A router lets a packet in only if it comes from the address that its machine sent to. A relay can
 * have several addresses, so each bind remembers which one it was made at.
 *
 * The tables have fixed sizes, and each member has a fixed share of the binds. So no member can use
 * up the relay for the others. A mailbox whose owner has no bind can be given to somebody else. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/error.h"
#include "lib/model/facts.h"
#include "lib/base/limits.h"
#include "lib/base/time.h"

enum {
    RELAY_MAILBOXES_MAX = 1024,
    RELAY_MAILBOXES_DEFAULT = 256, /* each is a UDP port to open in the firewall */
    RELAY_BINDS_MAX = 65536,       /* enough for all pairs of RELAY_MAILBOXES_DEFAULT members */
    RELAY_LIFETIME_S = 45,         /* of a bind; members renew it after a third of this time */
    RELAY_KEY_SIZE = 32,
    RELAY_BURST_MIN = 256 * 1024 /* a full bucket is enough for a whole batch of the kernel */
};

#define RELAY_NONE UINT32_MAX

_Static_assert(RELAY_BINDS_MAX / RELAY_MAILBOXES_MAX >= 64,
               "each member can bind to enough others");
_Static_assert(RELAY_MAILBOXES_DEFAULT *RELAY_MAILBOXES_DEFAULT <= RELAY_BINDS_MAX,
               "with the default, every member can be bound to every other");

/* A member that may use the relay: its tag (pool/wire/path.h) and the key that its packets to the relay
 * are authenticated with. The core keeps the key for its shell and computes nothing with it. */
struct relay_member {
    uint64_t tag;
    uint8_t key[RELAY_KEY_SIZE];
    bool trusted; /* it may serve the VPN */
};

struct relay_config {
    uint32_t mailbox_count; /* 1..RELAY_MAILBOXES_MAX */
    uint64_t rate_bytes_s;  /* limit for each member; 0: none */
    uint64_t first_counter; /* wire_path_counter at the start; lower ones are STALE */
};

enum relay_request_kind { RELAY_PING, RELAY_BIND, RELAY_MAILBOX };

/* A request whose MAC was made with the member's key. */
struct relay_request {
    enum relay_request_kind kind;
    uint32_t member;  /* index: relay_find */
    uint32_t mailbox; /* the port where it arrived; RELAY_NONE: the relay's own port */
    uint64_t counter;
    uint64_t node;              /* BIND, MAILBOX: tag */
    struct ppn_endpoint source; /* where it came from */
    uint8_t own[16];            /* the relay's address that it was sent to; zeros: unknown */
    uint8_t mac1_key[RELAY_KEY_SIZE]; /* BIND for the VPN */
};

enum relay_answer_kind {
    RELAY_SILENT, /* no answer: the request was wrong */
    RELAY_PONG,
    RELAY_BOUND,
    RELAY_MAILBOX_IS, /* mailbox RELAY_NONE: none is free */
    RELAY_STALE,
    RELAY_VPN_REFUSED /* the member is not trusted, or another one serves the VPN */
};

struct relay_answer {
    enum relay_answer_kind kind;
    uint32_t mailbox; /* BOUND, MAILBOX_IS */
    uint64_t counter; /* STALE: the highest seen */
};

enum relay_event_kind {
    RELAY_EVENT_MEMBERS, /* the complete list; others lose their mailbox and binds */
    RELAY_EVENT_REQUEST, /* answered by the update */
    RELAY_EVENT_TICK
};

/* Arrays are borrowed for the call. */
struct relay_event {
    enum relay_event_kind kind;
    union {
        struct {
            uint32_t count;                  /* more than PPN_MEMBERS_MAX: TOO_BIG */
            const struct relay_member *list; /* in ascending order of tag */
        } members;
        struct relay_request request;
    };
};

/* Why a packet was forwarded or not. */
enum relay_verdict {
    RELAY_FORWARD,
    RELAY_DROP_SHAPE,   /* not a WireGuard message; counted by relay_drop */
    RELAY_DROP_UNBOUND, /* the sender is not bound at this mailbox */
    RELAY_DROP_PEER,    /* the receiver is not bound to the sender */
    RELAY_DROP_RATE,    /* above the member's rate */
    RELAY_DROP_SEND,    /* the system refused it; counted by relay_drop */
    RELAY_DROP_FORGED,  /* a path packet without a member's key, or a wrong mac1 */
    RELAY_DROP_STALE,   /* a request with an old counter */
    RELAY_VERDICTS
};

struct relay_route {
    uint32_t mailbox;       /* send from its port */
    struct ppn_endpoint to; /* to this address */
    uint8_t own[16];        /* and from this address of the relay */
    uint32_t member;        /* who sent it */
};

struct relay_count {
    uint64_t packets, bytes;
};

struct relay_stats {
    struct relay_count count[RELAY_VERDICTS]; /* bytes are those of UDP payloads */
    uint32_t members, mailboxes, binds;       /* now */
};

struct relay;

/* Allocates all memory that it will ever need. NULL: out of memory. `seed` is for the hash tables;
 * it must be unpredictable in the product. */
struct relay *relay_new(const struct relay_config *config, struct ppn_instant now, uint64_t seed);
void relay_free(struct relay *relay);

/* Writes all of *answer; it is SILENT for other events than REQUEST. TOO_BIG; INVALID (tags not
 * ascending, so perhaps two members with one tag): nothing changed. */
enum ppn_error relay_step(struct relay *relay, struct ppn_instant now,
                          const struct relay_event *event, struct relay_answer *answer) PPN_CHECK;

/* When a TICK is due: the end of the oldest bind. */
struct ppn_instant relay_deadline(const struct relay *relay);

/* Decides about `packets` packets, `bytes` bytes in total, that came from `source` to a mailbox.
 * *route is set when the verdict is FORWARD. */
enum relay_verdict relay_forward(struct relay *relay, struct ppn_instant now, uint32_t mailbox,
                                 const struct ppn_endpoint *source, uint32_t packets,
                                 uint64_t bytes, struct relay_route *route);

/* Counts packets that the shell dropped. */
void relay_drop(struct relay *relay, enum relay_verdict why, uint32_t packets, uint64_t bytes);

/* The index of a member, RELAY_NONE for an unknown tag. Valid until the next MEMBERS. */
uint32_t relay_find(const struct relay *relay, uint64_t tag);
const uint8_t *relay_member_key(const struct relay *relay, uint32_t member);
uint64_t relay_member_tag(const struct relay *relay, uint32_t member);

/* The packets of a member that were forwarded, and those that were over its rate. */
void relay_member_counts(const struct relay *relay, uint32_t member, struct relay_count *forwarded,
                         struct relay_count *over_rate);
/* All indices of members are below this limit. For an unused index, relay_member_tag returns 0. */
uint32_t relay_member_limit(const struct relay *relay);

void relay_stats(const struct relay *relay, struct relay_stats *stats);
