// SPDX-License-Identifier: ISC
#include "vm/host/running/vm_balloons.h"

#include <inttypes.h>

#include "lib/base/log.h"
#include "lib/model/vm_fields.h"
#include "vm/core/vm_shares.h"
#include "vm/host/running/vm_memory_limits.h"
#include "vm/host/state/vm_state.h"
#include "vm/qemu/vm_memory.h"

enum {
    GUARD_MS = 100,    /* between measurements of a guest that is below its size */
    ASKING_MS = 500,   /* between reports of a guest that is shrinking */
    DIVIDE_MS = 1000,  /* between reviews of the shares */
    CALM_S = 10,       /* without a shortage or a stop before guests grow, because VMs may follow */
    ROUND_UP = 1 << 20 /* QEMU limits a target to the guest's exact size */
};

#define BALLOON_PATH "/machine/peripheral/balloon"

static bool is_managed(const struct vm_instance *instance)
{
    return instance->vm.record.status.balloon.enabled && instance->process != NULL;
}

/* ---- carrying out decisions ---- */

static void on_done(void *context, json_t *, const struct ppn_failure *failure)
{
    struct vm_instance *instance = context;
    if (failure != NULL)
        instance->balloon.target_bytes = 0;
}

static void execute(struct vm_instance *instance, struct vm_qmp_call *call, const char *name,
                    json_t *arguments, vm_qmp_reply_fn *done)
{
    vm_qmp_execute(call, instance->host->loop, instance->qmp,
                   &(struct vm_qmp_command){
                       .name = name, .arguments = arguments, .done = done, .context = instance});
}

static void on_stopped(void *context, json_t *, const struct ppn_failure *)
{
    struct vm_instance *instance = context;
    instance->balloon.stopping = false;
}

static void steer(struct vm_instance *instance)
{
    struct vm_balloon_link *link = &instance->balloon;
    const struct vm *vm = &instance->vm;
    uint64_t target = vm_balloon_target_bytes(vm);
    /* A guest grows only after its limits have risen. Every limit allows the minimum. */
    bool allowed = target <= link->limit_bytes || vm->balloon.asking;

    vm_memory_limits_reconcile(instance);
    if (!vm_qmp_negotiated(instance->qmp))
        return;

    if (vm->record.status.balloon.exceeded && vm->pause == VM_PAUSE_NONE && !link->stopping) {
        link->stopping = true;
        execute(instance, &link->stop, "stop", NULL, on_stopped);
    }
    if (target != link->target_bytes && allowed) {
        link->target_bytes = target;
        target += target == vm_balloon_size_bytes(vm) ? ROUND_UP : 0;
        execute(instance, &link->set, "balloon", json_pack("{sI}", "value", (json_int_t)target),
                on_done);
    }
}

static void announce(struct vm_instance *instance)
{
    const struct vm *vm = &instance->vm;
    const struct ppn_balloon_status *now = &vm->record.status.balloon;
    struct ppn_balloon_status *old = &instance->balloon.announced;
    bool stored = now->state != old->state || now->share_bytes != old->share_bytes ||
                  now->boot_bytes != old->boot_bytes || now->exceeded != old->exceeded;
    bool starved = vm_balloon_stays_starved(&vm->balloon);
    bool shown = now->returnable_bytes != old->returnable_bytes ||
                 starved != instance->balloon.announced_starved;
    /* The core may not have heard of the pause yet, so this does not depend on it. */
    bool resumes = old->exceeded && !now->exceeded && is_managed(instance);
    if ((!stored && !shown) || vm->record.removing || vm->record.transit.sealed ||
        (resumes && !vm_memory_limits_in_force(instance)))
        return;

    instance->pending |= 1U << VM_UPDATE_PUBLISH;
    if (stored) {
        instance->pending |= 1U << VM_UPDATE_PERSIST;
        ppn_log(now->exceeded ? PPN_LOG_WARN : PPN_LOG_INFO, "vm-balloon",
                "vm=%s share_mib=%" PRIu64 " used_mib=%" PRIu64 " exceeded=%d state=\"%s\"",
                vm->record.config.name, vm_balloon_share_bytes(vm) >> 20,
                vm->balloon.used_bytes >> 20, now->exceeded, ppn_balloon_text(now->state));
    }
    if (resumes)
        instance->pending |= 1U << VM_UPDATE_CONTINUE;
    instance->balloon.announced_starved = starved;
    *old = *now;
    instance->host->balloons.proceed(instance);
}

static void apply(struct vm_instance *instance)
{
    if (is_managed(instance))
        steer(instance);
    announce(instance);
}

/* ---- observing a guest ---- */

static bool measure(struct vm_instance *instance)
{
    uint64_t bytes = 0;
    if (!is_managed(instance) || !vm_memory_resident(os_child_pid(instance->process), &bytes))
        return false;

    vm_balloon_measure(&instance->vm, bytes);
    return true;
}

