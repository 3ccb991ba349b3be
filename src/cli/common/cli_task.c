// SPDX-License-Identifier: ISC
#include "cli/common/cli_task.h"

#include <signal.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "cli/common/cli_advice.h"
#include "cli/common/cli_print.h"
#include "cli/common/cli_request.h"
#include "lib/base/advice_json.h"
#include "lib/base/task_id.h"

enum {
    TARGET_MAX = 512,
    ANSWER_MAX = 16,
    PAUSE_MS = 500,
    STREAM_S = 15,   /* a stream over a dead link stays silent, so it is reopened this often */
    POST_TRIES = 60, /* bounds the retries, so that no task starts long after its command */
    HINT_MAX = 256
};

bool cli_needs_yes(const struct cli *cli)
{
    return cli_failure_line(cli, &(struct ppn_failure){.code = PPN_ERROR_REFUSED,
                                                       .advice = PPN_CAUSE(NEEDS_CONFIRMATION)});
}

int cli_confirm(struct cli *cli, bool yes, const char *format, ...)
{
    char question[2 * PPN_FAILURE_TEXT_MAX], answer[ANSWER_MAX] = "";
    va_list arguments;
    if (yes)
        return CLI_OK;
    va_start(arguments, format);
    (void)vsnprintf(question, sizeof(question), format, arguments);
    va_end(arguments);
    cli_clean(question);
    (void)fflush(stdout);
    if (isatty(STDIN_FILENO) != 1) {
        (void)fprintf(stderr, "%s\n", question);
        if (!cli_needs_yes(cli))
            (void)fprintf(
                stderr,
                "ppn %s: nothing was done, because there is no terminal to ask; add --yes\n",
                cli->command->name);
        return CLI_USAGE;
    }
    (void)fprintf(stderr, "%s [y/N] ", question);
    if (fgets(answer, sizeof(answer), stdin) != NULL && (answer[0] == 'y' || answer[0] == 'Y'))
        return CLI_OK;
    (void)fputs("Nothing was done.\n", stderr);
    return CLI_FAILED;
}

/* ---- Ctrl-C ---- */

static char hint[HINT_MAX];

static void on_interrupt(int number)
{
    (void)!write(STDERR_FILENO, hint, strlen(hint));
    (void)raise(number);
}

static void catch_interrupt(const char *id, struct sigaction *before)
{
    struct sigaction action = {.sa_handler = on_interrupt, .sa_flags = (int)SA_RESETHAND};
    const char *shown = ppn_task_short_id(id);
    (void)snprintf(hint, sizeof(hint),
                   "\nThe task continues. To follow it: ppn tasks wait %s. To cancel it: ppn tasks "
                   "cancel %s\n",
                   shown, shown);
    (void)sigaction(SIGINT, NULL, before);
    if (before->sa_handler != SIG_IGN)
        (void)sigaction(SIGINT, &action, NULL);
}

/* ---- following ---- */

struct following {
    struct cli *cli;
    struct cli_progress progress;
    json_t *task; /* the task as last seen */
    bool cut;     /* the last stream delivered nothing */
};

static void print_clean(FILE *out, const char *text)
{
    char *copy = strdup(text);
    if (copy == NULL)
        return;
    for (char *rest = copy, *line; (line = strsep(&rest, "\n")) != NULL;) {
        cli_clean(line);
        (void)fprintf(out, "%s\n", line);
    }
    free(copy);
}

static void show(struct following *following, const json_t *task)
{
    const json_t *notes = json_object_get(task, "notes");
    for (size_t i = 0; i < json_array_size(notes) && !following->cli->json; i++) {
        const json_t *note = json_array_get(notes, i);
        if (!json_is_string(note) ||
            ppn_json_has(json_object_get(following->task, "notes"), json_string_value(note)))
            continue;
        cli_progress_clear(&following->progress);
        char text[CLI_ADVISED_MAX];
        struct ppn_advice advice =
            ppn_advice_read(json_array_get(json_object_get(task, "notes_advice"), i));
        print_clean(stderr, cli_advised(following->cli, json_string_value(note), &advice, text));
    }
    json_decref(following->task);
    following->task = json_deep_copy(task);
    if (cli_flag(task, "finished") || following->cli->json)
        return;
    int64_t done = cli_number(task, "done_bytes", -1), total = cli_number(task, "total_bytes", 0);
    following->progress.bar.remaining_s = cli_number(task, "remaining_s", 0);
    if (done >= 0 && total >= 0)
        cli_progress_bytes(&following->progress, (uint64_t)done, (uint64_t)total,
                           cli_text(task, "text"));
    else
        cli_progress_show(&following->progress, -1, "%s", cli_text(task, "text"));
}

