// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <time.h>

#include "cli/common/cli_print.h"
#include "cli/common/cli_task.h"

/* A node that has just started needs a minute to detect that another node is down. */
enum { UNSURE_TIMEOUT_MS = 75000 };
/* How long this node may take to learn that the replica's machine has taken over the VM. */
enum { LISTED_TIMEOUT_MS = 20000 };

static bool has_problem(const json_t *vm)
{
    return cli_text(vm, "problem")[0] != '\0';
}

static bool moves_on(const json_t *vm)
{
    return cli_text(vm, "onward")[0] != '\0';
}

/* Strips control characters, because the texts may come from any member. */
static void print_line(FILE *out, const char *start, const char *middle, const char *end)
{
    char line[2 * PPN_FAILURE_TEXT_MAX];
    (void)snprintf(line, sizeof(line), "%s%s%s", start, middle, end);
    cli_clean(line);
    (void)fprintf(out, "%s.\n", line);
}

static void print_vm(FILE *out, const json_t *vm)
{
    const char *name = cli_text(vm, "name");
    int64_t age_ms = cli_number(vm, "data_age_ms", 0), age_s = age_ms / 1000 + 1;
    char age[2 * CLI_TEXT_MAX];
    if (has_problem(vm)) {
        print_line(out, name, " cannot come back: ", cli_text(vm, "problem"));
        if (cli_text(vm, "fix")[0] != '\0')
            print_line(out, "  ", "To fix this: ", cli_text(vm, "fix"));
        return;
    }
    /* Rounded up, because the message promises "at most". */
    if (age_s < 120)
        (void)snprintf(age, sizeof(age), "%lld s", (long long)age_s);
    else if (age_s < 7200)
        (void)snprintf(age, sizeof(age), "%lld minutes", (long long)(age_s + 59) / 60);
    else
        (void)snprintf(age, sizeof(age), "%lld hours", (long long)(age_s + 3599) / 3600);
    (void)fprintf(out, "%s will %s on %s%s", name, cli_flag(vm, "start") ? "run" : "be stopped",
                  cli_text(vm, moves_on(vm) ? "onward" : "node"),
                  cli_flag(vm, "rented") && !moves_on(vm) ? ", a rented machine" : "");
    if (!cli_flag(vm, "in_step"))
        (void)fprintf(out, ", with data that is at most %s old", age);
    (void)fputs(".\n", out);
    if (cli_text(vm, "note")[0] != '\0')
        print_line(out, "  ", "", cli_text(vm, "note"));
    if (moves_on(vm))
        print_line(out,
                   cli_flag(vm, "encrypted") ? "  It is moved there from its encrypted replica on "
                                             : "  It is moved there from its replica on ",
                   cli_text(vm, "node"), ", which does not start it");
    if (cli_text(vm, "warning")[0] != '\0')
        print_line(out, "  ", "But ", cli_text(vm, "warning"));
    const json_t *lost = json_object_get(vm, "lost");
    for (size_t i = 0; i < json_array_size(lost); i++)
        if (json_is_string(json_array_get(lost, i)))
            print_line(out, "  ", "Lost: ", json_string_value(json_array_get(lost, i)));
}

/* Lists "ID@NODE" for each VM that can be recovered, so that only the replicas shown are
 * started. */
static json_t *choose(const json_t *plan)
{
    const json_t *vms = json_object_get(plan, "vms");
    json_t *chosen = json_array();
    for (size_t i = 0; i < json_array_size(vms); i++) {
        const json_t *vm = json_array_get(vms, i);
        if (!has_problem(vm))
            (void)json_array_append_new(
                chosen, json_sprintf("%s@%s", cli_text(vm, "id"), cli_text(vm, "node")));
    }
    return chosen;
}

static void print_plan(FILE *out, const json_t *plan, size_t chosen)
{
    const json_t *vms = json_object_get(plan, "vms"), *silent = json_object_get(plan, "silent");
    const char *node = cli_text(plan, "node");
    for (size_t i = 0; i < json_array_size(vms); i++)
        print_vm(out, json_array_get(vms, i));
    if (json_array_size(vms) == 0)
        (void)fprintf(out, "No VM of %s is left to take over.\n", node);
    for (size_t i = 0; i < json_array_size(silent); i++)
        (void)fprintf(out, "%s did not answer. It may have other replicas, or still reach %s.\n",
                      json_string_value(json_array_get(silent, i)), node);
    size_t missing = 0;
    for (size_t i = 0; i < json_array_size(vms); i++)
        missing += cli_flag(json_array_get(vms, i), "missing");

    if (chosen > 0 && missing == json_array_size(vms))
        (void)fprintf(out, "%s stays on, and only the VMs that it has lost fail over.\n", node);
    else if (chosen > 0 && (missing > 0 || cli_flag(json_array_get(vms, 0), "damaged")))
        (void)fprintf(out,
                      "%s stays on, and only its VMs with a damaged disk fail over. It forces them "
                      "off, and keeps their disks in its trash for 7 days.\n",
                      node);
    else if (chosen > 0)
        (void)fprintf(out,
                      "Snapshots that had not reached a replica stay with the old disks on %s.\n"
                      "Make sure that %s is off. Do not switch it on again without a network: it "
                      "would not learn of this failover, and would start the same VMs.\n",
                      node, node);
}

