// SPDX-License-Identifier: ISC

/* /v1/vpn: shows the pool's VPN, switches it on and off, and changes where devices find it. */

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/host.h"
#include "lib/base/step.h"
#include "lib/model/endpoint.h"
#include "lib/os/os_public.h"
#include "node/api/action.h"
#include "node/api/set_shared.h"
#include "node/pool/shared_settings.h"
#include "node/reach/lan_address.h"
#include "services/devices/vpn/relay_choice.h"
#include "services/devices/vpn/settings.h"
#include "wg/device.h"

/* ---- showing ---- */

static json_t *remote_access_json(const struct node_pool *pool, const struct vpn_config *config)
{
    char endpoint[VPN_ENDPOINT_TEXT], scratch[PPN_FINGERPRINT_TEXT];
    json_t *relays = json_array();
    struct node_member member;
    for (uint32_t cursor = 0; node_member_next(pool, &cursor, &member);) {
        if (vpn_relay_is_eligible(pool, config, &member.id))
            (void)json_array_append_new(relays, json_string(member.name));
    }

    const char *relay = "";
    if (!ppn_node_id_is_zero(&config->relay.node))
        relay = node_member_now(pool, &config->relay.node, &member)
                    ? member.name
                    : node_member_name(pool, &config->relay.node, scratch);

    vpn_endpoint_text(pool, config, endpoint);
    bool office_only =
        !vpn_uses_relay(config) && (config->host[0] == '\0' || os_host_is_private(endpoint));
    return json_pack("{ss ss ss sb sb so}", "endpoint", endpoint, "relay", relay, "relay_host",
                     config->relay.host, "relayed", vpn_uses_relay(config), "office_only",
                     office_only, "relays", relays);
}

static json_t *config_json(const struct node_flows *flows, const struct vpn_config *config)
{
    char key[sodium_base64_ENCODED_LEN(WG_KEY_SIZE, sodium_base64_VARIANT_ORIGINAL)];
    char address[OS_ENDPOINT_TEXT], router[VPN_ROUTER_TEXT];
    json_t *machines = json_array();
    struct node_member member;
    struct wg_key public;
    for (uint32_t cursor = 0; node_member_next(flows->pool, &cursor, &member);) {
        if (vpn_can_serve(flows, config, &member.id))
            (void)json_array_append_new(machines, json_string(member.name));
    }
    wg_key_public(config->key, &public);
    sodium_bin2base64(key, sizeof(key), public.bytes, WG_KEY_SIZE, sodium_base64_VARIANT_ORIGINAL);
    os_address_text(config->lan.address, address);
    vpn_router_text(config, router);
    return json_pack("{ss ss ss sb so}", "public_key", key, "address", address, "router", router,
                     "reached", vpn_was_reached(flows, config), "machines", machines);
}

static void show(const struct node_call *call)
{
    const struct node_flows *flows = call->flows;
    struct node_member server;
    struct vpn_config config;
    bool served = node_member_by_id(flows->pool, &flows->pool->vpn_server, &server);
    json_t *answer =
        json_pack("{sb ss}", "on", vpn_is_on(flows), "node", served ? server.name : "");
    if (vpn_config_read(flows, &config)) {
        (void)json_object_update_new(answer, config_json(flows, &config));
        (void)json_object_update_new(answer, remote_access_json(flows->pool, &config));
    }
    sodium_memzero(&config, sizeof(config));
    api_reply_json(call->request, answer);
}

const struct node_action node_action_vpn = {.no_vm = true, .run = show};

/* ---- on, and changes ---- */

struct asked {
    char address[OS_ENDPOINT_TEXT], endpoint[VPN_ENDPOINT_TEXT], relay[PPN_NAME_MAX + 1];
    bool no_relay;
};

struct setup {
    const struct node_flows *flows;
    struct api_request *request;
    struct asked asked;
    struct node_lan_search search;
};

/* A machine in that network advertises its router's address as its public address. */
static void find_router(const struct node_flows *flows, struct vpn_config *config)
{
    struct node_member member;
    struct ppn_profile profile;
    for (uint32_t cursor = 0; node_member_next(flows->pool, &cursor, &member);) {
        if (!node_shared_trusted(flows->pool, &member.id) ||
            !node_profile_by_id(flows->pool, &member.id, &profile) ||
            !node_lan_in(&config->lan, &profile, &flows->pool->profile))
            continue;
        for (uint32_t i = 0; i < profile.candidate_count; i++) {
            const uint8_t *address = profile.candidates[i].endpoint.address;
            if (profile.candidates[i].kind == PPN_ENDPOINT_PUBLIC && ppn_address_is_ipv4(address) &&
                !node_lan_has(&config->lan, address))
                os_address_text(address, config->host);
        }
    }
}

