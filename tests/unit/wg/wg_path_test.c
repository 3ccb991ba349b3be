// SPDX-License-Identifier: ISC
#include "wg_rig.h"

TestSuite(wg_path, .init = start, .fini = stop);

/* After an addition with an endpoint: the keepalive that made it shake hands is put off again. */
static void calm_down(void)
{
    cr_assert(update.kind == WG_UPDATE_APPLY && update.count > 0);
    for (size_t i = 0; i < update.count; i++) {
        cr_assert(update.changes[i].kind == WG_ENDPOINT);
        cr_assert(!update.changes[i].has_endpoint && update.changes[i].keepalive_s == 0);
    }
    cr_assert(applied(PPN_OK) == PPN_OK);
    cr_assert(update.kind == WG_UPDATE_NONE);
}

/* Adds member 2 with an endpoint; leaves the batch applied. */
static void one_peer(void)
{
    cr_assert(members(1, 2, 0) == PPN_OK);
    cr_assert(found(2, ipv4(203, 0, 113, 2), false) == PPN_OK);
    cr_assert(observed(NULL, 0) == PPN_OK);
    cr_assert(update.changes[0].kind == WG_ADD && update.changes[0].has_endpoint);
    cr_assert(update.changes[0].keepalive_s == WG_KEEPALIVE_S, "it shakes hands at once");
    cr_assert(applied(PPN_OK) == PPN_OK);
    calm_down();
}

static struct wg_peer_status status_of(uint8_t n)
{
    struct wg_peer_status status;
    struct ppn_node_id id = node(n);
    cr_assert(wg_peer_status(&wg, now, &id, &status) == PPN_OK);
    return status;
}

Test(wg_path, a_peer_is_added_again_with_its_first_endpoint)
{
    cr_assert(members(1, 2, 0) == PPN_OK);
    cr_assert(observed(NULL, 0) == PPN_OK);
    cr_assert(update.changes[0].kind == WG_ADD && !update.changes[0].has_endpoint);
    cr_assert(applied(PPN_OK) == PPN_OK);
    cr_assert(found(2, ipv4(203, 0, 113, 2), false) == PPN_OK);
    cr_assert(update.count == 1 && update.changes[0].kind == WG_REMOVE);
    cr_assert(applied(PPN_OK) == PPN_OK);
    cr_assert(update.count == 1 && update.changes[0].kind == WG_ADD);
    cr_assert(update.changes[0].has_endpoint && update.changes[0].keepalive_s == WG_KEEPALIVE_S);
    cr_assert(applied(PPN_OK) == PPN_OK);
    calm_down();
}

Test(wg_path, an_endpoint_is_spent_when_what_is_sent_there_gets_no_answer)
{
    one_peer();
    struct wg_observed peer = seen(2, ipv4(203, 0, 113, 2));
    int64_t added = now.ns;
    /* Nothing sent: nothing is known, however long it lasts. */
    while (now.ns - added < ppn_seconds(40).ns) {
        until_observe();
        cr_assert(observed(&peer, 1) == PPN_OK);
        cr_assert(status_of(2).state == WG_PEER_IDLE && !status_of(2).spent);
    }
    /* A handshake attempt went out and nothing came back. */
    peer.tx_bytes = 148;
    until_observe();
    cr_assert(observed(&peer, 1) == PPN_OK);
    cr_assert(status_of(2).state == WG_PEER_CONNECTING && status_of(2).spent);
    now.ns += 1;
    cr_assert(!status_of(2).spent, "it may have answered since");
    cr_assert(update.kind == WG_UPDATE_NONE, "the core chooses none itself");
    peer.has_handshake = true;
    peer.rx_bytes = 92;
    until_observe();
    cr_assert(observed(&peer, 1) == PPN_OK);
    cr_assert(status_of(2).state == WG_PEER_CONNECTED && !status_of(2).spent);
}

Test(wg_path, an_endpoint_is_given_once)
{
    one_peer();
    struct wg_observed peer = seen(2, ipv4(203, 0, 113, 2));
    peer.has_handshake = true;
    until_observe();
    cr_assert(observed(&peer, 1) == PPN_OK);
    cr_assert(found(2, ipv4(192, 0, 2, 7), true) == PPN_OK);
    cr_assert(update.kind == WG_UPDATE_APPLY && update.count == 1);
    cr_assert(update.changes[0].kind == WG_ENDPOINT &&
              update.changes[0].endpoint.address[12] == 192);
    cr_assert(applied(PPN_OK) == PPN_OK);
    /* The peer moves, and WireGuard with it. */
    peer.endpoint = ipv4(198, 51, 100, 2);
    for (int i = 0; i < 10; i++) {
        until_observe();
        cr_assert(observed(&peer, 1) == PPN_OK);
        cr_assert(update.kind == WG_UPDATE_NONE);
    }
    cr_assert(status_of(2).endpoint.address[12] == 198 && status_of(2).good.address[12] == 198);
}