/* QEMU gives -1 for a value that the driver has not sent. */
static uint64_t size_in(const json_t *object, const char *key)
{
    double value = json_number_value(json_object_get(object, key));
    return value > 0 && value <= (double)VM_MEMORY_MAX * 2 ? (uint64_t)value : 0;
}

static void on_stats(void *context, json_t *stats, const struct ppn_failure *failure)
{
    struct vm_instance *instance = context;
    struct vm_balloon_link *link = &instance->balloon;
    const json_t *values = json_object_get(stats, "stats");
    struct vm_balloon_report report = {
        .actual_bytes = link->actual_bytes,
        .available_bytes = size_in(values, "stat-available-memory"),
        .stats_stamp = json_integer_value(json_object_get(stats, "last-update"))};

    link->asking = false;
    if (report.available_bytes == 0)
        report.available_bytes = size_in(values, "stat-free-memory");
    if (failure == NULL && measure(instance)) {
        vm_balloon_hear(&instance->vm, os_now(instance->host->loop), &report);
        apply(instance);
    }
}

static void on_size(void *context, json_t *result, const struct ppn_failure *failure)
{
    struct vm_instance *instance = context;
    struct vm_balloon_link *link = &instance->balloon;

    link->actual_bytes = size_in(result, "actual");
    link->asking = failure == NULL;
    if (link->asking)
        execute(instance, &link->query, "qom-get",
                json_pack("{ss ss}", "path", BALLOON_PATH, "property", "guest-stats"), on_stats);
}

static int64_t report_interval_ms(const struct vm *vm)
{
    return vm->balloon.asking ? ASKING_MS : VM_BALLOON_STATS_S * 1000;
}

/* Returns when the guest needs its next look. */
static struct ppn_instant watch(struct vm_instance *instance, struct ppn_instant now)
{
    struct vm_balloon_link *link = &instance->balloon;
    struct ppn_duration interval = ppn_ms(report_interval_ms(&instance->vm));

    (void)measure(instance);
    if (ppn_due(ppn_after(link->asked_at, interval), now)) {
        link->asked_at = now;
        if (!link->asking && vm_qmp_negotiated(instance->qmp)) {
            link->asking = true;
            execute(instance, &link->query, "query-balloon", NULL, on_size);
        }
    }
    return instance->vm.record.status.balloon.share_bytes != 0
               ? ppn_after(now, ppn_ms(GUARD_MS))
               : ppn_after(link->asked_at, interval);
}

/* ---- the machine ---- */

struct vm_balloon_savings vm_balloons_savings(const struct vm_host *host)
{
    struct vm_balloon_savings sum = {0};

    for (uint32_t i = 0; i < host->instance_count; i++) {
        const struct vm *vm = &host->instances[i]->vm;
        if (vm->process != VM_PROCESS_NONE)
            sum.returned_bytes +=
                ppn_balloon_returned_bytes(&vm->record.config, &vm->record.status);
        sum.possible_bytes += ppn_balloon_saving_bytes(&vm->record.config, &vm->record.status);
        sum.returnable_bytes += vm->record.status.balloon.returnable_bytes;
    }
    for (uint32_t i = 0; i < host->expected_count; i++) {
        const struct vm_record *record = &host->expected[i]->record;
        if (host->expected[i]->from_replica && record->want_running)
            sum.possible_bytes += ppn_balloon_boot_saving_bytes(&record->config, &record->status);
    }
    return sum;
}

static struct vm_shares survey(const struct vm_host *host, const struct vm_memory_budget *budget,
                               struct vm *vms[static PPN_VMS_MAX])
{
    struct vm_shares shares = {.vms = vms,
                               .count = host->instance_count,
                               .now = os_now(host->loop),
                               .free_bytes = budget->free_bytes,
                               .available_bytes = (int64_t)budget->available_bytes};

    for (uint32_t i = 0; i < host->instance_count; i++) {
        const struct vm_record *record = &host->instances[i]->vm.record;
        vms[i] = &host->instances[i]->vm;
        if (record->status.state == PPN_VM_WAITING)
            shares.waiting_bytes +=
                (int64_t)(vm_host_memory_bytes(ppn_vm_sizes_now(&record->config, &record->status),
                                               record->kvm) -
                          ppn_balloon_returned_bytes(&record->config, &record->status));
    }
    return shares;
}

static void divide(struct vm_host *host, struct ppn_instant now)
{
    struct vm *vms[PPN_VMS_MAX];
    struct vm_memory_budget budget;
    if (!host->may_start || host->hooks.memory == NULL ||
        !ppn_due(ppn_after(host->balloons.divided_at, ppn_ms(DIVIDE_MS)), now))
        return;

    host->balloons.divided_at = now;
    host->hooks.memory(host->context, NULL, &budget);
    struct vm_shares shares = survey(host, &budget, vms);
    if (vm_shares_relieve(&shares))
        host->balloons.short_at = now;
    if (ppn_due(ppn_after(host->balloons.short_at, ppn_seconds(CALM_S)), now))
        vm_shares_grow(&shares);
}

