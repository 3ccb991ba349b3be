// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <string.h>

#include "path_world.h"

Test(path, symmetric_nats_meet_at_a_relay)
{
    struct world world;
    world_begin(&world, 1);
    world_add(&world, world_at(1, 51820), PATH_PUNCHED, 20)->answers = false;
    world_add(&world, world_at(9, 51821), PATH_RELAY, 20);
    world_announce_all(&world);
    world_pass(&world, 500, true);
    cr_assert_eq(world_class(&world), PATH_RELAY);
    cr_assert_eq(world.endpoint.port, RELAY_MAILBOX);
    world_pass(&world, 20000, true);
    cr_assert_eq(world.moves, 1);
    cr_assert_gt(world.probe_requests, 1, "it goes on to look for a direct path");
}

Test(path, a_punched_path_replaces_the_relay_once)
{
    struct world world;
    world_begin(&world, 2);
    world_add(&world, world_at(1, 51820), PATH_PUNCHED, 20)->answers = false;
    world_add(&world, world_at(9, 51821), PATH_RELAY, 20);
    world_announce_all(&world);
    world_pass(&world, 10000, true);
    world.targets[0].answers = true;
    const struct path_event requested = {.kind = PATH_PROBE_REQUESTED};
    world_step(&world, &requested);
    world_pass(&world, 100, true);
    cr_assert_eq(world_class(&world), PATH_PUNCHED);
    world_pass(&world, 60000, true);
    cr_assert_eq(world.moves, 2);
}

Test(path, lan_is_better_than_public_whatever_the_delay)
{
    struct world world;
    world_begin(&world, 3);
    world_add(&world, world_at(1, 51820), PATH_PUBLIC, 10);
    world_add(&world, world_at(2, 51820), PATH_LAN, 200);
    world_announce_all(&world);
    world_pass(&world, 1000, true);
    cr_assert_eq(world_class(&world), PATH_LAN);
}

Test(path, a_dead_relay_is_left_within_four_seconds)
{
    struct world world;
    world_begin(&world, 4);
    world_add(&world, world_at(8, 51821), PATH_RELAY, 10);
    world_add(&world, world_at(9, 51821), PATH_RELAY, 12);
    world_announce_all(&world);
    world_pass(&world, 7000, true);
    cr_assert_eq(world.endpoint.address[15], 8);
    world.targets[0].answers = world.targets[0].relays = false;
    world_pass(&world, 4000, true);
    cr_assert_eq(world.endpoint.address[15], 9);
    cr_assert_eq(world.moves, 2);
    world.targets[0].answers = world.targets[0].relays = true;
    world_pass(&world, 120000, true);
    cr_assert_eq(world.moves, 2, "a slightly faster relay does not replace the one in use");
}

Test(path, a_peer_that_left_the_relay_is_noticed_though_the_relay_answers)
{
    struct world world;
    world_begin(&world, 4);
    world_add(&world, world_at(8, 51821), PATH_RELAY, 10);
    world_add(&world, world_at(9, 51821), PATH_RELAY, 12);
    world_announce_all(&world);
    world_pass(&world, 20000, true);
    cr_assert_eq(world.endpoint.address[15], 8);
    world.targets[0].answers = false;
    world_pass(&world, 4500, true);
    cr_assert_eq(world.endpoint.address[15], 9);
    cr_assert_eq(path_candidate_status(&world.path, &world.path.candidates[0]), PATH_PEER_AWAY);
    world.targets[0].relays = false;
    world_pass(&world, 20000, true);
    cr_assert_eq(path_candidate_status(&world.path, &world.path.candidates[0]), PATH_NO_RELAY);
}

