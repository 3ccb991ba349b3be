// SPDX-License-Identifier: ISC
/* The journal, the checks and the hardware of a machine, for somebody who has no shell there. That
 * machine runs journalctl or ppn doctor, and answers only its own users and the owner's machines.
 * The bug report collects these from all machines (src/services/report/README.md). */

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/os/os_child.h"
#include "lib/os/os_lab.h"
#include "lib/os/os_process.h"
#include "node/api/action.h"
#include "node/api/find.h"
#include "node/pool/shared_settings.h"

enum {
    LINES_DEFAULT = 200,
    LINES_MAX = 5000,
    OUTPUT_MAX = 1024 * 1024,
    RUNNING_MAX = 4,
    TIMEOUT_S = 25, /* ppn waits for 30 seconds */
    REPORT_MAX = 8 * 1024 * 1024,
    REPORT_TIMEOUT_S = 90
};

struct job {
    struct api_request *request;
    struct os_child *child;
};

static unsigned running;

/* Returns false if the request was refused, or forwarded to the machine that it names. */
static bool is_for_here(const struct node_call *call)
{
    const struct node_pool *pool = call->flows->pool;
    struct node_member member;
    if (!node_serve_member(call->flows, call->request, &call->who, &member))
        return false;
    bool here = ppn_node_id_equal(&member.id, &pool->identity.id);
    if (!api_request_asker(call->request).local &&
        (!here || !node_shared_trusted(pool, &call->asker)))
        api_reply_with(
            call->request, PPN_ERROR_UNAUTHORIZED, PPN_NEXT(LIST_RIGHTS),
            "only your own machines with the `operate` permission may inspect %s; see {next}",
            pool->name);
    else if (here)
        return true;
    else
        node_call_forward(call, &member.id, 0);
    return false;
}

/* Returns the request, which must still be answered unless its client has disconnected. */
static struct api_request *end_job(struct job *job)
{
    struct api_request *request = job->request;
    api_request_watch(request, &(struct api_watch){.context = NULL});
    running--;
    free(job);
    return request;
}

static void on_gone(void *context, struct api_request *)
{
    struct job *job = context;
    os_child_kill(job->child);
    running--;
    free(job);
}

static void start_job(const struct node_flows *flows, struct api_request *request,
                      struct os_child_config config, os_child_exit_fn *on_exit)
{
    config.no_new_privileges = config.ends_with_us = true;
    struct ppn_failure failure = {.code = PPN_ERROR_BUSY,
                                  .text = "too many such requests are in progress; try again"};
    struct job *job = running < RUNNING_MAX ? calloc(1, sizeof(*job)) : NULL;
    if (job == NULL ||
        os_child_spawn(flows->pool->loop, &config, on_exit, job, &job->child, &failure) != PPN_OK) {
        api_reply_failure(request, &failure);
        free(job);
        return;
    }
    running++;
    job->request = request;
    api_request_watch(request, &(struct api_watch){.context = job, .gone = on_gone});
}

static void run_program(const struct node_flows *flows, struct api_request *request,
                        const char *const *argv, const char *const *environment,
                        os_child_exit_fn *on_exit)
{
    start_job(flows, request,
              (struct os_child_config){.argv = argv,
                                       .environment = environment,
                                       .output_max = OUTPUT_MAX,
                                       .timeout = ppn_seconds(TIMEOUT_S)},
              on_exit);
}

/* ---- the journal ---- */

/* A line that is not UTF-8 keeps only its ASCII characters. */
static json_t *line_json(const char *text, size_t size)
{
    json_t *line = json_stringn(text, size);
    char *copy = line == NULL ? strndup(text, size) : NULL;
    for (char *c = copy; c != NULL && *c != '\0'; c++)
        if ((unsigned char)*c > '~')
            *c = '?';
    if (copy != NULL)
        line = json_string(copy);
    free(copy);
    return line;
}

/* The newest line comes first, so that the oldest lines are lost if the output is too long. */
static void on_journal(void *context, const struct os_child_result *result)
{
    struct api_request *request = end_job(context);
    if (!os_child_ok(result)) {
        api_reply_error(request, PPN_ERROR_IO, "that machine cannot read its journal: %s",
                        result->text);
        return;
    }
    json_t *lines = json_array();
    const char *text = result->out.size > 0 ? (const char *)result->out.data : "";
    for (const char *end = NULL; (end = strchr(text, '\n')) != NULL; text = end + 1)
        (void)json_array_insert_new(lines, 0, line_json(text, (size_t)(end - text)));
    api_reply_json(request, json_pack("{s:o}", "lines", lines));
}

