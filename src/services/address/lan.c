// SPDX-License-Identifier: ISC
#include "services/address/lan.h"

#include <string.h>

#include "lib/base/log.h"
#include "lib/model/endpoint.h"
#include "lib/os/os_address.h"
#include "lib/os/os_net.h"
#include "lib/os/os_public.h"
#include "lib/os/os_random.h"
#include "node/mesh/paths_data.h"

#define OWN_INTERFACE_PREFIX "ppn"

struct missing {
    uint32_t count;
    struct ppn_node_id ids[NODE_PATHS_MAX];
};

static void list_missing(const struct node_flows *flows, struct missing *missing)
{
    const struct node_pool *pool = flows->pool;
    struct node_member member;
    missing->count = 0;
    if ((node_rights(pool) & PPN_RIGHT_RENTED) != 0)
        return;

    for (uint32_t cursor = 0;
         missing->count < NODE_PATHS_MAX && node_member_next(pool, &cursor, &member);) {
        if ((member.rights & PPN_RIGHT_RENTED) == 0 && !node_member_alive(pool, &member.id) &&
            node_mesh_pair_key(flows->mesh, &member.id) != NULL &&
            node_mesh_proven_path(flows->mesh, &member.id) == NULL)
            missing->ids[missing->count++] = member.id;
    }
}

/* ---- sending ---- */

/* An interface with a public IPv4 address is on a provider's network. A public IPv6 address does
 * not show that, because offices have those too. */
static bool faces_internet(const struct os_net_addresses *own, const char *interface)
{
    for (const struct os_net_address *one = own->list; one < own->list + own->count; one++) {
        if (strcmp(one->interface, interface) == 0 && ppn_address_is_ipv4(one->address) &&
            os_address_is_public(one->address))
            return true;
    }
    return false;
}

/* `interfaces` point into `own`. */
static void list_sources(const struct node_pool *pool, const struct os_net_addresses *own,
                         struct discovery_sources *sources,
                         const char *interfaces[static DISCOVERY_SOURCES_MAX])
{
    for (uint32_t i = 0; i < own->count && sources->count < DISCOVERY_SOURCES_MAX; i++) {
        const struct os_net_address *one = &own->list[i];
        if (!one->up || one->loopback || one->link_local || one->temporary ||
            strcmp(one->interface, pool->options.interface) == 0 ||
            strncmp(one->interface, OWN_INTERFACE_PREFIX, strlen(OWN_INTERFACE_PREFIX)) == 0 ||
            faces_internet(own, one->interface))
            continue;

        interfaces[sources->count] = one->interface;
        memcpy(sources->addresses[sources->count++], one->address, sizeof(one->address));
    }
}

/* The port on which the member listens. Without a profile, this machine's is the best guess. */
static uint16_t port_of(const struct node_pool *pool, const struct ppn_node_id *id)
{
    struct ppn_profile profile;
    bool known = node_profile_by_id(pool, id, &profile);
    for (uint32_t i = 0; known && i < profile.candidate_count; i++) {
        if (profile.candidates[i].kind == PPN_ENDPOINT_LAN)
            return profile.candidates[i].endpoint.port;
    }
    return pool->options.listen.port;
}

/* Sends one beacon to each port that a member of the round listens on. */
static void send_round(const struct node_flows *flows, const struct missing *missing,
                       struct discovery_round round, const char *interface,
                       const uint8_t address[static 16])
{
    struct beacon_claim claim = {.sender = flows->pool->identity.id,
                                 .source.port = flows->pool->options.listen.port};
    memcpy(claim.source.address, address, sizeof(claim.source.address));

    uint8_t beacon[BEACON_SIZE];
    uint16_t ports[BEACON_SLOTS];
    os_random_bytes(beacon, sizeof(beacon));
    beacon_init(beacon);
    for (uint32_t slot = 0; slot < round.count; slot++) {
        const struct ppn_node_id *id = &missing->ids[(round.first + slot) % missing->count];
        claim.key = node_mesh_pair_key(flows->mesh, id);
        beacon_put(beacon, slot, &claim);
        ports[slot] = port_of(flows->pool, id);
    }

    for (uint32_t slot = 0; slot < round.count; slot++) {
        uint32_t first = 0;
        while (ports[first] != ports[slot])
            first++;
        if (first == slot)
            node_mesh_broadcast(flows->mesh, interface, address, ports[slot],
                                ppn_slice(beacon, sizeof(beacon)));
    }
}

void address_lan_tick(struct address_lan *lan)
{
    const struct node_pool *pool = lan->flows->pool;
    struct missing missing;
    list_missing(lan->flows, &missing);
    if (missing.count > 0 && lan->discovery.missing == 0)
        ppn_log(PPN_LOG_INFO, "lan-search", "missing=%u", missing.count);

    struct os_net_addresses own;
    struct discovery_sources sources = {.count = 0};
    const char *interfaces[DISCOVERY_SOURCES_MAX];
    if (missing.count > 0 && os_net_addresses(&own, NULL) == PPN_OK)
        list_sources(pool, &own, &sources, interfaces);

    struct discovery_round round =
        discovery_step(&lan->discovery, os_now(pool->loop), missing.count, &sources);
    for (uint32_t i = 0; missing.count > 0 && round.count > 0 && i < sources.count; i++)
        send_round(lan->flows, &missing, round, interfaces[i], sources.addresses[i]);
}

/* ---- receiving ---- */

static void on_datagram(void *context, const struct ppn_endpoint *from, struct ppn_slice datagram)
{
    struct address_lan *lan = context;
    struct node_mesh *mesh = lan->flows->mesh;
    struct ppn_instant now = os_now(lan->flows->pool->loop);
    if (!beacon_is_well_formed(datagram) || !node_mesh_on_link(mesh, from->address) ||
        !node_mesh_dialable(mesh, from) || !discovery_may_check(&lan->discovery, now))
        return;

    struct missing missing;
    list_missing(lan->flows, &missing);
    for (const struct ppn_node_id *id = missing.ids; id < missing.ids + missing.count; id++) {
        const struct beacon_claim claim = {node_mesh_pair_key(mesh, id), *id, *from};
        if (!beacon_has(datagram, &claim))
            continue;

        uint64_t nonce = os_random_u64();
        if (discovery_probe(&lan->discovery, now, id, from, nonce))
            (void)node_mesh_ping(mesh, id, from, false, nonce);
    }
}

static void on_answer(void *context, const struct ppn_node_id *from, uint64_t nonce)
{
    struct address_lan *lan = context;
    const struct node_pool *pool = lan->flows->pool;
    struct ppn_endpoint at = discovery_answered(&lan->discovery, os_now(pool->loop), from, nonce);
    if (at.port == 0)
        return;

    char text[OS_ENDPOINT_TEXT], scratch[PPN_FINGERPRINT_TEXT];
    os_endpoint_text(&at, text);
    ppn_log(PPN_LOG_INFO, "lan-found", "node=%s endpoint=%s", node_member_name(pool, from, scratch),
            text);
    lan->found(lan->context, from, &at);
}

void address_lan_start(struct address_lan *lan)
{
    lan->listener =
        (struct node_mesh_listener){.answered = on_answer, .received = on_datagram, .context = lan};
    node_mesh_listen(lan->flows->mesh, &lan->listener);
}

void address_lan_stop(struct address_lan *lan)
{
    node_mesh_unlisten(lan->flows->mesh, &lan->listener);
}
