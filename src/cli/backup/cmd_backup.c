// SPDX-License-Identifier: ISC
#include "cli/backup/cli_place.h"
#include "cli/common/cli_task.h"

enum { TO = CLI_LONG, SYSTEM_DISK, NEW_KEYS, PASSWORD_FILE };

static const struct option options[] = {{"to", required_argument, NULL, TO},
                                        {"system-disk", no_argument, NULL, SYSTEM_DISK},
                                        {"new-keys", no_argument, NULL, NEW_KEYS},
                                        {"password-file", required_argument, NULL, PASSWORD_FILE},
                                        CLI_TASK_OPTIONS};

static int back_up(struct cli *cli, const struct cli_task *task, const struct cli_place *place,
                   const char *vm)
{
    char location[RESTIC_LOCATION_MAX + 1], target[512];
    int code = CLI_OK;
    /* A mistyped name should make no repository. */
    if (!cli_target(target, sizeof(target), "vms", vm, ""))
        return cli_usage(cli, "that is no name of a VM; see ppn ls");
    json_decref(cli_call(cli, API_GET, target, NULL, NULL, &code));
    if (code == CLI_OK)
        code = cli_place_resolve(cli, place, location);
    if (code != CLI_OK)
        return code;
    return cli_task_run(cli, task, "/v1/backups",
                        json_pack("{s:s, s:s}", "vm", vm, "place", location), NULL);
}

static int run(struct cli *cli, int argc, char **argv)
{
    struct cli_place place = {.create = true};
    struct cli_task task = {0};
    for (int option; (option = cli_task_getopt(cli, &task, argc, argv, "", options)) != -1;) {
        if (option == TO)
            place.text = optarg;
        else if (option == SYSTEM_DISK)
            place.system_disk = true;
        else if (option == NEW_KEYS)
            place.new_keys = true;
        else if (option == PASSWORD_FILE)
            place.password_file = optarg;
    }
    place.yes = task.yes;
    if (!cli_arguments(cli, argc, 1, 1))
        return cli->exit;
    return back_up(cli, &task, &place, argv[optind]);
}

const struct cli_command cli_backup = {
    .name = "backup",
    .synopsis = "VM [--to PLACE] [OPTION...]",
    .summary = "Backs a VM up while it runs, encrypted: to a USB disk, SFTP or S3",
    .options =
        "  --to PLACE       /media/usb/ppn, NODE:/PATH, sftp:USER@HOST:PATH or\n"
        "                   s3:https://HOST/BUCKET; not needed if the pool has one place\n"
        "  --system-disk    allow a new folder on a machine's own disk\n"
        "  --new-keys       the keys of an S3 or SFTP server have changed\n" CLI_PLACE_PASSWORD_HELP
            CLI_YES_HELP CLI_DETACH_HELP,
    .run = run,
    .group = CLI_GROUP_VMS,
    .examples = "ppn backup web --to /media/usb/ppn\nppn backup web --to sftp:anna@nas:backups\n",
    .complete = "/v1/vms"};
