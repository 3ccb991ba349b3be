// SPDX-License-Identifier: ISC
#include "cli/vm/cli_fields.h"
#include "cli/vm/clone_link.h"

static struct cli_task task;

static int run(struct cli *cli)
{
    json_auto_t *finished = NULL;
    if (json_object_get(cli->body, "name") != NULL ||
        json_object_set_new(cli->body, "name", json_string(cli->args[1])) != 0)
        return cli_usage(cli, "give the name of the VM, and then that of its clone");
    int code =
        cli_task_run_on(cli, &task, cli->args[0], "clone", json_incref(cli->body), &finished);
    clone_wait_listed(cli, finished);
    return code;
}

static const struct cli_option options[] = {
    {"--snapshot NAME", "clone this snapshot instead of the current state", .key = "snapshot",
     .error = "--snapshot: that is not a valid name"},
    {"--accept-damage",
     "continue even if some data is unreadable and cannot be repaired; that data is left out",
     .key = "accept_damage", .json = "true"},
    {"--allow-rented", "allow the new VM on a rented machine, where the provider can read it",
     .key = "allow_rented", .json = "true"},
    {.include = cli_clone_options},
    CLI_DETACH_OPTIONS(&task),
    {0}};

CLI_COMMAND(cli_clone, "clone", "VM NEW [--snapshot NAME] [--stopped] [OPTION...]",
            "Copies a running or stopped VM to a new VM with its own identity", .run = run,
            .options = options, .arguments = {2, 2, "/v1/vms"},
            .examples = "ppn clone web web-test\nppn clone web web-old --snapshot before-update\n");
