// SPDX-License-Identifier: ISC
#pragma once

/* Decides whether this machine may offer the office's services to its network: the LAN interfaces
 * of its VMs, and published ports (docs/internals/routers.md). Pure.
 *
 * Each machine keeps its own list of routers, and tells the others only its state. The list has
 * short fingerprints, because a thief who learned a router's address could pass as being at home
 * (pool/keys/release.h). So machines cannot compare routers. They know that they share
 * one when they are *adjacent*: they reach each other directly, on the same link.
 *
 * Invariants:
 *   1. Behind a router that answers and is not in the list, the state is UNKNOWN.
 *   2. A router enters the list only for one of the reasons in enum routers_reason.
 *   3. While no router answers, a new link is closed until something else identifies it.
 *   4. A hidden router never enters the list, because it looks the same on every network.
 *
 *   event                                        state
 *   the router reboots, or the lease expires     ASSUMED, because the link is the same
 *   the daemon restarts                          unchanged, because the link is stored
 *   the power returns, and the router is slow    WAITING until it answers; ASSUMED once the LAN's
 *                                                machines have found each other
 *   the router is a VM of this machine           KNOWN, although a machine never hears its own VMs
 *   the network has never had a router           ASSUMED; KNOWN after an hour
 *   a VPN client hides the router                ASSUMED on the same link, or in the same address
 *                                                range, where a laptop with companions needs one
 *   it has hidden it from the start              the same, from the network at that time; the
 *                                                first router that appears there is recorded
 *   a laptop leaves, and returns                 UNKNOWN, and then KNOWN at the first reply
 *   the router is replaced                       UNKNOWN, until all the LAN's machines are adjacent */

#include <stdint.h>

#include "lib/base/time.h"
#include "lib/model/facts.h"

enum {
    ROUTERS_MAX = 8,             /* the router that was used longest ago is forgotten */
    ROUTERS_COMPANIONS_MAX = 32, /* further ones are not remembered */
    ROUTERS_SILENT_MS = 3000,    /* a router that is running has answered by then */
    ROUTERS_AGREE_MS = 10000,    /* gossip has corrected an outdated state by then */
    ROUTERS_ROUTERLESS_MS = 3600 * 1000,
    ROUTERS_STEP_MAX_MS = 5000 /* a longer pause, such as sleep, counts as this long */
};

enum routers_reason {
    ROUTERS_NOT_ADDED,
    ROUTERS_FIRST,    /* the first one since this machine joined, or was upgraded */
    ROUTERS_POOL_VM,  /* it is one of the pool's VMs */
    ROUTERS_ADJACENT, /* an adjacent machine knows it */
    ROUTERS_ALL,      /* all machines of the LAN, at least two, are behind it */
    ROUTERS_PUBLIC,   /* it has replaced the router of the same public network */
    ROUTERS_OWNER
};

struct routers_entry {
    uint32_t fingerprint;
    uint32_t network; /* the first address of its LAN */
};

/* The part that survives a restart. It has no padding. All zeros: nothing was recorded yet. */
struct routers_record {
    uint64_t link; /* the last link on which the services were offered; 0: it has left */
    /* Tags of the machines that were adjacent while both offered services; 0 ends the list. */
    uint64_t companions[ROUTERS_COMPANIONS_MAX];
    struct routers_entry known[ROUTERS_MAX]; /* the most recent first; zeros end the list */
    uint32_t refused;  /* only the owner may add the router with this fingerprint */
    uint32_t recorded; /* 1 once the first router, or the link to a hidden one, was recorded */
    uint32_t network;  /* the LAN of `link` */
    uint32_t unused;
};

/* Another machine of the owner, whether or not it is running. */
struct routers_member {
    uint64_t tag; /* identifies it; never 0 */
    enum ppn_router_state state;
    uint32_t network;
    bool adjacent; /* it has answered recently, and since this machine's link changed */
};

/* What this machine sees now. Fingerprints are never 0. */
struct routers_view {
    uint64_t link; /* changes whenever the cable or Wi-Fi is disconnected; 0: there is none */
    uint32_t network;
    /* Without an answer, the fingerprint is that of the gateway's address alone. A hidden router's
     * differs from that of a network without a gateway. */
    uint32_t fingerprint;
    bool answered;
    bool hidden;           /* a VPN client has removed every route that names the router */
    bool is_stationary;    /* this machine has no battery */
    bool is_public;        /* the network has public addresses, so no other network has the same */
    bool is_pool_vm;       /* the answer came from a VM's LAN interface */
    uint32_t guest_router; /* the fingerprint of a VM here that uses the gateway's address, or 0 */
    /* The fingerprint that each VM of this machine would have as the gateway. */
    const uint32_t *guests;
    uint32_t guest_count;
    const struct routers_member *members;
    uint32_t member_count;
    bool has_all_members; /* false in the guard, and while the daemon is starting */
};

/* Set `record`, and zero the rest. */
struct routers {
    struct routers_record record;
    enum ppn_router_state state;
    uint64_t link; /* this and the next are from the last view */
    uint32_t fingerprint;
    struct ppn_instant stepped;
    int64_t steady_ms, agreed_ms; /* how long those two have stayed; how long others have agreed */
};

/* Updates `state` and `record`. Call it after every change of the network, and every few seconds.
 * Returns why a router was added. */
enum routers_reason routers_step(struct routers *routers, struct ppn_instant now,
                                 const struct routers_view *view);

/* The owner's decisions about the present router. Each takes effect at the next step. */
void routers_accept(struct routers *routers, const struct routers_view *view);
void routers_refuse(struct routers *routers, const struct routers_view *view);
