// SPDX-License-Identifier: ISC

/* ppn up. It first reads all input and computes the changes, so that an error changes nothing. Each
 * later step compares before it acts, so repeating the command continues after any failure. Ports
 * are published last, so that nobody reaches an app that is only partly set up. */

#include <string.h>
#include <unistd.h>

#include "cli/app/app_client.h"
#include "cli/app/up_guest.h"
#include "cli/app/up_needs.h"
#include "cli/app/up_project.h"
#include "cli/app/up_tar.h"
#include "cli/app/up_vm.h"
#include "cli/common/cli_advice.h"
#include "cli/common/cli_print.h"
#include "cli/common/cli_task.h"
#include "cli/sign/cli_ask.h"
#include "cli/vm/cli_change.h"
#include "cli/vm/cli_fields.h"
#include "cli/vm/cli_publish.h"
#include "lib/base/json.h"
#include "lib/base/step.h"
#include "lib/input/text.h"

enum { LAN_WAIT_S = 10 };

struct up {
    struct cli *cli;
    struct run_request ask;
    struct up_source source;
    json_t *values; /* the settings that the user gave */
    const char *domain, *env_path;
    bool list, yes, internal, is_public;
    bool named; /* the user gave the VM's name */
    json_t *vm; /* NULL while the VM does not exist */
    struct up_files files;
    json_t *changes;     /* descriptions for the user */
    json_t *fields;      /* the changes to an existing VM */
    json_t *ports;       /* the ports that still need to be published */
    bool switches_https; /* HTTPS has to be turned on */
    struct ppn_app app;
};

static const char *vm_name(const struct up *up)
{
    return cli_text(up->ask.body, "name");
}

static int check_options(struct up *up)
{
    const struct app_recipe *recipe = &up->source.recipe;
    const json_t *body = up->ask.body;
    const char *name;
    json_t *value;
    if (json_object_get(body, "iso") != NULL || json_object_get(body, "windows") != NULL ||
        json_object_get(body, "network") != NULL)
        return cli_usage(up->cli, "--iso, --windows and --no-network cannot be used for an app");
    if (up->domain != NULL && recipe->web == 0 && strcmp(recipe->address, "https") != 0)
        return cli_usage(up->cli, "--domain: this app has no web port");
    int code = cli_publish_check_scope(up->cli, up->domain, up->internal, up->is_public);
    if (code != CLI_OK)
        return code;
    json_object_foreach(up->values, name, value)
    {
        size_t at = 0;
        while (at < recipe->setting_count && strcmp(recipe->settings[at].name, name) != 0)
            at++;
        if (at == recipe->setting_count)
            return cli_usage(up->cli, "--set: the recipe has no setting %.64s; %s", name,
                             up->source.is_compose
                                 ? "put a Compose file's variables into .env"
                                 : "they are listed below its line \"settings:\"");
    }
    return CLI_OK;
}

/* ---- finding the changes ---- */

static bool is_running(const json_t *vm)
{
    const char *state = cli_text(vm, "state");
    return strcmp(state, "running") == 0 || strcmp(state, "starting") == 0;
}

/* A project stays in the VM that an earlier release gave another name. A VM that is off cannot say
 * which project it has, so it is chosen unless the project has a VM under its new name. */
static int find_earlier_vm(struct up *up)
{
    const char *name = up->source.earlier_vm_name;
    struct up_project_match match = {.same_project =
                                         !ppn_json_is(up->vm, "app", UP_COMPOSE_RECIPE)};
    if (up->named || !up->source.is_compose || strcmp(name, vm_name(up)) == 0)
        return CLI_OK;
    json_auto_t *vm = cli_vm_listed(up->cli, name);
    if (!ppn_json_is(vm, "app", UP_COMPOSE_RECIPE))
        return CLI_OK;

    int code = is_running(vm)
                   ? up_project_compare(up->cli, vm, &up->source, &up->files, false, &match)
                   : CLI_OK;
    if (code == CLI_OK && (match.same_project ||
                           (match.same_file && !ppn_json_is(up->vm, "app", UP_COMPOSE_RECIPE)))) {
        run_request_set(&up->ask, "name", json_string(name));
        json_decref(up->vm);
        up->vm = json_incref(vm);
    }
    return code;
}

