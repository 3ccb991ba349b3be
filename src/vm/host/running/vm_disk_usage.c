// SPDX-License-Identifier: ISC
#include "vm/host/running/vm_disk_usage.h"

#include "vm/host/running/vm_command.h"
#include "vm/host/state/vm_state.h"

enum {
    AGENT_EVERY_S = 60,
    LOGIN_EVERY_S = 300,
    LOGIN_TIMEOUT_S = 120,
    FAILURES_MAX = 5, /* after this many, the last answer is too old to be shown */
    STARTS_MAX = 32   /* the most queries that one poll starts */
};

/* `line` is "" if the guest gave no answer. vm_care.c passes a new usage on to the core. */
static void conclude(struct vm_instance *instance, const char *line)
{
    struct vm_disk_usage *usage = &instance->disk_usage;
    struct vm_report *report = &instance->vm.report;
    int64_t pause_s = report->older_runner ? LOGIN_EVERY_S : AGENT_EVERY_S;
    usage->child = NULL;
    usage->ask_at = ppn_after(os_now(instance->host->loop), ppn_seconds(pause_s));
    if (report->heard.grows_live) /* a runner has begun to report meanwhile */
        return;
    if (vm_report_parse_usage(line, &report->heard.usage))
        usage->failures = 0;
    else if (++usage->failures == FAILURES_MAX)
        report->heard.usage = (struct ppn_disk_usage){0};
}

static void on_answer(void *context, const struct os_child_result *result)
{
    conclude(context, result->out.size > 0 ? (const char *)result->out.data : "");
}

static void on_ports(void *context, json_t *ports, const struct ppn_failure *failure)
{
    struct vm_instance *instance = context;
    if (failure != NULL || !vm_freeze_has_agent(ports) ||
        vm_freeze_ask_usage(instance->host->loop, instance->directory, on_answer, instance,
                            &instance->disk_usage.child) != PPN_OK)
        conclude(instance, "");
}

static void ask_by_login(struct vm_instance *instance)
{
    static const struct vm_command df = {
        .line = VM_COMMAND_AS_ROOT("set -- $(df -Pk /srv/. | tail -n 1); "
                                   "echo usage $(($3 * 1024)) $((($3 + $4) * 1024))"),
        .output_max = VM_REPORT_LINE_MAX,
        .timeout_s = LOGIN_TIMEOUT_S};
    struct ppn_failure why;
    if (instance->vm.record.config.no_network ||
        vm_command_run_in(instance->host, &instance->vm.record.id, &df, on_answer, instance,
                          &instance->disk_usage.child, &why) != PPN_OK)
        conclude(instance, "");
}

void vm_disk_usage_poll(struct vm_host *host)
{
    for (uint32_t i = 0, starts = 0; i < host->instance_count && starts < STARTS_MAX; i++) {
        struct vm_instance *instance = host->instances[i];
        const struct vm *vm = &instance->vm;
        bool is_app = vm->record.config.demand.app.name[0] != '\0';
        if (vm->record.status.state != PPN_VM_RUNNING || !vm_qmp_negotiated(instance->qmp) ||
            (is_app && !vm->report.older_runner) ||
            !ppn_due(instance->disk_usage.ask_at, os_now(host->loop)))
            continue;
        starts++;
        instance->disk_usage.ask_at = PPN_NEVER;
        if (is_app)
            ask_by_login(instance);
        else
            vm_qmp_execute(&instance->disk_usage.ports, host->loop, instance->qmp,
                           &(struct vm_qmp_command){
                               .name = "query-chardev", .done = on_ports, .context = instance});
    }
}

void vm_disk_usage_forget(struct vm_instance *instance)
{
    vm_qmp_cancel(&instance->disk_usage.ports);
    os_child_kill(instance->disk_usage.child);
    instance->disk_usage = (struct vm_disk_usage){0};
}
