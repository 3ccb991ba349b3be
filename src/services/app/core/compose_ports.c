// SPDX-License-Identifier: ISC

/* The ports of a Compose project, and the choice of the port that is served with HTTPS. */

#include <stdio.h>

#include "lib/input/text.h"
#include "services/app/core/compose_reading.h"

enum { PORT_SSH = 22, PORT_UNPRIVILEGED = 1024 };

/* A port in the short or the long syntax, as text. */
struct binding {
    struct ppn_slice address, published, target, protocol;
};

/* Reads "80" or "8000-8010". Returns the number of ports, or 0 if the text has neither form. */
static unsigned read_range(struct ppn_slice text, uint16_t *first)
{
    bool range = input_find(text, "-") < text.size;
    uint16_t last = input_number(compose_take_last(&text, '-'), UINT16_MAX);
    *first = range ? input_number(text, UINT16_MAX) : last;
    return *first != 0 && *first <= last ? 1U + last - *first : 0;
}

/* Ranks how likely a port is to serve a web site, by the container's port number. Databases and
 * similar services have well-known numbers. A port on localhost comes last, because it may be meant
 * for administration. */
static unsigned web_rank(uint16_t target, bool local)
{
    static const uint16_t usual[] = {PPN_PORT_HTTP, 3000, 8000, 8080};
    static const uint16_t never[] = {1433, 1883, 2222, 3306, 3389,  5060,  5432,  5672,
                                     5900, 6379, 8443, 9443, 11211, 22000, 25565, 27017};
    for (size_t i = 0; i < sizeof(usual) / sizeof(usual[0]); i++) {
        if (target == usual[i])
            return local ? 1 : 3;
    }
    for (size_t i = 0; i < sizeof(never) / sizeof(never[0]); i++) {
        if (target == never[i])
            return 0;
    }
    return target >= PORT_UNPRIVILEGED && !local ? 2 : 0;
}

/* Whether the name or the image of the current service contains one of these words. */
static bool is_like(const struct compose_reading *reading, const char *words)
{
    char image[COMPOSE_VALUE_MAX], word[COMPOSE_VALUE_MAX];
    (void)compose_field(reading, reading->service, "image", image);
    for (struct ppn_slice rest = input_string(words); rest.size > 0;) {
        (void)input_copy(word, sizeof(word), input_word(&rest));
        if (strstr(image, word) != NULL || strstr(reading->name, word) != NULL)
            return true;
    }
    return false;
}

/* Prefers a proxy or front end, and avoids administration tools, because people want to open the
 * app itself. */
static void note_web(struct compose_reading *reading, const yaml_node_t *node, uint16_t port,
                     uint16_t target, bool local)
{
    enum { FRONT = 1, PORT_80 = 4, STEP = 2 };
    uint16_t *web = &reading->compose->web;
    unsigned rank = STEP * web_rank(port == PPN_PORT_HTTP ? port : target, local);
    if (port == PPN_PORT_HTTPS ||
        (reading->https_port == 0 && (target == PPN_PORT_HTTPS || target == 8443))) {
        reading->https_port = port;
        return;
    }
    if (rank == 0 || port == *web)
        return;
    rank += port == PPN_PORT_HTTP ? PORT_80 : 0;
    rank += is_like(reading, "nginx caddy traefik proxy frontend") ? FRONT : 0;
    if (is_like(reading, "adminer phpmyadmin pgadmin mongo-express mailhog mailpit"))
        rank = 1;
    reading->other_web = rank > reading->web_rank ? *web : port;
    if (rank > reading->web_rank) {
        reading->web_rank = rank;
        reading->web_node = node;
        *web = port;
    }
}

static bool collide(const struct compose_binding *a, const struct compose_binding *b)
{
    if (a->udp != b->udp || a->first > b->last || b->first > a->last)
        return false;
    if (strcmp(a->address, b->address) == 0) /* Compose drops a port that a service repeats. */
        return a->service != b->service || a->first - a->target != b->first - b->target;
    return (a->address[0] == ':') == (b->address[0] == ':') &&
           (app_is_among(a->address, "0.0.0.0 ::") || app_is_among(b->address, "0.0.0.0 ::"));
}

/* Detects port conflicts now, because the engine would report one only when it starts the second
 * container. */
