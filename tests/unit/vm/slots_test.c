// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "lib/base/limits.h"
#include "vm/core/vm.h"

enum { NOT_KNOWN = PPN_VMS_MAX, CASE_SLOTS = 4 };

Test(slots, each_belongs_to_one_vm)
{
    static const struct {
        const char *name;
        uint32_t count;
        struct vm_slot slots[CASE_SLOTS];
        uint32_t after[CASE_SLOTS];
    } cases[] = {
        {"all differ", 3, {{.slot = 2}, {.slot = 0}, {.slot = 1}}, {2, 0, 1}},
        {"the first keeps it", 2, {{.slot = 0}, {.slot = 0}}, {0, 1}},
        {"a copy comes before the guest that runs",
         2,
         {{.slot = 0}, {.slot = 0, .fixed = true}},
         {1, 0}},
        {"a copy comes after the guest that runs",
         2,
         {{.slot = 0, .fixed = true}, {.slot = 0}},
         {0, 1}},
        {"nobody else is moved for a copy",
         4,
         {{.slot = 3}, {.slot = 3}, {.slot = 0}, {.slot = 1, .fixed = true}},
         {3, 2, 0, 1}},
        {"damaged, with a disk that tells nothing",
         3,
         {{.slot = 1}, {.slot = 1}, {.slot = NOT_KNOWN, .fixed = true}},
         {1, 0, NOT_KNOWN}},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct vm_slot slots[CASE_SLOTS];
        memcpy(slots, cases[i].slots, sizeof(slots));
        vm_slots_separate(slots, cases[i].count);
        for (uint32_t k = 0; k < cases[i].count; k++) {
            cr_expect_eq(slots[k].slot, cases[i].after[k], "%s: %u", cases[i].name, k);
            cr_expect_eq(slots[k].moved, cases[i].after[k] != cases[i].slots[k].slot, "%s: %u",
                         cases[i].name, k);
        }
    }
}

Test(slots, as_many_as_there_are)
{
    static struct vm_slot slots[PPN_VMS_MAX];
    bool seen[PPN_VMS_MAX] = {false};
    slots[PPN_VMS_MAX - 1].fixed = true;
    vm_slots_separate(slots, PPN_VMS_MAX);
    cr_expect_eq(slots[PPN_VMS_MAX - 1].slot, 0);
    for (uint32_t i = 0; i < PPN_VMS_MAX; i++) {
        cr_assert(slots[i].slot < PPN_VMS_MAX && !seen[slots[i].slot]);
        seen[slots[i].slot] = true;
    }
}
