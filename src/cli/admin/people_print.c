// SPDX-License-Identifier: ISC
#include "cli/admin/people_print.h"

#include <string.h>

#include "api/api_views.h"
#include "cli/common/cli_print.h"
#include "cli/common/cli_task.h"

/* Adds a cell with the comma-separated names in a list of texts or objects. If `flag` is given, only
 * the objects that have that flag are included. */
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

/* Only "access" includes the VMs of a person's teams. Without it, "vms" is complete. */
static const json_t *vms_of(const json_t *person)
{
    const json_t *access = json_object_get(person, "access");
    return access != NULL ? access : json_object_get(person, "vms");
}

static void print_problems_of(const json_t *person, const json_t *list)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *item = json_array_get(list, i);
        if (cli_text(item, "problem")[0] != '\0')
            (void)fprintf(stderr, "%s does not reach %s: %s\n", cli_text(person, "name"),
                          cli_text(item, "name"), cli_text(item, "problem"));
    }
}

static void print_problems(const json_t *person)
{
    (void)fflush(stdout);
    print_problems_of(person, vms_of(person));
    print_problems_of(person, json_object_get(person, "pcs"));
}

/* `lists` has the keys of the columns after the VMs, and ends with NULL. */
static void print_table(const struct cli *cli, struct cli_table *table, const json_t *rows,
                        const char *const *lists)
{
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        cli_cell(table, CLI_BOLD, "%s", cli_text(row, "name"));
        add_names(table, vms_of(row), NULL);
        add_names(table, vms_of(row), "operate");
        for (const char *const *key = lists; *key != NULL; key++)
            add_names(table, json_object_get(row, *key), NULL);
    }
    cli_table_print(cli, table, stdout);
    for (size_t i = 0; i < json_array_size(rows); i++)
        print_problems(json_array_get(rows, i));
}

void cli_print_people(const struct cli *cli, const json_t *people)
{
    static const char *const heads[] = {"NAME", "VMS", "OPERATES", "DEVICES", "TEAMS", "PCS"};
    struct cli_table table;
    cli_table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));
    print_table(cli, &table, people, (const char *const[]){"devices", "teams", "pcs", NULL});
}

void cli_print_teams(const struct cli *cli, const json_t *teams)
{
    static const char *const heads[] = {"TEAM", "VMS", "OPERATES", "MEMBERS", "PCS"};
    struct cli_table table;
    cli_table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));
    print_table(cli, &table, teams, (const char *const[]){"members", "pcs", NULL});
}

/* ---- what one person can open ---- */

const char *cli_permission_of(const json_t *entry, const char *person)
{
    const char *override = cli_text(json_object_get(entry, "overrides"), person);
    const char *own = cli_text(json_object_get(entry, "rights"), person);
    const char *everyone = cli_text(entry, "everyone");

    if (override[0] != '\0')
        return override;
    return own[0] == '\0' || strcmp(everyone, "write") == 0 ? everyone : own;
}

static bool grants(const char *permission)
{
    return strcmp(permission, "read") == 0 || strcmp(permission, "write") == 0;
}

/* Describes a folder from the person's view of an app's status. */
static json_t *folder_json(const json_t *status, const json_t *entry, const char *vm,
                           const char *person)
{
    const json_t *rights = json_object_get(entry, "rights"),
                 *all = json_object_get(status, "teams");
    json_t *teams = json_array();
    for (size_t i = 0; i < json_array_size(all); i++) {
        const json_t *team = json_array_get(all, i);
        if (grants(cli_text(rights, cli_text(team, "id"))))
            (void)json_array_append_new(teams, json_pack("{ss ss}", "id", cli_text(team, "id"),
                                                         "name", cli_text(team, "name")));
    }
    return json_pack("{ss ss ss sb sb so}", "vm", vm, "name", cli_text(entry, "name"), "permission",
                     cli_permission_of(entry, person), "direct", grants(cli_text(rights, person)),
                     "everyone", grants(cli_text(entry, "everyone")), "teams", teams);
}

static int add_folders(struct cli *cli, const json_t *vm, const char *person, json_t *folders)
{
    char target[API_TARGET_MAX], rest[API_TARGET_MAX];
    int code = CLI_OK;
    (void)snprintf(rest, sizeof(rest), "/app?person=%s", person);
    (void)cli_target(target, sizeof(target), "vms", cli_text(vm, "id"), rest);
    json_auto_t *status = cli_call(cli, API_GET, target, NULL, NULL, &code);

    const json_t *entries = json_object_get(status, "entries");
    for (size_t i = 0; i < json_array_size(entries); i++) {
        const json_t *entry = json_array_get(entries, i);
        if (grants(cli_permission_of(entry, person)))
            (void)json_array_append_new(folders,
                                        folder_json(status, entry, cli_text(vm, "name"), person));
    }
    return code;
}

static int find_folders(struct cli *cli, const json_t *person, json_t *folders)
{
    int code = CLI_OK;
    json_auto_t *answer = cli_call(cli, API_GET, "/v1/vms", NULL, NULL, &code);
    const json_t *vms = json_object_get(answer, "vms");
    for (size_t i = 0; code == CLI_OK && i < json_array_size(vms); i++) {
        const json_t *vm = json_array_get(vms, i);
        if (ppn_json_is(vm, "app_address", "smb") &&
            ppn_json_item(vms_of(person), "id", cli_text(vm, "id")) != NULL)
            code = add_folders(cli, vm, cli_text(person, "id"), folders);
    }
    return code;
}

static void add_row(struct cli_table *table, const json_t *item, const char *kind,
                    const char *access)
{
    const json_t *teams = json_object_get(item, "teams");
    json_auto_t *sources =
        json_pack("[s* s*]", cli_flag(item, "direct") || teams == NULL ? "direct" : NULL,
                  cli_flag(item, "everyone") ? "everyone" : NULL);
    for (size_t i = 0; i < json_array_size(teams); i++)
        (void)json_array_append_new(
            sources, json_sprintf("team %s", cli_text(json_array_get(teams, i), "name")));

    cli_cell(table, CLI_BOLD, "%s", cli_text(item, "name"));
    cli_cell(table, CLI_PLAIN, "%s%s", kind, cli_text(item, "vm"));
    cli_cell(table, CLI_PLAIN, "%s", access);
    add_names(table, sources, NULL);
}

int cli_print_access(struct cli *cli, const json_t *person)
{
    static const char *const heads[] = {"NAME", "KIND", "ACCESS", "THROUGH"};
    json_auto_t *folders = json_array();
    int code = find_folders(cli, person, folders);
    if (cli->json) {
        if (code == CLI_OK)
            cli_print_json(json_pack("{si sO sO}", "schema", API_SCHEMA, "person", person,
                                     "folders", folders));
        return code;
    }

    const json_t *item;
    struct cli_table table;
    cli_table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));
    for (size_t i = 0; (item = json_array_get(vms_of(person), i)) != NULL; i++)
        add_row(&table, item, "VM", cli_flag(item, "operate") ? "operate" : "reach");
    for (size_t i = 0; (item = json_array_get(json_object_get(person, "pcs"), i)) != NULL; i++)
        add_row(&table, item, "office PC", "reach");
    for (size_t i = 0; (item = json_array_get(folders, i)) != NULL; i++)
        add_row(&table, item, "folder in ", cli_text(item, "permission"));
    cli_table_print(cli, &table, stdout);
    print_problems(person);
    return code;
}
