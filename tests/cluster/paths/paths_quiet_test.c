// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <string.h>

#include "paths_world_internal.h"

/* Compares quiet paths with paths that are pinged at the full rate. n0 is a relay, and n1 and n2 are
 * public or behind two routers. `--verbose` prints the figures. */

enum pair { NEITHER_QUIET, BOTH_QUIET, ONLY_N1_QUIET, ONLY_N2_QUIET, PAIRS };
enum fault { CUT_BOTH_WAYS, CUT_FROM_N1, N2_DIES, FAULTS };
enum { SETTLE_S = 75, TRIALS = 30, SAMPLING_ERROR_MS = 600, SILENT_MS = 3'600'000, NO_NAT = 0 };

/* Gossip's intervals with 3, 16 and 8 members, and for members that do not observe each other. */
static const int64_t probes_ms[] = {2000, 3500, 7000, SILENT_MS};

static struct paths_world *settled(uint64_t seed, enum pair pair, int64_t probe_ms, int64_t nat_s)
{
    struct paths_world *w = paths_world_new(seed, nullptr);
    (void)paths_node(w, NET_INTERNET, true, true);
    for (int i = 0; i < 2; i++) {
        uint32_t segment = nat_s == NO_NAT
                               ? NET_INTERNET
                               : net_router(&w->net, NET_CONE, NET_INTERNET, ppn_seconds(nat_s));
        (void)paths_node(w, segment, nat_s == NO_NAT, false);
    }
    w->nodes[0].never_quiet = pair == NEITHER_QUIET;
    w->nodes[1].never_quiet = pair == NEITHER_QUIET || pair == ONLY_N2_QUIET;
    w->nodes[2].never_quiet = pair == NEITHER_QUIET || pair == ONLY_N1_QUIET;
    w->probe_ms = probe_ms;
    paths_start(w);
    paths_run_for(w, ppn_seconds(SETTLE_S));
    return w;
}

static void finish(struct paths_world *w)
{
    cr_assert_eq(w->broken, 0, "%s", w->first_broken);
    paths_world_free(w);
}

/* ---- detection ---- */

struct delay {
    int64_t mean_ms, worst_ms;
};

