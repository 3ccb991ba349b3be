// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/admin/cli_people.h"
#include "cli/admin/people_print.h"
#include "cli/common/cli_advice.h"
#include "cli/common/cli_print.h"
#include "cli/common/cli_task.h"
#include "cli/sign/cli_admin.h"
#include "cli/sign/cli_effects.h"
#include "lib/base/text.h"

/* ---- finding ---- */

const json_t *cli_person_in(const json_t *people, const char *who)
{
    const json_t *found = NULL;
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(people); i++) {
        const json_t *person = json_array_get(people, i);
        if (ppn_json_is(person, "id", who))
            return person;
        if (ppn_json_is(person, "name", who) && count++ == 0)
            found = person;
    }
    return count == 1 ? found : NULL;
}

char *cli_person_next(const json_t *people, char **list, char separator)
{
    char *name = *list + strspn(*list, " "), *end = strchrnul(name, separator);
    for (size_t i = 0; i < json_array_size(people); i++) {
        const char *known = cli_text(json_array_get(people, i), "name");
        const size_t size = strlen(known);
        if (strncmp(name, known, size) == 0 && name + size > end &&
            (name[size] == separator || name[size] == '\0'))
            end = name + size;
    }

    *list = *end != '\0' ? end + 1 : NULL;
    *end = '\0';
    return name;
}

static json_t *find(struct cli *cli, bool is_team, const char *who, int *code)
{
    json_auto_t *answer = cli_call(cli, API_GET, "/v1/people", NULL, NULL, code);
    json_t *person =
        json_deep_copy(cli_person_in(json_object_get(answer, is_team ? "teams" : "people"), who));
    if (answer != NULL && person == NULL) {
        (void)cli_fail(
            cli, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_PEOPLE),
            "no %s is called %s, or several are; see {next}, and add --json for their IDs",
            is_team ? "team" : "person", who);
        *code = CLI_NOT_FOUND;
    }
    return person;
}

json_t *cli_person_find(struct cli *cli, const char *who, int *code)
{
    return find(cli, false, who, code);
}

json_t *cli_people_and_teams(struct cli *cli, int *code)
{
    json_auto_t *answer = cli_call(cli, API_GET, "/v1/people", NULL, NULL, code);
    json_t *all = json_incref(json_object_get(answer, "people"));
    (void)json_array_extend(all, json_object_get(answer, "teams"));
    return all;
}

bool cli_person_is_team(const json_t *person)
{
    return json_object_get(person, "members") != NULL;
}

void cli_person_target(const json_t *person, char target[static API_TARGET_MAX])
{
    (void)cli_target(target, API_TARGET_MAX, cli_person_is_team(person) ? "teams" : "people",
                     cli_text(person, "id"), "");
}

uint64_t cli_person_id(const json_t *person)
{
    return strtoull(cli_text(person, "id"), NULL, 16);
}

/* ---- ppn people ---- */

static int run_people(struct cli *cli)
{
    json_auto_t *answer = NULL;
    int code = cli_simple(cli, API_GET, "/v1/people", NULL, &answer);
    const json_t *people = json_object_get(answer, "people");
    const json_t *teams = json_object_get(answer, "teams");
    if (code == CLI_OK && !cli->json && json_array_size(people) == 0)
        (void)fprintf(stderr,
                      "There are no people yet. To add someone: ppn person add anna --vms files\n");
    if (code == CLI_OK && !cli->json)
        cli_print_people(cli, people);
    if (code == CLI_OK && !cli->json && json_array_size(teams) > 0) {
        (void)putchar('\n');
        cli_print_teams(cli, teams);
    }
    return cli_finish(code);
}

CLI_COMMAND(cli_people, "people", "", "Lists people and teams, with their VMs and devices",
            .run = run_people, .examples = "ppn people\n");

/* ---- ppn person ---- */

static bool about_team; /* the subcommand concerns a team */

static const char *noun(void)
{
    return about_team ? "team" : "person";
}

/* Sends a request about the person or team `who`, or about a new one if `who` is NULL. Releases
 * `body`. */
