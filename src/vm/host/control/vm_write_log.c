// SPDX-License-Identifier: ISC
#include "vm/host/control/vm_write_log.h"

#include <stdlib.h>

#include "lib/base/log.h"
#include "vm/host/control/vm_write_log_filter.h"
#include "vm/host/state/vm_disk_present.h"
#include "vm/host/state/vm_scope.h"
#include "vm/host/state/vm_shared.h"
#include "vm/write_log/vm_write_log_sender.h"

enum {
    SILENT_S = 3,     /* a sender that is silent this long beyond the timeout is killed */
    AGAIN_S = 5,      /* the retry delay after a failure */
    HEAD_START_S = 10 /* a new daemon begins no long backup before it has replaced the filter */
};

/* A STALE filter may be in any state, or missing. It carries no new log, and must be detached. */
enum filter { ABSENT, ATTACHING, ATTACHED, STALE };

struct disk {
    struct disk *next;
    struct vm_scope scope;
    struct vm_script script;
    struct vm_sender sender;
    enum filter filter;
    pid_t guest; /* the QEMU that has the filter, or 0 */
    bool wanted, yields, suspended;
    bool inherited; /* an earlier daemon's sender may run */
    bool ordered;   /* `order` is known */
    struct write_log_order order;
    struct ppn_failure failure;
    struct ppn_instant again_at;
};

struct vm_write_logs {
    struct vm_host *host;
    struct disk *disks; /* at most one for each instance */
    struct os_closure refresh;
    struct os_timer tick;
    struct ppn_instant head_start_until;
    vm_write_log_fn *changed;
    void *context;
};

static struct disk *find(const struct vm_host *host, const struct ppn_request_id *vm)
{
    struct disk *disk = host->write_logs != NULL ? host->write_logs->disks : NULL;
    while (disk != NULL && !ppn_request_id_equal(&disk->scope.id, vm))
        disk = disk->next;
    return disk;
}

static void refresh_soon(const struct disk *disk)
{
    os_defer(disk->script.loop, disk->scope.host->write_log_look);
}

/* ---- deciding ---- */

/* Whether a flush may return without the replica's confirmation. */
static bool is_released(const struct disk *disk)
{
    return disk->ordered && disk->order.log == 0 && disk->order.leased == 0;
}

static bool may(const struct vm_instance *instance, enum vm_disk_use use)
{
    return vm_disk_allows(use, vm_disk_present_beside_log(instance));
}

/* Whether the filter must be attached or detached, and can be now. */
static bool is_due(const struct disk *disk, const struct vm_instance *instance)
{
    const struct vm *vm = &instance->vm;
    if (disk->script.active || !is_released(disk) || instance->process == NULL ||
        !vm_qmp_negotiated(instance->qmp) || !ppn_due(disk->again_at, os_now(disk->script.loop)))
        return false;
    if (disk->filter == ABSENT)
        return disk->wanted && !disk->yields && may(instance, VM_USE_LOG_ATTACH) &&
               vm->record.status.state == PPN_VM_RUNNING;
    if (!may(instance, disk->yields ? VM_USE_LOG_YIELD : VM_USE_LOG_DETACH))
        return false;
    /* A sender that still had its log would tell the replica's machine that nothing is being
     * written. */
    return (disk->filter == STALE || !disk->wanted || disk->yields) && disk->sender.answered &&
           disk->sender.status.serial == disk->order.serial && disk->sender.status.live == 0;
}

/* Whether the filter is about to be attached or detached. Such a change waits for the rounds that
 * have begun, and does not interrupt them. */
static bool changes(const struct vm_instance *instance)
{
    const struct vm_host *host = instance->host;
    const struct disk *disk = find(host, &instance->vm.record.id);
    return disk != NULL && !instance->tracking &&
           (disk->script.active || is_due(disk, instance) ||
            (disk->filter == STALE &&
             !ppn_due(host->write_logs->head_start_until, os_now(host->loop))));
}

