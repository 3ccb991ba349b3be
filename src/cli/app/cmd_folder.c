// SPDX-License-Identifier: ISC

/* ppn folders and ppn folder, for any app whose recipe has the actions folder-add and so on. */

#include <unistd.h>

#include "cli/admin/cli_people.h"
#include "cli/app/app_client.h"
#include "cli/app/folder_log.h"
#include "cli/app/folder_versions.h"
#include "cli/common/cli_advice.h"
#include "cli/common/cli_print.h"
#include "lib/base/json.h"
#include "services/app/core/recipe.h"

enum { SPREAD_TRIES = 20 }; /* one try per second, until the app's machine learns of a new person */

static const char *vm;
static json_t *typed_rights; /* the permission for each list of people, as typed */

static int find_vm(struct cli *cli)
{
    static char found[PPN_NAME_MAX + 1];
    int code = CLI_OK;
    json_auto_t *answer = vm == NULL ? cli_call(cli, API_GET, "/v1/vms", NULL, NULL, &code) : NULL;
    const json_t *one;
    for (size_t i = 0; (one = json_array_get(json_object_get(answer, "vms"), i)) != NULL; i++) {
        if (!ppn_json_is(one, "app_address", "smb"))
            continue;
        if (vm != NULL)
            return cli_usage(cli, "both %s and %s have folders; choose with --vm", vm,
                             cli_text(one, "name"));
        (void)ppn_text_copy(found, sizeof(found), cli_text(one, "name"));
        vm = found;
    }
    if (code != CLI_OK || vm != NULL)
        return code;
    (void)fputs("There are no shared folders yet. To set them up: ppn up files\n", stderr);
    return CLI_NOT_FOUND;
}

static json_t *get_status(struct cli *cli, int *code)
{
    *code = find_vm(cli);
    json_auto_t *status = *code == CLI_OK ? app_get(cli, vm, "/app", code) : NULL;
    if (status == NULL ||
        ppn_json_item(json_object_get(status, "actions"), "kind", "folder") != NULL)
        return json_incref(status);
    *code = cli_fail(
        cli, PPN_ERROR_NOT_FOUND, CLI_NO_ADVICE,
        "the recipe of %s does not support shared folders; choose another app with --vm", vm);
    return NULL;
}

static int run_folders(struct cli *cli)
{
    int code;
    json_auto_t *status = get_status(cli, &code);
    if (status != NULL && cli->json)
        cli_print_json(json_incref(status));
    else if (status != NULL)
        app_print_entries(cli, status, "login");
    return cli_finish(code);
}

static const struct cli_option vm_option[] = {
    {"--vm VM", "the app to use, if more than one has shared folders", .text = &vm,
     .complete = "/v1/vms"},
    {0}};

CLI_COMMAND(cli_folders, "folders", "[--vm VM]", "Lists the shared folders and their permissions",
            .run = run_folders, .options = vm_option, .examples = "ppn folders\n");

static int put_once(struct cli *cli, json_t *rights, const char *who, const char *right)
{
    if (who[0] == '\0' || json_object_get(rights, who) != NULL ||
        !ppn_json_put(rights, who, json_string(right)))
        return cli_usage(cli, "--%s: name each person once, like anna,ben", right);
    return CLI_OK;
}

/* Splits the lists into one permission per name. A name can contain a comma, so this needs the
 * pool's people and teams. */
static int split_lists(struct cli *cli, const json_t *known, json_t *by_name)
{
    int code = CLI_OK;
    for (void *at = json_object_iter(typed_rights); code == CLI_OK && at != NULL;
         at = json_object_iter_next(typed_rights, at)) {
        json_t *right = json_object_iter_value(at);
        char *list = strdup(json_object_iter_key(at));
        if (list == NULL)
            return cli_fail(cli, PPN_ERROR_NO_MEMORY, CLI_NO_ADVICE, "out of memory");

        for (char *rest = list; code == CLI_OK && rest != NULL;)
            code = put_once(cli, by_name, cli_person_next(known, &rest, ','),
                            json_string_value(right));
        free(list);
    }
    return code;
}

static bool has_app(const json_t *status, const json_t *person)
{
    return cli_person_in(json_object_get(status, cli_person_is_team(person) ? "teams" : "people"),
                         cli_text(person, "id")) != NULL;
}

static int check_teams(struct cli *cli, const json_t *status)
{
    const json_t *offer = ppn_json_item(json_object_get(status, "actions"), "name", "folder-add");
    if (cli_flag(ppn_json_item(json_object_get(offer, "fields"), "name", "rights"), "teams"))
        return CLI_OK;

    int code = cli_fail(cli, PPN_ERROR_UNSUPPORTED, CLI_NO_ADVICE,
                        "the app %s does not support teams yet, so nothing was changed", vm);
    (void)fprintf(stderr, "To upgrade it and keep its data: ppn up files --name %s\n", vm);
    return code;
}