static int ask(struct cli *cli, enum api_method method, const char *who, json_t *body,
               json_t **answer)
{
    char target[API_TARGET_MAX];
    int code = CLI_OK;
    json_t *person = who != NULL ? find(cli, about_team, who, &code) : NULL;
    if (person != NULL)
        cli_person_target(person, target);
    else
        (void)ppn_text_copy(target, sizeof(target), about_team ? "/v1/teams" : "/v1/people");
    json_decref(person);
    if (code == CLI_OK)
        *answer = cli_call(cli, method, target, json_incref(body), NULL, &code);
    json_decref(body);
    return code;
}

/* `verb` is "can" or "will". */
static void print_removed(const json_t *answer, const char *verb)
{
    const json_t *removed = json_object_get(answer, "removed");
    for (size_t i = 0; i < json_array_size(removed); i++) {
        const json_t *vm = json_array_get(removed, i);
        (void)fprintf(stderr, "%s %s no longer %s %s\n",
                      cli_text(json_object_get(answer, noun()), "name"), verb,
                      cli_text(vm, "access"), cli_text(vm, "name"));
    }
}

/* `access` lists the person's VMs or PCs, and `removed` those that the request names. */
static void print_kept_of(const json_t *person, const json_t *access, const json_t *removed,
                          bool replaces)
{
    for (size_t i = 0; i < json_array_size(access); i++) {
        const json_t *vm = json_array_get(access, i);
        const json_t *team = json_array_get(json_object_get(vm, "teams"), 0);
        if (team != NULL && (replaces || ppn_json_has(removed, cli_text(vm, "name")) ||
                             ppn_json_has(removed, cli_text(vm, "id"))))
            (void)fprintf(
                stderr,
                "%s still has %s through the team %s. To leave a team, use --remove-team.\n",
                cli_text(person, "name"), cli_text(vm, "name"), cli_text(team, "name"));
    }
}

/* A request that takes a VM or a PC from a person leaves their teams alone, which must not go
 * unnoticed. */
static void print_kept(const json_t *person, const json_t *body)
{
    print_kept_of(person, json_object_get(person, "access"), json_object_get(body, "remove_vms"),
                  json_object_get(body, "vms") != NULL || json_object_get(body, "operate") != NULL);
    print_kept_of(person, json_object_get(person, "pcs"), json_object_get(body, "remove_pcs"),
                  false);
}

static bool yes;

/* Replacing a list can remove access that the user did not name, so a user at a terminal is asked
 * first. Scripts are not, because they use these options to declare the whole list. */
static int confirm_replacement(struct cli *cli, const char *who)
{
    if (yes || cli->json || isatty(STDIN_FILENO) != 1 || isatty(STDERR_FILENO) != 1 ||
        (json_object_get(cli->body, "vms") == NULL &&
         json_object_get(cli->body, "operate") == NULL))
        return CLI_OK;

    json_auto_t *plan = NULL;
    json_t *body = json_copy(cli->body);
    if (json_object_set_new(body, "dry_run", json_true()) != 0) {
        json_decref(body);
        return cli_fail(cli, PPN_ERROR_NO_MEMORY, CLI_NO_ADVICE, "out of memory");
    }
    int code = ask(cli, API_POST, who, body, &plan);
    if (code != CLI_OK || json_array_size(json_object_get(plan, "removed")) == 0)
        return code;

    print_removed(plan, "will");
    return cli_confirm(cli, false, "To keep the current VMs, use --add-vm. Remove this access?");
}

static int save(struct cli *cli, const char *who, json_t *body)
{
    json_t *answer = NULL;
    int code = ask(cli, API_POST, who, body, &answer);
    if (code != CLI_OK)
        return code;
    if (cli->json) {
        cli_print_json(answer);
        return code;
    }
    json_auto_t *saved = json_pack("[O*]", json_object_get(answer, noun()));
    (about_team ? cli_print_teams : cli_print_people)(cli, saved);
    print_removed(answer, "can");
    if (who != NULL)
        print_kept(json_object_get(answer, "person"), cli->body);
    else if (about_team)
        (void)fprintf(stderr, "To add a member: ppn person change PERSON --team TEAM\n");
    else
        (void)fprintf(stderr, "To add a phone or PC: ppn device add NAME --for PERSON\n");
    json_decref(answer);
    return code;
}

