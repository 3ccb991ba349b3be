// SPDX-License-Identifier: ISC
#include <stdarg.h>

#include "cli/admin/people_print.h"
#include "cli/app/app_client.h"
#include "cli/common/cli_print.h"
#include "lib/base/json.h"
#include "lib/os/os_time_text.h"
#include "services/app/core/answer.h"

static const json_t *item(const json_t *object, const char *list, size_t index)
{
    return json_array_get(json_object_get(object, list), index);
}

/* Strips control characters. The VM's node has already done so, but it may be a rented machine that
 * cannot be trusted. */
__attribute__((format(printf, 1, 2))) static void print_line(const char *format, ...)
{
    char line[2 * APP_TEXT_MAX];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(line, sizeof(line), format, arguments);
    va_end(arguments);
    cli_clean(line);
    (void)puts(line);
}

static const char *label(const json_t *object)
{
    return cli_text(object, json_object_get(object, "label") != NULL ? "label" : "name");
}

static const char *value_text(const json_t *value, const char *type, char text[static CLI_TEXT_MAX])
{
    double number = json_number_value(value);
    int64_t integer = number > 0 && number < (double)INT64_MAX ? (int64_t)number : 0;
    if (!json_is_number(value))
        return json_is_string(value) ? json_string_value(value) : json_is_true(value) ? "yes" : "-";
    if (strcmp(type, "bytes") == 0)
        cli_size_text((uint64_t)integer, text);
    else if (strcmp(type, "time") == 0 && integer < INT64_MAX / 1000)
        (void)snprintf(text, CLI_TEXT_MAX, "%.31s",
                       os_time_text(integer * 1000, OS_TIME_MINUTE).text);
    else
        (void)snprintf(text, CLI_TEXT_MAX, "%.15g", number);
    return text;
}

#define VALUE(object, key, type)                                                                   \
    value_text(json_object_get(object, key), cli_text(object, type), (char[CLI_TEXT_MAX]){0})

static void print_facts(const json_t *object, const char *indent)
{
    const json_t *fact;
    for (size_t i = 0; (fact = item(object, "facts", i)) != NULL; i++)
        print_line("%s%s: %s", indent, label(fact), VALUE(fact, "value", "type"));
}

static void append(char cell[static CLI_CELL_MAX], const char *separator, const char *text)
{
    size_t size = strlen(cell), remaining = CLI_CELL_MAX - size;
    if ((size_t)snprintf(cell + size, remaining, "%s%s", size > 0 ? separator : "", text) >=
        remaining)
        memcpy(cell + CLI_CELL_MAX - sizeof("..."), "...", sizeof("..."));
}

static void add_people(struct cli_table *table, const json_t *status, const json_t *entry,
                       const char *right)
{
    char names[CLI_CELL_MAX] = "";
    const json_t *person, *team;
    bool everyone = ppn_json_is(entry, "everyone", right);

    for (size_t i = 0; !everyone && (team = item(status, "teams", i)) != NULL; i++) {
        if (ppn_json_is(json_object_get(entry, "rights"), cli_text(team, "id"), right))
            append(names, ",", cli_text(team, "name"));
    }
    for (size_t i = 0; (person = item(status, "people", i)) != NULL; i++) {
        if (strcmp(cli_permission_of(entry, cli_text(person, "id")), everyone ? "none" : right) ==
            0)
            append(names, ",", cli_text(person, "name"));
    }

    if (everyone)
        cli_cell(table, CLI_PLAIN, "everyone%s%s", names[0] != '\0' ? " except " : "", names);
    else
        cli_cell(table, CLI_PLAIN, "%s", names);
}

void app_print_entries(const struct cli *cli, const json_t *status, const char *except)
{
    static const char *const heads[] = {"NAME", "KIND", "WRITE", "READ", "NOTE"};
    struct cli_table table;
    const json_t *entry, *fact;
    cli_table_init(&table, heads, sizeof(heads) / sizeof(*heads));
    for (size_t i = 0; (entry = item(status, "entries", i)) != NULL; i++) {
        char note[CLI_CELL_MAX] = "";
        if (ppn_json_is(entry, "kind", except))
            continue;
        cli_cell(&table, CLI_BOLD, "%s", cli_text(entry, "name"));
        cli_cell(&table, CLI_PLAIN, "%s", cli_text(entry, "kind"));
        add_people(&table, status, entry, "write");
        add_people(&table, status, entry, "read");
        for (size_t at = 0; (fact = item(entry, "facts", at)) != NULL; at++) {
            append(note, "; ", label(fact));
            append(note, ": ", VALUE(fact, "value", "type"));
        }
        cli_cell(&table, CLI_DIM, "%s", note);
    }
    cli_table_print(cli, &table, stdout);
}

void app_print_result(const json_t *result)
{
    const json_t *failure;
    if (cli_text(result, "message")[0] != '\0')
        print_line("%s", cli_text(result, "message"));
    for (size_t i = 0; (failure = item(result, "failures", i)) != NULL; i++)
        print_line("  failed: %s: %s", cli_text(failure, "path"), cli_text(failure, "message"));
    long long all = cli_number(result, "failure_count", 0);
    if (all > (long long)json_array_size(json_object_get(result, "failures")))
        print_line("  %lld have failed in all", all);

    const json_t *note;
    for (size_t i = 0; (note = item(result, "notes", i)) != NULL; i++)
        print_line("  note: %s: %s", cli_text(note, "path"), cli_text(note, "message"));
}

