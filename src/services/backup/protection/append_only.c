// SPDX-License-Identifier: ISC
#include "services/backup/protection/append_only.h"

#include <stdio.h>

#include "lib/base/log.h"
#include "lib/base/step.h"
#include "node/pool/shared_settings.h"
#include "node/tasks/tasks.h"
#include "services/backup/destination/verify_state.h"
#include "services/backup/protection/protection.h"
#include "services/backup/state/flow.h"

#define PREFIX "backup-refusal/" /* followed by the destination's key */

enum { NAME_TEXT = sizeof(PREFIX) - 1 + RESTIC_REPOSITORY_KEY_TEXT };

static const char *name_of(const struct restic_repository *repo, char name[static NAME_TEXT])
{
    char key[RESTIC_REPOSITORY_KEY_TEXT];

    restic_repository_key(repo->location.text, key);
    (void)snprintf(name, NAME_TEXT, PREFIX "%s", key);
    return name;
}

static bool has(const struct node_backups *backups, const struct restic_repository *repo,
                const char *flag)
{
    char name[NAME_TEXT];
    return json_is_true(
        json_object_get(node_shared_get(backups->shared, name_of(repo, name)), flag));
}

static void store(const struct node_backups *backups, const struct restic_repository *repo,
                  bool refused, bool told)
{
    json_auto_t *value = json_pack("{s:b, s:b}", "refused", refused, "told", told);
    struct ppn_failure failure;
    char name[NAME_TEXT];

    if (node_shared_set(backups->shared, name_of(repo, name), value, NODE_SHARED_PRIVATE, NULL,
                        NULL, &failure) != PPN_OK)
        ppn_log(PPN_LOG_WARN, "backup-refusal", "cause=\"%s\"", failure.text);
}

bool node_is_append_only(const struct node_backups *backups, const struct restic_repository *repo)
{
    return repo->location.kind == RESTIC_S3 &&
           (has(backups, repo, "refused") || !node_destination_may_delete(backups, repo));
}

const char *node_latest_backup(const struct node_backups *backups, const char *key,
                               const struct ppn_request_id *vm)
{
    return backups->verifier != NULL
               ? node_report_find(backups->verifier->report, vm, REPORT_MADE, key)->snapshot
               : "";
}

void node_append_only_after_backup(const struct node_backups *backups,
                                   const struct restic_repository *repo, struct node_task *task,
                                   bool refused)
{
    if (repo->location.kind != RESTIC_S3 ||
        (refused == has(backups, repo, "refused") && refused == has(backups, repo, "told")))
        return;

    store(backups, repo, refused, refused);
    if (refused)
        node_task_advise(task, PPN_NEXT(EXPIRE_BACKUPS),
                         "This key may not delete, so PPN cannot expire backups in this "
                         "destination. To do that with a stronger key, use {next}");
}

bool node_append_only_refused(const struct node_backups *backups,
                              const struct restic_repository *repo,
                              const struct ppn_failure *failure)
{
    if (failure == NULL || failure->code != PPN_ERROR_READ_ONLY || repo->location.kind != RESTIC_S3)
        return false;

    store(backups, repo, true, has(backups, repo, "told"));
    return true;
}

enum ppn_error node_stronger_key_apply(const struct node_backups *backups,
                                       const struct backup_stronger_key *key,
                                       struct restic_repository *repo, struct ppn_failure *failure)
{
    if (repo->location.kind != RESTIC_S3)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "a stronger key can be used only with an S3 destination");
    if (key->id[0] == '\0' || key->secret[0] == '\0')
        return ppn_fail(failure, PPN_ERROR_INVALID, "the stronger key needs an ID and a secret");
    if (strcmp(key->id, repo->s3_key_id) == 0 && node_is_append_only(backups, repo))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "this is the pool's own key, which may not delete. Use a key that may "
                        "read, write and delete in the bucket");

    memcpy(repo->s3_key_id, key->id, sizeof(key->id));
    memcpy(repo->s3_secret, key->secret, sizeof(key->secret));
    return PPN_OK;
}