static int find_vm(struct up *up)
{
    up->named = vm_name(up)[0] != '\0';
    if (!up->named)
        run_request_set(&up->ask, "name", json_string(up->source.vm_name));
    up->vm = vm_name(up)[0] != '\0' ? cli_vm_listed(up->cli, vm_name(up)) : NULL;

    int code = find_earlier_vm(up);
    if (code == CLI_OK && vm_name(up)[0] == '\0')
        return cli_usage(up->cli, "the project's name has no Latin letters, so it cannot name a "
                                  "VM; choose a name with --name");
    return code;
}

static int check_same_project(struct up *up)
{
    struct up_project_match match;
    if (!up->source.is_compose || !ppn_json_is(up->vm, "app", UP_COMPOSE_RECIPE) ||
        json_array_size(up->changes) == 0 || (up->yes && !up->ask.dry_run))
        return CLI_OK;
    int code = up_project_compare(up->cli, up->vm, &up->source, &up->files, up->named, &match);
    if (code != CLI_OK || match.same_project)
        return code;

    if (!up->ask.dry_run)
        return cli_confirm(up->cli, false,
                           "%s has a different Compose project. To keep it, use --name to choose "
                           "another name. Replace that project?",
                           vm_name(up));
    (void)fprintf(stderr,
                  "%s has a different Compose project, which this one would replace. To keep both, "
                  "choose another name.\n",
                  vm_name(up));
    return CLI_OK;
}

static int check_existing(struct up *up)
{
    const char *app = cli_text(up->vm, "app"), *state = cli_text(up->vm, "state");
    struct ppn_failure why;
    if (strcmp(app, up->source.recipe.name) != 0 && !up->ask.dry_run) {
        int code = cli_confirm(up->cli, up->yes,
                               "A VM named %s exists, and is %s%s; use --name to choose another "
                               "name. Set up %s in it anyway?",
                               vm_name(up), app[0] != '\0' ? "the app " : "not an app", app,
                               up->source.recipe.name);
        if (code != CLI_OK)
            return code;
    }
    if (is_running(up->vm))
        return CLI_OK;
    (void)ppn_fail_with(&why, PPN_ERROR_CONFLICT, PPN_NEXT(START, vm_name(up)),
                        "%s is %s, and its recipe is on its disk. First run: {next}", vm_name(up),
                        state);
    return cli_admin_failed(up->cli, why.code, &why);
}

static int ask_setting(struct up *up, const struct app_setting *setting)
{
    char prompt[PPN_FAILURE_TEXT_MAX], answer[ADMISSION_PASSPHRASE_MAX + 1] = "";
    const char *usual = setting->default_value;
    bool shown = usual != NULL && usual[0] != '\0';
    (void)snprintf(prompt, sizeof(prompt),
                   "%.160s%s%.60s%s: ", setting->ask[0] != '\0' ? setting->ask : setting->name,
                   shown ? " [" : "", shown ? usual : "", shown ? "]" : "");
    cli_clean(prompt);
    if (isatty(STDIN_FILENO) == 1 && !up->cli->json && !cli_ask(prompt, false, answer))
        return cli_usage(up->cli, "%s got no answer; nothing was done", setting->name);
    if (json_object_set_new(up->values, setting->name,
                            answer[0] != '\0' ? json_string(answer) : NULL) == 0 ||
        usual != NULL)
        return CLI_OK;
    return cli_usage(up->cli, "%sgive it with --set %s=VALUE; nothing was done", prompt,
                     setting->name);
}

/* Prompts only for the settings that have no value in the guest. */
static int ask_settings(struct up *up)
{
    const struct app_recipe *recipe = &up->source.recipe;
    json_auto_t *stored = NULL;
    int code = CLI_OK;
    for (const struct app_setting *one = recipe->settings;
         code == CLI_OK && !up->ask.dry_run && one < recipe->settings + recipe->setting_count;
         one++) {
        if (one->secret || json_object_get(up->values, one->name) != NULL ||
            (one->default_value != NULL && (one->ask[0] == '\0' || up->vm != NULL)))
            continue;
        if (stored == NULL && up->vm != NULL)
            code = up_guest_settings(up->cli, up->vm, stored = json_array());
        if (code == CLI_OK && !ppn_json_has(stored, one->name))
            code = ask_setting(up, one);
    }
    return code;
}

/* A Compose project's files are needed to find its VM, and a recipe's VM to find its settings. */
static int find_vm_and_files(struct up *up)
{
    bool files_first = up->source.is_compose;
    int code =
        files_first ? up_tar_prepare(&up->files, &up->source, up->values, up->domain) : CLI_OK;
    if (code == CLI_OK)
        code = find_vm(up);
    if (code == CLI_OK && up->vm != NULL)
        code = check_existing(up);
    if (code != CLI_OK || files_first)
        return code;

    code = ask_settings(up);
    return code == CLI_OK ? up_tar_prepare(&up->files, &up->source, up->values, up->domain) : code;
}

