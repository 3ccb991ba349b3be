// SPDX-License-Identifier: ISC
#include "services/backup/schedule/schedule.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/log.h"
#include "lib/base/retry.h"
#include "lib/model/selftest_id.h"
#include "lib/os/os_random.h"
#include "node/vms/directory.h"
#include "node/vms/own_vms.h"
#include "pool/admission/admission.h"
#include "services/backup/create/backup_validate.h"
#include "services/backup/destination/usb_client.h"
#include "services/backup/destination/verify_record.h"
#include "services/backup/schedule/schedule_state.h"
#include "services/backup/secrets/secrets.h"
#include "services/backup/state/flow.h"
#include "services/backup/state/hold.h"
#include "services/backup/state/pin.h"
#include "services/backup/verify/verify.h"

enum {
    POLL_S = 5,
    SYNC_TIMEOUT_S = 60, /* how long to wait for the other members' reports after a start */
    FIRST_BOOT_S = 600,  /* a new VM may finish its first boot before its first backup */
    REFUSED_S = 600,     /* a task that cannot be created for this long counts as failed */
    HOUR_OF_FAILURES = 8 /* this many failures give the longest back-off */
};

static const struct ppn_request_id no_vm;

static struct ppn_instant now_of(const struct node_schedule *schedule)
{
    return os_now(schedule->flows->pool->loop);
}

static void poll_soon(struct node_schedule *schedule)
{
    os_timer_after(&schedule->first->timer, ppn_ms(0));
}

/* Returns the VM's back-off entry, or else the entry that expired first, for reuse. */
static struct schedule_wait *wait_of(struct node_schedule *schedule,
                                     const struct ppn_request_id *vm, bool test)
{
    struct schedule_wait *oldest = schedule->waits;
    for (struct schedule_wait *wait = oldest; wait < schedule->waits + SCHEDULE_WAITS_MAX; wait++) {
        if (wait->test == test && ppn_request_id_equal(&wait->vm, vm))
            return wait;
        oldest = ppn_before(wait->until, oldest->until) ? wait : oldest;
    }
    return oldest;
}

static bool is_over(const struct node_schedule *schedule, const struct schedule_wait *wait)
{
    return ppn_due(wait->until, now_of(schedule));
}

static bool must_wait(struct node_schedule *schedule, const struct ppn_request_id *vm, bool test)
{
    const struct schedule_wait *wait = wait_of(schedule, vm, test);
    return wait->test == test && ppn_request_id_equal(&wait->vm, vm) && !is_over(schedule, wait);
}

/* Adds to the count of failures and sets the wait. With 0 failures it resets both. */
static void back_off(const struct node_schedule *schedule, struct schedule_wait *wait,
                     uint32_t failures)
{
    wait->failures = failures > 0 ? wait->failures + failures : 0;
    wait->until = failures > 0 ? ppn_after(now_of(schedule), ppn_retry_after(wait->failures))
                               : (struct ppn_instant){0};
}

static void back_off_vm(struct node_schedule *schedule, const struct ppn_request_id *vm, bool test,
                        uint32_t failures)
{
    struct schedule_wait *wait = wait_of(schedule, vm, test);
    if (wait->test != test || !ppn_request_id_equal(&wait->vm, vm))
        *wait = (struct schedule_wait){.vm = *vm, .test = test};
    back_off(schedule, wait, failures);
}

/* ---- outcomes ---- */

static void report(struct node_schedule *schedule, struct report_event event)
{
    event.at_ms = schedule_clock(schedule).unix_ms;
    node_report_add(schedule->report, event);
    node_own_vms_described(schedule->flows->own_vms, false);
}

/* The failure does not contain the VM's name, because it may be shown for other VMs too. */
static void backup_failed(struct node_schedule *schedule, const struct ppn_request_id *vm,
                          const struct ppn_failure *failure)
{
    enum ppn_error error = failure->code;
    struct report_event event = {.vm = *vm, .kind = REPORT_FAILED};
    back_off_vm(schedule, vm, false, error == PPN_ERROR_CANCELLED ? HOUR_OF_FAILURES : 1);
    if (error == PPN_ERROR_CANCELLED)
        return;
    schedule->full |= error == PPN_ERROR_NO_SPACE;
    memcpy(event.repo, schedule->key, sizeof(event.repo));
    report_note(event.note, "%s", failure->text);
    event.advice = ppn_advice_pack(failure->advice);
    report(schedule, event);
    if (error != PPN_ERROR_UNREACHABLE && error != PPN_ERROR_UNAUTHORIZED)
        return;
    /* The failure is recorded against the repository. In case this VM caused it, the next attempt
     * starts with another VM. */
    event.vm = no_vm;
    report(schedule, event);
    back_off(schedule, &schedule->repo_wait, 1);
}