/* The answer to a reading that began before tells the old endpoint. */
Test(wg_path, an_endpoint_that_comes_during_a_read_is_still_given)
{
    one_peer();
    struct wg_observed peer = seen(2, ipv4(203, 0, 113, 2));
    peer.has_handshake = true;
    until_observe();
    cr_assert(found(2, ipv4(192, 0, 2, 7), true) == PPN_OK);
    cr_assert(update.kind == WG_UPDATE_NONE);
    cr_assert(observed(&peer, 1) == PPN_OK);
    cr_assert(update.kind == WG_UPDATE_APPLY && update.changes[0].kind == WG_ENDPOINT);
    cr_assert(update.changes[0].endpoint.address[12] == 192);
    cr_assert(applied(PPN_ERROR_IO) == PPN_OK);
    until_observe();
    cr_assert(observed(&peer, 1) == PPN_OK);
    cr_assert(update.kind == WG_UPDATE_APPLY, "a batch that failed is tried again");
    cr_assert(update.changes[0].endpoint.address[12] == 192);
}

Test(wg_path, a_proven_path_sets_keepalive_and_mtu)
{
    one_peer();
    struct wg_event event = {.kind = WG_EVENT_PATH,
                             .path = {.node = node(2), .keepalive_s = 20, .mtu = 1328}};
    cr_assert(step(&event) == PPN_OK);
    cr_assert(update.kind == WG_UPDATE_APPLY && update.count == 1);
    cr_assert(update.changes[0].kind == WG_ENDPOINT && update.changes[0].keepalive_s == 20);
    cr_assert(!update.changes[0].has_endpoint, "it stays");
    cr_assert(applied(PPN_OK) == PPN_OK);
    cr_assert(update.kind == WG_UPDATE_APPLY && update.count == 1, "then the route, by itself");
    cr_assert(update.changes[0].kind == WG_ROUTE && update.changes[0].mtu == 1328);
    cr_assert(update.changes[0].allowed.list[0].address[11] == 2);
    cr_assert(applied(PPN_OK) == PPN_OK && update.kind == WG_UPDATE_NONE);
    /* Members change, the path stays; then it carries all again. */
    cr_assert(members(2, 2, 0) == PPN_OK && update.kind == WG_UPDATE_NONE);
    event.path.mtu = WG_MTU;
    cr_assert(step(&event) == PPN_OK);
    cr_assert(update.kind == WG_UPDATE_APPLY && update.changes[0].kind == WG_ROUTE);
    cr_assert(update.changes[0].mtu == WG_MTU);
    cr_assert(applied(PPN_OK) == PPN_OK && update.kind == WG_UPDATE_NONE);
    event.path.mtu = WG_MTU_MIN - 1;
    cr_assert(step(&event) == PPN_ERROR_INVALID);
}

Test(wg_path, routes_are_made_anew_with_the_device)
{
    one_peer();
    struct wg_event event = {
        .kind = WG_EVENT_PATH,
        .path = {.node = node(2), .endpoint = ipv4(203, 0, 113, 2), .mtu = 1280}};
    cr_assert(step(&event) == PPN_OK);
    cr_assert(update.kind == WG_UPDATE_APPLY && update.changes[0].kind == WG_ROUTE);
    cr_assert(applied(PPN_OK) == PPN_OK);
    struct wg_event reset = {.kind = WG_EVENT_RESET};
    cr_assert(step(&reset) == PPN_OK);
    cr_assert(update.kind == WG_UPDATE_APPLY && update.changes[0].kind == WG_ADD);
    cr_assert(applied(PPN_OK) == PPN_OK);
    while (update.kind == WG_UPDATE_APPLY && update.changes[0].kind != WG_ROUTE)
        cr_assert(applied(PPN_OK) == PPN_OK);
    cr_assert(update.kind == WG_UPDATE_APPLY && update.changes[0].mtu == 1280);
}

