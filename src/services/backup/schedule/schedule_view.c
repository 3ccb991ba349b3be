// SPDX-License-Identifier: ISC
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/advice_json.h"
#include "lib/os/os_time_text.h"
#include "lib/os/os_zone.h"
#include "node/membership/time.h"
#include "node/pool/shared_settings.h"
#include "node/vms/directory.h"
#include "services/backup/destination/verify_record.h"
#include "services/backup/protection/append_only.h"
#include "services/backup/schedule/schedule.h"
#include "services/backup/schedule/schedule_state.h"
#include "services/backup/state/hold.h"
#include "services/backup/state/suspicion.h"

struct backup_clock schedule_clock(const struct node_schedule *schedule)
{
    int64_t unix_ms = node_time_now(schedule->flows->time).unix_ms;
    unix_ms = unix_ms < 1 ? 1 : unix_ms > BACKUP_TIME_MAX_MS ? BACKUP_TIME_MAX_MS : unix_ms;
    return (struct backup_clock){unix_ms, os_zone_offset_s};
}

static const struct report_event *later(const struct report_event *a, const struct report_event *b)
{
    return a->order >= b->order ? a : b;
}

const struct report_event *schedule_verdict(const struct node_schedule *schedule,
                                            const struct ppn_request_id *vm, const char *repo)
{
    return later(node_report_find(schedule->report, vm, REPORT_TEST_PASSED, repo),
                 node_report_find(schedule->report, vm, REPORT_TEST_FAILED, repo));
}

/* When the waiting change takes effect for the VM, or for the schedule if `vm` is NULL. Returns 0
 * if no change is waiting. */
static int64_t change_due_ms(const struct node_schedule *schedule, const struct ppn_vm_info *vm)
{
    const struct report_event *waited =
        node_report_find(schedule->report, vm != NULL ? &vm->id : NULL, REPORT_WAITED, WAIT_KEY);
    int64_t asked_ms = vm != NULL ? waited->first_ms : schedule->setting.waiting.asked_ms;
    if (!schedule->on || asked_ms == 0 ||
        (vm != NULL && !(schedule_covers(vm) && retention_waits(waited))))
        return 0;
    return (waited->first_ms == asked_ms ? waited->at_ms - waited->data_ms : asked_ms) +
           SCHEDULE_WAIT_MS;
}

/* ---- one VM ---- */

static void explain_overdue(const struct node_schedule *schedule, const struct ppn_node_id *node,
                            struct ppn_protection_status *status)
{
    const struct node_pool *pool = schedule->flows->pool;
    struct ppn_advice tasks = PPN_NEXT(LIST_TASKS);
    char *note = status->backup_note;
    struct ppn_node_id runner;
    char scratch[PPN_FINGERPRINT_TEXT];
    if (!schedule_runner(schedule, &runner))
        report_note(note, "overdue: no machine that can open %s is on",
                    schedule_disks_location(schedule));
    else if (!ppn_node_id_equal(node, &pool->identity.id) && !node_member_alive(pool, node))
        report_note(note, "overdue: its machine %s is off", node_member_name(pool, node, scratch));
    /* A pool that was off is about to catch up, and that is not a failure. */
    else if (ppn_due(ppn_after(pool->started, ppn_seconds(schedule->setting.plan.every_s / 4)),
                     os_now(pool->loop))) {
        ppn_advise(note, sizeof(status->backup_note), &tasks,
                   "overdue: %s has not run the backup yet; see {next}",
                   node_member_name(pool, &runner, scratch));
        status->backup_advice = ppn_advice_pack(tasks);
    }
}

static void explain_backup(const struct node_schedule *schedule, const struct ppn_node_id *node,
                           struct ppn_vm_info *info)
{
    const struct report_event *made = schedule_disks_find(schedule, &info->id, REPORT_MADE);
    const struct report_event *failed = schedule_disks_find(schedule, &info->id, REPORT_FAILED);
    const struct report_event *away = schedule_disks_find(schedule, NULL, REPORT_FAILED);
    struct ppn_protection_status *status = &info->status.protection;
    int64_t since_ms = made->at_ms != 0 ? made->at_ms : info->status.created_unix_ms;
    if (since_ms < schedule->setting.since_ms || since_ms > BACKUP_TIME_MAX_MS)
        since_ms = schedule->setting.since_ms;
    if (away->order > failed->order && away->order > schedule_disks_last_made(schedule))
        failed = away;
    if (failed->order > made->order) {
        report_note(status->backup_note, "%s", failed->note);
        status->backup_advice = failed->advice;
    } else if (node_settled(schedule->flows->pool) &&
               backup_overdue(&schedule->setting.plan, schedule_clock(schedule), since_ms)) {
        explain_overdue(schedule, node, status);
    }
}

