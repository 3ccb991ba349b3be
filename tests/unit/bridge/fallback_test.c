// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "lib/model/endpoint.h"
#include "wg/bridge/fallback.h"

/* A network in virtual time: it answers each request after 50 ms, or lets nothing out. Bridges
 * come up after 200 ms, but those to `dead`. */
struct network {
    struct fallback fallback;
    int64_t now_ms;
    bool blocked;
    int64_t answer_ms;  /* due; 0: none */
    int64_t traffic_ms; /* the path core asks a relay so often; 0: never */
    int requests;
    uint8_t dead; /* a relay */
    struct {
        uint32_t serial;
        int64_t since_ms;
    } seen[FALLBACK_BRIDGES_MAX];
};

static struct ppn_instant at(int64_t ms)
{
    return (struct ppn_instant){ms * 1000000};
}

static struct ppn_node_id relay(uint8_t n)
{
    return (struct ppn_node_id){{n}};
}

static struct ppn_endpoint ipv4(uint8_t n, uint16_t port)
{
    return (struct ppn_endpoint){{[10] = 0xff, 0xff, 203, 0, 113, n}, port};
}

static void step(struct network *network, const struct fallback_event *event)
{
    struct fallback_update update;
    bool was = network->fallback.on;
    fallback_step(&network->fallback, at(network->now_ms), event, &update);
    cr_assert_eq(update.changed, was != network->fallback.on);
    for (int i = 0; i < FALLBACK_BRIDGES_MAX; i++) {
        const struct fallback_bridge *bridge = &network->fallback.bridges[i];
        if (bridge->serial != network->seen[i].serial) {
            network->seen[i].serial = bridge->serial;
            network->seen[i].since_ms = network->now_ms;
        }
    }
    if (update.count == 0)
        return;
    network->requests++;
    if (!network->blocked && network->answer_ms == 0)
        network->answer_ms = network->now_ms + 50;
}

static void tell(struct network *network, enum fallback_event_kind kind)
{
    struct ppn_endpoint place = ipv4(1, 51821);
    struct fallback_event event = {.kind = kind, .endpoint = &place, .ipv4 = true};
    step(network, &event);
}

static void raise_bridges(struct network *network)
{
    for (uint32_t i = 0; i < FALLBACK_BRIDGES_MAX; i++) {
        const struct fallback_bridge *bridge = &network->fallback.bridges[i];
        struct fallback_event up = {.kind = FALLBACK_BRIDGE, .bridge = i, .up = true};
        if (bridge->serial != 0 && !bridge->up && bridge->relay.bytes[0] != network->dead &&
            network->now_ms >= network->seen[i].since_ms + 200)
            step(network, &up);
    }
}

/* Until `ms`, or until it is on or off as wanted. */
static void run(struct network *network, int64_t ms, int until)
{
    int64_t asked_ms = network->now_ms;
    while (network->now_ms < ms && (until < 0 || network->fallback.on != (until == 1))) {
        network->now_ms += 10;
        if (network->answer_ms != 0 && network->now_ms >= network->answer_ms) {
            network->answer_ms = 0;
            tell(network, FALLBACK_ANSWERED);
        }
        if (network->traffic_ms != 0 && network->now_ms - asked_ms >= network->traffic_ms) {
            asked_ms = network->now_ms;
            tell(network, FALLBACK_ASKED);
            if (!network->blocked && network->answer_ms == 0)
                network->answer_ms = network->now_ms + 50;
        }
        raise_bridges(network);
        if (ppn_due(fallback_deadline(&network->fallback), at(network->now_ms)))
            tell(network, FALLBACK_TICK);
    }
}