struct vm_write_log_view vm_write_log_view(const struct vm_host *host,
                                           const struct ppn_request_id *vm)
{
    const struct disk *disk = find(host, vm);
    if (disk == NULL)
        return (struct vm_write_log_view){0};
    return (struct vm_write_log_view){.present = disk->filter != ABSENT,
                                      .attached = disk->filter == ATTACHED && disk->sender.answered,
                                      .unknown = disk->inherited && !disk->sender.answered,
                                      .yields = disk->yields,
                                      .suspended = disk->suspended,
                                      .status = disk->sender.status,
                                      .failure =
                                          disk->failure.code != PPN_OK ? &disk->failure : NULL};
}

void vm_write_log_suspend(struct vm_host *host, const struct ppn_request_id *vm, bool suspended)
{
    struct disk *disk = find(host, vm);
    if (disk == NULL || disk->suspended == suspended)
        return;

    disk->suspended = suspended;
    if (host->write_log_look != NULL)
        os_defer(host->loop, host->write_log_look);
}

/* ---- acting ---- */

static void note(const struct disk *disk, enum ppn_log_level level, const char *what)
{
    const struct vm_instance *instance = vm_instance_find(disk->scope.host, &disk->scope.id);
    if (instance != NULL)
        ppn_log(level, "vm-write-log", "vm=%s %s", instance->vm.record.config.name, what);
}

static void note_command(struct vm_script *script, const char *name)
{
    note(script->owner, PPN_LOG_INFO, name);
}

static void fail(struct disk *disk, const struct ppn_failure *failure)
{
    if (failure->code != disk->failure.code)
        note(disk, PPN_LOG_WARN, failure->text);
    disk->failure = *failure;
    disk->again_at = ppn_after(os_now(disk->script.loop), ppn_seconds(AGAIN_S));
}

static void forget_filter(struct disk *disk)
{
    vm_script_cancel(&disk->script);
    vm_sender_remove(&disk->sender);
    disk->filter = ABSENT;
    disk->inherited = false;
}

static void end_change(struct disk *disk, const struct ppn_failure *failure)
{
    if (failure != NULL && failure->code != PPN_ERROR_CLOSED)
        fail(disk, failure);
    refresh_soon(disk);
    os_defer(disk->script.loop, disk->scope.host->increment_look);
}

static void on_attached(void *context, const struct ppn_failure *failure)
{
    struct disk *disk = context;
    disk->filter = failure == NULL && disk->filter == ATTACHING ? ATTACHED : STALE;
    if (failure == NULL)
        disk->failure.code = PPN_OK;
    end_change(disk, failure);
}

static void on_detached(void *context, const struct ppn_failure *failure)
{
    if (failure == NULL)
        forget_filter(context);
    end_change(context, failure);
}

static bool start_sender(struct disk *disk, const struct vm_instance *instance)
{
    struct ppn_failure failure = {0};
    bool may_drop_fua = instance->vm.record.config.demand.windows; /* see lib/model/vm_sync.h */
    if (vm_sender_start(&disk->sender, instance->process, may_drop_fua, &failure) != PPN_OK)
        fail(disk, &failure);
    vm_sender_order(&disk->sender, &disk->order, -1);
    return disk->sender.fd >= 0;
}

static void change_filter(struct disk *disk, const struct vm_instance *instance)
{
    static vm_script_step *const attach[] = {vm_write_log_attach, NULL};
    static vm_script_step *const detach[] = {vm_write_log_detach, NULL};
    bool attaches = disk->filter == ABSENT;
    if (attaches && !start_sender(disk, instance)) {
        forget_filter(disk);
        return;
    }
    disk->filter = attaches ? ATTACHING : STALE;
    vm_script_begin(&disk->script, &(struct vm_plan){.steps = attaches ? attach : detach,
                                                     .done = attaches ? on_attached : on_detached,
                                                     .context = disk});
}

