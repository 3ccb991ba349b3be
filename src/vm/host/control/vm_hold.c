// SPDX-License-Identifier: ISC
#include "vm/host/control/vm_hold.h"

#include <stdlib.h>

#include "lib/base/assert.h"
#include "lib/base/name.h"
#include "lib/base/step.h"
#include "vm/host/instance/vm_instance.h"

struct vm_hold {
    struct vm_hold *next;
    struct vm_host *host;
    struct ppn_request_id id;
    char why[PPN_REASON_MAX + 1];
    char directory[VM_PATH_MAX + 1];
    bool may_start;
    bool pauses_increments;
    bool reported;
    enum vm_hold_guest guest; /* as last reported to the task */
    struct os_closure refresh;
    void (*changed)(void *context);
    void *context;
};

static struct vm_hold *find(const struct vm_host *host, const struct ppn_request_id *id)
{
    struct vm_hold *hold = host->holds;
    while (hold && !ppn_request_id_equal(&hold->id, id))
        hold = hold->next;
    return hold;
}

struct vm_instance *vm_hold_instance(const struct vm_hold *hold)
{
    return vm_instance_find_live(hold->host, &hold->id);
}

static void step(struct vm_instance *instance, const struct vm_event *event)
{
    enum ppn_error error = instance ? vm_instance_step(instance, event) : PPN_OK;
    PPN_ASSERT(error == PPN_OK);
}

static void update_core(const struct vm_hold *hold)
{
    struct vm_event event = {
        .kind = VM_EVENT_HOLD, .text = hold->why, .keep_off = !hold->may_start};
    struct vm_instance *instance = vm_instance_find(hold->host, &hold->id);
    if (instance)
        instance->rounds_paused = hold->pauses_increments;
    step(instance, &event);
}

static void on_instance(struct vm_instance *instance)
{
    struct vm_host *host = instance->host;
    struct vm_hold *hold = find(host, &instance->vm.record.id);
    if (!hold)
        return;
    if (!instance->vm.hold[0]) /* the instance was created after the hold */
        update_core(hold);
    /* The task is notified of a change even if it has been undone by the time on_refresh runs. */
    if (vm_hold_guest(hold) != hold->guest)
        hold->reported = false;
    os_defer(host->loop, &hold->refresh);
}

/* Notifies the task from the loop, so that its callback never runs inside a step of the
 * instance. */
static void on_refresh(void *context)
{
    struct vm_hold *hold = context;
    enum vm_hold_guest guest = vm_hold_guest(hold);
    if (hold->reported && guest == hold->guest)
        return;
    hold->reported = true;
    hold->guest = guest;
    if (hold->changed)
        hold->changed(hold->context);
}

enum ppn_error vm_hold_take(struct vm_host *host, const struct ppn_request_id *id, const char *why,
                            void (*changed)(void *context), void *context, struct vm_hold **out,
                            struct ppn_failure *failure)
{
    PPN_ASSERT(why[0]);
    const struct vm_hold *other = find(host, id);
    if (other)
        return ppn_fail_with(failure, PPN_ERROR_BUSY, PPN_NEXT(LIST_TASKS), "%s; see {next}",
                             other->why);
    struct vm_hold *hold = calloc(1, sizeof(*hold));
    if (!hold)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    *hold = (struct vm_hold){
        .next = host->holds, .host = host, .id = *id, .changed = changed, .context = context};
    (void)ppn_text_copy(hold->why, sizeof(hold->why), why);
    vm_host_directory(host, id, hold->directory);
    os_closure_init(&hold->refresh, on_refresh, hold);
    os_defer(host->loop, &hold->refresh);
    host->holds = hold;
    host->tell_hold = on_instance;
    update_core(hold);
    *out = hold;
    return PPN_OK;
}

void vm_hold_release(struct vm_hold *hold)
{
    if (!hold)
        return;
    struct vm_hold **link = &hold->host->holds;
    while (*link != hold)
        link = &(*link)->next;
    *link = hold->next;
    os_defer_cancel(hold->host->loop, &hold->refresh);
    step(vm_instance_find(hold->host, &hold->id), &(struct vm_event){.kind = VM_EVENT_HOLD});
    free(hold);
}

enum vm_hold_guest vm_hold_guest(const struct vm_hold *hold)
{
    const struct vm_instance *instance = vm_hold_instance(hold);
    if (!instance)
        return VM_HOLD_GONE;
    if (!vm_disk_may(instance, VM_USE_TASK))
        return VM_HOLD_CHANGING;
    return instance->vm.process == VM_PROCESS_NONE ? VM_HOLD_OFF : VM_HOLD_RUNS;
}

void vm_hold_allow_start(struct vm_hold *hold, bool allowed)
{
    struct vm_instance *instance = vm_instance_find(hold->host, &hold->id);
    if (instance && allowed && !hold->may_start)
        instance->shared_at = os_now(hold->host->loop);
    hold->may_start = allowed;
    update_core(hold);
}

void vm_hold_skip_head_start(struct vm_hold *hold)
{
    struct vm_instance *instance = vm_instance_find(hold->host, &hold->id);
    if (instance)
        instance->shared_at = (struct ppn_instant){0};
    update_core(hold);
}

void vm_hold_pause_increments(struct vm_hold *hold, bool paused)
{
    if (hold->pauses_increments != paused && hold->host->write_log_look)
        os_defer(hold->host->loop, hold->host->write_log_look);
    hold->pauses_increments = paused;

    struct vm_instance *instance = vm_instance_find(hold->host, &hold->id);
    if (instance)
        instance->rounds_paused = paused;
}

bool vm_host_increments_paused(const struct vm_host *host, const struct ppn_request_id *id)
{
    const struct vm_hold *hold = find(host, id);
    return hold && hold->pauses_increments;
}

void vm_hold_stop(struct vm_hold *hold, struct ppn_duration timeout)
{
    vm_hold_allow_start(hold, false);
    step(vm_hold_instance(hold),
         &(struct vm_event){.kind = VM_EVENT_HALT, .stop_timeout = timeout});
}

void vm_hold_kill(struct vm_hold *hold)
{
    vm_hold_allow_start(hold, false);
    step(vm_hold_instance(hold), &(struct vm_event){.kind = VM_EVENT_HALT, .force = true});
}

struct os_loop *vm_hold_loop(const struct vm_hold *hold)
{
    return hold->host->loop;
}

const char *vm_hold_directory(const struct vm_hold *hold)
{
    return hold->directory;
}

const struct vm_record *vm_hold_record(const struct vm_hold *hold)
{
    const struct vm_instance *instance = vm_hold_instance(hold);
    return instance ? &instance->vm.record : NULL;
}

bool vm_hold_image(const struct vm_hold *hold, struct vm_image *image)
{
    const struct vm_record *record = vm_hold_record(hold);
    const struct vm_host *host = hold->host;
    return record && host->hooks.image(host->context, &record->config.demand.image_hash, image);
}

struct vm_qmp *vm_hold_qmp(const struct vm_hold *hold)
{
    return vm_host_qmp(hold->host, &hold->id);
}

const char *vm_host_held(const struct vm_host *host, const struct ppn_request_id *id)
{
    const struct vm_hold *hold = find(host, id);
    return hold ? hold->why : NULL;
}
