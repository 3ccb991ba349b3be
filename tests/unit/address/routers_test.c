// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "lib/base/random.h"
#include "services/address/core/routers.h"

enum { OFFICE = 1, HOTEL, NEW, ROUTER_VM, SILENT, HIDDEN }; /* fingerprints */
enum { NETWORK = 0x0a000000, BRANCH = 0x0a000100 };

static struct routers routers;
static struct routers_view view;
static struct routers_member members[2];
static struct ppn_instant now;
static enum routers_reason added;

static enum ppn_router_state after(int seconds)
{
    added = routers_step(&routers, now, &view);
    for (int i = 0; i < seconds; i++) {
        now = ppn_after(now, ppn_seconds(1));
        enum routers_reason reason = routers_step(&routers, now, &view);
        added = reason != ROUTERS_NOT_ADDED ? reason : added;
    }
    return routers.state;
}

static void hear(uint32_t router)
{
    view.fingerprint = router;
    view.answered = router != SILENT && router != HIDDEN;
    view.hidden = router == HIDDEN;
}

static void plug_in(uint32_t router)
{
    view.link++;
    hear(router);
    members[0].adjacent = members[1].adjacent = false;
}

static void restart(void)
{
    routers = (struct routers){.record = routers.record};
}

static void meet(uint32_t member, enum ppn_router_state state)
{
    members[member].state = state;
    members[member].adjacent = true;
}

static void join_office(uint32_t others)
{
    view = (struct routers_view){.network = NETWORK, .members = members, .member_count = others};
    plug_in(OFFICE);
    for (uint32_t i = 0; i < others; i++)
        members[i] = (struct routers_member){i + 1, PPN_ROUTER_KNOWN, NETWORK, true};
    cr_assert_eq(after(0), PPN_ROUTER_KNOWN);
    cr_assert_eq(added, ROUTERS_FIRST);
}

Test(routers, a_public_network_may_replace_its_router_but_another_one_is_foreign)
{
    join_office(0);
    view.is_public = true;
    hear(NEW);
    cr_expect_eq(after(0), PPN_ROUTER_KNOWN);
    cr_expect_eq(added, ROUTERS_PUBLIC);

    view.network = BRANCH;
    plug_in(HOTEL);
    cr_expect_eq(after(7200), PPN_ROUTER_UNKNOWN);
}

Test(routers, a_laptop_leaves_and_returns)
{
    join_office(1);
    plug_in(SILENT);
    cr_expect_eq(after(0), PPN_ROUTER_WAITING);
    hear(HOTEL);
    cr_expect_eq(after(7200), PPN_ROUTER_UNKNOWN);

    restart();
    hear(SILENT);
    cr_expect_eq(after(7200), PPN_ROUTER_WAITING);
    plug_in(OFFICE);
    cr_expect_eq(after(0), PPN_ROUTER_KNOWN);
}

Test(routers, a_silent_router_closes_nothing_on_the_same_link)
{
    join_office(0);
    hear(SILENT);
    restart();
    cr_expect_eq(after(60), PPN_ROUTER_ASSUMED);

    hear(HOTEL);
    cr_expect_eq(after(0), PPN_ROUTER_UNKNOWN);
    hear(SILENT);
    cr_expect_eq(after(60), PPN_ROUTER_WAITING);
}

Test(routers, the_office_finds_itself_after_a_power_cut)
{
    join_office(2);
    restart();
    plug_in(SILENT);
    meet(0, PPN_ROUTER_WAITING);
    cr_expect_eq(after(60), PPN_ROUTER_WAITING);
    meet(1, PPN_ROUTER_WAITING);
    cr_expect_eq(after(10), PPN_ROUTER_ASSUMED);

    plug_in(SILENT);
    meet(0, PPN_ROUTER_ASSUMED);
    cr_expect_eq(after(10), PPN_ROUTER_ASSUMED);
    hear(HOTEL);
    cr_expect_eq(after(60), PPN_ROUTER_UNKNOWN);
}

