// SPDX-License-Identifier: ISC

/* Checks that everything a service refers to exists, both in the project and in a VM. */

#include <stdio.h>

#include "lib/input/text.h"
#include "services/app/core/compose_reading.h"

enum { UNVISITED, VISITING, VISITED };

static void note_external(const struct compose_reading *reading, const yaml_node_t *definition,
                          const char *section, const char *name)
{
    char given[COMPOSE_VALUE_MAX], line[2 * COMPOSE_VALUE_MAX], *all = reading->compose->external;
    const yaml_node_t *flag = app_yaml_get(reading->yaml, definition, "external");
    if (!app_yaml_is_mapping(flag) &&
        !app_is_among(compose_text(reading, flag, "external", given), "true True TRUE yes on"))
        return;
    if (compose_field(reading, flag, "name", given).size > 0 ||
        compose_field(reading, definition, "name", given).size > 0)
        name = given;
    int size = snprintf(line, sizeof(line), "%.*s %s\n", (int)strlen(section) - 1, section, name);
    if (!app_is_among(section, "networks volumes"))
        (void)app_yaml_fail(reading->yaml, flag,
                            "external %s work only in a swarm; write \"file: ./NAME\"", section);
    else if (name[0] == '-' || !input_only(input_string(name), INPUT_LETTERS INPUT_DIGITS "_.-"))
        (void)app_yaml_fail(reading->yaml, flag,
                            "an external name may contain only letters, digits, _, . and -");
    else if (strstr(all, line) == NULL &&
             !input_copy(all + strlen(all), APP_COMPOSE_EXTERNAL_MAX - strlen(all),
                         input_string(line)))
        (void)app_yaml_fail(reading->yaml, flag,
                            "the external names are longer than %d bytes in total",
                            APP_COMPOSE_EXTERNAL_MAX);
    compose_warn(reading, flag,
                 "the %.*s is external, so it is created if the VM does not have it. It shares "
                 "nothing with your other projects",
                 size - 1, line);
}

/* A secret or a config can come from a variable, which people often set only in their shell. */
static void check_variable(const struct compose_reading *reading, const yaml_node_t *definition,
                           const char *section)
{
    char name[COMPOSE_VALUE_MAX];
    if (app_is_among(section, "configs secrets") &&
        compose_field(reading, definition, "environment", name).size > 0 &&
        !app_env_is_set(reading->env, name))
        (void)app_yaml_fail(
            reading->yaml, app_yaml_get(reading->yaml, definition, "environment"),
            "%.60s has no value; put a line %.60s=... into the file .env beside this one", name,
            name);
}

const yaml_node_t *compose_refer(const struct compose_reading *reading, const yaml_node_t *node,
                                 const char *section, const char *name)
{
    char driver[COMPOSE_VALUE_MAX];
    const yaml_node_t *all = app_yaml_get(reading->yaml, reading->yaml->root, section);
    const yaml_node_t *definition = app_yaml_get(reading->yaml, all, name);
    if (!app_yaml_has(reading->yaml, all, name) &&
        (strcmp(section, "networks") != 0 || strcmp(name, "default") != 0))
        (void)app_yaml_fail(reading->yaml, node,
                            "\"%.60s\" is not defined; add it under the top-level key \"%s:\"%s",
                            name, section,
                            strcmp(section, "volumes") == 0 ? ", or write ./ before a folder" : "");
    note_external(reading, definition, section, name);
    (void)compose_field(reading, definition, "driver", driver);
    if (app_is_among(driver, "macvlan ipvlan overlay"))
        compose_warn(reading, definition,
                     "the driver %s does not reach your network from a VM; use \"ports:\"", driver);
    else if (strcmp(section, "networks") == 0)
        (void)compose_is_built_in(reading, definition, "driver", "bridge host null");
    check_variable(reading, definition, section);
    return definition;
}

struct references {
    struct compose_reading *reading;
    const char *key;
};

static void check_dependencies(struct compose_reading *reading, const yaml_node_t *node,
                               const yaml_node_t *service);

static void check_reference(void *context, const yaml_node_t *node, const yaml_node_t *options)
{
    struct compose_reading *reading = ((struct references *)context)->reading;
    const char *key = ((struct references *)context)->key;
    char text[COMPOSE_VALUE_MAX], required[COMPOSE_VALUE_MAX];
    char *name = compose_text(
        reading, app_yaml_is_mapping(node) ? app_yaml_get(reading->yaml, node, "source") : node,
        key, text);
    if (app_is_among(key, "networks configs secrets")) {
        (void)compose_refer(reading, node, key, name);
        return;
    }
    if (strcmp(key, "network_mode") == 0 && input_begins(input_string(name), "service:"))
        name += strlen("service:");
    else if (strcmp(key, "network_mode") == 0 || input_begins(input_string(name), "container:"))
        return;
    name[strcspn(name, ":")] = '\0';
    const yaml_node_t *service = compose_refer(reading, node, "services", name);
    if (compose_is_enabled(reading, service))
        check_dependencies(reading, node, service);
    else if (!input_is(compose_field(reading, options, "required", required), "false"))
        (void)app_yaml_fail(reading->yaml, node,
                            "\"%.60s\" does not run; add its profile to COMPOSE_PROFILES in .env",
                            name);
}

