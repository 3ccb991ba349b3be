// SPDX-License-Identifier: ISC
/* Decides what an expiry deletes. */

#include <sodium.h>

#include "lib/base/json.h"
#include "lib/base/step.h"
#include "node/vms/directory.h"
#include "services/backup/core/backup_forgery.h"
#include "services/backup/destination/verify_record.h"
#include "services/backup/destination/verify_state.h"
#include "services/backup/retention/deletion.h"
#include "services/backup/retention/expiry.h"
#include "services/backup/state/schedule_setting.h"

struct planner {
    struct node_retention retention;
    const struct node_restic_result *listed;
    struct backup_item *items;
    json_t *vms, *expired, *forgeries, *groups;
    json_t *expired_ids; /* its keys are the ids of all expired backups */
    int64_t now_ms;
    uint32_t forgery_count;
    bool trust_dates, failed;
};

struct node_restic *node_expiry_list(const struct node_backups *backups,
                                     const struct node_restic_request *request)
{
    return node_restic_order(backups->restics, request, json_pack("{s:s}", "verb", "uploads"));
}

enum ppn_error node_expiry_check(const struct node_backups *backups, const char *key,
                                 struct ppn_failure *failure)
{
    if (node_verify_may_forget(backups, key))
        return PPN_OK;

    bool blocked = node_verify_status(backups, key).obstacle[0] != '\0';
    return ppn_fail_with(
        failure, PPN_ERROR_CORRUPT, blocked ? PPN_NEXT(REPAIR_BACKUPS) : PPN_NEXT(VERIFY_BACKUPS),
        "no backup can expire until PPN knows which ones are intact. Run {next} first");
}

/* Without a schedule for this destination, the rule keeps everything. */
static struct backup_retention rule_for(const struct node_backups *backups, const char *location)
{
    struct schedule_setting setting;

    if (!schedule_setting_read(node_shared_get(backups->shared, SCHEDULE_SETTING_NAME), &setting) ||
        (strcmp(setting.repo, location) != 0 && strcmp(setting.second_repo, location) != 0))
        return (struct backup_retention){.every_s = BACKUP_DAY_S};
    return (struct backup_retention){setting.plan.keep, setting.plan.every_s,
                                     verify_clock(backups).zone};
}

static void append(struct planner *planner, json_t *list, json_t *value)
{
    planner->failed |= json_array_append_new(list, value) != 0;
}

static int64_t upload_time(const struct planner *planner, const struct restic_snapshot *snapshot)
{
    return verify_time(json_object_get(planner->listed->answer, "uploads"), snapshot->id);
}

static void show(struct planner *planner, json_t *list, const struct restic_snapshot *snapshot,
                 const char *reason)
{
    if (json_array_size(list) < EXPIRY_SHOWN_MAX)
        append(planner, list,
               json_pack("{s:s, s:s, s:I, s:I, s:s*}", "id", snapshot->id, "name", snapshot->name,
                         "time_unix_ms", (json_int_t)snapshot->unix_ms, "uploaded_unix_ms",
                         (json_int_t)upload_time(planner, snapshot), "reason", reason));
}

static void expire(struct planner *planner, json_t *ids, const struct restic_snapshot *snapshot)
{
    append(planner, ids, json_string(snapshot->id));
    planner->failed |= !ppn_json_put(planner->expired_ids, snapshot->id, json_true());
    show(planner, planner->expired, snapshot, NULL);
}

static void add_vm(struct planner *planner, const struct ppn_request_id *vm, const char *name,
                   json_t *ids, size_t kept, bool removed)
{
    append(planner, planner->vms,
           json_pack("{s:o, s:s, s:I, s:I, s:b}", "vm", ppn_json_uuid(vm), "name", name, "expired",
                     (json_int_t)json_array_size(ids), "kept", (json_int_t)kept, "removed",
                     removed));
    append(planner, planner->groups,
           json_pack("{s:s, s:O, s:o*}", "name", name, "ids", ids, "removed",
                     removed ? ppn_json_uuid(vm) : NULL));
}

static void apply_rule(struct planner *planner, const struct ppn_request_id *vm, size_t count)
{
    const struct node_retention *retention = &planner->retention;
    const char *made = node_latest_backup(retention->backups, retention->event.repo, vm);

    for (struct backup_item *item = planner->items; item < planner->items + count; item++) {
        const struct restic_snapshot *snapshot = &planner->listed->snapshots[item->index];
        item->uploaded_ms = upload_time(planner, snapshot);
        item->pinned |= made[0] != '\0' && strncmp(snapshot->id, made, strlen(made)) == 0;
    }

    if (planner->trust_dates)
        (void)backup_retain(&retention->rule, planner->items, count);
    else
        (void)backup_retain_guarded(&retention->rule, planner->now_ms, planner->items, count);
}

static bool plan_vm(void *context, const struct node_vm *vm)
{
    static const char *const reasons[] = {[BACKUP_FORGERY_DATE] = "date",
                                          [BACKUP_FORGERY_SEQUENCE] = "sequence",
                                          [BACKUP_FORGERY_FLOOD] = "flood"};
    struct planner *planner = context;
    size_t count =
        node_retention_items(&planner->retention, planner->listed, &vm->info.id, planner->items);
    bool spared = vm->info.config.protection.no_backup ||
                  node_retention_keeps_all(planner->retention.report, &vm->info);
    if (count == 0)
        return true;

    json_auto_t *ids = json_array();
    apply_rule(planner, &vm->info.id, count);
    for (const struct backup_item *item = planner->items; item < planner->items + count; item++) {
        const struct restic_snapshot *snapshot = &planner->listed->snapshots[item->index];
        if (item->forget && !spared)
            expire(planner, ids, snapshot);
        if (item->forgery > BACKUP_FORGERY_NEAR) {
            planner->forgery_count++;
            show(planner, planner->forgeries, snapshot, reasons[item->forgery]);
        }
    }

    add_vm(planner, &vm->info.id, vm->info.config.name, ids, count - json_array_size(ids), false);
    return true;
}