Test(path, a_much_nearer_relay_is_taken_in_time)
{
    struct world world;
    world_begin(&world, 4);
    world_add(&world, world_at(8, 51821), PATH_RELAY, 80);
    world_add(&world, world_at(9, 51821), PATH_RELAY, 10)->relays = false;
    world_announce_all(&world);
    world_pass(&world, 5000, true);
    cr_assert_eq(world.endpoint.address[15], 8);
    world.targets[1].relays = true;
    world_pass(&world, 60000, true);
    cr_assert_eq(world.endpoint.address[15], 9);
    cr_assert_eq(world.moves, 2);
}

Test(path, a_dead_path_without_packets_is_left_within_fifteen_seconds)
{
    struct world world;
    world_begin(&world, 5);
    world_add(&world, world_at(1, 51820), PATH_LAN, 10);
    world_add(&world, world_at(9, 51821), PATH_RELAY, 30);
    world_announce_all(&world);
    world_pass(&world, 200000, false);
    cr_assert_eq(world_class(&world), PATH_LAN);
    world.targets[0].answers = false;
    world_pass(&world, 15000, false);
    cr_assert_eq(world_class(&world), PATH_RELAY, "although the relay got no pings before");
}

Test(path, a_bind_that_a_nat_lost_is_renewed_at_the_first_miss)
{
    struct world world;
    world_begin(&world, 5);
    world_add(&world, world_at(9, 51821), PATH_RELAY, 30);
    world_announce_all(&world);
    world_pass(&world, 7000, true);
    uint32_t binds = world.binds;
    world.targets[0].answers = false;
    world_pass(&world, 2800, true);
    cr_assert_gt(world.binds, binds);
}

Test(path, without_a_proven_path_the_endpoint_stays)
{
    struct world world;
    world_begin(&world, 5);
    world_add(&world, world_at(1, 51820), PATH_PUBLIC, 10);
    world_add(&world, world_at(2, 51820), PATH_PUNCHED, 10);
    world_announce_all(&world);
    world_pass(&world, 3000, true);
    world.targets[0].answers = world.targets[1].answers = false;
    world_pass(&world, 60000, true);
    cr_assert_eq(world.moves, 1);
    cr_assert_eq(world.endpoint.address[15], 1);
}

Test(path, after_sleep_all_paths_are_probed_again_and_the_peer_is_told)
{
    struct world world;
    world_begin(&world, 6);
    world_add(&world, world_at(1, 51820), PATH_LAN, 10);
    world_add(&world, world_at(9, 51821), PATH_RELAY, 10);
    world_announce_all(&world);
    world_pass(&world, 3000, true);
    world.targets[0].answers = false;
    world.now = ppn_after(world.now, ppn_seconds(600));
    const struct path_event woke = {.kind = PATH_NETWORK_CHANGED};
    world_step(&world, &woke);
    world_pass(&world, 500, true);
    cr_assert_eq(world_class(&world), PATH_RELAY);
    cr_assert_eq(world.probe_requests_moved, 1);
}

Test(path, a_path_that_still_works_stays_after_a_network_change)
{
    struct world world;
    world_begin(&world, 6);
    world_add(&world, world_at(1, 51820), PATH_PUBLIC, 30);
    world_add(&world, world_at(2, 51820), PATH_PUNCHED, 2);
    world_add(&world, world_at(9, 51821), PATH_RELAY, 1);
    world_announce_all(&world);
    world_pass(&world, 3000, true);
    uint32_t moves = world.moves;
    const struct path_event woke = {.kind = PATH_NETWORK_CHANGED};
    world_step(&world, &woke);
    world_pass(&world, 5000, true);
    cr_assert_eq(world.moves, moves, "the path in use has time to answer");
    const struct path_event requested = {.kind = PATH_PROBE_REQUESTED, .moved = true};
    world_step(&world, &requested);
    world_pass(&world, 5000, true);
    cr_assert_eq(world.moves, moves);
}

