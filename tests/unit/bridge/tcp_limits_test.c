// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <string.h>

#include "lib/base/random.h"
#include "wg/bridge/frame.h"
#include "wg/bridge/tcp_limits.h"

static const struct tcp_limits_config config = {51820, 51821, 51830};

static struct ppn_endpoint v4(uint8_t a, uint8_t b, uint8_t c, uint8_t d, uint16_t port)
{
    return (struct ppn_endpoint){{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, a, b, c, d}, port};
}

static struct ppn_endpoint home(uint16_t port)
{
    return v4(127, 0, 0, 1, port);
}

static struct ppn_instant at_s(int64_t s)
{
    return (struct ppn_instant){s * 1000000000};
}

static uint32_t enter(struct tcp_limits *limits, int64_t s, uint8_t host)
{
    struct ppn_endpoint source = v4(198, 51, 100, host, (uint16_t)(1000 + s));
    return tcp_limits_open(limits, at_s(s), &source);
}

/* The relay answers it. */
static void answered(struct tcp_limits *limits, int64_t s, uint32_t slot)
{
    struct ppn_endpoint relay = home(51821);
    uint16_t port;
    cr_assert_eq(tcp_limits_down(limits, at_s(s), slot, &relay, 80, &port), TCP_LIMITS_PASS);
    cr_assert_eq(port, 51821);
}

Test(bridge_tcp_limits, only_the_relay_s_ports_and_wireguard_are_reached)
{
    static struct tcp_limits limits;
    uint16_t port;
    tcp_limits_init(&limits, &config);
    uint32_t slot = enter(&limits, 0, 1);
    for (uint32_t asked = 0; asked <= UINT16_MAX; asked++) {
        uint32_t probe = slot;
        enum tcp_limits_verdict verdict = tcp_limits_up(&limits, probe, (uint16_t)asked, 0, &port);
        bool relay = asked >= 51821 && asked <= 51830;
        cr_assert_eq(verdict,
                     relay || asked == BRIDGE_PORT_WIREGUARD ? TCP_LIMITS_PASS : TCP_LIMITS_CLOSE);
        if (verdict == TCP_LIMITS_PASS)
            cr_assert_eq(port, relay ? asked : 51820);
    }
}

Test(bridge_tcp_limits, only_what_the_relay_and_wireguard_say_comes_back)
{
    static struct tcp_limits limits;
    const struct ppn_endpoint wrong[] = {
        home(51831), home(22), v4(10, 0, 0, 1, 51821), {{0xfd, 1}, 51821}};
    uint16_t port;
    tcp_limits_init(&limits, &config);
    uint32_t slot = enter(&limits, 0, 1);
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++)
        cr_assert_eq(tcp_limits_down(&limits, at_s(0), slot, &wrong[i], 80, &port),
                     TCP_LIMITS_DROP);
    cr_assert_eq(limits.stats.unanswered, 1, "that was no answer");
    struct ppn_endpoint node = home(51820);
    cr_assert_eq(tcp_limits_down(&limits, at_s(0), slot, &node, 92, &port), TCP_LIMITS_PASS);
    cr_assert_eq(port, BRIDGE_PORT_WIREGUARD);
    cr_assert_eq(limits.stats.unanswered, 0);
    cr_assert_eq(limits.stats.dropped.packets, 4);
}

Test(bridge_tcp_limits, a_connection_without_an_answer_has_little_time_and_few_bytes)
{
    static struct tcp_limits limits;
    bool reserved;
    uint16_t port;
    size_t sent = 0;
    tcp_limits_init(&limits, &config);
    uint32_t slot = enter(&limits, 0, 1);
    while (tcp_limits_up(&limits, slot, 51821, 1452, &port) == TCP_LIMITS_PASS)
        sent += 1452;
    cr_assert(sent <= TCP_LIMITS_UNANSWERED_BYTES);
    cr_assert_eq(tcp_limits_deadline(&limits).ns, at_s(TCP_LIMITS_UNANSWERED_S).ns);
    cr_assert_eq(tcp_limits_expired(&limits, at_s(TCP_LIMITS_UNANSWERED_S - 1), &reserved),
                 TCP_LIMITS_NONE);
    cr_assert_eq(tcp_limits_expired(&limits, at_s(TCP_LIMITS_UNANSWERED_S), &reserved), slot);
    cr_assert_not(reserved);
    cr_assert_not(tcp_limits_close(&limits, at_s(TCP_LIMITS_UNANSWERED_S), slot),
                  "it bound nothing");
    cr_assert_eq(tcp_limits_deadline(&limits).ns, PPN_NEVER.ns);
}

