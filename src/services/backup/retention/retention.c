// SPDX-License-Identifier: ISC
#include "services/backup/retention/retention.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/log.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_time_text.h"
#include "node/vms/directory.h"
#include "services/backup/destination/verify_record.h"
#include "services/backup/protection/append_only.h"
#include "services/backup/restore/restore_cache.h"
#include "services/backup/state/hold.h"
#include "services/backup/state/pin.h"
#include "services/backup/state/schedule_setting.h"

/* Prune always deletes wholly unused pack files. These options limit how much it repacks. */
const char *const retention_prune_arguments[] = {
    "prune", "--max-unused", "10%", "--max-repack-size", "2G", NULL};

/* History entries are also written before restic runs, so that a power cut cannot hide a
 * deletion. */
static void write_entries(struct node_retention *retention, bool running, bool failed)
{
    for (size_t i = 0; i < retention->entry_count; i++) {
        retention->entries[i].running = running;
        retention->entries[i].failed = failed;
        retention->history.write(retention->history.context, &retention->entries[i]);
    }
}

static void end(struct node_retention *retention, enum report_kind kind,
                const struct ppn_failure *failure)
{
    enum ppn_error error = failure != NULL ? failure->code : PPN_OK;
    struct report_event event = retention->event;
    event.kind = kind;
    if (failure != NULL) {
        report_note(event.note, "%s", failure->text);
        event.advice = ppn_advice_pack(failure->advice);
    }
    ppn_log(failure != NULL ? PPN_LOG_WARN : PPN_LOG_INFO, "backup-retention",
            "work=%s error=\"%s\"", report_kind_words[kind], failure != NULL ? failure->text : "");

    if (error == PPN_ERROR_BUSY)
        ppn_streak_fail_at(&retention->locked, os_clock_monotonic());
    else
        retention->locked = (struct ppn_streak){0};
    bool transient = node_append_only_refused(retention->backups, &retention->repo, failure) ||
                     error == PPN_ERROR_UNREACHABLE ||
                     (error == PPN_ERROR_BUSY &&
                      !ppn_streak_exceeds(&retention->locked, ppn_seconds(BACKUP_DAY_S)));

    if (!transient && (failure != NULL || !retention->more))
        node_report_add(retention->report, event);
    retention->ended(retention->context, error);
}

static void on_pruned(void *context, const struct node_restic_result *,
                      const struct ppn_failure *failure)
{
    ((struct node_retention *)context)->job = NULL;
    end(context, REPORT_PRUNED, failure);
}

static void on_forgotten(void *context, const struct node_restic_result *,
                         const struct ppn_failure *failure)
{
    struct node_retention *retention = context;
    struct report_event event = retention->event;
    retention->job = NULL;
    retention->refused = failure != NULL;
    write_entries(retention, false, failure != NULL);
    event.kind = REPORT_FORGOT;
    if (failure == NULL)
        node_report_add(retention->report, event);
    end(retention, REPORT_RETENTION_RAN, failure);
}

struct choice {
    struct node_retention *retention;
    const struct node_restic_result *listed;
    struct backup_item *items;
    const char *arguments[1 + RETENTION_FORGET_MAX + 1];
    struct ppn_request_id *spared;
    size_t spared_count;
};

size_t node_retention_items(const struct node_retention *retention,
                            const struct node_restic_result *listed,
                            const struct ppn_request_id *vm, struct backup_item *items)
{
    const struct ppn_hash *pool = &node_backups_flows(retention->backups)->pool->network;
    const char *tested =
        node_report_find(retention->report, vm, REPORT_TEST_PASSED, retention->event.repo)
            ->snapshot;
    size_t count = 0;
    for (uint32_t i = 0; i < listed->count; i++) {
        const struct restic_snapshot *snapshot = &listed->snapshots[i];
        if (snapshot->complete && snapshot->format <= RESTIC_FORMAT &&
            !node_verify_is_suspect(retention->backups, retention->event.repo, snapshot) &&
            ppn_hash_equal(&snapshot->pool, pool) && ppn_request_id_equal(&snapshot->vm, vm) &&
            snapshot->unix_ms >= 0 && snapshot->unix_ms <= BACKUP_TIME_MAX_MS)
            items[count++] = (struct backup_item){
                .sequence = snapshot->sequence,
                .unix_ms = snapshot->unix_ms,
                .pinned =
                    (tested[0] != '\0' && strncmp(snapshot->id, tested, strlen(tested)) == 0) ||
                    node_backup_is_pinned(retention->backups, snapshot->id) ||
                    node_restore_cache_bytes(retention->backups, NULL, snapshot->id) > 0,
                .damaged = node_verify_is_damaged(retention->backups, retention->event.repo,
                                                  snapshot->id, NULL),
                .index = i};
    }
    return count;
}

bool node_retention_keeps_all(const struct node_report *report, const struct ppn_vm_info *vm)
{
    return vm->status.state == PPN_VM_TRASHED || backup_is_held(report, vm) ||
           retention_waits(node_report_find(report, &vm->id, REPORT_WAITED, WAIT_KEY));
}