/* A rented machine cannot end a hold, so the runner ends it after a backup, when its view of the VM
 * is current. */
static void release_after_backup(struct node_schedule *schedule, const struct ppn_request_id *id)
{
    struct node_vm vm;
    if (node_vm_by_id(schedule->flows->directory, id, &vm) == PPN_OK)
        backup_hold_release(schedule->report, &vm.info);
}

static void on_backup(void *context, const struct node_backup_outcome *outcome)
{
    struct node_schedule *schedule = context;
    struct report_event event = {.vm = outcome->vm, .kind = REPORT_MADE};
    restic_repository_key(outcome->repo, event.repo);
    if (schedule->second->on && schedule_disks_have(schedule->second, event.repo))
        schedule = schedule->second;
    bool scheduled = schedule->on && schedule_disks_have(schedule, event.repo);
    poll_soon(schedule);
    if (ppn_is_selftest_id(&outcome->vm))
        return;
    if (outcome->failure != NULL) {
        if (scheduled)
            backup_failed(schedule, &outcome->vm, outcome->cause);
        return;
    }
    event.data_ms = outcome->unix_ms;
    event.first_ms =
        node_report_find(schedule->report, &outcome->vm, REPORT_MADE, event.repo)->first_ms;
    int64_t now_ms = schedule_clock(schedule).unix_ms;
    if (event.first_ms == 0 || event.first_ms > now_ms)
        event.first_ms = now_ms;
    memcpy(event.snapshot, outcome->snapshot, REPORT_SNAPSHOT_TEXT - 1);
    report(schedule, event);
    release_after_backup(schedule, &outcome->vm);
    if (!scheduled)
        return;
    /* The repository works again, so the VMs that backed off may try at once. */
    if (schedule->repo_wait.failures > 0)
        memset(schedule->waits, 0, sizeof(schedule->waits));
    back_off(schedule, &schedule->repo_wait, 0);
    back_off_vm(schedule, &outcome->vm, false, 0);
    schedule->full = false;
}

static void on_retention(void *context, enum ppn_error error)
{
    struct node_schedule *schedule = context;
    back_off(schedule, &schedule->retention_wait, error != PPN_OK);
    poll_soon(schedule);
}

static void on_test_ended(void *context, const struct report_event *event)
{
    struct node_schedule *schedule = context;
    bool reportable = event->repo[0] != '\0';
    uint32_t failures = event->kind != REPORT_TEST_INCONCLUSIVE ? 0
                        : reportable                            ? 1
                                                                : HOUR_OF_FAILURES;
    back_off_vm(schedule, &event->vm, true, failures);
    if (reportable)
        report(schedule, *event);
    poll_soon(schedule);
}

/* ---- beginning work ---- */

/* A task that was never created reports nothing itself. The event also gives other VMs their turn. */
static void report_refusal(struct node_schedule *schedule, const struct ppn_failure *failure)
{
    struct report_event event = {.vm = schedule->beginning_vm,
                                 .kind = schedule->beginning_test ? REPORT_TEST_INCONCLUSIVE
                                                                  : REPORT_FAILED,
                                 .advice = ppn_advice_pack(failure->advice)};

    memcpy(event.repo, schedule->key, sizeof(event.repo));
    report_note(event.note, "%s cannot start it: %s", schedule->flows->pool->name, failure->text);
    back_off_vm(schedule, &event.vm, schedule->beginning_test, 1);
    report(schedule, event);
}

static void on_begun(void *context, struct node_task *, const struct ppn_failure *failure)
{
    struct node_schedule *schedule = context;
    schedule->beginning = false;
    if (failure == NULL) {
        schedule->refusals = (struct ppn_streak){0};
        return;
    }

    ppn_log(PPN_LOG_WARN, "backup-schedule", "cause=\"%s\"", failure->text);
    back_off(schedule, &schedule->repo_wait, 1);
    ppn_streak_fail_at(&schedule->refusals, now_of(schedule));
    if (ppn_streak_exceeds(&schedule->refusals, ppn_seconds(REFUSED_S)))
        report_refusal(schedule, failure);
}