static bool on_line(void *context, json_t *line, struct ppn_slice)
{
    struct following *following = context;
    const json_t *task = json_object_get(line, "task");
    if (json_is_object(task)) {
        following->cut = false;
        show(following, task);
    }
    return true;
}

static void on_tick(void *context)
{
    struct following *following = context;
    cli_progress_tick(&following->progress);
}

/* Whether a request about a task failed permanently. All other errors are connection errors, which
 * are retried. */
static bool is_final(const struct api_client_failure *failure)
{
    enum ppn_error code = failure->failure.code;
    return code == PPN_ERROR_NOT_FOUND || code == PPN_ERROR_INVALID ||
           code == PPN_ERROR_UNAUTHORIZED || code == PPN_ERROR_UNSUPPORTED;
}

static void pause_briefly(void)
{
    static const struct timespec pause = {0, PAUSE_MS * 1000000L};
    (void)nanosleep(&pause, NULL);
}

/* A task ends only on its node, so this waits for that node as long as it takes. */
static enum ppn_error wait_for_end(struct following *following, struct api_client_failure *failure)
{
    char target[TARGET_MAX], rest[TARGET_MAX / 2];
    struct api_client_call call = {.method = API_GET,
                                   .target = target,
                                   .context = following,
                                   .on_line = on_line,
                                   .on_tick = on_tick};
    (void)snprintf(rest, sizeof(rest), "?follow=1&node=%.64s",
                   cli_text(following->task, "node_id"));
    if (!cli_target(target, sizeof(target), "tasks", cli_text(following->task, "id"), rest))
        return ppn_fail(&failure->failure, PPN_ERROR_INVALID, "the task has no valid id");
    api_client_timeout(cli_api(following->cli), STREAM_S);
    while (!cli_flag(following->task, "finished")) {
        following->cut = true;
        enum ppn_error error = api_client_do(cli_api(following->cli), &call, NULL, failure);
        if (!following->cut)
            continue;
        if (error != PPN_OK && is_final(failure))
            return error;
        if (!following->cli->json)
            cli_progress_show(&following->progress, -1,
                              "Waiting for %s to answer; the task is not lost",
                              failure->no_daemon ? "ppn-node" : cli_text(following->task, "node"));
        pause_briefly();
    }
    return PPN_OK;
}

static int print_end(struct cli *cli, const struct cli_task *options, json_t *task)
{
    const json_t *error = json_object_get(task, "error");
    const char *message = cli_text(json_object_get(task, "result"), "message");
    struct api_client_failure failure = {0};
    if (options->cancels && ppn_json_is(task, "state", "cancelled")) {
        message = cli_text(error, "message");
        error = NULL;
    } else if (options->cancels && error == NULL) {
        (void)ppn_fail(&failure.failure, PPN_ERROR_CONFLICT,
                       "too late: the %s of %s has already finished", cli_text(task, "kind"),
                       cli_text(task, "subject"));
        return cli_failed(cli, &failure);
    }
    if (cli->json && !options->quiet)
        cli_print_json(json_pack("{s:i, s:O}", "schema", API_SCHEMA, "task", task));
    else if (error == NULL && !options->quiet && message[0] != '\0')
        print_clean(stdout, message);
    if (error == NULL)
        return CLI_OK;
    return cli_fail(cli, api_error_parse(cli_text(error, "code")), ppn_advice_read(error), "%s",
                    cli_text(error, "message"));
}

static void print_detached(const struct cli *cli, const json_t *task)
{
    if (cli->json)
        cli_print_json(json_pack("{s:i, s:O}", "schema", API_SCHEMA, "task", task));
    else
        print_clean(stdout, cli_text(task, "id"));
}