Test(routers, a_new_router_needs_all_machines_of_the_lan)
{
    static const enum ppn_router_state absent[] = {PPN_ROUTER_KNOWN, PPN_ROUTER_UNKNOWN,
                                                   PPN_ROUTER_UNREPORTED, PPN_ROUTER_WAITING};
    join_office(2);
    plug_in(NEW);
    meet(0, PPN_ROUTER_UNKNOWN);
    members[1].network = BRANCH;
    for (size_t i = 0; i < sizeof(absent) / sizeof(*absent); i++) {
        members[1].state = absent[i];
        cr_expect_eq(after(60), PPN_ROUTER_UNKNOWN);
    }

    meet(1, PPN_ROUTER_UNKNOWN);
    cr_expect_eq(after(10), PPN_ROUTER_KNOWN);
    cr_expect_eq(added, ROUTERS_ALL);
}

Test(routers, only_another_address_range_shows_another_site)
{
    join_office(1);
    members[view.member_count++] = (struct routers_member){2, PPN_ROUTER_KNOWN, NETWORK, false};
    plug_in(NEW);
    meet(0, PPN_ROUTER_UNKNOWN);
    cr_expect_eq(after(60), PPN_ROUTER_UNKNOWN);
    members[1].network = BRANCH;
    cr_expect_eq(after(10), PPN_ROUTER_KNOWN);
}

Test(routers, a_lans_only_machine_needs_the_owner)
{
    join_office(0);
    plug_in(NEW);
    cr_expect_eq(after(60), PPN_ROUTER_UNKNOWN);

    members[view.member_count++] = (struct routers_member){1, PPN_ROUTER_UNKNOWN, NETWORK, true};
    cr_expect_eq(after(60), PPN_ROUTER_UNKNOWN, "a laptop from another site is no companion");
    routers_accept(&routers, &view);
    cr_expect_eq(after(0), PPN_ROUTER_KNOWN);
}

Test(routers, an_adjacent_machine_vouches_unless_its_state_was_outdated)
{
    join_office(2);
    plug_in(NEW);
    meet(0, PPN_ROUTER_KNOWN);
    cr_expect_eq(after(9), PPN_ROUTER_UNKNOWN);
    meet(0, PPN_ROUTER_UNKNOWN);
    cr_expect_eq(after(60), PPN_ROUTER_UNKNOWN);

    meet(0, PPN_ROUTER_KNOWN);
    now = ppn_after(now, ppn_seconds(3600));
    cr_expect_eq(after(0), PPN_ROUTER_UNKNOWN, "sleep is no evidence");
    cr_expect_eq(after(10), PPN_ROUTER_KNOWN);
    cr_expect_eq(added, ROUTERS_ADJACENT);
}

Test(routers, a_refusal_outlasts_all_evidence)
{
    join_office(1);
    routers_refuse(&routers, &view);
    restart();
    view.is_pool_vm = true;
    cr_expect_eq(after(60), PPN_ROUTER_UNKNOWN);
    routers_accept(&routers, &view);
    cr_expect_eq(after(0), PPN_ROUTER_KNOWN);
}

Test(routers, a_vm_of_another_machine_becomes_the_router)
{
    join_office(0);
    hear(ROUTER_VM);
    view.is_pool_vm = true;
    cr_expect_eq(after(0), PPN_ROUTER_KNOWN);
    cr_expect_eq(added, ROUTERS_POOL_VM);
}

Test(routers, the_machine_of_a_router_vm_starts_alone)
{
    static const uint32_t guests[] = {ROUTER_VM};
    join_office(0);
    view.guests = guests;
    view.guest_count = 1;
    view.guest_router = ROUTER_VM;
    cr_expect(after(0) == PPN_ROUTER_KNOWN && added == ROUTERS_POOL_VM);

    restart();
    view.guest_router = 0;
    plug_in(SILENT);
    cr_expect_eq(after(2), PPN_ROUTER_WAITING);
    cr_expect_eq(after(1), PPN_ROUTER_KNOWN);
    plug_in(HOTEL);
    cr_expect_eq(after(60), PPN_ROUTER_UNKNOWN);

    view.guest_count = 0;
    plug_in(SILENT);
    cr_expect_eq(after(60), PPN_ROUTER_WAITING, "the VM has moved away");
}

Test(routers, an_upgrade_waits_for_the_first_router)
{
    plug_in(SILENT);
    cr_expect_eq(after(600), PPN_ROUTER_ASSUMED);
    hear(OFFICE);
    cr_expect(after(0) == PPN_ROUTER_KNOWN && added == ROUTERS_FIRST);
}