static void on_sender(void *context)
{
    struct disk *disk = context;
    if (disk->sender.fd < 0) {
        note(disk, PPN_LOG_INFO, "its sender has ended");
        if (disk->filter != ATTACHED && !disk->inherited) /* the next sender may also die at once */
            disk->again_at = ppn_after(os_now(disk->script.loop), ppn_seconds(1));
        disk->filter = STALE;
        disk->inherited = false;
    }
    refresh_soon(disk);
}

/* QEMU's monitor may be blocked waiting for the sender, so this does not use the monitor. */
static void reach_sender(struct disk *disk, struct vm_instance *instance)
{
    if (disk->inherited) {
        instance->vm.fenced = true; /* its silence is no reason to kill it */
        disk->inherited = vm_sender_find(&disk->sender);
        if (disk->ordered)
            vm_sender_order(&disk->sender, &disk->order, -1);
    }
    if (!disk->inherited && instance->process != NULL && is_released(disk) &&
        ppn_due(disk->again_at, os_now(disk->script.loop)))
        (void)start_sender(disk, instance);
}

static void reconcile(struct disk *disk, struct vm_instance *instance)
{
    pid_t guest = instance->process != NULL ? os_child_pid(instance->process) : 0;
    bool ended = disk->guest != 0 ? guest != disk->guest : guest == 0 && instance->find_tries == 0;
    if (ended && disk->filter != ABSENT)
        forget_filter(disk);
    disk->guest = guest;
    /* Work that has called vm_write_log_yield does not report when it ends, so that is derived from
     * the VM's state. */
    vm_disk_uses askers =
        VM_USE(MOVE) | VM_USE(GROWTH) | (disk->filter == ABSENT ? VM_USE(TASK) : 0);
    disk->yields = !may(instance, VM_USE_LOG) ||
                   (disk->yields && (vm_disk_present_beside_log(instance) & askers));
    if (disk->filter != ABSENT && disk->sender.fd < 0)
        reach_sender(disk, instance);
    if (is_due(disk, instance))
        change_filter(disk, instance);
}

/* ---- all VMs ---- */

static void drop(struct disk **link)
{
    struct disk *disk = *link;
    *link = disk->next;
    vm_sender_close(&disk->sender);
    vm_script_close(&disk->script);
    free(disk);
}

static void refresh(void *context)
{
    struct vm_write_logs *logs = context;
    for (struct disk **link = &logs->disks; *link != NULL;) {
        struct disk *disk = *link;
        struct ppn_request_id vm = disk->scope.id;
        struct vm_instance *instance = vm_instance_find(logs->host, &vm);
        bool in_use = disk->wanted || disk->yields || disk->filter != ABSENT;
        if (instance != NULL) {
            reconcile(disk, instance);
            link = &disk->next;
        } else {
            drop(link);
        }
        if (in_use && !os_timer_armed(&logs->tick))
            os_timer_after(&logs->tick, ppn_seconds(1));
        if (in_use && logs->changed != NULL)
            logs->changed(logs->context, &vm);
    }
}

/* A sender that hangs blocks the guest even without a log. Ticks are counted instead of time, so
 * that the sender is not blamed when the machine sleeps or the daemon stalls. */
static void on_tick(void *context)
{
    struct vm_write_logs *logs = context;
    for (struct disk *disk = logs->disks; disk != NULL; disk = disk->next) {
        if (!disk->ordered || disk->sender.silent_s++ == 0)
            continue;
        if (disk->sender.silent_s > SILENT_S + (disk->order.timeout_ms / 1000))
            vm_sender_kill(&disk->sender);
        /* without a log, a sender reports only after an order */
        else if (disk->sender.silent_s == 2)
            vm_sender_order(&disk->sender, &disk->order, -1);
    }
    refresh(logs);
}

