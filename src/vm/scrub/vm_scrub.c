// SPDX-License-Identifier: ISC
/* Chooses the next activity for each VM, and answers the waiters. */

#include "vm/scrub/vm_scrub.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/log.h"
#include "lib/base/retry.h"
#include "lib/model/note.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_poll.h"
#include "vm/disk/vm_snapshots.h"
#include "vm/host/damage/vm_base_image.h"
#include "vm/host/damage/vm_check.h"
#include "vm/host/state/vm_disk_present.h"
#include "vm/host/state/vm_shared.h"
#include "vm/scrub/vm_scrub_job.h"

enum {
    POLL_IDLE_MS = 2000,
    POLL_BUSY_MS = 250,
    /* the retry delay; it doubles while the same damage or failure remains */
    RETRY_S = 5,
    RETRY_PENDING_S = 120, /* its limit while the replica may still repair something */
    /* its limit otherwise, since each attempt strains the bad sectors */
    RETRY_MAX_S = 6 * 3600,
    REPORT_S = 300, /* failures that last this long become a problem */
};

struct vm_scrub_waiter {
    struct vm_scrub_waiter *next;
    struct vm_scrubbed *vm;
    struct vm_scrub_request request;
    struct vm_scrub_report report;
    bool admitted; /* its work has been scheduled */
};

/* One VM of this machine. */
struct vm_scrubbed {
    struct vm_scrubbed *next;
    struct vm_scrubs *scrubs;
    struct ppn_request_id id;
    struct ppn_instant since;
    struct vm_scrub_waiter *waiters;
    struct vm_scrub_job *job;
    struct vm_script review; /* checks whether the damaged snapshot still exists */

    uint32_t sweeps; /* consecutive sweeps */
    struct ppn_streak failures;
    struct ppn_instant sweep_at, retry_at;
    uint64_t suspect_bytes; /* the suspect bytes that the last sweep could not resolve */
    bool abandoned;         /* a waiter for the scrub was cancelled on request */
};

static void poll_soon(struct vm_scrubs *scrubs)
{
    os_timer_after(&scrubs->poll_timer, ppn_ms(0));
}

/* Finds or adds the VM. Returns NULL if memory runs out. */
static struct vm_scrubbed *get_vm(struct vm_scrubs *scrubs, const struct ppn_request_id *id)
{
    struct vm_scrubbed **link = &scrubs->vms;
    while (*link && !ppn_request_id_equal(&(*link)->id, id))
        link = &(*link)->next;
    if (*link)
        return *link;

    *link = malloc(sizeof(**link));
    if (*link)
        **link =
            (struct vm_scrubbed){.scrubs = scrubs, .id = *id, .since = os_now(scrubs->host->loop)};
    return *link;
}

/* ---- jobs ---- */

static bool open_job(struct vm_scrubbed *vm, struct vm_instance *instance)
{
    struct vm_scrub_job *job = calloc(1, sizeof(*job));
    if (!job || !vm_scrub_helper_open(&job->helper)) {
        free(job);
        return false;
    }

    vm_scope_init(&job->scope, &job->script, instance->host, &vm->id, instance->directory, job);
    job->scope.on_instance = true;
    vm->job = job;
    return true;
}

static void close_job(struct vm_scrubbed *vm)
{
    if (!vm->job)
        return;

    vm_increment_cancel(vm->job->visit);
    vm_scrub_helper_close(&vm->job->helper);
    vm_script_close(&vm->job->script);
    free(vm->job);
    vm->job = NULL;
}

static void free_vm(struct vm_scrubbed *vm)
{
    close_job(vm);
    if (vm->review.loop)
        vm_script_close(&vm->review);
    free(vm);
}

static bool has_repairs(const struct vm_scrub_job *job)
{
    return job->sweeping || job->found_next < job->found_count;
}

/* ---- waiters ---- */

void vm_scrub_cancel(struct vm_scrub_waiter *waiter)
{
    if (!waiter)
        return;

    struct vm_scrub_waiter **link = &waiter->vm->waiters;
    while (*link != waiter)
        link = &(*link)->next;
    *link = waiter->next;
    free(waiter);
}

