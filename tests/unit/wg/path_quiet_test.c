// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "path_world.h"

enum { PROBE_MS = 2000, GOSSIP_BYTES = 112 };

static void tell(struct world *world, enum path_gossip gossip)
{
    world_step(world, &(struct path_event){.kind = PATH_GOSSIP, .gossip = gossip});
}

static void read_device(struct world *world, struct ppn_endpoint endpoint)
{
    world_step(world,
               &(struct path_event){.kind = PATH_WIREGUARD,
                                    .wireguard = {.has_endpoint = true,
                                                  .endpoint = endpoint,
                                                  .tx_bytes = world->tx_bytes += GOSSIP_BYTES,
                                                  .rx_bytes = world->rx_bytes += GOSSIP_BYTES}});
}

static void gossip_for(struct world *world, int64_t ms)
{
    for (; ms > 0; ms -= PROBE_MS) {
        world_pass(world, PROBE_MS, false);
        tell(world, PATH_GOSSIP_PING_SENT);
        tell(world, PATH_GOSSIP_ACK_RECEIVED);
        read_device(world, world->endpoint);
    }
}

/* A LAN path and a spare one through a relay, which have carried only gossip for 90 s. */
static void begin_quiet(struct world *world)
{
    world_begin(world, 1);
    world_add(world, world_at(1, 51820), PATH_LAN, 10);
    world_add(world, world_at(9, 51821), PATH_RELAY, 30);
    world_announce_all(world);
    gossip_for(world, 90000);
    cr_assert_eq(world_class(world), PATH_LAN);
}

static uint64_t pings(const struct world *world, size_t candidate)
{
    return world->path.candidates[candidate].asked;
}

Test(path_quiet, gossip_replaces_pings_but_no_binds)
{
    struct world world;
    begin_quiet(&world);
    const struct world before = world;
    gossip_for(&world, PATH_QUIET_CHECK_MS);

    cr_assert_geq(pings(&world, 0) - pings(&before, 0), PATH_QUIET_CHECK_MS / PATH_QUIET_PING_MS);
    cr_assert_leq(pings(&world, 0) - pings(&before, 0), 3);
    cr_assert_eq(pings(&world, 1) - pings(&before, 1), 1);
    cr_assert_eq(world.large - before.large, 1);
    cr_assert_geq(world.binds - before.binds, PATH_QUIET_CHECK_MS / PATH_PING_SPARE_MS - 1);
    cr_assert_leq(ppn_to_ms(ppn_between(world.path.candidates[0].heard_at, world.now)), PROBE_MS);
}

Test(path_quiet, a_missing_ack_is_followed_by_a_ping)
{
    struct world world;
    begin_quiet(&world);
    world.targets[0].answers = false;
    tell(&world, PATH_GOSSIP_PING_SENT);
    world_pass(&world, 1700, false);
    cr_assert_eq(world_class(&world), PATH_RELAY);
}

Test(path_quiet, requests_stop_counting_once_one_is_repeated)
{
    struct world world;
    begin_quiet(&world);
    world.targets[0].answers = false;
    tell(&world, PATH_GOSSIP_PING_RECEIVED);
    for (int i = 0; i < 6; i++) {
        tell(&world, PATH_GOSSIP_PING_RECEIVED);
        world_pass(&world, 1000, false);
    }
    cr_assert_eq(world_class(&world), PATH_RELAY);
}

Test(path_quiet, gossip_that_took_another_path_does_not_keep_the_old_one)
{
    struct world world;
    begin_quiet(&world);
    world.targets[0].answers = false;
    read_device(&world, world.path.candidates[1].endpoint);
    world_pass(&world, 1600, false);
    cr_assert_eq(world_class(&world), PATH_RELAY);
}

static void send_burst(struct world *world, uint64_t bytes)
{
    world->tx_bytes += bytes;
    gossip_for(world, PROBE_MS);
}

Test(path_quiet, the_mtu_is_checked_as_soon_as_tcp_repeats_a_large_packet)
{
    static const uint64_t repeats[][2] = {{5, 0}, {1, 4}, {4, 1}};
    for (size_t i = 0; i < sizeof(repeats) / sizeof(*repeats); i++) {
        struct world world;
        begin_quiet(&world);
        world.targets[0].payload_max = 1372;
        gossip_for(&world, 60000);
        cr_assert_eq(path_mtu(&world.path), PATH_MTU_MAX);

        send_burst(&world, repeats[i][0] * PATH_MTU_MAX);
        send_burst(&world, repeats[i][1] * PATH_MTU_MAX);
        world_pass(&world, 1600, false);
        cr_assert_leq(path_mtu(&world.path), 1328, "row %zu", i);
    }
}

Test(path_quiet, the_mtu_is_checked_after_a_single_large_packet_without_an_answer)
{
    struct world world;
    begin_quiet(&world);
    world.targets[0].payload_max = 1372;
    gossip_for(&world, 60000);

    send_burst(&world, PATH_MTU_MAX);
    gossip_for(&world, 4000);
    cr_assert_leq(path_mtu(&world.path), 1328);
}

Test(path_quiet, short_exchanges_cause_no_pings)
{
    struct world world;
    begin_quiet(&world);
    const struct world before = world;
    for (int i = 0; i < 5; i++) {
        world.rx_bytes += 2000;
        send_burst(&world, 2000);
        gossip_for(&world, 18000);
    }
    cr_assert_eq(pings(&world, 0), pings(&before, 0));
    cr_assert_eq(world.large, before.large);
}

Test(path_quiet, a_spare_path_is_pinged_again_when_its_relay_stops_answering)
{
    struct world world;
    begin_quiet(&world);
    world.targets[1].relays = false;
    for (int ms = 0; world.path.candidates[1].bound; ms += PROBE_MS) {
        cr_assert_leq(ms, PATH_PING_SPARE_MS + PROBE_MS);
        gossip_for(&world, PROBE_MS);
    }
    gossip_for(&world, PROBE_MS);
    cr_assert_eq(path_candidate_status(&world.path, &world.path.candidates[1]), PATH_NO_RELAY);
}

Test(path_quiet, a_probe_request_brings_back_the_full_rate)
{
    struct world world;
    begin_quiet(&world);
    world_step(&world, &(struct path_event){.kind = PATH_PROBE_REQUESTED});
    uint64_t before = pings(&world, 0);
    gossip_for(&world, 30000);
    cr_assert_geq(pings(&world, 0) - before, 30000 / PATH_PING_LIGHT_MS - 1);
}
