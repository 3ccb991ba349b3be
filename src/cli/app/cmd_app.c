// SPDX-License-Identifier: ISC
#include <unistd.h>

#include "cli/admin/cli_people.h"
#include "cli/app/app_client.h"
#include "cli/common/cli_advice.h"
#include "cli/common/cli_print.h"
#include "cli/common/cli_task.h"
#include "cli/sign/cli_ask.h"
#include "lib/base/json.h"

enum { POLL_S = 3 };

static bool yes, waits;

/* Reads "anna:write,ben:read". */
static json_t *read_rights(const json_t *status, char *text)
{
    json_auto_t *rights = json_object(), *known = json_copy(json_object_get(status, "people"));
    (void)json_array_extend(known, json_object_get(status, "teams"));
    while (text != NULL) {
        const char *name = cli_person_next(known, &text, ':');
        const char *right = strsep(&text, ",");
        if (right == NULL)
            return NULL;
        const json_t *person = cli_person_in(known, name);
        if (person == NULL || !ppn_json_put(rights, cli_text(person, "id"), json_string(right)))
            return NULL;
    }
    return json_incref(rights);
}

static int take_field(struct cli *cli, const json_t *status, const json_t *action, char *word)
{
    char *key, *text = word, secret[INPUT_SECRET_MAX + 1] = "";
    const char *name = cli_split_pair(word, &key, &text) ? key : "name", *rule = "text in UTF-8";
    const json_t *field = ppn_json_item(json_object_get(action, "fields"), "name", name);
    json_t *value = NULL;
    if (field == NULL && strcmp(name, "name") != 0)
        return cli_usage(
            cli, "%s has no field %.64s; run this command without an action to list the fields",
            cli->args[1], name);
    if (json_object_get(cli->body, name) != NULL)
        return cli_usage(cli, "%s is given twice; put quotes around a value with spaces", name);
    if (ppn_json_is(field, "type", "secret")) {
        rule = "a secret, which others could read in a command line; leave it out to be asked, or "
               "write - for standard input";
        if (strcmp(text, "-") == 0 && cli_read_secret_exact("-", secret) != CLI_OK)
            return CLI_USAGE;
        value = text[0] == '\0' || strcmp(text, "-") == 0 ? json_string(secret) : NULL;
    } else if (ppn_json_is(field, "type", "flag")) {
        rule = "yes or no";
        value = strcmp(text, "yes") == 0  ? json_true()
                : strcmp(text, "no") == 0 ? json_false()
                                          : NULL;
    } else if (ppn_json_is(field, "type", "rights")) {
        rule = "a list of people or teams who have this app, like anna:write,ben:read,carl:none";
        value = read_rights(status, text);
    } else {
        value = json_string(text);
    }
    return ppn_json_put(cli->body, name, value) ? CLI_OK : cli_usage(cli, "%s is %s", name, rule);
}

/* Defaults are not sent when an existing entry is edited, because an omitted field keeps its
 * value. */
static int complete_field(struct cli *cli, const json_t *action, const json_t *field)
{
    char name[CLI_CELL_MAX], secret[INPUT_SECRET_MAX + 1];
    const char *key = cli_text(field, "name");
    if (json_object_get(cli->body, key) != NULL ||
        (!cli_flag(action, "entry") &&
         json_object_set(cli->body, key, json_object_get(field, "default")) == 0))
        return CLI_OK;
    (void)snprintf(name, sizeof(name), "%.64s: ", key);
    cli_clean(name);
    if (ppn_json_is(field, "type", "secret") && isatty(STDIN_FILENO) == 1)
        return cli_ask_exact(name, secret) && ppn_json_put(cli->body, key, json_string(secret))
                   ? CLI_OK
                   : cli_usage(cli, "%sno answer; nothing was done", name);
    return cli_flag(field, "required")
               ? cli_usage(cli, "%sthis field is required; write FIELD=VALUE", name)
               : CLI_OK;
}

