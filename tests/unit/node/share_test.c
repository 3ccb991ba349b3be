// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <string.h>

#include "lib/base/name.h"
#include "node/vms/spawn/share.h"

static const struct fleet_reserve room = {.memory_bytes = 800, .disk_bytes = 8000, .vcpus = 16};

static bool allowed(struct fleet_reserve held, struct fleet_reserve open,
                    struct fleet_reserve wanted)
{
    struct node_share share = {.room = room, .held = held, .open = open};
    char name[PPN_NAME_MAX + 1];
    struct ppn_failure why = {0};
    memset(name, 'n', PPN_NAME_MAX);
    name[PPN_NAME_MAX] = '\0';
    bool fits = node_share_allows(&share, &wanted, name, &why);
    cr_assert(fits == (why.code == PPN_OK));
    cr_assert_lt(strlen(why.text), PPN_REASON_MAX, "the longest name fits");
    return fits;
}

static const struct fleet_reserve none;

Test(share, half_of_the_room_is_for_one_member)
{
    struct fleet_reserve held = {300, 3000, 6};
    cr_assert(allowed(none, none, (struct fleet_reserve){400, 4000, 8}));
    cr_assert(allowed(held, none, (struct fleet_reserve){100, 1000, 2}));
    cr_assert(!allowed(held, none, (struct fleet_reserve){101, 1000, 2}));
    cr_assert(!allowed(held, none, (struct fleet_reserve){100, 1001, 2}));
    cr_assert(!allowed(held, none, (struct fleet_reserve){100, 1000, 3}));
}

Test(share, a_quarter_is_for_what_it_does_not_commit)
{
    struct fleet_reserve open = {100, 1000, 2};
    cr_assert(allowed(open, open, (struct fleet_reserve){100, 1000, 2}));
    cr_assert(!allowed(open, open, (struct fleet_reserve){101, 1000, 2}));
    cr_assert(!allowed(open, open, (struct fleet_reserve){100, 1001, 2}));
    cr_assert(!allowed(open, open, (struct fleet_reserve){100, 1000, 3}));
}

Test(share, a_quarter_of_the_places_is_for_one_member)
{
    struct node_share share = {.room = room, .vms = PPN_VMS_MAX / 4 - 1};
    struct ppn_failure why = {0};
    cr_assert(node_share_allows(&share, &none, "ant", &why));
    share.vms++;
    cr_assert(!node_share_allows(&share, &none, "ant", &why));
}

Test(share, all_limited_members_together_leave_a_quarter)
{
    struct node_share share = {.room = room, .all = {500, 5000, 10}};
    struct fleet_reserve last = {100, 1000, 2}, more = {101, 1000, 2};
    struct ppn_failure why = {0};
    cr_assert(node_share_allows(&share, &last, "ant", &why));
    cr_assert(!node_share_allows(&share, &more, "ant", &why));
}