/* Posts `body`, and repeats that while the node is BUSY. On failure it prints the error and returns
 * NULL. */
static json_t *ask(struct cli *cli, const char *target, json_t *body, int *code)
{
    struct api_client_call call = {.method = API_POST, .target = target, .body = body};
    struct api_client_failure failure = {0};
    int64_t until_ms = cli_now_ms() + UNSURE_TIMEOUT_MS;
    char *text = NULL;
    enum ppn_error error;
    for (bool first = true;
         (error = api_client_do(cli_api(cli), &call, &text, &failure)) == PPN_ERROR_BUSY &&
         cli_now_ms() < until_ms;
         first = false) {
        if (first)
            (void)fputs("Waiting until it is certain that the machine is gone.\n", stderr);
        (void)nanosleep(&(struct timespec){.tv_nsec = 500000000}, NULL);
    }
    json_t *answer = error == PPN_OK ? json_loads(text, 0, NULL) : NULL;
    free(text);
    if (error == PPN_OK && answer == NULL)
        (void)ppn_fail(&failure.failure, PPN_ERROR_INVALID,
                       "the answer from ppn-node is not valid JSON");
    if (answer == NULL)
        *code = cli_failed(cli, &failure);
    return answer;
}

/* Follows the takeover task of one VM, and stores its last state in `vm`. */
static int follow(struct cli *cli, const struct cli_task *task, json_t *vm)
{
    struct cli_task quiet = *task;
    json_t *finished = NULL;
    if (!task->detach && json_object_get(vm, "unconfirmed_task") != NULL)
        (void)json_object_update_new(vm, json_pack("{ss s{ss ss ss}}", "problem", "", "task", "id",
                                                   cli_text(vm, "unconfirmed_task"), "node",
                                                   cli_text(vm, "node"), "node_id",
                                                   cli_text(vm, "node_id")));
    if (has_problem(vm)) {
        print_vm(stderr, vm);
        return CLI_REFUSED;
    }
    quiet.quiet = cli->json || moves_on(vm);
    quiet.detach &= !moves_on(vm);
    if (quiet.detach && cli->json)
        return CLI_OK;
    int code = cli_task_follow(cli, &quiet, json_object_get(vm, "task"), &finished);
    if (finished != NULL)
        (void)json_object_set_new(vm, "task", finished);
    /* The task asks the witness again, so its verdict replaces that of the plan. */
    json_t *result = json_object_get(finished, "result");
    static const char *const keys[] = {"in_step", "certain_unix_ms", "verdict", "note"};
    for (size_t i = 0; i < sizeof(keys) / sizeof(*keys); i++)
        (void)json_object_set(vm, keys[i], json_object_get(result, keys[i]));
    if (moves_on(vm) && !cli->json && cli_text(result, "note")[0] != '\0')
        print_line(stderr, cli_text(vm, "name"), ": ", cli_text(result, "note"));
    return code;
}

static void await_listing(struct cli *cli, const char *target, json_t *body)
{
    struct api_client_call call = {.method = API_POST, .target = target, .body = body};
    struct api_client_failure failure = {0};
    int64_t until_ms = cli_now_ms() + LISTED_TIMEOUT_MS;
    char *text = NULL;
    while (api_client_do(cli_api(cli), &call, &text, &failure) != PPN_OK && cli_now_ms() < until_ms)
        (void)nanosleep(&(struct timespec){.tv_nsec = 200000000}, NULL);
    free(text);
    json_decref(body);
}

