// SPDX-License-Identifier: ISC
/* DELETE /v1/backup-places/KEY/loss. */

#include <sodium.h>

#include "node/api/action.h"
#include "services/backup/destination/repository.h"
#include "services/backup/state/loss_record.h"

static void run_dismiss(const struct node_call *call)
{
    struct node_backups *backups = call->flows->backups;
    const char *destination = api_request_segment(call->request, 0);
    struct restic_repository repo;
    struct ppn_failure failure;

    /* Without a watch the request lives until it is answered. */
    api_request_watch(call->request, &(struct api_watch){.context = NULL});
    if (node_repository_find(backups, destination, &repo, &failure) != PPN_OK ||
        node_loss_dismiss(backups, &repo, node_serve_stored, call->request, &failure) != PPN_OK)
        api_reply_failure(call->request, &failure);
    sodium_memzero(&repo, sizeof(repo));
}

const struct node_action node_action_backup_loss_dismiss = {.no_vm = true, .run = run_dismiss};
