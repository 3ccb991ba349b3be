// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "cli/common/cli_print.h"
#include "cli/common/cli_task.h"
#include "lib/base/task_id.h"
#include "lib/input/name.h"

enum { TARGET_MAX = 512, PROGRESS_MAX = 4 * CLI_TEXT_MAX };

static enum cli_colour colour_of(const json_t *task)
{
    const char *state = cli_text(task, "state");
    if (!cli_flag(task, "finished"))
        return CLI_YELLOW;
    if (strcmp(state, "failed") == 0)
        return CLI_RED;
    return strcmp(state, "done") == 0 ? CLI_GREEN : CLI_DIM;
}

/* "1.2G of 20G, about 3h left", "1.2G of 20G", "1.2G" or "". */
static void progress_text(const json_t *task, char text[static PROGRESS_MAX])
{
    char done[CLI_TEXT_MAX] = "", total[CLI_TEXT_MAX] = "";
    if (cli_number(task, "done_bytes", -1) >= 0)
        cli_size_text((uint64_t)cli_number(task, "done_bytes", 0), done);
    if (cli_number(task, "total_bytes", 0) > 0)
        cli_size_text((uint64_t)cli_number(task, "total_bytes", 0), total);
    (void)snprintf(text, PROGRESS_MAX, "%s%s%s", done, total[0] != '\0' ? " of " : "", total);

    int64_t remaining_s = cli_number(task, "remaining_s", 0);
    if (remaining_s > 0 && remaining_s <= INT32_MAX) {
        char left[CLI_TEXT_MAX];
        cli_age_text(remaining_s * 1000, left);
        (void)snprintf(text + strlen(text), PROGRESS_MAX - strlen(text), ", about %s left", left);
    }
}

/* The task's current step, or the message with which it ended. */
static const char *latest_text(const json_t *task)
{
    const json_t *error = json_object_get(task, "error");
    if (!cli_flag(task, "finished"))
        return cli_text(task, "text");
    return cli_text(error != NULL ? error : json_object_get(task, "result"), "message");
}

static void age_text(const json_t *task, char text[static CLI_TEXT_MAX])
{
    int64_t now = cli_now_ms(), created = cli_number(task, "created_unix_ms", now);
    cli_age_text(created >= 0 ? now - created : 0, text);
}

/* Sorts finished tasks before running ones, and each group by age, oldest first. */
static int compare_tasks(const void *first, const void *second)
{
    const json_t *a = *(const json_t *const *)first, *b = *(const json_t *const *)second;
    int64_t a_ms = cli_number(a, "created_unix_ms", 0), b_ms = cli_number(b, "created_unix_ms", 0);
    if (cli_flag(a, "finished") != cli_flag(b, "finished"))
        return cli_flag(a, "finished") ? -1 : 1;
    return (a_ms > b_ms) - (a_ms < b_ms);
}

static void add_row(struct cli_table *table, const json_t *task)
{
    char progress[PROGRESS_MAX], age[CLI_TEXT_MAX];
    const char *text = latest_text(task);
    progress_text(task, progress);
    age_text(task, age);
    cli_cell(table, CLI_BOLD, "%s", ppn_task_short_id(cli_text(task, "id")));
    cli_cell(table, CLI_PLAIN, "%s", cli_text(task, "kind"));
    cli_cell(table, CLI_PLAIN, "%s", cli_text(task, "subject"));
    cli_cell(table, CLI_PLAIN, "%s", cli_text(task, "node"));
    cli_cell(table, colour_of(task), "%s", cli_text(task, "state"));
    cli_cell(table, CLI_PLAIN, "%s", progress);
    cli_cell(table, CLI_PLAIN, "%s", age);
    cli_cell(table, CLI_PLAIN, "%s", cli_text(task, "who"));
    cli_cell(table, CLI_DIM, "%.*s", (int)strcspn(text, "\n"), text);
}

static int print_table(const struct cli *cli, const json_t *tasks)
{
    static const char *const heads[] = {"ID",       "TASK", "OF",  "NODE", "STATE",
                                        "PROGRESS", ">AGE", "WHO", "NOTE"};
    struct cli_table table;
    size_t count = json_array_size(tasks);
    if (count == 0) {
        (void)fputs("No tasks.\n", stderr);
        return CLI_OK;
    }
    const json_t **sorted = (const json_t **)calloc(count, sizeof(*sorted));
    if (sorted == NULL) {
        (void)fputs("ppn: out of memory\n", stderr);
        return CLI_FAILED;
    }
    for (size_t i = 0; i < count; i++)
        sorted[i] = json_array_get(tasks, i);
    qsort((void *)sorted, count, sizeof(*sorted), compare_tasks);
    cli_table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));
    for (size_t i = 0; i < count; i++)
        add_row(&table, sorted[i]);
    cli_table_print(cli, &table, stdout);
    free((void *)sorted);
    return CLI_OK;
}

static void print_silent(const json_t *answer)
{
    const json_t *silent = json_object_get(answer, "silent");
    (void)fflush(stdout);
    for (size_t i = 0; i < json_array_size(silent); i++) {
        const char *name = json_string_value(json_array_get(silent, i));
        (void)fprintf(stderr, "%s does not answer, so its tasks are missing.\n",
                      name != NULL ? name : "A node");
    }
}

static int list(struct cli *cli)
{
    json_auto_t *answer = NULL;
    int code = cli_simple(cli, API_GET, "/v1/tasks", NULL, &answer);
    if (answer != NULL && !cli->json) {
        code = print_table(cli, json_object_get(answer, "tasks"));
        print_silent(answer);
    }
    return code;
}

