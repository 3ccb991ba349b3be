// SPDX-License-Identifier: ISC
#include "services/devices/vpn/relay_choice.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/step.h"
#include "lib/model/endpoint.h"
#include "node/pool/flows.h"
#include "node/pool/shared_settings.h"
#include "node/pool/too_old.h"
#include "services/devices/pcs/sightings.h"
#include "services/devices/vpn/core/election.h"

static bool is_in_office(const struct node_pool *pool, const struct vpn_config *config,
                         const struct ppn_node_id *member)
{
    struct ppn_profile profile;
    return node_shared_trusted(pool, member) && node_profile_by_id(pool, member, &profile) &&
           node_lan_in(&config->lan, &profile, &profile);
}

/* ---- the relay ---- */

static void add_endpoints(const struct ppn_profile *profile, bool ipv4,
                          struct vpn_relay_endpoints *endpoints)
{
    for (uint32_t i = 0; i < profile->candidate_count; i++) {
        struct ppn_endpoint endpoint = profile->candidates[i].endpoint;
        endpoint.port = profile->relay_port;
        if (profile->candidates[i].kind == PPN_ENDPOINT_PUBLIC &&
            ppn_address_is_ipv4(endpoint.address) == ipv4)
            endpoints->list[endpoints->count++] = endpoint;
    }
}

enum ppn_error vpn_relay_locate(const struct node_pool *pool, const struct ppn_node_id *relay,
                                struct vpn_relay_endpoints *endpoints, struct ppn_failure *failure)
{
    struct node_member member;
    struct ppn_profile profile;
    *endpoints = (struct vpn_relay_endpoints){.node = *relay};

    if (!node_member_now(pool, relay, &member))
        return ppn_fail_with(failure, PPN_ERROR_CONFLICT, PPN_NEXT(LIST_NODES),
                             "it is no longer in the pool; see {next}");
    endpoints->node = member.id;

    if ((member.rights & PPN_RIGHT_RELAY) == 0)
        return ppn_fail_with(failure, PPN_ERROR_CONFLICT, PPN_NEXT(SHOW_RIGHTS, member.name),
                             "it does not have the relay permission; see {next}");
    if (!node_profile_by_id(pool, &member.id, &profile) || profile.relay_port == 0)
        return ppn_fail_with(failure, PPN_ERROR_CONFLICT, PPN_NEXT(TEST_PORTS, member.name),
                             "it has no public address, or its relay is not running; see {next}");

    /* The name ends up in the devices' settings, and a rented machine may send anything. */
    struct vpn_config named = {.port = 0};
    if (vpn_endpoint_parse(profile.dns_name, &named))
        memcpy(endpoints->host, named.host, sizeof(named.host));

    add_endpoints(&profile, true, endpoints);
    add_endpoints(&profile, false, endpoints);
    if (endpoints->count == 0)
        return ppn_fail_with(failure, PPN_ERROR_CONFLICT, PPN_NEXT(SET_ADDRESS, member.name),
                             "it has no public address. To set one: {next}");
    return PPN_OK;
}

static enum ppn_error check_choice(const struct node_pool *pool, const struct vpn_config *config,
                                   const struct ppn_node_id *relay,
                                   struct vpn_relay_endpoints *endpoints,
                                   struct ppn_failure *failure)
{
    enum ppn_error error = vpn_relay_locate(pool, relay, endpoints, failure);
    if (is_in_office(pool, config, relay))
        return ppn_fail_with(
            failure, PPN_ERROR_CONFLICT, PPN_NEXT(LIST_NODES),
            "it is on the office network. Choose a machine outside it; see {next}");
    if (error == PPN_OK && node_member_is_too_old(pool, relay))
        return ppn_fail_with(failure, PPN_ERROR_CONFLICT, PPN_NEXT(UPGRADE),
                             "it runs an older version of PPN, and must be upgraded; see {next}");
    return error;
}

bool vpn_relay_is_eligible(const struct node_pool *pool, const struct vpn_config *config,
                           const struct ppn_node_id *relay)
{
    struct vpn_relay_endpoints endpoints;
    return check_choice(pool, config, relay, &endpoints, NULL) == PPN_OK;
}

enum ppn_error vpn_relay_choose(const struct node_pool *pool, const struct ppn_node_id *relay,
                                struct vpn_config *config, struct ppn_failure *failure)
{
    struct vpn_relay_endpoints endpoints;
    enum ppn_error error = check_choice(pool, config, relay, &endpoints, failure);
    if (error != PPN_OK)
        return error;

    config->relay = (struct vpn_relay){.node = *relay, .endpoint = endpoints.list[0]};
    memcpy(config->relay.host, endpoints.host, sizeof(endpoints.host));
    config->host[0] = '\0';
    config->port = VPN_PORT;
    return PPN_OK;
}

/* ---- the server ---- */

