// SPDX-License-Identifier: ISC

/* The keys that Compose 2.26 in Debian 13 accepts, so that a mistake is found before a VM is
 * created. Anything under a key that has no row here is left to the engine to check. */

#include <stdio.h>

#include "services/app/core/compose_reading.h"

/* A key is listed under each kind that its value may have. STRING excludes bare numbers and
 * booleans. */
enum kind { STRING, SCALAR, SCALARS, LIST, MAPPING, KINDS };

static const char *const forms[KINDS] = {
    "a string in quotes", "one value", "lines like \"- VALUE\", without \": \" outside quotes",
    "lines that begin with \"- \"", "indented lines like \"NAME: VALUE\""};

#define PAIRS "annotations depends_on environment extra_hosts labels networks sysctls "

static const struct shape {
    const char *path; /* a star stands for any name; an item has the path of its list */
    const char *keys[KINDS];
} shapes[] = {
    {"", {"name version", NULL, NULL, "include", "services networks volumes configs secrets"}},
    {"/services/*",
     {"cgroup cgroup_parent command container_name cpuset dns dns_search domainname entrypoint "
      "extends gpus hostname image ipc isolation mac_address network_mode pid platform pull_policy "
      "restart runtime stop_grace_period stop_signal tmpfs user userns_mode uts working_dir",
      "attach cpu_count cpu_percent cpu_period cpu_quota cpu_rt_period cpu_rt_runtime cpu_shares "
      "cpus init mem_limit mem_reservation mem_swappiness memswap_limit oom_kill_disable "
      "oom_score_adj pids_limit privileged read_only scale shm_size stdin_open tty",
      PAIRS "cap_add cap_drop command device_cgroup_rules dns dns_opt dns_search entrypoint expose "
            "external_links group_add label_file links profiles security_opt tmpfs volumes_from",
      "configs devices env_file gpus ports post_start pre_stop secrets volumes",
      PAIRS "blkio_config build credential_spec deploy develop extends healthcheck logging "
            "storage_opt ulimits"}},
    {"/services/*/build",
     {"context dockerfile dockerfile_inline isolation network target",
      "no_cache privileged pull shm_size",
      ("additional_contexts args cache_from cache_to entitlements extra_hosts labels platforms ssh "
       "tags"),
      "secrets", "additional_contexts args extra_hosts labels ssh ulimits"}},
    {"/services/*/depends_on/*", {"condition", "required restart"}},
    {"/services/*/deploy",
     {"endpoint_mode mode", "replicas", "labels", NULL,
      "labels placement resources restart_policy rollback_config update_config"}},
    {"/services/*/deploy/resources", {[MAPPING] = "limits reservations"}},
    {"/services/*/deploy/resources/limits", {"memory", "cpus pids"}},
    {"/services/*/env_file", {"path", "required"}},
    {"/services/*/healthcheck",
     {"interval start_interval start_period test timeout", "disable retries", "test"}},
    {"/services/*/logging", {"driver", [MAPPING] = "options"}},
    {"/services/*/networks/*",
     {"ipv4_address ipv6_address mac_address", "gw_priority priority", "aliases link_local_ips",
      NULL, "driver_opts"}},
    {"/services/*/ports", {"app_protocol host_ip mode name protocol", "published target"}},
    {"/services/*/volumes",
     {"consistency source target type", "read_only", [MAPPING] = "bind tmpfs volume"}},
    {"/networks/*",
     {"driver name", "attachable enable_ipv4 enable_ipv6 external internal", "labels", NULL,
      "driver_opts external ipam labels"}},
    {"/volumes/*", {"driver name", "external", "labels", NULL, "driver_opts external labels"}},
    {"/configs/*",
     {"content environment file name template_driver", "external", "labels", NULL,
      "external labels"}},
    {"/secrets/*",
     {"driver environment file name template_driver", "external", "labels", NULL,
      "driver_opts external labels"}}};

static const char *const choices[][2] = {
    {"/services/*/pull_policy", "always never missing if_not_present build"},
    {"/services/*/restart", "no always on-failure unless-stopped"},
    {"/services/*/depends_on/*/condition",
     "service_started service_healthy service_completed_successfully"}};

struct context {
    const struct compose_reading *reading;
    const struct shape *shape; /* NULL if the keys here are names */
    char path[APP_PATH_MAX];
};

static bool is_string(struct app_yaml *yaml, const yaml_node_t *node)
{
    const char *text = app_yaml_text(yaml, node, ""), *end = text + strspn(text, INPUT_DIGITS);
    end += *end == '.' ? 1 + strspn(end + 1, INPUT_DIGITS) : 0;
    return node->data.scalar.style != YAML_PLAIN_SCALAR_STYLE || strcmp(text, ".") == 0 ||
           (*end != '\0' && !app_is_among(text, "true false"));
}