static void on_timer(void *context)
{
    struct vm_host *host = context;
    struct ppn_instant now = os_now(host->loop), next = PPN_NEVER;
    bool any_share = false;

    for (uint32_t i = 0; i < host->instance_count; i++) {
        if (is_managed(host->instances[i]))
            next = ppn_earlier(next, watch(host->instances[i], now));
        any_share |= host->instances[i]->vm.record.status.balloon.share_bytes != 0;
    }
    if (any_share)
        divide(host, now);
    for (uint32_t i = 0; i < host->instance_count; i++)
        apply(host->instances[i]);
    os_timer_at(&host->balloons.timer, next);
}

struct start_plan {
    struct vm *vms[PPN_VMS_MAX];
    struct vm_memory_budget budget;
    struct vm_shares shares;
};

/* A new VM is left out, because placement has reserved its full size. */
static bool may_wait(const struct vm *vm)
{
    return vm->process == VM_PROCESS_NONE && vm->record.status.state != PPN_VM_PREPARED;
}

static bool plan_start(const struct vm_instance *instance, struct start_plan *plan)
{
    const struct vm_host *host = instance->host;
    const struct vm *vm = &instance->vm;
    if (host->hooks.memory == NULL || !may_wait(vm))
        return false;

    host->hooks.memory(host->context, &vm->record, &plan->budget);
    plan->shares = survey(host, &plan->budget, plan->vms);
    return (plan->budget.failed_over || vm_shares_in_force(&plan->shares, vm)) &&
           vm_shares_would_help(&plan->shares, vm, plan->budget.need_bytes);
}

bool vm_balloons_would_help(const struct vm_instance *instance)
{
    struct start_plan plan;
    return plan_start(instance, &plan);
}

bool vm_balloons_make_space(struct vm_instance *waiting)
{
    struct vm_host *host = waiting->host;
    struct start_plan plan;
    if (!plan_start(waiting, &plan))
        return false;

    vm_shares_make_space(&plan.shares, &waiting->vm, plan.budget.need_bytes);
    host->balloons.short_at = plan.shares.now;
    os_timer_after(&host->balloons.timer, ppn_ms(0));
    return true;
}

bool vm_balloons_settled(const struct vm_host *host)
{
    for (uint32_t i = 0; i < host->instance_count; i++) {
        const struct vm_instance *instance = host->instances[i];
        bool unwritten = instance->job != NULL || (instance->pending & 1U << VM_UPDATE_PERSIST);
        if (is_managed(instance) && instance->vm.record.status.balloon.share_bytes != 0 &&
            (unwritten || !vm_memory_limits_in_force(instance)))
            return false;
    }
    return true;
}

bool vm_balloons_delay_start(const struct vm_instance *instance)
{
    return vm_balloons_would_help(instance) ||
           (may_wait(&instance->vm) && !vm_balloons_settled(instance->host));
}

/* ---- events ---- */

void vm_balloon_connected(struct vm_instance *instance)
{
    if (!is_managed(instance))
        return;

    instance->balloon.target_bytes = 0;
    execute(instance, &instance->balloon.control, "qom-set",
            json_pack("{ss ss si}", "path", BALLOON_PATH, "property",
                      "guest-stats-polling-interval", "value", VM_BALLOON_STATS_S),
            on_done);
    os_timer_after(&instance->host->balloons.timer, ppn_ms(0));
}

/* QEMU keeps the pages of the old boot, and the new one would add others before it has a driver. So
 * only a new process lets a guest reboot within its share. */
void vm_balloon_guest_reset(struct vm_instance *instance)
{
    struct vm *vm = &instance->vm;
    if (!is_managed(instance) || vm->record.status.balloon.share_bytes == 0 || instance->departing)
        return;

    vm->balloon.relaunching = true;
    execute(instance, &instance->balloon.control, "quit", NULL, on_done);
}

void vm_balloon_forget(struct vm_instance *instance)
{
    struct vm_balloon_link *link = &instance->balloon;

    vm_qmp_cancel(&link->query);
    vm_qmp_cancel(&link->set);
    vm_qmp_cancel(&link->stop);
    vm_qmp_cancel(&link->control);
    *link = (struct vm_balloon_link){.announced = link->announced};
    link->announced.exceeded = false;
    instance->host->balloons.short_at = os_now(instance->host->loop); /* it may start again */
}

void vm_balloons_open(struct vm_host *host, void (*proceed)(struct vm_instance *instance))
{
    host->balloons.proceed = proceed;
    host->balloons.short_at = os_now(host->loop);
    os_timer_init(&host->balloons.timer, host->loop, on_timer, host);
}

void vm_balloons_close(struct vm_host *host)
{
    os_timer_stop(&host->balloons.timer);
}
