// SPDX-License-Identifier: ISC
#include "app/core/compose.h"

#include <stdio.h>
#include <string.h>

#include "input/text.h"

enum { VALUE_MAX = 1024, PORT_SSH = 22, PORT_UNPRIVILEGED = 1024 };

struct reading {
    struct app_yaml *yaml;
    const struct app_env *env;
    struct app_compose *compose;
    unsigned web_rank;   /* how likely it is that compose->web speaks HTTP */
    uint16_t https_port; /* where a container has its own HTTPS */
};

/* A port of either form, as text. */
struct binding {
    struct ppn_slice address, published, target, protocol;
};

static bool is(struct ppn_slice text, const char *word)
{
    return text.size == strlen(word) && input_begins(text, word);
}

static struct ppn_failure *new_warning(const struct reading *reading, const yaml_node_t *node)
{
    struct app_mistake *warning = &reading->compose->warning;
    if (warning->why.code != PPN_OK)
        return NULL;
    warning->line = app_yaml_line(node);
    return &warning->why;
}

/* The text of a node with its variables replaced. Ports and paths need all of theirs. */
static char *expanded(const struct reading *reading, const yaml_node_t *node, const char *what,
                      char text[static VALUE_MAX])
{
    struct ppn_writer out = ppn_writer(text, VALUE_MAX - 1);
    struct ppn_failure why;
    char unset[APP_ENV_NAME_SHOWN] = "";
    if (!app_env_expand(reading->env, input_string(app_yaml_text(reading->yaml, node, what)), &out,
                        unset, &why))
        (void)app_yaml_fail(reading->yaml, node, "%s", why.text);
    else if (out.overflow)
        (void)app_yaml_fail(reading->yaml, node, "this is too long for \"%s\"", what);
    else if (unset[0] != '\0')
        (void)app_yaml_fail(reading->yaml, node,
                            "%s has no value; put a line %s=... into the file .env beside this one",
                            unset, unset);
    text[out.size] = '\0';
    return text;
}

static struct ppn_slice field(const struct reading *reading, const yaml_node_t *mapping,
                              const char *key, char text[static VALUE_MAX])
{
    return input_string(expanded(reading, app_yaml_get(reading->yaml, mapping, key), key, text));
}

/* ---- ports ---- */

/* Takes what follows the last separator off *text; all of it if there is none. */
static struct ppn_slice take_last(struct ppn_slice *text, uint8_t separator)
{
    size_t at = text->size;
    while (at > 0 && text->data[at - 1] != separator)
        at--;
    struct ppn_slice last = input_after(*text, at);
    text->size = at > 0 ? at - 1 : 0;
    return last;
}

/* "80" or "8000-8010". Returns the number of ports; 0: it is neither. */
static unsigned read_range(struct ppn_slice text, uint16_t *first)
{
    bool range = input_find(text, "-") < text.size;
    uint16_t last = input_number(take_last(&text, '-'), UINT16_MAX);
    *first = range ? input_number(text, UINT16_MAX) : last;
    return *first != 0 && *first <= last ? 1U + last - *first : 0;
}

/* A guess by the container's port. Databases and the like have well-known ones. A port on localhost
 * comes last, because it may be meant for administration. */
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

static void note_web(struct reading *reading, uint16_t port, uint16_t target, bool local)
{
    if (port == PPN_PORT_HTTPS ||
        (reading->https_port == 0 && (target == PPN_PORT_HTTPS || target == 8443)))
        reading->https_port = port;
    else if (web_rank(target, local) > reading->web_rank) {
        reading->web_rank = web_rank(target, local);
        reading->compose->web = port;
    }
}