/* The public machine reaches PPN_PORT_ACME, so the app may use that port only for the challenges of
 * its own web server. */
static int check_challenge_port(const struct up *up)
{
    const struct app_recipe *recipe = &up->source.recipe;
    bool has_server = recipe->web == 0 || recipe->web == PPN_PORT_HTTPS;
    bool uses_port = recipe->web == PPN_PORT_ACME;
    for (size_t i = 0; i < recipe->port_count; i++)
        uses_port |= recipe->ports[i].vm_port == PPN_PORT_ACME && !recipe->ports[i].udp;

    if (uses_port && !has_server)
        return cli_usage(up->cli, "an internal domain needs port %d; give the app another port",
                         PPN_PORT_ACME);
    if (has_server && !uses_port && up->domain != NULL)
        return cli_usage(up->cli,
                         "this app serves HTTPS itself, so PPN cannot get the certificate for an "
                         "internal domain. Remove its HTTPS port and give it a plain web port, or "
                         "let it answer ACME challenges on port %d",
                         PPN_PORT_ACME);
    return CLI_OK;
}

static int add_domain(struct up *up)
{
    bool internal = up->internal || (!up->is_public && up->vm != NULL &&
                                     up_vm_is_internal(up->cli, up->vm, up->files.was_internal));
    if (up->domain != NULL)
        (void)json_array_append_new(up->ports,
                                    cli_publish_domain(up->domain, internal, up->is_public));
    return internal ? check_challenge_port(up) : CLI_OK;
}

static int find_changes(struct up *up)
{
    const struct app_recipe *recipe = &up->source.recipe;
    int code = find_vm_and_files(up);
    if (code == CLI_OK)
        code = up_needs_check(up->cli, &up->source, up->ask.body, up->vm);
    if (code != CLI_OK)
        return code;
    if (up->vm == NULL) {
        code = up_vm_new(up->cli, recipe, &up->ask, up->changes);
    } else {
        up->fields = up_vm_fields(recipe, up->ask.body, up->vm, up->changes);
        code = up_guest_plan(up->cli, up->vm, &up->files, up->changes);
        if (code == CLI_OK)
            code = check_same_project(up);
    }
    /* For a disk that is being created or enlarged, only the size is known, not the free space. */
    int64_t disk = cli_number(up->vm == NULL ? up->ask.body : up->fields, "disk_bytes", 0);
    if (disk > 0)
        up->files.free_bytes = (uint64_t)disk;
    if (code == CLI_OK)
        code = up_files_check_space(&up->files);
    if (code == CLI_OK)
        code = add_domain(up);
    if (code != CLI_OK)
        return code;
    (void)json_array_extend(up->ports, up->ask.ports);
    (void)json_array_clear(up->ask.ports);
    up_vm_ports(up->cli, recipe, up->vm != NULL ? up->vm : up->ask.body, up->ports, up->changes);
    up->switches_https =
        strcmp(recipe->address, "https") == 0 && up_vm_needs_https(up->cli, recipe);
    if (up->switches_https)
        (void)json_array_append_new(up->changes, json_string("turn on HTTPS for the pool"));
    return CLI_OK;
}

static void print_project(const struct up *up)
{
    const struct app_recipe *recipe = &up->source.recipe;
    for (size_t i = 0; i < json_array_size(up->files.summary); i++) {
        const json_t *one = json_array_get(up->files.summary, i);
        char size[CLI_TEXT_MAX], path[APP_PATH_MAX + 1];
        long long count = cli_number(one, "files", 0);
        cli_size_text((uint64_t)cli_number(one, "bytes", 0), size);
        (void)ppn_text_copy(path, sizeof(path), cli_text(one, "path"));
        cli_clean(path);
        (void)printf("%s  ./%s (%lld file%s, %s)%s\n", i == 0 ? "Files for the VM:\n" : "",
                     strcmp(path, ".") != 0 ? path : "", count, count == 1 ? "" : "s", size,
                     cli_flag(one, "data") ? ": data, sent only if the VM does not have it" : "");
    }
    if (recipe->web != 0)
        (void)printf("Web port: %u, with HTTPS in front of it\n", recipe->web);
    else if (up->source.is_compose)
        (void)printf("Web port: none%s\n",
                     recipe->address[0] != '\0' ? "; a container serves HTTPS itself" : "");
}