void vm_scrub_abandon(struct vm_scrub_waiter *waiter)
{
    if (waiter && waiter->request.scope == VM_SCRUB_ALL)
        waiter->vm->abandoned = true;
    vm_scrub_cancel(waiter);
}

uint64_t vm_scrub_read_bytes(const struct vm_scrub_waiter *waiter)
{
    return waiter->report.read_bytes;
}

bool vm_scrub_accepts(const struct vm_host *host, const struct ppn_request_id *id)
{
    const struct vm_scrubbed *vm = host->scrubs ? get_vm(host->scrubs, id) : NULL;

    for (const struct vm_scrub_waiter *waiter = vm ? vm->waiters : NULL; waiter;
         waiter = waiter->next)
        if (waiter->request.accept_damage)
            return true;
    return false;
}

static bool is_served(const struct vm_scrub_waiter *waiter)
{
    const struct vm_scrub_job *job = waiter->vm->job;
    if (waiter->request.scope == VM_SCRUB_TABLE)
        return job->refresh.stage == VM_PASS_NONE;

    return !has_repairs(job) && job->search.stage == VM_PASS_NONE &&
           (waiter->request.scope != VM_SCRUB_ALL || job->scrub.stage == VM_PASS_NONE);
}

/* A callback may add and cancel waiters, so the search starts over after each. */
static void answer(struct vm_scrubbed *vm, bool all, const struct ppn_failure *failure)
{
    for (;;) {
        struct vm_scrub_waiter **link = &vm->waiters;
        while (*link && !((*link)->admitted && (all || is_served(*link))))
            link = &(*link)->next;
        if (!*link)
            return;

        struct vm_scrub_waiter *waiter = *link;
        *link = waiter->next;
        waiter->request.done(waiter->request.context, &waiter->report, failure);
        free(waiter);
    }
}

static void refuse(struct vm_scrubbed *vm, const struct ppn_failure *failure)
{
    close_job(vm);
    for (struct vm_scrub_waiter *waiter = vm->waiters; waiter; waiter = waiter->next)
        waiter->admitted = true;
    answer(vm, true, failure);
}

/* ---- the results of an activity ---- */

static void count_repair(struct vm_instance *instance)
{
    struct vm_damage *damage = vm_damage_of(instance);
    int64_t now_ms = os_clock_wall().unix_ms;

    if (now_ms - damage->repaired_unix_ms > INT64_C(1000) * 3600 * 24 * PPN_REPAIRS_DAYS)
        damage->repairs = 0;
    damage->repairs++;
    damage->repaired_unix_ms = now_ms;
    vm_damage_changed(instance);
}

/* Consecutive batches are reported as one repair. */
static void report_repairs(struct vm_scrubbed *vm, struct vm_instance *instance)
{
    const struct vm_scrub_hooks *hooks = &vm->scrubs->hooks;
    struct vm_scrub_job *job = vm->job;
    if (job->repaired.count == 0 && job->accepted.count == 0)
        return;

    for (struct vm_scrub_waiter *waiter = vm->waiters; waiter; waiter = waiter->next) {
        waiter->report.repaired_bytes += scrub_ranges_bytes(&job->repaired, SCRUB_DAMAGED);
        for (uint32_t i = 0; i < job->accepted.count; i++)
            scrub_ranges_set(&waiter->report.accepted, job->accepted.at[i]);
    }

    count_repair(instance);
    if (job->repaired.count > 0)
        hooks->rewritten(hooks->context, &vm->id, &job->repaired, false);
    if (job->accepted.count > 0)
        hooks->rewritten(hooks->context, &vm->id, &job->accepted, true);
    job->repaired.count = job->accepted.count = 0;
}

