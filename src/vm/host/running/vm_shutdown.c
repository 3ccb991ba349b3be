// SPDX-License-Identifier: ISC
#include "vm/host/running/vm_shutdown.h"

#include "lib/base/log.h"
#include "vm/host/state/vm_state.h"

enum { BUTTON_ALONE_S = 120 };

/* A move may have cancelled the shutdown in the meantime. */
static bool is_wanted(const struct vm_instance *instance)
{
    return instance->qmp != NULL && instance->vm.record.status.state == PPN_VM_STOPPING;
}

static void on_agent_done(void *context, const struct os_child_result *result)
{
    struct vm_instance *instance = context;
    struct vm_shutdown *shutdown = &instance->shutdown;

    if (!shutdown->logged)
        ppn_log(PPN_LOG_INFO, "vm-shutdown", "vm=%s agent=%s; the power button had no effect",
                instance->vm.record.config.name, os_child_ok(result) ? "asked" : "failed");
    shutdown->logged = true;
    shutdown->child = NULL;
    shutdown->asking = false;
}

static void on_ports(void *context, json_t *ports, const struct ppn_failure *failure)
{
    struct vm_instance *instance = context;

    if (failure != NULL || !vm_freeze_has_agent(ports) || !is_wanted(instance) ||
        vm_freeze_ask_shutdown(instance->host->loop, instance->directory, on_agent_done, instance,
                               &instance->shutdown.child) != PPN_OK)
        instance->shutdown.asking = false;
}

/* The agent gets at least half of the time, because a forced shutdown is better than a power cut.
 * Each shutdown has its own deadline. */
static bool is_agent_due(struct vm_instance *instance)
{
    struct vm_shutdown *shutdown = &instance->shutdown;
    struct ppn_instant now = os_now(instance->host->loop), deadline = instance->vm.stop_deadline;

    if (shutdown->deadline.ns != deadline.ns) {
        shutdown->deadline = deadline;
        shutdown->agent_at = ppn_earlier(ppn_after(now, ppn_seconds(BUTTON_ALONE_S)),
                                         ppn_after(now, ppn_ns((deadline.ns - now.ns) / 2)));
    }
    return ppn_due(shutdown->agent_at, now);
}

void vm_shutdown_ask(struct vm_instance *instance)
{
    if (instance->qmp == NULL)
        return;

    bool asks_agent = instance->vm.record.config.demand.windows && is_agent_due(instance) &&
                      !instance->shutdown.asking && vm_qmp_negotiated(instance->qmp);
    vm_qmp_powerdown(instance->qmp);
    if (!asks_agent || instance->qmp == NULL)
        return;

    instance->shutdown.asking = true;
    vm_qmp_execute(
        &instance->shutdown.ports, instance->host->loop, instance->qmp,
        &(struct vm_qmp_command){.name = "query-chardev", .done = on_ports, .context = instance});
}

void vm_shutdown_forget(struct vm_instance *instance)
{
    vm_qmp_cancel(&instance->shutdown.ports);
    os_child_kill(instance->shutdown.child);
    instance->shutdown = (struct vm_shutdown){0};
}
