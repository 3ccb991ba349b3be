// SPDX-License-Identifier: ISC
#include <string.h>

#include "cli/common/cli_print.h"
#include "lib/os/os_time_text.h"

enum { LIMIT_USUAL = 30, LIMIT_MAX = 500, TARGET_MAX = 192 };

static enum cli_colour colour_of(const char *result)
{
    if (strcmp(result, "done") == 0)
        return CLI_GREEN;
    return strcmp(result, "failed") == 0 ? CLI_RED : CLI_YELLOW;
}

static void add_row(struct cli_table *table, const json_t *entry)
{
    const char *via = cli_text(entry, "via"), *who = cli_text(entry, "who");
    const json_t *error = json_object_get(entry, "error");
    const char *message = cli_text(error, "message"), *note = cli_text(entry, "note");
    cli_cell(table, CLI_DIM, "%s",
             os_time_text(cli_number(entry, "time_unix_ms", 0), OS_TIME_SECOND).text);
    if (strcmp(via, "pool") == 0)
        cli_cell(table, CLI_DIM, "PPN");
    else if (strcmp(via, "cli") == 0)
        cli_cell(table, CLI_PLAIN, "%s", who);
    else
        cli_cell(table, CLI_PLAIN, "%s (%s)", who, via);
    cli_cell(table, CLI_PLAIN, "%s", cli_text(entry, "node"));
    cli_cell(table, CLI_PLAIN, "%s", cli_text(entry, "action"));
    cli_cell(table, CLI_BOLD, "%s", cli_text(entry, "subject"));
    cli_cell(table, colour_of(cli_text(entry, "result")), "%s", cli_text(entry, "result"));
    if (cli_flag(entry, "approved"))
        message = "it needed the passkey, which then approved it";
    if (message[0] == '\0')
        message = cli_text(error, "code");
    cli_cell(table, CLI_DIM, "%s%s%s", message, message[0] != '\0' && note[0] != '\0' ? ": " : "",
             note);
}

static void print_history(const struct cli *cli, const json_t *answer)
{
    static const char *const heads[] = {"TIME", "WHO", "ON", "ACTION", "OF", "RESULT", "NOTE"};
    const json_t *entries = json_object_get(answer, "history");
    const json_t *silent = json_object_get(answer, "silent");
    struct cli_table table;
    cli_table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));
    for (size_t i = json_array_size(entries); i-- > 0;)
        add_row(&table, json_array_get(entries, i));
    if (json_array_size(entries) == 0)
        (void)fputs("Nothing in the history.\n", stderr);
    else
        cli_table_print(cli, &table, stdout);
    (void)fflush(stdout);
    for (size_t i = 0; i < json_array_size(silent); i++) {
        const char *name = json_string_value(json_array_get(silent, i));
        (void)fprintf(stderr, "%s does not answer, so its history is missing.\n",
                      name != NULL ? name : "A node");
    }
}

static uint32_t limit = LIMIT_USUAL;

static int run_history(struct cli *cli)
{
    char target[TARGET_MAX];
    int code = CLI_OK;
    const char *name = cli->arg_count > 0 ? cli->args[0] : "";
    if (strlen(name) > PPN_NAME_MAX ||
        name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-._")])
        return cli_usage(cli, "name a VM, machine, image or device, or nothing");
    (void)snprintf(target, sizeof(target), "/v1/history?limit=%u%s%s", limit,
                   name[0] != '\0' ? "&subject=" : "", name);
    json_auto_t *answer = cli_call(cli, API_GET, target, NULL, NULL, &code);
    if (answer != NULL && cli->json)
        cli_print_json(json_incref(answer));
    else if (answer != NULL)
        print_history(cli, answer);
    return cli_finish(code);
}

static const struct cli_option options[] = {
    {"NAME", .help = "show only the entries for this VM, machine, image or device"},
    {"--limit N", "show the latest N entries (default: 30, maximum: 500)", CLI_NUMBER(1, LIMIT_MAX),
     .number = &limit},
    {0}};

CLI_COMMAND(cli_history, "history", "[NAME] [--limit N]",
            "Shows who did what in the pool, and the result of each action", .run = run_history,
            .options = options, .arguments = {0, 1, "/v1/vms"},
            .examples = "ppn history\nppn history web --limit 100\n");