static void begin(struct node_schedule *schedule, const struct ppn_request_id *vm, bool test,
                  struct node_task_request *request)
{
    struct ppn_failure failure;
    uint8_t random[10];
    os_random_bytes(random, sizeof(random));
    request->id = ppn_request_id_make(schedule_clock(schedule).unix_ms, random);
    request->asker = schedule->flows->pool->identity.id;
    schedule->beginning = true;
    schedule->beginning_vm = *vm;
    schedule->beginning_test = test;
    if (node_task_begin(schedule->flows->tasks, request, on_begun, schedule, &failure) != PPN_OK)
        on_begun(schedule, NULL, &failure);
}

/* A first backup to another building can take days, and the first destination must not wait for
 * it. */
static bool may_overtake(const struct node_schedule *schedule, const struct node_task *task)
{
    const struct node_schedule *second = schedule->second;
    const char *destination = json_string_value(json_object_get(node_task_state(task), "place"));
    return schedule != second && second->on && destination != NULL &&
           strcmp(destination, second->setting.repo) == 0;
}

static bool has_task(const struct node_schedule *schedule, const char *kind)
{
    const struct node_tasks *tasks = schedule->flows->tasks;

    for (const struct node_task *task = NULL; (task = node_tasks_next(tasks, task)) != NULL;)
        if (!node_task_finished(task) && !may_overtake(schedule, task) &&
            strcmp(node_task_kind_name(task), kind) == 0)
            return true;
    return false;
}

/* Backups normally begin one at a time. During a long first backup, all that are due join the queue,
 * so that they run together after its current slice. Retention and restore tests continue too. */
static bool is_busy(const struct node_schedule *schedule)
{
    if (has_task(schedule, NODE_BACKUP_KIND) && !node_backups_slicing(schedule->backups))
        return true;
    return schedule->beginning || schedule->first->beginning ||
           schedule->first->disks.job != NULL || schedule->retention.job != NULL;
}

struct search {
    struct node_schedule *schedule;
    struct backup_clock now;
    bool found;
    uint64_t order; /* the `order` of the last attempt to back up `vm` */
    struct node_vm vm;
    struct ppn_failure failure; /* why it cannot be done */
};

static void consider(struct search *search, const struct node_vm *vm, uint64_t order)
{
    if (search->found && search->order <= order)
        return;
    search->found = true;
    search->order = order;
    search->vm = *vm;
}

static bool is_self(const struct node_schedule *schedule, const struct ppn_node_id *id)
{
    return ppn_node_id_equal(id, &schedule->flows->pool->identity.id);
}

static bool backup_is_due(const struct search *search, const struct node_vm *vm)
{
    const struct node_schedule *schedule = search->schedule;
    const struct ppn_vm_status *status = &vm->info.status;
    const struct report_event *made =
        node_report_find(schedule->report, &vm->info.id, REPORT_MADE, schedule->key);
    /* A failed manual backup also makes the VM due, so that its alert clears. */
    bool failed = schedule_disks_find(schedule, &vm->info.id, REPORT_FAILED)->order >
                  schedule_disks_find(schedule, &vm->info.id, REPORT_MADE)->order;
    bool first_boot =
        !status->ready && status->state != PPN_VM_STOPPED &&
        status->created_unix_ms > search->now.unix_ms - FIRST_BOOT_S * INT64_C(1000) &&
        status->created_unix_ms < search->now.unix_ms + FIRST_BOOT_S * INT64_C(1000) &&
        status->created_unix_ms > schedule->setting.since_ms;
    return schedule_covers(&vm->info) && !first_boot &&
           (failed || node_verify_needs_backup(schedule->backups, made) ||
            backup_due(&schedule->setting.plan, search->now, made->at_ms)) &&
           (is_self(schedule, &vm->node) || node_member_alive(schedule->flows->pool, &vm->node));
}

static bool find_backup(void *context, const struct node_vm *vm)
{
    struct search *search = context;
    struct node_schedule *schedule = search->schedule;
    const struct ppn_request_id *id = &vm->info.id;
    uint64_t made = node_report_find(schedule->report, id, REPORT_MADE, schedule->key)->order;
    uint64_t failed = node_report_find(schedule->report, id, REPORT_FAILED, schedule->key)->order;
    if (backup_is_due(search, vm) && !must_wait(schedule, id, false) &&
        !node_backups_queued(schedule->backups, id, schedule->repo.location.text))
        consider(search, vm, made > failed ? made : failed);
    return true;
}

