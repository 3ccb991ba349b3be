// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "vm/host/running/vm_shutdown.h"
#include "vm/host/state/vm_state.h"

enum { PRESS_EVERY_S = 5, NEVER = -1 };

static struct vm_host host;
static struct vm_instance instance;
static int64_t now_s, first_press_s, first_agent_s;
static uint32_t presses, agent_requests;

typeof(os_now) fake_now __asm__("__wrap_os_now");
typeof(vm_qmp_negotiated) fake_negotiated __asm__("__wrap_vm_qmp_negotiated");
typeof(vm_qmp_powerdown) fake_powerdown __asm__("__wrap_vm_qmp_powerdown");
typeof(vm_qmp_execute) fake_execute __asm__("__wrap_vm_qmp_execute");

struct ppn_instant fake_now(const struct os_loop *)
{
    return (struct ppn_instant){ppn_seconds(now_s).ns};
}

bool fake_negotiated(const struct vm_qmp *)
{
    return true;
}

void fake_powerdown(struct vm_qmp *)
{
    if (presses++ == 0)
        first_press_s = now_s;
}

/* A request to the agent begins with this command, which is never answered here. */
void fake_execute(struct vm_qmp_call *, struct os_loop *, struct vm_qmp *,
                  const struct vm_qmp_command *)
{
    if (agent_requests++ == 0)
        first_agent_s = now_s;
}

/* Asks as the core does, for `lasts_s` of a shutdown that may take `grace_s`. */
static void shut_down(bool windows, int64_t grace_s, int64_t lasts_s)
{
    instance.host = &host;
    instance.qmp = (struct vm_qmp *)&host;
    instance.vm.record.config.demand.windows = windows;
    instance.vm.record.status.state = PPN_VM_STOPPING;
    instance.vm.stop_deadline = (struct ppn_instant){ppn_seconds(now_s + grace_s).ns};
    first_press_s = first_agent_s = NEVER;
    presses = agent_requests = 0;
    for (int64_t end_s = now_s + lasts_s; now_s < end_s; now_s += PRESS_EVERY_S)
        vm_shutdown_ask(&instance);
}

Test(shutdown, windows_gets_the_button_for_two_minutes_before_the_agent)
{
    shut_down(true, PPN_SHUTDOWN_WINDOWS_S, 300);
    cr_expect_eq(first_press_s, 0);
    cr_expect_eq(first_agent_s, 120);
    cr_expect_eq(agent_requests, 1);
    cr_expect_eq(presses, 300 / PRESS_EVERY_S, "a silent agent does not hold up the button");
}

Test(shutdown, a_short_grace_leaves_half_of_its_time_to_the_agent)
{
    shut_down(true, 60, 60);
    cr_expect_eq(first_press_s, 0);
    cr_expect_eq(first_agent_s, 30);
}

Test(shutdown, one_that_was_called_off_does_not_count_for_the_next)
{
    shut_down(true, PPN_SHUTDOWN_WINDOWS_S, 100);
    now_s = 1000;
    shut_down(true, PPN_SHUTDOWN_WINDOWS_S, 300);
    cr_expect_eq(first_agent_s, 1120);
}

Test(shutdown, other_guests_only_get_the_button)
{
    shut_down(false, 600, 600);
    cr_expect(first_press_s == 0 && first_agent_s == NEVER);
}
