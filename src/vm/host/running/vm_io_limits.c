// SPDX-License-Identifier: ISC
#include "vm/host/running/vm_io_limits.h"

#include <string.h>

#include "lib/base/json.h"
#include "lib/base/log.h"
#include "lib/model/note.h"
#include "vm/host/state/vm_state.h"
#include "vm/job/vm_block.h"
#include "vm/job/vm_script.h"

static struct vm_io_limits *limits_of(const struct vm_script *script)
{
    return &((struct vm_instance *)script->owner)->io_limits;
}

static struct vm_qmp *qmp_of(const struct vm_script *script)
{
    return ((const struct vm_instance *)script->owner)->qmp;
}

/* The guest's disks are the only block devices without an id, except for the firmware's flash. */
static bool is_disk(const json_t *device)
{
    static const char prefix[] = "/machine/peripheral-anon/";

    return strncmp(ppn_json_text(device, "qdev"), prefix, strlen(prefix)) == 0;
}

static bool is_limited(const json_t *device)
{
    return json_object_get(json_object_get(device, "inserted"), "group") != NULL;
}

static void keep_devices(struct vm_script *script)
{
    json_decref(script->kept);
    script->kept = json_incref(script->result);
    limits_of(script)->device = 0;
}

static void limit_each_disk(struct vm_script *script)
{
    struct vm_io_limits *limits = limits_of(script);

    while (limits->device < json_array_size(script->kept)) {
        const json_t *device = json_array_get(script->kept, limits->device++);
        if (!is_disk(device) || (!ppn_io_limits_any(&limits->applied) && !is_limited(device)))
            continue;

        vm_script_again(script);
        vm_block_throttle(script, ppn_json_text(device, "qdev"), &limits->applied);
        return;
    }
}

/* Shows the failure in the VM's status, or ends that if it is NULL. */
static void report(struct vm_instance *instance, const struct ppn_failure *failure)
{
    char *shown = instance->vm.io_limits_failure;
    if ((shown[0] != '\0') == (failure != NULL))
        return;

    ppn_note_copy(shown, sizeof(instance->vm.io_limits_failure), failure ? failure->text : "");
    struct ppn_vm_info info = vm_info(&instance->vm);
    instance->host->hooks.changed(instance->host->context, &info);
}

static void on_done(void *context, const struct ppn_failure *failure)
{
    struct vm_instance *instance = context;
    struct vm_io_limits *limits = &instance->io_limits;
    struct ppn_instant now = os_now(instance->host->loop);

    limits->unknown = failure != NULL;
    if (failure == NULL) {
        limits->failures = (struct ppn_streak){0};
        report(instance, NULL);
        vm_io_limits_reconcile(instance); /* the config may have changed again */
        return;
    }

    if (limits->failures.count == 0)
        ppn_log(PPN_LOG_WARN, "vm-io-limits", "vm=%s %s", instance->vm.record.config.name,
                failure->text);
    limits->retry_at = ppn_after(now, ppn_seconds(VM_IO_LIMITS_RETRY_S));
    ppn_streak_fail_at(&limits->failures, now);
    if (ppn_streak_exceeds(&limits->failures, ppn_seconds(VM_IO_LIMITS_REPORT_S)))
        report(instance, failure);
}

static struct ppn_io_limits wanted_limits(const struct vm_instance *instance)
{
    const struct vm_record *record = &instance->vm.record;
    bool lifted = record->status.state == PPN_VM_STOPPING ||
                  !ppn_due(instance->io_limits.suspended_until, os_now(instance->host->loop));

    return lifted ? (struct ppn_io_limits){0} : record->config.demand.io_limits;
}

void vm_io_limits_reconcile(struct vm_instance *instance)
{
    static vm_script_step *const steps[] = {vm_block_query_devices, keep_devices, limit_each_disk,
                                            NULL};
    struct ppn_io_limits wanted = wanted_limits(instance);
    struct vm_io_limits *limits = &instance->io_limits;
    struct os_loop *loop = instance->host->loop;

    if (!limits->unknown && memcmp(&wanted, &limits->applied, sizeof(wanted)) == 0)
        return;
    if (limits->script.active || !instance->vm.answers || instance->vm.killed ||
        !vm_qmp_negotiated(instance->qmp) || !ppn_due(limits->retry_at, os_now(loop)))
        return;

    if (limits->script.loop == NULL)
        vm_script_init(&limits->script, loop, NULL, instance);
    limits->script.find_qmp = qmp_of;
    limits->applied = wanted;
    vm_script_begin(&limits->script,
                    &(struct vm_plan){.steps = steps, .done = on_done, .context = instance});
}

void vm_io_limits_suspend(struct vm_instance *instance, struct ppn_duration time)
{
    if (instance == NULL)
        return;

    instance->io_limits.suspended_until = ppn_after(os_now(instance->host->loop), time);
    vm_io_limits_reconcile(instance);
}

void vm_io_limits_forget(struct vm_instance *instance)
{
    vm_script_close(&instance->io_limits.script);
    instance->io_limits = (struct vm_io_limits){0};
    instance->vm.io_limits_failure[0] = '\0';
}