static bool has_kind(struct app_yaml *yaml, const yaml_node_t *node, enum kind kind)
{
    if (node->type == YAML_SCALAR_NODE)
        return kind == SCALAR || (kind == STRING && is_string(yaml, node));
    if (node->type == YAML_MAPPING_NODE)
        return kind == MAPPING;
    const yaml_node_t *item;
    for (size_t i = 0; (item = app_yaml_item(yaml, node, i, "")) != NULL; i++) {
        if (item->type != YAML_SCALAR_NODE)
            return kind == LIST;
    }
    return kind == LIST || kind == SCALARS;
}

static void check_kind(const struct context *context, const yaml_node_t *key,
                       const yaml_node_t *value)
{
    struct app_yaml *yaml = context->reading->yaml;
    const char *name = app_yaml_text(yaml, key, ""), *form = NULL;
    for (enum kind kind = 0; kind < KINDS; kind++) {
        if (context->shape->keys[kind] == NULL || !app_is_among(name, context->shape->keys[kind]))
            continue;
        if (value != NULL ? has_kind(yaml, value, kind)
                          : app_is_among(name, "command deploy develop entrypoint pid"))
            return;
        form = forms[kind];
    }
    if (form != NULL)
        (void)app_yaml_fail(yaml, key, "\"%s\" %s %s%s", name,
                            value != NULL ? "takes" : "is empty; remove it, or give it", form,
                            form == forms[MAPPING] ? ", with no - before them" : "");
    else if (context->shape == shapes)
        (void)app_yaml_fail(yaml, key,
                            "Compose does not accept \"%.60s\" at the top level; indent this line",
                            name);
    else
        (void)app_yaml_fail(
            yaml, key,
            "Compose 2.26, which the VM has, does not accept \"%.60s\" here; check its spelling "
            "and its indentation%s",
            name, strstr(context->path, "/ports") ? ", or write it like \"8080:80\"" : "");
}

static void check_choice(const struct context *context, const char *name, const yaml_node_t *value)
{
    char text[COMPOSE_VALUE_MAX];
    for (size_t i = 0; i < sizeof(choices) / sizeof(choices[0]); i++) {
        if (strcmp(choices[i][0], context->path) != 0)
            continue;
        /* "on-failure:3" has a count. */
        text[strcspn(compose_text(context->reading, value, name, text), ":")] = '\0';
        if (text[0] != '\0' && !app_is_among(text, choices[i][1]))
            (void)app_yaml_fail(context->reading->yaml, value,
                                "in Compose 2.26, which the VM has, \"%s\" must be one of: %s",
                                name, choices[i][1]);
    }
}

static void check_pair(void *context, const yaml_node_t *key, const yaml_node_t *value)
{
    const struct context *outer = context;
    struct app_yaml *yaml = outer->reading->yaml;
    struct context inner = {.reading = outer->reading};
    const char *name = app_yaml_text(yaml, key, "");
    if (outer->shape != NULL && strncmp(name, "x-", 2) == 0)
        return;
    if (outer->shape != NULL)
        check_kind(outer, key, value);
    (void)snprintf(inner.path, sizeof(inner.path), "%.150s/%.60s", outer->path,
                   outer->shape != NULL ? name : "*");
    for (size_t i = 0; i < sizeof(shapes) / sizeof(shapes[0]); i++) {
        if (strcmp(shapes[i].path, inner.path) == 0)
            inner.shape = &shapes[i];
    }
    if (strcmp(outer->path, "/services") == 0 && !app_yaml_is_mapping(value))
        (void)app_yaml_fail(yaml, key,
                            "the service \"%.60s\" needs lines like \"image: NAME\" below it; "
                            "check the indentation",
                            name);
    check_choice(&inner, name, value);
    if (app_yaml_is_mapping(value) || (outer->shape == NULL && inner.shape != NULL)) {
        app_yaml_each(yaml, value, name, check_pair, &inner);
        return;
    }
    const yaml_node_t *item;
    for (size_t i = 0; (item = app_yaml_item(yaml, value, i, name)) != NULL; i++) {
        if (app_yaml_is_mapping(item))
            app_yaml_each(yaml, item, name, check_pair, &inner);
    }
}

void compose_check_schema(const struct compose_reading *reading)
{
    app_yaml_each(reading->yaml, reading->yaml->root, "", check_pair,
                  &(struct context){reading, shapes, ""});
}
