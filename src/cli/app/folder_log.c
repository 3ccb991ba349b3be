// SPDX-License-Identifier: ISC
#include "cli/app/folder_log.h"

#include "cli/app/app_client.h"
#include "cli/common/cli_advice.h"
#include "cli/common/cli_print.h"
#include "lib/base/json.h"
#include "lib/os/os_time_text.h"
#include "services/app/core/recipe.h"

enum { LIMIT_DEFAULT = 50, LIMIT_MAX = 10000 };

static struct {
    const char *login, *search, *change, *since, *until;
    uint32_t limit;
} given;

const struct cli_option folder_log_options[] = {
    {"--login USER", "with log: only this login's changes; with exempt or unexempt: the login",
     .text = &given.login},
    {"--search TEXT", "with log: only paths that contain TEXT, ignoring case",
     .text = &given.search},
    {"--change KIND", "with log: only files that were created, changed, renamed or deleted",
     .text = &given.change, .complete = "created changed renamed deleted"},
    {"--since TIME", "with log: start at a time such as 2026-01-31 or \"2026-01-31 14:00\"",
     .text = &given.since},
    {"--until TIME", "with log: end at this time", .text = &given.until},
    {"--limit N", "with log: show the latest N entries (default: 50, maximum: 10000)",
     CLI_NUMBER(1, LIMIT_MAX), .number = &given.limit},
    {0}};

static bool is_log(const struct cli *cli)
{
    return strcmp(cli->args[0], "log") == 0;
}

static bool is_time(const char *text)
{
    struct os_time_span span;
    return text == NULL || os_time_parse(text, &span);
}

int folder_log_check(struct cli *cli)
{
    bool exempts = app_is_among(cli->args[0], "exempt unexempt");
    bool filters = given.search != NULL || given.change != NULL || given.since != NULL ||
                   given.until != NULL || given.limit > 0;

    if (filters && !is_log(cli))
        return cli_usage(cli, "--search, --change, --since, --until and --limit apply only to log");
    if (given.login != NULL && !exempts && !is_log(cli))
        return cli_usage(cli, "--login applies only to log, exempt and unexempt");
    if (given.login == NULL && exempts)
        return cli_usage(cli, "%s needs --login USER; ppn logins lists the users", cli->args[0]);
    if (exempts && strchr(cli->args[1], '/') != NULL)
        return cli_usage(cli,
                         "an exemption applies to an entire shared folder; leave out the path");
    if (!is_time(given.since) || !is_time(given.until))
        return cli_usage(cli, "write a time such as 2026-01-31 or \"2026-01-31 14:00\"");
    return CLI_OK;
}

static bool put_text(struct cli *cli, const char *field, const char *text)
{
    return text == NULL || ppn_json_put(cli->body, field, json_string(text));
}

static bool put_time(struct cli *cli, const char *field, const char *text, bool is_end)
{
    struct os_time_span span;
    if (text == NULL || !os_time_parse(text, &span))
        return true;

    int64_t unix_ms = is_end ? span.last_unix_ms : span.first_unix_ms;
    return ppn_json_put(cli->body, field, json_integer(unix_ms > 0 ? unix_ms / 1000 : 0));
}

static bool put_query(struct cli *cli)
{
    const char *item = cli->arg_count > 1 ? cli->args[1] : "";
    size_t size = strcspn(item, "/");
    return ppn_json_put(cli->body, "name", json_stringn(item, size)) &&
           put_text(cli, "path", item + size) && put_text(cli, "search", given.search) &&
           put_text(cli, "login", given.login) && put_text(cli, "change", given.change) &&
           put_time(cli, "since", given.since, false) && put_time(cli, "until", given.until, true);
}

/* Collects pages until it has enough entries. The result says whether there are "more". */
static json_t *collect(struct cli *cli, const char *vm, int *code)
{
    size_t limit = given.limit > 0 ? given.limit : LIMIT_DEFAULT;
    json_auto_t *entries = json_array();

    for (;;) {
        json_auto_t *page = app_ask(cli, vm, "folder-log", cli->body, code);
        if (page == NULL)
            return NULL;

        const json_t *found = json_object_get(page, "entries");
        json_t *next = json_object_get(page, "next");
        size_t taken = 0;
        while (taken < json_array_size(found) && json_array_size(entries) < limit)
            (void)json_array_append(entries, json_array_get(found, taken++));

        bool incomplete = cli_flag(page, "incomplete");
        if (next == NULL || taken == 0 || incomplete || json_array_size(entries) == limit)
            return json_pack("{sO sb sb}", "entries", entries, "incomplete", incomplete, "more",
                             next != NULL || taken < json_array_size(found));
        (void)json_object_set(cli->body, "cursor", next);
    }
}

static int search_log(struct cli *cli, const char *vm)
{
    int code = CLI_OK;
    if (!put_query(cli))
        return cli_usage(cli, "names and texts must be UTF-8");
    json_auto_t *result = collect(cli, vm, &code);
    if (result == NULL)
        return code;

    if (cli->json) {
        cli_print_json(json_incref(result));
        return CLI_OK;
    }
    app_print_log(json_object_get(result, "entries"));
    if (cli_flag(result, "incomplete"))
        (void)fputs("Only part of the log could be searched in time. Narrow the search with "
                    "--login, --since or --until.\n",
                    stderr);
    else if (cli_flag(result, "more"))
        (void)fputs("There are older entries. To see them, use --limit or --until.\n", stderr);
    return CLI_OK;
}

int folder_log_run(struct cli *cli, const char *vm, const json_t *status)
{
    const char *action = is_log(cli)                           ? "folder-log"
                         : strcmp(cli->args[0], "exempt") == 0 ? "alarm-exempt"
                                                               : "alarm-unexempt";
    if (ppn_json_item(json_object_get(status, "actions"), "name", action) == NULL) {
        int code = cli_fail(cli, PPN_ERROR_UNSUPPORTED, CLI_NO_ADVICE, "the app %s does not %s yet",
                            vm, is_log(cli) ? "keep a change log" : "support exemptions");
        (void)fprintf(stderr, "To upgrade it and keep its data: ppn up files --name %s\n", vm);
        return code;
    }

    if (is_log(cli))
        return search_log(cli, vm);
    if (!put_text(cli, "name", given.login) || !put_text(cli, "folder", cli->args[1]))
        return cli_usage(cli, "a name must be UTF-8");
    return app_act(cli, vm, action, cli->body, true);
}
