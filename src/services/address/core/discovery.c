// SPDX-License-Identifier: ISC
#include "services/address/core/discovery.h"

#include "lib/model/endpoint.h"

struct discovery_round discovery_step(struct discovery *discovery, struct ppn_instant now,
                                      uint32_t missing, const struct discovery_sources *sources)
{
    if (missing > discovery->missing ||
        memcmp(sources, &discovery->sources, sizeof(*sources)) != 0) {
        discovery->round_at = discovery->earliest_round_at;
        discovery->pause = ppn_seconds(DISCOVERY_PAUSE_MIN_S);
    }
    discovery->missing = missing;
    discovery->sources = *sources;
    if (missing == 0 || sources->count == 0 || !ppn_due(discovery->round_at, now))
        return (struct discovery_round){.count = 0};

    discovery->earliest_round_at = ppn_after(now, ppn_seconds(DISCOVERY_PAUSE_MIN_S));
    discovery->round_at = ppn_after(now, discovery->pause);
    discovery->pause.ns *= 2;
    if (discovery->pause.ns > ppn_seconds(DISCOVERY_PAUSE_MAX_S).ns)
        discovery->pause = ppn_seconds(DISCOVERY_PAUSE_MAX_S);

    struct discovery_round round = {.first = discovery->turn % missing,
                                    .count = missing < BEACON_SLOTS ? missing : BEACON_SLOTS};
    discovery->turn = round.first + round.count;
    return round;
}

bool discovery_may_check(struct discovery *discovery, struct ppn_instant now)
{
    if (ppn_due(discovery->checks_until, now)) {
        discovery->checks_until = ppn_after(now, ppn_seconds(1));
        discovery->checks = 0;
    }
    if (discovery->checks == DISCOVERY_CHECKS_MAX)
        return false;

    discovery->checks++;
    return true;
}

bool discovery_probe(struct discovery *discovery, struct ppn_instant now,
                     const struct ppn_node_id *member, const struct ppn_endpoint *at,
                     uint64_t nonce)
{
    struct discovery_probe *unused = NULL;
    for (uint32_t i = 0; i < DISCOVERY_PROBES_MAX; i++) {
        struct discovery_probe *probe = &discovery->probes[i];
        if (ppn_due(probe->free_at, now))
            unused = probe;
        else if (ppn_node_id_equal(&probe->member, member) && ppn_endpoint_equal(&probe->at, at))
            return false;
    }
    if (unused == NULL)
        return false;

    *unused = (struct discovery_probe){.member = *member,
                                       .at = *at,
                                       .waiting = true,
                                       .nonce = nonce,
                                       .free_at = ppn_after(now, ppn_seconds(DISCOVERY_PROBE_S))};
    return true;
}

struct ppn_endpoint discovery_answered(struct discovery *discovery, struct ppn_instant now,
                                       const struct ppn_node_id *member, uint64_t nonce)
{
    for (uint32_t i = 0; i < DISCOVERY_PROBES_MAX; i++) {
        struct discovery_probe *probe = &discovery->probes[i];
        if (probe->waiting && probe->nonce == nonce && !ppn_due(probe->free_at, now) &&
            ppn_node_id_equal(&probe->member, member)) {
            probe->waiting = false;
            return probe->at;
        }
    }
    return (struct ppn_endpoint){.port = 0};
}