Test(wg_path, routes_that_somebody_took_away_come_back)
{
    one_peer();
    struct wg_event event = {
        .kind = WG_EVENT_PATH,
        .path = {.node = node(2), .endpoint = ipv4(203, 0, 113, 2), .mtu = 1280}};
    cr_assert(step(&event) == PPN_OK);
    cr_assert(applied(PPN_OK) == PPN_OK && update.kind == WG_UPDATE_NONE);
    struct wg_event gone = {.kind = WG_EVENT_ROUTES_GONE};
    cr_assert(step(&gone) == PPN_OK);
    cr_assert(update.kind == WG_UPDATE_APPLY && update.count == 1);
    cr_assert(update.changes[0].kind == WG_ROUTE && update.changes[0].mtu == 1280);
    cr_assert(applied(PPN_OK) == PPN_OK && update.kind == WG_UPDATE_NONE);
}

/* WireGuard tried a wrong endpoint a moment ago and would wait 5 s. A live session is left alone.
 */
Test(wg_path, without_a_session_a_proven_path_adds_the_peer_again)
{
    one_peer();
    struct wg_observed peer = seen(2, ipv4(203, 0, 113, 2));
    struct ppn_endpoint relay = ipv4(192, 0, 2, 7);
    peer.tx_bytes = 148;
    until_observe();
    cr_assert(observed(&peer, 1) == PPN_OK);
    if (update.kind == WG_UPDATE_APPLY) {
        peer.endpoint = update.changes[0].endpoint;
        cr_assert(applied(PPN_OK) == PPN_OK);
    }
    cr_assert(found(2, relay, true) == PPN_OK);
    cr_assert(update.kind == WG_UPDATE_APPLY && update.count == 1);
    cr_assert(update.changes[0].kind == WG_REMOVE);
    cr_assert(applied(PPN_OK) == PPN_OK);
    cr_assert(update.kind == WG_UPDATE_APPLY && update.changes[0].kind == WG_ADD);
    cr_assert(update.changes[0].endpoint.address[12] == 192);
    cr_assert(applied(PPN_OK) == PPN_OK);
    while (update.kind == WG_UPDATE_APPLY) {
        cr_assert(update.changes[0].kind == WG_ENDPOINT, "once");
        cr_assert(applied(PPN_OK) == PPN_OK);
    }
    peer = seen(2, relay);
    peer.has_handshake = true;
    until_observe();
    cr_assert(observed(&peer, 1) == PPN_OK);
    cr_assert(found(2, ipv4(203, 0, 113, 2), true) == PPN_OK);
    cr_assert(update.kind == WG_UPDATE_APPLY && update.changes[0].kind == WG_ENDPOINT);
}

/* Both sides learn of each other at about the same time, and the other one may be faster. */
Test(wg_path, a_session_that_began_since_the_last_read_is_kept)
{
    for (int proven = 0; proven < 2; proven++) {
        stop();
        start();
        cr_assert(members(1, 2, 0) == PPN_OK && observed(NULL, 0) == PPN_OK);
        cr_assert(applied(PPN_OK) == PPN_OK);
        now = ppn_after(now, ppn_ms(300));
        cr_assert(found(2, ipv4(192, 0, 2, 7), proven) == PPN_OK);
        cr_assert(update.kind == WG_UPDATE_OBSERVE);
        struct wg_observed peer = seen(2, ipv4(203, 0, 113, 2));
        peer.has_handshake = true;
        cr_assert(observed(&peer, 1) == PPN_OK);
        if (proven)
            cr_assert(update.count == 1 && update.changes[0].kind == WG_ENDPOINT);
        else
            cr_assert(update.kind == WG_UPDATE_NONE, "a guess replaces what works");
    }
}

Test(wg_path, a_peer_is_added_again_once_a_read_shows_no_session)
{
    one_peer();
    struct wg_observed peer = seen(2, ipv4(203, 0, 113, 2));
    now = ppn_after(now, ppn_ms(300));
    cr_assert(found(2, ipv4(192, 0, 2, 7), true) == PPN_OK && update.kind == WG_UPDATE_OBSERVE);
    now = ppn_after(now, ppn_ms(5));
    cr_assert(observed(&peer, 1) == PPN_OK);
    cr_assert(update.count == 1 && update.changes[0].kind == WG_REMOVE);
}

/* Carries out all batches; how often a peer was removed in them. */
static uint32_t settle(void)
{
    uint32_t removed = 0;
    while (update.kind == WG_UPDATE_APPLY) {
        removed += update.changes[0].kind == WG_REMOVE;
        cr_assert(applied(PPN_OK) == PPN_OK);
    }
    return removed;
}

