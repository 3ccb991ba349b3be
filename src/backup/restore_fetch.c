// SPDX-License-Identifier: ISC
#include "backup/restore_fetch.h"

#include <string.h>

#include "backup/restore_gaps.h"
#include "base/step.h"
#include "os/os_file.h"

static const struct ppn_failure no_memory = {.code = PPN_ERROR_NO_MEMORY, .text = "out of memory"};

static void refuse(struct node_restore_fetch *fetch, const char *why)
{
    struct ppn_failure failure;
    (void)ppn_fail(&failure, PPN_ERROR_REFUSED,
                   "the backup %.8s cannot replace the disk of %s, because %s. Restore it as a new "
                   "VM instead",
                   fetch->backup, fetch->config.name, why);
    fetch->done(fetch->context, &failure);
}

static void on_progress(void *context, uint64_t done_bytes, uint64_t total_bytes)
{
    const struct node_restore_fetch *fetch = context;
    fetch->progress(fetch->context, done_bytes, total_bytes);
}

static void on_fetched(void *context, const struct node_restic_result *result,
                       const struct ppn_failure *failure)
{
    struct node_restore_fetch *fetch = context;
    const struct ppn_vm_config *now = &fetch->config;
    const struct ppn_vm_config *then = failure == NULL ? &result->manifest->config : NULL;
    fetch->job = NULL;
    fetch->damage = node_restore_note_gaps(fetch->task, result);
    if (then != NULL && memcmp(then->lock.key_id, now->lock.key_id, sizeof(now->lock.key_id)) != 0)
        refuse(fetch, "it has another key");
    else if (then != NULL && then->demand.disk_bytes > now->demand.disk_bytes)
        refuse(fetch, "its disk is larger");
    else
        fetch->done(fetch->context, failure);
}

static void fetch_disk(struct node_restore_fetch *fetch)
{
    struct node_restic_request request = {&fetch->repo, fetch, on_fetched, on_progress, 0};
    struct ppn_failure failure = no_memory;
    if (os_directory_make(fetch->folder, 0700, &failure) == PPN_OK)
        fetch->job = (fetch->accept_damage ? node_restic_salvage : node_restic_fetch)(
            node_backups_restics(fetch->backups), &request, fetch->backup, fetch->folder);
    if (fetch->job == NULL)
        fetch->done(fetch->context, &failure);
}

static void on_listed(void *context, const struct node_restic_result *result,
                      const struct ppn_failure *failure)
{
    struct node_restore_fetch *fetch = context;
    const struct restic_snapshot *found = NULL;
    struct ppn_failure missing;
    fetch->job = NULL;
    for (size_t i = 0; failure == NULL && i < result->count; i++)
        if (result->snapshots[i].complete && strcmp(result->snapshots[i].id, fetch->backup) == 0)
            found = &result->snapshots[i];
    (void)ppn_fail_with(&missing, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_BACKUPS),
                        "%s has no backup %.8s; see {next}", fetch->repo.location.text,
                        fetch->backup);
    if (found == NULL)
        fetch->done(fetch->context, failure != NULL ? failure : &missing);
    else if (!ppn_request_id_equal(&found->vm, &fetch->vm))
        refuse(fetch, "it was made of another VM");
    else if (fetch->config.demand.encrypted && found->format < RESTIC_FORMAT_ENCRYPTED)
        refuse(fetch, "it is from before the VM was encrypted");
    else
        fetch_disk(fetch);
}

void node_restore_fetch_begin(struct node_restore_fetch *fetch)
{
    const struct node_pool *pool = node_backups_flows(fetch->backups)->pool;
    struct node_restic_request request = {&fetch->repo, fetch, on_listed, NULL, 0};
    struct ppn_failure failure = no_memory;
    if (node_repository_find(fetch->backups, fetch->place, &fetch->repo, &failure) == PPN_OK &&
        node_repository_check_reader(pool, &fetch->repo, &pool->identity.id, &failure) == PPN_OK)
        fetch->job = node_restic_list(node_backups_restics(fetch->backups), &request);
    if (fetch->job == NULL)
        fetch->done(fetch->context, &failure);
}

void node_restore_fetch_cancel(struct node_restore_fetch *fetch)
{
    node_restic_cancel(fetch->job);
    fetch->job = NULL;
}