static void check_references(struct compose_reading *reading, const yaml_node_t *service,
                             const char *key)
{
    struct references references = {reading, key};
    const yaml_node_t *all = app_yaml_get(reading->yaml, service, key), *item;
    if (app_yaml_is_mapping(all)) {
        app_yaml_each(reading->yaml, all, key, check_reference, &references);
        return;
    }
    for (size_t i = 0; (item = app_yaml_item(reading->yaml, all, i, key)) != NULL; i++)
        check_reference(&references, item, NULL);
}

static void check_dependencies(struct compose_reading *reading, const yaml_node_t *node,
                               const yaml_node_t *service)
{
    static const char *const keys[] = {"depends_on", "links",   "volumes_from", "network_mode",
                                       "networks",   "configs", "secrets"};
    if (service == NULL)
        return;
    uint8_t *visit = &reading->visits[service - reading->yaml->root];
    if (*visit == VISITING)
        (void)app_yaml_fail(
            reading->yaml, node,
            "these services depend on each other in a cycle; remove one dependency");
    if (*visit != UNVISITED)
        return;
    *visit = VISITING;
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
        check_references(reading, service, keys[i]);
    *visit = VISITED;
}

static void check_container_name(void *context, const yaml_node_t *key, const yaml_node_t *other)
{
    const struct compose_reading *reading = context;
    char mine[COMPOSE_VALUE_MAX], its[COMPOSE_VALUE_MAX];
    const yaml_node_t *node = app_yaml_get(reading->yaml, other, "container_name");
    if (other != reading->service &&
        compose_text(reading, node, "container_name", its)[0] != '\0' &&
        ppn_slice_equal(compose_field(reading, reading->service, "container_name", mine),
                        input_string(its)) &&
        compose_is_enabled(reading, other))
        (void)app_yaml_fail(reading->yaml, node,
                            "\"%.60s\" and \"%.60s\" have the same container_name; change one",
                            reading->name, app_yaml_text(reading->yaml, key, ""));
}

static void warn_of_devices(const struct compose_reading *reading, const yaml_node_t *devices)
{
    const yaml_node_t *item;
    for (size_t i = 0; (item = app_yaml_item(reading->yaml, devices, i, "devices")) != NULL; i++) {
        const char *path =
            app_yaml_is_mapping(item) ? "" : app_yaml_text(reading->yaml, item, "devices");
        if (strstr(path, "/dev/net/tun") == NULL && strstr(path, "/dev/fuse") == NULL)
            compose_warn(reading, item,
                         "a VM cannot use a graphics card or other device of its machine; remove "
                         "this, or \"%.60s\" may not start",
                         reading->name);
    }
}

void compose_check_service(struct compose_reading *reading)
{
    static const char *const hooks[] = {"post_start", "pre_stop"};
    char mode[COMPOSE_VALUE_MAX];
    struct app_yaml *yaml = reading->yaml;
    const yaml_node_t *service = reading->service,
                      *networks = app_yaml_get(yaml, service, "networks");
    const yaml_node_t *resources =
        app_yaml_get(yaml, app_yaml_get(yaml, service, "deploy"), "resources");
    check_dependencies(reading, service, service);
    if (compose_field(reading, service, "network_mode", mode).size == 0 && networks == NULL)
        (void)compose_refer(reading, service, "networks", "default");
    if (mode[0] != '\0' &&
        (app_yaml_is_mapping(networks)
             ? networks->data.mapping.pairs.top > networks->data.mapping.pairs.start
             : app_yaml_item(yaml, networks, 0, "") != NULL))
        (void)app_yaml_fail(
            yaml, networks,
            "a service cannot have both \"networks\" and \"network_mode\"; remove one");
    if (app_yaml_has(yaml, service, "container_name"))
        app_yaml_each(yaml, app_yaml_get(yaml, yaml->root, "services"), "services",
                      check_container_name, reading);
    warn_of_devices(reading, app_yaml_get(yaml, service, "devices"));
    warn_of_devices(reading, app_yaml_get(yaml, service, "gpus"));
    warn_of_devices(reading,
                    app_yaml_get(yaml, app_yaml_get(yaml, resources, "reservations"), "devices"));
    for (size_t i = 0; i < sizeof(hooks) / sizeof(hooks[0]); i++) {
        if (app_yaml_has(yaml, service, hooks[i]))
            compose_warn(reading, app_yaml_get(yaml, service, hooks[i]),
                         "Compose 2.26, which the VM has, does not run \"%s\"; move it into the "
                         "entrypoint",
                         hooks[i]);
    }
}
