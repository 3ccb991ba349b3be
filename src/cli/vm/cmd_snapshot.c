// SPDX-License-Identifier: ISC
/* ppn snapshot, ppn snapshots and ppn revert. */

#include <stdlib.h>
#include <string.h>

#include "base/name.h"
#include "cli/common/cli_print.h"
#include "cli/common/cli_task.h"

enum { TARGET_MAX = 512, OPTION_GRACE = CLI_LONG };

static bool name_fits(struct cli *cli, const char *name)
{
    if (ppn_name_valid(name))
        return true;
    cli->exit = cli_usage(cli, "a snapshot's name is 1 to 63 of a-z, 0-9 and '-', and neither "
                               "begins nor ends with '-'");
    return false;
}

static int run_on_snapshot(struct cli *cli, const struct cli_task *task, char **vm_and_name,
                           const char *verb, json_t *body)
{
    char action[TARGET_MAX];
    (void)snprintf(action, sizeof(action), "snapshots/%s/%s", vm_and_name[1], verb);
    return cli_task_run_on(cli, task, vm_and_name[0], action, body, NULL);
}

static int run_snapshot(struct cli *cli, int argc, char **argv)
{
    static const struct option options[] = {CLI_TASK_OPTIONS};
    struct cli_task task = {0};
    while (cli_task_getopt(cli, &task, argc, argv, "h", options) != -1)
        continue;
    int count = optind < argc && strcmp(argv[optind], "rm") == 0 ? 3 : 2;
    if (!cli_arguments(cli, argc, count, count) || !name_fits(cli, argv[argc - 1]))
        return cli->exit;
    char **words = argv + argc - 2;
    if (count == 2)
        return cli_task_run_on(cli, &task, words[0], "snapshots",
                               json_pack("{s:s}", "name", words[1]), NULL);
    int code =
        cli_confirm(cli, task.yes, "Remove the snapshot %s of %s for good?", words[1], words[0]);
    return code != CLI_OK ? code : run_on_snapshot(cli, &task, words, "remove", NULL);
}

const struct cli_command cli_snapshot = {
    .name = "snapshot",
    .synopsis = "[rm] VM NAME",
    .summary = "Keeps the present state of a VM's disk, or removes such a snapshot",
    .options = CLI_YES_HELP CLI_DETACH_HELP,
    .run = run_snapshot,
    .group = CLI_GROUP_VMS,
    .examples = "ppn snapshot web before-upgrade\nppn snapshot rm web before-upgrade\n",
    .complete = "/v1/vms"};

static int run_revert(struct cli *cli, int argc, char **argv)
{
    static const struct option options[] = {{"grace", required_argument, NULL, OPTION_GRACE},
                                            CLI_TASK_OPTIONS};
    struct cli_task task = {0};
    uint32_t seconds = 0;
    while (cli_task_getopt(cli, &task, argc, argv, "h", options) != -1)
        if (!cli_parse_seconds(optarg, &seconds) || seconds == 0)
            return cli_usage(cli, "--grace takes a time such as 10s or 5m");
    if (!cli_arguments(cli, argc, 2, 2) || !name_fits(cli, argv[argc - 1]))
        return cli->exit;
    return run_on_snapshot(cli, &task, argv + optind, "revert",
                           json_pack("{s:I}", "grace_seconds", (json_int_t)seconds));
}

const struct cli_command cli_revert = {
    .name = "revert",
    .synopsis = "VM NAME [--grace TIME]",
    .summary = "Takes a VM back to a snapshot; its present state becomes one",
    .options = "  --grace TIME     force it off after this time (default 60s; Windows "
               "15m)\n" CLI_DETACH_HELP,
    .run = run_revert,
    .group = CLI_GROUP_VMS,
    .examples = "ppn revert web before-upgrade\n",
    .complete = "/v1/vms"};

static void print_list(const struct cli *cli, const json_t *snapshots)
{
    static const char *const heads[] = {"NAME", ">AGE", "GUEST", ">DISK", "COPIED"};
    struct cli_table table;
    cli_table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));
    for (size_t i = 0; i < json_array_size(snapshots); i++) {
        const json_t *snapshot = json_array_get(snapshots, i);
        int64_t bytes = cli_number(json_object_get(snapshot, "vm"), "disk_bytes", 0);
        char age[CLI_TEXT_MAX], size[CLI_TEXT_MAX] = "";
        cli_age_text(cli_now_ms() - cli_number(snapshot, "created_unix_ms", 0), age);
        if (bytes > 0)
            cli_size_text((uint64_t)bytes, size);
        cli_cell(&table, CLI_BOLD, "%s", cli_text(snapshot, "name"));
        cli_cell(&table, CLI_PLAIN, "%s", age);
        cli_cell(&table, CLI_PLAIN, "%s", cli_text(snapshot, "guest"));
        cli_cell(&table, CLI_PLAIN, "%s", size);
        cli_cell(&table, CLI_PLAIN, "%s",
                 json_is_true(json_object_get(snapshot, "copied")) ? "yes" : "no");
    }
    cli_table_print(cli, &table, stdout);
}

static int run_snapshots(struct cli *cli, int argc, char **argv)
{
    static const struct option options[] = {CLI_COMMON_OPTIONS};
    char target[TARGET_MAX];
    json_t *answer = NULL;
    while (cli_getopt(cli, argc, argv, "h", options) != -1)
        continue;
    if (!cli_arguments(cli, argc, 1, 1))
        return cli->exit;
    if (!cli_target(target, sizeof(target), "vms", argv[optind], "/snapshots"))
        return cli_usage(cli, "the VM's name is too long");
    int code = cli_simple(cli, API_GET, target, NULL, &answer);
    const json_t *snapshots = json_object_get(answer, "snapshots");
    if (code == CLI_OK && !cli->json && json_array_size(snapshots) > 0)
        print_list(cli, snapshots);
    else if (code == CLI_OK && !cli->json)
        (void)fputs("It has no snapshots. Take one: ppn snapshot VM NAME\n", stderr);
    json_decref(answer);
    return cli_finish(code);
}

const struct cli_command cli_snapshots = {.name = "snapshots",
                                          .synopsis = "VM",
                                          .summary = "Lists the snapshots of a VM",
                                          .options = "",
                                          .run = run_snapshots,
                                          .group = CLI_GROUP_VMS,
                                          .examples = "ppn snapshots web\n",
                                          .complete = "/v1/vms"};
