// SPDX-License-Identifier: ISC
#include "cli/common/cli_print.h"
#include "cli/common/cli_task.h"
#include "cli/vm/move_plan.h"

struct wish {
    struct cli_task task;
    const char *node; /* NULL: placement chooses */
    bool dry_run, restart;
};

static int begin(struct cli *cli, const struct wish *wish, const char *target, const json_t *plan)
{
    bool restarts = cli_plan_is(plan, "restart");
    cli_plan_print(stderr, plan);
    int code = cli_confirm(cli, wish->task.yes || wish->restart || !restarts,
                           "Move %s, and restart it once?", cli_text(plan, "vm"));
    if (code == CLI_OK)
        code =
            cli_confirm(cli, wish->task.yes || wish->node != NULL || !cli_flag(plan, "to_rented"),
                        "Move %s to a rented machine?", cli_text(plan, "vm"));
    if (code != CLI_OK)
        return code;
    /* The VM goes where the plan said, and is restarted only if the plan said so. */
    json_t *body = json_pack("{ss sb sb}", "node", cli_text(plan, "to"), "restart", wish->restart,
                             "allow_restart", restarts);
    return cli_task_run(cli, &wish->task, target, body, NULL);
}

static int run(struct cli *cli, int argc, char **argv)
{
    enum { DRY_RUN = CLI_LONG, RESTART };
    static const struct option options[] = {{"dry-run", no_argument, NULL, DRY_RUN},
                                            {"restart", no_argument, NULL, RESTART},
                                            CLI_TASK_OPTIONS};
    struct wish wish = {0};
    char target[API_TARGET_MAX];
    int code = CLI_OK;
    for (int option; (option = cli_task_getopt(cli, &wish.task, argc, argv, "h", options)) != -1;) {
        wish.dry_run |= option == DRY_RUN;
        wish.restart |= option == RESTART;
    }
    if (!cli_arguments(cli, argc, 1, 2))
        return cli->exit;
    wish.node = optind + 1 < argc ? argv[optind + 1] : NULL;
    json_t *body =
        json_pack("{sb sb ss*}", "dry_run", true, "restart", wish.restart, "node", wish.node);
    if (body == NULL || (wish.node != NULL && wish.node[0] == '\0') ||
        !cli_target(target, sizeof(target), "vms", argv[optind], "/move")) {
        json_decref(body);
        return cli_usage(cli, "give the name of a VM, and perhaps that of a node");
    }
    json_t *answer = cli_call(cli, API_POST, target, body, NULL, &code);
    const json_t *plan = json_object_get(answer, "plan");
    if (answer == NULL)
        return code;
    if (!wish.dry_run)
        code = begin(cli, &wish, target, plan);
    else if (cli->json)
        cli_print_json(json_incref(answer));
    else
        cli_plan_print(stdout, plan);
    json_decref(answer);
    return cli_finish(code);
}

const struct cli_command cli_move = {
    .name = "move",
    .synopsis = "VM [NODE] [--dry-run] [--restart] [--yes] [--detach]",
    .summary = "Moves a VM to another machine, live if the CPUs allow it",
    .options = "  NODE             where it goes; without it, the best node that fits\n"
               "  --dry-run        only say where it would go, how, and how much is sent\n"
               "  --restart        do not move it live: copy it while it runs, then restart it "
               "once\n" CLI_YES_HELP CLI_DETACH_HELP,
    .run = run,
    .group = CLI_GROUP_VMS,
    .examples = "ppn move web attic\nppn move web --dry-run\n",
    .complete = "/v1/vms|/v1/nodes"};