static void reserve(struct compose_reading *reading, const yaml_node_t *node,
                    struct compose_binding new, struct ppn_slice address)
{
    (void)input_copy(new.address, sizeof(new.address),
                     address.size > 0 ? address : input_string("0.0.0.0"));
    for (const struct compose_binding *old = reading->bindings;
         old < reading->bindings + reading->binding_count; old++) {
        if (collide(old, &new))
            (void)app_yaml_fail(reading->yaml, node,
                                "port %u is already taken by \"%.60s\"; choose another%s",
                                old->first > new.first ? old->first : new.first, old->service,
                                app_yaml_line(node) > APP_COMPOSE_LINE_OFFSET
                                    ? ". Compose adds the ports of this file to the others, unless "
                                      "you write \"ports: !override\""
                                    : "");
    }
    if (reading->binding_count == COMPOSE_BINDINGS_MAX)
        (void)app_yaml_fail(
            reading->yaml, node,
            "a project can have at most %d lines of ports; combine some into a range",
            COMPOSE_BINDINGS_MAX);
    else
        reading->bindings[reading->binding_count++] = new;
}

static void offer(const struct compose_reading *reading, const yaml_node_t *node, uint16_t first,
                  unsigned count, bool udp)
{
    struct app_compose *compose = reading->compose;
    if (compose->port_count + count > APP_PORTS_MAX) {
        compose_warn(reading, node,
                     "a VM can have at most %d published ports, so this one is reachable only at "
                     "NAME.ppn; a VM created with --lan has no such limit",
                     APP_PORTS_MAX);
        return;
    }
    for (uint16_t port = first; count-- > 0; port++) {
        bool known = false; /* IPv4 and IPv6 may each have a line */
        for (size_t i = 0; i < compose->port_count; i++)
            known = known || (compose->ports[i].port == port && compose->ports[i].udp == udp);
        if (!known)
            compose->ports[compose->port_count++] = (struct input_port){port, port, udp};
    }
}

static void bind_port(struct compose_reading *reading, const yaml_node_t *node,
                      struct binding binding)
{
    uint16_t port = 0, target;
    struct ppn_slice address = binding.address;
    if (input_begins(address, "[") && address.size >= 2)
        address = ppn_slice(address.data + 1, address.size - 2);
    bool udp = input_is(binding.protocol, "udp");
    bool any_port = binding.published.size == 0 || input_is(binding.published, "0");
    bool local = input_begins(address, "127.") || input_is(address, "::1");
    unsigned count = read_range(binding.published, &port);
    unsigned targets = read_range(binding.target, &target);
    if (targets == 0 || (!any_port && (count == 0 || (targets > 1 && targets != count))))
        (void)app_yaml_fail(reading->yaml, node,
                            "write a port like \"8080:80\", \"53:53/udp\" or \"8000-8002:80-82\"; "
                            "if it has a variable, check that in .env");
    else if (!udp && binding.protocol.size > 0 && !input_is(binding.protocol, "tcp"))
        (void)app_yaml_fail(reading->yaml, node, "a port's protocol must be tcp or udp");
    else if (!local && address.size > 0 && !input_is(address, "0.0.0.0") &&
             !input_is(address, "::"))
        (void)app_yaml_fail(reading->yaml, node,
                            "the VM does not have this address; remove it, and keep the ports");
    else if (!udp && port <= PORT_SSH && port + count > PORT_SSH)
        (void)app_yaml_fail(
            reading->yaml, node,
            "the VM's own SSH server uses port 22; choose another, like \"2222:22\"");
    if (!app_yaml_ok(reading->yaml))
        return;
    if (count != targets) {
        compose_warn(reading, node,
                     "the container engine chooses a new port at each start, so this one is not "
                     "published; write it like \"8080:80\"");
        return;
    }
    reserve(reading, node,
            (struct compose_binding){reading->name, "", port, (uint16_t)(port + count - 1), target,
                                     udp},
            address);
    if (!udp && count == 1)
        note_web(reading, node, port, target, local);
    if (!local)
        offer(reading, node, port, count, udp);
}

