// SPDX-License-Identifier: ISC
#include <string.h>

#include "fuzz.h"
#include "lib/base/assert.h"
#include "lib/input/text.h"
#include "services/app/core/compose_list.h"

static void check(const struct app_compose *compose)
{
    char clean[APP_PATH_MAX + 1];
    PPN_ASSERT(compose->address[0] == '\0' || ppn_app_address_valid(compose->address));
    PPN_ASSERT(compose->port_count <= APP_PORTS_MAX);
    for (size_t i = 0; i < compose->port_count; i++)
        PPN_ASSERT(compose->ports[i].port != 0 &&
                   (compose->ports[i].udp || compose->ports[i].port != 22));
    for (size_t i = 0; i < compose->file_count; i++)
        PPN_ASSERT(app_path_clean(compose->files[i].path, clean) == NULL &&
                   strcmp(clean, compose->files[i].path) == 0);
    PPN_ASSERT(compose->cpus <= APP_COMPOSE_CPUS_MAX);
    for (size_t i = 0; i < compose->server_count; i++)
        PPN_ASSERT(compose->servers[i].host[0] != '\0');
}

static void check_list(const struct app_env *env)
{
    char clean[APP_PATH_MAX + 1];
    struct app_compose_list list;
    struct ppn_failure why = {};
    if (!app_compose_list_read(env, "compose.yaml", &list, &why)) {
        PPN_ASSERT(why.text[0] != '\0');
        return;
    }
    for (size_t i = 0; i < list.count; i++)
        PPN_ASSERT(app_path_clean(list.overrides[i], clean) == NULL &&
                   strcmp(clean, list.overrides[i]) == 0 && strchr(clean, ':') == NULL);
}

/* The input is a Compose file, its override from the line "#override" on, and its .env from the line "#.env" on. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct app_env env;
    static struct app_compose compose;
    struct app_yaml yaml, override;
    size_t cut = input_find(ppn_slice(data, size), "#.env");
    size_t first = input_find(ppn_slice(data, cut), "#override");
    bool loaded = app_yaml_load(&yaml, ppn_slice(data, first));
    if (app_yaml_load(&override, input_after(ppn_slice(data, cut), first)))
        yaml.override = &override;
    if (loaded && app_env_read(&env, input_after(ppn_slice(data, size), cut), &yaml.mistake) &&
        app_compose_read(&yaml, &env, &compose))
        check(&compose);
    else
        PPN_ASSERT(yaml.mistake.why.text[0] != '\0' &&
                   yaml.mistake.line % APP_COMPOSE_LINE_OFFSET <= size + 2);
    if (app_env_read(&env, input_after(ppn_slice(data, size), cut), &yaml.mistake))
        check_list(&env);
    app_yaml_free(&yaml);
    app_yaml_free(&override);
    return 0;
}