static bool back_up(struct node_schedule *schedule, struct backup_clock now)
{
    struct search search = {.schedule = schedule, .now = now};
    struct node_task_request request = {0};
    node_vm_each(schedule->flows->directory, find_backup, &search);
    if (!search.found)
        return false;
    if (schedule_disks_search(schedule))
        return true;
    schedule->probe.due = false; /* the backup lists the destination */
    node_backup_describe(&search.vm.info.id, search.vm.info.config.name, &schedule->repo, &request);
    begin(schedule, &search.vm.info.id, false, &request);
    return true;
}

/* If a backup of the VM is due, the restore test waits for it, unless that backup is failing. */
static enum backup_urgency test_urgency(const struct search *search, const struct node_vm *vm)
{
    const struct node_schedule *schedule = search->schedule;
    const struct report_event *made =
        node_report_find(schedule->report, &vm->info.id, REPORT_MADE, schedule->key);
    const struct report_event *verdict = schedule_verdict(schedule, &vm->info.id, schedule->key);
    struct backup_test_history past = {.first_backup_ms = made->first_ms,
                                       .tried_ms = verdict->at_ms,
                                       .failed = verdict->kind == REPORT_TEST_FAILED,
                                       .newer_backup = made->order > verdict->order};
    if (!schedule_covers(&vm->info) || node_backup_is_foreign(schedule->flows->pool, vm) ||
        (backup_is_due(search, vm) && vm->info.status.protection.backup_note[0] == '\0'))
        return BACKUP_TEST_NOT_DUE;

    /* A running test raises its machine's load, after which another machine would choose itself. */
    if (node_backup_is_pinned(schedule->backups, made->snapshot))
        return BACKUP_TEST_NOT_DUE;
    return backup_test_due(&schedule->setting.plan, search->now, &past);
}

static bool find_test(void *context, const struct node_vm *vm)
{
    struct search *search = context;
    struct node_schedule *schedule = search->schedule;
    struct ppn_node_id chosen;
    enum backup_urgency urgency = test_urgency(search, vm);
    if (urgency == BACKUP_TEST_NOT_DUE || must_wait(schedule, &vm->info.id, true))
        return true;
    enum ppn_error error = node_restore_test_choose(schedule->backups, &schedule->repo, vm, urgency,
                                                    &chosen, &search->failure);
    /* Only the runner reports that no machine can run the test, and only after a day. */
    if (error != PPN_OK && (urgency != BACKUP_TEST_NOW || !schedule_runner(schedule, &chosen)))
        return true;
    if (!is_self(schedule, &chosen))
        return true;
    search->failure.code = error;
    consider(search, vm, 0);
    return false;
}

static void test_restores(struct node_schedule *schedule, struct backup_clock now)
{
    struct search search = {.schedule = schedule, .now = now};
    struct node_task_request request = {0};
    node_vm_each(schedule->flows->directory, find_test, &search);
    if (search.found && search.failure.code != PPN_OK) {
        struct report_event event = {.vm = search.vm.info.id, .kind = REPORT_TEST_INCONCLUSIVE};
        memcpy(event.repo, schedule->key, sizeof(event.repo));
        report_note(event.note, "%s", search.failure.text);
        event.advice = ppn_advice_pack(search.failure.advice);
        on_test_ended(schedule, &event);
    } else if (search.found && !schedule_disks_search(schedule)) {
        node_restore_test_describe(&search.vm.info, &schedule->repo, false, &request);
        begin(schedule, &search.vm.info.id, true, &request);
    }
}

/* Nothing runs just after the daemon starts, when the clock may not have been corrected yet and it
 * is unknown which members are alive. */
static bool is_informed(const struct node_schedule *schedule)
{
    const struct node_pool *pool = schedule->flows->pool;
    bool settled = node_settled(pool) || schedule->first->just_made;
    bool informed =
        node_shared_synced(schedule->shared) ||
        ppn_due(ppn_after(pool->started, ppn_seconds(SYNC_TIMEOUT_S)), now_of(schedule));
    return pool->phase == NODE_MEMBER && !pool->stopping && settled && informed;
}