static int revoke_devices(struct cli *cli, const struct cli_keys *keys, uint64_t person)
{
    struct admission_device_state state;
    struct cli_admin admin;
    int code = cli_admin_open(cli, keys, &admin);
    for (uint32_t i = 0; code == CLI_OK && admission_device_at(admin.log, i, &state); i++) {
        struct admission_entry entry = {.kind = ADMISSION_REVOKE};
        memcpy(entry.as.revoke.subject.bytes, state.id.bytes, sizeof(state.id.bytes));
        if (person != 0 && state.person == person && !state.revoked)
            code = cli_admin_sign(cli, &admin, &entry);
    }
    cli_admin_close(&admin);
    if (code == CLI_OK)
        cli_name_unconfirmed(cli);
    return code;
}

/* Removes the person before their devices, because that needs no admin key and closes their
 * connections immediately. */
static int remove_person(struct cli *cli, const struct cli_keys *keys, const char *who)
{
    json_t *answer = NULL;
    int code = ask(cli, API_DELETE, who, NULL, &answer);
    const json_t *person = json_object_get(answer, "person");
    if (code != CLI_OK)
        return code;
    if (json_array_size(json_object_get(person, "devices")) > 0)
        code = revoke_devices(cli, keys, cli_person_id(person));
    if (code != CLI_OK)
        (void)cli_fail(cli, PPN_ERROR_UNAUTHORIZED,
                       PPN_NEXT_OR(PPN_STEP(LIST_DEVICES), PPN_STEP(REMOVE_DEVICE)),
                       "%s is removed, and can no longer reach anything. However, {next} still "
                       "lists their devices; remove each one with the admin key: {other}",
                       cli_text(person, "name"));
    else if (cli->json)
        cli_print_json(json_incref(answer));
    else
        (void)printf("%s is removed, with all devices\n", cli_text(person, "name"));
    json_decref(answer);
    return code;
}

static int remove_team(struct cli *cli, const char *who)
{
    json_auto_t *answer = NULL;
    int code = ask(cli, API_DELETE, who, NULL, &answer);
    if (code == CLI_OK && cli->json)
        cli_print_json(json_incref(answer));
    else if (code == CLI_OK)
        (void)printf("The team %s is removed, and its members lose the access that it gave them\n",
                     cli_text(json_object_get(answer, "team"), "name"));
    return code;
}

static int show_person(struct cli *cli, const char *who)
{
    int code = CLI_OK;
    json_auto_t *person = cli_person_find(cli, who, &code);
    return person != NULL ? cli_print_access(cli, person) : code;
}

#define NOT_TEXT "a name must be UTF-8"

static struct cli_keys keys;

/* Adds the VMs or PCs named in an option to a list in the request body. "" means the empty list. */
static int take_vms(const struct cli_arg *arg)
{
    json_t *body = arg->cli->body;
    const char *key = arg->option->key;
    if (json_object_get(body, key) == NULL)
        (void)json_object_set_new(body, key, json_array());
    for (const char *text = arg->value; *text != '\0';) {
        size_t size = strcspn(text, ",");
        if (json_array_append_new(json_object_get(body, key), json_stringn(text, size)) != 0)
            return cli_usage(arg->cli, NOT_TEXT);
        text += size + (text[size] == ',');
    }
    return CLI_OK;
}

/* A team's name can contain a comma, so each team needs its own option. */
static int take_team(const struct cli_arg *arg)
{
    json_t *body = arg->cli->body;
    const char *key = arg->option->key;
    if (json_object_get(body, key) == NULL)
        (void)json_object_set_new(body, key, json_array());
    if (json_array_append_new(json_object_get(body, key), json_string(arg->value)) != 0)
        return cli_usage(arg->cli, NOT_TEXT);
    return CLI_OK;
}

static int change_person(struct cli *cli, const char *who)
{
    int code = confirm_replacement(cli, who);
    return code != CLI_OK ? code : save(cli, who, json_incref(cli->body));
}