static void print_changes(const struct up *up)
{
    if (up->source.is_compose || (up->ask.dry_run && up->vm == NULL))
        print_project(up);
    if (json_array_size(up->changes) == 0)
        (void)printf("%s needs no change.\n", vm_name(up));
    else
        (void)printf("%s %s:\n", up->ask.dry_run ? "This would change in" : "Changes to",
                     vm_name(up));
    for (size_t i = 0; i < json_array_size(up->changes); i++)
        (void)printf("  %s\n", json_string_value(json_array_get(up->changes, i)));
    (void)fflush(stdout);
}

/* ---- making them ---- */

static int set_address(struct up *up)
{
    up_vm_address(up->cli, &up->source.recipe, up->vm, &up->app);
    if (ppn_json_is(up->vm, "app_address", up->app.address))
        return CLI_OK;
    return cli_change_vm(up->cli, cli_text(up->vm, "id"),
                         json_pack("{s:s}", "app_address", up->app.address));
}

static int apply(struct up *up)
{
    int code = CLI_OK;
    if (up->vm == NULL)
        code = run_request_send(up->cli, &up->ask, &up->vm);
    else if (json_object_size(up->fields) > 0)
        code = cli_change_vm(up->cli, cli_text(up->vm, "id"), json_incref(up->fields));
    if (code == CLI_OK && up->switches_https)
        up_vm_switch_https_on(up->cli);
    if (code == CLI_OK)
        code = up_guest_apply(up->cli, up->vm, &up->files);
    return code == CLI_OK ? set_address(up) : code;
}

/* A pool of rented machines has no LAN, but the app is still useful there. A port that cannot be
 * published is therefore only reported, while a domain that cannot be published fails the
 * command. */
static int publish(struct up *up)
{
    int code = CLI_OK;
    for (size_t i = 0; i < json_array_size(up->ports); i++) {
        json_t *port = json_array_get(up->ports, i);
        int one = cli_publish(up->cli, vm_name(up), json_incref(port), true);
        if (one != CLI_OK)
            cli_advise(up->cli, stderr, PPN_NEXT(PUBLISH, vm_name(up)),
                       "The app is running anyway. To try again, use {next}.");
        if (json_object_get(port, "domain") != NULL)
            code = one;
    }
    return code;
}

/* Finds the address at which the LAN reaches a share without a tunnel, or "" if it is unknown. A
 * web app has no such address, because its certificate is valid only for its name. */
static void find_office_url(const struct up *up, char url[static PPN_APP_URL_TEXT])
{
    bool wanted = !up->ask.dry_run && strcmp(up->app.address, "smb") == 0;
    url[0] = '\0';
    for (int i = 0; wanted && i < LAN_WAIT_S; i++, (void)sleep(1)) {
        json_auto_t *vm = cli_vm_listed(up->cli, vm_name(up));
        if (ppn_json_is(vm, "lan_state", "ok"))
            (void)snprintf(url, PPN_APP_URL_TEXT, "\\\\%.15s", cli_text(vm, "lan_address"));
        if (url[0] != '\0' || !cli_flag(vm, "lan"))
            return;
    }
}

static void print_result(const struct up *up, const json_t *logins)
{
    char url[PPN_APP_URL_TEXT], office[PPN_APP_URL_TEXT];
    find_office_url(up, office);
    ppn_app_url(&up->app, vm_name(up), url);
    if (up->cli->json) {
        cli_print_json(json_pack("{s:i, s:s, s:s, s:s, s:b, s:O, s:s, s:O, s:O, s:i, s:O, s:s}",
                                 "schema", 1, "name", vm_name(up), "id", cli_text(up->vm, "id"),
                                 "app", up->source.recipe.name, "dry_run", up->ask.dry_run,
                                 "changes", up->changes, "url", url, "logins", logins, "files",
                                 up->files.summary, "web_port", up->source.recipe.web, "removed",
                                 up->files.removed, "office_url", office));
        return;
    }
    if (office[0] != '\0')
        (void)printf("%s is up: %s in the office, and %s\n", vm_name(up), office, url);
    else if (!up->ask.dry_run)
        (void)printf("%s is up: %s%s\n", vm_name(up), url[0] != '\0' ? url : vm_name(up),
                     url[0] != '\0' ? "" : ".ppn");
    app_print_logins(logins);
    (void)fflush(stdout);
    if (up->ask.dry_run)
        return;
    cli_advise(up->cli, stderr, PPN_NEXT(ADD_DEVICE),
               "That name works on devices that are connected to the pool: {next}");
    if (strcmp(up->app.address, "smb") == 0 && cli_flag(up->vm, "lan"))
        (void)fprintf(stderr, "%s, Windows also lists it under Network.\n",
                      cli_number(up->vm, "vlan", 0) != 0 ? "On its VLAN" : "In the office");
    else if (strcmp(up->app.address, "smb") == 0)
        cli_advise(up->cli, stderr, PPN_NEXT(LIST_PUBLISHED),
                   "In the office, open \\\\ADDRESS from {next}, without :445.");
}

