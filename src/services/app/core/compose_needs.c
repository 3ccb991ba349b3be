// SPDX-License-Identifier: ISC

/* What a service needs from its VM before its container can start: CPUs, servers and plugins. */

#include "services/app/core/compose_reading.h"

enum { MILLICPUS = 1000, PORT_SMB = 445, PORT_NFS = 2049, PORT_HTTP = 80, PORT_HTTPS = 443 };

/* ---- CPUs ---- */

static void need_cpus(const struct compose_reading *reading, const yaml_node_t *node,
                      uint32_t count)
{
    if (count > APP_COMPOSE_CPUS_MAX) {
        (void)app_yaml_fail(reading->yaml, node, "no VM has that many CPUs; lower this number");
    } else if (count > reading->compose->cpus) {
        reading->compose->cpus = (uint16_t)count;
        reading->compose->cpus_line = app_yaml_line(node);
    }
}

/* A number above the limit is returned as some number above the limit. */
static uint32_t take_digits(const char **at)
{
    uint32_t number = 0;
    for (; **at >= '0' && **at <= '9'; ++*at)
        number = number > APP_COMPOSE_CPUS_MAX ? number : number * 10 + (uint32_t)(**at - '0');
    return number;
}

/* Returns the limit in thousandths of a CPU, rounded up. 0 means no limit. */
static uint32_t read_cpu_limit(const struct compose_reading *reading, const yaml_node_t *node)
{
    char text[COMPOSE_VALUE_MAX];
    const char *at = compose_text(reading, node, "cpus", text);
    uint32_t limit = take_digits(&at) * MILLICPUS;
    at += *at == '.';
    for (uint32_t unit = MILLICPUS / 10; unit > 0 && *at >= '0' && *at <= '9'; unit /= 10)
        limit += unit * (uint32_t)(*at++ - '0');
    limit += at[strspn(at, "0")] != '\0';
    if (node != NULL &&
        (at[strspn(at, INPUT_DIGITS)] != '\0' || strpbrk(text, INPUT_DIGITS) == NULL))
        (void)app_yaml_fail(reading->yaml, node, "\"cpus\" must be a number, like 2 or 0.5");
    need_cpus(reading, node, (limit + MILLICPUS - 1) / MILLICPUS);
    return limit;
}

/* Docker refuses a limit above the number of CPUs, and a cpuset with a CPU that does not exist. It
 * ignores a reservation. */
static void read_cpus(const struct compose_reading *reading)
{
    char text[COMPOSE_VALUE_MAX];
    const struct app_yaml *yaml = reading->yaml;
    const yaml_node_t *set = app_yaml_get(yaml, reading->service, "cpuset");
    const yaml_node_t *resources =
        app_yaml_get(yaml, app_yaml_get(yaml, reading->service, "deploy"), "resources");
    const yaml_node_t *limit = app_yaml_get(yaml, app_yaml_get(yaml, resources, "limits"), "cpus");
    uint32_t own = read_cpu_limit(reading, app_yaml_get(yaml, reading->service, "cpus"));
    uint32_t deployed = read_cpu_limit(reading, limit);
    if (own != 0 && deployed != 0 && own != deployed)
        (void)app_yaml_fail(reading->yaml, limit,
                            "the service has two different values for \"cpus\"; remove one");

    for (const char *at = compose_text(reading, set, "cpuset", text);
         (at = strpbrk(at, INPUT_DIGITS)) != NULL;)
        need_cpus(reading, set, take_digits(&at) + 1);
}

/* ---- servers ---- */

/* Whether the project gives this address to one of its containers, or to the VM as a gateway. */
static bool is_own_address(const struct compose_reading *reading, const char *host)
{
    static const char *const keys[] = {"ipv4_address", "gateway"};
    const yaml_document_t *document = &reading->yaml->document;
    char text[COMPOSE_VALUE_MAX];
    if (!input_only(input_string(host), INPUT_DIGITS "."))
        return false;
    for (const yaml_node_t *node = document->nodes.start; node < document->nodes.top; node++) {
        for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
            const yaml_node_t *value = app_yaml_get(reading->yaml, node, keys[i]);
            if (value != NULL && value->type == YAML_SCALAR_NODE &&
                strcmp(compose_text(reading, value, keys[i], text), host) == 0)
                return true;
        }
    }
    return false;
}