static bool may_work(const struct node_schedule *schedule)
{
    const struct node_pool *pool = schedule->flows->pool;
    return is_informed(schedule) && !vm_host_is_off(schedule->flows->host) && !is_busy(schedule) &&
           node_repository_check_reader(pool, &schedule->repo, &pool->identity.id, NULL) == PPN_OK;
}

static void forget_failures(struct node_schedule *schedule)
{
    memset(schedule->waits, 0, sizeof(schedule->waits));
    back_off(schedule, &schedule->repo_wait, 0);
}

static void work(struct node_schedule *schedule)
{
    bool is_first = schedule == schedule->first;
    uint64_t arrivals =
        node_usb_arrivals(schedule->backups->usb) + node_secrets_unlocks(schedule->backups);
    if (!schedule->on || schedule->flows->pool->phase != NODE_MEMBER)
        return;

    bool runs = schedule_is_runner(schedule);
    bool changed = schedule_probe_watch(schedule, runs);
    if (changed)
        forget_failures(schedule);
    if (!may_work(schedule)) {
        /* Just after a start only a change counts, because a disk may not be mounted yet. */
        if (runs && (changed || is_informed(schedule)) && !schedule->flows->pool->stopping)
            schedule_probe_step(schedule);
        return;
    }
    /* The disk that was missing may just have been plugged in, or this machine unlocked. */
    if (arrivals != schedule->usb_arrivals)
        forget_failures(schedule);
    schedule->usb_arrivals = arrivals;
    bool may_expire = runs &&
                      (is_first ? schedule_change_step(schedule) : schedule->setting.checked) &&
                      schedule->disks.present < schedule->disks.named;
    if (!is_over(schedule, &schedule->repo_wait))
        return;
    struct backup_clock now = schedule_clock(schedule);
    if (runs) {
        if (back_up(schedule, now))
            return;
        schedule_probe_step(schedule);
        if (may_expire && is_over(schedule, &schedule->retention_wait))
            node_retention_work(&schedule->retention, &schedule->repo, &schedule->setting.plan, now,
                                schedule->full);
    }
    if (is_first && schedule->retention.job == NULL && !has_task(schedule, NODE_RESTORE_TEST_KIND))
        test_restores(schedule, now);
}

/* The runner stores a hold too, because the VM's machine may be rented. The pause
 * keeps them from overwriting each other in a loop while the runner's view is out of date. */
static bool update_hold(void *context, const struct node_vm *vm)
{
    struct node_schedule *schedule = context;
    bool is_own = is_self(schedule, &vm->node);
    if (!is_own && !schedule->is_set)
        return false; /* there is no runner, and this node's VMs come first */
    if (!backup_is_held(schedule->report, &vm->info))
        return true;

    if (is_own)
        backup_hold_release(schedule->report, &vm->info);
    if ((is_own || schedule_is_runner(schedule) || schedule_is_runner(schedule->second)) &&
        backup_hold_store(schedule->report, &vm->info))
        schedule->holds_at = ppn_after(now_of(schedule), ppn_seconds(POLL_S));
    return true;
}

static void update_holds(struct node_schedule *schedule)
{
    const struct node_pool *pool = schedule->flows->pool;
    if (is_informed(schedule) && node_shared_trusted(pool, &pool->identity.id) &&
        ppn_due(schedule->holds_at, now_of(schedule)))
        node_vm_each(schedule->flows->directory, update_hold, schedule);
}

bool node_schedule_holds(const struct node_schedule *schedule, const struct ppn_vm_info *vm)
{
    return backup_is_held(schedule->report, vm);
}

static void on_settings(void *context);

static void on_poll(void *context)
{
    struct node_schedule *schedule = context;
    const struct admission *log = schedule->flows->pool->log;
    os_timer_after(&schedule->timer, ppn_seconds(POLL_S));
    if (log != NULL && admission_entry_count(log) != schedule->log_entries) {
        schedule->log_entries = admission_entry_count(log);
        on_settings(schedule);
        return;
    }

    update_holds(schedule);
    if (!schedule->is_set)
        return;

    schedule_change_remember(schedule);
    work(schedule);
    work(schedule->second);
}

/* ---- the setting ---- */

