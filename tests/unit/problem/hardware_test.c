// SPDX-License-Identifier: ISC
#include <string.h>

#include "raised.h"
#include "services/problem/core/conditions.h"
#include "services/problem/core/judge.h"

static struct host_hardware hardware = {.virtualization = HOST_VT_ON,
                                        .memory_bytes = UINT64_C(7800) << 20,
                                        .nic_count = 1,
                                        .nics = {{.state = HOST_NIC_CONNECTED}}};
static struct problem_node node = {.subject = {.id = {1}, .name = "attic"},
                                   .health = {.failing = ALERT_GOOD, .battery = {ALERT_GOOD, 80}}};

#define CHECKED(...)                                                                               \
    ((void)(__VA_ARGS__), forget_problems(),                                                       \
     problem_evaluate_hardware(&list, &node.subject, &hardware, &node.health))
#define MEMBER(...)                                                                                \
    ((void)(__VA_ARGS__), forget_problems(),                                                       \
     problem_evaluate_node(&list, &(struct problem_pool){0}, &node))
#define SEVERITY(problem) problem_type((problem)->row)->severity

TestSuite(hardware, .fini = forget_problems);

Test(hardware, a_sound_laptop_passes_each_check)
{
    CHECKED(0);
    cr_assert_eq(list.count, 5);
    for (uint32_t i = 0; i < list.count; i++)
        cr_expect_eq(SEVERITY(&list.items[i]), PROBLEM_SEVERITY_PASSED);
}

Test(hardware, the_cpu_the_memory_and_the_disks)
{
    CHECKED(hardware.virtualization = HOST_VT_OFF, hardware.memory_bytes = UINT64_C(3776) << 20);
    cr_expect(RAISED("virtualization-off") && RAISED("memory-small"));
    CHECKED(hardware.virtualization = HOST_VT_ABSENT, hardware.hides_disks = true);
    cr_expect(RAISED("virtualization-absent") && RAISED("disks-hidden"));
    CHECKED(node.health.failing = ALERT_UNKNOWN);
    cr_expect(RAISED("disks-unknown"));
    CHECKED(node.health.failing = ALERT_BAD);
    cr_expect_null(strstr(WORDS(RAISED("disk-failing"), FIX), "ppn"), "a stick has no VMs to move");
}

Test(hardware, the_network)
{
    CHECKED(hardware.nics[0].state = HOST_NIC_READY);
    cr_expect_eq(SEVERITY(RAISED("no-cable")), PROBLEM_SEVERITY_WARNING);
    CHECKED(hardware.nics[0].wifi = true);
    cr_expect_eq(SEVERITY(RAISED("no-cable")), PROBLEM_SEVERITY_INFO);
    CHECKED(hardware.nics[0].state = HOST_NIC_NO_FIRMWARE);
    cr_expect(RAISED("card-no-firmware") && RAISED("no-network-card"));
    CHECKED(hardware.nics[0].state = HOST_NIC_BLOCKED);
    cr_expect(RAISED("card-blocked"));
    CHECKED(hardware.nics[0].state = HOST_NIC_NO_DRIVER, hardware.nic_count = 2,
            hardware.nics[1].state = HOST_NIC_CONNECTED);
    cr_expect(RAISED("card-no-driver") && RAISED("network"));
}

Test(hardware, a_nic_that_works_again_is_only_a_note)
{
    MEMBER(node.health.nic_reset = true);
    cr_expect_eq(SEVERITY(RAISED("card-reset")), PROBLEM_SEVERITY_INFO);
}

static bool is_over(enum alert_kind kind)
{
    return problem_is_over(&list, &(struct alert_key){.kind = (uint8_t)kind, .subject = {1}});
}

Test(hardware, wear_leaves_home_green_until_a_disk_is_spent)
{
    struct alert_condition conditions[4];
    MEMBER(node.health.battery = (struct alert_gauge){ALERT_BAD, 30},
           node.health.wear = (struct alert_gauge){ALERT_BAD, 99});
    cr_expect_eq(SEVERITY(RAISED("battery-worn")), PROBLEM_SEVERITY_INFO);
    cr_expect(SEVERITY(RAISED("disk-worn")) == PROBLEM_SEVERITY_INFO &&
              RAISED("disk-worn")->level == 1);
    MEMBER(node.health.battery.value = 20, node.health.wear.value = 100);
    cr_expect_eq(SEVERITY(RAISED("disk-worn")), PROBLEM_SEVERITY_WARNING);
    cr_assert_eq(problem_conditions(&list, true, PPN_READER_SHELL, conditions, 4), 2);
    cr_expect(conditions[0].key.kind == ALERT_BATTERY_WORN && conditions[0].level == 1);
    cr_expect(conditions[1].key.kind == ALERT_DISK_WORN && conditions[1].level == 2);
}

Test(hardware, only_a_machine_that_answers_can_say_that_it_has_cooled)
{
    MEMBER(node.health.heat = (struct alert_gauge){ALERT_BAD, 98});
    cr_expect(strstr(WORDS(RAISED("heat"), TEXT), "98 degrees") != NULL && !is_over(ALERT_HEAT));
    MEMBER(node.liveness = PROBLEM_DOWN);
    NOT_RAISED("heat");
    cr_expect(!is_over(ALERT_HEAT) && !is_over(ALERT_BATTERY_WORN));
    MEMBER(node.liveness = PROBLEM_UP, node.health.heat.verdict = ALERT_GOOD);
    cr_expect(is_over(ALERT_HEAT) && is_over(ALERT_BATTERY_WORN) && !is_over(ALERT_DISK_WORN));
}