/* Moves a VM from the replica's machine, which is not allowed to run it, to the planned machine. */
static int move_on(struct cli *cli, const struct cli_task *task, json_t *vm)
{
    const char *name = cli_text(vm, "name"), *onward = cli_text(vm, "onward");
    struct cli_task quiet = *task;
    char target[API_TARGET_MAX];
    json_t *finished = NULL;
    if (!cli_target(target, sizeof(target), "vms", cli_text(vm, "id"), "/move"))
        return CLI_REFUSED;
    quiet.quiet = cli->json;
    quiet.detach &= !cli->json;
    await_listing(cli, target, json_pack("{sb ss}", "dry_run", true, "node", onward));
    int code = cli_task_run(cli, &quiet, target, json_pack("{ss}", "node", onward), &finished);
    if (finished != NULL)
        (void)json_object_set_new(vm, "move", finished);
    if (code != CLI_OK)
        (void)fprintf(stderr, "%s is waiting on %s. To finish moving it: ppn move %s %s\n", name,
                      cli_text(vm, "node"), name, onward);
    else if (cli_flag(vm, "needs_paper"))
        (void)fprintf(
            stderr,
            "%s needs the recovery phrase to start. On %s, run: ppn unlock --recovery-phrase\n",
            name, onward);
    return code;
}

/* Runs the takeover, and writes the outcome for each VM into `plan`. */
static int carry_out(struct cli *cli, const struct cli_task *task, const char *target, json_t *body,
                     json_t *plan)
{
    int code = CLI_OK;
    /* The answer waits until the replicas' machines have stored all tasks. */
    api_client_timeout(cli_api(cli), 0);
    json_auto_t *answer = ask(cli, target, body, &code);
    api_client_timeout(cli_api(cli), API_CLIENT_TIMEOUT_S);
    json_t *begun = json_object_get(answer, "vms"), *planned = json_object_get(plan, "vms");
    for (size_t i = 0; i < json_array_size(begun); i++) {
        json_t *vm = json_array_get(begun, i);
        int one = follow(cli, task, vm);
        if (one == CLI_OK && moves_on(vm))
            one = move_on(cli, task, vm);
        code = code != CLI_OK ? code : one;
        for (size_t k = 0; k < json_array_size(planned); k++) {
            if (ppn_json_is(json_array_get(planned, k), "id", cli_text(vm, "id")))
                (void)json_array_set(planned, k, vm);
        }
    }
    (void)json_object_set_new(plan, "dry_run", json_false());
    if (answer != NULL && cli->json)
        cli_print_json(json_incref(plan));
    return code;
}

static int go(struct cli *cli, const struct cli_task *task, const char *target, json_t *body,
              bool dry_run)
{
    int code = CLI_OK;
    json_auto_t *plan = ask(cli, target, body, &code);
    if (plan == NULL)
        return code;
    json_auto_t *chosen = choose(plan);
    size_t count = json_array_size(chosen), all = json_array_size(json_object_get(plan, "vms"));
    if (!dry_run || !cli->json)
        print_plan(dry_run ? stdout : stderr, plan, count);
    if (!dry_run && count > 0) {
        code = cli_confirm(cli, task->yes, "Take over %zu %s?", count, count == 1 ? "VM" : "VMs");
        (void)json_object_set(body, "vms", chosen);
        (void)json_object_del(body, "dry_run");
        if (code == CLI_OK)
            code = carry_out(cli, task, target, body, plan);
    } else if (cli->json) {
        cli_print_json(json_incref(plan));
    }
    return code == CLI_OK && !dry_run && count < all ? CLI_REFUSED : code;
}

static struct cli_task task;
static bool dry_run, stopped;

static int run(struct cli *cli)
{
    char target[API_TARGET_MAX];
    if (!cli_target(target, sizeof(target), "nodes", cli->args[0], "/takeover"))
        return cli_usage(cli, "give the name of a machine");
    json_auto_t *body = json_pack("{sb sb}", "dry_run", true, "stopped", stopped),
                *vms = json_array();
    bool named = true;
    for (int i = 1; i < cli->arg_count; i++)
        named = json_array_append_new(vms, json_string(cli->args[i])) == 0 && named;
    if (json_array_size(vms) > 0)
        (void)json_object_set(body, "vms", vms);
    int code = named ? go(cli, &task, target, body, dry_run)
                     : cli_usage(cli, "give the names of VMs after the machine");
    return cli_finish(code);
}

static const struct cli_option options[] = {
    {"--dry-run", "show where each VM would run and how old its data is, without failing over",
     .flag = &dry_run},
    {"--stopped", "fail over the VMs without starting them", .flag = &stopped},
    CLI_TASK_OPTIONS(&task),
    {0}};

CLI_COMMAND(cli_takeover, "takeover", "NODE [VM...] [--dry-run] [--stopped] [--yes] [--detach]",
            "Starts a failed machine's VMs from their replicas (failover)", .run = run,
            .options = options, .arguments = {1, PPN_VMS_MAX + 1, "/v1/nodes|/v1/vms|..."},
            .examples = "ppn takeover attic --dry-run\n"
                        "ppn takeover attic\n"
                        "ppn takeover attic web db\n");
