// SPDX-License-Identifier: ISC
#pragma once

/* The packets and items that gossip cores exchange, in decoded form. src/pool/wire turns a packet into
 * one datagram of at most PPN_DATAGRAM_MAX bytes and back. An item is opaque there: it is stored,
 * forwarded and verified exactly as received.
 *
 * Packets are not signed, because their mesh address tells who sent them. Items are signed by their
 * author, because other members pass them on. */

#include <stdint.h>

#include "lib/base/id.h"
#include "lib/base/limits.h"
#include "lib/base/slice.h"

enum gossip_packet_kind {
    GOSSIP_PING = 1, /* asks for an ACK */
    GOSSIP_ACK,      /* answers the PING with the same probe number */
    GOSSIP_CHECK,    /* the indirect probe: asks a helper to probe `subject` */
    GOSSIP_CHECKED,  /* the helper's answer: `outcome` */
    GOSSIP_NEWS,     /* items only */
    GOSSIP_DIGEST,   /* anti-entropy: one digest for each bucket of members */
    GOSSIP_RANGE,    /* anti-entropy: the version numbers of members first..last */
    GOSSIP_WANT,     /* anti-entropy: asks for these items */
    GOSSIP_PACKET_KIND_END
};

/* In a CHECKED packet. */
enum gossip_outcome {
    GOSSIP_OUTCOME_REACHED = 1, /* the subject answered the helper */
    GOSSIP_OUTCOME_PENDING,     /* no answer yet, but the helper is alive (Lifeguard's nack) */
    GOSSIP_OUTCOME_FAILED,      /* no answer; the helper's signed report is among the items */
    GOSSIP_OUTCOME_REFUSED,     /* its machine refused: ppn-node does not listen there */
    GOSSIP_OUTCOME_END
};

/* The first byte of an item. */
enum gossip_item_kind {
    GOSSIP_ITEM_LIFE = 1, /* by the member: it is alive or leaves, with epoch and incarnation */
    GOSSIP_ITEM_PROFILE,  /* by the member: its profile */
    GOSSIP_ITEM_LOAD,     /* by the member: its load */
    GOSSIP_ITEM_REPORT,   /* by an observer: the result of its probes */
    GOSSIP_ITEM_KIND_END
};

enum {
    GOSSIP_SIGNATURE_SIZE = 64,
    GOSSIP_PROFILE_BODY_MAX = 640,
    GOSSIP_LOAD_BODY_MAX = 96,

    /* Every item: kind u8, version u8, author's tag u64, epoch u32, sequence u32, then its own
     * part, then the signature. Integers are big-endian. */
    GOSSIP_ITEM_HEADER_SIZE = 18,
    GOSSIP_LIFE_SIZE = GOSSIP_ITEM_HEADER_SIZE + 1 + GOSSIP_SIGNATURE_SIZE,
    GOSSIP_REPORT_SIZE = GOSSIP_ITEM_HEADER_SIZE + 18 + GOSSIP_SIGNATURE_SIZE,
    GOSSIP_LOAD_SIZE_MAX = GOSSIP_ITEM_HEADER_SIZE + GOSSIP_LOAD_BODY_MAX + GOSSIP_SIGNATURE_SIZE,
    GOSSIP_PROFILE_SIZE_MAX =
        GOSSIP_ITEM_HEADER_SIZE + GOSSIP_PROFILE_BODY_MAX + GOSSIP_SIGNATURE_SIZE,
    GOSSIP_ITEM_SIZE_MAX = GOSSIP_PROFILE_SIZE_MAX,

    GOSSIP_ITEMS_MAX = 14, /* more of the smallest item, LIFE, do not fit into a datagram */
    GOSSIP_BUCKETS = 64,
    GOSSIP_ROWS_MAX = 36,
    GOSSIP_WANTS_MAX = 64,

    /* Upper bounds of the encoded sizes. The core uses them to fill packets, and src/pool/wire never
     * exceeds them. */
    GOSSIP_ENCODED_HEADER_MAX = 48, /* a packet without items and parts */
    GOSSIP_ENCODED_ITEM_OVERHEAD = 3,
    GOSSIP_ENCODED_CHECK_MAX = 24, /* subject, epoch, incarnation, outcome */
    GOSSIP_ENCODED_BUCKET_MAX = 5,
    GOSSIP_ENCODED_ROW_MAX = 31,
    GOSSIP_ENCODED_RANGE_MAX = 20, /* first and last of a RANGE */
    GOSSIP_ENCODED_WANT_MAX = 11
};

