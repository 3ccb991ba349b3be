// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "lib/model/rights.h"
#include "services/wake/core/wake_plan.h"
#include "services/wake/what_if_cut.h"

static struct ppn_instant at(int64_t seconds)
{
    return (struct ppn_instant){ppn_seconds(seconds).ns};
}

/* The packets in a day, after a cut from second 1000 to 2000. */
static unsigned packets(int64_t vanished_s, enum ppn_shutdown shutdown, enum ppn_power power)
{
    struct wake_target target = {.vanished = at(vanished_s)};
    unsigned count = 0;
    for (int64_t now = vanished_s; now < 86400; now += 2) {
        struct wake_cut cut = {now >= 1000, now >= 1000 && now < 2000, at(1000), at(2000)};
        bool due = wake_is_due(&target, &cut, &(struct ppn_wake){.shutdown = shutdown},
                               &(struct ppn_load){.power = power}, at(now));
        cr_assert_not(due && cut.lasts);
        count += due;
    }
    return count;
}

Test(wake, only_who_lacked_power_is_woken_and_not_for_ever)
{
    cr_expect_eq(packets(1500, PPN_SHUTDOWN_POWER, PPN_POWER_BATTERY), WAKE_TRIES);
    cr_expect_eq(packets(5000, PPN_SHUTDOWN_NONE, PPN_POWER_BATTERY), WAKE_TRIES);
    cr_expect_eq(packets(996, PPN_SHUTDOWN_NONE, PPN_POWER_UNKNOWN), WAKE_TRIES);
    cr_expect_eq(packets(2010, PPN_SHUTDOWN_NONE, PPN_POWER_UNKNOWN), WAKE_TRIES);
    cr_expect_eq(packets(500, PPN_SHUTDOWN_NONE, PPN_POWER_MAINS), 0);
    cr_expect_eq(packets(5000, PPN_SHUTDOWN_NONE, PPN_POWER_MAINS), 0);
    cr_expect_eq(packets(1500, PPN_SHUTDOWN_OWNER, PPN_POWER_BATTERY), 0);
    cr_expect_eq(packets(1500, PPN_SHUTDOWN_OTHER, PPN_POWER_BATTERY), 0);
}

Test(wake, a_second_cut_does_not_hide_the_first)
{
    struct wake_target target = {.vanished = at(1010)};
    struct wake_cut first = {true, true, at(1000), at(2000)};
    struct wake_cut second = {true, false, at(2010), at(2020)};
    cr_expect_not(wake_is_due(&target, &first, &(struct ppn_wake){0}, NULL, at(2000)));
    cr_expect(wake_is_due(&target, &second, &(struct ppn_wake){0}, NULL, at(2022)));
}

static struct ppn_profile profiles[2];
static struct placement_node nodes[2];

static void expect_code(const char *code)
{
    json_auto_t *cut = node_what_if_cut(nodes, 2, 0);
    cr_expect_str_eq(cut != NULL ? json_string_value(json_object_get(cut, "code")) : "", code);
}

Test(wake, what_if_names_what_keeps_a_machine_off)
{
    enum { LAPTOP = PPN_WAKE_MANAGED | PPN_WAKE_BATTERY | PPN_WAKE_ALARM | PPN_WAKE_LAN };
    for (uint8_t i = 0; i < 2; i++) {
        profiles[i] = (struct ppn_profile){
            .features = PPN_FEATURES_ALL,
            .link = PPN_LINK_CABLE,
            .wake = {.mac = {2, i}, .abilities = LAPTOP},
            .candidate_count = 1,
            .candidates = {{.endpoint.address = {[10] = 0xff, 0xff, 192, 168, 1, i}}}};
        nodes[i] = (struct placement_node){
            .name = "attic", .rights = PPN_RIGHT_OPERATE, .profile = &profiles[i]};
    }
    expect_code("no-waker"); /* both batteries are empty after five days */
    nodes[0].sealed = true;
    profiles[1].wake.abilities |= PPN_WAKE_AC;
    expect_code("");
    profiles[1].wake.abilities = LAPTOP;
    nodes[1].sealed = true;
    expect_code("no-alarm");
    nodes[0].sealed = nodes[1].sealed = false;
    profiles[1].candidates[0].endpoint.address[14] = 2;
    expect_code("no-waker");
    profiles[0].link = PPN_LINK_WIFI;
    expect_code("wifi-only");
    profiles[0].wake.abilities = PPN_WAKE_MANAGED;
    expect_code("no-battery");
    profiles[0].wake.abilities |= PPN_WAKE_AC;
    expect_code("");
    profiles[0].wake.abilities = 0;
    expect_code("not-managed");
    nodes[0].rights |= PPN_RIGHT_RENTED;
    expect_code("");
}
