// SPDX-License-Identifier: ISC
#include "vm/host/damage/vm_guard.h"

#include <stdlib.h>

#include "lib/base/log.h"
#include "lib/base/step.h"
#include "vm/host/damage/vm_check.h"
#include "vm/host/damage/vm_image_fit.h"
#include "vm/host/state/vm_scope.h"

struct vm_guard {
    struct vm_script script;
    struct vm_scope scope;
    void (*resume)(struct vm_instance *instance); /* NULL if no launch is waiting */
    /* the disk has been checked for the next launch */
    bool checked;
    bool unreadable;
    bool fitting, fitted;      /* vm_image_fit runs, or has run */
    struct ppn_failure misfit; /* the result of vm_image_fit */
};

void vm_guard_reset(struct vm_instance *instance)
{
    if (instance->guard)
        vm_script_close(&instance->guard->script);
    free(instance->guard);
    instance->guard = NULL;
}

static bool open_guard(struct vm_instance *instance)
{
    vm_guard_reset(instance);
    struct vm_guard *guard = instance->guard = calloc(1, sizeof(*guard));
    if (!guard)
        return false;

    guard->scope = (struct vm_scope){.host = instance->host, .id = instance->vm.record.id};
    vm_script_init(&guard->script, instance->host->loop, instance->directory, guard);
    guard->script.scope = &guard->scope;
    return true;
}

static void on_checked(void *context, const struct ppn_failure *failure)
{
    struct vm_instance *instance = context;
    if (failure && failure->advice.cause != PPN_CAUSE_DISK_CORRUPT)
        ppn_log(PPN_LOG_WARN, "disk-unchecked", "vm=%s cause=\"%s\"",
                instance->vm.record.config.name, failure->text);

    instance->guard->checked = true;
    instance->guard->unreadable = failure && failure->advice.cause == PPN_CAUSE_READ_ERROR;
    if (instance->guard->resume)
        instance->guard->resume(instance);
    else
        vm_guard_reset(instance);
}

static void run(struct vm_instance *instance, vm_script_step *const *steps)
{
    vm_script_begin(&instance->guard->script,
                    &(struct vm_plan){.steps = steps, .done = on_checked, .context = instance});
}

/* If the comparison could not run, that matters only for a sealed VM or a VM with data disks. */
static void on_fitted(void *context, const struct ppn_failure *failure)
{
    struct vm_instance *instance = context;
    const struct ppn_vm_config *config = &instance->vm.record.config;

    if (failure && (failure->code == PPN_ERROR_CONFLICT || ppn_config_sealed(config) ||
                    ppn_demand_has_data_disks(&config->demand)))
        instance->guard->misfit = *failure;

    instance->guard->fitting = false;
    instance->guard->fitted = true;
    instance->guard->resume(instance);
}

/* The image of a corrupt disk is left alone, and its launch is refused anyway. */
static bool begin_fit(struct vm_instance *instance, void (*resume)(struct vm_instance *))
{
    static vm_script_step *const steps[] = {vm_image_fit, NULL};
    const struct vm_record *record = &instance->vm.record;
    struct vm_guard *guard = instance->guard;
    if (!vm_image_fit_applies(&record->config.demand) || guard->fitted || guard->unreadable ||
        vm_check_mark(instance->host, &record->id, NULL))
        return false;

    guard->resume = resume;
    guard->fitting = true;
    vm_script_begin(&guard->script,
                    &(struct vm_plan){.steps = steps, .done = on_fitted, .context = instance});
    return true;
}

static bool launch_wanted(const struct vm_instance *instance)
{
    return instance->vm.record.want_running && !instance->vm.host_off;
}

bool vm_guard_begin_launch(struct vm_instance *instance, void (*resume)(struct vm_instance *))
{
    static vm_script_step *const steps[] = {vm_check_disk, vm_check_inner, NULL};
    if (!launch_wanted(instance))
        return false;

    if (instance->vm.first_process && !instance->guard &&
        ppn_demand_has_data_disks(&instance->vm.record.config.demand))
        vm_guard_trust(instance);
    if (instance->guard && instance->guard->checked)
        return begin_fit(instance, resume);
    if (instance->vm.first_process || !open_guard(instance))
        return false;

    instance->guard->resume = resume;
    run(instance, steps);
    return true;
}

bool vm_guard_refuses_launch(const struct vm_instance *instance, struct ppn_failure *why)
{
    if (!instance->guard || !instance->guard->unreadable)
        return false;

    (void)ppn_fail_with(why, PPN_ERROR_IO, PPN_NEXT(STATUS),
                        "a bad sector on its disk must be repaired first; see {next}");
    return true;
}

bool vm_guard_refuses_image(const struct vm_instance *instance, struct ppn_failure *why)
{
    if (!instance->guard || instance->guard->misfit.code == PPN_OK)
        return false;

    *why = instance->guard->misfit;
    return true;
}

bool vm_guard_delays_launch(const struct vm_instance *instance)
{
    const struct vm_guard *guard = instance->guard;
    return guard && guard->resume && (!guard->checked || guard->fitting) && launch_wanted(instance);
}

void vm_guard_trust(struct vm_instance *instance)
{
    if (open_guard(instance))
        instance->guard->checked = true;
}

void vm_guard_check_in_background(struct vm_instance *instance)
{
    static vm_script_step *const steps[] = {vm_check_disk, NULL};
    const struct vm_record *record = &instance->vm.record;

    /* A VM that is about to start gets the check of its launch instead. */
    if (record->status.state == PPN_VM_WAITING || instance->vm.process == VM_PROCESS_LAUNCHING)
        return;
    if (record->status.state != PPN_VM_TRASHED && !record->removing && open_guard(instance))
        run(instance, steps);
}