static void need_server(const struct compose_reading *reading, const yaml_node_t *node,
                        struct ppn_slice host, uint16_t port, bool is_share)
{
    struct app_compose *compose = reading->compose;
    struct app_compose_server server = {
        .port = port, .is_share = is_share, .line = app_yaml_line(node)};
    if (host.size == 0 || !input_copy(server.host, sizeof(server.host), host))
        return;
    for (size_t i = 0; i < compose->server_count; i++) {
        if (strcmp(compose->servers[i].host, server.host) == 0 && compose->servers[i].port == port)
            return;
    }
    if (is_own_address(reading, server.host))
        return;
    if (compose->server_count == APP_COMPOSE_SERVERS_MAX)
        (void)app_yaml_fail(reading->yaml, node, "a project can use at most %d servers",
                            APP_COMPOSE_SERVERS_MAX);
    else
        compose->servers[compose->server_count++] = server;
}

static struct ppn_slice before(struct ppn_slice text, const char *end)
{
    return ppn_slice(text.data, input_find(text, end));
}

/* Returns the HOST[:PORT] of [SCHEME://][LOGIN@]HOST[:PORT][/PATH]. */
static struct ppn_slice authority_of(struct ppn_slice url)
{
    if (input_has(url, "://"))
        url = input_after(url, input_find(url, "://") + strlen("://"));
    url = before(url, "/");
    return compose_take_last(&url, '@');
}

static void need_url(const struct compose_reading *reading, const yaml_node_t *node,
                     struct ppn_slice url, uint16_t usual_port)
{
    struct ppn_slice host = authority_of(url), rest = host;
    uint16_t port = input_number(compose_take_last(&rest, ':'), UINT16_MAX);
    need_server(reading, node, input_begins(host, "[") ? host : before(host, ":"),
                port != 0 ? port : usual_port, false);
}

bool compose_mount_option(const char *options, const char *name, struct ppn_slice *value)
{
    for (struct ppn_slice rest = input_string(options); rest.size > 0;) {
        struct ppn_slice option = compose_take_last(&rest, ','), key = before(option, "=");
        if (ppn_slice_equal(key, input_string(name))) {
            *value = input_after(option, key.size + (key.size < option.size));
            return true;
        }
    }
    return false;
}

/* The kernel connects to the address in the options, and otherwise to the host in the device. Before
 * version 4, NFS uses several ports, some of which the server chooses. */
void compose_need_share(const struct compose_reading *reading, const yaml_node_t *node,
                        const char *type, const char *options, char *device)
{
    struct ppn_slice host, value = {};
    bool is_smb = app_is_among(type, "cifs smb3");
    for (char *at = device; (at = strchr(at, '\\')) != NULL;)
        *at = '/';
    if (!compose_mount_option(options, "addr", &host) &&
        !compose_mount_option(options, "ip", &host))
        host = before(authority_of(input_string(device + (is_smb ? strspn(device, "/") : 0))), ":");

    bool has_version = compose_mount_option(options, "nfsvers", &value) ||
                       compose_mount_option(options, "vers", &value);
    bool is_nfs4 = strcmp(type, "nfs4") == 0 || (has_version && input_begins(value, "4"));
    uint16_t port =
        compose_mount_option(options, "port", &value) ? input_number(value, UINT16_MAX) : 0;
    if (port == 0)
        port = is_smb ? PORT_SMB : PORT_NFS;
    need_server(reading, node, host, is_smb || is_nfs4 ? port : 0, true);
}

