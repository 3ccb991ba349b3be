// SPDX-License-Identifier: ISC
#include "backup/verify_record.h"

#include <stdio.h>

#include "backup/restic/restic_snapshot.h"
#include "backup/verify_state.h"
#include "base/json.h"
#include "base/number.h"
#include "node/membership/time.h"
#include "node/vms/directory.h"
#include "os/os_zone.h"

struct backup_clock verify_clock(const struct node_backups *backups)
{
    int64_t unix_ms = node_time_now(backups->flows->time).unix_ms;

    unix_ms = unix_ms < 1 ? 1 : (int64_t)ppn_min((uint64_t)unix_ms, BACKUP_TIME_MAX_MS);
    return (struct backup_clock){unix_ms, os_zone_offset_s};
}

const json_t *verify_get(const struct node_backups *backups, const char *prefix, const char *key)
{
    char name[NODE_SHARED_NAME_MAX + 1];

    (void)snprintf(name, sizeof(name), "%s%s", prefix, key);
    return node_shared_get(backups->shared, name);
}

enum ppn_error verify_set(const struct node_backups *backups, const char *prefix, const char *key,
                          json_t *value, node_shared_done_fn *done, void *context,
                          struct ppn_failure *failure)
{
    json_auto_t *owned = value;
    char name[NODE_SHARED_NAME_MAX + 1];
    if (owned == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");

    (void)snprintf(name, sizeof(name), "%s%s", prefix, key);
    return node_shared_set(backups->shared, name, owned, NODE_SHARED_PRIVATE, done, context,
                           failure);
}

int64_t verify_time(const json_t *object, const char *key)
{
    return (int64_t)ppn_min(ppn_json_count(object, key), BACKUP_TIME_MAX_MS);
}

static const json_t *record_of(const struct node_backups *backups, const char *key)
{
    return verify_get(backups, VERIFY_RECORD_PREFIX, key);
}

static bool is_set(const json_t *object, const char *key)
{
    return json_is_true(json_object_get(object, key));
}

/* ---- what is due ---- */

void verify_pause(struct node_verifier *verifier, const char *key)
{
    struct verify_pause *oldest = verifier->pauses;

    for (size_t i = 0; i < NODE_REPOSITORIES_MAX; i++)
        if (ppn_before(verifier->pauses[i].until, oldest->until))
            oldest = &verifier->pauses[i];

    (void)ppn_text_copy(oldest->key, sizeof(oldest->key), key);
    oldest->until =
        ppn_after(os_now(verifier->backups->flows->pool->loop), ppn_seconds(BACKUP_HOUR_S));
}

static uint64_t last_forgotten(const struct node_backups *backups, const char *key)
{
    return node_report_find(backups->verifier->report, NULL, REPORT_FORGOT, key)->order;
}

uint64_t verify_last_change(const struct node_backups *backups, const char *key)
{
    uint64_t made = node_report_last_made(backups->verifier->report, key);
    return made > last_forgotten(backups, key) ? made : last_forgotten(backups, key);
}

/* When a job met damage that no verification has looked for yet, or 0. */
static int64_t suspicion(const struct node_backups *backups, const char *key)
{
    int64_t at_ms = verify_time(verify_get(backups, VERIFY_SUSPECT_PREFIX, key), "at");
    return at_ms != verify_time(record_of(backups, key), "suspicion_at") ? at_ms : 0;
}

void node_verify_suspect(struct node_backups *backups, const char *location, const char *backup,
                         const json_t *pieces)
{
    char key[RESTIC_REPOSITORY_KEY_TEXT];
    struct ppn_failure ignored; /* the rotation finds the damage too */

    restic_repository_key(location, key);
    if (suspicion(backups, key) == 0 && !node_verify_is_damaged(backups, key, backup, NULL))
        (void)!verify_set(backups, VERIFY_SUSPECT_PREFIX, key,
                          json_pack("{s:I, s:o*}", "at", (json_int_t)verify_clock(backups).unix_ms,
                                    "pieces", json_deep_copy(pieces)),
                          NULL, NULL, &ignored);
}

struct backup_verify_facts verify_facts(const struct node_backups *backups,
                                        const struct restic_repository *repo)
{
    char key[RESTIC_REPOSITORY_KEY_TEXT];
    restic_repository_key(repo->location.text, key);

    const json_t *record = record_of(backups, key);
    const json_t *limit = verify_get(backups, VERIFY_LIMIT_PREFIX, key);
    bool is_local = repo->location.kind == RESTIC_FOLDER || repo->location.kind == RESTIC_SMB;
    uint64_t usual = is_local ? BACKUP_VERIFY_NO_LIMIT : BACKUP_VERIFY_SERVER_LIMIT;

    return (struct backup_verify_facts){
        .limit_bytes = json_object_size(limit) > 0 ? ppn_json_count(limit, "bytes") : usual,
        .share_ms = verify_time(record, "share_at"),
        .all_ms = verify_time(record, "all_at"),
        .failed_ms = verify_time(record, "failed_at"),
        .suspected_ms = suspicion(backups, key),
        .found_ms = verify_time(record, "found_at"),
        .dangling = is_set(record, "dangling"),
        .outdated = is_set(record, "dangling") &&
                    verify_last_change(backups, key) > ppn_json_count(record, "survey_order"),
        .prunes = last_forgotten(backups, key) != 0,
        .full = strcmp(backups->verifier->full, key) == 0};
}

/* ---- after a slice ---- */

static void put_number(json_t *record, const char *key, uint64_t number)
{
    (void)ppn_json_put(record, key, json_integer((json_int_t)number));
}

static void copy_field(json_t *record, const json_t *answer, const char *key)
{
    if (json_object_set(record, key, json_object_get(answer, key)) != 0)
        (void)json_object_del(record, key);
}

static void record_survey(json_t *record, const struct verify_slice *slice, int64_t now_ms)
{
    const json_t *answer = slice->answer;
    json_t *all = json_object_get(answer, "damaged"), *named = json_object();
    bool repaired = json_object_get(answer, "obstacle") == NULL;
    bool was_blocked = json_object_get(record, "obstacle") != NULL;
    bool found = ppn_json_count(answer, "damaged_files") > 0 ||
                 (is_set(answer, "dangling") && !is_set(record, "dangling"));

    if (found && (repaired || !was_blocked)) {
        if (backup_has_passed(now_ms, verify_time(record, "found_at"), BACKUP_DAMAGE_S))
            put_number(record, "lost_backups", 0);
        put_number(record, "found_at", (uint64_t)now_ms);
    }
    if (found && repaired) {
        put_number(record, "repair_order", slice->last_change);
        put_number(record, "damaged_files",
                   ppn_json_count(record, "damaged_files") +
                       ppn_json_count(answer, "damaged_files"));
    }
    put_number(record, "lost_backups",
               ppn_json_count(record, "lost_backups") + ppn_json_count(answer, "lost_backups"));

    for (void *at = json_object_iter(all);
         at != NULL && json_object_size(named) < VERIFY_DAMAGED_MAX;
         at = json_object_iter_next(all, at))
        (void)json_object_set(named, json_object_iter_key(at), json_object_iter_value(at));
    (void)ppn_json_put(record, "damaged", named);
    put_number(record, "damaged_backups", json_object_size(all));
    put_number(record, "survey_order", slice->last_change);
    copy_field(record, answer, "dangling");
}

static void record_progress(json_t *record, const struct verify_slice *slice, uint64_t now_ms)
{
    const json_t *answer = slice->answer;
    bool finished = is_set(answer, "finished");

    copy_field(record, answer, "pending");
    copy_field(record, answer, "obstacle");
    copy_field(record, answer, "total_bytes");
    if (finished) {
        put_number(record, "failed_at", json_object_get(answer, "obstacle") != NULL ? now_ms : 0);
        (void)json_object_del(record, "note");
    }

    if (slice->scope == BACKUP_VERIFY_SHARE) {
        copy_field(record, answer, "after");
        put_number(record, "share_bytes", ppn_json_count(answer, "read_bytes"));
    }
    if (is_set(answer, "wrapped"))
        put_number(record, "wrapped_at", now_ms);
    if (finished && slice->scope >= BACKUP_VERIFY_SHARE) {
        put_number(record, "verified_at", now_ms);
        copy_field(record, answer, "read_bytes");
    }
}

json_t *verify_record_after(const struct node_backups *backups, const char *key,
                            const struct verify_slice *slice)
{
    const json_t *before = record_of(backups, key);
    json_t *record = json_is_object(before) ? json_deep_copy(before) : json_object();
    uint64_t now_ms = (uint64_t)verify_clock(backups).unix_ms;
    enum ppn_error error = slice->failure != NULL ? slice->failure->code : PPN_OK;
    char note[PPN_PROTECTION_NOTE_MAX + 1];

    if (json_object_get(slice->answer, "damaged") != NULL)
        record_survey(record, slice, (int64_t)now_ms);
    if (error == PPN_OK)
        record_progress(record, slice, now_ms);
    else
        put_number(record, "failed_at", now_ms);

    if (error != PPN_OK && error != PPN_ERROR_CANCELLED && error != PPN_ERROR_UNREACHABLE) {
        report_note(note, "%s", slice->failure->text);
        (void)ppn_json_put(record, "note", json_string(note));
    }

    /* Cancelled work counts as done, so that it does not start again before the next week. */
    if (error != PPN_ERROR_CANCELLED && !is_set(slice->answer, "finished"))
        return record;
    if (slice->suspected_ms != 0)
        put_number(record, "suspicion_at", (uint64_t)slice->suspected_ms);
    if (slice->scope >= BACKUP_VERIFY_SHARE) {
        put_number(record, "share_at", now_ms);
        put_number(record, "share_bytes", 0);
    }
    if (slice->scope == BACKUP_VERIFY_ALL && slice->suspected_ms != 0)
        put_number(record, "all_at", now_ms);
    return record;
}

/* ---- for backups and retention ---- */

bool node_verify_is_damaged(const struct node_backups *backups, const char *key, const char *backup,
                            uint64_t *lost_bytes)
{
    const json_t *damaged = json_object_get(record_of(backups, key), "damaged");
    char id[RESTIC_SHORT_ID + 1];

    (void)snprintf(id, sizeof(id), "%.*s", RESTIC_SHORT_ID, backup);
    if (lost_bytes != NULL)
        *lost_bytes = ppn_json_count(damaged, id);
    return json_object_get(damaged, id) != NULL;
}

/* A lost snapshot file does not tell whose backup it was, so every VM gets a new one. */
bool node_verify_needs_backup(const struct node_backups *backups, const struct report_event *made)
{
    const json_t *record = record_of(backups, made->repo);

    return made->order <= ppn_json_count(record, "repair_order") &&
           (ppn_json_count(record, "lost_backups") > 0 ||
            node_verify_is_damaged(backups, made->repo, made->snapshot, NULL));
}

bool node_verify_may_forget(const struct node_backups *backups, const char *key)
{
    const json_t *record = record_of(backups, key);

    return ppn_json_count(record, "damaged_backups") <= VERIFY_DAMAGED_MAX &&
           (json_object_get(record, "obstacle") == NULL ||
            node_report_last_made(backups->verifier->report, key) <=
                ppn_json_count(record, "survey_order"));
}

bool node_verify_may_prune(const struct node_backups *backups, const char *key, bool full)
{
    bool dangling = is_set(record_of(backups, key), "dangling");
    char *urgent = backups->verifier->full;

    if (dangling && full)
        (void)ppn_text_copy(urgent, RESTIC_REPOSITORY_KEY_TEXT, key);
    else if (strcmp(urgent, key) == 0)
        urgent[0] = '\0';
    return !dangling;
}

/* ---- for people ---- */

struct search {
    const struct node_backups *backups;
    const char *key;
    char *name;
};

static bool find_unprotected(void *context, const struct node_vm *vm)
{
    const struct search *search = context;
    const struct report_event *made =
        node_report_find(search->backups->verifier->report, &vm->info.id, REPORT_MADE, search->key);

    if (vm->info.status.state == PPN_VM_TRASHED ||
        !node_verify_is_damaged(search->backups, search->key, made->snapshot, NULL))
        return true;

    memcpy(search->name, vm->info.config.name, PPN_NAME_MAX + 1);
    return false;
}

struct verify_status node_verify_status(const struct node_backups *backups, const char *key)
{
    const json_t *record = record_of(backups, key);
    const json_t *limit = verify_get(backups, VERIFY_LIMIT_PREFIX, key);
    bool off = json_object_size(limit) > 0 && ppn_json_count(limit, "bytes") == 0;
    struct verify_status status = {.found_ms = verify_time(record, "found_at"),
                                   .damaged_files = ppn_json_count(record, "damaged_files"),
                                   .damaged_backups = ppn_json_count(record, "damaged_backups"),
                                   .note = off ? "" : ppn_json_text(record, "note"),
                                   .obstacle = ppn_json_text(record, "obstacle")};

