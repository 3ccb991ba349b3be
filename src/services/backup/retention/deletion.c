// SPDX-License-Identifier: ISC
#include "services/backup/retention/deletion.h"

#include <stdio.h>

#include "lib/base/json.h"
#include "lib/base/log.h"
#include "node/vms/directory.h"
#include "services/backup/destination/verify_state.h"
#include "services/backup/protection/append_only.h"
#include "services/backup/state/schedule_setting.h"

#define NEEDS_STRONGER_KEY "its key may not delete, so expire its backups with a stronger key"

/* ---- the requests ---- */

/* Returns {"asked", "at", "waited"} for the request, or NULL if its count has not begun. */
static const json_t *count_of(const struct node_backups *backups, const char *key,
                              const struct backup_deletion *deletion)
{
    char vm[PPN_UUID_TEXT];

    ppn_request_id_text(&deletion->vm, vm);
    const json_t *count = json_object_get(verify_get(backups, DELETION_WAIT_PREFIX, key), vm);
    return verify_time(count, "asked") == deletion->asked_ms ? count : NULL;
}

bool node_deletion_next(const struct node_backups *backups, const char *key, uint32_t *cursor,
                        struct backup_deletion *deletion)
{
    char prefix[NODE_SHARED_NAME_MAX + 1];
    struct node_shared_entry entry;

    (void)snprintf(prefix, sizeof(prefix), DELETION_PREFIX "%s/", key);
    while (node_shared_next(backups->shared, prefix, cursor, &entry)) {
        const char *name = ppn_json_text(entry.value, "name");
        *deletion = (struct backup_deletion){.sequence = ppn_json_count(entry.value, "sequence"),
                                             .asked_ms = verify_time(entry.value, "asked")};
        if (ppn_json_count(entry.value, "version") != 1 || deletion->asked_ms == 0 ||
            !ppn_name_valid(name) ||
            ppn_request_id_parse(entry.name + strlen(prefix), &deletion->vm) != PPN_OK)
            continue;

        const json_t *count = count_of(backups, key, deletion);
        (void)ppn_text_copy(deletion->name, sizeof(deletion->name), name);
        deletion->due_ms = (count != NULL ? verify_time(count, "at") : deletion->asked_ms) +
                           SCHEDULE_WAIT_MS - verify_time(count, "waited");
        report_note(deletion->failure, "%s", ppn_json_text(count, "failure"));
        return true;
    }
    return false;
}

bool node_deletion_find(const struct node_backups *backups, const char *key,
                        const struct ppn_request_id *vm, struct backup_deletion *deletion)
{
    for (uint32_t cursor = 0; node_deletion_next(backups, key, &cursor, deletion);)
        if (ppn_request_id_equal(&deletion->vm, vm))
            return true;
    return false;
}

enum ppn_error node_deletion_store(const struct node_backups *backups, const char *key,
                                   const struct backup_deletion *deletion,
                                   node_shared_done_fn *done, void *context,
                                   struct ppn_failure *failure)
{
    char name[NODE_SHARED_NAME_MAX + 1], vm[PPN_UUID_TEXT];
    json_auto_t *value =
        json_pack("{s:i, s:s, s:I, s:I}", "version", 1, "name", deletion->name, "sequence",
                  (json_int_t)deletion->sequence, "asked", (json_int_t)deletion->asked_ms);
    if (value == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");

    ppn_request_id_text(&deletion->vm, vm);
    (void)snprintf(name, sizeof(name), DELETION_PREFIX "%s/%s", key, vm);
    return node_shared_set(backups->shared, name, deletion->asked_ms != 0 ? value : NULL,
                           NODE_SHARED_PRIVATE, done, context, failure);
}

json_t *node_deletions_json(const struct node_backups *backups, const char *key)
{
    struct backup_deletion deletion;
    json_t *list = json_array();

    for (uint32_t cursor = 0; node_deletion_next(backups, key, &cursor, &deletion);)
        (void)json_array_append_new(
            list, json_pack("{s:o, s:s, s:I}", "vm", ppn_json_uuid(&deletion.vm), "name",
                            deletion.name, "due_unix_ms", (json_int_t)deletion.due_ms));
    return list;
}

bool node_deletion_is_due(const struct node_backups *backups, const char *key,
                          const struct backup_deletion *deletion)
{
    return verify_time(count_of(backups, key, deletion), "waited") >= SCHEDULE_WAIT_MS;
}

void node_deletion_drop(const struct node_backups *backups, const char *key,
                        struct backup_deletion deletion)
{
    struct ppn_failure failure;

