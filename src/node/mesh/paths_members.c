// SPDX-License-Identifier: ISC
#include "node/mesh/paths_members.h"

#include <stdlib.h>
#include <string.h>

#include "lib/model/endpoint.h"
#include "lib/base/log.h"
#include "node/mesh/fallback.h"
#include "node/mesh/networks.h"
#include "node/mesh/paths_step.h"
#include "node/pool/pool.h"
#include "lib/os/os_address.h"
#include "lib/os/os_random.h"

/* ---- the candidates of a member ---- */

/* A relay keeps one address of this node for each bind, so only one endpoint of the relay is used:
 * the IPv4 one if this machine has IPv4. */
static bool relay_endpoint(const struct node_paths *paths, const struct member_path *relay,
                           struct ppn_endpoint *endpoint)
{
    bool found = false, wanted_ipv4 = node_networks_have_ipv4(paths->networks);
    for (uint32_t i = 0; i < relay->profile.candidate_count; i++) {
        const struct ppn_candidate *candidate = &relay->profile.candidates[i];
        bool fits = os_endpoint_is_ipv4(&candidate->endpoint) == wanted_ipv4;
        if (candidate->kind != PPN_ENDPOINT_PUBLIC || (found && !fits))
            continue;
        *endpoint = candidate->endpoint;
        endpoint->port = relay->profile.relay_port;
        found = true;
        if (fits)
            break;
    }
    return found;
}

/* Adds the relays over TCP. A member that is a relay itself is reached directly through its bridge;
 * this works even before its profile is known. */
static void add_bridges(const struct node_paths *paths, const struct member_path *member,
                        struct path_endpoint *list, size_t *count)
{
    struct node_fallback_bridge bridges[FALLBACK_BRIDGES_MAX];
    uint32_t bridge_count = node_fallback_bridges(paths->fallback, bridges);
    for (uint32_t i = 0; i < bridge_count; i++) {
        bool direct = ppn_node_id_equal(&bridges[i].relay, &member->id);
        list[(*count)++] =
            direct ? (struct path_endpoint){.class = PATH_TCP, .endpoint = bridges[i].wireguard}
                   : (struct path_endpoint){.class = PATH_RELAY_TCP, .endpoint = bridges[i].port};
    }
}

static void offer(struct node_paths *paths, struct member_path *member)
{
    struct path_endpoint list[PATH_CANDIDATES_MAX];
    struct path_event event = {.kind = PATH_CANDIDATES, .candidates.list = list};
    uint32_t relays = 0;
    event.candidates.count =
        node_networks_named(paths->networks, &member->profile, paths->pool->mesh_address, list);
    for (uint32_t i = 0; member->has_profile && i < paths->count && relays < PATH_RELAYS_MAX; i++) {
        const struct member_path *relay = paths->members[i];
        struct ppn_endpoint endpoint;
        if (relay == member || relay->profile.relay_port == 0 ||
            !relay_endpoint(paths, relay, &endpoint))
            continue;
        list[event.candidates.count++] =
            (struct path_endpoint){.class = PATH_RELAY, .endpoint = endpoint};
        relays++;
    }
    add_bridges(paths, member, list, &event.candidates.count);
    event.candidates.behind_nat = paths->behind_nat;
    node_paths_step(paths, member, &event);
}

static void offer_all(struct node_paths *paths)
{
    for (uint32_t i = 0; i < paths->count; i++) {
        if (paths->members[i]->has_profile)
            offer(paths, paths->members[i]);
    }
    node_paths_arm(paths);
}

/* ---- members ---- */

static struct member_path *add(struct node_paths *paths, const struct ppn_node_id *id)
{
    const struct node_pool *pool = paths->pool;
    struct member_path *member = calloc(1, sizeof(*member));
    if (member == NULL || wire_path_key(&pool->network, pool->identity.secret_key,
                                        &pool->identity.id, id, &member->key) != PPN_OK) {
        free(member);
        return NULL;
    }
    wire_path_relay_key(&member->key, &member->relay_key);
    member->id = *id;
    member->tag = wire_path_tag(&pool->network, id);
    member->deadline = PPN_NEVER;
    path_init(&member->core, os_now(pool->loop), os_random_u64());
    return member;
}

/* Adds the members that may relay, or the others, to `kept`. False: there are more than
 * NODE_PATHS_MAX. */
static bool take(struct node_paths *paths, bool relays, struct member_path **kept, uint32_t *count)
{
    struct node_member row;
    uint32_t cursor = 0;
    while (node_member_next(paths->pool, &cursor, &row)) {
        if (((row.rights & PPN_RIGHT_RELAY) != 0) != relays ||
            ppn_node_id_equal(&row.id, &paths->pool->identity.id))
            continue;
        if (*count == NODE_PATHS_MAX)
            return false;
        struct member_path *member = node_paths_find(paths, &row.id);
        kept[*count] = member != NULL ? member : add(paths, &row.id);
        *count += kept[*count] != NULL;
    }
    return true;
}