/* Relays 1 to `last` have the right, and their profiles are known. */
static void relays(struct network *network, uint8_t last)
{
    struct ppn_node_id ids[FALLBACK_RELAYS_MAX];
    struct fallback_event event = {.kind = FALLBACK_RELAYS, .ids = ids, .count = last};
    for (uint8_t n = 1; n <= last; n++)
        ids[n - 1] = relay(n);
    step(network, &event);
    for (uint8_t n = 1; n <= last; n++) {
        struct ppn_profile profile = {.candidate_count = 1,
                                      .candidates = {{ipv4(n, 51820), PPN_ENDPOINT_PUBLIC}},
                                      .relay_port = 51821,
                                      .relay_tcp_port = 443};
        event = (struct fallback_event){
            .kind = FALLBACK_PROFILE, .id = &ids[n - 1], .profile = &profile};
        step(network, &event);
    }
}

static struct network started(bool blocked)
{
    struct network network = {.now_ms = 1000, .blocked = blocked};
    fallback_init(&network.fallback, at(1000));
    cr_assert_eq(fallback_deadline(&network.fallback).ns, PPN_NEVER.ns);
    tell(&network, FALLBACK_NETWORK_CHANGED);
    relays(&network, 1);
    return network;
}

/* The relays that bridges lead to, as digits in the order of their numbers. */
static int bridged(const struct network *network)
{
    int digits = 0;
    for (uint8_t n = 1; n <= FALLBACK_RELAYS_MAX; n++) {
        for (int i = 0; i < FALLBACK_BRIDGES_MAX; i++) {
            const struct fallback_bridge *bridge = &network->fallback.bridges[i];
            if (bridge->serial != 0 && bridge->relay.bytes[0] == n)
                digits = digits * 10 + n;
        }
    }
    return digits;
}

Test(fallback, a_blocked_network_is_known_after_three_seconds)
{
    struct network network = started(true);
    run(&network, 60000, 1);
    cr_assert(network.fallback.on);
    cr_assert_eq(network.now_ms, 1000 + FALLBACK_ASKS * FALLBACK_ASK_MS);
    network.requests = 0;
    run(&network, network.now_ms + 60000, 0);
    cr_assert(network.fallback.on);
    cr_assert(network.requests >= 19 && network.requests <= 21);
}

Test(fallback, it_ends_with_the_first_answer)
{
    struct network network = started(true);
    run(&network, 30000, -1);
    network.blocked = false;
    int64_t opened = network.now_ms;
    run(&network, 60000, 0);
    cr_assert_not(network.fallback.on);
    cr_assert(network.now_ms - opened <= FALLBACK_RETRY_MS + 60);
}

Test(fallback, only_a_mailbox_shows_that_relaying_works)
{
    struct network network = started(true);
    const struct ppn_node_id id = relay(1);
    const struct ppn_profile profile = {.candidate_count = 1,
                                        .candidates = {{ipv4(1, 51820), PPN_ENDPOINT_PUBLIC}},
                                        .relay_port = 51821,
                                        .relay_port_last = 52077,
                                        .relay_tcp_port = 443};
    step(&network,
         &(struct fallback_event){.kind = FALLBACK_PROFILE, .id = &id, .profile = &profile});
    run(&network, 30000, 1);

    for (uint16_t port = 51820; port <= 51822; port++) {
        const struct ppn_endpoint from = ipv4(1, port);
        step(&network, &(struct fallback_event){.kind = FALLBACK_ANSWERED, .endpoint = &from});
        cr_assert_eq(network.fallback.on, port < 51822);
    }
}

Test(fallback, with_traffic_by_udp_no_more_pings_are_sent)
{
    struct network network = started(false);
    run(&network, 2000, -1);
    cr_assert_eq(network.requests, 1);
    network.traffic_ms = 15000;
    run(&network, 3600000, -1);
    cr_assert_eq(network.requests, 1);
    cr_assert_not(network.fallback.on);
}

Test(fallback, an_idle_pool_sends_one_ping_in_twenty_seconds)
{
    struct network network = started(false);
    run(&network, 3601000, -1);
    cr_assert(network.requests >= 178 && network.requests <= 181, "%d", network.requests);
}