/* The relay itself never serves, so that it sees only ciphertext even if it is trusted. */
static bool vpn_relay_may_serve(const struct node_pool *pool, const struct vpn_config *config,
                                const struct ppn_node_id *member)
{
    struct ppn_profile profile;
    return !ppn_node_id_is_zero(&config->relay.node) && node_shared_trusted(pool, member) &&
           !node_member_was(pool, member, &config->relay.node) &&
           node_profile_by_id(pool, member, &profile) && !ppn_is_too_old(&profile);
}

bool vpn_can_serve(const struct node_flows *flows, const struct vpn_config *config,
                   const struct ppn_node_id *member)
{
    const struct node_pool *pool = flows->pool;
    struct ppn_profile profile, server;
    if (!node_shared_trusted(pool, member) || node_member_is_too_old(pool, member) ||
        !node_profile_by_id(pool, member, &profile))
        return false;
    if (vpn_uses_relay(config))
        return vpn_relay_may_serve(pool, config, member);
    bool placed = node_profile_by_id(pool, &pool->vpn_server, &server) &&
                  node_lan_in(&config->lan, &server, &server);
    return node_lan_in(&config->lan, &profile, placed ? &server : &profile);
}

void vpn_proven_setting(const struct ppn_node_id *member, char name[static VPN_PROVEN_SETTING])
{
    memcpy(name, VPN_PROVEN_PREFIX, sizeof(VPN_PROVEN_PREFIX));
    ppn_hex(member->bytes, sizeof(member->bytes), name + strlen(VPN_PROVEN_PREFIX));
}

static struct vpn_candidate candidate_of(const struct node_flows *flows,
                                         const struct vpn_config *config,
                                         const struct ppn_node_id *member)
{
    const struct node_pool *pool = flows->pool;
    char proven[VPN_PROVEN_SETTING];
    vpn_proven_setting(member, proven);
    return (struct vpn_candidate){.available = node_member_alive(pool, member) &&
                                               vpn_relay_may_serve(pool, config, member),
                                  .is_server = ppn_node_id_equal(&pool->vpn_server, member),
                                  .in_office = is_in_office(pool, config, member),
                                  .has_pcs = pcs_found_by(flows, member),
                                  .proven = node_shared_get(flows->shared, proven) != NULL};
}

bool vpn_relay_should_bind(const struct node_flows *flows, const struct vpn_config *config)
{
    const struct node_pool *pool = flows->pool;
    struct vpn_candidate self = candidate_of(flows, config, &pool->identity.id);
    bool binds = vpn_relay_may_serve(pool, config, &pool->identity.id);
    struct node_member other;

    for (uint32_t cursor = 0; binds && node_member_next(pool, &cursor, &other);)
        binds = !vpn_outranks(candidate_of(flows, config, &other.id), self);
    return binds;
}

/* ---- devices ---- */

/* The endpoint that devices already have is preferred, as long as the relay has it too. */
static struct ppn_endpoint current_endpoint(const struct node_pool *pool,
                                            const struct vpn_relay *relay)
{
    struct vpn_relay_endpoints endpoints;
    bool unchanged = vpn_relay_locate(pool, &relay->node, &endpoints, NULL) != PPN_OK;

    for (uint32_t i = 0; i < endpoints.count; i++)
        unchanged |= ppn_endpoint_equal(&endpoints.list[i], &relay->endpoint);
    return unchanged ? relay->endpoint : endpoints.list[0];
}

void vpn_endpoint_text(const struct node_pool *pool, const struct vpn_config *config,
                       char text[static VPN_ENDPOINT_TEXT])
{
    struct ppn_endpoint endpoint = {.port = config->port};
    const char *host = vpn_uses_relay(config) ? config->relay.host : config->host;
    struct vpn_relay_endpoints relay;

    /* The relay may have been given a name since it was chosen. */
    if (vpn_uses_relay(config) && host[0] == '\0' &&
        vpn_relay_locate(pool, &config->relay.node, &relay, NULL) == PPN_OK)
        host = relay.host;

    if (vpn_uses_relay(config))
        endpoint = current_endpoint(pool, &config->relay);
    else
        memcpy(endpoint.address, config->lan.address, sizeof(endpoint.address));

    if (host[0] != '\0')
        (void)snprintf(text, VPN_ENDPOINT_TEXT, "%s:%u", host, endpoint.port);
    else
        os_endpoint_text(&endpoint, text);
}

bool vpn_relay_has_moved(const struct node_flows *flows, const struct vpn_config *config)
{
    const struct vpn_relay *relay = &config->relay;
    char text[VPN_ENDPOINT_TEXT];
    if (!vpn_uses_relay(config))
        return false;

    struct ppn_endpoint current = current_endpoint(flows->pool, relay);
    bool changed = relay->host[0] != '\0' ? current.port != relay->endpoint.port
                                          : !ppn_endpoint_equal(&current, &relay->endpoint);

    vpn_endpoint_text(flows->pool, config, text);
    return changed && strcmp(text, vpn_proven_relay(flows)) != 0;
}
