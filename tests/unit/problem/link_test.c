// SPDX-License-Identifier: ISC
#include "raised.h"
#include "services/problem/core/evaluate_link.h"

static struct problem_link relay = {.subject.name = "cloud",
                                    .address = "203.0.113.7",
                                    .alive = true,
                                    .remote_relay = true,
                                    .rule = "udp:51821-52077"};
static struct problem_link laptop = {.subject.name = "attic", .alive = true};

static void evaluate(void)
{
    forget_problems();
    problem_evaluate_link(&list, &laptop);
    problem_evaluate_link(&list, &relay);
    problem_blame_relays(&list);
}

Test(link, a_blocked_relay_is_blamed_for_a_missing_path, .fini = forget_problems)
{
    laptop.no_path = true;
    relay.blocked = 1 << ADDRESS_FALLBACK;
    evaluate();
    cr_expect_eq(RAISED("relay-ports-blocked")->row, PROBLEM_RELAY_NO_TCP);
    cr_expect_not(RAISED("no-path")->implied);

    relay.blocked |= 1 << ADDRESS_MAILBOXES;
    evaluate();
    cr_expect_eq(RAISED("relay-ports-blocked")->row, PROBLEM_RELAY_BLOCKED);
    cr_expect(RAISED("no-path")->implied);

    relay.blocked = ADDRESS_UDP;
    evaluate();
    cr_expect_eq(RAISED("relay-ports-blocked")->row, PROBLEM_RELAY_NO_UDP);
}

Test(link, a_silent_relay_may_have_a_new_address, .fini = forget_problems)
{
    relay.outdated = true;
    evaluate();
    cr_expect_eq(RAISED("address-outdated")->advice.next.action, PPN_ACTION_SET_ADDRESS);

    relay.alive = false;
    relay.down = relay.no_path = true;
    evaluate();
    cr_expect_eq(RAISED("relay-unreachable")->advice.next.action, PPN_ACTION_SET_ADDRESS);
    cr_expect_eq(list.count, 1);
}

Test(link, a_member_that_discovery_cannot_find_needs_its_address, .fini = forget_problems)
{
    laptop.lost_on_lan = true;
    evaluate();
    NOT_RAISED("not-found-on-lan"); /* other members reach it */

    laptop.alive = false;
    laptop.down = true;
    evaluate();
    cr_expect_eq(RAISED("not-found-on-lan")->advice.next.action, PPN_ACTION_SET_ADDRESS);

    laptop.lost_on_lan = false;
    evaluate();
    NOT_RAISED("not-found-on-lan");
}

Test(link, a_narrow_link_is_a_problem, .fini = forget_problems)
{
    evaluate();
    cr_expect_eq(list.count, 0);

    laptop.needed_mtu = 1340;
    evaluate();
    (void)RAISED("mtu-too-small");
}
