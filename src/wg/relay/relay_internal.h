// SPDX-License-Identifier: ISC
#pragma once

/* Shared by the relay core's files only. */

#include "wg/relay/relay.h"
#include "wg/relay/relay_vpn.h"

enum {
    RELAY_BUCKETS = 2 * RELAY_BINDS_MAX,     /* of the two indices of binds */
    RELAY_TAG_BUCKETS = 2 * PPN_MEMBERS_MAX, /* of the index of members */
    RELAY_BURST_MS = 250
};

_Static_assert((RELAY_BUCKETS & (RELAY_BUCKETS - 1)) == 0, "hashes are cut by a mask");
_Static_assert((RELAY_TAG_BUCKETS & (RELAY_TAG_BUCKETS - 1)) == 0, "hashes are cut by a mask");

/* One member. It keeps the index of its slot until it is removed. */
struct relay_slot {
    bool used, kept; /* kept: it is also on the new member list */
    uint32_t mailbox;
    uint32_t bind_count; /* binds that this member made */
    uint32_t first_to;   /* binds of others at its mailbox */
    uint32_t next;       /* in its bucket, or in the free list */
    uint64_t tag, counter;
    uint64_t vpn_counter; /* binds for the VPN come from another socket, and are counted apart */
    bool trusted;
    uint8_t key[RELAY_KEY_SIZE];
    int64_t tokens; /* bytes that it may send now */
    struct ppn_instant refilled;
    struct relay_count forwarded, over_rate;
};

/* `member` sends to the mailbox of `to` from the address `source`. */
struct relay_bind {
    bool used;
    uint32_t member, to;
    uint32_t reverse;                /* the bind for the opposite direction */
    uint32_t next_pair, next_source; /* in their buckets; next_pair also in the free list */
    uint32_t next_to, previous_to;   /* at the same mailbox */
    uint32_t older, newer;           /* by the time of the last BIND */
    struct ppn_endpoint source;
    uint8_t own[16];
    struct ppn_instant expires;
};

/* Each state has a set-associative table. ANSWERED is keyed by the server's index, and the others by
 * the device's. A confirmed session stays in ANSWERED too, for the packets of its device.
 * KNOWN has one entry for each endpoint with a confirmed session, keyed by the endpoint's hash. */
enum relay_session_state {
    RELAY_PENDING,
    RELAY_ANSWERED,
    RELAY_CONFIRMED,
    RELAY_KNOWN,
    RELAY_SESSION_STATES
};
enum { RELAY_SESSION_SETS = 256, RELAY_SESSION_WAYS = 8 };

struct relay_session {
    uint32_t index, device_index;
    struct ppn_instant expires;
    struct ppn_endpoint device;
    uint8_t own[16];
    bool confirmed;
    struct ppn_instant drained; /* KNOWN: the endpoint's own leaky bucket */
};

struct relay_vpn {
    uint32_t server;          /* slot, or RELAY_NONE */
    struct relay_route route; /* to the server */
    struct ppn_instant renewed;
    uint8_t mac1_key[RELAY_KEY_SIZE];
    struct ppn_instant drained[RELAY_VPN_SOURCES]; /* when each leaky bucket is empty */
    struct relay_session sessions[RELAY_SESSION_STATES][RELAY_SESSION_SETS][RELAY_SESSION_WAYS];
};

struct relay {
    struct relay_config config;
    uint64_t seed;
    int64_t burst;
    uint32_t quota; /* binds of one member */
    struct relay_count count[RELAY_VERDICTS];

    uint32_t slot_limit, slot_free, member_count;
    struct relay_slot *slots; /* PPN_MEMBERS_MAX */
    uint32_t *by_tag;         /* RELAY_TAG_BUCKETS */

    uint32_t bind_limit, bind_free, bind_count, oldest, newest;
    struct relay_bind *binds;      /* RELAY_BINDS_MAX */
    uint32_t *by_pair, *by_source; /* RELAY_BUCKETS each */

    uint32_t mailbox_count;
    uint32_t owner[RELAY_MAILBOXES_MAX]; /* slot, or RELAY_NONE */

    struct relay_vpn vpn;
};

/* Finalizer of splitmix64 (Steele, Lea, Flood 2014). */
static inline uint64_t relay_mix(uint64_t value)
{
    value = (value ^ value >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    value = (value ^ value >> 27) * UINT64_C(0x94d049bb133111eb);
    return value ^ value >> 31;
}

static inline void relay_tally(struct relay *relay, enum relay_verdict verdict, uint32_t packets,
                               uint64_t bytes)
{
    relay->count[verdict].packets += packets;
    relay->count[verdict].bytes += bytes;
}

/* relay.c */

/* Counts traffic towards a member's rate. False: it is above the rate, and must be dropped. */
bool relay_charge(struct relay *relay, uint32_t member, struct ppn_instant now, uint32_t packets,
                  uint64_t bytes);

/* relay_bind.c */

void relay_bind_drop(struct relay *relay, uint32_t index);
/* Drops the binds that have expired. */
void relay_bind_expire(struct relay *relay, struct ppn_instant now);
uint32_t relay_bind_by_source(const struct relay *relay, uint32_t to,
                              const struct ppn_endpoint *source);
/* Creates or updates the bind from `member` to `to`. False: the member's quota or the table is
 * full. */
bool relay_bind_put(struct relay *relay, struct ppn_instant now, uint32_t member, uint32_t to,
                    const struct ppn_endpoint *source, const uint8_t own[static 16]);

/* False: the member may not serve the VPN, or another one does. */
bool relay_vpn_bind(struct relay *relay, struct ppn_instant now,
                    const struct relay_request *request);
/* Whether the server has renewed its bind within that time. */
bool relay_vpn_has_server(const struct relay *relay, struct ppn_instant now, int64_t silence_s);