struct journal {
    uint32_t lines;
};

static const struct api_field journal_parameters[] = {
    {API_POSITIVE(struct journal, lines, "lines", LINES_MAX), .fallback = LINES_DEFAULT},
    API_FIELDS_END};

static void serve_journal(const struct node_call *call)
{
    const struct journal *asked = call->arguments;
    char lines[sizeof("--lines=4294967295")];
    (void)snprintf(lines, sizeof(lines), "--lines=%u", asked->lines);
    if (is_for_here(call))
        run_program(call->flows, call->request,
                    (const char *const[]){"journalctl", "--unit=ppn-node.service", lines,
                                          "--reverse", "--output=short-iso", "--no-hostname",
                                          "--quiet", NULL},
                    NULL, on_journal);
}

const struct node_action node_action_node_journal = {.no_vm = true,
                                                     .star = NODE_STAR_NODE,
                                                     .arguments_size = sizeof(struct journal),
                                                     .parameters = journal_parameters,
                                                     .run = serve_journal};

/* ---- the checks ---- */

static void on_checked(void *context, const struct os_child_result *result)
{
    struct api_request *request = end_job(context);
    json_t *answer = json_loadb((const char *)result->out.data, result->out.size, 0, NULL);
    json_t *findings = json_object_get(answer, "findings");
    if (json_is_array(findings))
        api_reply_json(request,
                       json_pack("{s:O*,s:O}", "hardware", json_object_get(answer, "hardware"),
                                 "findings", findings));
    else
        api_reply_error(request, PPN_ERROR_IO, "that machine cannot run its checks: %s",
                        result->text);
    json_decref(answer);
}

static void serve_checks(const struct node_call *call)
{
    const struct node_flows *flows = call->flows;
    char program[OS_PROGRAM_MAX];
    os_process_program("ppn", program);
    if (is_for_here(call))
        run_program(flows, call->request,
                    (const char *const[]){program, "doctor", "--json", "--socket",
                                          flows->pool->options.socket, NULL},
                    NULL, on_checked);
}

const struct node_action node_action_node_checks = {
    .no_vm = true, .star = NODE_STAR_NODE, .run = serve_checks};

static void serve_hardware(const struct node_call *call)
{
    char program[OS_PROGRAM_MAX];
    os_process_program("ppn", program);
    if (is_for_here(call))
        run_program(call->flows, call->request,
                    (const char *const[]){program, "doctor", "--hardware", "--json", "--socket",
                                          call->flows->pool->options.socket, NULL},
                    os_in_lab() ? (const char *const *)environ : NULL, on_checked);
}

const struct node_action node_action_node_hardware = {
    .no_vm = true, .star = NODE_STAR_NODE, .run = serve_hardware};

/* ---- the bug report ---- */

static void on_reported(void *context, const struct os_child_result *result)
{
    struct api_request *request = end_job(context);
    json_t *report = json_loadb((const char *)result->out.data, result->out.size, 0, NULL);
    if (os_child_ok(result) && json_is_object(report))
        api_reply_json(request, json_incref(report));
    else
        api_reply_error(request, PPN_ERROR_IO, "the report could not be collected: %s",
                        result->truncated ? "it is too large" : result->text);
    json_decref(report);
}

/* The child process makes its requests as a local user. That gives the caller no extra access,
 * because this route needs the same permission as the journal. */
static void serve_report(const struct node_call *call)
{
    const struct node_options *options = &call->flows->pool->options;
    char program[OS_PROGRAM_MAX];
    os_process_program("ppn", program);

    const char *const argv[] = {program,    "report",        "--collect", options->state_dir,
                                "--socket", options->socket, "-",         NULL};
    start_job(call->flows, call->request,
              (struct os_child_config){
                  .argv = argv, .output_max = REPORT_MAX, .timeout = ppn_seconds(REPORT_TIMEOUT_S)},
              on_reported);
}

const struct node_action node_action_report = {.no_vm = true, .run = serve_report};