static int act(struct cli *cli, const json_t *status)
{
    const char *vm = cli->args[0], *name = cli->args[1];
    const json_t *action = ppn_json_item(json_object_get(status, "actions"), "name", name);
    const json_t *fields = json_object_get(action, "fields");
    int code = CLI_OK;
    if (action == NULL)
        return cli_usage(
            cli, "%s has no action %.64s now; run this command without an action to list them", vm,
            name);
    for (int i = 2; code == CLI_OK && i < cli->arg_count; i++)
        code = take_field(cli, status, action, cli->args[i]);
    for (size_t i = 0; code == CLI_OK && i < json_array_size(fields); i++)
        code = complete_field(cli, action, json_array_get(fields, i));
    if (code == CLI_OK && cli_flag(action, "danger"))
        code = cli_confirm(cli, yes, "%s Run %s?", CLI_ADVISED(cli, action, "help"), name);
    if (code == CLI_OK)
        code = app_act(cli, vm, name, cli->body, !(waits && cli->json));
    if (code == CLI_OK && !cli->json && ppn_json_is(action, "kind", "login") && fflush(stdout) == 0)
        (void)fprintf(stderr, "To see the passwords: ppn logins %s\n", vm);
    return code;
}

/* Fails if a job did not complete its work. Jobs that have not changed since `before` are
 * ignored. */
static int evaluate_jobs(const json_t *jobs, const json_t *before)
{
    for (size_t i = 0; i < json_array_size(jobs); i++) {
        const json_t *job = json_array_get(jobs, i);
        if (!json_equal(job, ppn_json_item(before, "name", cli_text(job, "name"))) &&
            (!ppn_json_is(job, "state", "done") || cli_number(job, "failure_count", 0) > 0))
            return CLI_FAILED;
    }
    return CLI_OK;
}

static int wait_for_jobs(struct cli *cli, const json_t *before)
{
    struct cli_progress progress = {.cli = cli};
    for (int code = CLI_OK;; (void)sleep(POLL_S)) {
        char text[CLI_CELL_MAX];
        json_auto_t *status = app_get(cli, cli->args[0], "/app", &code);
        const json_t *jobs = json_object_get(status, "jobs"),
                     *job = ppn_json_item(jobs, "state", "running");
        if (status == NULL)
            return code;
        job = job != NULL ? job : ppn_json_item(jobs, "state", "waiting");
        if (job == NULL) {
            cli_progress_clear(&progress);
            if (cli->json)
                cli_print_json(json_incref(status));
            else
                app_print_jobs(status);
            return evaluate_jobs(jobs, before);
        }
        bool bar = ppn_json_is(job, "state", "running") && ppn_json_is(job, "unit", "bytes");
        (void)ppn_text_copy(text, sizeof(text), cli_text(job, bar ? "label" : "message"));
        cli_clean(text);
        if (bar)
            cli_progress_bytes(&progress, ppn_json_count(job, "done"), ppn_json_count(job, "total"),
                               text);
        else
            cli_progress_show(&progress, -1, "%s", text);
    }
}

static int run_app(struct cli *cli)
{
    int code = CLI_OK;
    if (waits && cli->arg_count == 1)
        return cli_finish(wait_for_jobs(cli, NULL));
    json_auto_t *status = app_get(cli, cli->args[0], "/app", &code);
    if (status == NULL)
        return code;
    if (cli->arg_count > 1)
        code = act(cli, status);
    else if (cli->json)
        cli_print_json(json_incref(status));
    else
        app_print_status(cli, status);
    return cli_finish(code == CLI_OK && waits ? wait_for_jobs(cli, json_object_get(status, "jobs"))
                                              : code);
}

static const struct cli_option options[] = {
    {"--wait", "wait for the app's jobs, and fail if any job does not complete its work",
     .flag = &waits},
    CLI_YES_OPTION(&yes),
    {0}};

CLI_COMMAND(
    cli_app, "app", "VM [ACTION [NAME] [FIELD=VALUE]...] [--wait]",
    "Shows an app's status, jobs and actions, or runs an action", .run = run_app,
    .options = options, .arguments = {1, CLI_MANY, "/v1/vms"},
    .note = "You are prompted for secret fields. To read a secret from standard input "
            "instead, use FIELD=-.",
    .examples =
        "ppn app files\n"
        "ppn app files password-reset anna\n"
        "ppn app files import-share address=//nas/documents user=admin folder=Office --wait\n");

static int run_logins(struct cli *cli)
{
    int code = CLI_OK;
    json_auto_t *answer = app_get(cli, cli->args[0], "/logins", &code);
    const json_t *logins = json_object_get(answer, "logins");
    if (answer != NULL && cli->json)
        cli_print_json(json_incref(answer));
    else if (answer != NULL && json_array_size(logins) == 0)
        (void)fprintf(stderr, "%s names no logins.\n", cli->args[0]);
    else
        app_print_logins(logins);
    return cli_finish(code);
}

CLI_COMMAND(cli_logins, "logins", "VM", "Lists the users and passwords of an app",
            .run = run_logins, .arguments = {1, 1, "/v1/vms"}, .examples = "ppn logins files\n");
