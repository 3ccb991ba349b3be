// SPDX-License-Identifier: ISC
/* Changes to the schedule. A change that deletes backups sooner is delayed, unless the owner asks
 * for it.
 *
 *   none    -> waiting    a device asks, or the stored setting does not say who asked
 *   waiting -> waiting    another such request; the waiting period starts over
 *   waiting -> none       a request names "keep" or "every" and need not wait, or ends the schedule
 *   waiting -> in force   the runner has counted SCHEDULE_WAIT_DAYS
 *
 * Invariants:
 * 1. The stored "keep" is the one in force.
 * 2. The count is in the runner's report, not in the setting, so it cannot overwrite a cancellation.
 * 3. A clock jump counts as one day at most. If the count is lost, it starts over. */

#include <stdio.h>
#include <string.h>

#include "lib/base/log.h"
#include "node/pool/shared_settings.h"
#include "node/vms/directory.h"
#include "services/backup/schedule/schedule.h"
#include "services/backup/schedule/schedule_state.h"
#include "services/backup/state/hold.h"

#define COUNT_MS ((int64_t)BACKUP_HOUR_S * 1000) /* how often the count is written */

/* `on` means that the last schedule still runs. Otherwise nothing was deleted since it ended. */
static void change(const struct node_schedule *schedule, const struct schedule_setting *last,
                   bool on, struct schedule_request request, struct schedule_setting *setting)
{
    const char *repos[] = {setting->repo, setting->other_repo, setting->second_repo};
    char key[RESTIC_REPOSITORY_KEY_TEXT];
    for (size_t i = 0; i < sizeof(repos) / sizeof(repos[0]); i++) {
        if (repos[i][0] == '\0' ||
            (on && (strcmp(repos[i], last->repo) == 0 || strcmp(repos[i], last->other_repo) == 0 ||
                    strcmp(repos[i], last->second_repo) == 0)))
            continue;
        restic_repository_key(repos[i], key);
        request.new_repo = true;
        request.has_unmanaged_backups |= node_report_last_made(schedule->report, key) != 0;
    }
    request.now_ms = schedule_clock(schedule).unix_ms;
    schedule_setting_change(last, &request, setting);
}

static const char *signer_of_setting(const struct node_schedule *schedule,
                                     char scratch[static PPN_FINGERPRINT_TEXT])
{
    struct node_shared_entry entry = {0};
    (void)node_shared_next(schedule->shared, SCHEDULE_SETTING_NAME, &(uint32_t){0}, &entry);
    return node_member_name(schedule->flows->pool, &entry.signer, scratch);
}

bool node_schedule_last(const struct node_schedule *schedule, struct schedule_setting *setting)
{
    struct schedule_setting last;
    char scratch[PPN_FINGERPRINT_TEXT];
    bool had = schedule_setting_read(node_shared_get(schedule->shared, SCHEDULE_LAST_NAME), &last);
    if (!schedule_setting_read(node_shared_get(schedule->shared, SCHEDULE_SETTING_NAME), setting)) {
        *setting = had ? last : (struct schedule_setting){0};
        setting->waiting = (struct schedule_waiting){0};
        return false;
    }
    if (had && !setting->checked) {
        if (strcmp(setting->repo, last.repo) == 0)
            memcpy(setting->other_repo, last.other_repo, sizeof(last.other_repo));
        if (strcmp(setting->repo, last.second_repo) != 0) {
            memcpy(setting->second_repo, last.second_repo, sizeof(last.second_repo));
            setting->second_since_ms = last.second_since_ms;
        }
        struct schedule_request request = {.by = signer_of_setting(schedule, scratch),
                                           .names_rule = true};
        change(schedule, &last, true, request, setting);
    }
    return true;
}

