// SPDX-License-Identifier: ISC
#pragma once

/* What the members share about the VPN:
 *
 *   vpn/config   private   {"key", "address", "bits", "host", "port", "relay": {"node", "endpoint", "host"}}
 *   vpn/server   for all   {"node", "router", "relay"}: who serves, and the setting of the router and
 *                          the endpoint of the relay that worked */

#include <jansson.h>

#include "lib/base/limits.h"
#include "lib/os/os_address.h"
#include "node/reach/lan.h"
#include "wg/wg.h"

struct node_flows;
struct node_pool;

#define VPN_CONFIG_SETTING "vpn/config"
#define VPN_SERVER_SETTING "vpn/server"

enum { VPN_PORT = PPN_PORT_PUBLIC - 1, VPN_ROUTER_TEXT = 96 };

/* The relay that carries the VPN (services/devices/vpn/relay_choice.h). */
struct vpn_relay {
    struct ppn_node_id node; /* zero if there is no relay */
    /* The relay's endpoint when it was chosen. If the port is 0, the relay serves existing devices,
     * but new devices use `host` in the configuration. */
    struct ppn_endpoint endpoint;
    char host[OS_HOST_MAX + 1]; /* the relay's DNS name; if empty, devices get its address */
};

struct vpn_config {
    uint8_t key[WG_KEY_SIZE]; /* the private key */
    struct node_lan lan;      /* the floating address */
    /* Where devices connect: the router's public address or name. If it is empty, they use the
     * floating address. */
    char host[OS_HOST_MAX + 1];
    uint16_t port;
    struct vpn_relay relay;
};

/* Also true on a member that does not get the configuration. */
bool vpn_is_on(const struct node_flows *flows);
/* Returns false if the VPN is off, or this member is not trusted. The caller must wipe the key. */
bool vpn_config_read(const struct node_flows *flows, struct vpn_config *config);
json_t *vpn_config_json(const struct vpn_config *config);
/* Reads "relay" from a stored configuration. The result is all zeros if the field is absent or
 * invalid. */
struct vpn_relay vpn_config_relay(const json_t *value);

/* Whether new devices connect through the relay. */
static inline bool vpn_uses_relay(const struct vpn_config *config)
{
    return config->relay.endpoint.port != 0;
}

/* Accepts HOST or HOST:PORT. For anything else it returns false, and leaves `config` unchanged. */
bool vpn_endpoint_parse(const char *text, struct vpn_config *config);
/* Writes the instruction for setting up the router, or "" if devices do not come through a
 * router. */
void vpn_router_text(const struct vpn_config *config, char text[static VPN_ROUTER_TEXT]);

/* Returns zero if the setting names no trusted member. */
struct ppn_node_id vpn_server_read(const struct node_flows *flows);
/* `reached` and `relay` are the values that vpn_was_reached and vpn_proven_relay will return. */
json_t *vpn_server_json(const struct ppn_node_id *node, const struct vpn_config *config,
                        bool reached, const char *relay);
/* The endpoint that the relay had when a device last came through it, or "". */
const char *vpn_proven_relay(const struct node_flows *flows);
/* Whether a device outside the office has connected through the router with the currently required
 * forwarding. */
bool vpn_was_reached(const struct node_flows *flows, const struct vpn_config *config);

uint32_t vpn_device_count(const struct node_pool *pool);
