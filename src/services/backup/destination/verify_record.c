// SPDX-License-Identifier: ISC
#include "services/backup/destination/verify_record.h"

#include "lib/base/json.h"
#include "node/vms/directory.h"
#include "services/backup/destination/verify_state.h"
#include "services/backup/restic/restic_order.h"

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

static bool has_loss(const json_t *record)
{
    return is_set(record, "dangling") || json_object_get(record, "obstacle") != NULL ||
           json_object_size(json_object_get(record, "mismatched")) > 0;
}

struct backup_verify_facts verify_facts(const struct node_backups *backups,
                                        const struct restic_repository *repo)
{
    char key[RESTIC_REPOSITORY_KEY_TEXT];
    restic_repository_key(repo->location.text, key);

    struct suspicion suspicion = node_suspicion_of(backups, key);
    const json_t *record = record_of(backups, key);
    const json_t *limit = verify_get(backups, VERIFY_LIMIT_PREFIX, key);
    bool is_local = repo->location.kind == RESTIC_FOLDER || repo->location.kind == RESTIC_SMB;
    uint64_t usual = is_local ? BACKUP_VERIFY_NO_LIMIT : BACKUP_VERIFY_SERVER_LIMIT;

    return (struct backup_verify_facts){
        .limit_bytes = json_object_size(limit) > 0 ? ppn_json_count(limit, "bytes") : usual,
        .share_ms = verify_time(record, "share_at"),
        .all_ms = verify_time(record, "all_at"),
        .failed_ms = verify_time(record, "failed_at"),
        .total_bytes = ppn_json_count(record, "total_bytes"),
        .suspected_ms = suspicion.at_ms,
        .suspicion = suspicion.kind,
        .awaited = suspicion.awaited_ms != 0,
        .tried = suspicion.tried,
        .blocked = json_object_get(record, "obstacle") != NULL,
        .found_ms = verify_time(record, "found_at"),
        .dangling = is_set(record, "dangling"),
        .outdated = has_loss(record) &&
                    verify_last_change(backups, key) > ppn_json_count(record, "survey_order"),
        .prunes = last_forgotten(backups, key) != 0,
        .full = strcmp(backups->verifier->full, key) == 0};
}