/* Recorded damage is examined again at growing intervals. */
static void schedule_sweep(struct vm_scrubbed *vm, const struct vm_instance *instance)
{
    const struct scrub_ranges *ranges = &vm_damage_of(instance)->ranges;
    int64_t most_s = instance->vm.damage.pending_bytes > 0 ? RETRY_PENDING_S : RETRY_MAX_S;
    struct ppn_duration delay = ppn_doubled(ppn_seconds(RETRY_S), vm->sweeps, ppn_seconds(most_s));

    vm->suspect_bytes = scrub_ranges_bytes(ranges, SCRUB_SUSPECT);
    vm->sweep_at = ppn_after(os_now(instance->host->loop), delay);
    vm->sweeps = ranges->count > 0 ? vm->sweeps + 1 : 0;
}

static void end_scrub(struct vm_scrub_job *job, struct vm_instance *instance)
{
    struct vm_damage *damage = vm_damage_of(instance);

    job->scrub = (struct vm_scrub_pass){0};
    damage->started_unix_ms = 0;
    damage->scrub_block = 0;
    damage->scrub_snapshot = (struct ppn_request_id){0};
    vm_damage_changed(instance);
}

static void end_pass(struct vm_scrub_job *job, struct vm_instance *instance)
{
    struct vm_damage *damage = vm_damage_of(instance);

    if (job->pass == &job->refresh) {
        job->refresh.stage = VM_PASS_NONE;
        return;
    }

    ppn_log(PPN_LOG_INFO, "scrub-finished", "vm=%s", instance->vm.record.config.name);
    if (job->pass == &job->scrub) {
        damage->scrubbed_unix_ms = os_clock_wall().unix_ms;
        end_scrub(job, instance);
    } else {
        job->search = (struct vm_scrub_pass){0};
        damage->search = false;
        vm_damage_changed(instance);
    }
}

/* Publishes why the work keeps failing. */
static void set_note(struct vm_instance *instance, const char *text)
{
    char note[sizeof(instance->vm.damage.scrub_note)] = "";
    ppn_note_copy(note, sizeof(note), text);
    if (strcmp(note, instance->vm.damage.scrub_note) == 0)
        return;
    memcpy(instance->vm.damage.scrub_note, note, sizeof(note));
    vm_damage_changed(instance);
}

static void forget_failures(struct vm_scrubbed *vm, struct vm_instance *instance)
{
    vm->failures = (struct ppn_streak){0};
    set_note(instance, "");
}

static void note_failure(struct vm_scrubbed *vm, struct vm_instance *instance,
                         const struct ppn_failure *failure)
{
    if (failure->code == PPN_ERROR_TIMEOUT && !vm_disk_may(instance, VM_USE_ROUND))
        return; /* other work has preempted it */

    ppn_log(PPN_LOG_WARN, "scrub-failed", "vm=%s text=\"%s\"", instance->vm.record.config.name,
            failure->text);
    vm->retry_at =
        ppn_after(os_now(instance->host->loop),
                  ppn_doubled(ppn_seconds(RETRY_S), vm->failures.count, ppn_seconds(RETRY_MAX_S)));

    ppn_streak_fail_at(&vm->failures, os_now(instance->host->loop));
    if (ppn_streak_exceeds(&vm->failures, ppn_seconds(REPORT_S)))
        set_note(instance, failure->text);
    answer(vm, true, failure);
}

static void on_activity(void *context, const struct ppn_failure *failure)
{
    struct vm_scrubbed *vm = context;
    struct vm_scrub_job *job = vm->job;
    struct vm_instance *instance = vm_instance_find_live(vm->scrubs->host, &vm->id);
    struct ppn_failure damaged;

    poll_soon(vm->scrubs);
    if (!instance)
        return;

    for (struct vm_scrub_waiter *waiter = vm->waiters; waiter; waiter = waiter->next) {
        waiter->report.read_bytes += job->read_bytes;
        waiter->report.table = job->refreshed;
    }
    job->read_bytes = 0;
    job->refreshed = (struct scrub_header){0};

    if (failure || !has_repairs(job))
        report_repairs(vm, instance);
    if (failure) {
        note_failure(vm, instance, failure);
        return;
    }

    forget_failures(vm, instance);
    if (!job->pass && !has_repairs(job))
        schedule_sweep(vm, instance);
    if (job->pass && job->pass->stage == VM_PASS_DONE)
        end_pass(job, instance);
    answer(vm, false, vm_damage_failure(instance, &damaged));
}

