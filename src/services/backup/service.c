// SPDX-License-Identifier: ISC
/* Opens and closes the parts of the backup service (flow.h). */

#include <stdlib.h>

#include "services/backup/create/backup.h"
#include "services/backup/destination/loss.h"
#include "services/backup/destination/usb_client.h"
#include "services/backup/protection/escrow.h"
#include "services/backup/protection/protection.h"
#include "services/backup/restore/restore_cache.h"
#include "services/backup/secrets/phrase.h"
#include "services/backup/secrets/secrets.h"
#include "services/backup/state/flow.h"

/* A sync of the USB mounts would unmount the disk of a destination that is just being added. */
static json_t *local_destinations(void *context)
{
    const struct node_backups *backups = context;
    return LIST_EMPTY(&backups->changes)
               ? node_repository_paths(backups, &backups->flows->pool->identity.id)
               : NULL;
}

struct node_backups *node_backups_open(const struct node_flows *flows, struct node_shared *shared)
{
    struct node_backups *backups = calloc(1, sizeof(*backups));
    if (backups == NULL)
        return NULL;

    backups->flows = flows;
    backups->shared = shared;
    backups->secrets = node_secrets_open(backups);
    backups->restics = node_restics_open(backups->flows);
    backups->phrase = node_phrase_open(flows);
    backups->escrow = node_escrow_open(backups);
    backups->loss_watch = node_loss_watch_open(backups);
    backups->protection = node_protection_open(backups);
    backups->sources = node_backup_sources_open(backups->flows);
    backups->remote_jobs = node_remote_job_host_open(backups->flows, backups->restics);
    backups->usb = node_usb_open(flows->pool, local_destinations, backups);
    backups->restore_cache = node_restore_cache_open(backups);

    if (backups->restore_cache == NULL || backups->restics == NULL || backups->sources == NULL ||
        backups->remote_jobs == NULL || backups->usb == NULL || backups->phrase == NULL ||
        backups->escrow == NULL || backups->loss_watch == NULL || backups->protection == NULL ||
        backups->secrets == NULL) {
        node_backups_close(backups);
        return NULL;
    }

    node_backup_task_register(backups);
    return backups;
}

void node_backups_close(struct node_backups *backups)
{
    if (backups == NULL)
        return;

    node_repositories_close(backups);
    node_restore_cache_close(backups->restore_cache);
    node_usb_close(backups->usb);
    node_protection_close(backups->protection);
    node_escrow_close(backups->escrow);
    node_phrase_close(backups->phrase);
    node_remote_job_host_close(backups->remote_jobs);
    node_loss_watch_close(backups->loss_watch);
    node_restics_close(backups->restics);
    node_backup_sources_close(backups->sources);
    node_secrets_close(backups->secrets);
    free(backups);
}

const struct node_flows *node_backups_flows(const struct node_backups *backups)
{
    return backups->flows;
}

struct node_restics *node_backups_restics(const struct node_backups *backups)
{
    return backups->restics;
}

struct node_backup_sources *node_backups_sources(const struct node_backups *backups)
{
    return backups->sources;
}

struct node_remote_job_host *node_backups_remote_jobs(const struct node_backups *backups)
{
    return backups->remote_jobs;
}

void node_backups_listen(struct node_backups *backups,
                         void (*ended)(void *context, const struct node_backup_outcome *outcome),
                         void *context)
{
    backups->ended = ended;
    backups->ended_context = context;
}