/* Sets the field "rights", and collects the people and teams who get a permission but cannot reach
 * the app yet. */
static int find_people(struct cli *cli, const json_t *status, json_t *lacking)
{
    int code = CLI_OK;
    json_auto_t *known =
        json_object_size(typed_rights) > 0 ? cli_people_and_teams(cli, &code) : NULL;
    json_auto_t *rights = json_object();
    json_auto_t *by_name = json_object();
    if (code == CLI_OK)
        code = split_lists(cli, known, by_name);

    for (void *at = json_object_iter(by_name); code == CLI_OK && at != NULL;
         at = json_object_iter_next(by_name, at)) {
        json_auto_t *person = json_deep_copy(cli_person_in(known, json_object_iter_key(at)));
        json_t *right = json_object_iter_value(at);
        if (person == NULL) {
            (void)cli_fail(cli, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_PEOPLE),
                           "no person or team is called %s, or several are; see {next}",
                           json_object_iter_key(at));
            return CLI_NOT_FOUND;
        }
        if (cli_person_is_team(person))
            code = check_teams(cli, status);
        if (!has_app(status, person) && strcmp(json_string_value(right), "none") != 0)
            (void)json_array_append(lacking, person);
        (void)json_object_set(rights, cli_text(person, "id"), right);
        (void)json_object_set(cli->body, "rights", rights);
    }
    return code;
}

/* Gives the person the VMs that `person` lists, plus `added` unless it is NULL. */
static int set_vms(struct cli *cli, const json_t *person, const char *added)
{
    char target[API_TARGET_MAX];
    json_t *ids = json_pack("[s*]", added), *one;
    int code = CLI_OK;
    for (size_t i = 0; (one = json_array_get(json_object_get(person, "vms"), i)) != NULL; i++)
        (void)json_array_append(ids, json_object_get(one, "id"));
    cli_person_target(person, target);
    json_decref(cli_call(cli, API_POST, target, json_pack("{so}", "vms", ids), NULL, &code));
    return code;
}

static int give_app(struct cli *cli, const json_t *person)
{
    int code = set_vms(cli, person, vm);
    for (int i = 0; code == CLI_OK && i < SPREAD_TRIES; i++, (void)sleep(1)) {
        json_auto_t *status = app_get(cli, vm, "/app", &code);
        if (has_app(status, person))
            break;
    }
    return code;
}

/* A recipe ignores fields that it does not know, so an older recipe would report success without
 * setting the quota. */
static int check_quota(struct cli *cli, const json_t *status, const char *action)
{
    const json_t *offer = ppn_json_item(json_object_get(status, "actions"), "name", action);
    if (json_object_get(cli->body, "quota") == NULL ||
        ppn_json_item(json_object_get(offer, "fields"), "name", "quota") != NULL)
        return CLI_OK;

    int code = cli_fail(cli, PPN_ERROR_UNSUPPORTED, CLI_NO_ADVICE,
                        "the app %s does not support quotas yet, so nothing was changed", vm);
    (void)fprintf(stderr, "To upgrade it and keep its data: ppn up files --name %s\n", vm);
    return code;
}

/* If the action fails, people who were given the app only for this folder lose it again. */
static int change(struct cli *cli, const char *action)
{
    int code;
    size_t given = 0;
    json_auto_t *status = get_status(cli, &code);
    json_auto_t *lacking = json_array();
    if (code == CLI_OK)
        code = check_quota(cli, status, action);
    if (code == CLI_OK)
        code = find_people(cli, status, lacking);
    while (code == CLI_OK && given < json_array_size(lacking))
        code = give_app(cli, json_array_get(lacking, given++));
    if (code == CLI_OK)
        code = app_act(cli, vm, action, cli->body, true);
    for (size_t i = 0; i < given; i++) {
        const json_t *person = json_array_get(lacking, i);
        if (code == CLI_OK || set_vms(cli, person, NULL) != CLI_OK)
            (void)fprintf(stderr,
                          "%s now has access to %s, including the folders that are open to "
                          "everyone. To see the password: ppn logins %s\n",
                          cli_text(person, "name"), vm, vm);
    }
    return code;
}