/* Returns the task with this id or short id, or else the newest task of the VM with this name. */
static json_t *pick(const json_t *tasks, const char *word)
{
    json_t *named = NULL;
    for (size_t i = 0; i < json_array_size(tasks); i++) {
        json_t *task = json_array_get(tasks, i);
        const char *id = cli_text(task, "id");
        if (strcasecmp(word, id) == 0 || strcasecmp(word, ppn_task_short_id(id)) == 0)
            return task;
        if (input_name_means(word, cli_text(task, "subject")) &&
            (named == NULL || compare_tasks((const void *)&named, (const void *)&task) <= 0))
            named = task;
    }
    return named;
}

/* Finds the task that `word` names. On failure it prints the error and returns NULL. */
static json_t *find(struct cli *cli, const char *word, int *code)
{
    struct api_client_failure missing = {0};
    json_auto_t *answer = cli_call(cli, API_GET, "/v1/tasks", NULL, NULL, code);
    json_t *task = json_incref(pick(json_object_get(answer, "tasks"), word));
    if (answer != NULL && task == NULL) {
        bool sure = json_array_size(json_object_get(answer, "silent")) == 0;
        print_silent(answer);
        (void)ppn_fail(&missing.failure, sure ? PPN_ERROR_NOT_FOUND : PPN_ERROR_UNREACHABLE,
                       "%s %.64s; see ppn tasks",
                       sure ? "there is no task" : "no machine that answers has a task", word);
        *code = cli_failed(cli, &missing);
    }
    return task;
}

static int show(struct cli *cli, const struct cli_task *, json_t *task)
{
    const json_t *notes = json_object_get(task, "notes");
    char progress[PROGRESS_MAX], age[CLI_TEXT_MAX];
    if (cli->json) {
        cli_print_json(json_pack("{s:i, s:O}", "schema", API_SCHEMA, "task", task));
        return CLI_OK;
    }
    progress_text(task, progress);
    age_text(task, age);
    cli_fact(cli, "id", CLI_BOLD, "%s", cli_text(task, "id"));
    cli_fact(cli, "task", CLI_PLAIN, "%s %s", cli_text(task, "kind"), cli_text(task, "subject"));
    cli_fact(cli, "node", CLI_PLAIN, "%s", cli_text(task, "node"));
    cli_fact(cli, "asked by", CLI_PLAIN, "%s", cli_text(task, "asked_by"));
    cli_fact(cli, "age", CLI_PLAIN, "%s", age);
    cli_fact(cli, "state", colour_of(task), "%s", cli_text(task, "state"));
    if (latest_text(task)[0] != '\0')
        cli_fact(cli, cli_flag(task, "finished") ? "outcome" : "step", CLI_PLAIN, "%s",
                 latest_text(task));
    if (progress[0] != '\0')
        cli_fact(cli, "progress", CLI_PLAIN, "%s", progress);
    for (size_t i = 0; i < json_array_size(notes); i++) {
        if (json_is_string(json_array_get(notes, i)))
            cli_fact(cli, "note", CLI_PLAIN, "%s", json_string_value(json_array_get(notes, i)));
    }
    return CLI_OK;
}

static int follow(struct cli *cli, const struct cli_task *options, json_t *task)
{
    return cli_task_follow(cli, options, task, NULL);
}

static int cancel(struct cli *cli, const struct cli_task *options, json_t *task)
{
    char target[TARGET_MAX], rest[TARGET_MAX / 2];
    struct cli_task cancelling = *options;
    int code = CLI_OK;
    (void)snprintf(rest, sizeof(rest), "/cancel?node=%.64s", cli_text(task, "node_id"));
    if (!cli_target(target, sizeof(target), "tasks", cli_text(task, "id"), rest))
        return cli_usage(cli, "the task has no valid id");
    json_auto_t *answer = cli_call(cli, API_POST, target, NULL, NULL, &code);
    cancelling.cancels = true;
    if (answer != NULL)
        code = cli_task_follow(cli, &cancelling, json_object_get(answer, "task"), NULL);
    return code;
}

static struct cli_task said;

static int run_tasks(struct cli *cli)
{
    int (*action)(struct cli *, const struct cli_task *, json_t *) = show;
    int code = CLI_OK;
    if (cli->arg_count == 0)
        return cli_finish(list(cli));
    if (strcmp(cli->args[0], "wait") == 0)
        action = follow;
    else if (strcmp(cli->args[0], "cancel") == 0)
        action = cancel;
    if (cli->arg_count != (action == show ? 1 : 2))
        return cli_usage(cli, "expected ID, wait ID or cancel ID; ppn tasks lists the IDs");
    json_auto_t *task = find(cli, cli->args[cli->arg_count - 1], &code);
    if (task != NULL)
        code = action(cli, &said, task);
    return cli_finish(code);
}

static const struct cli_option options[] = {
    {"ID", .help = "show one task; a VM's name selects its most recent task"},
    {"wait ID", .help = "follow the task until it ends, and exit with the same status as the "
                        "command that started it"},
    {"cancel ID", .help = "cancel the task and undo its changes, unless it has progressed too far"},
    {"--detach", "with cancel: do not wait for the cancellation to finish", .flag = &said.detach},
    {"--yes", .flag = &said.yes},
    {0}};

CLI_COMMAND(cli_tasks, "tasks", "[ID | wait ID | cancel ID [--detach]]",
            "Lists, waits for or cancels long-running tasks, such as moves", .run = run_tasks,
            .options = options, .arguments = {0, 2, "wait cancel /v1/vms|/v1/vms"},
            .examples = "ppn tasks\nppn tasks wait web\nppn tasks cancel 5f3a9c01\n");