/* Relays come first, because the paths to all others may need them. */
void node_paths_members(struct node_paths *paths)
{
    struct member_path *kept[NODE_PATHS_MAX];
    uint32_t count = 0;
    if (paths == NULL)
        return;
    bool all = take(paths, true, kept, &count) && take(paths, false, kept, &count);
    if (!all && !paths->crowded)
        ppn_log(PPN_LOG_WARN, "paths-full",
                "text=\"only %d members get pings; WireGuard tries the addresses of the "
                "others in turn\"",
                NODE_PATHS_MAX);
    paths->crowded = !all;
    for (uint32_t i = 0; i < paths->count; i++) {
        bool stays = false;
        for (uint32_t k = 0; k < count; k++)
            stays = stays || kept[k] == paths->members[i];
        if (!stays)
            free(paths->members[i]);
    }
    memcpy(paths->members, kept, count * sizeof(kept[0]));
    paths->count = count;
    node_fallback_members(paths->fallback);
    offer_all(paths);
}

/* The lead comes first, because a relay is used at its first public endpoint. */
static void insert_lead(struct member_path *member)
{
    struct ppn_profile *profile = &member->profile;
    if (member->lead.port == 0)
        return;

    memmove(profile->candidates + 1, profile->candidates,
            (PPN_ENDPOINTS_MAX - 1) * sizeof(*profile->candidates));
    profile->candidates[0] = (struct ppn_candidate){member->lead, PPN_ENDPOINT_PUBLIC};
    profile->candidate_count += profile->candidate_count < PPN_ENDPOINTS_MAX;
}

/* The profile of a relay changes the candidates of all members, any other profile only those of its
 * own node. */
void node_paths_profile(struct node_paths *paths, const struct ppn_node_id *id,
                        const struct ppn_profile *profile)
{
    struct member_path *member = node_paths_find(paths, id);
    if (member == NULL)
        return;
    bool relays = member->profile.relay_port != 0 || profile->relay_port != 0;
    member->profile = *profile;
    insert_lead(member);
    const struct fallback_event said = {
        .kind = FALLBACK_PROFILE, .id = id, .profile = &member->profile};
    node_fallback_tell(paths->fallback, &said);
    member->has_profile = true;
    member->is_public = false;
    for (uint32_t i = 0; i < profile->candidate_count; i++)
        member->is_public |= profile->candidates[i].kind == PPN_ENDPOINT_PUBLIC;
    if (relays) {
        offer_all(paths);
        return;
    }
    offer(paths, member);
    node_paths_arm(paths);
}

void node_paths_lead(struct node_paths *paths, const struct ppn_node_id *id,
                     const struct ppn_endpoint *lead)
{
    struct member_path *member = node_paths_find(paths, id);
    struct ppn_profile profile;
    if (member == NULL || ppn_endpoint_equal(&member->lead, lead))
        return;

    member->lead = *lead;
    if (node_profile_by_id(paths->pool, id, &profile)) {
        node_paths_profile(paths, id, &profile);
        return;
    }

    member->profile.candidate_count = 0;
    insert_lead(member);
    node_paths_hint(paths, id, lead);
    offer(paths, member);
    node_paths_arm(paths);
}

void node_paths_observed(struct node_paths *paths, const struct ppn_node_id *id,
                         const struct wg_peer_status *seen)
{
    struct path_event event = {.kind = PATH_WIREGUARD,
                               .wireguard.has_endpoint = seen->has_endpoint,
                               .wireguard.endpoint = seen->endpoint,
                               .wireguard.tx_bytes = seen->tx_bytes,
                               .wireguard.rx_bytes = seen->rx_bytes};
    struct member_path *member = node_paths_find(paths, id);
    if (member == NULL)
        return;
    node_paths_step(paths, member, &event);
    node_paths_arm(paths);
}

void node_paths_network_changed(struct node_paths *paths)
{
    struct path_event event = {.kind = PATH_NETWORK_CHANGED};
    if (paths == NULL)
        return;
    paths->seen_by_node = paths->seen_by_relay = (struct ppn_endpoint){{0}, 0};
    for (uint32_t i = 0; i < paths->count; i++)
        node_paths_step(paths, paths->members[i], &event);
    const struct fallback_event moved = {.kind = FALLBACK_NETWORK_CHANGED,
                                         .ipv4 = node_networks_have_ipv4(paths->networks)};
    node_fallback_tell(paths->fallback, &moved);
    offer_all(paths);
}

/* When UDP works again, all members get pings at once. */
void node_paths_fallback(struct node_paths *paths, bool udp_works)
{
    struct path_event event = {.kind = PATH_PROBE_REQUESTED};
    for (uint32_t i = 0; i < paths->count; i++) {
        offer(paths, paths->members[i]);
        if (udp_works)
            node_paths_step(paths, paths->members[i], &event);
    }
    node_paths_arm(paths);
}

void node_paths_hint(struct node_paths *paths, const struct ppn_node_id *id,
                     const struct ppn_endpoint *endpoint)
{
    const struct fallback_event reached = {.kind = FALLBACK_HINT, .id = id, .endpoint = endpoint};
    if (paths != NULL)
        node_fallback_tell(paths->fallback, &reached);
}
