// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "services/devices/vpn/core/election.h"

static const struct vpn_candidate remote = {.available = true};
static const struct vpn_candidate office = {.available = true, .in_office = true};

Test(election, a_server_at_another_site_keeps_its_role_until_it_fails)
{
    struct vpn_candidate server = {.available = true, .is_server = true};
    cr_expect(vpn_outranks(server, office));
    cr_expect_not(vpn_outranks(office, server));

    server.available = false;
    cr_expect_not(vpn_outranks(server, remote));
}

Test(election, other_sites_wait_while_the_office_is_available)
{
    cr_expect(vpn_outranks(office, remote));
    cr_expect_not(vpn_outranks(remote, office));
    cr_expect_not(vpn_outranks((struct vpn_candidate){.in_office = true}, remote));
}

Test(election, a_server_gives_way_only_if_it_has_found_no_office_pc)
{
    struct vpn_candidate server = {.available = true, .is_server = true, .in_office = true};
    struct vpn_candidate near = {.available = true, .has_pcs = true, .proven = true};
    cr_expect(vpn_outranks(near, server));
    cr_expect_not(vpn_outranks(server, near));
    cr_expect_not(vpn_outranks((struct vpn_candidate){.has_pcs = true, .proven = true}, server));

    server.has_pcs = true;
    cr_expect(vpn_outranks(server, near));
    cr_expect_not(vpn_outranks(near, server));
}

Test(election, a_server_does_not_give_way_to_a_machine_that_may_be_unable_to_serve)
{
    const struct vpn_candidate server = {.available = true, .is_server = true};
    const struct vpn_candidate near = {.available = true, .in_office = true, .has_pcs = true};
    cr_expect_not(vpn_outranks(near, server));
    cr_expect_not(vpn_outranks(server, near), "it must bind to prove itself");
}

Test(election, equals_do_not_wait_for_each_other)
{
    cr_expect_not(vpn_outranks(office, office));
    cr_expect_not(vpn_outranks(remote, remote));
}