/* Until n1 has left the direct path and, if n2 lives, both use the relay. */
static int64_t recovery_ms(struct paths_world *w, enum fault fault)
{
    int direct = paths_best(w, 1, 2);
    cr_assert(paths_class(w, 1, 2) == direct && paths_class(w, 2, 1) == direct);
    paths_link(w, 1, 2)->cut = fault != N2_DIES;
    paths_link(w, 2, 1)->cut = fault == CUT_BOTH_WAYS;
    if (fault == N2_DIES)
        paths_sleep(w, 2);

    int64_t ms = 0;
    for (; fault == N2_DIES
               ? paths_class(w, 1, 2) == direct
               : paths_class(w, 1, 2) != PATH_RELAY || paths_class(w, 2, 1) != PATH_RELAY;
         ms += 50) {
        paths_run_for(w, ppn_ms(50));
        if (ms > 60'000)
            cr_assert_fail("the direct path is still in use");
    }
    return ms;
}

static struct delay delay_of(enum pair pair, int64_t probe_ms, enum fault fault)
{
    struct delay delay = {};
    for (int64_t trial = 0; trial < TRIALS; trial++) {
        struct paths_world *w =
            settled((uint64_t)trial, pair, probe_ms, trial % 2 == 0 ? NO_NAT : 120);
        paths_run_for(w, ppn_ms(trial * 30'000 / TRIALS));
        int64_t ms = recovery_ms(w, fault);
        delay.mean_ms += ms;
        delay.worst_ms = ms > delay.worst_ms ? ms : delay.worst_ms;
        finish(w);
    }
    delay.mean_ms /= TRIALS;
    return delay;
}

Test(cluster_paths_quiet, a_broken_path_or_a_dead_peer_is_found_as_soon)
{
    for (size_t i = 0; i < sizeof(probes_ms) / sizeof(*probes_ms); i++) {
        /* At the full rate: one interval, three timeouts, and the probe request to the peer. */
        int64_t worst_ms = (probes_ms[i] == SILENT_MS ? PATH_PING_IDLE_MS : PATH_PING_LIGHT_MS) +
                           PATH_MISSES_MAX * PATH_TIMEOUT_MIN_MS + 2 * PATH_PROBE_REQUEST_SOON_MS;
        for (enum fault fault = 0; fault < FAULTS; fault++) {
            struct delay full = delay_of(NEITHER_QUIET, probes_ms[i], fault);
            cr_expect_leq(full.worst_ms, worst_ms);
            for (enum pair pair = BOTH_QUIET; pair < PAIRS; pair++) {
                struct delay quiet = delay_of(pair, probes_ms[i], fault);
                cr_log_info("probes %ld, fault %d, pair %d: mean %ld for %ld ms, worst %ld for %ld",
                            probes_ms[i], fault, pair, quiet.mean_ms, full.mean_ms, quiet.worst_ms,
                            full.worst_ms);
                cr_expect_leq(quiet.worst_ms, worst_ms);
                cr_expect_leq(quiet.mean_ms, full.mean_ms + SAMPLING_ERROR_MS);
            }
        }
    }
}

/* ---- NAT mappings ---- */

static bool is_open(const struct paths_world *w, const struct ppn_endpoint *to)
{
    const struct net_router *router = &w->net.routers[0];
    for (uint32_t i = 0; i < router->mapping_count; i++) {
        const struct net_mapping *mapping = &router->mappings[i];
        if (memcmp(mapping->other.address, to->address, sizeof(to->address)) == 0 &&
            mapping->other.port == to->port && ppn_before(w->net.now, mapping->expires))
            return true;
    }
    return false;
}

/* For how many tenths of a second in five minutes n1's router would not let in n2's packets. */
static uint32_t closed_for(enum pair pair, int64_t probe_ms, int64_t nat_s, enum path_class class)
{
    struct paths_world *w = settled(1, pair, probe_ms, nat_s);
    paths_run_for(w, ppn_seconds(120));
    const struct path *core = &paths_link(w, 1, 2)->core;
    struct ppn_endpoint to = {};
    for (size_t i = 0; i < core->candidate_count; i++)
        to = core->candidates[i].class == class ? core->candidates[i].endpoint : to;
    cr_assert_neq(to.port, 0);

    uint32_t closed = 0;
    for (int i = 0; i < 3000; i++) {
        paths_run_for(w, ppn_ms(100));
        closed += !is_open(w, &to);
    }
    finish(w);
    return closed;
}

Test(cluster_paths_quiet, nat_mappings_stay_open_as_long)
{
    static const int64_t nats_s[] = {6, 11, 16, 30};
    for (size_t i = 0; i < sizeof(probes_ms) / sizeof(*probes_ms); i++) {
        for (size_t k = 0; k < sizeof(nats_s) / sizeof(*nats_s); k++) {
            for (enum path_class class = PATH_PUNCHED; class <= PATH_RELAY; class++) {
                uint32_t full = closed_for(NEITHER_QUIET, probes_ms[i], nats_s[k], class);
                for (enum pair pair = BOTH_QUIET; pair < PAIRS; pair++) {
                    uint32_t quiet = closed_for(pair, probes_ms[i], nats_s[k], class);
                    cr_log_info("probes %ld, NAT %ld s, %s, pair %d: closed %u for %u",
                                probes_ms[i], nats_s[k], path_class_name(class), pair, quiet, full);
                    cr_expect_leq(quiet, full + full / 10);
                }
            }
        }
    }
}

/* ---- traffic ---- */

static uint64_t request_bytes(enum pair pair, int64_t probe_ms)
{
    struct paths_world *w = settled(1, pair, probe_ms, NO_NAT);
    uint64_t before = w->request_bytes;
    paths_run_for(w, ppn_seconds(1200));
    uint64_t bytes = w->request_bytes - before;
    finish(w);
    return bytes;
}

Test(cluster_paths_quiet, a_quiet_path_needs_far_fewer_requests)
{
    static const uint64_t most_percent[] = {15, 15, 30, 70};
    for (size_t i = 0; i < sizeof(probes_ms) / sizeof(*probes_ms); i++) {
        uint64_t percent = 100 * request_bytes(BOTH_QUIET, probes_ms[i]) /
                           request_bytes(NEITHER_QUIET, probes_ms[i]);
        cr_log_info("probes %ld: %lu %%", probes_ms[i], percent);
        cr_expect_leq(percent, most_percent[i]);
    }
}
