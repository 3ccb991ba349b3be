// SPDX-License-Identifier: ISC
#pragma once

/* Chooses where to search for a member that no longer answers at the addresses in its profile. A
 * pure core. Its input is *hints*: endpoints at which the member might be. Its result is the
 * *lead*: one extra endpoint, which the mesh treats as the member's first public one.
 *
 *   contact                   lead
 *   none                      each hint in turn, and then no lead, for SEARCH_TURN_S each
 *   at the lead, or over TCP  stays, until the profile names it
 *   at another endpoint       none
 *
 * So a wrong hint cannot disturb a member that answers, or hide its advertised address for long. */

#include "lib/base/time.h"
#include "lib/model/facts.h"

enum { SEARCH_TURN_S = 12 }; /* enough to connect to a relay over TCP */

enum { SEARCH_RECORDS = 8 }; /* addresses of one DNS name */

enum search_hint {
    SEARCH_ASSIGNED, /* set with `ppn address` */
    SEARCH_DNS,      /* resolved from the DNS name in the member's profile */
    SEARCH_LOCAL,    /* known only here: a seed, or the address of its SSH server */
    SEARCH_LAN,      /* from LAN discovery; dropped once it is not needed */
    SEARCH_HINTS
};

enum { SEARCH_SLOTS = SEARCH_HINTS * SEARCH_RECORDS };

/* Initialize it with zeros. An endpoint with port 0 is unused. */
struct address_search {
    struct ppn_endpoint hints[SEARCH_SLOTS]; /* SEARCH_RECORDS for each kind of hint */
    struct ppn_endpoint lead;
    uint32_t turn; /* the next slot; SEARCH_SLOTS stands for the profile alone */
    struct ppn_instant turn_at;
};

struct search_contact {
    bool reached;           /* reached without another member's relay */
    struct ppn_endpoint at; /* its port is 0 over TCP, or if unknown */
};

/* Replaces the endpoints of one kind of hint. A new endpoint is tried next, without delay. */
void address_search_hint(struct address_search *search, enum search_hint hint,
                         const struct ppn_endpoint *endpoints, uint32_t count);
/* Updates the lead. `profile` is all zero if the member never sent one. */
void address_search_step(struct address_search *search, struct ppn_instant now,
                         const struct ppn_profile *profile, const struct search_contact *contact);

/* Returns the lead, unless it is only an address on this machine's LAN. The port is 0 if there is
 * no such lead. */
struct ppn_endpoint address_search_public_lead(const struct address_search *search);

/* The first function returns whether the endpoint is one of the profile's public endpoints. The
 * second returns whether it is in the profile at all. */
bool address_is_advertised(const struct ppn_profile *profile, const struct ppn_endpoint *endpoint);
bool address_is_named(const struct ppn_profile *profile, const struct ppn_endpoint *endpoint);
/* The profile's endpoint that a neighbour sees as `source`, or NULL. With IPv6, packets may come
 * from a temporary address, so only the 64 bits of the network count. */
const struct ppn_endpoint *address_seen_as(const struct ppn_profile *profile,
                                           const uint8_t source[static 16]);
/* Returns the profile's first public endpoint, preferring IPv4 as relaying does. The port is 0 if
 * the profile has none. */
struct ppn_endpoint address_public(const struct ppn_profile *profile);
