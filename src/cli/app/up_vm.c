// SPDX-License-Identifier: ISC
#include "cli/app/up_vm.h"

#include <string.h>

#include "cli/common/cli_advice.h"
#include "cli/common/cli_print.h"
#include "cli/vm/cli_fields.h"
#include "cli/vm/cli_publish.h"
#include "lib/model/vm_fields.h"

static json_t *recipe_sizes(const struct app_recipe *recipe)
{
    return json_pack("{s:i, s:I, s:I}", "vcpus", recipe->cpus, "memory_bytes",
                     (json_int_t)recipe->memory_bytes, "disk_bytes",
                     (json_int_t)recipe->disk_bytes);
}

static void make_app(const struct app_recipe *recipe, json_t *body)
{
    (void)json_object_update_missing_new(
        body, json_pack("{s:s, s:s}", "app", recipe->name, "update", "nightly"));
}

/* Adds a LAN interface only if some machine can run the VM with one. */
static int try_lan(struct cli *cli, json_t *body)
{
    int code = CLI_OK;
    (void)json_object_set_new(body, "lan", json_true());
    json_auto_t *answer = cli_call(cli, API_POST, "/v1/placement", json_incref(body), NULL, &code);
    if (!cli_flag(json_array_get(json_object_get(answer, "nodes"), 0), "fits"))
        (void)json_object_del(body, "lan");
    return code;
}

/* The recipe's minimum is meant for its own size. With more memory, the user expects a larger load. */
static void add_minimum(const struct app_recipe *recipe, json_t *body)
{
    if (recipe->min_memory_bytes != 0 && json_object_get(body, "min_memory_bytes") == NULL &&
        (uint64_t)cli_number(body, "memory_bytes", 0) == recipe->memory_bytes)
        (void)json_object_set_new(body, "min_memory_bytes",
                                  json_integer((json_int_t)recipe->min_memory_bytes));
}

int up_vm_new(struct cli *cli, const struct app_recipe *recipe, struct run_request *ask,
              json_t *changes)
{
    json_t *sizes = recipe_sizes(recipe), *size;
    const char *key;
    json_object_foreach(sizes, key, size)
    {
        if (json_integer_value(size) > 0 && json_object_get(ask->body, key) == NULL)
            run_request_set(ask, key, json_incref(size));
    }
    json_decref(sizes);
    make_app(recipe, ask->body);
    ask->wait_ready = true;
    if (!run_request_finish(cli, ask, recipe->system))
        return cli->exit;
    add_minimum(recipe, ask->body);
    int code = CLI_OK;
    if (recipe->lan && !cli_flag(ask->body, "lan") && cli_number(ask->body, "vlan", 0) == 0 &&
        json_object_get(ask->body, "vlan_tags") == NULL)
        code = try_lan(cli, ask->body);
    (void)json_array_append_new(
        changes, json_sprintf("create the VM from %s%s", cli_text(ask->body, "image"),
                              cli_flag(ask->body, "lan") ? ", with a LAN interface" : ""));
    if (recipe->cpus > 1)
        (void)json_array_append_new(
            changes,
            json_sprintf("give it %lld CPUs", (long long)cli_number(ask->body, "vcpus", 0)));
    (void)json_array_append_new(changes, json_sprintf("set up %s", recipe->name));
    return code;
}

static void compare_size(const struct ppn_field *field, int64_t least, const json_t *options,
                         const json_t *vm, json_t *body, json_t *changes)
{
    char from[CLI_TEXT_MAX], to[CLI_TEXT_MAX];
    int64_t now = cli_number(vm, field->key, 0);
    int64_t wanted = cli_number(options, field->key, least > now ? least : now);
    cli_field_text(field, json_object_get(vm, field->key), from, sizeof(from));
    if (wanted < now && field->change == PPN_CHANGE_GROWS) {
        (void)fprintf(stderr, "Its %s stays at %s, because it cannot shrink.\n", field->option,
                      from);
    } else if (wanted != now) {
        (void)json_object_set_new(body, field->key, json_integer(wanted));
        cli_field_text(field, json_object_get(body, field->key), to, sizeof(to));
        (void)json_array_append_new(
            changes, json_sprintf("change %s from %s to %s", field->option, from, to));
    }
}

json_t *up_vm_fields(const struct app_recipe *recipe, const json_t *options, const json_t *vm,
                     json_t *changes)
{
    json_t *body = json_object(), *sizes = recipe_sizes(recipe);
    if (!ppn_json_is(vm, "app", recipe->name)) {
        make_app(recipe, body);
        (void)json_array_append_new(
            changes, json_sprintf("make it the app %s, with nightly updates", recipe->name));
    }
    for (const struct ppn_field *field = ppn_vm_config_fields.rows;
         field < ppn_vm_config_fields.rows + ppn_vm_config_fields.count; field++) {
        const json_t *given = json_object_get(options, field->key);
        if (json_object_get(sizes, field->key) != NULL)
            compare_size(field, cli_number(sizes, field->key, 0), options, vm, body, changes);
        else if (given != NULL && !json_equal(given, json_object_get(vm, field->key)))
            (void)fprintf(stderr,
                          "The option for \"%s\" applies only to a new VM; see ppn change\n",
                          field->key);
    }
    json_decref(sizes);
    return body;
}

