// SPDX-License-Identifier: ISC
#include <string.h>

#include "cli/common/cli_task.h"
#include "cli/vm/cli_change.h"

static int set_schedule(struct cli *cli, const char *vm, const char *every)
{
    bool nightly = strcmp(every, "night") == 0;
    if (!nightly && strcmp(every, "never") != 0)
        return cli_usage(cli, "--every: write night or never");
    int code = cli_change_vm(cli, vm, json_pack("{s:s}", "update", nightly ? "nightly" : "off"));
    if (code == CLI_OK && !cli->json)
        (void)printf(nightly ? "%s is updated each night, an hour after the time of the backups.\n"
                             : "%s is updated only on request.\n",
                     vm);
    return code;
}

static struct cli_task task;
static const char *every;

static int run_update(struct cli *cli)
{
    if (every != NULL)
        return cli_finish(set_schedule(cli, cli->args[0], every));
    return cli_finish(cli_task_run_on(cli, &task, cli->args[0], "update", NULL, NULL));
}

static const struct cli_option options[] = {
    {"--every WHEN", "set the update schedule instead of updating now: night or never",
     .text = &every, .complete = "night never"},
    CLI_DETACH_OPTIONS(&task),
    {0}};

CLI_COMMAND(cli_update, "update", "VM [--every night|never] [--detach]",
            "Updates an app or a Debian VM, rolling back if the update fails", .run = run_update,
            .options = options, .arguments = {1, 1, "/v1/vms"},
            .examples = "ppn update files\nppn update web --every night\n");