void compose_need_context(const struct compose_reading *reading, const yaml_node_t *node,
                          const char *context)
{
    struct ppn_slice url = input_string(context);
    if (input_begins(url, "http://") || input_begins(url, "https://"))
        need_url(reading, node, url, input_begins(url, "http://") ? PORT_HTTP : PORT_HTTPS);
    else if (input_begins(url, "oci-layout://"))
        compose_warn(reading, node, "an image layout is not uploaded; push it to a registry");
}

struct image_search {
    const struct compose_reading *reading;
    struct ppn_slice image;
    bool is_built;
};

static void find_builder(void *context, const yaml_node_t *, const yaml_node_t *service)
{
    struct image_search *search = context;
    char text[COMPOSE_VALUE_MAX];
    if (app_yaml_get(search->reading->yaml, service, "build") != NULL &&
        ppn_slice_equal(compose_field(search->reading, service, "image", text), search->image) &&
        compose_is_enabled(search->reading, service))
        search->is_built = true;
}

/* Compose needs no registry for an image that any service builds. */
static bool is_built(const struct compose_reading *reading, struct ppn_slice image)
{
    struct image_search search = {reading, image, false};
    app_yaml_each(reading->yaml, app_yaml_get(reading->yaml, reading->yaml->root, "services"),
                  "services", find_builder, &search);
    return search.is_built;
}

/* The first part of an image's name is a registry only if it has a dot or a port. */
static void read_registry(const struct compose_reading *reading)
{
    char text[COMPOSE_VALUE_MAX];
    const yaml_node_t *node = app_yaml_get(reading->yaml, reading->service, "image");
    if (input_is(compose_field(reading, reading->service, "pull_policy", text), "never"))
        return;

    struct ppn_slice image = input_string(compose_text(reading, node, "image", text));
    struct ppn_slice first = before(image, "/");
    if (first.size < image.size && (input_has(first, ".") || input_has(first, ":")) &&
        !is_built(reading, image))
        need_url(reading, node, first, PORT_HTTPS);
}

/* A container does not start while its log server refuses a TCP connection. */
static void read_log_server(const struct compose_reading *reading, const yaml_node_t *options)
{
    static const struct {
        const char *key;
        uint16_t port;
    } keys[] = {{"syslog-address", 514},
                {"fluentd-address", 24224},
                {"gelf-address", 0},
                {"splunk-url", PORT_HTTPS}};
    char text[COMPOSE_VALUE_MAX];
    if (input_is(compose_field(reading, options, "fluentd-async", text), "true") ||
        input_is(compose_field(reading, options, "fluentd-async-connect", text), "true"))
        return;
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        struct ppn_slice url = compose_field(reading, options, keys[i].key, text);
        if (!input_begins(url, "udp://"))
            need_url(reading, app_yaml_get(reading->yaml, options, keys[i].key), url, keys[i].port);
    }
}

/* ---- plugins ---- */

bool compose_is_built_in(const struct compose_reading *reading, const yaml_node_t *mapping,
                         const char *key, const char *built_in)
{
    char name[COMPOSE_VALUE_MAX];
    if (compose_field(reading, mapping, key, name).size == 0 || app_is_among(name, built_in))
        return true;
    compose_warn(reading, app_yaml_get(reading->yaml, mapping, key),
                 "PPN does not install the %s %.60s; remove it, or \"%.60s\" starts only after you "
                 "install it in the VM",
                 key, name, reading->name);
    return false;
}

void compose_read_needs(const struct compose_reading *reading)
{
    const yaml_node_t *logging = app_yaml_get(reading->yaml, reading->service, "logging");
    read_cpus(reading);
    read_registry(reading);
    (void)compose_is_built_in(reading, reading->service, "runtime", "runc io.containerd.runc.v2");
    if (compose_is_built_in(
            reading, logging, "driver",
            "none local json-file journald syslog fluentd gelf splunk awslogs gcplogs"))
        read_log_server(reading, app_yaml_get(reading->yaml, logging, "options"));
}
