// SPDX-License-Identifier: ISC
#include "cli/vm/cli_sync.h"

#include <time.h>

#include "lib/base/step.h"

/* A VM remains degraded while the retry that recovers it is running, so the wait tolerates that
 * state for a while. */
enum { POLL_MS = 100, PROBLEM_TIMEOUT_MS = 60 * 1000 };

bool cli_sync_is(const json_t *vm, const char *state)
{
    return ppn_json_is(vm, "sync_state", state);
}

enum cli_colour cli_sync_colour(const json_t *vm)
{
    if (!cli_flag(vm, "sync") || cli_sync_is(vm, "in-step") || cli_sync_is(vm, "idle"))
        return CLI_PLAIN;
    return cli_sync_is(vm, "waiting") ? CLI_RED : CLI_YELLOW;
}

static const char *state_text(const json_t *vm)
{
    static const char *const states[][2] = {
        {"in-step", "in sync: every save is on both machines"},
        {"idle", "on, whenever the VM runs"},
        {"off", "not in sync yet"},
        {"catching-up", "not in sync yet"},
        {"paused", "not in sync until other work on the VM has ended"},
        {"degraded", "not in sync"},
        {"waiting", "unable to save until another machine answers"}};
    if (cli_sync_is(vm, "in-step") && cli_flag(vm, "windows") && cli_flag(vm, "encrypted"))
        return "on, but an encrypted Windows VM may still lose what a database has saved since the "
               "replica's last update";
    if (cli_sync_is(vm, "in-step") && cli_flag(vm, "sync_unflushed"))
        return "in sync with the VM's disk";
    for (size_t i = 0; i < sizeof(states) / sizeof(states[0]); i++)
        if (cli_sync_is(vm, states[i][0]))
            return states[i][1];
    return "not known to be in sync";
}

void cli_sync_show(const struct cli *cli, const json_t *vm)
{
    const char *note = cli_text(vm, "sync_note"), *cost = cli_text(vm, "sync_cost");
    const char *why = cli_text(vm, "keeper_note");
    if (!cli_flag(vm, "sync"))
        return;
    cli_fact(cli, "sync", cli_sync_colour(vm), "%s%s%s", state_text(vm),
             note[0] != '\0' ? ": " : "", note);
    if (cli_flag(vm, "sync_unflushed"))
        cli_fact(cli, "sync", CLI_YELLOW,
                 "files of the last half minute can still be lost, because its recipe does not "
                 "flush them. Set it up again: ppn up %s --name %s",
                 cli_text(vm, "app"), cli_text(vm, "name"));
    if (cli_sync_is(vm, "in-step") && !cli_flag(vm, "sync_witnessed"))
        cli_fact(cli, "sync", CLI_PLAIN,
                 "it has no witness, so a takeover can only report the last time at which the "
                 "replica was known to be in sync%s%s",
                 why[0] != '\0' ? ": " : "", why);
    cli_fact(cli, "sync", CLI_PLAIN, "%s",
             cost[0] != '\0' ? cost
                             : "its cost is measured once the VM is running and has a replica");
    cli_fact(cli, "sync", CLI_PLAIN,
             "if the replica's machine is unreachable, the VM waits briefly and then continues "
             "without it");
    cli_fact(cli, "sync", CLI_PLAIN,
             "if it has a witness that is also unreachable, it cannot save until one of them is "
             "back, or until you run: ppn thaw %s",
             cli_text(vm, "name"));
}

int cli_sync_wait(struct cli *cli, json_t **vm)
{
    static const struct timespec pause = {0, POLL_MS * 1000000L};
    struct cli_progress progress = {.cli = cli};
    int64_t problem_ms = 0;
    while (cli_sync_colour(*vm) != CLI_PLAIN && problem_ms < PROBLEM_TIMEOUT_MS) {
        if (!cli->json)
            cli_progress_show(&progress, -1, "getting %s in sync; Ctrl-C only stops waiting",
                              cli_text(*vm, "name"));
        cli_progress_tick(&progress);
        (void)nanosleep(&pause, NULL);
        json_t *listed = cli_vm_listed(cli, cli_text(*vm, "id"));
        if (!cli_sync_is(listed, "catching-up") || cli_flag(listed, "sync_overdue"))
            problem_ms += POLL_MS;
        if (listed != NULL) {
            json_decref(*vm);
            *vm = listed;
        }
    }
    cli_progress_clear(&progress);
    if (cli_sync_colour(*vm) == CLI_PLAIN)
        return CLI_OK;
    const char *name = cli_text(*vm, "name"), *note = cli_text(*vm, "sync_note");
    struct ppn_advice advice = PPN_NEXT(NO_SYNC, name);
    advice.cause = ppn_cause_parse(cli_text(*vm, "sync_cause"));
    return cli_admin_failed(cli, PPN_ERROR_REFUSED,
                            PPN_ADVISED(PPN_ERROR_REFUSED, advice,
                                        "%s is %s%s%s. PPN keeps trying until: {next}", name,
                                        state_text(*vm), note[0] != '\0' ? ": " : "", note));
}
