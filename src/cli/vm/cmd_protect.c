// SPDX-License-Identifier: ISC
/* ppn protect sets up a VM's replica. ppn copies lists the replicas that a machine holds. */

#include <string.h>
#include <time.h>

#include "cli/vm/cli_protect.h"
#include "cli/vm/cli_sync.h"
#include "cli/vm/cli_voters.h"
#include "lib/base/advice_json.h"
#include "lib/base/name.h"
#include "lib/base/step.h"
#include "lib/input/name.h"

enum {
    TARGET_MAX = 512,
    POLL_MS = 200,
    /* After a refusal the VM's machine tries other replication targets, and a target may still be
     * starting. */
    PROBLEM_TIMEOUT_MS = 30 * 1000,
    NO_TARGET_TIMEOUT_MS = 6 * 1000
};

/* ---- ppn protect ---- */

static bool has_arrived(const json_t *vm, const json_t *changed, int64_t asked_unix_ms)
{
    const char *named = cli_text(vm, "copy_on");
    return cli_number(vm, "revision", 0) >= cli_number(changed, "revision", 0) &&
           cli_number(vm, "copy_unix_ms", 0) + cli_number(vm, "clock_lead_ms", 0) >=
               asked_unix_ms &&
           (named[0] == '\0' || ppn_json_is(vm, "copy_node", named) ||
            ppn_json_is(vm, "node", named));
}

/* Whether the replica's machine could not start the VM, or not as the VM requires. */
static bool replica_cannot_start(const json_t *vm)
{
    enum ppn_cause cause = ppn_advice_read(json_object_get(vm, "copy_note_advice")).cause;
    return cause == PPN_CAUSE_COPY_CANNOT_START || cause == PPN_CAUSE_COPY_UNSUITED;
}

/* Describes why the replica makes no progress, or returns "" if it is making progress. */
static const char *problem_of(const json_t *vm)
{
    if (vm == NULL)
        return "this machine no longer lists it";
    if (ppn_json_is(vm, "state", "lost"))
        return "its machine does not answer";
    if (ppn_json_is(vm, "copy", "off"))
        return "its replication was turned off";
    /* Keep waiting if the note only says that the replica's machine could not start the VM. */
    return replica_cannot_start(vm) ? "" : cli_text(vm, "copy_note");
}

static int give_up(struct cli *cli, const json_t *changed, const json_t *vm)
{
    struct api_client_failure failed = {0};
    struct ppn_advice advice = {0};
    if (problem_of(vm) == cli_text(vm, "copy_note"))
        advice = ppn_advice_read(json_object_get(vm, "copy_note_advice"));
    if (advice.next.action == PPN_ACTION_NONE)
        advice.next = PPN_STEP(STATUS);

    (void)ppn_fail_with(&failed.failure, PPN_ERROR_NO_CANDIDATE, advice,
                        "%s has no %sreplica yet: %s. Its machine keeps trying; see {next}",
                        cli_text(changed, "name"),
                        cli_number(vm, "copy_unix_ms", 0) != 0 ? "new " : "", problem_of(vm));
    return cli_failed(cli, &failed);
}

static void show_progress(struct cli_progress *progress, const json_t *vm)
{
    const char *cause = replica_cannot_start(vm) ? "" : cli_protect_cause(vm);
    char left[CLI_TEXT_MAX];
    cli_protect_time_left(vm, left);

    if (cause[0] != '\0')
        cli_progress_show(progress, -1, "waiting for the replica: %s", cause);
    else if (ppn_json_is(vm, "copy_state", "first"))
        cli_progress_show(progress, -1, "copying %s to %s%s; Ctrl-C only stops waiting",
                          cli_text(vm, "name"), cli_text(vm, "copy_node"), left);
}

/* Requests an update of the replica, and waits for it. *vm becomes the VM as last listed. */
static int wait_for_replica(struct cli *cli, const json_t *changed, json_t **vm)
{
    static const struct timespec pause = {0, POLL_MS * 1000000L};
    struct cli_progress progress = {.cli = cli};
    char target[TARGET_MAX];
    int code = CLI_FAILED;
    json_t *asked = cli_target(target, sizeof(target), "vms", cli_text(changed, "id"), "/copy")
                        ? cli_call(cli, API_POST, target, NULL, NULL, &code)
                        : NULL;
    if (asked == NULL)
        return code;
    int64_t asked_unix_ms = cli_number(asked, "asked_unix_ms", 0);
    json_decref(asked);
    for (int64_t problem_ms = 0;; (void)nanosleep(&pause, NULL)) {
        json_decref(*vm);
        *vm = cli_vm_listed(cli, cli_text(changed, "id"));
        const char *state = cli_text(*vm, "copy_state");
        bool arrived = has_arrived(*vm, changed, asked_unix_ms);
        problem_ms = problem_of(*vm)[0] != '\0' ? problem_ms + POLL_MS : 0;
        if (arrived ||
            problem_ms > (strcmp(state, "none") == 0 ? NO_TARGET_TIMEOUT_MS : PROBLEM_TIMEOUT_MS)) {
            cli_progress_clear(&progress);
            return arrived ? CLI_OK : give_up(cli, changed, *vm);
        }
        if (!cli->json)
            show_progress(&progress, *vm);
        cli_progress_tick(&progress);
    }
}

