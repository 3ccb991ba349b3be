// SPDX-License-Identifier: ISC
#include "cli/vm/cli_voters.h"

#include <time.h>

#include "cli/vm/cli_sync.h"

enum { POLL_MS = 200, POLLS_MAX = 20 };

#define PRICE "it is frozen if its machine cannot reach either of the other two voters"

void cli_voters_show(const struct cli *cli, const json_t *vm)
{
    const char *note = cli_text(vm, "keeper_note");
    if (!cli_flag(vm, "restart_elsewhere"))
        return;
    if (!cli_flag(vm, "has_keepers")) {
        cli_fact(cli, "elsewhere", CLI_YELLOW, "not in force%s%s", note[0] != '\0' ? ": " : "",
                 note);
        return;
    }
    cli_fact(cli, "elsewhere", CLI_PLAIN, "restarts on %s automatically; " PRICE,
             cli_text(vm, "copy_node"));
    if (note[0] != '\0')
        cli_fact(cli, "elsewhere", CLI_YELLOW, "%s", note);
}

static bool three_are_alive(struct cli *cli)
{
    size_t alive = 0;
    json_auto_t *nodes = cli_fetch_list(cli, "/v1/nodes");
    for (size_t i = 0; i < json_array_size(nodes); i++)
        alive += ppn_json_is(json_array_get(nodes, i), "state", "alive");
    return alive >= 3;
}

static bool may_get_voters(struct cli *cli, const json_t *vm)
{
    if (cli_sync_is(vm, "in-step") && !cli_flag(vm, "sync_witnessed"))
        return three_are_alive(cli);
    return cli_flag(vm, "restart_elsewhere") && !cli_flag(vm, "has_keepers") &&
           ppn_json_is(vm, "state", "running");
}

void cli_voters_wait(struct cli *cli, json_t **vm)
{
    static const struct timespec pause = {0, POLL_MS * 1000000L};
    for (int polls = 0; polls < POLLS_MAX && may_get_voters(cli, *vm); polls++) {
        (void)nanosleep(&pause, NULL);
        json_t *listed = cli_vm_listed(cli, cli_text(*vm, "id"));
        if (listed != NULL) {
            json_decref(*vm);
            *vm = listed;
        }
    }
}

void cli_voters_print_new(struct cli *cli, const json_t *vm)
{
    const char *name = cli_text(vm, "name");
    if (!cli_flag(vm, "restart_elsewhere"))
        return;
    if (!three_are_alive(cli))
        (void)fprintf(stderr,
                      "--restart-elsewhere is not in force for %s until three machines "
                      "are on\n",
                      name);
    else
        (void)fprintf(stderr,
                      "--restart-elsewhere takes effect when %s has its replica: see ppn show %s. "
                      "From then on, " PRICE "\n",
                      name, name);
}