Test(routers, a_network_without_a_router_is_recorded_too)
{
    plug_in(SILENT);
    cr_expect_eq(after(3600), PPN_ROUTER_KNOWN);
    plug_in(SILENT);
    cr_expect_eq(after(0), PPN_ROUTER_WAITING);
    cr_expect_eq(after(3), PPN_ROUTER_KNOWN);
    hear(HOTEL);
    cr_expect_eq(after(60), PPN_ROUTER_UNKNOWN);
}

static void upgrade_behind_vpn(uint32_t others)
{
    view = (struct routers_view){.network = NETWORK, .members = members, .member_count = others};
    plug_in(HIDDEN);
    for (uint32_t i = 0; i < others; i++)
        members[i] = (struct routers_member){i + 1, PPN_ROUTER_ASSUMED, 0, true};
    cr_assert_eq(after(0), PPN_ROUTER_ASSUMED);
}

/* The daemon starts before the machine has an address. */
static void reboot_in(uint32_t network, uint32_t router)
{
    restart();
    plug_in(SILENT);
    view.network = 0;
    cr_assert_eq(after(5), PPN_ROUTER_WAITING);
    view.network = network;
    hear(router);
}

Test(routers, a_lone_machine_behind_a_vpn_stays_open_in_its_address_range)
{
    upgrade_behind_vpn(0);
    view.network = 0; /* it gives up its address, and then its link */
    after(1);
    view.link = 0;
    after(1);
    view.link = 100;
    reboot_in(NETWORK, HIDDEN);
    cr_expect_eq(after(0), PPN_ROUTER_ASSUMED);

    reboot_in(BRANCH, HIDDEN);
    cr_expect_eq(after(7200), PPN_ROUTER_WAITING);
    reboot_in(NETWORK, HIDDEN);
    cr_expect_eq(after(0), PPN_ROUTER_ASSUMED);
}

Test(routers, an_old_lease_does_not_make_a_foreign_link_trusted)
{
    upgrade_behind_vpn(0);
    plug_in(HIDDEN);
    after(1);
    view.network = BRANCH;
    cr_expect_eq(after(0), PPN_ROUTER_WAITING);
    hear(HOTEL);
    cr_expect_eq(after(0), PPN_ROUTER_UNKNOWN);
}

Test(routers, the_router_may_appear_at_boot_before_the_vpn)
{
    upgrade_behind_vpn(0);
    reboot_in(NETWORK, OFFICE);
    cr_expect(after(0) == PPN_ROUTER_KNOWN && added == ROUTERS_FIRST);
    reboot_in(NETWORK, HIDDEN);
    cr_expect_eq(after(0), PPN_ROUTER_ASSUMED);

    reboot_in(NETWORK, HOTEL);
    cr_expect_eq(after(0), PPN_ROUTER_UNKNOWN);
    plug_in(HIDDEN);
    cr_expect_eq(after(7200), PPN_ROUTER_WAITING, "it has seen a foreign router in this range");
}

Test(routers, a_machine_without_a_battery_needs_no_companion_behind_a_vpn)
{
    upgrade_behind_vpn(1);
    view.is_stationary = true;
    reboot_in(NETWORK, HIDDEN);
    cr_expect_eq(after(0), PPN_ROUTER_ASSUMED);

    routers_refuse(&routers, &view);
    reboot_in(NETWORK, HIDDEN);
    cr_expect_eq(after(60), PPN_ROUTER_WAITING);
}

Test(routers, a_laptop_behind_a_vpn_needs_one_companion_in_its_address_range)
{
    upgrade_behind_vpn(2);
    reboot_in(BRANCH, HIDDEN);
    meet(0, PPN_ROUTER_WAITING);
    cr_expect_eq(after(60), PPN_ROUTER_WAITING);

    reboot_in(NETWORK, HIDDEN);
    cr_expect_eq(after(7200), PPN_ROUTER_WAITING);
    meet(0, PPN_ROUTER_WAITING);
    cr_expect_eq(after(10), PPN_ROUTER_ASSUMED);
}

Test(routers, a_laptop_is_alone_once_its_companions_have_left_the_pool)
{
    upgrade_behind_vpn(1);
    view.member_count = 0;
    after(0);
    reboot_in(NETWORK, HIDDEN);
    cr_expect_eq(after(60), PPN_ROUTER_WAITING, "the members were not known");

    routers_accept(&routers, &view);
    view.has_all_members = true;
    after(0);
    reboot_in(NETWORK, HIDDEN);
    cr_expect_eq(after(0), PPN_ROUTER_ASSUMED);
}