/* The first request could not measure the flush time of a machine that had no replica yet, so a
 * second request measures it. */
static int wait_until_in_step(struct cli *cli, const char *target, const json_t *changed,
                              json_t **vm)
{
    int code = CLI_OK;
    bool measured = cli_number(changed, "sync_flush_us", 0) != 0 &&
                    ppn_json_is(changed, "copy_node", cli_text(*vm, "copy_node"));
    if (measured)
        return cli_sync_wait(cli, vm);
    json_auto_t *answer =
        cli_call(cli, API_POST, target, json_pack("{s:b}", "sync", true), NULL, &code);
    if (answer == NULL)
        return code;
    json_decref(*vm);
    *vm = json_incref(json_object_get(answer, "vm"));
    return cli_sync_wait(cli, vm);
}

/* Users turn off --sync when the replica's machine is gone, so such a request does not wait for an
 * update. */
static bool only_ends_sync(const json_t *body)
{
    return json_object_size(body) == 1 && json_is_false(json_object_get(body, "sync"));
}

static int protect(struct cli *cli, const char *typed, json_t *body, bool waits)
{
    char target[TARGET_MAX];
    int code = CLI_OK;
    if (!cli_target(target, sizeof(target), "vms", typed, "/protect"))
        return cli_usage(cli, "\"%.40s...\" is too long for a name", typed);
    json_auto_t *answer = cli_call(cli, API_POST, target, json_incref(body), NULL, &code);
    if (answer == NULL)
        return code;
    const json_t *changed = json_object_get(answer, "vm");
    json_auto_t *vm = json_incref(json_object_get(answer, "vm"));
    bool off = ppn_json_is(vm, "copy", "off");
    json_t *warning = waits && !off ? NULL : json_object_get(answer, "copy_warning");
    if (warning != NULL && !cli->json)
        cli_copy_warning(answer);
    if (waits && !off)
        code = wait_for_replica(cli, changed, &vm);
    if (waits && code == CLI_OK && cli_flag(body, "sync"))
        code = wait_until_in_step(cli, target, changed, &vm);
    if (waits && code == CLI_OK)
        cli_voters_wait(cli, &vm);
    if (code == CLI_OK && cli->json)
        cli_print_json(
            json_pack("{s:i, s:O, s:O*}", "schema", 1, "vm", vm, "copy_warning", warning));
    else if (code == CLI_OK && off)
        (void)printf("%s no longer has a replica, so it will be lost if %s fails\n",
                     cli_text(vm, "name"), cli_text(vm, "node"));
    else if (code == CLI_OK && !waits && cli_flag(body, "sync"))
        cli_sync_show(cli, vm);
    else if (code == CLI_OK && only_ends_sync(body))
        (void)printf("--sync is off for %s%s\n", cli_text(vm, "name"),
                     cli_sync_is(vm, "waiting")
                         ? ", but it still cannot save until a machine answers; see ppn status"
                         : ": a takeover loses its latest changes");
    else if (code == CLI_OK && !waits)
        (void)printf("%s gets its replica in the background; see ppn ps\n", cli_text(vm, "name"));
    else if (code == CLI_OK)
        cli_protect_show(cli, vm);
    return cli_finish(code);
}

static bool no_wait;

static int cmd_protect(struct cli *cli)
{
    if (ppn_json_is(cli->body, "copy", "off"))
        (void)json_object_set_new(cli->body, "restart_elsewhere", json_false());
    return protect(cli, cli->args[0], cli->body, !no_wait && !only_ends_sync(cli->body));
}

static const struct cli_option protect_options[] = {
    {"--on NODE", "keep the replica on NODE", CLI_COPY_FIELD("copy_on")},
    {"--anywhere", "keep the replica on any suitable machine (default)", CLI_COPY_FIELD("copy_on"),
     .json = "\"\""},
    {"--every TIME",
     "time between replica updates (default: auto, which is 30s, or a few minutes on battery or a "
     "slow link)",
     CLI_COPY_FIELD("copy_every_s")},
    {"--allow-rented",
     "allow the replica on a rented machine, where the provider can read it unless the VM is "
     "encrypted",
     CLI_COPY_FIELD("copy"), .json = "\"any\""},
    {"--no-allow-rented", "keep the replica on your own machines (default for unencrypted VMs)",
     CLI_COPY_FIELD("copy"), .json = "\"own\""},
    {"--restart-elsewhere",
     "fail over automatically: start the VM from its replica if its machine fails",
     CLI_COPY_FIELD("restart_elsewhere"), .json = "true"},
    {"--no-restart-elsewhere", "fail over only when you run ppn takeover (default)",
     .key = "restart_elsewhere", .json = "false"},
    {"--sync",
     "replicate synchronously, so that each save waits until both machines have the data; also "
     "shows the performance cost",
     CLI_COPY_FIELD("sync"), .json = "true"},
    {"--no-sync", "update the replica only at regular intervals (default)", .key = "sync",
     .json = "false"},
    {"--off", "turn off replication and delete the replica", CLI_COPY_FIELD("copy"),
     .json = "\"off\""},
    {"--no-wait", "do not wait for the replica to be up to date", .flag = &no_wait},
    {0}};