/* The report of the destination with the VM's newest good backup. That is usually the latest one. */
static const struct report_event *best_backup(const struct node_schedule *schedule,
                                              const struct report_event *latest)
{
    const struct node_backups *backups = schedule->backups;
    const struct report_event *best = latest;
    struct restic_repository repo;
    char key[RESTIC_REPOSITORY_KEY_TEXT];
    if (node_verify_good_ms(backups, latest) == latest->data_ms)
        return latest;

    for (uint32_t cursor = 0; node_repository_next(backups, &cursor, &repo);) {
        restic_repository_key(repo.location.text, key);
        const struct report_event *made =
            node_report_find(schedule->report, &latest->vm, REPORT_MADE, key);
        if (node_verify_good_ms(backups, made) > node_verify_good_ms(backups, best))
            best = made;
    }
    sodium_memzero(&repo, sizeof(repo));
    return best;
}

static void explain_damage(const struct node_schedule *schedule, const struct report_event *latest,
                           struct ppn_protection_status *status)
{
    if (node_verify_good_ms(schedule->backups, latest) == latest->data_ms)
        return;

    report_note(status->backup_note, "its latest backup is %s",
                node_is_suspect(schedule->backups, latest->repo)
                    ? "suspect, because the destination has damage that is not checked yet"
                    : "damaged");
}

static void describe(const struct node_schedule *schedule, const struct ppn_node_id *node,
                     struct ppn_vm_info *info)
{
    const struct node_pool *pool = schedule->flows->pool;
    struct ppn_protection_status *status = &info->status.protection;
    struct node_member member;
    if (!node_shared_trusted(pool, &pool->identity.id))
        return;
    const struct report_event *latest =
        node_report_find(schedule->report, &info->id, REPORT_MADE, NULL);
    const struct report_event *made = best_backup(schedule, latest);
    const struct report_event *passed =
        node_report_find(schedule->report, &info->id, REPORT_TEST_PASSED, NULL);
    const struct report_event *untried =
        node_report_find(schedule->report, &info->id, REPORT_TEST_INCONCLUSIVE,
                         schedule->disks.count > 1 ? schedule->key : NULL);
    const struct report_event *verdict = schedule_verdict(schedule, &info->id, NULL);
    status->backup_unix_ms = node_verify_good_ms(schedule->backups, made);
    status->backup_node[0] = status->backup_note[0] = status->backup_advice.text[0] = '\0';
    for (uint32_t i = 0; i < schedule->folder_count; i++)
        if (strcmp(schedule->folders[i].key, made->repo) == 0 &&
            node_member_now(pool, &schedule->folders[i].node, &member))
            (void)ppn_text_copy(status->backup_node, sizeof(status->backup_node), member.name);
    status->restore_test_unix_ms = passed->at_ms;
    status->restore_test_boot_s = passed->boot_s;
    status->restore_test_app = passed->app;
    bool covered = schedule->on && schedule_covers(info);
    if (verdict->kind != REPORT_TEST_FAILED && covered &&
        schedule->setting.plan.restore_test_s != 0)
        verdict = later(verdict, untried);
    report_note(status->restore_test_note, "%s", verdict->note);
    status->restore_test_advice = verdict->advice;
    if (covered)
        explain_backup(schedule, node, info);
    if (schedule_covers(info) && schedule->second->on && status->backup_note[0] == '\0')
        explain_backup(schedule->second, node, info);
    if (status->backup_note[0] == '\0' && info->status.state != PPN_VM_TRASHED)
        explain_damage(schedule, latest, status);
}

void schedule_describe(void *context, struct node_vm *vm)
{
    describe(context, &vm->node, &vm->info);
}

void schedule_describe_own(void *context, struct ppn_vm_info *info)
{
    const struct node_schedule *schedule = context;
    describe(schedule, &schedule->flows->pool->identity.id, info);
}

/* ---- all VMs ---- */

struct view {
    const struct node_schedule *schedule;
    json_t *vms;
};