void verify_order_add_damage(const struct node_backups *backups, const char *key, json_t *order)
{
    const json_t *record = record_of(backups, key);

    (void)json_object_update_new(
        order, json_pack("{s:o*, s:o*, s:o*}", "pending",
                         json_deep_copy(json_object_get(record, "pending")), "mismatched",
                         json_deep_copy(json_object_get(record, "mismatched")), "suspects",
                         json_deep_copy(node_suspicion_of(backups, key).suspects)));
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

static bool has_more(const json_t *answer, const json_t *record, const char *key)
{
    return json_object_size(json_object_get(answer, key)) >
           json_object_size(json_object_get(record, key));
}

static void record_survey(json_t *record, const struct verify_slice *slice, int64_t now_ms)
{
    const json_t *answer = slice->answer;
    json_t *all = json_object_get(answer, "damaged"), *named = json_object();
    bool repaired = json_object_get(answer, "obstacle") == NULL;
    bool was_blocked = json_object_get(record, "obstacle") != NULL;
    bool found = ppn_json_count(answer, "damaged_files") > 0 ||
                 (is_set(answer, "dangling") && !is_set(record, "dangling")) ||
                 has_more(answer, record, "mismatched");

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
    copy_field(record, answer, "mismatched");

    bool intact = repaired && json_object_size(all) == 0 && !is_set(answer, "dangling") &&
                  ppn_json_count(record, "lost_backups") == 0;
    copy_field(record, intact ? NULL : answer, "vms");
    put_number(record, "vms_order", slice->last_change);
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

/* Whether the slice has read every suspect, either because its order named them or because it came
 * across them itself. */
static bool has_read(const struct verify_slice *slice, const json_t *suspects)
{
    json_auto_t *all = json_deep_copy(suspects);

    for (void *at = json_object_iter(all); at != NULL; at = json_object_iter_next(all, at)) {
        const char *name = json_object_iter_key(at);
        if (json_object_get(json_object_get(slice->order, "suspects"), name) == NULL &&
            json_object_get(json_object_get(slice->answer, "suspects"), name) == NULL)
            return false;
    }
    return json_object_get(slice->answer, "damaged") != NULL;
}

/* Resolves the suspicion, or records that this was attempted. It does neither if more work is due
 * immediately. */
static void record_suspicion(const struct node_backups *backups, const char *key, json_t *record,
                             const struct verify_slice *slice)
{
    const json_t *answer = slice->answer;
    struct suspicion suspicion = node_suspicion_of(backups, key);
    struct backup_verify_facts facts = slice->facts;
    int64_t now_ms = verify_clock(backups).unix_ms;
    bool finished = is_set(answer, "finished"), all = slice->scope == BACKUP_VERIFY_ALL;
    if (suspicion.at_ms == 0)
        return;

    facts.suspicion = suspicion.kind;
    facts.total_bytes = ppn_json_count(record, "total_bytes");
    if (all && (finished || answer == NULL) && facts.suspicion > BACKUP_SUSPICION_NARROW &&
        (slice->failure == NULL || slice->failure->code != PPN_ERROR_UNREACHABLE))
        put_number(record, "all_at", (uint64_t)now_ms);

    size_t pending = json_array_size(json_object_get(answer, "pending"));
    bool current =
        suspicion.unlocated_ms == slice->unlocated_ms && has_read(slice, suspicion.suspects);
    bool found = has_more(answer, record_of(backups, key), "damaged") ||
                 ppn_json_count(answer, "damaged_files") >
                     json_array_size(json_object_get(slice->order, "pending"));

    /* The record cannot name more unrepaired files, so later surveys would overlook the rest. */
    bool overflows = pending >= RESTIC_SUSPECTS_MAX;
    if (current && !overflows &&
        ((all && finished) || backup_survey_settles(&facts, found, now_ms)))
        put_number(record, "suspicion_at", (uint64_t)suspicion.at_ms);
    else if (answer == NULL || overflows ||
             (current && finished && !backup_suspicion_reads_all(&facts, now_ms)))
        put_number(record, "suspicion_tried", (uint64_t)suspicion.at_ms);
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

    record_suspicion(backups, key, record, slice);

    /* A cancelled share counts as done, so that it does not start again before the next week. */
    if (error != PPN_ERROR_CANCELLED && !is_set(slice->answer, "finished"))
        return record;
    if (slice->scope >= BACKUP_VERIFY_SHARE) {
        put_number(record, "share_at", now_ms);
        put_number(record, "share_bytes", 0);
    }
    return record;
}

/* ---- for backups and retention ---- */

/* The survey's "vms", or NULL. PPN 0.5.0 leaves the field as it is when it surveys. */
static const json_t *surveyed_vms(const json_t *record)
{
    return ppn_json_count(record, "vms_order") == ppn_json_count(record, "survey_order")
               ? json_object_get(record, "vms")
               : NULL;
}

enum surveyed_field { LAST_SEQUENCE, LAST_INTACT_MS };

static int64_t surveyed(const json_t *record, const struct ppn_request_id *vm,
                        enum surveyed_field field)
{
    char id[PPN_UUID_TEXT];

    ppn_request_id_text(vm, id);
    return json_integer_value(json_array_get(json_object_get(surveyed_vms(record), id), field));
}

/* A backup that was reported as made has already been surveyed by its own task. */
bool node_verify_is_suspect(const struct node_backups *backups, const char *key,
                            const struct restic_snapshot *backup)
{
    const json_t *record = record_of(backups, key);
    if (node_verify_is_damaged(backups, key, backup->id, NULL))
        return false;
    if (node_is_suspect(backups, key))
        return true;
    if (!has_loss(record) || surveyed_vms(record) == NULL || backups->verifier == NULL)
        return false;

    const struct report_event *made =
        node_report_find(backups->verifier->report, &backup->vm, REPORT_MADE, key);
    return (int64_t)backup->sequence > surveyed(record, &backup->vm, LAST_SEQUENCE) &&
           strncmp(made->snapshot, backup->id, REPORT_SNAPSHOT_TEXT - 1) != 0;
}

int64_t node_verify_good_ms(const struct node_backups *backups, const struct report_event *made)
{
    const json_t *record = record_of(backups, made->repo);
    int64_t intact_ms = surveyed(record, &made->vm, LAST_INTACT_MS);
    if (made->order == 0 || node_is_suspect(backups, made->repo))
        return 0;

    /* The survey also covers a backup that has vanished, or that got a new id when it was written
     * off. */
    bool seen = surveyed_vms(record) != NULL && made->order <= ppn_json_count(record, "vms_order");
    bool doubted = seen || node_verify_is_damaged(backups, made->repo, made->snapshot, NULL);
    return doubted && intact_ms < made->data_ms ? intact_ms : made->data_ms;
}

bool node_verify_has_loss(const struct node_backups *backups, const char *key)
{
    return has_loss(record_of(backups, key));
}

json_t *node_verify_survey_order(const struct node_backups *backups, const char *key)
{
    json_t *order = json_pack("{s:s, s:i, s:b, s:b}", "verb", "verify", "limit_bytes", 0, "survey",
                              true, "read_only", true);
    verify_order_add_damage(backups, key, order);
    return order;
}

/* A lost snapshot file does not show whose backup it was, so every VM gets a new one. */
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

    return !node_is_suspect(backups, key) &&
           ppn_json_count(record, "damaged_backups") <= VERIFY_DAMAGED_MAX &&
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
    struct suspicion suspicion = node_suspicion_of(backups, key);
    struct verify_status status = {
        .found_ms = verify_time(record, "found_at"),
        .suspected_ms = suspicion.at_ms,
        .stuck = suspicion.tried,
        .damaged_files = ppn_json_count(record, "damaged_files"),
        .damaged_backups = ppn_json_count(record, "damaged_backups"),
        .note = off && suspicion.at_ms == 0 ? "" : ppn_json_text(record, "note"),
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

    (void)ppn_json_put(shown, "suspect", json_boolean(status.suspected_ms != 0));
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