/* ---- ports ---- */

static bool is_same(const json_t *a, const json_t *b)
{
    return ppn_json_is(a, "domain", cli_text(b, "domain")) &&
           (json_object_get(b, "internal") == NULL ||
            cli_flag(a, "internal") == cli_flag(b, "internal")) &&
           (cli_text(a, "domain")[0] != '\0' ||
            (cli_number(a, "port", 0) == cli_number(b, "port", 0) &&
             cli_number(a, "vm_port", 0) == cli_number(b, "vm_port", 0) &&
             ppn_json_is(a, "protocol", cli_text(b, "protocol"))));
}

static bool is_published(const json_t *published, const json_t *vm, const json_t *port)
{
    for (size_t i = 0; i < json_array_size(published); i++) {
        const json_t *one = json_array_get(published, i);
        if (ppn_json_is(one, "vm_id", cli_text(vm, "id")) && is_same(one, port))
            return true;
    }
    return false;
}

static const char *scope_of(const json_t *request)
{
    if (json_object_get(request, "internal") == NULL)
        return "";
    return cli_flag(request, "internal") ? "internal " : "public ";
}

bool up_vm_is_internal(struct cli *cli, const json_t *vm, bool guest_says_so)
{
    json_auto_t *published = cli_fetch_list(cli, "/v1/ports");
    bool has_domain = false;
    for (size_t i = 0; vm != NULL && i < json_array_size(published); i++) {
        const json_t *one = json_array_get(published, i);
        if (!ppn_json_is(one, "vm_id", cli_text(vm, "id")))
            continue;
        if (cli_flag(one, "internal"))
            return true;
        has_domain |= cli_text(one, "domain")[0] != '\0';
    }
    return guest_says_so && !has_domain;
}

void up_vm_ports(struct cli *cli, const struct app_recipe *recipe, const json_t *vm, json_t *ports,
                 json_t *changes)
{
    json_auto_t *published = cli_fetch_list(cli, "/v1/ports");
    for (size_t i = 0; i < recipe->port_count && !cli_flag(vm, "lan"); i++) {
        json_t *port = json_object();
        (void)cli_publish_set(&recipe->ports[i], port);
        (void)json_array_append_new(ports, port);
    }
    for (size_t i = 0; i < json_array_size(ports);) {
        const json_t *port = json_array_get(ports, i);
        if (is_published(published, vm, port)) {
            (void)json_array_remove(ports, i);
            continue;
        }
        (void)json_array_append_new(
            changes,
            cli_text(port, "domain")[0] != '\0'
                ? json_sprintf("publish the %sdomain %s", scope_of(port), cli_text(port, "domain"))
                : json_sprintf("publish port %lld/%s", (long long)cli_number(port, "port", 0),
                               cli_text(port, "protocol")));
        i++;
    }
}

/* ---- HTTPS ---- */

bool up_vm_needs_https(struct cli *cli, const struct app_recipe *recipe)
{
    int code = CLI_OK;
    if (recipe->web == 0)
        return false;
    json_auto_t *state = cli_call(cli, API_GET, "/v1/https", NULL, NULL, &code);
    return !cli_flag(state, "on");
}

void up_vm_switch_https_on(struct cli *cli)
{
    int code = CLI_OK;
    json_decref(cli_call(cli, API_POST, "/v1/https/on", json_object(), NULL, &code));
    if (code == CLI_OK)
        (void)fputs("HTTPS is on. To trust the pool's root certificate on a device, open the web "
                    "UI on it and go to Settings, HTTPS.\n",
                    stderr);
    else
        cli_advise(cli, stderr, PPN_NEXT(HTTPS_ON),
                   "HTTPS stays off, so the app uses plain HTTP. Run {next}, and then try again.");
}

/* Only the owner's machines that have the `operate` permission issue certificates to their VMs. */
static bool host_certifies(struct cli *cli, const json_t *vm)
{
    json_auto_t *nodes = cli_fetch_list(cli, "/v1/nodes");
    bool certifies = true;
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i);
        const char *rights = cli_text(node, "rights");
        if (ppn_json_is(node, "id", cli_text(vm, "node_id")))
            certifies = strstr(rights, "operate") != NULL && strstr(rights, "rented") == NULL;
    }
    return certifies;
}

void up_vm_address(struct cli *cli, const struct app_recipe *recipe, const json_t *vm,
                   struct ppn_app *app)
{
    (void)ppn_text_copy(app->address, sizeof(app->address), recipe->address);
    if (strcmp(recipe->address, "smb") == 0 || strchr(recipe->address, ':') != NULL ||
        recipe->web == 0 || recipe->web == PPN_PORT_HTTPS)
        return;
    if (strcmp(recipe->address, "http") == 0 || up_vm_needs_https(cli, recipe) ||
        !host_certifies(cli, vm))
        (void)snprintf(app->address, sizeof(app->address),
                       recipe->web == PPN_PORT_HTTP ? "http" : "http:%u", recipe->web);
}
