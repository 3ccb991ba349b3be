// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/admin/cli_people.h"
#include "cli/common/cli_advice.h"
#include "cli/common/cli_print.h"
#include "cli/common/cli_task.h"
#include "cli/sign/cli_admin.h"
#include "cli/sign/cli_effects.h"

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

json_t *cli_person_find(struct cli *cli, const char *who, int *code)
{
    json_auto_t *answer = cli_call(cli, API_GET, "/v1/people", NULL, NULL, code);
    json_t *person = json_deep_copy(cli_person_in(json_object_get(answer, "people"), who));
    if (answer != NULL && person == NULL) {
        (void)cli_fail(
            cli, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_PEOPLE),
            "no person is called %s, or several are; see {next}, and add --json for their IDs",
            who);
        *code = CLI_NOT_FOUND;
    }
    return person;
}

uint64_t cli_person_id(const json_t *person)
{
    return strtoull(cli_text(person, "id"), NULL, 16);
}

/* ---- ppn people ---- */

/* Adds a cell with the comma-separated names in a list of VMs or devices. If `flag` is given, only
 * the VMs that have that flag are included. */
static void add_names(struct cli_table *table, const json_t *list, const char *flag)
{
    char text[CLI_CELL_MAX + 1] = "";
    for (size_t i = 0, size = 0; i < json_array_size(list) && size < sizeof(text); i++) {
        const json_t *item = json_array_get(list, i);
        const char *name = json_is_string(item) ? json_string_value(item) : cli_text(item, "name");
        if (flag == NULL || cli_flag(item, flag))
            size += (size_t)snprintf(text + size, sizeof(text) - size, "%s%s", size > 0 ? "," : "",
                                     name);
        if (size >= sizeof(text))
            memcpy(text + sizeof(text) - sizeof("..."), "...", sizeof("..."));
    }
    cli_cell(table, CLI_PLAIN, "%s", text);
}

static void print_problems(const json_t *person)
{
    const json_t *vms = json_object_get(person, "vms");
    for (size_t i = 0; i < json_array_size(vms); i++) {
        const json_t *vm = json_array_get(vms, i);
        if (cli_text(vm, "problem")[0] != '\0')
            (void)fprintf(stderr, "%s does not reach %s: %s\n", cli_text(person, "name"),
                          cli_text(vm, "name"), cli_text(vm, "problem"));
    }
}

static void print_people(const struct cli *cli, const json_t *people)
{
    static const char *const heads[] = {"NAME", "VMS", "OPERATES", "DEVICES"};
    struct cli_table table;
    cli_table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));
    for (size_t i = 0; i < json_array_size(people); i++) {
        const json_t *person = json_array_get(people, i);
        cli_cell(&table, CLI_BOLD, "%s", cli_text(person, "name"));
        add_names(&table, json_object_get(person, "vms"), NULL);
        add_names(&table, json_object_get(person, "vms"), "operate");
        add_names(&table, json_object_get(person, "devices"), NULL);
    }
    cli_table_print(cli, &table, stdout);
    (void)fflush(stdout);
    for (size_t i = 0; i < json_array_size(people); i++)
        print_problems(json_array_get(people, i));
}

static int run_people(struct cli *cli)
{
    json_auto_t *answer = NULL;
    int code = cli_simple(cli, API_GET, "/v1/people", NULL, &answer);
    const json_t *people = json_object_get(answer, "people");
    if (code == CLI_OK && !cli->json && json_array_size(people) == 0)
        (void)fprintf(stderr,
                      "There are no people yet. To add someone: ppn person add anna --vms files\n");
    if (code == CLI_OK && !cli->json)
        print_people(cli, people);
    return cli_finish(code);
}

CLI_COMMAND(cli_people, "people", "", "Lists people, with their VMs and devices", .run = run_people,
            .examples = "ppn people\n");

/* ---- ppn person ---- */

/* Sends a request about the person `who`, or about a new person if `who` is NULL. Releases
 * `body`. */
static int ask(struct cli *cli, enum api_method method, const char *who, json_t *body,
               json_t **answer)
{
    char target[API_TARGET_MAX] = "/v1/people";
    int code = CLI_OK;
    json_t *person = who != NULL ? cli_person_find(cli, who, &code) : NULL;
    if (person != NULL)
        (void)cli_target(target, sizeof(target), "people", cli_text(person, "id"), "");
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
                      cli_text(json_object_get(answer, "person"), "name"), verb,
                      cli_text(vm, "access"), cli_text(vm, "name"));
    }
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
    json_auto_t *people = json_pack("[O*]", json_object_get(answer, "person"));
    print_people(cli, people);
    print_removed(answer, "can");
    if (who == NULL)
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

#define NOT_TEXT "a name must be UTF-8"

static struct cli_keys keys;

/* Adds the VMs named in an option to a list in the request body. "" means the empty list. */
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

static int change_person(struct cli *cli, const char *who)
{
    int code = confirm_replacement(cli, who);
    return code != CLI_OK ? code : save(cli, who, json_incref(cli->body));
}

static int run_person(struct cli *cli)
{
    const char *verb = cli->args[0], *name = cli->args[1];
    if (strcmp(verb, "change") == 0 && json_object_size(cli->body) > 0)
        return cli_finish(change_person(cli, name));
    if (strcmp(verb, "rm") == 0 && json_object_size(cli->body) == 0)
        return cli_finish(remove_person(cli, &keys, name));
    if (strcmp(verb, "add") != 0)
        return cli_usage(cli, "expected add, change or rm; change needs --add-vm, --remove-vm, "
                              "--vms, --operate or --name, and rm accepts none of them");
    if (json_object_get(cli->body, "name") != NULL)
        return cli_usage(cli, "--name applies only to change");
    if (json_object_set_new(cli->body, "name", json_string(name)) != 0)
        return cli_usage(cli, NOT_TEXT);
    return cli_finish(save(cli, NULL, json_incref(cli->body)));
}

static const struct cli_option person_options[] = {
    {"change NAME", .complete = "/v1/people"},
    {"rm NAME", .complete = "/v1/people"},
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
    {"--name NAME", "with change: rename the person", .key = "name", .error = NOT_TEXT},
    {"--key FILE", "with rm: use this admin key to revoke the person's devices", CLI_KEYS(&keys)},
    CLI_FORCE_OPTION,
    CLI_YES_OPTION(&yes),
    {0}};

CLI_COMMAND(cli_person, "person",
            "add NAME [OPTION]... | change NAME OPTION... | rm NAME [--key FILE]...",
            "Adds or removes a person, or sets which VMs they can reach", .run = run_person,
            .options = person_options, .arguments = {2, 2, "add change rm"},
            .examples = "ppn person add anna --vms files,wiki\n"
                        "ppn person change anna --add-vm payroll --remove-vm files\n"
                        "ppn person change anna --operate wiki\n"
                        "ppn person rm anna\n");
