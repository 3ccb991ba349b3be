// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "lib/base/random.h"
#include "lib/base/step.h"
#include "lib/model/disk_fit.h"
#include "lib/model/disk_layout.h"

#define MIB (UINT64_C(1) << 20)
#define GIB (UINT64_C(1) << 30)

static struct ppn_demand placed(struct ppn_demand demand)
{
    cr_assert_eq(ppn_disks_place(&demand, NULL), PPN_OK);
    return demand;
}

static void expect_advice(struct ppn_demand now, struct ppn_demand state, const char *command)
{
    struct ppn_vm_config config = {.name = "db", .demand = now};
    struct ppn_failure failure;
    char text[PPN_STEP_TEXT] = "";

    cr_assert_eq(ppn_disks_check_fit(&config, &state, "it", &failure), PPN_ERROR_CONFLICT);
    (void)ppn_step_text(&failure.advice.next, PPN_READER_SHELL, text);
    cr_expect_str_eq(text, command);
}

Test(disk_fit, the_advice_names_the_resize)
{
    struct ppn_demand one = {.disk_bytes = 64 * MIB};
    struct ppn_demand two =
        placed((struct ppn_demand){.disk_bytes = 64 * MIB, .data_disks = {MIB}});
    struct ppn_demand grown = two;
    grown.data_disks[0] = 3 * GIB;

    expect_advice(one, (struct ppn_demand){.disk_bytes = 200 * MIB}, "ppn resize db --disk 200M");
    expect_advice(one, (struct ppn_demand){.disk_bytes = GIB + 512},
                  "ppn resize db --disk 1073742336");
    expect_advice(one, two, "ppn resize db --data-disk 1M");
    expect_advice(two, grown, "ppn resize db --data-disk 1=3G");
}

Test(disk_fit, no_resize_is_advised_in_vain)
{
    struct ppn_demand early =
        placed((struct ppn_demand){.disk_bytes = 50 * GIB, .data_disks = {GIB}});
    struct ppn_demand late =
        placed((struct ppn_demand){.disk_bytes = 60 * GIB, .data_disks = {GIB}});

    expect_advice(early, late, "ppn trash");
    expect_advice((struct ppn_demand){.disk_bytes = 60 * GIB}, early, "ppn trash");
}

Test(disk_fit, earlier_states_fit_and_a_lost_resize_can_be_repeated)
{
    for (uint64_t seed = 0; seed < 500; seed++) {
        struct ppn_random dice;
        ppn_random_init(&dice, seed);
        struct ppn_vm_config old = {.name = "db", .demand.disk_bytes = GIB};
        struct ppn_vm_config next = old;

        for (uint32_t change = 0; change < 6; change++) {
            struct ppn_demand *demand = &next.demand;
            struct ppn_failure failure;
            uint32_t last = ppn_disks_layout(demand).count - 1;
            uint64_t bytes = (1 + ppn_random_below(&dice, 20)) * GIB;

            old = next;
            if (ppn_random_below(&dice, 2) == 0)
                demand->data_disks[last] = bytes;
            else
                *(last == 0 ? &demand->disk_bytes : &demand->data_disks[last - 1]) += bytes;
            *demand = placed(*demand);

            cr_assert_eq(ppn_disks_check_fit(&next, &old.demand, "it", NULL), PPN_OK);
            cr_assert_eq(ppn_disks_check_fit(&old, demand, "it", &failure), PPN_ERROR_CONFLICT);
            cr_assert_neq(failure.advice.next.action, PPN_ACTION_LIST_TRASH);
        }
    }
}