/* A newer backup shows that the VM still exists, for example in another pool. */
static bool still_exists(const struct planner *planner, const struct backup_deletion *deletion)
{
    const struct node_restic_result *listed = planner->listed;
    struct node_vm vm;

    for (size_t i = 0; i < listed->count; i++)
        if (ppn_request_id_equal(&listed->snapshots[i].vm, &deletion->vm) &&
            listed->snapshots[i].sequence > deletion->sequence)
            return true;
    return node_vm_by_id(planner->retention.backups->flows->directory, &deletion->vm, &vm) ==
           PPN_OK;
}

static void plan_deletions(struct planner *planner)
{
    const struct node_retention *retention = &planner->retention;
    const struct node_restic_result *listed = planner->listed;
    struct backup_deletion deletion;

    for (uint32_t cursor = 0;
         node_deletion_next(retention->backups, retention->event.repo, &cursor, &deletion);) {
        if (!node_deletion_is_due(retention->backups, retention->event.repo, &deletion) ||
            still_exists(planner, &deletion))
            continue;

        json_auto_t *ids = json_array();
        for (size_t i = 0; i < listed->count; i++)
            if (listed->snapshots[i].complete &&
                ppn_request_id_equal(&listed->snapshots[i].vm, &deletion.vm))
                expire(planner, ids, &listed->snapshots[i]);
        add_vm(planner, &deletion.vm, deletion.name, ids, 0, true);
    }
}

/* An incomplete snapshot that is ahead of its VM's complete ones may belong to a running backup. */
static size_t plan_leftovers(struct planner *planner)
{
    const struct restic_snapshot *all = planner->listed->snapshots,
                                 *end = all + planner->listed->count;
    json_auto_t *latest = json_object();
    json_auto_t *ids = json_array();
    char vm[PPN_UUID_TEXT];

    for (const struct restic_snapshot *one = all; one < end; one++) {
        ppn_request_id_text(&one->vm, vm);
        if (one->complete && one->sequence > ppn_json_count(latest, vm))
            (void)ppn_json_put(latest, vm, json_integer((json_int_t)one->sequence));
    }

    for (const struct restic_snapshot *one = all; one < end; one++) {
        ppn_request_id_text(&one->vm, vm);
        if (!one->complete && one->format <= RESTIC_FORMAT &&
            (one->sequence <= ppn_json_count(latest, vm) ||
             restic_snapshot_is_abandoned(one, planner->now_ms)))
            append(planner, ids, json_string(one->id));
    }

    append(planner, planner->groups, json_pack("{s:O}", "ids", ids));
    return json_array_size(ids);
}

/* The digest covers only the expired backups, because leftovers appear and disappear while backups
 * run. */
static json_t *digest_of(const struct planner *planner)
{
    uint8_t digest[EXPIRY_DIGEST_TEXT / 2];
    crypto_generichash_state state;

    (void)crypto_generichash_init(&state, NULL, 0, sizeof(digest));
    for (size_t i = 0; i < planner->listed->count; i++) {
        const char *id = planner->listed->snapshots[i].id;
        if (json_object_get(planner->expired_ids, id) != NULL)
            (void)crypto_generichash_update(&state, (const uint8_t *)id, strlen(id));
    }
    (void)crypto_generichash_final(&state, digest, sizeof(digest));
    return ppn_json_hex(digest, sizeof(digest));
}

static json_t *make_plan(struct planner *planner, const char *location)
{
    char keep[BACKUP_KEEP_TEXT];

    node_vm_each(planner->retention.backups->flows->directory, plan_vm, planner);
    plan_deletions(planner);
    size_t leftovers = plan_leftovers(planner);
    if (planner->failed)
        return NULL;

    backup_keep_text(&planner->retention.rule.keep, keep);
    return json_pack("{s:s, s:s, s:o, s:O, s:O, s:I, s:O, s:I, s:I, s:O}", "place", location,
                     "keep", keep, "plan", digest_of(planner), "vms", planner->vms, "expired",
                     planner->expired, "expired_count",
                     (json_int_t)json_object_size(planner->expired_ids), "forgeries",
                     planner->forgeries, "forgery_count", (json_int_t)planner->forgery_count,
                     "leftovers", (json_int_t)leftovers, "groups", planner->groups);
}

json_t *node_expiry_plan(const struct node_backups *backups, const char *location,
                         const struct node_restic_result *listed, bool trust_dates)
{
    struct planner planner = {.retention = {.backups = backups,
                                            .report = backups->verifier->report,
                                            .rule = rule_for(backups, location)},
                              .listed = listed,
                              .items = calloc(listed->count + 1, sizeof(struct backup_item)),
                              .vms = json_array(),
                              .expired = json_array(),
                              .forgeries = json_array(),
                              .groups = json_array(),
                              .expired_ids = json_object(),
                              .now_ms = verify_clock(backups).unix_ms,
                              .trust_dates = trust_dates};

    restic_repository_key(location, planner.retention.event.repo);
    json_t *plan = planner.items != NULL ? make_plan(&planner, location) : NULL;

    free(planner.items);
    json_decref(planner.vms);
    json_decref(planner.expired);
    json_decref(planner.forgeries);
    json_decref(planner.groups);
    json_decref(planner.expired_ids);
    return plan;
}