static void find_relay(const struct node_pool *pool, struct vpn_config *config)
{
    struct node_member member;
    for (uint32_t cursor = 0; node_member_next(pool, &cursor, &member);) {
        if (node_member_may_hear(pool, &member.id) &&
            vpn_relay_choose(pool, &member.id, config, NULL) == PPN_OK)
            return;
    }
}

static enum ppn_error take_relay(const struct node_pool *pool, const struct asked *asked,
                                 struct vpn_config *config, struct ppn_failure *failure)
{
    struct node_member relay;
    struct vpn_config named = {.port = 0};
    if (asked->no_relay)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "either choose a relay or turn it off, not both");
    if (asked->endpoint[0] != '\0' &&
        (strchr(asked->endpoint, ':') != NULL || !vpn_endpoint_parse(asked->endpoint, &named)))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "enter the relay's DNS name without a port, such as relay.example.org");
    if (!node_member_by_name(pool, asked->relay, &relay))
        return ppn_fail_with(failure, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_NODES),
                             "there is no machine named %s; see {next}", asked->relay);

    if (vpn_relay_choose(pool, &relay.id, config, failure) != PPN_OK)
        return ppn_fail_with(failure, failure->code, failure->advice,
                             "%s cannot relay the VPN, because %s", relay.name, failure->text);

    if (named.host[0] != '\0')
        memcpy(config->relay.host, named.host, sizeof(named.host));
    return PPN_OK;
}

static enum ppn_error take_address(const char *text, struct node_lan *lan,
                                   struct ppn_failure *failure)
{
    struct ppn_endpoint given;
    char example[OS_ENDPOINT_TEXT];
    os_address_text(lan->address, example);
    if (strchr(text, ':') != NULL || os_endpoint_parse(text, VPN_PORT, &given) != PPN_OK ||
        !node_lan_has(lan, given.address))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "the address must be a free one in this machine's network, such as %s",
                        example);
    memcpy(lan->address, given.address, sizeof(given.address));
    return PPN_OK;
}

/* `found` is a free address of this machine's network, or NULL if none was needed. */
static enum ppn_error configure(const struct setup *setup, const struct node_lan *found,
                                struct vpn_config *config, struct ppn_failure *failure)
{
    const struct asked *asked = &setup->asked;
    char address[OS_ENDPOINT_TEXT];
    struct wg_key public;
    if (!vpn_config_read(setup->flows, config)) {
        if (found == NULL || vpn_is_on(setup->flows))
            return ppn_fail(failure, PPN_ERROR_CONFLICT,
                            "this machine cannot read the VPN's settings; use another one");
        *config = (struct vpn_config){.lan = *found, .port = VPN_PORT};
        wg_key_pair(config->key, &public);
        find_router(setup->flows, config);
        if (config->host[0] == '\0' && asked->endpoint[0] == '\0')
            find_relay(setup->flows->pool, config);
    }
    if (found != NULL && asked->address[0] != '\0') {
        config->lan = *found;
        if (take_address(asked->address, &config->lan, failure) != PPN_OK)
            return failure->code;
    }

    if (asked->relay[0] != '\0')
        return take_relay(setup->flows->pool, asked, config, failure);
    if (asked->no_relay)
        memset(&config->relay, 0, sizeof(config->relay));

    /* A new endpoint leaves the relay in service, because existing devices may depend on it. */
    if (asked->endpoint[0] != '\0')
        config->relay = (struct vpn_relay){.node = config->relay.node};
    if (asked->endpoint[0] != '\0' && !vpn_endpoint_parse(asked->endpoint, config))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "the endpoint is not a host name or IPv4 address; write HOST[:PORT]");
    os_address_text(config->lan.address, address);
    if (strcmp(config->host, address) == 0) {
        config->host[0] = '\0';
        config->port = VPN_PORT;
    }
    return PPN_OK;
}

