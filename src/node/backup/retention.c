// SPDX-License-Identifier: ISC
#include "node/backup/retention.h"

#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "node/vms/directory.h"

enum { FORGET_MAX = 48 }; /* in one run of restic */

/* Files without any used data are always deleted. Of the others it rewrites only this much. */
static const char *const prune[] = {"prune", "--max-unused", "10%", "--max-repack-size", "2G",
                                    NULL};

static void end(struct node_retention *retention, enum report_kind kind,
                const struct ppn_failure *failure)
{
    enum ppn_error error = failure != NULL ? failure->code : PPN_OK;
    struct report_event event = retention->event;
    event.kind = kind;
    if (failure != NULL)
        report_note(event.note, "%s", failure->text);
    ppn_log(failure != NULL ? PPN_LOG_WARN : PPN_LOG_INFO, "backup-retention",
            "work=%s error=\"%s\"", report_kind_words[kind], failure != NULL ? failure->text : "");
    if (error != PPN_ERROR_BUSY && error != PPN_ERROR_UNREACHABLE &&
        (failure != NULL || !retention->more))
        node_report_add(retention->report, event);
    retention->ended(retention->context, error);
}

static void on_pruned(void *context, const struct node_restic_result *result,
                      const struct ppn_failure *failure)
{
    (void)result;
    ((struct node_retention *)context)->job = NULL;
    end(context, REPORT_PRUNED, failure);
}

static void on_forgotten(void *context, const struct node_restic_result *result,
                         const struct ppn_failure *failure)
{
    struct node_retention *retention = context;
    struct report_event event = retention->event;
    (void)result;
    retention->job = NULL;
    event.kind = REPORT_FORGOT;
    if (failure == NULL)
        node_report_add(retention->report, event);
    end(retention, REPORT_THINNED, failure);
}

struct choice {
    struct node_retention *retention;
    const struct node_restic_result *listed;
    struct backup_item *items;
    const char *arguments[1 + FORGET_MAX + 1];
    size_t count;
};

static bool choose(void *context, const struct node_vm *vm)
{
    struct choice *choice = context;
    struct node_retention *retention = choice->retention;
    const struct ppn_hash *pool = &node_backups_parts(retention->backups)->pool->network;
    const char *proven =
        node_report_find(retention->report, &vm->info.id, REPORT_PROVEN, retention->event.place)
            ->snapshot;
    size_t count = 0;
    if (vm->info.status.state == PPN_VM_TRASHED || vm->info.config.protection.no_backup)
        return true;
    for (uint32_t i = 0; i < choice->listed->count; i++) {
        const struct restic_snapshot *snapshot = &choice->listed->snapshots[i];
        if (snapshot->complete && snapshot->format <= RESTIC_FORMAT &&
            ppn_hash_equal(&snapshot->pool, pool) &&
            ppn_request_id_equal(&snapshot->vm, &vm->info.id) && snapshot->unix_ms >= 0 &&
            snapshot->unix_ms <= BACKUP_TIME_MAX_MS)
            choice->items[count++] = (struct backup_item){
                .sequence = snapshot->sequence,
                .unix_ms = snapshot->unix_ms,
                .pinned = proven[0] != '\0' && strncmp(snapshot->id, proven, strlen(proven)) == 0,
                .index = i};
    }
    (void)backup_retain(&retention->rule, choice->items, count);
    for (size_t i = 0; i < count; i++) {
        if (!choice->items[i].forget)
            continue;
        retention->more = choice->count == FORGET_MAX;
        if (retention->more)
            return false;
        choice->arguments[++choice->count] = choice->listed->snapshots[choice->items[i].index].id;
    }
    return true;
}

static void on_listed(void *context, const struct node_restic_result *result,
                      const struct ppn_failure *failure)
{
    static const struct ppn_failure no_memory = {PPN_ERROR_NO_MEMORY, "out of memory"};
    struct node_retention *retention = context;
    struct choice choice = {.retention = retention, .listed = result, .arguments = {"forget"}};
    retention->job = NULL;
    if (failure == NULL)
        choice.items = calloc(result->count + 1, sizeof(*choice.items));
    if (failure == NULL && choice.items == NULL)
        failure = &no_memory;
    if (failure == NULL)
        node_vm_each(node_backups_parts(retention->backups)->directory, choose, &choice);
    free(choice.items);
    if (choice.count > 0) {
        struct node_restic_request request = {
            .place = &retention->place, .context = retention, .done = on_forgotten};
        retention->job =
            node_restic_run(node_backups_restics(retention->backups), &request, choice.arguments);
        failure = &no_memory;
    }
    if (retention->job == NULL)
        end(retention, REPORT_THINNED, failure);
}

void node_retention_work(struct node_retention *retention, const struct restic_place *place,
                         const struct backup_plan *plan, struct backup_clock now, bool full)
{
    const struct node_report *report = retention->report;
    struct node_restics *restics = node_backups_restics(retention->backups);
    struct node_restic_request request = {.place = &retention->place, .context = retention};
    const char *key = retention->event.place;
    retention->place = *place;
    retention->rule = (struct backup_retention){plan->keep, plan->every_s, now.zone};
    retention->event = (struct report_event){.at_ms = now.unix_ms};
    retention->more = false;
    restic_place_key(place->location.text, retention->event.place);
    const struct report_event *pruned = node_report_find(report, NULL, REPORT_PRUNED, key);
    bool forgotten = node_report_find(report, NULL, REPORT_FORGOT, key)->order > pruned->order ||
                     pruned->note[0] != '\0';
    if (node_report_last_made(report, key) >
        node_report_find(report, NULL, REPORT_THINNED, key)->order) {
        request.done = on_listed;
        retention->job = node_restic_list(restics, &request);
    } else if (backup_prune_due(now, pruned->at_ms, forgotten, full)) {
        request.done = on_pruned;
        retention->job = node_restic_run(restics, &request, prune);
    }
}

void node_retention_cancel(struct node_retention *retention)
{
    node_restic_cancel(retention->job);
    retention->job = NULL;
}