Test(routers, an_upgrade_behind_a_vpn_waits_for_the_real_router)
{
    plug_in(HIDDEN);
    cr_expect_eq(after(7200), PPN_ROUTER_ASSUMED);
    hear(SILENT);
    cr_expect_eq(after(60), PPN_ROUTER_ASSUMED);
    hear(OFFICE);
    cr_expect(after(0) == PPN_ROUTER_KNOWN && added == ROUTERS_FIRST);
    view.network = BRANCH;
    plug_in(HIDDEN);
    cr_expect_eq(after(7200), PPN_ROUTER_WAITING);
}

Test(routers, an_upgrade_behind_a_vpn_trusts_only_its_first_network)
{
    hear(HIDDEN);
    after(60); /* the cable is not connected yet */
    plug_in(HIDDEN);
    cr_expect_eq(after(0), PPN_ROUTER_ASSUMED);
    restart();
    cr_expect_eq(after(60), PPN_ROUTER_ASSUMED);

    view.network = BRANCH;
    plug_in(SILENT);
    cr_expect_eq(after(7200), PPN_ROUTER_WAITING);
    hear(HIDDEN);
    cr_expect_eq(after(7200), PPN_ROUTER_WAITING);
    hear(HOTEL);
    cr_expect_eq(after(7200), PPN_ROUTER_UNKNOWN);
    view.link = 0;
    cr_expect_eq(after(60), PPN_ROUTER_UNKNOWN, "two missing links are not the same one");
}

Test(routers, the_first_router_may_appear_on_a_link_that_was_vouched_for)
{
    view = (struct routers_view){.network = NETWORK, .members = members, .member_count = 1};
    members[0] = (struct routers_member){1, PPN_ROUTER_KNOWN, NETWORK, false};
    plug_in(HIDDEN);
    after(0);
    view.network = BRANCH;
    plug_in(HIDDEN);
    cr_expect_eq(after(60), PPN_ROUTER_WAITING);
    meet(0, PPN_ROUTER_KNOWN);
    cr_expect_eq(after(10), PPN_ROUTER_ASSUMED);

    plug_in(HIDDEN);
    cr_expect_eq(after(60), PPN_ROUTER_WAITING);
    routers_accept(&routers, &view);
    cr_expect_eq(after(0), PPN_ROUTER_ASSUMED);
    hear(OFFICE);
    cr_expect(after(0) == PPN_ROUTER_KNOWN && added == ROUTERS_FIRST);
    hear(HOTEL);
    cr_expect_eq(after(60), PPN_ROUTER_UNKNOWN);
}

Test(routers, a_laptop_with_a_companion_accepts_a_hidden_router_for_one_link_only)
{
    join_office(1);
    plug_in(HIDDEN);
    routers_accept(&routers, &view);
    restart();
    cr_expect_eq(after(60), PPN_ROUTER_ASSUMED);
    plug_in(HIDDEN);
    cr_expect_eq(after(60), PPN_ROUTER_WAITING);
}

Test(routers, a_full_list_keeps_the_routers_in_use)
{
    join_office(0);
    for (uint32_t i = 0; i < 2 * ROUTERS_MAX; i++) {
        plug_in(100 + i);
        routers_accept(&routers, &view);
        plug_in(OFFICE);
        cr_assert_eq(after(0), PPN_ROUTER_KNOWN);
    }
    plug_in(100);
    cr_expect_eq(after(0), PPN_ROUTER_UNKNOWN);
}

/* Two laptops travel in any way, and the third machine stays in the office. */
Test(routers, no_journey_opens_a_foreign_network)
{
    struct ppn_random dice;
    ppn_random_init(&dice, 1);
    join_office(2);
    bool away = false;

    for (int round = 0; round < 20000; round++) {
        uint64_t event = ppn_random_below(&dice, 5);
        if (event == 0) {
            away = ppn_random_below(&dice, 2) != 0;
            plug_in(SILENT);
        } else if (event == 1) {
            hear(away ? HOTEL : OFFICE);
        } else if (event == 2) {
            restart();
        } else if (event == 3) {
            meet(0, !away           ? PPN_ROUTER_KNOWN
                    : view.answered ? PPN_ROUTER_UNKNOWN
                                    : PPN_ROUTER_WAITING);
        }

        bool closed = ppn_router_closes(after((int)ppn_random_below(&dice, 30)));
        cr_assert(away ? closed : !closed || !view.answered, "round %d", round);
    }
}
