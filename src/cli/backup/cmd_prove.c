// SPDX-License-Identifier: ISC
#include "cli/backup/cli_repository.h"
#include "cli/common/cli_task.h"

static int run(struct cli *cli, int argc, char **argv)
{
    static const struct option options[] = {{"from", required_argument, NULL, CLI_LONG},
                                            CLI_TASK_OPTIONS};
    char location[RESTIC_LOCATION_MAX + 1] = "";
    struct cli_repository repo = {0};
    struct cli_task task = {0};
    while (cli_task_getopt(cli, &task, argc, argv, "h", options) == CLI_LONG)
        repo.text = optarg;
    if (!cli_arguments(cli, argc, 1, 1))
        return cli->exit;
    int code = repo.text != NULL ? cli_repository_resolve(cli, &repo, location) : CLI_OK;
    if (code != CLI_OK)
        return code;
    json_t *body = json_pack("{s:s, s:s}", "vm", argv[optind], "place", location);
    if (body == NULL)
        return cli_usage(cli, "that is no name of a VM");
    return cli_task_run(cli, &task, "/v1/proofs", body, NULL);
}

const struct cli_command cli_prove = {
    .name = "prove",
    .synopsis = "VM [--from PLACE]",
    .summary = "Boots a VM's newest backup without a network, and throws it away",
    .options = "  --from PLACE     without it, the place of the schedule, or the only "
               "one\n" CLI_DETACH_HELP,
    .run = run,
    .group = CLI_GROUP_VMS,
    .examples = "ppn prove web\n",
    .complete = "/v1/vms"};