static bool add_vm(void *context, const struct node_vm *vm)
{
    const struct view *view = context;
    const struct ppn_protection_status *status = &vm->info.status.protection;
    const struct report_event *passed =
        node_report_find(view->schedule->report, &vm->info.id, REPORT_TEST_PASSED, NULL);
    const struct report_event *made =
        node_report_find(view->schedule->report, &vm->info.id, REPORT_MADE, NULL);
    const char *sign = report_sign_word(passed);
    const struct node_schedule *second = view->schedule->second;
    int64_t second_ms =
        second->on ? node_verify_good_ms(second->backups,
                                         schedule_disks_find(second, &vm->info.id, REPORT_MADE))
                   : 0;
    char id[PPN_UUID_TEXT];
    ppn_request_id_text(&vm->info.id, id);
    if (vm->info.status.state == PPN_VM_TRASHED)
        return true;
    struct ppn_advice backup = ppn_advice_unpack(&status->backup_advice);
    struct ppn_advice proof = ppn_advice_unpack(&status->restore_test_advice);
    json_t *row =
        json_pack("{s:s, s:s, s:b, s:I, s:s, s:I, s:I, s:s, s:s, s:I, s:I}", "id", id, "name",
                  vm->info.config.name, "no_backup", vm->info.config.protection.no_backup,
                  "backup_unix_ms", (json_int_t)status->backup_unix_ms, "backup_note",
                  status->backup_note, "proof_unix_ms", (json_int_t)status->restore_test_unix_ms,
                  "proof_boot_s", (json_int_t)status->restore_test_boot_s, "proof_sign", sign,
                  "proof_note", status->restore_test_note, "thinning_unix_ms",
                  (json_int_t)change_due_ms(view->schedule, &vm->info), "second_backup_unix_ms",
                  (json_int_t)second_ms);
    (void)json_object_update_new(
        row, json_pack("{s:I, s:I}", "proof_verified_bytes", (json_int_t)passed->verified_bytes,
                       "proof_data_bytes", (json_int_t)passed->data_bytes));
    (void)json_object_set_new(row, "has_backups", json_boolean(made->order != 0));
    (void)json_object_set_new(row, "on_hold",
                              json_boolean(backup_is_held(view->schedule->report, &vm->info)));
    (void)ppn_advice_set(row, "backup_note_advice", &backup);
    (void)json_array_append_new(view->vms, ppn_advice_set(row, "proof_note_advice", &proof));
    return true;
}

/* The event's note says why old backups cannot be removed, and is "" if retention works. */
static const struct report_event *retention_event(const struct node_schedule *schedule)
{
    static const struct report_event none;
    const char *keys[] = {schedule->key, schedule->second->key};
    const struct report_event *event = &none;
    for (size_t i = 0; i < (schedule->second->on ? 2U : 1U); i++) {
        if ((i == 0 && !schedule->on) ||
            node_is_append_only(schedule->backups,
                                i == 0 ? &schedule->repo : &schedule->second->repo))
            continue;
        event = node_report_find(schedule->report, NULL, REPORT_RETENTION_RAN, keys[i]);
        if (event->note[0] == '\0')
            event = node_report_find(schedule->report, NULL, REPORT_PRUNED, keys[i]);
        if (event->note[0] != '\0')
            break;
    }
    return event;
}

static json_t *unnamed_json(const struct node_schedule *schedule)
{
    json_t *list = json_array();
    struct restic_repository repo;
    for (uint32_t i = schedule->disks.named; i < schedule->disks.count; i++)
        if (node_repository_find(schedule->backups, schedule->disks.keys[i], &repo, NULL) == PPN_OK)
            (void)json_array_append_new(list, json_string(repo.location.text));
    return list;
}

static json_t *obstacles_json(const struct node_schedule *schedule)
{
    struct schedule_obstacle obstacles[SCHEDULE_OBSTACLES_MAX];
    json_t *list = json_array();
    for (size_t i = 0, count = node_schedule_obstacles(schedule, obstacles); i < count; i++) {
        json_t *item =
            json_pack("{s:s, s:s, s:s}", "place", obstacles[i].location, "reason",
                      backup_obstacle_word(obstacles[i].kind), "note", obstacles[i].why.text);
        (void)json_array_append_new(list,
                                    ppn_advice_set(item, "note_advice", &obstacles[i].why.advice));
    }
    return list;
}

