// SPDX-License-Identifier: ISC
#include "services/backup/restore/restore_fetch.h"

#include <string.h>

#include "lib/base/retry.h"
#include "lib/base/step.h"
#include "lib/model/disk_fit.h"
#include "lib/model/space.h"
#include "lib/os/os_delete.h"
#include "lib/os/os_file.h"
#include "node/tasks/task_pause.h"
#include "services/backup/core/backup_restore.h"
#include "services/backup/create/timeline.h"
#include "services/backup/restore/restore_cache.h"
#include "services/backup/restore/restore_gaps.h"
#include "services/backup/state/flow.h"
#include "vm/host/space/vm_reservation.h"
#include "vm/host/space/vm_space.h"

enum { RETRY_MAX_S = 120, QUEUE_POLL_S = 1 };

static const struct ppn_failure no_memory = {.code = PPN_ERROR_NO_MEMORY, .text = "out of memory"};

static struct ppn_instant now_of(const struct node_restore_fetch *fetch)
{
    return os_now(fetch->backups->flows->pool->loop);
}

static bool is_in_place(const struct node_restore_fetch *fetch)
{
    return !ppn_all_zero(fetch->vm.bytes, sizeof(fetch->vm));
}

/* A disk that may have gaps is not kept, because an ordinary restore could not complete it. */
static void finish(struct node_restore_fetch *fetch, const struct ppn_failure *failure)
{
    if (failure != NULL && failure->code == PPN_ERROR_CORRUPT && !fetch->verify_only &&
        !fetch->accept_damage &&
        node_restore_cache_put(fetch->backups->restore_cache, fetch->backup, fetch->folder))
        node_task_note(fetch->task, "The data restored so far is kept for up to three days. If you "
                                    "restore this backup again, PPN continues from there.");

    node_restore_fetch_cancel(fetch);
    fetch->done(fetch->context, failure);
}

static void note_interruption(const struct node_restore_fetch *fetch,
                              const struct ppn_failure *failure)
{
    const char *node = fetch->backups->flows->pool->name;

    if (failure->code == PPN_ERROR_NO_SPACE)
        node_task_advise(fetch->task, ppn_space_advice(node),
                         "The disk of %s is full. Reading the backup will resume automatically "
                         "once there is enough free space; see {next}",
                         node);
    else
        node_task_advise(fetch->task, failure->advice,
                         "Reading the backup was interrupted, and will resume automatically: %s",
                         failure->text);
}

static void end_attempt(struct node_restore_fetch *fetch, const struct ppn_failure *failure)
{
    vm_space_watch_stop(&fetch->space);

    struct backup_restore_facts facts = {
        .error = failure != NULL ? failure->code : PPN_OK,
        .under_way = fetch->under_way,
        .io_errors = fetch->io_errors,
        .stalled_s = ppn_to_ms(ppn_between(fetch->advanced, now_of(fetch))) / 1000};
    if (facts.error == PPN_ERROR_NO_SPACE)
        facts.freeing = node_restore_cache_clear(fetch->backups->restore_cache) ||
                        os_delete_pending_bytes() > 0;
    if (failure == NULL || !backup_restore_should_retry(&facts)) {
        finish(fetch, failure);
        return;
    }

    if (!facts.freeing && failure->code != fetch->noted) {
        fetch->noted = failure->code;
        note_interruption(fetch, failure);
    }
    node_task_pause(fetch->task, failure->code == PPN_ERROR_NO_SPACE
                                     ? "the machine needs more free disk space"
                                     : failure->text);
    node_task_progress(fetch->task, fetch->done_bytes, fetch->total_bytes);

    fetch->io_errors += failure->code == PPN_ERROR_IO;
    os_timer_after(&fetch->timer,
                   ppn_doubled(ppn_seconds(1), fetch->failures++, ppn_seconds(RETRY_MAX_S)));
}

static void refuse(struct node_restore_fetch *fetch, const char *why)
{
    struct ppn_failure failure;
    (void)ppn_fail(&failure, PPN_ERROR_REFUSED,
                   "the backup %.8s cannot replace the disk of %s, because %s. Restore it as a new "
                   "VM instead",
                   fetch->backup, fetch->config.name, why);
    finish(fetch, &failure);
}

static void on_progress(void *context, uint64_t done_bytes, uint64_t total_bytes)
{
    struct node_restore_fetch *fetch = context;
    node_task_progress_timed(fetch->task, done_bytes, total_bytes);
    if (done_bytes <= fetch->done_bytes)
        return;

    fetch->done_bytes = done_bytes;
    fetch->total_bytes = total_bytes;
    fetch->advanced = now_of(fetch);
    fetch->under_way = true;
    fetch->failures = fetch->io_errors = 0;
    fetch->noted = PPN_OK;
    node_task_pause(fetch->task, NULL);
}

static void on_fetched(void *context, const struct node_restic_result *result,
                       const struct ppn_failure *failure)
{
    struct node_restore_fetch *fetch = context;
    fetch->job = NULL;
    fetch->damage = node_restore_note_gaps(fetch->task, result);
    end_attempt(fetch, failure);
}

static void on_space_exhausted(void *context)
{
    struct node_restore_fetch *fetch = context;
    const char *node = fetch->backups->flows->pool->name;

    node_restic_cancel(fetch->job);
    fetch->job = NULL;
    end_attempt(fetch, PPN_ADVISED(PPN_ERROR_NO_SPACE, ppn_space_advice(node),
                                   "the disk of %s is too full for the restore; see {next}", node));
}

