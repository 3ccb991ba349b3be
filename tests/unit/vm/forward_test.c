// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <sched.h>

#include "lib/os/os_process.h"
#include "vm/net/vm_forward6.h"
#include "vm/net/vm_sysctl.h"

static const char kind[] = "ipv6/conf";

static void expect(int all, int others, int interface)
{
    cr_expect_eq(vm_sysctl_get(kind, "all", "forwarding"), all);
    cr_expect_eq(vm_sysctl_get(kind, "default", "forwarding"), others);
    cr_expect_eq(vm_sysctl_get(kind, "lo", "forwarding"), interface);
    cr_expect_eq(vm_sysctl_get(kind, "lo", "accept_ra"), 1);
}

Test(forward6, is_on_for_the_machine_and_for_no_interface)
{
    if (!os_process_is_root() || unshare(CLONE_NEWNET) != 0 ||
        vm_sysctl_get(kind, "all", "forwarding") < 0)
        cr_skip_test("needs root for a network namespace, and IPv6");
    vm_sysctl_set(kind, "all", "forwarding", 0);
    vm_sysctl_set(kind, "lo", "accept_ra", 1);
    vm_forward6_start();
    expect(1, 0, 0);
    cr_expect_not(vm_forward6_others(), "what PPN does is nobody else's wish");
    vm_forward6_stop();
    expect(0, 0, 0);
    vm_sysctl_set(kind, "all", "forwarding", 1); /* as sysctl does it for the owner */
    vm_forward6_start();
    vm_forward6_stop();
    cr_expect(vm_forward6_others());
    expect(1, 1, 1);
}
