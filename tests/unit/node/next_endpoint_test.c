// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "node/mesh/networks.h"
#include "wg/path.h"
#include "wg/wg.h"

static const uint8_t mesh[16] = {0xfd, 1, [15] = 1};

/* This machine is 192.168.1.7/24. */
static const struct node_networks networks = {.count = 1,
                                              .list = {{{[10] = 0xff, 0xff, 192, 168, 1, 7}, 24}},
                                              .guests = {198u << 24 | 18u << 16, 15}};

enum { NOWHERE, NEAR, GOOD, PUBLIC, SEEN, FAR };

static struct ppn_endpoint at(int place)
{
    static const struct ppn_endpoint places[] = {
        [NOWHERE] = {.port = 0},
        [NEAR] = {{[10] = 0xff, 0xff, 192, 168, 1, 2}, 51820},
        [GOOD] = {{[10] = 0xff, 0xff, 198, 51, 100, 2}, 4000},
        [PUBLIC] = {{[10] = 0xff, 0xff, 203, 0, 113, 2}, 51820},
        [SEEN] = {{[10] = 0xff, 0xff, 203, 0, 113, 9}, 6000},
        [FAR] = {{[10] = 0xff, 0xff, 10, 0, 0, 2}, 51820},
    };
    return places[place];
}

static int place_of(const struct ppn_endpoint *endpoint)
{
    int place = FAR;
    while (place > NOWHERE && (at(place).port != endpoint->port ||
                               memcmp(at(place).address, endpoint->address, 16) != 0))
        place--;
    return place;
}

/* NOWHERE: WireGuard keeps what it has. */
static int next(enum path_state state, const struct wg_peer_status *seen,
                const struct ppn_profile *profile)
{
    struct path path = {.candidate_count = 1};
    path.candidates[0].proven = state == PATH_PROVEN;
    path.candidates[0].misses = state == PATH_UNANSWERED ? PATH_UNANSWERED_MISSES : 0;
    cr_assert_eq(path_state(&path), state);
    struct path_peer peer = {
        .known = seen->good, .current = seen->endpoint, .spent = seen->spent, .fresh = seen->fresh};
    if (profile != NULL)
        peer.named_count = node_networks_named(&networks, profile, mesh, peer.named);
    struct ppn_endpoint endpoint;
    int place = path_next_endpoint(&path, &peer, &endpoint) ? place_of(&endpoint) : NOWHERE;
    int unpinged = path_next_endpoint(NULL, &peer, &endpoint) ? place_of(&endpoint) : NOWHERE;
    cr_assert(state != PATH_UNANSWERED || unpinged == place, "no pings count as no answers");
    return place;
}

static const struct ppn_profile all = {
    .candidate_count = 6,
    .candidates = {
        {{{[10] = 0xff, 0xff, 10, 0, 0, 2}, 51820}, PPN_ENDPOINT_LAN},
        {{{[10] = 0xff, 0xff, 203, 0, 113, 9}, 6000}, PPN_ENDPOINT_OBSERVED},
        {{{[10] = 0xff, 0xff, 203, 0, 113, 2}, 51820}, PPN_ENDPOINT_PUBLIC},
        {{{0xfd, 1, [15] = 2}, 51820}, PPN_ENDPOINT_PUBLIC},                /* in the mesh: never */
        {{{[10] = 0xff, 0xff, 198, 19, 5, 1}, 51820}, PPN_ENDPOINT_PUBLIC}, /* nor at a guest */
        {{{[10] = 0xff, 0xff, 192, 168, 1, 2}, 51820}, PPN_ENDPOINT_LAN},
    }};

Test(next_endpoint, endpoints_are_tried_in_turn_best_first)
{
    static const int order[] = {NEAR, GOOD, PUBLIC, SEEN, FAR, NEAR};
    struct wg_peer_status seen = {.good = at(GOOD), .spent = true, .fresh = true};
    for (size_t i = 0; i < sizeof(order) / sizeof(order[0]); i++) {
        int place = next(PATH_UNANSWERED, &seen, &all);
        cr_assert_eq(place, order[i], "turn %zu: %d", i, place);
        seen.endpoint = at(place);
        seen.has_endpoint = true;
    }
}

