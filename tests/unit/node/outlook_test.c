// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "services/failover/takeover_key.h"

/* Tests whether the plan of a takeover asks for the recovery phrase. */

enum { DEAD = 1 << 0, RUNNER = 1 << 1, THIRD = 1 << 2 };

static struct keys_view pool(uint64_t shares)
{
    return (struct keys_view){
        .on = true,
        .pool_key_id = {5},
        .member_count = 3,
        .members = {{.id.bytes = {1}}, {.id.bytes = {2}, .shares = shares}, {.id.bytes = {3}}}};
}

static enum node_key_outlook outlook(struct keys_view view, uint64_t alive)
{
    static const struct ppn_vm_lock lock = {.pool_key_id = {5}};
    static const struct ppn_node_id dead = {{1}}, runner = {{2}};
    return node_key_outlook(&view, &lock, &runner, &dead, alive);
}

Test(outlook, the_dead_machine_is_no_helper)
{
    cr_expect_eq(outlook(pool(DEAD), DEAD | RUNNER | THIRD), NODE_KEY_PHRASE);
    cr_expect_eq(outlook(pool(DEAD | THIRD), RUNNER | THIRD), NODE_KEY_AVAILABLE);
    cr_expect_eq(outlook(pool(DEAD | THIRD), DEAD | RUNNER), NODE_KEY_HELPER_OFF);
}

Test(outlook, a_machine_that_is_away_or_another_pools_key)
{
    struct keys_view view = pool(THIRD);
    view.members[1].away = true;
    cr_expect_eq(outlook(view, THIRD), NODE_KEY_AWAY);
    view = pool(THIRD);
    view.pool_key_id[0]++;
    cr_expect_eq(outlook(view, THIRD), NODE_KEY_PHRASE);
}

Test(outlook, a_phrase_counts_only_where_it_was_entered)
{
    struct keys_view view = pool(0);
    view.phrase_s = 60;
    cr_expect_eq(outlook(view, THIRD), NODE_KEY_PHRASE);
    view.members[1].self = true;
    cr_expect_eq(outlook(view, THIRD), NODE_KEY_AVAILABLE);
}