Test(bridge_tcp_limits, the_port_of_a_member_is_reserved_until_its_binds_expire)
{
    static struct tcp_limits limits;
    struct ppn_endpoint relay = home(51822);
    bool reserved;
    uint16_t port;
    tcp_limits_init(&limits, &config);
    uint32_t slot = enter(&limits, 0, 1);
    answered(&limits, 1, slot);
    cr_assert_eq(tcp_limits_expired(&limits, at_s(60), &reserved), TCP_LIMITS_NONE);
    cr_assert_eq(tcp_limits_expired(&limits, at_s(61), &reserved), slot);
    cr_assert(tcp_limits_close(&limits, at_s(61), slot));
    cr_assert_eq(limits.stats.open, 0);
    cr_assert_eq(tcp_limits_down(&limits, at_s(62), slot, &relay, 1452, &port), TCP_LIMITS_DROP,
                 "the port is only reserved");
    cr_assert_neq(enter(&limits, 62, 2), slot);
    cr_assert_eq(tcp_limits_expired(&limits, at_s(61 + TCP_LIMITS_RESERVED_S), &reserved), slot);
    cr_assert(reserved);
}

Test(bridge_tcp_limits, one_address_and_all_unanswered_connections_are_limited)
{
    static struct tcp_limits limits;
    tcp_limits_init(&limits, &config);
    uint32_t slots[TCP_LIMITS_SOURCE_MAX];
    for (uint32_t i = 0; i < TCP_LIMITS_SOURCE_MAX; i++) {
        slots[i] = enter(&limits, 0, 1);
        cr_assert_neq(slots[i], TCP_LIMITS_NONE);
    }
    cr_assert_eq(enter(&limits, 0, 1), TCP_LIMITS_NONE);
    for (uint32_t i = 0; i < TCP_LIMITS_SOURCE_MAX; i++)
        answered(&limits, 1, slots[i]);
    cr_assert_eq(enter(&limits, 1, 1), TCP_LIMITS_NONE);
    for (uint32_t i = 0; i < TCP_LIMITS_UNANSWERED_MAX; i++)
        cr_assert_neq(enter(&limits, 1, (uint8_t)(2 + i)), TCP_LIMITS_NONE);
    cr_assert_eq(enter(&limits, 1, 250), TCP_LIMITS_NONE);
    cr_assert_eq(limits.stats.refused, 3);
    struct ppn_endpoint one = {{0xfd, 0, 0, 0, 0, 0, 0, 1, 1}, 5}, other = {{0}, 6};
    tcp_limits_init(&limits, &config);
    other = one;
    other.address[15] = 9;
    for (uint32_t i = 0; i < TCP_LIMITS_SOURCE_MAX; i++)
        cr_assert_neq(tcp_limits_open(&limits, at_s(0), i % 2 == 0 ? &one : &other),
                      TCP_LIMITS_NONE);
    cr_assert_eq(tcp_limits_open(&limits, at_s(0), &other), TCP_LIMITS_NONE, "one /64 is one home");
}

/* With random events the counts are right, and members keep their slots. */
Test(bridge_tcp_limits, random_connections_keep_the_limits)
{
    static struct tcp_limits limits;
    enum { MEMBERS = 40, ROUNDS = 20000 };
    uint32_t member[MEMBERS], strangers[TCP_LIMITS_SLOTS] = {0};
    struct ppn_random random;
    ppn_random_init(&random, 3);
    tcp_limits_init(&limits, &config);
    for (uint32_t i = 0; i < MEMBERS; i++) {
        member[i] = enter(&limits, 0, (uint8_t)(i / 4));
        answered(&limits, 0, member[i]);
    }
    for (int round = 1; round < ROUNDS; round++) {
        int64_t s = round / 20;
        bool reserved;
        uint32_t slot;
        uint16_t port;
        while ((slot = tcp_limits_expired(&limits, at_s(s), &reserved)) != TCP_LIMITS_NONE) {
            if (!reserved)
                (void)tcp_limits_close(&limits, at_s(s), slot);
            strangers[slot] = 0;
        }
        if (round % 400 == 0)
            for (uint32_t i = 0; i < MEMBERS; i++)
                answered(&limits, s, member[i]);
        slot = enter(&limits, s, (uint8_t)(100 + ppn_random_u64(&random) % 100));
        if (slot != TCP_LIMITS_NONE)
            strangers[slot] = 1;
        slot = (uint32_t)(ppn_random_u64(&random) % TCP_LIMITS_SLOTS);
        if (strangers[slot] == 1 && tcp_limits_up(&limits, slot, (uint16_t)ppn_random_u64(&random),
                                                  1000, &port) == TCP_LIMITS_CLOSE) {
            (void)tcp_limits_close(&limits, at_s(s), slot);
            strangers[slot] = 0;
        }
        cr_assert(limits.stats.open >= MEMBERS && limits.stats.open <= TCP_LIMITS_OPEN_MAX);
        cr_assert_eq(limits.stats.open, limits.stats.unanswered + MEMBERS);
        cr_assert(limits.stats.unanswered <= TCP_LIMITS_UNANSWERED_MAX);
        cr_assert(!ppn_due(tcp_limits_deadline(&limits), at_s(s)));
    }
}
