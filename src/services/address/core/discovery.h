// SPDX-License-Identifier: ISC
#pragma once

/* LAN discovery: decides when to broadcast beacons (beacon.h), and which received beacons lead to a
 * member. This is a pure core.
 *
 *   sending    event                                        next
 *   idle       a member is missing                          searching: a round
 *   searching  the pause is over                            a round, and twice the pause
 *   searching  more are missing, or own addresses change    a round, and the shortest pause
 *   searching  nobody is missing                            idle
 *
 *   probe      event                                        next
 *   free       a missing member's beacon arrives            waiting: one PING to its source
 *   waiting    that member answers with the PING's nonce    spent: the source becomes a hint
 *   any        DISCOVERY_PROBE_S have passed                free
 *
 * Invariants:
 * - No round begins while nobody is missing, or within DISCOVERY_PAUSE_MIN_S of the last one.
 * - A beacon alone changes no path and no lead. Only the answer to a fresh PING yields a hint.
 * - However many beacons arrive, at most DISCOVERY_CHECKS_MAX are checked per second, and at most
 *   DISCOVERY_PROBES_MAX PINGs are sent per DISCOVERY_PROBE_S.
 *
 *   failure                                    result
 *   a beacon, PING or answer is lost           the next round of either side repeats it
 *   a beacon is replayed from another address  its code does not match
 *   it is replayed with its own address        one PING, which nobody else can answer
 *   a revoked machine sends beacons            it has no key here, so nothing matches
 *   a clock is wrong                           nothing: beacons carry no time
 *   broadcasts are blocked in one direction    the other direction is enough
 *   in both directions                         it stays missing, and a problem names the command */

#include "services/address/core/beacon.h"

enum {
    DISCOVERY_PAUSE_MIN_S = 2,
    DISCOVERY_PAUSE_MAX_S = 20,
    DISCOVERY_SOURCES_MAX = 16, /* own addresses from which a round is sent */
    DISCOVERY_CHECKS_MAX = 200,
    DISCOVERY_PROBES_MAX = 32,
    DISCOVERY_PROBE_S = 2
};

struct discovery_sources {
    uint32_t count;
    uint8_t addresses[DISCOVERY_SOURCES_MAX][16]; /* unused entries are zero */
};

struct discovery_probe {
    struct ppn_node_id member;
    struct ppn_endpoint at;
    bool waiting;
    uint64_t nonce;
    struct ppn_instant free_at;
};

/* Initialize it with zeros. */
struct discovery {
    struct discovery_sources sources;
    uint32_t missing; /* number of missing members; 0 while idle */
    uint32_t turn;    /* index of the missing member that the next round starts with */
    uint32_t checks;
    struct ppn_duration pause;
    struct ppn_instant round_at, earliest_round_at, checks_until;
    struct discovery_probe probes[DISCOVERY_PROBES_MAX];
};

/* A round addresses `count` missing members, starting at index `first` and wrapping around. A count
 * of 0 means that no round is due. */
struct discovery_round {
    uint32_t first, count;
};

struct discovery_round discovery_step(struct discovery *discovery, struct ppn_instant now,
                                      uint32_t missing, const struct discovery_sources *sources);

/* Whether a beacon that has arrived may be checked. */
bool discovery_may_check(struct discovery *discovery, struct ppn_instant now);
/* Call this when a member's beacon has arrived from `at`. If it returns true, send a PING to `at`
 * with this random nonce. */
bool discovery_probe(struct discovery *discovery, struct ppn_instant now,
                     const struct ppn_node_id *member, const struct ppn_endpoint *at,
                     uint64_t nonce);
/* Call this when a member has answered a PING. Returns the endpoint at which it was found, or port
 * 0 if the PING was not a probe. */
struct ppn_endpoint discovery_answered(struct discovery *discovery, struct ppn_instant now,
                                       const struct ppn_node_id *member, uint64_t nonce);