    deletion.asked_ms = 0;
    if (node_deletion_store(backups, key, &deletion, NULL, NULL, &failure) != PPN_OK)
        ppn_log(PPN_LOG_WARN, "backup-deletion", "cause=\"%s\"", failure.text);
}

void node_deletion_drop_all(const struct node_backups *backups, const struct ppn_request_id *vm)
{
    char id[PPN_UUID_TEXT];
    struct node_shared_entry entry;
    struct ppn_failure failure;

    ppn_request_id_text(vm, id);
    for (uint32_t cursor = 0; node_shared_next(backups->shared, DELETION_PREFIX, &cursor, &entry);)
        if (strcmp(strrchr(entry.name, '/') + 1, id) == 0 &&
            node_shared_set(backups->shared, entry.name, NULL, NODE_SHARED_PRIVATE, NULL, NULL,
                            &failure) != PPN_OK)
            ppn_log(PPN_LOG_WARN, "backup-deletion", "cause=\"%s\"", failure.text);
}

static bool has_returned(const struct node_backups *backups, const struct backup_deletion *deletion)
{
    struct node_vm vm;
    return node_vm_by_id(backups->flows->directory, &deletion->vm, &vm) == PPN_OK;
}

/* ---- deleting ---- */

static void postpone(struct node_deleter *deleter, const struct ppn_failure *failure)
{
    ppn_log(PPN_LOG_WARN, "backup-deletion", "cause=\"%s\"", failure->text);
    if (node_append_only_refused(deleter->backups, &deleter->repo, failure))
        return;
    if (failure->code == PPN_ERROR_UNREACHABLE) {
        verify_pause(deleter->backups->verifier, deleter->key);
        return;
    }

    struct ppn_instant now = os_now(deleter->backups->flows->pool->loop);
    deleter->retry_at = ppn_after(now, ppn_seconds(BACKUP_HOUR_S));
    ppn_streak_fail_at(&deleter->failures, now);
    if (ppn_streak_exceeds(&deleter->failures, ppn_seconds(BACKUP_HOUR_S)))
        report_note(deleter->failure, "%s", failure->text);
}

/* A failed prune is left to retention, since the backups are gone either way. */
static void on_pruned(void *context, const struct node_restic_result *,
                      const struct ppn_failure *failure)
{
    struct node_deleter *deleter = context;

    deleter->job = NULL;
    if (failure != NULL)
        postpone(deleter, failure);
    node_deletion_drop(deleter->backups, deleter->key, deleter->deletion);
}

static void prune(struct node_deleter *deleter)
{
    struct node_restic_request request = {
        .repo = &deleter->repo, .context = deleter, .done = on_pruned};

    deleter->job = node_restic_run(deleter->backups->restics, &request, retention_prune_arguments);
}

static void on_forgotten(void *context, const struct node_restic_result *,
                         const struct ppn_failure *failure)
{
    struct node_deleter *deleter = context;
    struct report_event event = {.kind = REPORT_FORGOT,
                                 .at_ms = verify_clock(deleter->backups).unix_ms};

    deleter->job = NULL;
    deleter->entry.running = false;
    deleter->entry.failed = failure != NULL;
    deleter->history.write(deleter->history.context, &deleter->entry);
    if (failure != NULL) {
        postpone(deleter, failure);
        return;
    }

    memcpy(event.repo, deleter->key, sizeof(event.repo));
    node_report_add(deleter->backups->verifier->report, event);
    if (!deleter->more)
        prune(deleter);
}

/* The history entry is written first, so that a power cut cannot hide a deletion. */
static void forget(struct node_deleter *deleter, const char *const *arguments, size_t count)
{
    struct node_restic_request request = {
        .repo = &deleter->repo, .context = deleter, .done = on_forgotten};
    struct retention_entry *entry = &deleter->entry;

    deleter->job = node_restic_run(deleter->backups->restics, &request, arguments);
    if (deleter->job == NULL)
        return;

    *entry = (struct retention_entry){.action = "delete backups", .running = true};
    memcpy(entry->vm, deleter->deletion.name, sizeof(entry->vm));
    (void)snprintf(entry->note, sizeof(entry->note),
                   "%zu in %.150s, as the owner asked at least %d days ago", count,
                   deleter->repo.location.text, SCHEDULE_WAIT_DAYS);
    deleter->history.write(deleter->history.context, entry);
}

static void on_listed(void *context, const struct node_restic_result *result,
                      const struct ppn_failure *failure)
{
    struct node_deleter *deleter = context;
    const char *arguments[1 + DELETION_FORGET_MAX + 1] = {"forget"};
    struct backup_deletion now;
    size_t count = 0;

    deleter->job = NULL;
    if (failure != NULL)
        postpone(deleter, failure);
    if (failure != NULL ||
        !node_deletion_find(deleter->backups, deleter->key, &deleter->deletion.vm, &now) ||
        now.asked_ms != deleter->deletion.asked_ms)
        return;

    /* A newer backup shows that the VM still exists, for example in another pool. */
    bool exists = has_returned(deleter->backups, &now);
    for (size_t i = 0; i < result->count; i++) {
        const struct restic_snapshot *snapshot = &result->snapshots[i];
        if (!ppn_request_id_equal(&snapshot->vm, &now.vm))
            continue;

        exists |= snapshot->sequence > now.sequence;
        if (count < DELETION_FORGET_MAX)
            arguments[++count] = snapshot->id;
    }

    deleter->more = count == DELETION_FORGET_MAX;
    if (exists)
        node_deletion_drop(deleter->backups, deleter->key, now);
    else if (count > 0)
        forget(deleter, arguments, count);
    else
        prune(deleter);
}

static void begin(struct node_deleter *deleter, const struct restic_repository *repo,
                  const struct backup_deletion *deletion)
{
    struct node_restic_request request = {.repo = repo, .context = deleter, .done = on_listed};
    if (deleter->job != NULL ||
        !ppn_due(deleter->retry_at, os_now(deleter->backups->flows->pool->loop)))
        return;

    if (deleter->deletion.asked_ms != deletion->asked_ms) {
        deleter->failures = (struct ppn_streak){0};
        deleter->failure[0] = '\0';
    }

    deleter->repo = *repo;
    deleter->deletion = *deletion;
    restic_repository_key(repo->location.text, deleter->key);
    deleter->job = node_restic_order(deleter->backups->restics, &request,
                                     json_pack("{s:s, s:b}", "verb", "list", "in_turn", true));
}

/* ---- waiting ---- */

void node_deleter_work(struct node_deleter *deleter, const struct restic_repository *repo,
                       bool may_begin)
{
    const struct node_backups *backups = deleter->backups;
    int64_t now_ms = verify_clock(backups).unix_ms;
    char key[RESTIC_REPOSITORY_KEY_TEXT], vm[PPN_UUID_TEXT];
    json_auto_t *counts = json_object();
    struct backup_deletion deletion;
    struct ppn_failure failure;
    bool changed = false;

    restic_repository_key(repo->location.text, key);
    for (uint32_t cursor = 0; node_deletion_next(backups, key, &cursor, &deletion);) {
        const json_t *count = count_of(backups, key, &deletion);
        int64_t at_ms = count != NULL ? verify_time(count, "at") : now_ms;
        int64_t waited_ms = verify_time(count, "waited") + backup_step_ms(at_ms, now_ms);

        if (count == NULL)
            ppn_log(PPN_LOG_INFO, "backup-deletion-wait", "place=%s vm=%s", key, deletion.name);
        const char *cause = deleter->deletion.asked_ms == deletion.asked_ms ? deleter->failure : "";
        if (waited_ms >= SCHEDULE_WAIT_MS && node_is_append_only(backups, repo))
            cause = NEEDS_STRONGER_KEY;
        if (cause[0] != '\0') {
            changed |= strcmp(deletion.failure, cause) != 0;
            report_note(deletion.failure, "%s", cause);
        }
        changed |= count == NULL || backup_has_passed(now_ms, at_ms, BACKUP_HOUR_S);
        ppn_request_id_text(&deletion.vm, vm);
        (void)ppn_json_put(counts, vm,
                           json_pack("{s:I, s:I, s:I, s:s*}", "asked",
                                     (json_int_t)deletion.asked_ms, "at", (json_int_t)now_ms,
                                     "waited", (json_int_t)waited_ms, "failure",
                                     deletion.failure[0] != '\0' ? deletion.failure : NULL));

        if (has_returned(backups, &deletion))
            node_deletion_drop(backups, key, deletion);
        else if (may_begin && !node_is_append_only(backups, repo) && waited_ms >= SCHEDULE_WAIT_MS)
            begin(deleter, repo, &deletion);
    }

    if (changed && verify_set(backups, DELETION_WAIT_PREFIX, key, json_incref(counts), NULL, NULL,
                              &failure) != PPN_OK)
        ppn_log(PPN_LOG_WARN, "backup-deletion", "cause=\"%s\"", failure.text);
}