/* ---- choosing the next activity ---- */

static void start_scrub(struct vm_instance *instance)
{
    struct vm_damage *damage = vm_damage_of(instance);
    if (damage->started_unix_ms != 0)
        return;

    damage->started_unix_ms = os_clock_wall().unix_ms;
    vm_damage_changed(instance);
}

static void follow_schedule(const struct vm_scrubbed *vm, struct vm_instance *instance)
{
    const struct vm_damage *damage = vm_damage_of(instance);
    struct scrub_times times = {.now_unix_ms = os_clock_wall().unix_ms,
                                .scrubbed_unix_ms = damage->scrubbed_unix_ms,
                                .present_ms =
                                    (os_now(instance->host->loop).ns - vm->since.ns) / ppn_ms(1).ns,
                                .lacks_checksums = damage->lacks_checksums};

    if (scrub_is_due(&times))
        start_scrub(instance);

    bool overdue = scrub_is_overdue(damage->started_unix_ms, &times);
    if (overdue != instance->vm.damage.scrub_overdue) {
        instance->vm.damage.scrub_overdue = overdue;
        vm_damage_changed(instance);
    }
}

static enum ppn_error read_snapshots(struct vm_work *work)
{
    work->data = malloc(sizeof(struct vm_snapshots));
    if (!work->data)
        return ppn_fail(&work->failure, PPN_ERROR_NO_MEMORY, "out of memory");
    return vm_snapshots_read(work->directory, work->data, &work->failure);
}

static void load_snapshots(struct vm_script *script)
{
    vm_script_work(script, &(struct vm_work){.run = read_snapshots});
}

/* Other snapshots may share the damage of one that was removed, so they are scrubbed again. */
static void forget_removed_snapshot(struct vm_script *script)
{
    const struct vm_scrubbed *vm = script->owner;
    struct vm_instance *instance = vm_instance_find_live(vm->scrubs->host, &vm->id);
    struct vm_snapshots *list = script->data;
    if (!instance || vm_snapshots_by_id(list, &vm_damage_of(instance)->snapshot_id))
        return;

    vm_damage_of(instance)->snapshot[0] = 0;
    vm_damage_changed(instance);
    if (list->count > 0)
        start_scrub(instance);
}

static void review_snapshot(struct vm_scrubbed *vm, const struct vm_instance *instance)
{
    static vm_script_step *const steps[] = {load_snapshots, forget_removed_snapshot, NULL};
    if (!vm_damage_of(instance)->snapshot[0] || vm->review.active)
        return;

    if (!vm->review.loop)
        vm_script_init(&vm->review, instance->host->loop, instance->directory, vm);
    vm->review.worker = instance->host->writer;
    vm_script_begin(&vm->review, &(struct vm_plan){.steps = steps});
}

/* A newly reported suspect does not wait for the interval. */
static bool sweep_is_due(const struct vm_scrubbed *vm, const struct vm_instance *instance)
{
    const struct scrub_ranges *ranges = &vm_damage_of(instance)->ranges;
    return ranges->count > 0 && (ppn_due(vm->sweep_at, os_now(instance->host->loop)) ||
                                 scrub_ranges_bytes(ranges, SCRUB_SUSPECT) != vm->suspect_bytes);
}

/* Schedules the work that the waiters ask for. A new waiter restarts the sweep, and ends any
 * back-off. */