/* Two machines wake to one another's old handshakes, and each drops the other's new one. */
Test(wg_path, a_missing_handshake_on_a_proven_path_is_started_again)
{
    one_peer();
    struct ppn_endpoint candidate = ipv4(203, 0, 113, 2);
    struct wg_observed peer = seen(2, candidate);
    peer.tx_bytes = 1000;
    until_observe();
    cr_assert(observed(&peer, 1) == PPN_OK);
    (void)settle();
    peer.tx_bytes = 2000;
    until_observe();
    cr_assert(observed(&peer, 1) == PPN_OK);
    (void)settle();
    cr_assert(found(2, candidate, true) == PPN_OK);
    cr_assert_eq(settle(), 0, "its own attempt comes first");
    struct ppn_instant from = now;
    uint32_t removed = 0;
    for (int reads = 0; reads < 60; reads++) {
        until_observe();
        cr_assert(observed(&peer, 1) == PPN_OK);
        uint32_t now_removed = settle();
        if (now_removed > 0 && removed == 0)
            cr_assert(ppn_to_ms(ppn_between(from, now)) <= 1200);
        if (now_removed > 0)
            peer.tx_bytes = 0;
        peer.tx_bytes += 148;
        removed += now_removed;
    }
    cr_assert_eq(removed, 3, "then it is WireGuard's own rhythm");
}

Test(wg_path, a_handshake_over_a_proven_path_is_left_alone)
{
    one_peer();
    struct ppn_endpoint candidate = ipv4(203, 0, 113, 2);
    struct wg_observed peer = seen(2, candidate);
    peer.tx_bytes = 1000;
    until_observe();
    cr_assert(observed(&peer, 1) == PPN_OK);
    (void)settle();
    cr_assert(found(2, candidate, true) == PPN_OK);
    (void)settle();
    peer.has_handshake = true;
    peer.tx_bytes += 148;
    until_observe();
    cr_assert(observed(&peer, 1) == PPN_OK);
    cr_assert_eq(settle(), 0);
}

Test(wg_path, without_answers_an_endpoint_is_spent_despite_a_recent_handshake)
{
    one_peer();
    struct wg_observed peer = seen(2, ipv4(203, 0, 113, 2));
    peer.has_handshake = true;
    peer.rx_bytes = peer.tx_bytes = 1000;
    until_observe();
    cr_assert(observed(&peer, 1) == PPN_OK);
    struct ppn_instant heard = now;
    bool spent = false;
    for (int i = 0; i < 20 && !spent; i++) {
        until_observe();
        peer.tx_bytes += 500;
        peer.handshake_age = ppn_between(heard, now);
        cr_assert(observed(&peer, 1) == PPN_OK);
        spent = status_of(2).spent;
    }
    cr_assert(spent);
    cr_assert(ppn_between(heard, now).ns >= ppn_seconds(20).ns);
    cr_assert(ppn_between(heard, now).ns <= ppn_seconds(60).ns);
}

Test(wg_path, unanswered_keepalives_do_not_count)
{
    one_peer();
    struct wg_observed peer = seen(2, ipv4(203, 0, 113, 2));
    peer.has_handshake = true;
    peer.rx_bytes = 1000;
    until_observe();
    cr_assert(observed(&peer, 1) == PPN_OK);
    for (int i = 0; i < 4; i++) {
        until_observe();
        peer.tx_bytes += 16;
        cr_assert(observed(&peer, 1) == PPN_OK);
        cr_assert(update.kind == WG_UPDATE_NONE && !status_of(2).spent);
    }
}

Test(wg_path, a_peer_that_is_off_is_tried_less_and_less_often)
{
    one_peer();
    struct wg_observed peer = seen(2, ipv4(203, 0, 113, 2));
    int64_t start_ns = now.ns;
    int changes = 0;
    while (now.ns - start_ns < ppn_seconds(3600).ns) {
        until_observe();
        peer.tx_bytes += 148;
        cr_assert(observed(&peer, 1) == PPN_OK);
        if (!status_of(2).spent)
            continue;
        changes++;
        peer.endpoint = ipv4(203, 0, 113, changes % 2 == 0 ? 2 : 3);
        cr_assert(found(2, peer.endpoint, false) == PPN_OK);
        cr_assert_eq(settle(), 0);
    }
    cr_assert(changes > 40 && changes < 100, "%d changes in an hour", changes);
}
