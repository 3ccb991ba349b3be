// SPDX-License-Identifier: ISC
#include "cli/apply/apply_ports.h"

#include "cli/common/cli_print.h"
#include "cli/vm/cli_publish.h"
#include "lib/base/json.h"
#include "lib/input/name.h"
#include "lib/input/text.h"
#include "lib/model/publication.h"

/* ---- comparing ---- */

static bool is_domain(const json_t *port)
{
    return cli_text(port, "domain")[0] != '\0';
}

/* The machine that the port is opened on; "" if the VM has its own address on the LAN. */
static const char *node_of(const json_t *port)
{
    return cli_flag(port, "lan_only") ? "" : cli_text(port, "node");
}

static bool same_member(const json_t *a, const json_t *b, const char *key)
{
    return json_equal(json_object_get(a, key), json_object_get(b, key));
}

/* Whether both have the same domain, or the same outer port and protocol. */
static bool same_port_or_domain(const json_t *a, const json_t *b)
{
    if (is_domain(a) || is_domain(b))
        return same_member(a, b, "domain");
    return same_member(a, b, "port") && same_member(a, b, "protocol");
}

static bool same_node(const json_t *a, const json_t *b)
{
    return strcmp(node_of(a), node_of(b)) == 0;
}

static bool same_listener(const json_t *a, const json_t *b)
{
    return same_port_or_domain(a, b) && same_node(a, b);
}

/* An internal domain has one publication, so publishing it or making it public replaces all. */
static bool replaces(const json_t *request, const json_t *old)
{
    return same_listener(request, old) ||
           (same_port_or_domain(request, old) &&
            (cli_flag(request, "internal") || cli_flag(old, "internal")));
}

bool apply_port_is_on_lan(const json_t *port)
{
    return !is_domain(port) && node_of(port)[0] == '\0';
}

/* The rules only compare IDs and addresses, so small numbers can represent them. */
static struct ppn_publication publication_of(const json_t *port, uint8_t vm, uint8_t node)
{
    struct ppn_publication result = {.vm.bytes = {vm},
                                     .port = (uint16_t)cli_number(port, "port", PPN_PORT_HTTPS),
                                     .vm_port =
                                         (uint16_t)cli_number(port, "vm_port", PPN_PORT_HTTPS),
                                     .udp = ppn_json_is(port, "protocol", "udp")};

    (void)ppn_text_copy(result.domain, sizeof(result.domain), cli_text(port, "domain"));
    if (cli_flag(port, "internal"))
        ppn_publication_set_internal(&result);
    if (apply_port_is_on_lan(port))
        result.address[0] = vm;
    else
        result.node.bytes[0] = node;
    return result;
}

static bool conflict(const json_t *a, const json_t *b, bool same_vm, bool on_same_node)
{
    if (!is_domain(a) && !is_domain(b) && !same_member(a, b, "port"))
        return false; /* a shortcut, because a large file has millions of pairs */

    struct ppn_publication first = publication_of(a, 1, 1);
    struct ppn_publication second = publication_of(b, same_vm ? 1 : 2, on_same_node ? 1 : 2);
    return ppn_publication_contradicts(&first, &second) ||
           ppn_publication_same_place(&first, &second);
}

bool apply_ports_collide(const json_t *a, const json_t *b, bool same_vm)
{
    return conflict(a, b, same_vm, same_node(a, b));
}

bool apply_port_blocks(const json_t *published, const json_t *request, bool same_vm)
{
    bool anywhere = is_domain(request) && node_of(request)[0] == '\0';

    return (same_vm && same_port_or_domain(published, request)) ||
           conflict(published, request, same_vm, anywhere || same_node(published, request));
}

bool apply_ports_block(const json_t *published, const json_t *requests, bool same_vm)
{
    for (size_t i = 0; i < json_array_size(published); i++)
        for (size_t k = 0; k < json_array_size(requests); k++)
            if (apply_port_blocks(json_array_get(published, i), json_array_get(requests, k),
                                  same_vm))
                return true;
    return false;
}

static bool satisfies(const json_t *published, const json_t *request)
{
    if (!same_port_or_domain(published, request))
        return false;
    if (is_domain(request))
        return cli_flag(published, "internal") == cli_flag(request, "internal") &&
               (same_node(published, request) || node_of(request)[0] == '\0');
    return same_node(published, request) && same_member(published, request, "vm_port");
}

static bool any(const json_t *ports, bool (*matches)(const json_t *, const json_t *),
                const json_t *port)
{
    for (size_t i = 0; i < json_array_size(ports); i++)
        if (matches(json_array_get(ports, i), port))
            return true;
    return false;
}