static int bring_up(struct up *up, const char *typed)
{
    int code = up_source_read(&up->source, typed, up->env_path);
    if (code == CLI_OK)
        code = check_options(up);
    if (code == CLI_OK) /* without a daemon, every VM would seem to be new */
        json_decref(cli_call(up->cli, API_GET, "/v1/status", NULL, NULL, &code));
    if (code != CLI_OK)
        return code;
    code = find_changes(up);
    if (code != CLI_OK)
        return code;
    if (!up->cli->json)
        print_changes(up);
    if (!up->ask.dry_run)
        code = apply(up);
    else if (up->vm == NULL)
        code = run_request_send(up->cli, &up->ask, NULL);
    if (code != CLI_OK)
        return code;
    json_auto_t *logins = json_array();
    int published = up->ask.dry_run ? CLI_OK : publish(up);
    if (!up->ask.dry_run)
        code = up_guest_logins(up->cli, up->vm, logins);
    if (code == CLI_OK)
        print_result(up, logins);
    return code != CLI_OK ? code : published;
}

static struct up up;

static int take_setting(const struct cli_arg *arg)
{
    char *name, *value;
    if (!cli_split_pair(arg->value, &name, &value) ||
        json_object_set_new(up.values, name, json_string(value)) != 0)
        return cli_usage(arg->cli, "--set: write NAME=VALUE, in UTF-8");
    return CLI_OK;
}

static int take_domain(const struct cli_arg *arg)
{
    for (char *c = arg->value; *c != '\0'; c++)
        *c = input_lower((uint8_t)*c);
    if (!ppn_domain_valid(arg->value))
        return cli_usage(arg->cli, "--domain: write only the name, like www.example.com");
    return CLI_OK;
}

static int run_up(struct cli *cli)
{
    up.cli = cli;
    up.changes = json_array();
    up.ports = json_array();
    run_request_begin(cli, &up.ask);
    bool read = cli_arguments(cli, !up.list, !up.list);
    int code = !read ? cli->exit : up.list ? up_source_list(cli) : bring_up(&up, cli->args[0]);
    up_files_free(&up.files);
    json_decref(up.values);
    json_decref(up.changes);
    json_decref(up.fields);
    json_decref(up.ports);
    json_decref(up.vm);
    up_source_free(&up.source);
    run_request_free(&up.ask);
    return cli_finish(code);
}

static const struct cli_option options[] = {
    {"--list", "list the recipes included with PPN", .flag = &up.list},
    {"--name NAME", "name of the VM (default: taken from the recipe or Compose file)",
     CLI_FIELD("name")},
    {"--set NAME=VALUE", "set one of the recipe's settings (repeatable)", .take = take_setting,
     .object = &up.values},
    {"--domain DOMAIN", "publish a web app under this domain name; see ppn publish",
     .take = take_domain, .text = &up.domain},
    {"--internal", "let only the office and permitted devices open the domain",
     .flag = &up.internal},
    {"--public", "make an internal domain public", .flag = &up.is_public},
    {"--env-file FILE", "use FILE instead of the .env file next to the Compose file",
     .text = &up.env_path},
    {"--dry-run", "show what would change without changing anything", .flag = &up.ask.dry_run},
    {"--yes", "continue even if the VM with this name is another app or Compose project",
     .flag = &up.yes},
    {.include = run_request_options, .hidden = true},
    {0}};

CLI_COMMAND(
    cli_up, "up", "NAME|FILE [OPTION]... | --list",
    "Installs or reconfigures an app from a recipe or Compose file", .run = run_up,
    .options = options, .arguments = {0, 1, ":files"},
    .note =
        "If FILE is -, it is read from standard input. For a new VM, you can also use the options "
        "of ppn run. For an existing VM, only --memory, --cpus, --disk and --publish apply.",
    .examples = "ppn up files\n"
                "ppn up website --domain www.example.com\n"
                "ppn up compose.yaml --name wiki --memory 4G\n");