static struct os_space_use watch_space(struct node_restore_fetch *fetch)
{
    const struct vm_host *host = fetch->backups->flows->host;
    const struct ppn_request_id *vm = is_in_place(fetch) ? &fetch->vm : node_task_id(fetch->task);
    struct os_space_use use = vm_host_space_use(host, vm, 0);

    vm_space_watch_start(&fetch->space, (struct vm_space_watch_config){host, *vm, use.work,
                                                                       on_space_exhausted, fetch});
    return use;
}

static void fetch_disk(struct node_restore_fetch *fetch)
{
    struct node_restic_request request = {&fetch->repo, fetch, on_fetched, on_progress, 0};
    struct node_backups *backups = fetch->backups;
    struct ppn_failure failure = no_memory;

    if (fetch->verify_only) {
        fetch->job =
            node_restic_check(backups->restics, &request, fetch->backup, fetch->done_bytes);
    } else if (!is_in_place(fetch) || os_directory_make(fetch->folder, 0700, &failure) == PPN_OK) {
        fetch->under_way |=
            node_restore_cache_take(backups->restore_cache, fetch->backup, fetch->folder);
        fetch->job = (fetch->accept_damage ? node_restic_salvage : node_restic_fetch)(
            backups->restics, &request, fetch->backup, fetch->folder, watch_space(fetch));
    }

    if (fetch->job == NULL)
        end_attempt(fetch, &failure);
    else
        os_timer_after(&fetch->timer, ppn_seconds(QUEUE_POLL_S));
}

/* The manifest is checked first, because fetching the disk may take days. */
static void on_described(void *context, const struct node_restic_result *result,
                         const struct ppn_failure *failure)
{
    struct node_restore_fetch *fetch = context;
    const struct ppn_vm_config *now = &fetch->config;
    struct ppn_failure misfit;
    fetch->job = NULL;
    if (failure != NULL) {
        end_attempt(fetch, failure);
        return;
    }

    const struct ppn_vm_config *then = &result->manifest->config;
    if (memcmp(then->lock.key_id, now->lock.key_id, sizeof(now->lock.key_id)) != 0)
        refuse(fetch, "it has a different key");
    else if (ppn_disks_check_fit(now, &then->demand, "the backup", &misfit) == PPN_OK)
        fetch_disk(fetch);
    else if (misfit.advice.next.action == PPN_ACTION_LIST_TRASH)
        refuse(fetch, "it has different data disks");
    else
        finish(fetch, PPN_ADVISED(PPN_ERROR_REFUSED, misfit.advice, "%s", misfit.text));
}

static void describe(struct node_restore_fetch *fetch)
{
    struct node_restic_request request = {&fetch->repo, fetch, on_described, NULL, 0};

    fetch->job = node_restic_describe(fetch->backups->restics, &request, fetch->backup);
    if (fetch->job == NULL)
        finish(fetch, &no_memory);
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
        end_attempt(fetch, failure != NULL ? failure : &missing);
    else if (!node_timeline_has(fetch->backups->flows, &fetch->vm, found))
        refuse(fetch, "it is a backup of another VM");
    else if (fetch->config.demand.encrypted && !restic_format_encrypted(found->format))
        refuse(fetch, "it is from before the VM was encrypted");
    else
        describe(fetch);
}

static void attempt(struct node_restore_fetch *fetch)
{
    const struct node_pool *pool = fetch->backups->flows->pool;
    struct node_restic_request request = {&fetch->repo, fetch, on_listed, NULL, 0};
    struct ppn_failure failure;

    if (node_repository_find_readable(fetch->backups, fetch->destination, &fetch->repo, &failure) !=
            PPN_OK ||
        node_repository_check_reader(pool, &fetch->repo, &pool->identity.id, &failure) != PPN_OK) {
        end_attempt(fetch, &failure);
    } else if (is_in_place(fetch)) {
        fetch->job = node_restic_list(fetch->backups->restics, &request);
        if (fetch->job == NULL)
            finish(fetch, &no_memory);
    } else {
        fetch_disk(fetch);
    }
}

/* Waiting for its turn counts as progress, because the jobs ahead may take days. */
static void watch_queue(struct node_restore_fetch *fetch)
{
    os_timer_after(&fetch->timer, ppn_seconds(QUEUE_POLL_S));
    if (!node_restic_is_queued(fetch->job))
        return;

    fetch->under_way = true;
    fetch->advanced = now_of(fetch);
    node_task_pause(fetch->task, fetch->verify_only ? "another restore test is running"
                                                    : "two other restores are running");
}

static void on_timer(void *context)
{
    struct node_restore_fetch *fetch = context;

    if (fetch->job == NULL)
        attempt(fetch);
    else
        watch_queue(fetch);
}

void node_restore_fetch_begin(struct node_restore_fetch *fetch)
{
    fetch->active = true;
    fetch->under_way = node_task_resumed(fetch->task);
    fetch->advanced = now_of(fetch);
    node_backup_pin(fetch->backups, &fetch->pin, fetch->backup);

    os_timer_init(&fetch->timer, fetch->backups->flows->pool->loop, on_timer, fetch);
    os_timer_after(&fetch->timer, ppn_ms(0));
}

void node_restore_fetch_cancel(struct node_restore_fetch *fetch)
{
    if (!fetch->active)
        return;

    os_timer_stop(&fetch->timer);
    vm_space_watch_stop(&fetch->space);
    node_restic_cancel(fetch->job);
    fetch->job = NULL;
    fetch->active = false;
    node_backup_unpin(fetch->backups, &fetch->pin);
}
