// SPDX-License-Identifier: ISC
#include "vm/host/running/vm_clock.h"

#include "lib/base/log.h"
#include "lib/os/os_clock.h"
#include "vm/host/state/vm_state.h"

enum { SLEEP_MIN_MS = 1000 };

static void on_set(void *context, bool set)
{
    struct vm_instance *instance = context;
    instance->clock.setting = false;
    ppn_log(PPN_LOG_INFO, "vm-clock", "vm=%s result=%s", instance->vm.record.config.name,
            set ? "set" : "not-set");
}

static void on_ports(void *context, json_t *ports, const struct ppn_failure *failure)
{
    struct vm_instance *instance = context;
    struct vm_clock *clock = &instance->clock;
    struct ppn_failure why;
    clock->setting = false;

    /* Only a failed query is retried. A guest without an agent, or one whose agent refuses, has to
     * correct its clock itself. */
    clock->behind = failure != NULL;
    if (!vm_freeze_has_agent(ports))
        return;
    clock->setting = vm_freeze_set_time(&clock->helper, instance->host->loop, instance->directory,
                                        on_set, instance, &why) == PPN_OK;
    if (!clock->setting)
        ppn_log(PPN_LOG_WARN, "vm-clock", "vm=%s %s", instance->vm.record.config.name, why.text);
}

/* `behind` says that the clock must be set, and `setting` that an attempt is in progress. An
 * attempt first asks QEMU whether an agent has its port open. */
static void check_clock(struct vm_instance *instance)
{
    struct vm_clock *clock = &instance->clock;
    if (!clock->behind || clock->setting || !vm_qmp_negotiated(instance->qmp))
        return;
    clock->setting = true;
    vm_qmp_execute(
        &clock->ports, instance->host->loop, instance->qmp,
        &(struct vm_qmp_command){.name = "query-chardev", .done = on_ports, .context = instance});
}

void vm_clock_resumed(struct vm_instance *instance)
{
    instance->clock.behind = true;
    check_clock(instance);
}

void vm_clocks_reconcile(struct vm_host *host)
{
    /* The boot-time clock includes the time in suspend, and the monotonic clock does not. */
    int64_t slept_ms = ppn_to_ms(ppn_between(os_clock_monotonic(), os_clock_boottime()));
    bool woke = slept_ms >= host->slept_ms + SLEEP_MIN_MS;
    host->slept_ms = slept_ms;
    for (uint32_t i = 0; i < host->instance_count; i++) {
        struct vm_instance *instance = host->instances[i];
        instance->clock.behind |= woke && instance->process;
        check_clock(instance);
    }
}

void vm_clock_forget(struct vm_instance *instance)
{
    vm_qmp_cancel(&instance->clock.ports);
    vm_freeze_forget(&instance->clock.helper);
    instance->clock.behind = instance->clock.setting = false;
}
