// SPDX-License-Identifier: ISC
#include <string.h>

#include "base/features.h"
#include "cli/common/cli_print.h"
#include "cli/common/cli_task.h"
#include "cli/vm/cli_change.h"

enum { OPTION_EVERY = CLI_LONG };

/* An older node would only say that it does not know the field. */
static bool is_on_older_node(struct cli *cli, const char *name)
{
    json_t *vm = cli_vm_listed(cli, name);
    bool older = vm != NULL && !cli_host_has(cli, vm, PPN_FEATURE_APPS);
    json_decref(vm);
    return older;
}

static int set_schedule(struct cli *cli, const char *vm, const char *every)
{
    bool nightly = strcmp(every, "night") == 0;
    if (!nightly && strcmp(every, "never") != 0)
        return cli_usage(cli, "--every: write night or never");
    if (is_on_older_node(cli, vm)) {
        struct api_client_failure old = {0};
        (void)ppn_fail(&old.failure, PPN_ERROR_UNSUPPORTED,
                       "the machine of %.64s runs an older version of PPN, which cannot update "
                       "guests. Upgrade it: see /usr/share/doc/ppn/manual/upgrade.md",
                       vm);
        return cli_failed(cli, &old);
    }
    int code = cli_change_vm(cli, vm, json_pack("{s:s}", "update", nightly ? "nightly" : "off"));
    if (code == CLI_OK && !cli->json)
        (void)printf(nightly ? "%s is updated each night, an hour after the time of the backups.\n"
                             : "%s is updated only on request.\n",
                     vm);
    return code;
}

static int run_update(struct cli *cli, int argc, char **argv)
{
    static const struct option options[] = {{"every", required_argument, NULL, OPTION_EVERY},
                                            CLI_TASK_OPTIONS};
    struct cli_task task = {0};
    const char *every = NULL;
    while (cli_task_getopt(cli, &task, argc, argv, "h", options) == OPTION_EVERY)
        every = optarg;
    if (!cli_arguments(cli, argc, 1, 1))
        return cli->exit;
    if (every != NULL)
        return cli_finish(set_schedule(cli, argv[optind], every));
    return cli_finish(cli_task_run_on(cli, &task, argv[optind], "update", NULL, NULL));
}

const struct cli_command cli_update = {
    .name = "update",
    .synopsis = "VM [--every night|never] [--detach]",
    .summary = "Updates an app or a Debian VM, and reverts it if that fails",
    .options = "  --every WHEN     set its schedule instead: night or never\n" CLI_DETACH_HELP,
    .run = run_update,
    .group = CLI_GROUP_VMS,
    .examples = "ppn update files\nppn update web --every night\n",
    .complete = "/v1/vms"};