static void read_port(struct compose_reading *reading, const yaml_node_t *node, bool on_host)
{
    char texts[4][COMPOSE_VALUE_MAX];
    struct binding binding = {0};
    if (app_yaml_is_mapping(node)) {
        binding.address = compose_field(reading, node, "host_ip", texts[0]);
        binding.published = compose_field(reading, node, "published", texts[1]);
        binding.target = compose_field(reading, node, "target", texts[2]);
        binding.protocol = compose_field(reading, node, "protocol", texts[3]);
    } else {
        struct ppn_slice rest = input_string(compose_text(reading, node, "ports", texts[0]));
        if (input_find(rest, "/") < rest.size)
            binding.protocol = compose_take_last(&rest, '/');
        binding.target = compose_take_last(&rest, ':');
        binding.published = compose_take_last(&rest, ':');
        binding.address = rest;
    }
    if (on_host) /* With host networking, the engine maps no ports. */
        binding.published = binding.target;
    bind_port(reading, node, binding);
}

void compose_read_ports(struct compose_reading *reading)
{
    char text[COMPOSE_VALUE_MAX];
    struct app_yaml *yaml = reading->yaml;
    const yaml_node_t *service = reading->service, *ports = app_yaml_get(yaml, service, "ports"),
                      *item;
    size_t before = reading->binding_count;
    bool on_host = input_is(compose_field(reading, service, "network_mode", text), "host");
    if (on_host && ports == NULL)
        reading->host_network = app_yaml_get(yaml, service, "network_mode");
    if (compose_field(reading, service, "scale", text).size == 0)
        (void)compose_field(reading, app_yaml_get(yaml, service, "deploy"), "replicas", text);
    for (size_t i = 0;
         strcmp(text, "0") != 0 && (item = app_yaml_item(yaml, ports, i, "ports")) != NULL; i++)
        read_port(reading, item, on_host);
    if (reading->binding_count > before && input_number(input_string(text), UINT16_MAX) > 1)
        (void)app_yaml_fail(yaml, ports,
                            "only one replica can use this port; put a proxy in front of them");
}

static void explain_address(const struct compose_reading *reading, const yaml_node_t *chosen)
{
    uint16_t web = reading->compose->web;
    bool bound = web == 0 || reading->host_network != NULL;
    for (size_t i = 0; i < reading->binding_count; i++)
        bound = bound || (reading->bindings[i].first <= web && web <= reading->bindings[i].last);
    if (!bound)
        compose_warn(reading, chosen,
                     "no service publishes port %u; \"x-ppn-web\" must be the left number of a "
                     "port like \"8080:80\"",
                     web);
    if (chosen != NULL)
        return;
    if (reading->host_network != NULL)
        compose_warn(reading, reading->host_network,
                     "with \"network_mode: host\", its ports are unknown, so none is published or "
                     "gets HTTPS. Add a line like \"x-ppn-web: 8080\" at the top, and open ports "
                     "with ppn publish");
    else if (reading->compose->address[0] == '\0')
        compose_warn(reading, NULL,
                     "%s, so there is no HTTPS. Name the web port in \"ports:\" and in a line like "
                     "\"x-ppn-web: 8080\" at the top, or write \"x-ppn-web: none\". Open other "
                     "ports with ppn publish",
                     reading->compose->port_count == 0 ? "no port is published"
                                                       : "no port looks like a web port");
    if (web != 0 && reading->other_web != 0)
        compose_warn(reading, reading->web_node,
                     "HTTPS is forwarded to port %u, which is a guess. To choose the port, add a "
                     "line like \"x-ppn-web: %u\" at the top",
                     web, reading->other_web);
}

void compose_choose_address(const struct compose_reading *reading)
{
    char text[COMPOSE_VALUE_MAX];
    struct app_compose *compose = reading->compose;
    const yaml_node_t *chosen = app_yaml_get(reading->yaml, reading->yaml->root, "x-ppn-web");
    struct ppn_slice port = input_string(compose_text(reading, chosen, "x-ppn-web", text));
    if (chosen != NULL)
        compose->web = input_number(port, UINT16_MAX);
    if (chosen != NULL && compose->web == 0 && !input_is(port, "none"))
        (void)app_yaml_fail(reading->yaml, chosen, "\"x-ppn-web\" must be a port number, or none");
    if (reading->https_port == PPN_PORT_HTTPS)
        compose->web = 0;
    if (compose->web != 0 || reading->https_port == PPN_PORT_HTTPS)
        (void)ppn_text_copy(compose->address, sizeof(compose->address), "https");
    else if (reading->https_port != 0)
        (void)snprintf(compose->address, sizeof(compose->address), "https:%u", reading->https_port);
    explain_address(reading, chosen);
}