static void add_entry(struct node_retention *retention, const struct node_vm *vm,
                      const struct restic_snapshot *snapshot)
{
    struct retention_entry *entry = &retention->entries[retention->entry_count++];
    struct os_time_text when = os_time_text_zoned(snapshot->unix_ms, OS_TIME_MINUTE);
    char keep[BACKUP_KEEP_TEXT];
    backup_keep_text(&retention->rule.keep, keep);
    *entry = (struct retention_entry){.action = "delete backup"};
    memcpy(entry->vm, vm->info.config.name, sizeof(entry->vm));
    (void)snprintf(entry->note, sizeof(entry->note), "%.8s of %s, in %.150s; the schedule keeps %s",
                   snapshot->id, when.text, retention->repo.location.text, keep);
}

static bool choose(void *context, const struct node_vm *vm)
{
    struct choice *choice = context;
    struct node_retention *retention = choice->retention;
    const struct ppn_request_id *id = &vm->info.id;
    /* After a refusal only one deletion is tried, so that failures do not flood the history. */
    size_t most = retention->refused ? 1 : RETENTION_FORGET_MAX;
    if (node_retention_keeps_all(retention->report, &vm->info))
        return true;
    size_t count = node_retention_items(retention, choice->listed, id, choice->items);
    (void)backup_retain(&retention->rule, choice->items, count);
    for (const struct backup_item *item = choice->items; item < choice->items + count; item++) {
        if (vm->info.config.protection.no_backup && (item->forget || item->recent)) {
            if (choice->spared_count < choice->listed->count)
                choice->spared[choice->spared_count++] = *id;
            break;
        }
        retention->more |= item->forget && retention->entry_count == most;
        if (!item->forget || retention->more)
            continue;
        add_entry(retention, vm, &choice->listed->snapshots[item->index]);
        choice->arguments[retention->entry_count] = choice->listed->snapshots[item->index].id;
    }
    return true;
}

static void on_listed(void *context, const struct node_restic_result *result,
                      const struct ppn_failure *failure)
{
    static const struct ppn_failure no_memory = {.code = PPN_ERROR_NO_MEMORY,
                                                 .text = "out of memory"};
    struct node_retention *retention = context;
    struct choice choice = {.retention = retention, .listed = result, .arguments = {"forget"}};
    retention->job = NULL;
    retention->entry_count = 0;
    if (failure == NULL) {
        choice.items = calloc(result->count + 1, sizeof(*choice.items));
        choice.spared = calloc(result->count + 1, sizeof(*choice.spared));
        failure = choice.items == NULL || choice.spared == NULL ? &no_memory : NULL;
    }
    /* A job may have found damage since the list was requested. */
    retention->more = !node_verify_may_forget(retention->backups, retention->event.repo);
    if (failure == NULL && !retention->more)
        node_vm_each(node_backups_flows(retention->backups)->directory, choose, &choice);
    for (size_t i = 0; i < choice.spared_count; i++)
        node_report_add(retention->report,
                        (struct report_event){.vm = choice.spared[i], .kind = REPORT_WAITED});
    free(choice.items);
    free(choice.spared);
    if (retention->entry_count > 0) {
        struct node_restic_request request = {
            .repo = &retention->repo, .context = retention, .done = on_forgotten};
        retention->job =
            node_restic_run(node_backups_restics(retention->backups), &request, choice.arguments);
        failure = &no_memory;
    }
    if (retention->job != NULL)
        write_entries(retention, true, false);
    else
        end(retention, REPORT_RETENTION_RAN, failure);
}

void node_retention_work(struct node_retention *retention, const struct restic_repository *repo,
                         const struct backup_plan *plan, struct backup_clock now, bool full)
{
    const struct node_report *report = retention->report;
    struct node_restics *restics = node_backups_restics(retention->backups);
    struct node_restic_request request = {.repo = &retention->repo, .context = retention};
    const char *key = retention->event.repo;
    retention->repo = *repo;
    retention->rule = (struct backup_retention){plan->keep, plan->every_s, now.zone};
    retention->event = (struct report_event){.at_ms = now.unix_ms};
    retention->more = false;
    restic_repository_key(repo->location.text, retention->event.repo);
    if (node_is_append_only(retention->backups, repo) ||
        !node_verify_may_forget(retention->backups, key))
        return;
    const struct report_event *pruned = node_report_find(report, NULL, REPORT_PRUNED, key);
    bool forgotten = node_report_find(report, NULL, REPORT_FORGOT, key)->order > pruned->order ||
                     pruned->note[0] != '\0';
    if (node_report_last_made(report, key) >
        node_report_find(report, NULL, REPORT_RETENTION_RAN, key)->order) {
        request.done = on_listed;
        retention->job = node_restic_list(restics, &request);
    } else if (backup_prune_due(now, pruned->at_ms, forgotten, full) &&
               node_verify_may_prune(retention->backups, key, full)) {
        request.done = on_pruned;
        retention->job = node_restic_run(restics, &request, retention_prune_arguments);
    }
}

void node_retention_cancel(struct node_retention *retention)
{
    node_restic_cancel(retention->job);
    retention->job = NULL;
}