/* Finds or adds a disk. Returns NULL if the VM is not here, or memory runs out. */
static struct disk *get(struct vm_host *host, const struct ppn_request_id *vm)
{
    const struct vm_instance *instance = vm_instance_find(host, vm);
    struct disk *disk = find(host, vm);
    if (disk != NULL || instance == NULL || host->write_logs == NULL)
        return disk;
    disk = calloc(1, sizeof(*disk));
    if (disk == NULL)
        return NULL;
    vm_scope_init(&disk->scope, &disk->script, host, vm, instance->directory, disk);
    disk->scope.on_instance = true;
    disk->script.on_command = note_command;
    disk->sender = (struct vm_sender){.loop = host->loop,
                                      .folder = disk->script.directory,
                                      .changed = on_sender,
                                      .context = disk,
                                      .fd = -1};
    disk->inherited = vm_sender_sockets_exist(instance->directory);
    disk->filter = disk->inherited ? STALE : ABSENT;
    disk->ordered = !disk->inherited;
    disk->order.timeout_ms = WRITE_LOG_TIMEOUT_MS;
    disk->next = host->write_logs->disks;
    host->write_logs->disks = disk;
    refresh_soon(disk);
    return disk;
}

void vm_write_log_want(struct vm_host *host, const struct ppn_request_id *vm, bool wanted)
{
    struct disk *disk = wanted ? get(host, vm) : find(host, vm);
    if (disk == NULL || disk->wanted == wanted)
        return;
    disk->wanted = wanted;
    disk->failure.code = PPN_OK;
    refresh_soon(disk);
}

void vm_write_log_order(struct vm_host *host, const struct ppn_request_id *vm,
                        const struct write_log_order *order, int tunnel)
{
    struct disk *disk = get(host, vm);
    if (disk == NULL)
        return;
    bool was_released = is_released(disk);
    disk->order = *order;
    disk->ordered = true;
    vm_sender_order(&disk->sender, order, disk->filter == ATTACHED ? tunnel : -1);
    if (is_released(disk) != was_released)
        refresh_soon(disk);
}

void vm_write_log_yield(struct vm_script *script)
{
    struct disk *disk = get(script->scope->host, &script->scope->id);
    struct ppn_instant now = os_now(script->loop);
    if (disk == NULL)
        return;
    disk->yields = true;
    refresh_soon(disk);
    if (disk->filter == ABSENT)
        return;
    if (!is_released(disk))
        script->give_up_at =
            ppn_earlier(script->give_up_at, ppn_after(now, ppn_seconds(VM_WRITE_LOG_YIELD_S)));
    vm_script_wait(script, is_released(disk) ? "the VM's QEMU does not release its write log"
                                             : VM_WRITE_LOG_STUCK);
}

void vm_write_log_watch(struct vm_host *host, vm_write_log_fn *changed, void *context)
{
    host->write_logs->changed = changed;
    host->write_logs->context = context;
}

static void close_logs(struct vm_host *host)
{
    struct vm_write_logs *logs = host->write_logs;
    while (logs->disks != NULL)
        drop(&logs->disks);
    os_timer_stop(&logs->tick);
    os_defer_cancel(host->loop, &logs->refresh);
    host->write_logs = NULL;
    host->write_log_look = NULL;
    free(logs);
}

enum ppn_error vm_write_logs_open(struct vm_host *host, struct ppn_failure *failure)
{
    struct vm_write_logs *logs = calloc(1, sizeof(*logs));
    if (logs == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    logs->host = host;
    logs->head_start_until = ppn_after(os_now(host->loop), ppn_seconds(HEAD_START_S));
    os_closure_init(&logs->refresh, refresh, logs);
    os_timer_init(&logs->tick, host->loop, on_tick, logs);
    host->write_logs = logs;
    host->write_log_look = &logs->refresh;
    host->write_log_changes = changes;
    host->close_write_logs = close_logs;
    for (uint32_t i = 0; i < host->instance_count; i++)
        if (vm_sender_sockets_exist(host->instances[i]->directory) &&
            get(host, &host->instances[i]->vm.record.id) == NULL)
            return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    return PPN_OK;
}