static enum ppn_error write_setting(struct node_schedule *schedule, const char *name,
                                    const struct schedule_setting *setting,
                                    node_shared_done_fn *done, void *context,
                                    struct ppn_failure *failure)
{
    json_t *value = schedule_setting_json(setting);
    enum ppn_error error = PPN_OK;
    if (value == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    if (done != NULL || !json_equal(value, node_shared_get(schedule->shared, name)))
        error = node_shared_set(schedule->shared, name, value, NODE_SHARED_PRIVATE, done, context,
                                failure);
    json_decref(value);
    return error;
}

enum ppn_error node_schedule_set(struct node_schedule *schedule, struct schedule_setting *setting,
                                 const char *device, bool names_rule, node_shared_done_fn *done,
                                 void *context, struct ppn_failure *failure)
{
    struct schedule_setting last;
    bool on = node_schedule_last(schedule, &last);
    change(schedule, &last, on, (struct schedule_request){.by = device, .names_rule = names_rule},
           setting);
    enum ppn_error error =
        write_setting(schedule, SCHEDULE_LAST_NAME, setting, NULL, NULL, failure);
    return error != PPN_OK
               ? error
               : write_setting(schedule, SCHEDULE_SETTING_NAME, setting, done, context, failure);
}

enum ppn_error node_schedule_end(struct node_schedule *schedule, node_shared_done_fn *done,
                                 void *context, struct ppn_failure *failure)
{
    struct schedule_setting last;
    enum ppn_error error =
        node_schedule_last(schedule, &last)
            ? write_setting(schedule, SCHEDULE_LAST_NAME, &last, NULL, NULL, failure)
            : PPN_OK;
    return error != PPN_OK ? error
                           : node_shared_set(schedule->shared, SCHEDULE_SETTING_NAME, NULL,
                                             NODE_SHARED_PRIVATE, done, context, failure);
}

void schedule_change_remember(struct node_schedule *schedule)
{
    struct ppn_failure failure;
    if (node_shared_get(schedule->shared, SCHEDULE_LAST_NAME) == NULL &&
        write_setting(schedule, SCHEDULE_LAST_NAME, &schedule->setting, NULL, NULL, &failure) !=
            PPN_OK)
        ppn_log(PPN_LOG_WARN, "backup-schedule", "cause=\"%s\"", failure.text);
}

/* ---- the waiting period ---- */

static const struct report_event *waited_for(const struct node_schedule *schedule,
                                             const struct ppn_vm_info *vm)
{
    return node_report_find(schedule->report, vm != NULL ? &vm->id : NULL, REPORT_WAITED, WAIT_KEY);
}

/* Adds the time up to now to the wait that began at first_ms. Returns whether to store the count. */
static bool count(struct report_event *waited, int64_t first_ms, int64_t now_ms)
{
    bool begins = waited->first_ms != first_ms;
    bool moved = now_ms >= waited->at_ms + COUNT_MS || now_ms <= waited->at_ms - COUNT_MS;
    bool waits = retention_waits(waited);
    waited->data_ms = begins ? 0 : waited->data_ms + backup_step_ms(waited->at_ms, now_ms);
    waited->kind = REPORT_WAITED;
    waited->first_ms = first_ms;
    waited->at_ms = now_ms;
    return begins || (waits && (moved || !retention_waits(waited)));
}

struct search {
    const struct node_schedule *schedule;
    int64_t now_ms;
    bool found;
    struct report_event waited;
};

/* A VM's wait begins when the schedule includes it again, and is reset when it is excluded. */
static bool count_for_vm(void *context, const struct node_vm *vm)
{
    struct search *search = context;
    search->waited = *waited_for(search->schedule, &vm->info);
    int64_t first_ms = !schedule_covers(&vm->info)    ? 0
                       : search->waited.first_ms != 0 ? search->waited.first_ms
                                                      : search->now_ms;
    search->found = retention_waits(&search->waited) &&
                    (first_ms != 0 || search->waited.first_ms != 0) &&
                    count(&search->waited, first_ms, search->now_ms);
    return !search->found;
}

static void on_in_force(void *context, const struct ppn_failure *failure)
{
    struct node_schedule *schedule = context;
    schedule->changing = false;
    if (failure == NULL)
        schedule->retention.history.write(schedule->retention.history.context, &schedule->change);
}

static enum ppn_error bring_into_force(struct node_schedule *schedule,
                                       struct schedule_setting *setting,
                                       struct ppn_failure *failure)
{
    char keep[BACKUP_KEEP_TEXT], every[BACKUP_WORD_TEXT];
    setting->plan.keep = setting->waiting.keep;
    setting->plan.every_s = setting->waiting.every_s;
    backup_keep_text(&setting->plan.keep, keep);
    backup_every_text(setting->plan.every_s, every);
    schedule->change = (struct retention_entry){.action = "keep fewer backups"};
    (void)snprintf(schedule->change.note, sizeof(schedule->change.note),
                   "%s of a backup every %s, as %s asked at least %d days ago", keep, every,
                   setting->waiting.by, SCHEDULE_WAIT_DAYS);
    setting->waiting = (struct schedule_waiting){0};
    enum ppn_error error =
        write_setting(schedule, SCHEDULE_SETTING_NAME, setting, on_in_force, schedule, failure);
    schedule->changing = error == PPN_OK;
    return error;
}

bool schedule_change_step(struct node_schedule *schedule)
{
    struct search search = {.schedule = schedule, .now_ms = schedule_clock(schedule).unix_ms};
    struct report_event waited = *waited_for(schedule, NULL);
    struct schedule_setting setting;
    struct ppn_failure failure;
    if (schedule->changing || !node_schedule_last(schedule, &setting))
        return false;
    node_vm_each(schedule->flows->directory, count_for_vm, &search);
    if (search.found)
        node_report_add(schedule->report, search.waited);
    /* The two settings differ if 0.3.0 stored the setting, and shortened the retention or dropped
     * the second disk or destination. In that case the corrected setting is stored; otherwise only
     * SCHEDULE_LAST_NAME is. */
    bool same = setting.waiting.asked_ms == schedule->setting.waiting.asked_ms &&
                strcmp(setting.other_repo, schedule->setting.other_repo) == 0 &&
                strcmp(setting.second_repo, schedule->setting.second_repo) == 0;
    bool waits = same && setting.waiting.asked_ms != 0;
    if (waits && count(&waited, setting.waiting.asked_ms, search.now_ms))
        node_report_add(schedule->report, waited);
    bool due = waits && waited.data_ms >= SCHEDULE_WAIT_MS;
    enum ppn_error error =
        due ? bring_into_force(schedule, &setting, &failure)
            : write_setting(schedule, same ? SCHEDULE_LAST_NAME : SCHEDULE_SETTING_NAME, &setting,
                            NULL, NULL, &failure);
    if (error != PPN_OK)
        ppn_log(PPN_LOG_WARN, "backup-schedule", "cause=\"%s\"", failure.text);
    return same && !due;
}