/* If one of two disks has been forgotten, only the other one is shown. */
static json_t *named_json(const struct node_schedule *schedule)
{
    struct schedule_setting shown = schedule->setting;
    (void)ppn_text_copy(shown.repo, sizeof(shown.repo), schedule_disks_location(schedule));
    if (schedule->disks.named < 2)
        shown.other_repo[0] = '\0';
    return schedule_setting_json(&shown);
}

static json_t *setting_json(const struct node_schedule *schedule)
{
    json_t *object = named_json(schedule);
    char scratch[PPN_FINGERPRINT_TEXT];
    struct ppn_node_id runner;
    const char *name = schedule_runner(schedule, &runner)
                           ? node_member_name(schedule->flows->pool, &runner, scratch)
                           : "";
    int64_t next_ms = backup_next_slot_ms(&schedule->setting.plan, schedule_clock(schedule));
    const struct report_event *retention = retention_event(schedule);
    struct ppn_advice advice = ppn_advice_unpack(&retention->advice);
    (void)json_object_del(object, "version");
    (void)json_object_del(object, "second_since_unix_ms");
    (void)json_object_update_new(object,
                                 json_pack("{s:s, s:I, s:s}", "runner", name, "next_unix_ms",
                                           (json_int_t)next_ms, "retention_note", retention->note));
    (void)ppn_advice_set(object, "retention_note_advice", &advice);
    (void)json_object_update_new(
        object, json_pack("{s:s*, s:o, s:b}", "present_place",
                          schedule->on ? schedule->repo.location.text : NULL, "spare_places",
                          unnamed_json(schedule), "runner_outdated", false));
    (void)json_object_set_new(object, "obstacles", obstacles_json(schedule));
    (void)json_object_set_new(json_object_get(object, "waiting"), "due_unix_ms",
                              json_integer(change_due_ms(schedule, NULL)));
    return object;
}

json_t *node_schedule_json(const struct node_schedule *schedule)
{
    struct view view = {.schedule = schedule, .vms = json_array()};
    node_vm_each(schedule->flows->directory, add_vm, &view);
    return json_pack("{s:o, s:o}", "schedule",
                     schedule->is_set ? setting_json(schedule) : json_null(), "vms", view.vms);
}

const char *node_schedule_prune_failure(const struct node_schedule *schedule)
{
    return schedule != NULL && schedule->is_set ? retention_event(schedule)->note : "";
}

/* ---- changes that wait ---- */

bool node_schedule_notice(const struct node_schedule *schedule, const struct ppn_vm_info *vm,
                          struct schedule_notice *notice)
{
    int64_t due_ms = schedule != NULL ? change_due_ms(schedule, vm) : 0;
    char now[BACKUP_KEEP_TEXT], then[BACKUP_KEEP_TEXT], every[BACKUP_WORD_TEXT];
    if (due_ms == 0)
        return false;
    const struct schedule_waiting *waiting = &schedule->setting.waiting;
    struct os_time_text due = os_time_text(due_ms, OS_TIME_DAY);
    const char *day = due.text;
    backup_keep_text(&schedule->setting.plan.keep, now);
    if (vm != NULL) {
        notice->asked_ms =
            node_report_find(schedule->report, &vm->id, REPORT_WAITED, WAIT_KEY)->first_ms;
        (void)snprintf(notice->text, sizeof(notice->text),
                       "old backups of %s will be deleted starting %s: it is in the schedule "
                       "again, which keeps %s",
                       vm->config.name, day, now);
        notice->advice = PPN_NEXT(BACKUP_OFF, vm->config.name);
        ppn_advise(notice->fix, sizeof(notice->fix), &notice->advice, "exclude it again: {next}");
        return true;
    }
    backup_keep_text(&waiting->keep, then);
    backup_every_text(waiting->every_s, every);
    notice->asked_ms = waiting->asked_ms;
    (void)snprintf(
        notice->text, sizeof(notice->text),
        "old backups will be deleted starting %s: %s asked to back up every %s and keep only %s",
        day, waiting->by, every, then);
    notice->advice = PPN_NEXT(KEEP_BACKUPS, now);
    ppn_advise(notice->fix, sizeof(notice->fix), &notice->advice,
               "cancel it in the web UI, under Backups, or with: {next}");
    return true;
}