Test(next_endpoint, when_there_is_one)
{
    static const struct ppn_profile far = {
        .candidate_count = 1,
        .candidates = {{{{[10] = 0xff, 0xff, 10, 0, 0, 2}, 51820}, PPN_ENDPOINT_LAN}}};
    static const struct {
        const char *what;
        enum path_state state;
        int has, good;
        bool fresh, spent;
        const struct ppn_profile *profile;
        int wanted;
    } rows[] = {
        {"nothing is known", PATH_UNANSWERED, NOWHERE, NOWHERE, true, false, NULL, NOWHERE},
        {"it was reached once", PATH_UNANSWERED, NOWHERE, GOOD, false, false, NULL, GOOD},
        {"while it is asked, too", PATH_PROBING, NOWHERE, GOOD, false, false, NULL, GOOD},
        {"a path is proven", PATH_PROVEN, NOWHERE, GOOD, true, false, &all, NOWHERE},
        {"proven, and yet in vain", PATH_PROVEN, PUBLIC, GOOD, true, true, &all, NOWHERE},
        {"its endpoint may work", PATH_UNANSWERED, PUBLIC, GOOD, true, false, &all, NOWHERE},
        {"in vain, and asked", PATH_PROBING, PUBLIC, GOOD, true, true, &all, NOWHERE},
        {"in vain", PATH_UNANSWERED, PUBLIC, GOOD, true, true, &all, SEEN},
        {"there is no other", PATH_UNANSWERED, GOOD, GOOD, true, true, NULL, NOWHERE},
        {"from elsewhere", PATH_UNANSWERED, GOOD, NOWHERE, true, true, &all, NEAR},
        /* A laptop behind a router may have begun a session since the device was read. */
        {"another LAN", PATH_UNANSWERED, NOWHERE, NOWHERE, false, false, &far, NOWHERE},
        {"another LAN, just read", PATH_UNANSWERED, NOWHERE, NOWHERE, true, false, &far, FAR},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct wg_peer_status seen = {.fresh = rows[i].fresh,
                                      .spent = rows[i].spent,
                                      .has_endpoint = rows[i].has != NOWHERE,
                                      .endpoint = at(rows[i].has),
                                      .good = at(rows[i].good)};
        int place = next(rows[i].state, &seen, rows[i].profile);
        cr_expect_eq(place, rows[i].wanted, "%s: %d", rows[i].what, place);
    }
}

Test(networks, what_is_reached_without_a_router)
{
    static const struct {
        struct node_network network;
        uint8_t address[16];
        bool held;
    } rows[] = {
        {{{[10] = 0xff, 0xff, 10, 99, 0, 1}, 24}, {[10] = 0xff, 0xff, 10, 99, 0, 200}, true},
        {{{[10] = 0xff, 0xff, 10, 99, 0, 1}, 24}, {[10] = 0xff, 0xff, 10, 99, 1, 1}, false},
        {{{[10] = 0xff, 0xff, 10, 99, 0, 1}, 20}, {[10] = 0xff, 0xff, 10, 99, 15, 1}, true},
        {{{[10] = 0xff, 0xff, 10, 99, 0, 1}, 20}, {[10] = 0xff, 0xff, 10, 99, 16, 1}, false},
        {{{[10] = 0xff, 0xff, 10, 99, 0, 1}, 32}, {[10] = 0xff, 0xff, 10, 99, 0, 1}, true},
        {{{0x20, 1, [15] = 1}, 64}, {0x20, 1, [15] = 9}, true},
        {{{0x20, 1, [15] = 1}, 64}, {0x20, 1, [7] = 1, [15] = 1}, false},
        {{{0x20, 1, [15] = 1}, 64}, {[10] = 0xff, 0xff, 10, 99, 0, 1}, false},
        {{{0x20, 1, [15] = 1}, 0}, {0x20, 1, [15] = 1}, false},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct node_networks one = {.count = 1, .list = {rows[i].network}};
        cr_expect_eq(node_networks_hold(&one, rows[i].address), rows[i].held, "row %zu", i);
        cr_expect_eq(node_networks_have_ipv4(&one), i < 5, "row %zu", i);
    }
}