_Static_assert(GOSSIP_ENCODED_HEADER_MAX +
                       GOSSIP_ITEMS_MAX * (GOSSIP_LIFE_SIZE + GOSSIP_ENCODED_ITEM_OVERHEAD) >
                   PPN_DATAGRAM_MAX,
               "more items than GOSSIP_ITEMS_MAX never fit");
_Static_assert(GOSSIP_ENCODED_HEADER_MAX + GOSSIP_ITEM_SIZE_MAX + GOSSIP_ENCODED_ITEM_OVERHEAD <=
                   PPN_DATAGRAM_MAX,
               "every item fits a datagram");
_Static_assert(GOSSIP_ENCODED_HEADER_MAX + GOSSIP_BUCKETS * GOSSIP_ENCODED_BUCKET_MAX <=
                   PPN_DATAGRAM_MAX,
               "all buckets fit a datagram");
_Static_assert(GOSSIP_ENCODED_HEADER_MAX + GOSSIP_ENCODED_RANGE_MAX +
                       GOSSIP_ROWS_MAX * GOSSIP_ENCODED_ROW_MAX <=
                   PPN_DATAGRAM_MAX,
               "a full range fits a datagram");
_Static_assert(GOSSIP_ENCODED_HEADER_MAX + GOSSIP_WANTS_MAX * GOSSIP_ENCODED_WANT_MAX <=
                   PPN_DATAGRAM_MAX,
               "a full want list fits a datagram");

/* The first eight bytes of a node id. Two members never share a tag: the second one is refused.
 * Signatures cover the whole id. */
typedef uint64_t gossip_tag;

/* The version numbers that a node holds of one member. Sequences belong to `epoch`; 0: none. */
struct gossip_row {
    gossip_tag tag;
    uint32_t epoch;
    uint32_t incarnation;
    uint32_t profile_sequence;
    uint32_t load_sequence;
    uint8_t standing; /* enum gossip_standing, plus GOSSIP_ROW_LOST */
};

enum gossip_standing {
    GOSSIP_STANDING_NONE,
    GOSSIP_STANDING_ALIVE,
    GOSSIP_STANDING_LEFT,
    GOSSIP_STANDING_UNHEARD /* in rows only: it was alive, but not heard of since the start */
};
enum { GOSSIP_ROW_LOST = 4, GOSSIP_ROW_STANDING_END = 8 };

/* One bit for each item kind in gossip_want.kinds. */
enum {
    GOSSIP_WANT_LIFE = 1 << GOSSIP_ITEM_LIFE,
    GOSSIP_WANT_PROFILE = 1 << GOSSIP_ITEM_PROFILE,
    GOSSIP_WANT_LOAD = 1 << GOSSIP_ITEM_LOAD,
    GOSSIP_WANT_REPORT = 1 << GOSSIP_ITEM_REPORT
};

struct gossip_want {
    gossip_tag tag;
    uint8_t kinds;
};

/* `kind` tells which part of `of` is in use:
 *
 *     CHECK, CHECKED   check
 *     DIGEST           digest
 *     RANGE            range
 *     WANT             want
 *     the others       none
 *
 * Any packet may carry items. A decoder sets every field and checks that counts and enums are in
 * range. The core checks the rest. */
struct gossip_packet {
    enum gossip_packet_kind kind;
    uint32_t probe;       /* pairs PING with ACK and CHECK with CHECKED; else 0 */
    uint64_t view_digest; /* of the sender's view without loads */
    uint64_t load_digest; /* of the loads in the sender's view */
    uint8_t health;       /* Lifeguard's local health of the sender; 0: healthy */
    uint32_t item_count;
    struct ppn_slice items[GOSSIP_ITEMS_MAX]; /* whole items, signature included; borrowed */
    union {
        struct {
            gossip_tag subject;
            uint32_t epoch, incarnation; /* of the subject, in the sender's view */
            enum gossip_outcome outcome; /* only in CHECKED; a CHECK has REACHED here */
        } check;
        struct {
            uint32_t buckets[GOSSIP_BUCKETS];
        } digest;
        struct {
            gossip_tag first, last; /* inclusive; no row: unknown to the sender */
            uint32_t count;
            struct gossip_row rows[GOSSIP_ROWS_MAX]; /* sorted by tag, ascending */
        } range;
        struct {
            uint32_t count;
            struct gossip_want wants[GOSSIP_WANTS_MAX];
        } want;
    } of;
};

/* The most bytes that `packet` can take when it is encoded. */
uint32_t gossip_packet_size_max(const struct gossip_packet *packet);