CLI_COMMAND(cli_protect, "protect", "VM [OPTION]...",
            "Keeps a replica of a VM on a second machine, and updates it now", .run = cmd_protect,
            .options = protect_options, .arguments = {1, 1, "/v1/vms"},
            .examples = "ppn protect web\nppn protect web --on attic --every 5m\n"
                        "ppn protect books --sync\n");

/* ---- ppn copies ---- */

static void add_replica(struct cli_table *table, const json_t *replica)
{
    char age[CLI_TEXT_MAX], used[CLI_TEXT_MAX], disk[CLI_TEXT_MAX];
    const char *state = cli_text(replica, "state");
    cli_age_text(cli_number(replica, "age_ms", 0) + 999, age);
    cli_size_text((uint64_t)cli_number(replica, "used_bytes", 0), used);
    cli_size_text((uint64_t)cli_number(replica, "disk_bytes", 0), disk);
    cli_cell(table, CLI_BOLD, "%s",
             cli_text(replica, cli_text(replica, "name")[0] ? "name" : "id"));
    cli_cell(table, CLI_PLAIN, "%s", cli_text(replica, "source"));
    const char *problem = cli_text(replica, "problem"), *note = cli_text(replica, "note");
    if (strcmp(state, "current") == 0)
        cli_cell(table, note[0] != '\0' ? CLI_YELLOW : CLI_PLAIN, "%s", age);
    else
        cli_cell(table, CLI_YELLOW, "%s", strcmp(state, "first") == 0 ? "coming" : state);
    cli_cell(table, CLI_PLAIN, "%s", used);
    cli_cell(table, CLI_PLAIN, "%s", disk);
    cli_cell(table, CLI_DIM, "%s", problem[0] != '\0' ? problem : note);
}

static int list(struct cli *cli, const char *query)
{
    static const char *const heads[] = {"NAME", "FROM", ">AGE", ">USED", ">DISK", "NOTE"};
    char target[TARGET_MAX];
    struct cli_table table;
    json_auto_t *answer = NULL;
    (void)snprintf(target, sizeof(target), "/v1/copies%s", query);
    int code = cli_simple(cli, API_GET, target, NULL, &answer);
    const json_t *replicas = json_object_get(answer, "copies");
    if (answer != NULL && !cli->json && json_array_size(replicas) == 0) {
        (void)fprintf(stderr,
                      "%s stores no replicas. \"ppn ps\" shows where each VM's replica is.\n",
                      cli_text(answer, "node"));
    } else if (answer != NULL && !cli->json) {
        cli_table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));
        for (size_t i = 0; i < json_array_size(replicas); i++)
            add_replica(&table, json_array_get(replicas, i));
        cli_table_print(cli, &table, stdout);
    }
    return cli_finish(code);
}

static int remove_replica(struct cli *cli, const char *typed, const char *query, bool sure)
{
    char target[TARGET_MAX];
    if (!cli_target(target, sizeof(target), "copies", typed, query))
        return cli_usage(cli, "\"%.40s...\" is too long for a name", typed);
    if (!sure)
        return cli_usage(
            cli,
            "this replica may be all that is left of %.64s. To delete it permanently, add --yes",
            typed);
    return cli_finish(cli_simple(cli, API_DELETE, target, NULL, NULL));
}

static char query[PPN_NAME_MAX + 8];
static bool sure;

static int take_node(const struct cli_arg *arg)
{
    char name[PPN_NAME_MAX + 1];
    if (!input_known_name(arg->value, name))
        return cli_usage(arg->cli, "--node: that is not the name of a machine; see ppn nodes");
    (void)snprintf(query, sizeof(query), "?node=%s", name);
    return CLI_OK;
}

static int cmd_copies(struct cli *cli)
{
    if (cli->arg_count == 0)
        return list(cli, query);
    if (cli->arg_count != 2 || strcmp(cli->args[0], "rm") != 0)
        return cli_usage(cli, "expected no arguments, or rm VM");
    return remove_replica(cli, cli->args[1], query, sure);
}

static const struct cli_option copies_options[] = {
    {"rm VM", .help = "delete the replica of a VM that no longer exists on any machine"},
    {"--yes", "confirm the deletion (required with rm)", .flag = &sure},
    {"--node NODE", "the machine that stores the replicas (default: this machine)",
     .take = take_node},
    {0}};

CLI_COMMAND(cli_copies, "copies", "[rm VM] [--node NODE]",
            "Lists or deletes the replicas stored on a machine", .run = cmd_copies,
            .options = copies_options, .arguments = {0, 2, "rm"},
            .examples = "ppn copies --node attic\n");