Test(path, every_switch_is_followed_by_one_probe_request)
{
    struct world world;
    world_begin(&world, 6);
    world_add(&world, world_at(1, 51820), PATH_PUBLIC, 30);
    world_announce_all(&world);
    world_pass(&world, 200, true);
    cr_assert_eq(world.probe_requests, 0);
    world_pass(&world, 300, true);
    cr_assert_eq(world.probe_requests, 1);
    world_pass(&world, 60000, true);
    cr_assert_eq(world.probe_requests, 1);
}

Test(path, a_new_port_of_the_peers_nat_is_learnt_from_its_pings)
{
    struct world world;
    world_begin(&world, 7);
    world_add(&world, world_at(1, 40000), PATH_PUNCHED, 10);
    world_announce_all(&world);
    world_pass(&world, 3000, true);
    world.targets[0].at.port = 40777;
    struct path_event heard = {.kind = PATH_HEARD, .from = world_at(1, 40777)};
    world_step(&world, &heard);
    world_pass(&world, 4000, true);
    cr_assert_eq(world.endpoint.port, 40777);
}

Test(path, a_mailbox_is_not_taken_for_an_endpoint_of_the_peer)
{
    struct world world;
    world_begin(&world, 7);
    world_add(&world, world_at(9, 51821), PATH_RELAY, 10);
    world_announce_all(&world);
    struct path_event heard = {.kind = PATH_HEARD, .from = world_at(9, RELAY_MAILBOX)};
    world_step(&world, &heard);
    cr_assert_eq(world.path.candidate_count, 1);
    world.endpoint = heard.from;
    world_traffic(&world);
    world_pass(&world, 1000, true);
    cr_assert_eq(world.path.candidate_count, 1);
    cr_assert_eq(world_class(&world), PATH_RELAY, "also when WireGuard went there first");
    cr_assert(path_current(&world.path)->proven);
}

Test(path, the_path_in_use_stays_when_the_peer_no_longer_names_it)
{
    struct world world;
    world_begin(&world, 7);
    world_add(&world, world_at(1, 40000), PATH_PUNCHED, 10);
    world_add(&world, world_at(9, 51821), PATH_RELAY, 10);
    world_announce_all(&world);
    world_pass(&world, 3000, true);
    for (uint16_t port = 1; port <= 4; port++) {
        const struct path_event heard = {.kind = PATH_HEARD, .from = world_at(1, port)};
        world_step(&world, &heard);
    }
    const struct path_endpoint relay = {.class = PATH_RELAY, .endpoint = world_at(9, 51821)};
    const struct path_event list = {
        .kind = PATH_CANDIDATES, .candidates.count = 1, .candidates.list = &relay};
    for (int i = 0; i < 2; i++) {
        world_step(&world, &list);
        cr_assert_eq(world_class(&world), PATH_PUNCHED);
        cr_assert_eq(world.path.candidate_count, 1 + PATH_HEARD_MAX);
    }
    cr_assert_eq(world.moves, 1);
}

Test(path, unanswered_candidates_and_idle_paths_need_few_pings)
{
    struct world world;
    world_begin(&world, 8);
    world_add(&world, world_at(1, 51820), PATH_PUBLIC, 10);
    world_add(&world, world_at(2, 51820), PATH_LAN, 10)->answers = false;
    world_add(&world, world_at(3, 51820), PATH_PUNCHED, 10);
    world_add(&world, world_at(9, 51821), PATH_RELAY, 10);
    world_announce_all(&world);
    world_pass(&world, 120000, false);
    uint32_t before = world.requests;
    world_pass(&world, 3600000, false);
    cr_assert_leq(world.requests - before, 3600 / 8, "only the path in use gets pings");
    cr_assert_eq(path_candidate_status(&world.path, &world.path.candidates[3]), PATH_RESTING);
    world_pass(&world, 10000, true);
    cr_assert_eq(path_candidate_status(&world.path, &world.path.candidates[3]), PATH_SPARE);
}