static int run_other_verb(struct cli *cli,
                          int (*run)(struct cli *cli, const char *vm, const json_t *status))
{
    int code;
    if (json_object_size(typed_rights) > 0 || json_object_size(cli->body) > 0)
        return cli_usage(cli, "%s does not change a folder's settings; use change", cli->args[0]);

    json_auto_t *status = get_status(cli, &code);
    return cli_finish(status != NULL ? run(cli, vm, status) : code);
}

static int run_folder(struct cli *cli)
{
    char action[CLI_TEXT_MAX];
    const char *verb = cli->args[0];
    json_auto_t *rights = typed_rights;
    bool grants = json_object_size(rights) > 0 || json_object_get(cli->body, "everyone") != NULL;
    bool renames = json_object_get(cli->body, "new_name") != NULL;
    bool limits = json_object_get(cli->body, "quota") != NULL;
    if (limits && !app_is_among(verb, "add change"))
        return cli_usage(cli, "--quota applies only to add and change");
    if (cli->arg_count < 2 && strcmp(verb, "log") != 0)
        return cli_usage(cli, "expected a subcommand and the name of a folder");
    if (folder_versions_check(cli) != CLI_OK || folder_log_check(cli) != CLI_OK)
        return CLI_USAGE;
    if (app_is_among(verb, FOLDER_VERSION_VERBS))
        return run_other_verb(cli, folder_versions_run);
    if (app_is_among(verb, FOLDER_LOG_VERBS))
        return run_other_verb(cli, folder_log_run);
    if (!app_is_among(verb, "add change rm restore"))
        return cli_usage(cli, "expected add, change, rm, restore, versions, rollback, purge, log, "
                              "exempt or unexempt");
    if (grants && !app_is_among(verb, "add change"))
        return cli_usage(cli, "permissions apply only to add and change");
    if (renames && !app_is_among(verb, "change restore"))
        return cli_usage(cli, "--name applies only to change and restore");
    if (!grants && !renames && !limits && strcmp(verb, "change") == 0)
        return cli_usage(cli,
                         "change needs --write, --read, --none, --everyone, --quota or --name");
    if (!ppn_json_put(cli->body, "name", json_string(cli->args[1])))
        return cli_usage(cli, "a name must be UTF-8");
    (void)snprintf(action, sizeof(action), "folder-%s", strcmp(verb, "rm") == 0 ? "remove" : verb);
    return cli_finish(change(cli, action));
}

static int take_people(const struct cli_arg *arg)
{
    return put_once(arg->cli, typed_rights, arg->value, arg->name);
}

#define PEOPLE .take = take_people, .object = &typed_rights, .complete = "/v1/people"

static const struct cli_option options[] = {
    {"--write PERSON,...", "give these people or teams read and write access", PEOPLE},
    {"--read PERSON,...", "give these people or teams read-only access", PEOPLE},
    {"--none PERSON,...", "remove the permissions of these people or teams", PEOPLE},
    {"--everyone RIGHT", "access for everyone who uses the app: none, read or write",
     .key = "everyone", .error = "write none, read or write", .complete = "none read write"},
    {"--quota SIZE", "limit the folder's size, for example to 20G; none removes the limit",
     .key = "quota", .error = "write a size such as 20G, or none"},
    {"--name NAME", "with change or restore: rename the folder", .key = "new_name",
     .error = "a name must be UTF-8"},
    {.include = folder_version_options},
    {.include = folder_log_options},
    {.include = vm_option},
    {0}};

CLI_COMMAND(
    cli_folder, "folder",
    "add NAME [OPTION]... | change NAME OPTION... | rm NAME | restore NAME | "
    "versions NAME[/PATH] [--at WHEN [--download]] | rollback NAME[/PATH] --to WHEN [OPTION]... | "
    "rollback NAME[/PATH] --undo | purge NAME/PATH | log [NAME[/PATH]] [OPTION]... | "
    "exempt NAME --login USER | unexempt NAME --login USER",
    "Adds, changes, removes or rolls back a shared folder", .run = run_folder, .options = options,
    .arguments = {1, 2, "add change rm restore " FOLDER_VERSION_VERBS " " FOLDER_LOG_VERBS},
    .note = "People you do not name keep their permissions. Giving someone access to a "
            "folder also gives them access to the app. The rm subcommand does not delete "
            "files immediately, so you can undo it with restore. The log subcommand shows who "
            "changed which file, and exempt lets one login change many files in one folder without "
            "raising the ransomware alarm.",
    .examples = "ppn folder add payroll --write anna --read ben\n"
                "ppn folder change payroll --none ben\n"
                "ppn folder rm payroll\n"
                "ppn folder rollback Shared/Offers --to 2026-01-31\n"
                "ppn folder log Shared --search offer --change deleted\n"
                "ppn folder exempt Backups --login anna\n");
