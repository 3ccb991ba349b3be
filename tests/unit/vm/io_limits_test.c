// SPDX-License-Identifier: ISC
/* A stand-in for QEMU answers the commands, because a real one cannot be made to refuse a limit.
 * tests/system/vm/io-limits runs the real one. */
#include "vm/host/running/vm_io_limits.h"

#include <criterion/criterion.h>
#include <string.h>

#include "vm/host/state/vm_state.h"

enum { IOPS = 50 };

static struct vm_host host;
static struct vm_instance instance = {.host = &host};
static struct vm_qmp_command asked;
static struct os_closure answer;
static struct ppn_vm_status published;
static json_int_t qemu_iops;
static bool refuses;

static void reply(void *context)
{
    static const struct ppn_failure refusal = {.code = PPN_ERROR_REFUSED, .text = "no such group"};
    struct vm_qmp_command command = asked;
    (void)context;
    if (refuses) {
        json_decref(command.arguments);
        command.done(command.context, NULL, &refusal);
        return;
    }

    if (command.arguments != NULL)
        qemu_iops = json_integer_value(json_object_get(command.arguments, "iops"));
    json_t *devices = json_pack("[{s:s, s:{s:s*}}]", "qdev", "/machine/peripheral-anon/device[1]",
                                "inserted", "group", qemu_iops != 0 ? "guest" : NULL);
    command.done(command.context, devices, NULL);
    json_decref(devices);
    json_decref(command.arguments);
}

void execute(struct vm_qmp_call *call, struct os_loop *loop, struct vm_qmp *qmp,
             const struct vm_qmp_command *command) __asm__("__wrap_vm_qmp_execute");
void execute(struct vm_qmp_call *call, struct os_loop *loop, struct vm_qmp *qmp,
             const struct vm_qmp_command *command)
{
    (void)call;
    (void)qmp;
    asked = *command;
    os_defer(loop, &answer);
}

bool negotiated(const struct vm_qmp *qmp) __asm__("__wrap_vm_qmp_negotiated");
bool negotiated(const struct vm_qmp *qmp)
{
    (void)qmp;
    return true;
}

static void on_changed(void *context, const struct ppn_vm_info *info)
{
    (void)context;
    published = info->status;
}

static void set_up(void)
{
    cr_assert_eq(os_loop_open(&host.loop, NULL), PPN_OK);
    os_closure_init(&answer, reply, NULL);
    host.hooks.changed = on_changed;
    instance.vm.answers = true;
    instance.vm.record = (struct vm_record){.config.name = "web",
                                            .config.demand.io_limits.operations_per_s = IOPS,
                                            .status.state = PPN_VM_RUNNING};
}

static void tear_down(void)
{
    vm_io_limits_forget(&instance);
    os_loop_close(host.loop);
}

TestSuite(io_limits, .init = set_up, .fini = tear_down);

/* Moves the instance's times into the past instead of waiting. */
static void reconcile_after(int64_t seconds)
{
    struct vm_io_limits *limits = &instance.io_limits;
    limits->retry_at.ns -= ppn_seconds(seconds).ns;
    limits->suspended_until.ns -= ppn_seconds(seconds).ns;
    limits->failures.first_ms -= seconds * 1000;

    vm_io_limits_reconcile(&instance);
    while (limits->script.active)
        os_loop_turn(host.loop);
}

Test(io_limits, a_lasting_refusal_is_reported_until_qemu_accepts)
{
    refuses = true;
    reconcile_after(0);
    cr_assert_str_empty(published.reason);

    reconcile_after(VM_IO_LIMITS_REPORT_S);
    cr_assert_not_null(strstr(published.reason, "I/O limits cannot be set (no such group)"));

    refuses = false;
    reconcile_after(VM_IO_LIMITS_RETRY_S);
    cr_assert_eq(qemu_iops, IOPS);
    cr_assert_str_empty(published.reason);
}

Test(io_limits, a_guest_that_shuts_down_has_none)
{
    reconcile_after(0);
    cr_assert_eq(qemu_iops, IOPS);

    instance.vm.record.status.state = PPN_VM_STOPPING;
    reconcile_after(0);
    cr_assert_eq(qemu_iops, 0);
}

Test(io_limits, a_suspension_ends_when_asked_or_in_time)
{
    reconcile_after(0);
    vm_io_limits_suspend(&instance, ppn_seconds(3600));
    reconcile_after(0);
    cr_assert_eq(qemu_iops, 0);
    vm_io_limits_suspend(&instance, ppn_seconds(0));
    reconcile_after(0);
    cr_assert_eq(qemu_iops, IOPS);

    vm_io_limits_suspend(&instance, ppn_seconds(3600));
    reconcile_after(0);
    reconcile_after(3600);
    cr_assert_eq(qemu_iops, IOPS);
}
