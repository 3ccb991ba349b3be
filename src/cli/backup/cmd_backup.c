// SPDX-License-Identifier: ISC

#include "cli/backup/cli_repository.h"
#include "cli/backup/cli_schedule.h"
#include "cli/common/cli_print.h"
#include "cli/common/cli_task.h"

/* Checks the VM first, so that a mistyped name creates no repository. */
static int check_vm(struct cli *cli, const char *text)
{
    struct ppn_failure failure;
    int code = CLI_OK;
    json_t *answer = cli_call(cli, API_GET, "/v1/vms", NULL, NULL, &code);
    const json_t *vms = json_object_get(answer, "vms");
    bool found = false;
    for (size_t i = 0; i < json_array_size(vms); i++)
        found = found || ppn_json_is(json_array_get(vms, i), "name", text) ||
                ppn_json_is(json_array_get(vms, i), "id", text);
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
    code = cli_task_run(cli, task, "/v1/backups",
                        json_pack("{s:s, s:s, s:O*}", "vm", vm, "place", location, "accept_damage",
                                  json_object_get(cli->body, "accept_damage")),
                        NULL);
    if (code == CLI_OK && !task->detach)
        cli_schedule_offer(cli, location);
    return code;
}

static struct cli_repository repo = {.create = true};
static struct cli_task task;
static struct cli_schedule schedule;

static int run(struct cli *cli)
{
    repo.yes = task.yes;
    if (!cli_arguments(cli, !cli_schedule_given(&schedule), 1))
        return cli->exit;
    if (cli_schedule_given(&schedule) && json_object_get(cli->body, "accept_damage") != NULL)
        return cli_usage(cli, "--accept-damage applies to a single backup, not to the schedule");
    if (cli_schedule_given(&schedule))
        return cli_finish(cli_schedule_run(cli, &schedule, cli->args[0], &repo));
    return back_up(cli, &task, &repo, cli->args[0]);
}

static const struct cli_option options[] = {
    {"--to DESTINATION",
     "the backup destination: /media/usb/ppn, NODE:/PATH, smb://HOST/SHARE, sftp:USER@HOST:PATH or "
     "s3:https://HOST/BUCKET (default: the scheduled or only destination)",
     .text = &repo.text},
    {"--system-disk", "allow a new destination on a machine's system disk",
     .flag = &repo.system_disk},
    CLI_NEW_KEYS_OPTION(&repo),
    {"--accept-damage",
     "continue even if some data is unreadable and cannot be repaired; that data is left out",
     .key = "accept_damage", .json = "true"},
    {"--every day",
     "schedule backups of all VMs at this interval: hour, day, week, 6h, 2d and so on; do not name "
     "a VM",
     .text = &schedule.every, .complete = "hour day week"},
    {"--at 03:00", "time of day for scheduled backups", .text = &schedule.at},
    {"--keep 7d,4w,12m",
     "how many hourly (h), daily (d), weekly (w), monthly (m) and yearly (y) backups to keep, or "
     "all",
     .text = &schedule.keep},
    {"--prove-every week", "how often to test each VM's backup by booting it, or never",
     .text = &schedule.test_every},
    {"--or DESTINATION",
     "rotate with this second disk, using whichever disk is connected; none turns this off",
     .text = &schedule.other_repo},
    {"--also DESTINATION",
     "also send every scheduled backup to this second destination; none turns this off",
     .text = &schedule.second_repo},
    {"--off", "turn off the schedule, or exclude the named VM from it", .flag = &schedule.off},
    {"--on", "include the named VM in the schedule again", .flag = &schedule.on},
    CLI_CA_OPTION(&repo),
    CLI_PASSWORD_OPTION(&repo),
    CLI_TASK_OPTIONS(&task),
    {0}};

CLI_COMMAND(cli_backup, "backup", "VM|--every day [--to DESTINATION] [OPTION...]",
            "Makes or schedules encrypted backups to a USB disk, a NAS or S3", .run = run,
            .options = options, .arguments = {0, 1, "/v1/vms"},
            .examples = "ppn backup web --to /media/usb/ppn\n"
                        "ppn backup web --to sftp:anna@nas:backups\n"
                        "ppn backup --to /media/usb/ppn --every day --keep 7d,4w,12m\n");