Test(fallback, a_network_that_is_blocked_later_is_left_within_five_seconds)
{
    struct network network = started(false);
    network.traffic_ms = 1000;
    run(&network, 100000, -1);
    network.blocked = true;
    network.answer_ms = 0;
    run(&network, 200000, 1);
    cr_assert(network.fallback.on);
    cr_assert(network.now_ms - 100000 <= 5100, "%lld ms", (long long)network.now_ms - 100000);
}

Test(fallback, one_lost_answer_does_not_turn_it_on)
{
    struct network network = started(false);
    network.traffic_ms = 5000;
    for (int64_t s = 10; s < 600; s += 10) {
        run(&network, s * 1000, -1);
        network.answer_ms = 0;
        cr_assert_not(network.fallback.on);
    }
}

Test(fallback, after_a_network_change_it_starts_again)
{
    struct network network = started(false);
    network.traffic_ms = 1000;
    run(&network, 50500, -1);
    network.blocked = true;
    network.answer_ms = network.traffic_ms = 0;
    tell(&network, FALLBACK_NETWORK_CHANGED);
    run(&network, 100000, 1);
    cr_assert_eq(network.now_ms, 50500 + FALLBACK_ASKS * FALLBACK_ASK_MS);
    uint32_t serial = network.fallback.bridges[0].serial;
    tell(&network, FALLBACK_NETWORK_CHANGED);
    cr_assert(network.fallback.on, "the fallback stays on until UDP answers");
    cr_assert(network.fallback.bridges[0].serial > serial, "but there is a new connection");
}

Test(fallback, without_relays_there_is_nothing_to_ask)
{
    struct network network = started(true);
    run(&network, 30000, 1);
    relays(&network, 0);
    cr_assert_not(network.fallback.on);
    cr_assert_eq(bridged(&network), 0);
    run(&network, 60000, -1);
    cr_assert_eq(fallback_deadline(&network.fallback).ns, PPN_NEVER.ns);
    tell(&network, FALLBACK_ASKED);
    cr_assert_eq(fallback_deadline(&network.fallback).ns, PPN_NEVER.ns);
}

/* The timer fires late. The answers are read before the next ping is sent. */
Test(fallback, a_busy_machine_does_not_turn_it_on)
{
    struct network network = started(false);
    run(&network, 30000, -1);
    for (int stall = 0; stall < 20; stall++) {
        network.now_ms += 25000;
        tell(&network, FALLBACK_TICK);
        cr_assert_not(network.fallback.on);
        run(&network, network.now_ms + 100, -1);
        cr_assert_not(network.fallback.asking);
    }
}

Test(fallback, bridges_to_the_first_relays_exist_while_it_is_on_and_a_little_longer)
{
    struct network network = started(true);
    relays(&network, 4);
    cr_assert_eq(bridged(&network), 0);
    run(&network, 30000, 1);
    cr_assert_eq(bridged(&network), 12);
    uint32_t serial = network.fallback.bridges[0].serial;
    run(&network, 60000, -1);
    cr_assert_eq(network.fallback.bridges[0].serial, serial, "an existing bridge stays");
    network.blocked = false;
    run(&network, 90000, 0);
    int64_t over = network.now_ms;
    run(&network, over + (FALLBACK_LINGER_S * 1000) - 100, -1);
    cr_assert_eq(bridged(&network), 12);
    run(&network, over + (FALLBACK_LINGER_S * 1000) + 100, -1);
    cr_assert_eq(bridged(&network), 0);
}

Test(fallback, a_relay_that_does_not_answer_is_replaced)
{
    struct network network = started(true);
    relays(&network, 3);
    network.dead = 1;
    run(&network, 30000, 1);
    int64_t began = network.now_ms;
    cr_assert_eq(bridged(&network), 12);
    while (bridged(&network) == 12 && network.now_ms < 60000)
        run(&network, network.now_ms + 10, -1);
    cr_assert_eq(bridged(&network), 23);
    cr_assert(network.now_ms - began >= FALLBACK_REPLACE_MS);
    cr_assert(network.now_ms - began <= FALLBACK_REPLACE_MS + FALLBACK_RETRY_MS);
    run(&network, 120000, -1);
    cr_assert_eq(bridged(&network), 23, "those that answer stay");
    relays(&network, 2);
    cr_assert_eq(bridged(&network), 12, "there is no other");
    run(&network, 180000, -1);
    cr_assert_eq(bridged(&network), 12);
}

