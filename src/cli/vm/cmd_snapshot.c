// SPDX-License-Identifier: ISC
/* ppn snapshot, ppn snapshots and ppn revert. */

#include <stdlib.h>
#include <string.h>

#include "cli/common/cli_print.h"
#include "cli/common/cli_task.h"
#include "lib/base/name.h"

enum { TARGET_MAX = 512 };

static bool name_fits(struct cli *cli, const char *name)
{
    if (ppn_name_valid(name))
        return true;
    cli->exit = cli_usage(cli, "a snapshot's name must have 1 to 63 characters from a-z, 0-9 and "
                               "'-', and cannot begin or end with '-'");
    return false;
}

static int run_on_snapshot(struct cli *cli, const struct cli_task *task, char **vm_and_name,
                           const char *verb, json_t *body)
{
    char action[TARGET_MAX];
    (void)snprintf(action, sizeof(action), "snapshots/%s/%s", vm_and_name[1], verb);
    return cli_task_run_on(cli, task, vm_and_name[0], action, body, NULL);
}

static struct cli_task task;

static int run_snapshots(struct cli *cli);

/* "list" and "ls" are also valid names, so a VM of that name takes precedence. */
static bool asks_for_list(struct cli *cli)
{
    const char *word = cli->args[0];
    if (cli->arg_count != 2 || (strcmp(word, "list") != 0 && strcmp(word, "ls") != 0))
        return false;

    json_auto_t *vm = cli_vm_listed(cli, word);
    return vm == NULL;
}

static int run_snapshot(struct cli *cli)
{
    if (asks_for_list(cli))
        return run_snapshots(cli);

    int count = strcmp(cli->args[0], "rm") == 0 ? 3 : 2;
    if (!cli_arguments(cli, count, count) || !name_fits(cli, cli->args[cli->arg_count - 1]))
        return cli->exit;
    char **words = cli->args + cli->arg_count - 2;
    if (count == 2)
        return cli_task_run_on(cli, &task, words[0], "snapshots",
                               json_pack("{s:s}", "name", words[1]), NULL);
    int code =
        cli_confirm(cli, task.yes, "Remove the snapshot %s of %s permanently?", words[1], words[0]);
    return code != CLI_OK ? code : run_on_snapshot(cli, &task, words, "remove", NULL);
}

static const struct cli_option snapshot_options[] = {CLI_TASK_OPTIONS(&task), {0}};

CLI_COMMAND(cli_snapshot, "snapshot", "[rm] VM NAME | list VM",
            "Creates or removes a snapshot of a VM's disk", .run = run_snapshot,
            .options = snapshot_options, .arguments = {2, 3, "/v1/vms"},
            .examples = "ppn snapshot web before-upgrade\nppn snapshot rm web before-upgrade\n");

static uint32_t seconds;

static int run_revert(struct cli *cli)
{
    if (!name_fits(cli, cli->args[cli->arg_count - 1]))
        return cli->exit;
    return run_on_snapshot(cli, &task, cli->args, "revert",
                           json_pack("{s:I}", "grace_seconds", (json_int_t)seconds));
}

static const struct cli_option revert_options[] = {
    {"--grace TIME",
     "force a VM off if it has not shut down after TIME (default: 60s, or 15m for Windows)",
     CLI_TIME(1, UINT32_MAX), .number = &seconds,
     .error = "--grace needs a time such as 10s or 5m"},
    CLI_DETACH_OPTIONS(&task),
    {0}};

CLI_COMMAND(cli_revert, "revert", "VM NAME [--grace TIME]",
            "Reverts a VM to a snapshot, saving its current state first", .run = run_revert,
            .options = revert_options, .arguments = {2, 2, "/v1/vms"},
            .examples = "ppn revert web before-upgrade\n");

static void print_list(const struct cli *cli, const json_t *snapshots)
{
    static const char *const heads[] = {"NAME", ">AGE", "GUEST", ">DISK", "REPLICATED"};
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
        cli_cell(&table, CLI_PLAIN, "%s", cli_flag(snapshot, "copied") ? "yes" : "no");
    }
    cli_table_print(cli, &table, stdout);
}

static int run_snapshots(struct cli *cli)
{
    char target[TARGET_MAX];
    json_auto_t *answer = NULL;
    if (!cli_target(target, sizeof(target), "vms", cli->args[cli->arg_count - 1], "/snapshots"))
        return cli_usage(cli, "the VM's name is too long");
    int code = cli_simple(cli, API_GET, target, NULL, &answer);
    const json_t *snapshots = json_object_get(answer, "snapshots");
    if (code == CLI_OK && !cli->json && json_array_size(snapshots) > 0)
        print_list(cli, snapshots);
    else if (code == CLI_OK && !cli->json)
        (void)fputs("It has no snapshots. Take one: ppn snapshot VM NAME\n", stderr);
    return cli_finish(code);
}

CLI_COMMAND(cli_snapshots, "snapshots", "VM", "Lists the snapshots of a VM", .run = run_snapshots,
            .arguments = {1, 1, "/v1/vms"}, .examples = "ppn snapshots web\n");
