// SPDX-License-Identifier: ISC
#include "node/membership/joins.h"

#include "../admission/fixture.h"
#include "node/membership/join_origin.h"
#include "node/pool/pool.h"
#include "lib/os/os_address.h"

static void count_ended(void *context, const struct node_join *join, bool ended)
{
    uint32_t *count = context;
    (void)join;
    *count += ended;
}

Test(joins, a_request_is_removed_by_the_sweep_after_its_decision_and_not_by_counting)
{
    static struct node_pool node;
    struct fixture f = fixture_new();
    struct ppn_failure failure = {0};
    uint32_t ended = 0;
    cr_assert_eq(os_loop_open(&node.loop, &failure), PPN_OK);
    node.log = f.log;
    node.identity.id = node_id(9);
    struct node_joins_config config = {.pool = &node, .hooks = {&ended, count_ended}};
    struct node_joins *joins = node_joins_open(&config);
    struct admission_request attic = request(&f, 3, "attic", 0), cat = request(&f, 4, "cat", 0);
    struct ppn_endpoint from = {.port = 1};
    node_joins_knock(joins, &attic, ppn_slice(NULL, 0), &from);
    node_joins_knock(joins, &cat, ppn_slice(NULL, 0), &from);
    node_joins_sweep(joins);
    cr_expect_eq(node_joins_count(joins), 2);

    node.log = NULL; /* counting asks nobody */
    cr_expect_eq(node_joins_count(joins), 2);
    node.log = f.log;
    admit(&f, &f.founder, 3, "attic");
    cr_expect_eq(node_joins_count(joins), 2);
    cr_expect_eq(ended, 0);
    node_joins_sweep(joins);
    cr_assert_eq(node_joins_count(joins), 1);
    cr_expect_str_eq(node_joins_at(joins, 0)->request.name, "cat");
    cr_expect_eq(ended, 1);
    node_joins_close(joins);
    os_loop_close(node.loop);
    fixture_free(&f);
}

static struct ppn_endpoint endpoint(const char *text)
{
    struct ppn_endpoint parsed;
    cr_assert_eq(os_endpoint_parse(text, 1, &parsed), PPN_OK);
    return parsed;
}

Test(joins, the_office_is_the_network_and_the_router_of_an_own_machine)
{
    static struct node_pool node;
    struct fixture f = fixture_new();
    struct ppn_node_id stranger = node_id(8);
    admit(&f, &f.founder, 9, "desk");
    node.log = f.log;
    node.identity.id = node_id(9);
    node.profile.candidate_count = 2;
    node.profile.candidates[0].endpoint = endpoint("198.51.100.7");
    node.profile.candidates[1].endpoint = endpoint("2001:db8:1::7");
    const struct {
        const char *address;
        bool outside, outside_through_stranger;
    } cases[] = {{"192.168.1.5", false, true},
                 {"198.51.100.7", false, false},
                 {"198.51.100.8", true, true},
                 {"2001:db8:1::8", false, false},
                 {"2001:db8:2::7", true, true}};

    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        struct ppn_endpoint from = endpoint(cases[i].address);
        cr_expect_eq(node_join_is_outside(&node, &node.identity.id, from.address), cases[i].outside,
                     "%s", cases[i].address);
        cr_expect_eq(node_join_is_outside(&node, &stranger, from.address),
                     cases[i].outside_through_stranger, "%s", cases[i].address);
    }
    fixture_free(&f);
}