/* The pool publishes this port together with an internal domain. */
static bool is_office_port(const json_t *port)
{
    return apply_port_is_on_lan(port) && cli_number(port, "port", 0) == PPN_PORT_HTTPS &&
           ppn_json_is(port, "protocol", "tcp");
}

static bool asks_for(const json_t *item, const json_t *published)
{
    const json_t *request = json_object_get(item, "request");
    return satisfies(published, request) ||
           (cli_flag(request, "internal") && is_office_port(published));
}

/* A domain without "internal" stays internal if the VM's domains are. The request then says so, since
 * the VM's old domain may be unpublished before it is sent. */
static void keep_internal(const json_t *wanted, const json_t *published, const char *vm_id)
{
    bool internal = false;

    for (size_t i = 0; i < json_array_size(published); i++)
        internal |= ppn_json_is(json_array_get(published, i), "vm_id", vm_id) &&
                    cli_flag(json_array_get(published, i), "internal");
    for (size_t i = 0; internal && i < json_array_size(wanted); i++) {
        json_t *request = json_object_get(json_array_get(wanted, i), "request");
        if (is_domain(request) && json_object_get(request, "internal") == NULL)
            (void)ppn_json_put(request, "internal", json_true());
    }
}

void apply_ports_diff(const json_t *wanted, const json_t *published, const char *vm_id,
                      json_t *publish, json_t *unpublish)
{
    json_auto_t *kept = json_array();

    keep_internal(wanted, published, vm_id);
    for (size_t i = 0; i < json_array_size(published); i++) {
        json_t *port = json_array_get(published, i);
        if (!ppn_json_is(port, "vm_id", vm_id))
            continue;
        if (any(wanted, asks_for, port))
            (void)json_array_append(kept, port);
        else if (!any(unpublish, same_port_or_domain, port))
            (void)json_array_append(unpublish, port);
    }

    /* Unpublishing closes a port on all machines, so it is published again where it should stay. */
    for (size_t i = 0; i < json_array_size(wanted); i++) {
        json_t *request = json_object_get(json_array_get(wanted, i), "request");
        if (!any(kept, satisfies, request) || any(unpublish, same_port_or_domain, request))
            (void)json_array_append(publish, request);
    }
}

bool apply_ports_replace(const json_t *requests, const json_t *published, const json_t *port)
{
    for (size_t i = 0; i < json_array_size(published); i++) {
        const json_t *old = json_array_get(published, i);
        if (same_port_or_domain(old, port) && !any(requests, replaces, old))
            return false;
    }
    return true;
}

/* ---- lists ---- */

json_t *apply_ports_of(const json_t *published, const char *vm_id)
{
    json_t *own = json_array();

    for (size_t i = 0; i < json_array_size(published); i++)
        if (ppn_json_is(json_array_get(published, i), "vm_id", vm_id))
            (void)json_array_append(own, json_array_get(published, i));
    return own;
}

static bool is_internal_now(const json_t *now, const json_t *port)
{
    return cli_flag(now, "internal") && same_port_or_domain(now, port);
}

/* Restoring the ports never makes a domain public that is internal, or was so before. */
static json_t *request_for(const json_t *port, const json_t *now)
{
    const char *node = node_of(port)[0] != '\0' ? node_of(port) : NULL;

    if (is_domain(port))
        return json_pack(
            "{s:s, s:s*, s:O*}", "domain", cli_text(port, "domain"), "node", node, "internal",
            any(now, is_internal_now, port) ? json_true() : json_object_get(port, "internal"));
    return json_pack("{s:i, s:i, s:s, s:s*}", "port", (int)cli_number(port, "port", 0), "vm_port",
                     (int)cli_number(port, "vm_port", 0), "protocol", cli_text(port, "protocol"),
                     "node", node);
}

json_t *apply_ports_wanted(const json_t *published, const json_t *now)
{
    json_t *wanted = json_array();

    for (size_t i = 0; i < json_array_size(published); i++) {
        const json_t *port = json_array_get(published, i);
        if (cli_flag(port, "lan_only") || node_of(port)[0] != '\0' || any(now, satisfies, port))
            (void)json_array_append_new(wanted,
                                        json_pack("{s:o}", "request", request_for(port, now)));
    }
    return wanted;
}

