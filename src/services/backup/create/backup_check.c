// SPDX-License-Identifier: ISC
#include "services/backup/create/backup_check.h"

#include <stdio.h>

#include "lib/base/step.h"
#include "services/backup/create/backup_task.h"
#include "services/backup/destination/verify_record.h"
#include "services/backup/protection/append_only.h"
#include "services/backup/state/flow.h"
#include "services/backup/state/suspicion.h"

/* After a repair, the whole disk is read again to replace the lost data. Otherwise restic would
 * keep reusing the damaged parent. */
static void replace_damaged(struct node_backup *backup)
{
    const char *obstacle = node_verify_status(backup->backups, backup->key).obstacle;
    struct ppn_failure failure;

    if (obstacle[0] == '\0' && !backup->replaces) {
        backup->replaces = true;
        node_task_note(backup->task, "The destination has lost data, so the whole disk is read.");
        node_task_go(backup->task, FIND_PARENT);
        return;
    }

    bool needs_key = node_is_append_only(backup->backups, &backup->repo);
    (void)ppn_fail_with(&failure, PPN_ERROR_CORRUPT,
                        needs_key ? PPN_NEXT(REPAIR_BACKUPS) : PPN_NEXT(VERIFY_BACKUPS),
                        "it depends on damaged data in %.80s. Back up to a new destination, or "
                        "repair this one with {next}",
                        backup->repo.location.text);
    node_backup_fail(backup, &failure);
}

static void on_surveyed(void *context, const struct node_restic_result *result,
                        const struct ppn_failure *failure)
{
    struct node_backup *backup = context;
    char id[RESTIC_SHORT_ID + 1];

    backup->job = NULL;
    (void)snprintf(id, sizeof(id), "%.*s", RESTIC_SHORT_ID, backup->made.id);
    if (failure != NULL)
        node_backup_fail(backup, failure);
    else if (node_is_suspect(backup->backups, backup->key))
        node_task_repeat(backup->task, ppn_ms(0));
    else if (json_object_get(json_object_get(result->answer, "damaged"), id) != NULL)
        replace_damaged(backup);
    else
        node_backup_succeed(backup);
}

static void await_verification(struct node_backup *backup)
{
    struct ppn_failure failure;

    if (node_suspicion_await(backup->backups, backup->key) &&
        !node_task_waited(backup->task, ppn_seconds(BACKUP_SUSPICION_WAIT_S))) {
        node_task_repeat(backup->task, ppn_ms(POLL_MS));
        return;
    }

    (void)ppn_fail_with(&failure, PPN_ERROR_CORRUPT, PPN_NEXT(VERIFY_BACKUPS),
                        "it was stored, but all backups in %.80s are suspect until the damage "
                        "there has been checked with {next}",
                        backup->repo.location.text);
    node_backup_fail(backup, &failure);
}

void node_backup_check(void *work)
{
    struct node_backup *backup = work;
    struct node_backups *backups = backup->backups;
    struct node_restic_request request = {
        .repo = &backup->repo, .context = backup, .done = on_surveyed};

    if (node_is_suspect(backups, backup->key)) {
        await_verification(backup);
    } else if (!node_verify_has_loss(backups, backup->key)) {
        node_backup_succeed(backup);
    } else {
        backup->job = node_restic_order(backups->restics, &request,
                                        node_verify_survey_order(backups, backup->key));
        if (backup->job == NULL)
            node_backup_fail(backup, &PPN_FAILURE(PPN_ERROR_NO_MEMORY, "out of memory"));
    }
}