/* The endpoints for pings and for the TCP connection, for different knowledge of the relay. */
Test(fallback, a_relay_is_found_by_its_profile_or_by_a_hint)
{
    const struct ppn_endpoint six = {{0x20, 0x01, 0x0d, 0xb8, [15] = 6}, 51820}, none = {{0}, 0};
    const struct ppn_endpoint four = ipv4(4, 51820),
                              local = {{[10] = 0xff, 0xff, 127, 83, 0, 1}, 5};
    static const struct ppn_node_id one = {{1}};
    const struct {
        const char *what;
        bool ipv4, said;
        struct ppn_endpoint hint, public[2];
        uint16_t port, tcp_port;
        struct ppn_endpoint asked, to; /* port 0: not at all */
    } rows[] = {
        {"nothing", true, false, none, {none}, 0, 0, none, none},
        {"reached", true, false, ipv4(9, 5000), {none}, 0, 0, ipv4(9, 5000), ipv4(9, 443)},
        {"by a bridge", true, false, local, {none}, 0, 0, none, none},
        {"ipv4", true, true, ipv4(9, 5000), {six, four}, 600, 700, ipv4(4, 600), ipv4(4, 700)},
        {"ipv6",
         false,
         true,
         none,
         {four, six},
         600,
         700,
         {{0x20, 0x01, 0x0d, 0xb8, [15] = 6}, 600},
         {{0x20, 0x01, 0x0d, 0xb8, [15] = 6}, 700}},
        {"the other one", false, true, none, {four}, 600, 700, ipv4(4, 600), ipv4(4, 700)},
        {"no relay", true, true, ipv4(9, 5000), {four}, 0, 0, none, none},
        {"udp only", true, true, none, {four}, 600, 0, none, none},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct network network = {.now_ms = 1000, .blocked = true};
        struct ppn_profile profile = {.relay_port = rows[i].port,
                                      .relay_tcp_port = rows[i].tcp_port};
        struct fallback_event event = {.kind = FALLBACK_NETWORK_CHANGED, .ipv4 = rows[i].ipv4};
        for (int k = 0; k < 2 && rows[i].public[k].port != 0; k++)
            profile.candidates[profile.candidate_count++] =
                (struct ppn_candidate){rows[i].public[k], PPN_ENDPOINT_PUBLIC};
        fallback_init(&network.fallback, at(1000));
        step(&network, &event);
        event = (struct fallback_event){.kind = FALLBACK_RELAYS, .ids = &one, .count = 1};
        step(&network, &event);
        struct fallback_update update = {.count = 0};
        event = (struct fallback_event){
            .kind = FALLBACK_HINT, .id = &one, .endpoint = &rows[i].hint, .profile = &profile};
        if (rows[i].hint.port != 0)
            fallback_step(&network.fallback, at(1000), &event, &update);
        event.kind = FALLBACK_PROFILE;
        if (rows[i].said)
            fallback_step(&network.fallback, at(2000), &event, &update);
        cr_assert_eq(update.count, rows[i].asked.port != 0, "%s", rows[i].what);
        if (update.count > 0) {
            cr_assert(ppn_endpoint_equal(&update.requests[0].to, &rows[i].asked), "%s",
                      rows[i].what);
            cr_assert_eq(update.requests[0].relay_port, rows[i].said);
        }
        run(&network, 20000, 1);
        const struct fallback_bridge *bridge = &network.fallback.bridges[0];
        cr_assert_eq(network.fallback.on, rows[i].to.port != 0, "%s", rows[i].what);
        cr_assert(bridge->serial == 0 || ppn_endpoint_equal(&bridge->to, &rows[i].to), "%s",
                  rows[i].what);
    }
}