Test(path, an_answer_that_is_read_late_still_counts)
{
    struct world world;
    world_begin(&world, 8);
    world_add(&world, world_at(1, 51820), PATH_LAN, 10);
    world_add(&world, world_at(9, 51821), PATH_RELAY, 10);
    world_announce_all(&world);
    world_pass(&world, 9000, true);
    for (int i = 0; i < 20; i++) {
        const struct path_event tick = {.kind = PATH_TICK};
        world.now = ppn_after(path_deadline(&world.path), ppn_seconds(3));
        world_step(&world, &tick);
        world_pass(&world, 150, false);
        cr_assert(path_current(&world.path)->proven);
    }
    cr_assert_eq(world_class(&world), PATH_LAN);
}

Test(path, the_keepalive_adapts_to_a_nat_that_forgets_early)
{
    struct world world;
    world_begin(&world, 8);
    world_add(&world, world_at(1, 51820), PATH_PUNCHED, 10);
    world.observed = world_at(200, 4000);
    world_announce_all(&world);
    world_pass(&world, 30000, false);
    cr_assert_eq(path_keepalive_s(&world.path, true), 25);
    cr_assert_eq(path_keepalive_s(&world.path, false), 0, "no NAT before this node");
    world.observed.port++;
    world_pass(&world, 10000, false);
    uint16_t once = path_keepalive_s(&world.path, true);
    cr_assert_leq(once, 5);
    world.missed = 3;
    world_pass(&world, 60000, false);
    cr_assert_eq(path_keepalive_s(&world.path, true), PATH_KEEPALIVE_MIN_MS / 1000,
                 "and not below");
    world.missed = 0;
    const struct path_event moved = {.kind = PATH_NETWORK_CHANGED};
    world_step(&world, &moved);
    cr_assert_eq(path_keepalive_s(&world.path, true), 25, "another network, another NAT");
}

Test(path, endpoints_of_a_peer_get_their_class)
{
    static const struct {
        uint8_t first[2];
        bool ipv6, on_link;
        enum ppn_endpoint_kind kind;
        enum path_class class;
    } rows[] = {
        {{192, 168}, false, false, PPN_ENDPOINT_LAN, PATH_LAN},
        {{192, 168}, false, true, PPN_ENDPOINT_LAN, PATH_LAN},
        {{10, 1}, false, false, PPN_ENDPOINT_LAN, PATH_LAN},
        {{172, 31}, false, false, PPN_ENDPOINT_LAN, PATH_LAN},
        {{172, 32}, false, false, PPN_ENDPOINT_LAN, PATH_PUBLIC},
        {{100, 64}, false, false, PPN_ENDPOINT_LAN, PATH_LAN},
        {{100, 128}, false, false, PPN_ENDPOINT_LAN, PATH_PUBLIC},
        {{8, 8}, false, false, PPN_ENDPOINT_LAN, PATH_PUBLIC},
        {{8, 8}, false, true, PPN_ENDPOINT_LAN, PATH_LAN},
        {{0x20, 1}, true, false, PPN_ENDPOINT_LAN, PATH_PUBLIC},
        {{0x20, 1}, true, true, PPN_ENDPOINT_LAN, PATH_LAN},
        {{0xfd, 1}, true, false, PPN_ENDPOINT_LAN, PATH_LAN},
        {{10, 1}, false, false, PPN_ENDPOINT_PUBLIC, PATH_PUBLIC},
        {{8, 8}, false, false, PPN_ENDPOINT_OBSERVED, PATH_PUNCHED},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct ppn_candidate named = {world_at(1, 51820), rows[i].kind};
        if (rows[i].ipv6)
            memset(named.endpoint.address, 0, 16);
        memcpy(named.endpoint.address + (rows[i].ipv6 ? 0 : 12), rows[i].first, 2);
        struct path_endpoint candidate = path_endpoint_of(&named, rows[i].on_link);
        cr_assert_eq(candidate.class, rows[i].class, "row %zu", i);
    }
}