void apply_ports_open(json_t *published, json_t *request, const char *vm_id)
{
    json_t *port = json_copy(request);

    for (size_t i = json_array_size(published); i-- > 0;)
        if (replaces(request, json_array_get(published, i)))
            (void)json_array_remove(published, i);

    (void)ppn_json_put(port, "vm_id", json_string(vm_id));
    (void)json_array_append_new(published, port);
}

void apply_ports_close(json_t *published, const json_t *port, json_t *closed)
{
    for (size_t i = json_array_size(published); i-- > 0;) {
        if (!same_port_or_domain(json_array_get(published, i), port))
            continue;
        (void)json_array_append(closed, json_array_get(published, i));
        (void)json_array_remove(published, i);
    }
}

json_t *apply_port_text(const json_t *port)
{
    const char *node = node_of(port), *on = node[0] != '\0' ? " on " : "";

    if (is_domain(port))
        return json_sprintf("%s%s%s%s", cli_text(port, "domain"), on, node,
                            cli_flag(port, "internal") ? " (internal)" : "");
    return json_sprintf("%d:%d%s%s%s", (int)cli_number(port, "port", 0),
                        (int)cli_number(port, "vm_port", 0),
                        ppn_json_is(port, "protocol", "udp") ? "/udp" : "", on, node);
}

/* ---- reading ---- */

struct port_reader {
    struct app_yaml *yaml;
    json_t *request;
};

static bool read_domain(const char *text, json_t *request)
{
    char domain[PPN_DOMAIN_MAX + 1];

    if (!ppn_text_copy(domain, sizeof(domain), text))
        return false;
    for (char *c = domain; *c != '\0'; c++)
        *c = input_lower((uint8_t)*c);

    return ppn_domain_valid(domain) && ppn_json_put(request, "domain", json_string(domain));
}

static void read_member(void *context, const yaml_node_t *key, const yaml_node_t *value)
{
    const struct port_reader *reader = context;
    const char *name = app_yaml_text(reader->yaml, key, "ports");
    const char *text = app_yaml_text(reader->yaml, value, name);
    char node[PPN_NAME_MAX + 1];

    if (strcmp(name, "internal") == 0) {
        (void)ppn_json_put(reader->request, name,
                           json_boolean(app_yaml_flag(reader->yaml, value, name)));
    } else if (strcmp(name, "port") == 0) {
        if (!cli_publish_parse(text, reader->request))
            (void)app_yaml_fail(reader->yaml, key, "port: " CLI_PUBLISH_USAGE);
    } else if (strcmp(name, "domain") == 0) {
        if (!read_domain(text, reader->request))
            (void)app_yaml_fail(reader->yaml, key, "expected a domain such as shop.example.com");
    } else if (strcmp(name, "node") != 0 && strcmp(name, "on") != 0) {
        (void)app_yaml_fail(
            reader->yaml, key,
            "write a port as 8080:80, without spaces, or use the keys port, domain, "
            "internal and node");
    } else if (input_known_name(text, node)) {
        (void)ppn_json_put(reader->request, "node", json_string(node));
    } else {
        (void)app_yaml_fail(reader->yaml, key, "expected the name of a machine; see ppn nodes");
    }
}

static json_t *read_port(struct app_yaml *yaml, const yaml_node_t *item)
{
    json_t *request = json_object();

    if (app_yaml_is_mapping(item)) {
        app_yaml_each(yaml, item, "ports", read_member, &(struct port_reader){yaml, request});
        if (is_domain(request) == (json_object_get(request, "port") != NULL))
            (void)app_yaml_fail(yaml, item, "this item needs either \"port\" or \"domain\"");
        if (!is_domain(request) && json_object_get(request, "internal") != NULL)
            (void)app_yaml_fail(yaml, item, "only a domain can have \"internal\"");
    } else if (!cli_publish_parse(app_yaml_text(yaml, item, "ports"), request)) {
        (void)app_yaml_fail(yaml, item, "ports: " CLI_PUBLISH_USAGE);
    }
    return request;
}

json_t *apply_ports_read(struct app_yaml *yaml, const yaml_node_t *list)
{
    json_t *ports = json_array();
    const yaml_node_t *item;

    for (size_t i = 0; (item = app_yaml_item(yaml, list, i, "ports")) != NULL; i++) {
        if (i == PPN_PUBLICATIONS_OF_VM_MAX)
            (void)app_yaml_fail(yaml, item, "a VM can publish at most %d ports and domains",
                                PPN_PUBLICATIONS_OF_VM_MAX);
        (void)json_array_append_new(ports, json_pack("{s:o, s:i}", "request", read_port(yaml, item),
                                                     "line", (int)app_yaml_line(item)));
    }
    return ports;
}