void app_print_jobs(const json_t *status)
{
    const json_t *job;
    for (size_t i = 0; (job = item(status, "jobs", i)) != NULL; i++) {
        print_line("Job %s (%s): %s, %s of %s", cli_text(job, "name"), label(job),
                   cli_text(job, "state"), VALUE(job, "done", "unit"), VALUE(job, "total", "unit"));
        print_facts(job, "  ");
        app_print_result(job);
    }
}

static void print_file(const json_t *file)
{
    char size[CLI_TEXT_MAX] = "-", when[CLI_TEXT_MAX];
    json_auto_t *modified = json_integer(cli_number(file, "modified_unix_ms", 0) / 1000);
    if (ppn_json_is(file, "type", "file"))
        cli_size_text(ppn_json_count(file, "size_bytes"), size);

    print_line("%-8s  %5s  %s  %s",
               cli_text(file, json_object_get(file, "change") ? "change" : "type"), size,
               value_text(modified, "time", when),
               cli_text(file, json_object_get(file, "path") ? "path" : "name"));
}

void app_print_lists(const json_t *result)
{
    const json_t *one, *fact;
    for (size_t i = 0; (one = item(result, "entries", i)) != NULL; i++) {
        char note[CLI_CELL_MAX] = "";
        for (size_t at = 0; (fact = item(one, "facts", at)) != NULL; at++) {
            append(note, "; ", label(fact));
            append(note, ": ", VALUE(fact, "value", "type"));
        }
        print_line("%s  %s", cli_text(one, "name"), note);
    }

    for (size_t i = 0; (one = item(result, "files", i)) != NULL; i++)
        print_file(one);
    if (cli_number(result, "omitted", 0) > 0)
        print_line("... and %lld more", (long long)cli_number(result, "omitted", 0));
}

static const json_t *fact_of(const json_t *entry, const char *name)
{
    return ppn_json_item(json_object_get(entry, "facts"), "name", name);
}

static const char *fact_text(const json_t *entry, const char *name)
{
    return cli_text(fact_of(entry, name), "value");
}

static struct os_time_text fact_time(const json_t *entry, const char *name)
{
    int64_t seconds = (uint32_t)cli_number(fact_of(entry, name), "value", 0);
    return os_time_text(1000 * seconds, OS_TIME_SECOND);
}

/* A table would cut off long paths. */
static void print_log_row(const char *time, const char *login, const char *change,
                          const char *version, const char *text, const char *joint,
                          const char *more)
{
    print_line("%-19s  %-12s  %-7s  %-14s  %s%s%s", time, login[0] != '\0' ? login : "-", change,
               version[0] != '\0' ? version : "-", text, more[0] != '\0' ? joint : "", more);
}

static void print_log_entry(const json_t *entry)
{
    struct os_time_text time = fact_time(entry, "time"), since = fact_time(entry, "since");
    const char *login = fact_text(entry, "login"), *path = cli_text(entry, "name");
    const char *earlier = fact_text(entry, "version-path");
    if (ppn_json_is(entry, "kind", "gap")) {
        print_log_row(time.text, login, "gap", "", fact_text(entry, "note"), " It began at ",
                      fact_of(entry, "since") != NULL ? since.text : "");
        return;
    }

    print_log_row(time.text, login, cli_text(entry, "kind"), fact_text(entry, "version"), path,
                  " -> ", fact_text(entry, "to"));
    if (earlier[0] != '\0' && strcmp(earlier, path) != 0)
        print_line("%60sin that version: %s", "", earlier);
}

void app_print_log(const json_t *entries)
{
    print_log_row("TIME", "LOGIN", "CHANGE", "VERSION BEFORE", "PATH", "", "");
    for (size_t i = json_array_size(entries); i-- > 0;)
        print_log_entry(json_array_get(entries, i));
}

static void print_action(const json_t *action)
{
    const json_t *field, *choice;
    print_line("  %s%s: %s", cli_text(action, "name"), cli_flag(action, "entry") ? " NAME" : "",
               label(action));
    for (size_t i = 0; (field = item(action, "fields", i)) != NULL; i++) {
        print_line("      %s=  %s%s", cli_text(field, "name"), label(field),
                   cli_flag(field, "required") ? " (required)" : "");
        for (size_t at = 0; (choice = item(field, "choices", at)) != NULL; at++)
            print_line("          %s  %s", cli_text(choice, "value"), cli_text(choice, "label"));
    }
}

void app_print_status(const struct cli *cli, const json_t *status)
{
    const json_t *one;
    print_line("Data: %s", cli_text(status, "data")[0] != '\0' ? cli_text(status, "data") : "-");
    print_facts(status, "");
    if (item(status, "entries", 0) != NULL)
        app_print_entries(cli, status, "");
    print_line("Actions:%s", item(status, "actions", 0) == NULL ? " none" : "");
    for (size_t i = 0; (one = item(status, "actions", i)) != NULL; i++)
        print_action(one);
    app_print_jobs(status);
    for (size_t i = 0; (one = item(status, "problems", i)) != NULL; i++)
        print_line("%s: %s", cli_text(one, "severity"), cli_text(one, "message"));
}

void app_print_logins(const json_t *logins)
{
    for (size_t i = 0; i < json_array_size(logins); i++) {
        const json_t *login = json_array_get(logins, i);
        const char *name = cli_text(login, "name");
        print_line("  %s%suser %s, %s%s", name, name[0] != '\0' ? ": " : "",
                   cli_text(login, "user"),
                   cli_flag(login, "changed") ? "who has changed the password" : "password ",
                   cli_text(login, "password"));
    }
}
