// SPDX-License-Identifier: ISC

#include "cli/common/cli_print.h"
#include "cli/common/cli_task.h"

enum { TARGET_MAX = 512, OPTION_GRACE = CLI_LONG };

/* The node checks first, so that the user is not asked to confirm what would then be refused. */
static int ask(struct cli *cli, const char *vm)
{
    char target[TARGET_MAX];
    int code = CLI_OK;
    if (!cli_target(target, sizeof(target), "vms", vm, "/encrypt"))
        return cli_usage(cli, "the VM's name is too long");
    json_t *plan = cli_call(cli, API_GET, target, NULL, NULL, &code);
    if (plan == NULL)
        return code;
    bool runs = json_is_true(json_object_get(plan, "runs"));
    char needed[CLI_TEXT_MAX];
    cli_size_text((uint64_t)cli_number(plan, "needed_bytes", 0), needed);
    json_decref(plan);
    return cli_confirm(cli, false,
                       "%s %s while its disk and its snapshots are copied%s. That needs about %s "
                       "of room on its machine for a while. Encrypt it?",
                       vm, runs ? "is shut down" : "cannot be started",
                       runs ? ", and starts again afterwards" : "", needed);
}

static int run_encrypt(struct cli *cli, int argc, char **argv)
{
    static const struct option options[] = {{"grace", required_argument, NULL, OPTION_GRACE},
                                            CLI_TASK_OPTIONS};
    struct cli_task task = {0};
    uint32_t seconds = 0;
    while (cli_task_getopt(cli, &task, argc, argv, "h", options) != -1)
        if (!cli_parse_seconds(optarg, &seconds) || seconds == 0)
            return cli_usage(cli, "--grace takes a time such as 10s or 5m");
    if (!cli_arguments(cli, argc, 1, 1))
        return cli->exit;
    int code = task.yes ? CLI_OK : ask(cli, argv[optind]);
    if (code != CLI_OK)
        return code;
    return cli_task_run_on(cli, &task, argv[optind], "encrypt",
                           json_pack("{s:I}", "grace_seconds", (json_int_t)seconds), NULL);
}

const struct cli_command cli_encrypt = {
    .name = "encrypt",
    .synopsis = "VM [--grace TIME]",
    .summary = "Encrypts a VM that exists, with its snapshots; it is off meanwhile",
    .options =
        "  --grace TIME     force it off after this time (default 60s; Windows 15m)\n" CLI_YES_HELP
            CLI_DETACH_HELP,
    .run = run_encrypt,
    .group = CLI_GROUP_VMS,
    .examples = "ppn encrypt web\n",
    .complete = "/v1/vms"};