/* Whether the subcommand is this verb, or the same verb for a team. */
static bool verb_is(const struct cli *cli, const char *verb)
{
    const char *rest = ppn_text_after(cli->args[0], verb);
    return rest != NULL && strcmp(rest, about_team ? "-team" : "") == 0;
}

static int run_person(struct cli *cli)
{
    const char *name = cli->args[1];
    bool has_options = json_object_size(cli->body) > 0;
    about_team = strstr(cli->args[0], "-team") != NULL;
    if (about_team && (json_object_get(cli->body, "add_teams") != NULL ||
                       json_object_get(cli->body, "remove_teams") != NULL))
        return cli_usage(cli, "a team cannot be a member of another team");
    if (verb_is(cli, "change") && has_options)
        return cli_finish(change_person(cli, name));
    if (verb_is(cli, "rm") && !has_options)
        return cli_finish(about_team ? remove_team(cli, name) : remove_person(cli, &keys, name));
    if (strcmp(cli->args[0], "show") == 0 && !has_options)
        return cli_finish(show_person(cli, name));
    if (!verb_is(cli, "add"))
        return cli_usage(cli, "expected add, change, rm, show, add-team, change-team or rm-team; "
                              "change needs an option such as --team, --add-vm or --name, and rm "
                              "and show accept none of them");
    if (json_object_get(cli->body, "name") != NULL)
        return cli_usage(cli, "--name applies only to change");
    if (json_object_set_new(cli->body, "name", json_string(name)) != 0)
        return cli_usage(cli, NOT_TEXT);
    return cli_finish(save(cli, NULL, json_incref(cli->body)));
}

static const struct cli_option person_options[] = {
    {"change NAME", .complete = "/v1/people"},
    {"rm NAME", .complete = "/v1/people"},
    {"show NAME", .complete = "/v1/people"},
    {"--team TEAM", "put the person into this team; repeat it for several teams",
     .key = "add_teams", .take = take_team},
    {"--remove-team TEAM", "with change: take the person out of this team", .key = "remove_teams",
     .take = take_team},
    {"--vms VM,...",
     "the VMs that the person's devices can reach; with change, this replaces the current list",
     .key = "vms", .take = take_vms, .complete = "/v1/vms"},
    {"--add-vm VM,...", "with change: let the person reach these VMs too", .key = "add_vms",
     .take = take_vms, .complete = "/v1/vms"},
    {"--remove-vm VM,...", "with change: remove the person's access to these VMs",
     .key = "remove_vms", .take = take_vms, .complete = "/v1/vms"},
    {"--operate VM,...",
     "the VMs that the person can also start, stop and open a console on in the web UI",
     .key = "operate", .take = take_vms, .complete = "/v1/vms"},
    {"--pc PC,...", "let the person reach these office PCs too", .key = "add_pcs", .take = take_vms,
     .complete = "/v1/pcs"},
    {"--remove-pc PC,...", "with change: remove the person's access to these office PCs",
     .key = "remove_pcs", .take = take_vms, .complete = "/v1/pcs"},
    {"--name NAME", "with change: rename the person or team", .key = "name", .error = NOT_TEXT},
    {"--key FILE", "with rm: use this admin key to revoke the person's devices", CLI_KEYS(&keys)},
    CLI_FORCE_OPTION,
    CLI_YES_OPTION(&yes),
    {0}};

CLI_COMMAND(cli_person, "person",
            "add NAME [OPTION]... | change NAME OPTION... | rm NAME [--key FILE]... | show NAME | "
            "add-team NAME [OPTION]... | change-team NAME OPTION... | rm-team NAME",
            "Manages a person or a team, and the VMs that they can reach", .run = run_person,
            .options = person_options,
            .arguments = {2, 2, "add change rm show add-team change-team rm-team"},
            .note =
                "The options for VMs and PCs also apply to a team, whose members get that access. "
                "The show subcommand lists all that a person can open, and through which team.",
            .examples = "ppn person add anna --vms files,wiki\n"
                        "ppn person change anna --add-vm payroll --remove-vm files\n"
                        "ppn person change anna --operate wiki\n"
                        "ppn person change anna --pc anna-pc\n"
                        "ppn person add-team accounting --vms books\n"
                        "ppn person add ben --team accounting\n"
                        "ppn person rm anna\n");
