// SPDX-License-Identifier: ISC
#include "services/devices/vpn/settings.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/host.h"
#include "lib/base/json.h"
#include "node/pool/flows.h"
#include "node/pool/shared_settings.h"

/* ---- the configuration ---- */

/* The host ends up in a device's settings, from which wg-quick runs commands as root. */
static size_t host_size(const char *text)
{
    return strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_");
}

bool vpn_endpoint_parse(const char *text, struct vpn_config *config)
{
    struct ppn_endpoint endpoint = {.port = VPN_PORT};
    size_t size = host_size(text);
    const char *rest = text + size;
    if (size == 0 || size > OS_HOST_MAX || ppn_host_check_stored(text, NULL) != PPN_OK)
        return false;
    if (rest[0] != '\0' && (rest[0] != ':' || rest[1 + strspn(rest + 1, "0123456789")] != '\0' ||
                            os_endpoint_parse(rest, 0, &endpoint) != PPN_OK || endpoint.port == 0))
        return false;
    memcpy(config->host, text, size);
    config->host[size] = '\0';
    config->port = endpoint.port;
    return true;
}

bool vpn_is_on(const struct node_flows *flows)
{
    struct node_shared_entry entry;
    uint32_t cursor = 0;
    return node_shared_next(flows->shared, VPN_CONFIG_SETTING, &cursor, &entry);
}

struct vpn_relay vpn_config_relay(const json_t *value)
{
    static const struct vpn_relay none;
    const json_t *stored = json_object_get(value, "relay");
    const char *host = ppn_json_text(stored, "host"), *endpoint = ppn_json_text(stored, "endpoint");
    struct vpn_relay relay = none;

    bool valid =
        ppn_unhex(ppn_json_text(stored, "node"), relay.node.bytes, PPN_ID_SIZE) == PPN_OK &&
        host[host_size(host)] == '\0' && ppn_text_copy(relay.host, sizeof(relay.host), host) &&
        (endpoint[0] == '\0' || os_endpoint_parse(endpoint, 0, &relay.endpoint) == PPN_OK);
    return valid ? relay : none;
}

static json_t *relay_json(const struct vpn_relay *relay)
{
    char endpoint[OS_ENDPOINT_TEXT] = "";
    if (ppn_node_id_is_zero(&relay->node))
        return NULL;

    if (relay->endpoint.port != 0)
        os_endpoint_text(&relay->endpoint, endpoint);
    return json_pack("{so ss ss}", "node", ppn_json_hex(relay->node.bytes, PPN_ID_SIZE), "endpoint",
                     endpoint, "host", relay->host);
}

bool vpn_config_read(const struct node_flows *flows, struct vpn_config *config)
{
    const json_t *value = node_shared_get(flows->shared, VPN_CONFIG_SETTING);
    const char *host = ppn_json_text(value, "host");
    struct ppn_endpoint address;
    if (!node_shared_trusted(flows->pool, &flows->pool->identity.id) ||
        os_endpoint_parse(ppn_json_text(value, "address"), VPN_PORT, &address) != PPN_OK)
        return false;
    memcpy(config->lan.address, address.address, sizeof(address.address));
    config->lan.bits = (uint8_t)json_integer_value(json_object_get(value, "bits"));
    config->port = (uint16_t)json_integer_value(json_object_get(value, "port"));
    config->relay = vpn_config_relay(value);
    return node_lan_has(&config->lan, config->lan.address) && host[host_size(host)] == '\0' &&
           ppn_text_copy(config->host, sizeof(config->host), host) &&
           ppn_unhex(ppn_json_text(value, "key"), config->key, sizeof(config->key)) == PPN_OK;
}

json_t *vpn_config_json(const struct vpn_config *config)
{
    char key[PPN_HEX_MAX], address[OS_ENDPOINT_TEXT];
    ppn_hex(config->key, sizeof(config->key), key);
    os_address_text(config->lan.address, address);
    json_t *value =
        json_pack("{ss ss si ss si so*}", "key", key, "address", address, "bits", config->lan.bits,
                  "host", config->host, "port", config->port, "relay", relay_json(&config->relay));
    sodium_memzero(key, sizeof(key));
    return value;
}

void vpn_router_text(const struct vpn_config *config, char text[static VPN_ROUTER_TEXT])
{
    char address[OS_ENDPOINT_TEXT];
    os_address_text(config->lan.address, address);
    text[0] = '\0';
    if (config->host[0] != '\0')
        (void)snprintf(text, VPN_ROUTER_TEXT, "forward UDP port %u to %.15s, port %d", config->port,
                       address, VPN_PORT);
}

/* ---- the server ---- */

struct ppn_node_id vpn_server_read(const struct node_flows *flows)
{
    const json_t *value = node_shared_get(flows->shared, VPN_SERVER_SETTING);
    struct ppn_node_id node;
    if (ppn_unhex(ppn_json_text(value, "node"), node.bytes, sizeof(node.bytes)) != PPN_OK ||
        !node_shared_trusted(flows->pool, &node) || !vpn_is_on(flows))
        return (struct ppn_node_id){{0}};
    return node;
}

json_t *vpn_server_json(const struct ppn_node_id *node, const struct vpn_config *config,
                        bool reached, const char *relay)
{
    char id[PPN_HEX_MAX], router[VPN_ROUTER_TEXT];
    ppn_hex(node->bytes, sizeof(node->bytes), id);
    vpn_router_text(config, router);
    return json_pack("{ss ss ss}", "node", id, "router", reached ? router : "", "relay", relay);
}

const char *vpn_proven_relay(const struct node_flows *flows)
{
    return ppn_json_text(node_shared_get(flows->shared, VPN_SERVER_SETTING), "relay");
}

bool vpn_was_reached(const struct node_flows *flows, const struct vpn_config *config)
{
    const json_t *value = node_shared_get(flows->shared, VPN_SERVER_SETTING);
    char router[VPN_ROUTER_TEXT];
    vpn_router_text(config, router);
    return ppn_json_is(value, "router", router);
}

/* ---- members and devices ---- */

uint32_t vpn_device_count(const struct node_pool *pool)
{
    struct node_device device;
    uint32_t count = 0;
    for (uint32_t cursor = 0; node_device_next(pool, &cursor, &device);)
        count += device.vpn;
    return count;
}