    status.recent = status.found_ms != 0 && !backup_has_passed(verify_clock(backups).unix_ms,
                                                               status.found_ms, BACKUP_DAMAGE_S);
    status.lost_backups = status.recent ? ppn_json_count(record, "lost_backups") : 0;
    if (status.damaged_backups > 0)
        node_vm_each(backups->flows->directory, find_unprotected,
                     &(struct search){backups, key, status.vm});
    return status;
}

json_t *node_verify_json(const struct node_backups *backups, const struct restic_repository *repo)
{
    char key[RESTIC_REPOSITORY_KEY_TEXT];
    restic_repository_key(repo->location.text, key);

    const json_t *record = record_of(backups, key);
    struct verify_status status = node_verify_status(backups, key);
    uint64_t limit = verify_facts(backups, repo).limit_bytes;
    uint64_t total = ppn_json_count(record, "total_bytes"),
             share = backup_verify_share(total, limit);
    json_t *shown = json_pack(
        "{s:s, s:o, s:b}", "note", status.obstacle[0] != '\0' ? status.obstacle : status.note,
        "limit_bytes",
        limit < BACKUP_VERIFY_NO_LIMIT ? json_integer((json_int_t)limit) : json_null(),
        "default_limit", json_object_size(verify_get(backups, VERIFY_LIMIT_PREFIX, key)) == 0);

    put_number(shown, "verified_unix_ms", ppn_json_count(record, "verified_at"));
    put_number(shown, "completed_unix_ms", ppn_json_count(record, "wrapped_at"));
    put_number(shown, "read_bytes", ppn_json_count(record, "read_bytes"));
    put_number(shown, "total_bytes", total);
    put_number(shown, "rotation_weeks", share > 0 ? (total + share - 1) / share : 0);
    put_number(shown, "damage_unix_ms", (uint64_t)status.found_ms);
    put_number(shown, "repaired_files", status.damaged_files);
    put_number(shown, "damaged_backups", status.damaged_backups);
    put_number(shown, "lost_backups", status.lost_backups);
    return shown;
}