Test(path, only_a_nat_needs_keepalives)
{
    static const struct {
        enum path_class class;
        uint16_t behind, open;
    } rows[] = {{PATH_LAN, 0, 0}, {PATH_PUBLIC, 25, 0}, {PATH_PUNCHED, 25, 0}, {PATH_RELAY, 0, 0}};
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct world world;
        world_begin(&world, 8);
        world_add(&world, world_at(9, 51821), rows[i].class, 10);
        world_announce_all(&world);
        world_pass(&world, 1000, true);
        cr_assert_eq(path_keepalive_s(&world.path, true), rows[i].behind);
        cr_assert_eq(path_keepalive_s(&world.path, false), rows[i].open);
    }
}

Test(path, loss_is_that_of_the_last_requests)
{
    struct world world;
    world_begin(&world, 8);
    world_add(&world, world_at(1, 51820), PATH_LAN, 10)->loss_percent = 20;
    world_announce_all(&world);
    world_pass(&world, 300000, true);
    const struct path_candidate *candidate = &world.path.candidates[0];
    cr_assert(path_loss_per_mille(candidate) > 50 && path_loss_per_mille(candidate) < 400, "%d",
              path_loss_per_mille(candidate));
    world.targets[0].loss_percent = 0;
    world_pass(&world, 150000, true);
    cr_assert_eq(path_loss_per_mille(candidate), 0);
}

Test(path, a_stale_request_is_sent_again_a_few_times)
{
    struct world world;
    world_begin(&world, 9);
    world_add(&world, world_at(1, 51820), PATH_PUBLIC, 10)->answers = false;
    world_announce_all(&world);
    uint32_t before = world.requests;
    for (int i = 0; i < 10; i++) {
        const struct path_event stale = {.kind = PATH_STALE,
                                         .nonce = world.path.candidates[0].ping.nonce};
        world_step(&world, &stale);
    }
    cr_assert_eq(world.requests, before + 3);
}

Test(path, an_answer_with_a_wrong_nonce_or_endpoint_proves_nothing)
{
    struct world world;
    world_begin(&world, 9);
    world_add(&world, world_at(1, 51820), PATH_PUBLIC, 10)->answers = false;
    world_announce_all(&world);
    struct path_event pong = {.kind = PATH_PONG, .from = world_at(1, 51820)};
    pong.nonce = world.path.candidates[0].ping.nonce + 1;
    world_step(&world, &pong);
    pong.nonce--;
    pong.from = world_at(2, 51820);
    world_step(&world, &pong);
    cr_assert_null(path_current(&world.path));
    cr_assert_eq(world.moves, 0);
}

Test(path, the_same_seed_gives_the_same_updates)
{
    struct world a, b;
    for (int i = 0; i < 2; i++) {
        struct world *world = i == 0 ? &a : &b;
        world_begin(world, 10);
        world_add(world, world_at(1, 51820), PATH_PUBLIC, 10);
        world_add(world, world_at(9, 51821), PATH_RELAY, 10);
        world_announce_all(world);
        world_pass(world, 30000, true);
    }
    cr_assert_arr_eq(&a.path, &b.path, sizeof(a.path));
}

Test(path, too_many_candidates_are_refused)
{
    struct path path;
    struct path_updates updates;
    struct path_endpoint list[PPN_ENDPOINTS_MAX + 1];
    for (size_t i = 0; i < PPN_ENDPOINTS_MAX + 1; i++)
        list[i] = (struct path_endpoint){.class = PATH_PUBLIC, .endpoint = world_at((uint8_t)i, 1)};
    path_init(&path, (struct ppn_instant){0}, 11);
    struct path_event event = {.kind = PATH_CANDIDATES};
    event.candidates.count = PPN_ENDPOINTS_MAX + 1;
    event.candidates.list = list;
    cr_assert_eq(path_step(&path, (struct ppn_instant){0}, &event, &updates), PPN_ERROR_INVALID);
    cr_assert_eq(updates.count, 0);
}