int cli_task_follow(struct cli *cli, const struct cli_task *task, const json_t *begun,
                    json_t **finished)
{
    struct following following = {.cli = cli, .progress = {.cli = cli}};
    struct api_client_failure failure = {0};
    struct sigaction before;
    int code = CLI_OK;
    if (task->detach) {
        following.task = json_deep_copy(begun);
        if (!task->quiet)
            print_detached(cli, begun);
    } else {
        catch_interrupt(cli_text(begun, "id"), &before);
        if (task->attended)
            (void)sigaction(SIGINT, &before, NULL);
        show(&following, begun);
        enum ppn_error error = wait_for_end(&following, &failure);
        (void)sigaction(SIGINT, &before, NULL);
        api_client_timeout(cli_api(cli), API_CLIENT_TIMEOUT_S);
        cli_progress_clear(&following.progress);
        code = error != PPN_OK ? cli_failed(cli, &failure) : print_end(cli, task, following.task);
    }
    if (finished != NULL)
        *finished = following.task;
    else
        json_decref(following.task);
    return cli_finish(code);
}

/* ---- beginning ---- */

static json_t *ask(struct cli *cli, enum api_method method, const char *target, json_t *body,
                   struct api_client_failure *failure)
{
    struct api_client_call call = {.method = method, .target = target, .body = body};
    char *text = NULL;
    if (cli_request(cli, &call, &text, failure) != PPN_OK)
        return NULL;
    json_t *answer = json_loads(text, 0, NULL);
    free(text);
    if (answer == NULL) {
        *failure = (struct api_client_failure){0};
        (void)ppn_fail(&failure->failure, PPN_ERROR_CLOSED,
                       "the answer from ppn-node was cut short");
    }
    return answer;
}

/* If a response is lost, this looks the task up before posting again, because its VM may have
 * moved. */
static json_t *post(struct cli *cli, const char *target, json_t *body,
                    struct api_client_failure *failure)
{
    char lookup[TARGET_MAX];
    json_t *answer = ask(cli, API_POST, target, body, failure);
    if (answer != NULL || !cli_may_have_begun(failure) ||
        !cli_target(lookup, sizeof(lookup), "tasks", cli_text(body, "id"), ""))
        return answer;
    int64_t until_ms = cli_now_ms() + (int64_t)POST_TRIES * PAUSE_MS;
    for (int tries = 0; tries < POST_TRIES && cli_now_ms() < until_ms; tries++) {
        pause_briefly();
        answer = ask(cli, API_GET, lookup, NULL, failure);
        if (answer != NULL)
            return answer;
        bool never_begun = is_final(failure);
        answer = ask(cli, API_POST, target, body, failure);
        if (answer != NULL || (never_begun && !cli_may_have_begun(failure)))
            return answer;
    }
    (void)fprintf(stderr, "The task may have started. Check for it later: ppn tasks %s\n",
                  ppn_task_short_id(cli_text(body, "id")));
    return NULL;
}

int cli_task_run(struct cli *cli, const struct cli_task *task, const char *target, json_t *body,
                 json_t **finished)
{
    struct api_client_failure failure;
    struct ppn_request_id id;
    char text[PPN_UUID_TEXT];
    int code = CLI_OK;
    cli_new_request_id(&id);
    ppn_request_id_text(&id, text);
    body = body != NULL ? body : json_object();
    if (json_object_get(body, "id") == NULL)
        (void)json_object_set_new(body, "id", json_string(text));
    json_auto_t *answer = post(cli, target, body, &failure);
    const json_t *begun = json_object_get(answer, "task");
    json_decref(body);
    if (finished != NULL)
        *finished = begun == NULL ? json_incref(answer) : NULL;
    if (answer == NULL)
        code = cli_failed(cli, &failure);
    else if (begun != NULL)
        code = cli_task_follow(cli, task, begun, finished);
    else if (!task->quiet && cli->json)
        cli_print_json(json_incref(answer));
    else if (!task->quiet && cli_text(answer, "message")[0] != '\0')
        print_clean(stdout, cli_text(answer, "message"));
    return cli_finish(code);
}

int cli_task_run_on(struct cli *cli, const struct cli_task *task, const char *vm,
                    const char *action, json_t *body, json_t **finished)
{
    char target[TARGET_MAX], rest[TARGET_MAX / 2];
    (void)snprintf(rest, sizeof(rest), "/%s", action);
    if (cli_target(target, sizeof(target), "vms", vm, rest))
        return cli_task_run(cli, task, target, body, finished);
    json_decref(body);
    if (finished != NULL)
        *finished = NULL;
    return cli_usage(cli, "\"%.40s...\" is too long for a name", vm);
}