static void read_second(const struct node_schedule *first)
{
    struct node_schedule *second = first->second;
    struct schedule_setting *setting = &second->setting;
    if (strcmp(setting->repo, first->setting.second_repo) != 0)
        forget_failures(second);
    *setting = (struct schedule_setting){.plan = first->setting.plan,
                                         .since_ms = first->setting.second_since_ms,
                                         .checked = first->setting.checked};
    memcpy(setting->repo, first->setting.second_repo, sizeof(setting->repo));
    second->is_set = first->is_set && setting->repo[0] != '\0';
    second->on = second->is_set && schedule_disks_read(second);
    if (!second->on)
        second->probe.digest = 0;
}

static void read_settings(struct node_schedule *schedule)
{
    struct restic_repository repo;
    struct schedule_setting before = schedule->setting;
    schedule->is_set = schedule_setting_read(
        node_shared_get(schedule->shared, SCHEDULE_SETTING_NAME), &schedule->setting);
    schedule->on = schedule->is_set && schedule_disks_read(schedule);
    if (!schedule->on)
        schedule->probe.digest = 0;
    if (strcmp(before.repo, schedule->setting.repo) != 0)
        forget_failures(schedule);
    read_second(schedule);
    schedule->folder_count = 0;
    for (uint32_t cursor = 0; schedule->folder_count < NODE_REPOSITORIES_MAX &&
                              node_repository_next(schedule->backups, &cursor, &repo);) {
        if (repo.location.kind != RESTIC_FOLDER)
            continue;
        restic_repository_key(repo.location.text, schedule->folders[schedule->folder_count].key);
        schedule->folders[schedule->folder_count++].node = repo.node;
    }
}

static void on_settings(void *context)
{
    struct node_schedule *schedule = context;
    bool was_on = schedule->on;
    read_settings(schedule);
    schedule->just_made |=
        schedule->on && !was_on &&
        ppn_node_id_equal(&schedule->repo.node, &schedule->flows->pool->identity.id);
    node_own_vms_described(schedule->flows->own_vms, false);
    node_tell_alarms(schedule->flows->pool);
    poll_soon(schedule);
}

const char *node_schedule_repository(const struct node_schedule *schedule)
{
    return schedule->on ? schedule->repo.location.text : "";
}

struct node_schedule *node_schedule_open(struct node_backups *backups, struct node_shared *shared,
                                         struct retention_history history)
{
    const struct node_flows *flows = node_backups_flows(backups);
    struct node_schedule *schedule = calloc(2, sizeof(*schedule));
    if (schedule == NULL)
        return NULL;
    schedule->report =
        node_report_open(flows->pool, shared, flows->directory, on_settings, schedule);
    if (schedule->report == NULL || !node_verifier_open(backups, schedule->report, history)) {
        node_report_close(schedule->report);
        free(schedule);
        return NULL;
    }
    for (struct node_schedule *one = schedule; one < schedule + 2; one++) {
        one->first = schedule;
        one->second = schedule + 1;
        one->backups = backups;
        one->flows = flows;
        one->shared = shared;
        one->report = schedule->report;
        one->retention = (struct node_retention){.history = history,
                                                 .backups = backups,
                                                 .report = schedule->report,
                                                 .ended = on_retention,
                                                 .context = one};
    }
    schedule->tests = (struct node_restore_tests){backups, on_test_ended, schedule};
    node_restore_tests_register(&schedule->tests);
    node_backups_listen(backups, on_backup, schedule);
    backups->listed = schedule_note_listing;
    backups->listed_context = schedule;
    node_own_vms_add_describer(flows->own_vms, schedule_describe_own, schedule);
    node_directory_describe(flows->directory, schedule_describe, schedule);
    os_timer_init(&schedule->timer, flows->pool->loop, on_poll, schedule);
    read_settings(schedule);
    poll_soon(schedule);
    return schedule;
}

void node_schedule_close(struct node_schedule *schedule)
{
    if (schedule == NULL)
        return;
    node_directory_describe(schedule->flows->directory, NULL, NULL);
    node_own_vms_remove_describer(schedule->flows->own_vms, schedule);
    node_backups_listen(schedule->backups, NULL, NULL);
    os_timer_stop(&schedule->timer);
    node_retention_cancel(&schedule->retention);
    node_retention_cancel(&schedule->second->retention);
    schedule->backups->listed = NULL;
    node_restic_cancel(schedule->disks.job);
    schedule_probe_close(schedule);
    schedule_probe_close(schedule->second);
    node_verifier_close(schedule->backups);
    node_shared_forget(schedule->shared, schedule);
    node_report_close(schedule->report);
    free(schedule);
}
