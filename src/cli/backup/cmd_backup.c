// SPDX-License-Identifier: ISC
#include <string.h>

#include "cli/backup/cli_repository.h"
#include "cli/backup/cli_schedule.h"
#include "cli/common/cli_print.h"
#include "cli/common/cli_task.h"

enum { TO = CLI_LONG, SYSTEM_DISK, NEW_KEYS, CA, PASSWORD_FILE };

static const struct option options[] = {{"to", required_argument, NULL, TO},
                                        {"system-disk", no_argument, NULL, SYSTEM_DISK},
                                        {"new-keys", no_argument, NULL, NEW_KEYS},
                                        {"ca", required_argument, NULL, CA},
                                        {"password-file", required_argument, NULL, PASSWORD_FILE},
                                        CLI_SCHEDULE_OPTIONS,
                                        CLI_TASK_OPTIONS};

/* Checks the VM first, so that a mistyped name creates no repository. */
static int check_vm(struct cli *cli, const char *text)
{
    struct ppn_failure failure;
    int code = CLI_OK;
    json_t *answer = cli_call(cli, API_GET, "/v1/vms", NULL, NULL, &code);
    const json_t *vms = json_object_get(answer, "vms");
    bool found = false;
    for (size_t i = 0; i < json_array_size(vms); i++)
        found = found || strcmp(cli_text(json_array_get(vms, i), "name"), text) == 0 ||
                strcmp(cli_text(json_array_get(vms, i), "id"), text) == 0;
    json_decref(answer);
    if (code != CLI_OK || found)
        return code;
    (void)ppn_fail(&failure, PPN_ERROR_NOT_FOUND, "there is no VM %.64s; see ppn ls", text);
    return cli_admin_failed(cli, failure.code, &failure);
}

static int back_up(struct cli *cli, const struct cli_task *task, const struct cli_repository *repo,
                   const char *vm)
{
    char location[RESTIC_LOCATION_MAX + 1];
    int code = check_vm(cli, vm);
    if (code == CLI_OK)
        code = cli_repository_resolve(cli, repo, location);
    if (code != CLI_OK)
        return code;
    return cli_task_run(cli, task, "/v1/backups",
                        json_pack("{s:s, s:s}", "vm", vm, "place", location), NULL);
}

static int run(struct cli *cli, int argc, char **argv)
{
    struct cli_repository repo = {.create = true};
    struct cli_task task = {0};
    struct cli_schedule schedule = {0};
    for (int option; (option = cli_task_getopt(cli, &task, argc, argv, "h", options)) != -1;) {
        if (option == TO)
            repo.text = optarg;
        else if (option == SYSTEM_DISK)
            repo.system_disk = true;
        else if (option == NEW_KEYS)
            repo.new_keys = true;
        else if (option == CA)
            repo.ca = optarg;
        else if (option == PASSWORD_FILE)
            repo.password_file = optarg;
        else
            cli_schedule_take(&schedule, option);
    }
    repo.yes = task.yes;
    if (!cli_arguments(cli, argc, !cli_schedule_given(&schedule), 1))
        return cli->exit;
    if (cli_schedule_given(&schedule))
        return cli_finish(cli_schedule_run(cli, &schedule, argv[optind], &repo));
    return back_up(cli, &task, &repo, argv[optind]);
}

const struct cli_command cli_backup = {
    .name = "backup",
    .synopsis = "VM|--every day [--to PLACE] [OPTION...]",
    .summary = "Backs a VM up while it runs, encrypted: to a USB disk, a NAS or S3",
    .options =
        "  --to PLACE       /media/usb/ppn, NODE:/PATH, smb://HOST/SHARE, sftp:USER@HOST:PATH or\n"
        "                   s3:https://HOST/BUCKET; without it, the schedule's or the only one\n"
        "  --system-disk    allow a new folder on a machine's own disk\n"
        "  --new-keys       a server's keys, or the password of a share, have "
        "changed\n" CLI_SCHEDULE_HELP CLI_REPOSITORY_PASSWORD_HELP CLI_YES_HELP CLI_DETACH_HELP,
    .run = run,
    .group = CLI_GROUP_VMS,
    .examples = "ppn backup web --to /media/usb/ppn\nppn backup web --to sftp:anna@nas:backups\n"
                "ppn backup --to /media/usb/ppn --every day --keep 7d,4w,12m\n",
    .complete = "/v1/vms"};