static void offer(const struct reading *reading, const yaml_node_t *node, uint16_t first,
                  unsigned count, bool udp)
{
    struct app_compose *compose = reading->compose;
    if (compose->port_count + count > APP_PORTS_MAX) {
        (void)ppn_fail(new_warning(reading, node), PPN_ERROR_FULL,
                       "a VM has at most %d published ports, so this one is reached only as "
                       "NAME.ppn; a VM that is made with --lan offers all",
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

static void bind_port(struct reading *reading, const yaml_node_t *node, struct binding binding)
{
    uint16_t port = 0, target;
    struct ppn_slice address = binding.address;
    if (input_begins(address, "[") && address.size >= 2)
        address = ppn_slice(address.data + 1, address.size - 2);
    bool udp = is(binding.protocol, "udp");
    bool any_port = binding.published.size == 0 || is(binding.published, "0");
    bool local = input_begins(address, "127.") || is(address, "::1");
    unsigned count = read_range(binding.published, &port);
    unsigned targets = read_range(binding.target, &target);
    if (targets == 0 || (!any_port && (count == 0 || (targets > 1 && targets != count))))
        (void)app_yaml_fail(reading->yaml, node,
                            "write a port like \"8080:80\", \"53:53/udp\" or \"8000-8002:80-82\"; "
                            "if it has a variable, check that in .env");
    else if (!udp && binding.protocol.size > 0 && !is(binding.protocol, "tcp"))
        (void)app_yaml_fail(reading->yaml, node, "a port's protocol is tcp or udp");
    else if (!local && address.size > 0 && !is(address, "0.0.0.0") && !is(address, "::"))
        (void)app_yaml_fail(reading->yaml, node,
                            "the VM does not have this address; remove it, and keep the ports");
    else if (!udp && port <= PORT_SSH && port + count > PORT_SSH)
        (void)app_yaml_fail(reading->yaml, node,
                            "the VM's own SSH has port 22; choose another, like \"2222:22\"");
    if (!app_yaml_ok(reading->yaml))
        return;
    if (count != targets) {
        (void)ppn_fail(new_warning(reading, node), PPN_ERROR_INVALID,
                       "the engine chooses this port anew at each start, so it is not published; "
                       "write it like \"8080:80\"");
        return;
    }
    if (!udp && count == 1)
        note_web(reading, port, target, local);
    if (!local)
        offer(reading, node, port, count, udp);
}

static void read_port(struct reading *reading, const yaml_node_t *node)
{
    char texts[4][VALUE_MAX];
    struct binding binding = {0};
    if (app_yaml_is_mapping(node)) {
        binding.address = field(reading, node, "host_ip", texts[0]);
        binding.published = field(reading, node, "published", texts[1]);
        binding.target = field(reading, node, "target", texts[2]);
        binding.protocol = field(reading, node, "protocol", texts[3]);
    } else {
        struct ppn_slice rest = input_string(expanded(reading, node, "ports", texts[0]));
        if (input_find(rest, "/") < rest.size)
            binding.protocol = take_last(&rest, '/');
        binding.target = take_last(&rest, ':');
        binding.published = take_last(&rest, ':');
        binding.address = rest;
    }
    bind_port(reading, node, binding);
}

/* ---- files ---- */

static void name_file(const struct reading *reading, const yaml_node_t *node, const char *path,
                      enum app_compose_use use)
{
    struct app_compose *compose = reading->compose;
    struct app_compose_file file = {.use = use, .line = app_yaml_line(node)};
    const char *cause = app_path_clean(path, file.path);
    size_t at = 0;
    if (cause != NULL) {
        (void)app_yaml_fail(reading->yaml, node, "%.100s %s", path, cause);
        return;
    }
    while (at < compose->file_count && strcmp(compose->files[at].path, file.path) != 0)
        at++;
    if (at == APP_FILES_MAX)
        (void)app_yaml_fail(reading->yaml, node, "at most %d files and folders can be named",
                            APP_FILES_MAX);
    else if (at == compose->file_count)
        compose->files[compose->file_count++] = file;
    else if (compose->files[at].use < use)
        compose->files[at] = file;
}

/* An absolute path is one in the VM, and a name is that of a volume. */
static void read_volume(const struct reading *reading, const yaml_node_t *node)
{
    char source[VALUE_MAX], other[VALUE_MAX];
    bool bind, read_only;
    if (app_yaml_is_mapping(node)) {
        (void)field(reading, node, "source", source);
        bind = is(field(reading, node, "type", other), "bind");
        read_only = is(field(reading, node, "read_only", other), "true");
    } else {
        struct ppn_slice whole = input_string(expanded(reading, node, "volumes", source));
        bool drive = source[0] != '\0' && source[1] == ':' &&
                     (source[2] == '\\' || (source[2] == '/' && strstr(source + 2, ":/") != NULL));
        size_t colon = drive ? 2 + strcspn(source + 2, ":") : strcspn(source, ":");
        struct ppn_slice rest = whole, options = take_last(&rest, ':');
        read_only = rest.size > colon && input_find(options, "ro") < options.size;
        bind = colon < whole.size && (source[0] == '.' || source[0] == '\\' || drive);
        source[colon] = '\0';
    }
    if (bind && source[0] != '/' && source[0] != '~')
        name_file(reading, node, source, read_only ? APP_COMPOSE_NEEDED : APP_COMPOSE_WRITABLE);
}

static void read_env_file(const struct reading *reading, const yaml_node_t *node)
{
    char path[VALUE_MAX], required[VALUE_MAX];
    const yaml_node_t *named =
        app_yaml_is_mapping(node) ? app_yaml_get(reading->yaml, node, "path") : node;
    bool optional = is(field(reading, node, "required", required), "false");
    if (expanded(reading, named, "env_file", path)[0] == '\0')
        (void)app_yaml_fail(reading->yaml, node, "name a file, like \"env_file: app.env\"");
    name_file(reading, node, path, optional ? APP_COMPOSE_OPTIONAL_ENV : APP_COMPOSE_ENV);
}

static void read_build(const struct reading *reading, const yaml_node_t *node)
{
    char context[VALUE_MAX], dockerfile[VALUE_MAX], path[2 * VALUE_MAX + 1];
    if (app_yaml_is_mapping(node))
        (void)field(reading, node, "context", context);
    else
        (void)expanded(reading, node, "build", context);
    if (strstr(context, "://") != NULL || strncmp(context, "git@", 4) == 0)
        return;
    name_file(reading, node, context, APP_COMPOSE_NEEDED);
    if (field(reading, node, "dockerfile", dockerfile).size == 0)
        return;
    (void)snprintf(path, sizeof(path), "%s/%s", context[0] != '\0' ? context : ".", dockerfile);
    name_file(reading, node, dockerfile[0] == '/' ? dockerfile : path, APP_COMPOSE_NEEDED);
}

static void read_config(void *context, const yaml_node_t *key, const yaml_node_t *config)
{
    const struct reading *reading = context;
    char path[VALUE_MAX];
    (void)key;
    if (field(reading, config, "file", path).size > 0)
        name_file(reading, app_yaml_get(reading->yaml, config, "file"), path, APP_COMPOSE_NEEDED);
}

/* ---- services ---- */

/* A service with profiles runs only if .env switches one of them on. */
static bool is_enabled(const struct reading *reading, const yaml_node_t *service)
{
    char active[VALUE_MAX], profile[VALUE_MAX], unset[APP_ENV_NAME_SHOWN] = "";
    struct ppn_writer out = ppn_writer(active, sizeof(active));
    const yaml_node_t *profiles = app_yaml_get(reading->yaml, service, "profiles"), *item;
    size_t i = 0;
    (void)app_env_expand(reading->env, input_string("$COMPOSE_PROFILES"), &out, unset, NULL);
    for (; (item = app_yaml_item(reading->yaml, profiles, i, "profiles")) != NULL; i++) {
        (void)expanded(reading, item, "profiles", profile);
        for (struct ppn_slice rest = ppn_written(&out); rest.size > 0;) {
            struct ppn_slice one = input_trim(take_last(&rest, ','));
            if (is(one, profile) || is(one, "*"))
                return true;
        }
    }
    return i == 0;
}

static void refuse_other_file(struct app_yaml *yaml, const yaml_node_t *node)
{
    if (node != NULL)
        (void)app_yaml_fail(yaml, node,
                            "PPN reads only one Compose file; copy the services of the other one "
                            "into this one");
}

static void read_service(void *context, const yaml_node_t *key, const yaml_node_t *service)
{
    struct reading *reading = context;
    struct app_yaml *yaml = reading->yaml;
    const yaml_node_t *build = app_yaml_get(yaml, service, "build"), *item;
    const yaml_node_t *extends = app_yaml_get(yaml, service, "extends");
    const yaml_node_t *ports = app_yaml_get(yaml, service, "ports");
    const yaml_node_t *volumes = app_yaml_get(yaml, service, "volumes");
    const yaml_node_t *env_files = app_yaml_get(yaml, service, "env_file");
    if (build == NULL && extends == NULL && app_yaml_get(yaml, service, "image") == NULL)
        (void)app_yaml_fail(yaml, key,
                            "the service \"%.60s\" has neither \"image:\" nor \"build:\"; check "
                            "the indentation",
                            app_yaml_text(yaml, key, ""));
    refuse_other_file(yaml, app_yaml_get(yaml, extends, "file"));
    if (!is_enabled(reading, service))
        return;
    for (size_t i = 0; (item = app_yaml_item(yaml, ports, i, "ports")) != NULL; i++)
        read_port(reading, item);
    for (size_t i = 0; (item = app_yaml_item(yaml, volumes, i, "volumes")) != NULL; i++)
        read_volume(reading, item);
    for (size_t i = 0; (item = app_yaml_item(yaml, env_files, i, "env_file")) != NULL; i++)
        read_env_file(reading, item);
    if (build != NULL)
        read_build(reading, build);
}

/* The engine would stop at a required variable only after the VM has been made. */
static void check_variables(const struct reading *reading)
{
    const yaml_document_t *document = &reading->yaml->document;
    for (const yaml_node_t *node = document->nodes.start; node < document->nodes.top; node++) {
        struct ppn_writer nowhere = {.overflow = true};
        struct ppn_failure why;
        char unset[APP_ENV_NAME_SHOWN] = "";
        if (node->type != YAML_SCALAR_NODE)
            continue;
        if (!app_env_expand(reading->env, input_string(app_yaml_text(reading->yaml, node, "")),
                            &nowhere, unset, &why))
            (void)app_yaml_fail(reading->yaml, node, "%s", why.text);
        if (unset[0] != '\0')
            (void)ppn_fail(new_warning(reading, node), PPN_ERROR_NOT_FOUND,
                           "%s is not in .env, so it is empty; a dollar sign is written $$", unset);
    }
}

static void choose_address(const struct reading *reading)
{
    char text[VALUE_MAX];
    struct app_compose *compose = reading->compose;
    const yaml_node_t *chosen = app_yaml_get(reading->yaml, reading->yaml->root, "x-ppn-web");
    struct ppn_slice port = input_string(expanded(reading, chosen, "x-ppn-web", text));
    if (chosen != NULL)
        compose->web = input_number(port, UINT16_MAX);
    if (chosen != NULL && compose->web == 0 && !is(port, "none"))
        (void)app_yaml_fail(reading->yaml, chosen, "\"x-ppn-web\" is a port's number, or none");
    if (reading->https_port == PPN_PORT_HTTPS)
        compose->web = 0;
    if (compose->web != 0 || reading->https_port == PPN_PORT_HTTPS)
        (void)ppn_text_copy(compose->address, sizeof(compose->address), "https");
    else if (reading->https_port != 0)
        (void)snprintf(compose->address, sizeof(compose->address), "https:%u", reading->https_port);
}

/* The engine would refuse a line that has lost its indent only after the VM has been made. */
static void check_top_key(void *yaml, const yaml_node_t *key, const yaml_node_t *value)
{
    static const char *const known[] = {"version", "name",    "include", "services", "networks",
                                        "volumes", "configs", "secrets", "models"};
    const char *name = app_yaml_text(yaml, key, "");
    bool found = strncmp(name, "x-", 2) == 0;
    (void)value;
    for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++)
        found = found || strcmp(name, known[i]) == 0;
    if (!found)
        (void)app_yaml_fail(yaml, key, "Compose knows no \"%.60s\" at the top; indent this line",
                            name);
}

bool app_is_compose(const struct app_yaml *yaml)
{
    return app_yaml_get(yaml, yaml->root, "services") != NULL ||
           app_yaml_get(yaml, yaml->root, "include") != NULL;
}

bool app_compose_read(struct app_yaml *yaml, const struct app_env *env, struct app_compose *compose)
{
    struct reading reading = {.yaml = yaml, .env = env, .compose = compose};
    char name[VALUE_MAX];
    memset(compose, 0, sizeof(*compose));
    refuse_other_file(yaml, app_yaml_get(yaml, yaml->root, "include"));
    app_yaml_each(yaml, yaml->root, "", check_top_key, yaml);
    (void)input_copy(compose->name, sizeof(compose->name),
                     field(&reading, yaml->root, "name", name));
    app_yaml_each(yaml, app_yaml_get(yaml, yaml->root, "services"), "services", read_service,
                  &reading);
    app_yaml_each(yaml, app_yaml_get(yaml, yaml->root, "configs"), "configs", read_config,
                  &reading);
    app_yaml_each(yaml, app_yaml_get(yaml, yaml->root, "secrets"), "secrets", read_config,
                  &reading);
    check_variables(&reading);
    choose_address(&reading);
    return app_yaml_ok(yaml);
}