static void admit_waiters(struct vm_scrubbed *vm, struct vm_instance *instance)
{
    struct vm_scrub_job *job = vm->job;
    job->accepts = false;
    job->refresh.stage = VM_PASS_NONE;

    for (struct vm_scrub_waiter *waiter = vm->waiters; waiter; waiter = waiter->next) {
        const struct vm_scrub_request *request = &waiter->request;
        job->accepts |= request->accept_damage;
        if (request->scope == VM_SCRUB_ALL)
            start_scrub(instance);
        if (request->scope == VM_SCRUB_TABLE)
            job->refresh.stage = VM_PASS_REFRESH;
        if (waiter->admitted)
            continue;

        waiter->admitted = job->sweeping = true;
        job->sweep_block = vm->sweeps = 0;
        job->checked_until = vm->retry_at = (struct ppn_instant){0};
        if (request->scope == VM_SCRUB_DISK ||
            (request->accept_damage && vm_damage_of(instance)->ranges.incomplete))
            job->search = (struct vm_scrub_pass){.stage = VM_PASS_BEGIN};
    }
}

/* Starts the passes and the sweep that are due. A scrub resumes at its stored position. */
static void plan(struct vm_scrubbed *vm, struct vm_instance *instance)
{
    const struct vm_damage *damage = vm_damage_of(instance);
    struct vm_scrub_job *job = vm->job;

    if (vm->abandoned) {
        end_scrub(job, instance);
        vm->since = os_now(instance->host->loop);
        vm->abandoned = false;
    }
    admit_waiters(vm, instance);

    if (!job->sweeping && sweep_is_due(vm, instance)) {
        job->sweeping = true;
        job->sweep_block = 0;
    }
    if (damage->search && job->search.stage == VM_PASS_NONE)
        job->search.stage = VM_PASS_BEGIN;
    if (damage->started_unix_ms != 0 && job->scrub.stage == VM_PASS_NONE)
        job->scrub =
            (struct vm_scrub_pass){VM_PASS_BEGIN, damage->scrub_block, damage->scrub_snapshot};
}

/* Only one scrub reads at a time. A visit automatically takes its turn among the rounds. */
static bool may_scrub(const struct vm_scrubbed *vm, const struct vm_instance *instance)
{
    for (const struct vm_scrubbed *other = vm->scrubs->vms; other; other = other->next)
        if (other->job && other->job->script.active && other->job->pass == &other->job->scrub)
            return false;

    return vm_scrub_may_read(instance->host) && vm_disk_may(instance, VM_USE_SCRUB);
}

/* Whether the next activity only examines known damage again. That can repeat for days while the
 * replica's machine is off, so it must not read the whole base image each time. */
static bool is_retry(const struct vm_scrubbed *vm, const struct vm_instance *instance)
{
    const struct vm_scrub_job *job = vm->job;
    return job->sweeping && job->found_next == job->found_count && vm->sweeps > 0 &&
           scrub_ranges_bytes(&vm_damage_of(instance)->ranges, SCRUB_SUSPECT) == 0;
}

/* Starts the most urgent activity: a refresh, a repair, a search, or else the scrub. The job is
 * closed when none is left. */
static void run_next(struct vm_scrubbed *vm, struct vm_instance *instance)
{
    struct vm_scrub_job *job = vm->job;
    bool searches = job->search.stage != VM_PASS_NONE;
    bool refreshes = job->refresh.stage != VM_PASS_NONE;

    if (!has_repairs(job) && !refreshes && !searches && job->scrub.stage == VM_PASS_NONE) {
        forget_failures(vm, instance);
        close_job(vm);
        return;
    }
    if (!ppn_due(vm->retry_at, os_now(instance->host->loop)))
        return;

    if (refreshes)
        job->pass = &job->refresh;
    else if (has_repairs(job))
        job->pass = NULL;
    else if (searches)
        job->pass = &job->search;
    else if (may_scrub(vm, instance))
        job->pass = &job->scrub;
    else
        return;

    job->image_since =
        is_retry(vm, instance) ? VM_IMAGE_KNOWN_DAMAGE : os_now(instance->host->loop);
    vm_script_begin(&job->script, &(struct vm_plan){.steps = job->pass ? vm_scrub_pass_activity(job)
                                                                       : vm_scrub_repairing,
                                                    .done = on_activity,
                                                    .context = vm});
}

