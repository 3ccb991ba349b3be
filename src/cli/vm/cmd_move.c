// SPDX-License-Identifier: ISC
#include "cli/common/cli_print.h"
#include "cli/common/cli_task.h"
#include "cli/vm/move_plan.h"

struct move_options {
    struct cli_task task;
    const char *node; /* if NULL, placement chooses the node */
    bool dry_run, restart, accept_damage;
};

static int begin(struct cli *cli, const struct move_options *move_options, const char *target,
                 const json_t *plan)
{
    bool restarts = cli_plan_is(plan, "restart");
    cli_plan_print(stderr, plan);
    int code = cli_confirm(cli, move_options->task.yes || move_options->restart || !restarts,
                           "Move %s, and restart it once?", cli_text(plan, "vm"));
    if (code == CLI_OK)
        code = cli_confirm(cli,
                           move_options->task.yes || move_options->node != NULL ||
                               !cli_flag(plan, "to_rented"),
                           "Move %s to a rented machine?", cli_text(plan, "vm"));
    if (code == CLI_OK)
        code = cli_confirm(cli, move_options->task.yes || !cli_flag(plan, "loses_usb"),
                           "Move %s away from its USB devices?", cli_text(plan, "vm"));
    if (code != CLI_OK)
        return code;
    /* The VM moves to the node in the plan, and is restarted only if the plan includes a
     * restart. */
    json_t *body =
        json_pack("{ss sb sb sb}", "node", cli_text(plan, "to"), "restart", move_options->restart,
                  "allow_restart", restarts, "allow_usb_loss", cli_flag(plan, "loses_usb"));
    if (move_options->accept_damage)
        (void)json_object_set_new(body, "accept_damage", json_true());
    return cli_task_run(cli, &move_options->task, target, body, NULL);
}

static struct move_options move_options;

static int run(struct cli *cli)
{
    char target[API_TARGET_MAX];
    int code = CLI_OK;
    move_options.node = cli->args[1];
    json_t *body = json_pack("{sb sb ss*}", "dry_run", true, "restart", move_options.restart,
                             "node", move_options.node);
    if (body == NULL || (move_options.node != NULL && move_options.node[0] == '\0') ||
        !cli_target(target, sizeof(target), "vms", cli->args[0], "/move")) {
        json_decref(body);
        return cli_usage(cli,
                         "give the name of a VM, optionally followed by the name of a machine");
    }
    json_auto_t *answer = cli_call(cli, API_POST, target, body, NULL, &code);
    const json_t *plan = json_object_get(answer, "plan");
    if (answer == NULL)
        return code;
    if (!move_options.dry_run)
        code = begin(cli, &move_options, target, plan);
    else if (cli->json)
        cli_print_json(json_incref(answer));
    else
        cli_plan_print(stdout, plan);
    return cli_finish(code);
}

static const struct cli_option options[] = {
    {"NODE", .help = "the machine to move the VM to (default: the most suitable one)"},
    {"--dry-run", "show the destination, method and amount of data without moving the VM",
     .flag = &move_options.dry_run},
    {"--restart",
     "instead of migrating live, copy the disk while the VM runs, then restart the VM on the new "
     "machine",
     .flag = &move_options.restart},
    {"--accept-damage",
     "continue even if some data is unreadable and cannot be repaired; that data is left out",
     .flag = &move_options.accept_damage},
    CLI_TASK_OPTIONS(&move_options.task),
    {0}};

CLI_COMMAND(cli_move, "move", "VM [NODE] [--dry-run] [--restart] [--yes] [--detach]",
            "Moves a VM to another machine, live if the CPUs are compatible", .run = run,
            .options = options, .arguments = {1, 2, "/v1/vms|/v1/nodes"},
            .examples = "ppn move web attic\nppn move web --dry-run\n");