/* Paths that come and go at random, loss, busy machines: the invariants of world_step hold, and a
 * path that works is found within bounded time. */
static void random_life(uint64_t seed)
{
    struct world world;
    struct ppn_random random;
    ppn_random_init(&random, seed);
    world_begin(&world, seed);
    size_t count = 1 + ppn_random_below(&random, 6);
    for (size_t i = 0; i < count; i++) {
        enum path_class class = (enum path_class)ppn_random_below(&random, 4);
        uint16_t port = class == PATH_RELAY ? 51821 : 51820;
        struct target *one = world_add(&world, world_at((uint8_t)(i + 1), port), class,
                                       1 + (int64_t)ppn_random_below(&random, 150));
        one->payload_max = (uint16_t)(1280 + ppn_random_below(&random, 300));
        one->loss_percent = (uint8_t)ppn_random_below(&random, 10);
    }
    world_announce_all(&world);
    for (int round = 0; round < 60; round++) {
        struct target *one = &world.targets[ppn_random_below(&random, count)];
        struct path_event event = {.kind = PATH_PROBE_REQUESTED,
                                   .moved = ppn_random_below(&random, 2) == 0};
        switch (ppn_random_below(&random, 8)) {
        case 0:
            one->answers = !one->answers;
            break;
        case 1:
            one->relays = one->class == PATH_RELAY && !one->relays;
            break;
        case 2:
            event.kind = PATH_NETWORK_CHANGED;
            world_step(&world, &event);
            break;
        case 3:
            world_step(&world, &event);
            break;
        case 4:
            event.kind = PATH_HEARD;
            event.from = world_at((uint8_t)(1 + ppn_random_below(&random, 9)), 51820);
            world_step(&world, &event);
            break;
        case 5:
            world_announce_all(&world);
            break;
        default:
            break;
        }
        world_pass(&world, (int64_t)ppn_random_below(&random, 8000) + 10,
                   ppn_random_below(&random, 2) == 0);
    }
    for (size_t i = 0; i < count; i++) {
        world.targets[i].answers = true;
        world.targets[i].relays = world.targets[i].class == PATH_RELAY;
        world.targets[i].loss_percent = 0;
        world.targets[i].payload_max = 1500;
    }
    const struct path_event requested = {.kind = PATH_PROBE_REQUESTED};
    world_step(&world, &requested);
    world_pass(&world, 5000, true);
    const struct path_candidate *candidate = path_current(&world.path);
    cr_assert(candidate != NULL && candidate->proven, "seed %llu", (unsigned long long)seed);
    enum path_class best = PATH_RELAY;
    for (size_t i = 0; i < count; i++)
        best = world.targets[i].class < best ? world.targets[i].class : best;
    world_pass(&world, 660000, true);
    cr_assert_eq(world_class(&world), best, "seed %llu", (unsigned long long)seed);
    cr_assert_eq(path_mtu(&world.path), PATH_MTU_MAX, "seed %llu", (unsigned long long)seed);
}

Test(path, whatever_happens_the_best_path_is_found)
{
    for (uint64_t seed = 1; seed <= 40; seed++)
        random_life(seed);
}

static struct ppn_endpoint bridge(uint16_t port)
{
    struct ppn_endpoint endpoint = world_at(1, port);
    memcpy(endpoint.address + 12, (const uint8_t[]){127, 83, 0, 1}, 4);
    return endpoint;
}