static void poll_vm(struct vm_scrubbed *vm)
{
    struct vm_instance *instance = vm_instance_find_live(vm->scrubs->host, &vm->id);
    struct ppn_failure failure = {.code = PPN_ERROR_NOT_FOUND,
                                  .text = "the VM is no longer on this machine"};

    if (instance && !vm_increment_is_visited(instance->host, &vm->id))
        vm_scrub_resume_guest(instance);
    if (vm->job && vm->job->script.active)
        return;
    if (!instance || vm_check_mark(instance->host, &vm->id, &failure)) {
        refuse(vm, &failure);
        return;
    }

    follow_schedule(vm, instance);
    review_snapshot(vm, instance);

    const struct vm_damage *damage = vm_damage_of(instance);
    bool has_work = vm->waiters || damage->search || sweep_is_due(vm, instance) ||
                    (damage->started_unix_ms != 0 && may_scrub(vm, instance));
    if (vm->job || (has_work && open_job(vm, instance))) {
        plan(vm, instance);
        run_next(vm, instance);
    }
}

static void on_poll(void *context)
{
    struct vm_scrubs *scrubs = context;
    const struct vm_host *host = scrubs->host;
    bool busy = false;

    for (uint32_t i = 0; i < host->instance_count; i++)
        (void)get_vm(scrubs, &host->instances[i]->vm.record.id);

    /* The scrubs that have a waiter run first. */
    for (struct vm_scrubbed *vm = scrubs->vms; vm; vm = vm->next)
        if (vm->waiters)
            poll_vm(vm);

    for (struct vm_scrubbed **link = &scrubs->vms; *link;) {
        struct vm_scrubbed *vm = *link;
        if (!vm->waiters)
            poll_vm(vm);

        busy |= vm->job != NULL;
        if (vm->job || vm->waiters || vm_instance_find(host, &vm->id)) {
            link = &vm->next;
        } else {
            *link = vm->next;
            free_vm(vm);
        }
    }

    if (!os_timer_armed(&scrubs->poll_timer))
        os_timer_poll(&scrubs->poll_timer, ppn_ms(busy ? POLL_BUSY_MS : POLL_IDLE_MS));
}

enum ppn_error vm_scrub_begin(struct vm_host *host, const struct vm_scrub_request *request,
                              struct vm_scrub_waiter **out, struct ppn_failure *failure)
{
    if (!host->scrubs || !vm_instance_find_live(host, &request->vm))
        return ppn_fail(failure, PPN_ERROR_NOT_FOUND, "the VM is no longer on this machine");

    struct vm_scrubbed *vm = get_vm(host->scrubs, &request->vm);
    struct vm_scrub_waiter *waiter = vm ? malloc(sizeof(*waiter)) : NULL;
    if (!waiter)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");

    *waiter = (struct vm_scrub_waiter){.next = vm->waiters, .vm = vm, .request = *request};
    *out = vm->waiters = waiter;
    poll_soon(host->scrubs);
    return PPN_OK;
}

bool vm_scrubs_open(struct vm_host *host, const struct vm_scrub_hooks *hooks)
{
    struct vm_scrubs *scrubs = malloc(sizeof(*scrubs));
    if (!scrubs)
        return false;

    *scrubs = (struct vm_scrubs){.host = host, .hooks = *hooks};
    os_timer_init(&scrubs->poll_timer, host->loop, on_poll, scrubs);
    os_timer_after(&scrubs->poll_timer, ppn_ms(POLL_BUSY_MS));
    host->scrubs = scrubs;
    return true;
}

void vm_scrubs_close(struct vm_host *host)
{
    struct vm_scrubs *scrubs = host->scrubs;
    if (!scrubs)
        return;

    while (scrubs->vms) {
        struct vm_scrubbed *vm = scrubs->vms;
        scrubs->vms = vm->next;
        free_vm(vm);
    }

    os_timer_stop(&scrubs->poll_timer);
    host->scrubs = NULL;
    free(scrubs);
}
