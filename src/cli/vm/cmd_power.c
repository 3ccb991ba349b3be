// SPDX-License-Identifier: ISC
#include <string.h>

#include "cli/common/cli_print.h"
#include "cli/common/cli_task.h"
#include "cli/vm/cli_shutdown.h"

/* ppn stop, kill, thaw, start and restart. */

enum { TARGET_MAX = 512 };

/* Returns an exit code. */
typedef int action_fn(struct cli *cli, const char *vm, void *context);

/* Runs `action` for each VM, even after a failure. The first failure determines the exit code. */
static int each(struct cli *cli, action_fn *action, void *context)
{
    int code = CLI_OK;
    for (int i = 0; i < cli->arg_count; i++) {
        int one = action(cli, cli->args[i], context);
        code = code == CLI_OK ? one : code;
    }
    return cli_finish(code);
}

/* Prints the state in which a request left the VM, and releases its answer. */
static int print_state(const struct cli *cli, const char *vm, int code, json_t *answer)
{
    const json_t *now = json_object_get(answer, "vm");
    const char *state = cli_text(now, "state");
    if (code == CLI_OK && !cli->json)
        (void)printf("%s %s\n", vm, state);
    if (code == CLI_OK && cli_flag(now, "locked") && strcmp(state, "waiting") == 0)
        (void)fprintf(stderr, "%s is encrypted, and starts automatically once it has its key: %s\n",
                      vm, cli_text(now, "reason"));
    json_decref(answer);
    return code;
}

static int post(struct cli *cli, const char *vm, const char *rest, json_t *body)
{
    char target[TARGET_MAX];
    json_t *answer = NULL;
    if (!cli_target(target, sizeof(target), "vms", vm, rest))
        return cli_usage(cli, "\"%.40s...\" is too long for a name", vm);
    int code = cli_simple(cli, API_POST, target, json_incref(body), &answer);
    return print_state(cli, vm, code, answer);
}

static uint32_t seconds;
static bool waits;

static int stop_one(struct cli *cli, const char *vm, void *body)
{
    json_t *answer = NULL;
    if (!waits)
        return post(cli, vm, "/stop", body);

    int code = cli_stop_and_wait(cli, vm, body, &answer);
    if (code == CLI_OK && cli->json)
        cli_print_json(json_incref(answer));
    return print_state(cli, vm, code, answer);
}

static int run_stop(struct cli *cli)
{
    json_auto_t *body =
        seconds > 0 ? json_pack("{s:I}", "grace_seconds", (json_int_t)seconds) : NULL;
    return each(cli, stop_one, body);
}

static const struct cli_option stop_options[] = {
    {"--wait", "wait until each VM is off, before stopping the next one", .flag = &waits},
    {"--grace TIME",
     "force a VM off if it has not shut down after TIME (default: 60s, or 15m for Windows)",
     CLI_TIME(0, UINT32_MAX), .number = &seconds,
     .error = "--grace: that is not a time; write 90s or 5m"},
    {0}};

CLI_COMMAND(cli_stop, "stop", "VM... [--wait] [--grace TIME]", "Shuts VMs down cleanly",
            .run = run_stop, .options = stop_options, .arguments = {1, CLI_MANY, "/v1/vms|..."},
            .examples = "ppn stop web\n");

static int kill_one(struct cli *cli, const char *vm, void *)
{
    return post(cli, vm, "/kill", NULL);
}

static int run_kill(struct cli *cli)
{
    return each(cli, kill_one, NULL);
}

CLI_COMMAND(cli_kill, "kill", "VM...", "Forces VMs off immediately, like a power cut",
            .run = run_kill, .arguments = {1, CLI_MANY, "/v1/vms|..."},
            .examples = "ppn kill web\n");

static bool yes;

static int run_thaw(struct cli *cli)
{
    int code = cli_confirm(cli, yes,
                           "If the replica's machine is on, %.64s may already be running there, "
                           "and anything it writes here will be set aside later. Is that machine "
                           "off (and with --sync, the witness too)?",
                           cli->args[0]);
    return cli_finish(code == CLI_OK ? post(cli, cli->args[0], "/thaw", NULL) : code);
}

static const struct cli_option thaw_options[] = {CLI_YES_OPTION(&yes), {0}};

CLI_COMMAND(
    cli_thaw, "thaw", "VM [--yes]",
    "Resumes a VM that is frozen because its failover voters are offline", .run = run_thaw,
    .options = thaw_options, .arguments = {1, 1, "/v1/vms"},
    .note = "A VM's voters are the three machines that decide whether it fails over: its own "
            "machine, the replica's machine and a witness. Use this command only if the replica's "
            "machine is off, because the VM may otherwise already be running there.",
    .examples = "ppn thaw web\n");

static int start_one(struct cli *cli, const char *vm, void *)
{
    json_t *answer;
    int code = cli_start_when_off(cli, vm, &answer);
    return print_state(cli, vm, code, answer);
}

static bool accept_damage;

static int start_anyway(struct cli *cli, const char *vm, void *)
{
    const struct cli_task options = {0};

    int code = cli_confirm(cli, yes,
                           "This discards the parts of the disk of %.64s that cannot be repaired, "
                           "and then updates its replica. Continue?",
                           vm);
    return code == CLI_OK ? cli_task_run_on(cli, &options, vm, "start-anyway", NULL, NULL) : code;
}

static const struct cli_option start_options[] = {
    {"--accept-damage", "repair a corrupt disk as far as possible, and discard the rest",
     .flag = &accept_damage},
    CLI_YES_OPTION(&yes),
    {0}};

static int run_start(struct cli *cli)
{
    return each(cli, accept_damage ? start_anyway : start_one, NULL);
}

CLI_COMMAND(cli_start, "start", "VM... [--accept-damage] [--yes]", "Starts stopped VMs",
            .run = run_start, .options = start_options, .arguments = {1, CLI_MANY, "/v1/vms|..."},
            .examples = "ppn start web\n");

static int restart_one(struct cli *cli, const char *vm, void *context)
{
    const struct cli_task *options = context;
    json_auto_t *task = NULL;
    int code = cli_task_run_on(cli, options, vm, "restart", NULL, &task);
    const json_t *result = json_object_get(task, "result");
    json_t *started = json_object_get(result, "vm");
    if (started != NULL && cli->json)
        cli_print_json(json_pack("{s:i, s:O, s:O*}", "schema", API_SCHEMA, "vm", started,
                                 "copy_warning", json_object_get(result, "copy_warning")));
    else if (started != NULL)
        (void)printf("%s %s\n", vm, cli_text(started, "state"));
    return code;
}

static struct cli_task task;

static int run_restart(struct cli *cli)
{
    task.quiet = !task.detach;
    return each(cli, restart_one, &task);
}

static const struct cli_option restart_options[] = {CLI_DETACH_OPTIONS(&task), {0}};

CLI_COMMAND(cli_restart, "restart", "VM... [--detach]", "Shuts VMs down and starts them again",
            .run = run_restart, .options = restart_options,
            .arguments = {1, CLI_MANY, "/v1/vms|..."}, .examples = "ppn restart web\n");
