// SPDX-License-Identifier: ISC
#include "services/backup/create/backup_task.h"

#include <inttypes.h>

#include "lib/base/step.h"
#include "services/backup/create/backup_outcome.h"
#include "services/backup/protection/escrow.h"
#include "services/backup/protection/protection.h"
#include "services/backup/state/flow.h"

const char *node_backup_location(const struct node_task *task)
{
    const char *text = json_string_value(json_object_get(node_task_state(task), "place"));
    return text != NULL ? text : "?";
}

static void end(struct node_backup *backup, const struct ppn_failure *failure,
                const struct ppn_failure *cause, json_t *result)
{
    struct node_backups *backups = backup->backups;
    struct node_task *task = backup->task;
    struct restic_snapshot made = backup->made;
    char repo[RESTIC_LOCATION_MAX + 1];
    struct node_backup_outcome outcome = {
        *node_task_id(task), made.vm, repo, failure == NULL ? made.id : NULL,
        made.unix_ms,        failure, cause};

    (void)ppn_text_copy(repo, sizeof(repo), node_backup_location(task));
    node_task_end(task, failure, result);

    if (failure == NULL) {
        node_escrow_reachable(backups->escrow, repo);
        node_protection_written(backups, repo);
    }
    if (backups->ended != NULL)
        backups->ended(backups->ended_context, &outcome);
}

void node_backup_fail(void *work, const struct ppn_failure *cause)
{
    struct node_backup *backup = work;
    const char *name = node_task_subject(backup->task);
    struct ppn_failure failure;

    if (cause->code == PPN_ERROR_CANCELLED)
        (void)ppn_fail(&failure, cause->code, "the backup of %s was cancelled", name);
    else
        (void)ppn_fail_with(&failure, cause->code, cause->advice, "the backup of %s failed: %s",
                            name, cause->text);

    struct ppn_failure copy = *cause; /* ending the task may free the owner of `cause` */
    end(backup, &failure, &copy, NULL);
}

void node_backup_succeed(struct node_backup *backup)
{
    const struct restic_snapshot *made = &backup->made;
    const char *repo = backup->repo.location.text;

    end(backup, NULL, NULL,
        json_pack("{s:o, s:{s:s, s:s, s:I, s:I, s:I}}", "message",
                  json_sprintf("%s is backed up to %s: %" PRIu64 " of %" PRIu64 " MiB were new.",
                               made->name, repo, backup->new_bytes >> 20, made->data_bytes >> 20),
                  "backup", "id", made->id, "place", repo, "time_unix_ms",
                  (json_int_t)made->unix_ms, "data_bytes", (json_int_t)made->data_bytes,
                  "new_bytes", (json_int_t)backup->new_bytes));
}
