// SPDX-License-Identifier: ISC
#include "cli/vm/clone_link.h"

static int run(struct cli *cli, int argc, char **argv)
{
    struct cli_task task = {0};
    json_t *body = json_object(), *finished = NULL;
    if (!clone_read_options(cli, &task, argc, argv, body, NULL)) {
        json_decref(body);
        return cli->exit;
    }
    if (json_object_get(body, "name") != NULL ||
        json_object_set_new(body, "name", json_string(argv[optind + 1])) != 0) {
        json_decref(body);
        return cli_usage(cli, "give the name of the VM, and then that of its clone");
    }
    int code = cli_task_run_on(cli, &task, argv[optind], "clone", body, &finished);
    clone_wait_listed(cli, finished);
    json_decref(finished);
    return code;
}

const struct cli_command cli_clone = {
    .name = "clone",
    .synopsis = "VM NEW [--snapshot NAME] [--stopped] [OPTION...]",
    .summary = "Copies a VM, also while it runs; the copy has an address and keys of its own",
    .options = "  --snapshot NAME  copy this snapshot, not the present state\n" CLONE_OPTIONS_HELP
        CLI_DETACH_HELP,
    .run = run,
    .group = CLI_GROUP_VMS,
    .examples = "ppn clone web web-test\nppn clone web web-old --snapshot before-update\n",
    .complete = "/v1/vms"};