Test(path, tcp_is_used_only_if_nothing_else_answers)
{
    static const enum path_class better[] = {PATH_RELAY, PATH_PUNCHED, PATH_PUBLIC, PATH_LAN};
    for (size_t i = 0; i < sizeof(better) / sizeof(better[0]); i++) {
        struct world world;
        world_begin(&world, 1);
        bool mailbox = better[i] == PATH_RELAY;
        world_add(&world, world_at(9, mailbox ? 51821 : 51820), better[i], 90)->answers = false;
        world.targets[0].relays = false;
        world_add(&world, bridge(51821), PATH_RELAY_TCP, 5)->relays = true;
        world_announce_all(&world);
        world_pass(&world, 20000, true);
        cr_assert_eq(world_class(&world), PATH_RELAY_TCP);
        world.targets[0].answers = true;
        world.targets[0].relays = mailbox;
        world_pass(&world, 80000, true);
        cr_assert_eq(world_class(&world), better[i], "although it is much slower");
    }
}

Test(path, a_ping_from_a_bridge_makes_a_tcp_candidate)
{
    struct world world;
    world_begin(&world, 1);
    world_add(&world, bridge(40000), PATH_TCP, 10);
    world_step(&world, &(struct path_event){.kind = PATH_HEARD, .from = bridge(40000)});
    world_pass(&world, 1000, true);
    cr_assert_eq(world_class(&world), PATH_TCP);
    cr_assert_eq(world.path.candidates[0].class, PATH_TCP);
}

Test(path, after_ten_seconds_without_answers_the_state_is_unanswered)
{
    struct world world;
    world_begin(&world, 31);
    cr_assert_eq(path_state(&world.path), PATH_UNANSWERED, "there are no candidates");
    world_add(&world, world_at(1, 51820), PATH_PUBLIC, 10);
    world_add(&world, world_at(2, 51820), PATH_PUNCHED, 10);
    world_announce_all(&world);
    cr_assert_eq(path_state(&world.path), PATH_PROBING);
    world_pass(&world, 1000, true);
    cr_assert_eq(path_state(&world.path), PATH_PROVEN);
    const struct path_event changed = {.kind = PATH_NETWORK_CHANGED};
    world.targets[0].answers = world.targets[1].answers = false;
    world_step(&world, &changed);
    cr_assert_eq(path_state(&world.path), PATH_PROBING);
    world_pass(&world, 9000, true);
    cr_assert_eq(path_state(&world.path), PATH_PROBING);
    world_pass(&world, 4000, true);
    cr_assert_eq(path_state(&world.path), PATH_UNANSWERED);
}

Test(path, some_addresses_cannot_belong_to_another_machine)
{
    static const uint8_t mesh[16] = {0xfd, 1, 2, 3, 4, 5, [15] = 1};
    static const struct {
        uint8_t address[16];
        uint16_t port;
        bool dialable;
    } rows[] = {
        {{[10] = 0xff, 0xff, 203, 0, 113, 1}, 1, true},
        {{[10] = 0xff, 0xff, 203, 0, 113, 1}, 0, false},
        {{[10] = 0xff, 0xff, 192, 168, 1, 1}, 1, true},
        {{[10] = 0xff, 0xff, 127, 0, 0, 1}, 1, false},
        {{[10] = 0xff, 0xff, 169, 254, 0, 1}, 1, false},
        {{[10] = 0xff, 0xff, 224, 0, 0, 1}, 1, false},
        {{[10] = 0xff, 0xff, 0, 0, 0, 0}, 1, false},
        {{[15] = 1}, 1, false},
        {{0xfe, 0x80, [15] = 1}, 1, false},
        {{0xff, 2, [15] = 1}, 1, false},
        {{0xfd, 1, 2, 3, 4, 5, [15] = 9}, 1, false},
        {{0xfd, 0, 2, 3, 4, 5, [15] = 9}, 1, false},
        {{0xfd, 2, 2, 3, 4, 5, [15] = 9}, 1, true},
        {{0xfd, 1, 2, 3, 4, 6, [15] = 9}, 1, true},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct ppn_endpoint endpoint = {.port = rows[i].port};
        memcpy(endpoint.address, rows[i].address, 16);
        cr_assert_eq(path_dialable(&endpoint, mesh), rows[i].dialable, "row %zu", i);
    }
}