static void finish(struct setup *setup, const struct node_lan *found)
{
    struct ppn_failure failure = {.code = PPN_ERROR_NO_MEMORY, .text = "out of memory"};
    struct vpn_config config;
    json_t *value =
        configure(setup, found, &config, &failure) == PPN_OK ? vpn_config_json(&config) : NULL;
    if (value != NULL)
        node_serve_set_shared(setup->flows->shared, setup->request, VPN_CONFIG_SETTING, value,
                              NODE_SHARED_PRIVATE);
    else
        api_reply_failure(setup->request, &failure);
    sodium_memzero(&config, sizeof(config));
    json_decref(value);
    free(setup);
}

static void on_found(void *context, const struct ppn_failure *failure)
{
    struct setup *setup = context;
    if (failure == NULL) {
        finish(setup, &setup->search.lan);
        return;
    }
    api_reply_error(
        setup->request, failure->code,
        "%s found no free IPv4 address in its local network; use a machine in your office",
        setup->flows->pool->name);
    free(setup);
}

static void on_gone(void *context, struct api_request *)
{
    struct setup *setup = context;
    node_lan_search_stop(&setup->search);
    free(setup);
}

/* A node that was off may not know of a key that devices already use, and would replace it. */
static enum ppn_error check_node(const struct node_flows *flows, struct ppn_failure *failure)
{
    const struct node_pool *pool = flows->pool;
    if (!node_shared_trusted(pool, &pool->identity.id))
        return ppn_fail(
            failure, PPN_ERROR_UNAUTHORIZED,
            "%s is rented or does not have the `operate` permission; use a machine in your office",
            pool->name);
    if (!vpn_is_on(flows) && !node_shared_synced(flows->shared))
        return ppn_fail(
            failure, PPN_ERROR_BUSY,
            "%s does not know yet whether the VPN is on; start one of your other machines",
            pool->name);
    return PPN_OK;
}

static void set_up(const struct node_call *call, const struct asked *asked)
{
    const struct node_pool *pool = call->flows->pool;
    struct ppn_failure failure = {.code = PPN_ERROR_NO_MEMORY, .text = "out of memory"};
    struct setup *setup =
        check_node(call->flows, &failure) == PPN_OK ? malloc(sizeof(*setup)) : NULL;
    if (setup == NULL) {
        api_reply_failure(call->request, &failure);
        return;
    }
    *setup = (struct setup){
        call->flows, call->request, *asked, {.pool = pool, .context = setup, .done = on_found}};
    if (vpn_is_on(call->flows) && asked->address[0] == '\0') {
        finish(setup, NULL);
        return;
    }
    memcpy(setup->search.vm.bytes, pool->network.bytes, sizeof(setup->search.vm.bytes));
    api_request_watch(call->request, &(struct api_watch){.context = setup, .gone = on_gone});
    node_lan_search(&setup->search);
}

static void switch_on(const struct node_call *call)
{
    static const struct asked nothing;
    if (vpn_is_on(call->flows))
        api_reply_done(call->request, NULL);
    else
        set_up(call, &nothing);
}

static void change(const struct node_call *call)
{
    const struct asked *asked = call->arguments;
    struct ppn_failure failure;
    if (ppn_host_check(asked->endpoint, &failure) != PPN_OK ||
        ppn_host_check(asked->address, &failure) != PPN_OK)
        api_reply_failure(call->request, &failure);
    else
        set_up(call, asked);
}

static const struct api_field fields[] = {{API_TEXT(struct asked, address, "address")},
                                          {API_TEXT(struct asked, endpoint, "endpoint")},
                                          {API_NAME(struct asked, relay, "relay")},
                                          {API_BOOL(struct asked, no_relay, "no_relay")},
                                          API_FIELDS_END};

const struct node_action node_action_vpn_on = {.no_vm = true, .run = switch_on};
const struct node_action node_action_vpn_change = {
    .no_vm = true, .arguments_size = sizeof(struct asked), .fields = fields, .run = change};

/* ---- off ---- */

static void switch_off(const struct node_call *call)
{
    if (vpn_device_count(call->flows->pool) > 0)
        api_reply_with(
            call->request, PPN_ERROR_CONFLICT, PPN_NEXT(LIST_DEVICES),
            "devices use the VPN, and could never connect again. Remove them first; see {next}");
    else
        node_serve_set_shared(call->flows->shared, call->request, VPN_CONFIG_SETTING, NULL,
                              NODE_SHARED_PRIVATE);
}

const struct node_action node_action_vpn_off = {.no_vm = true, .run = switch_off};
