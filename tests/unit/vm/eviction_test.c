// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "lib/base/limits.h"
#include "vm/core/vm_eviction.h"

#define GIB (1ULL << 30)

static const struct vm_trash_entry server = {.age_hours = 1000, .trash_hours = 48};
static const struct vm_trash_entry throwaway = {.age_hours = 2, .trash_hours = 1};

Test(eviction, a_kept_disk_is_never_deleted)
{
    struct vm_trash_entry kept = throwaway;
    kept.kept = true;

    for (enum vm_shortage shortage = 0; shortage <= VM_SHORT_OF_ADDRESSES; shortage++) {
        cr_expect(vm_eviction_allowed(shortage, &throwaway));
        cr_expect_not(vm_eviction_allowed(shortage, &kept));
    }
}

Test(eviction, only_a_throwaway_gives_up_its_address)
{
    const struct vm_trash_entry almost_a_day = {.age_hours = 123, .trash_hours = 100};
    const struct vm_trash_entry a_day = {.age_hours = 124, .trash_hours = 100};
    const struct vm_trash_entry wrong_clock = {.age_hours = -1};

    cr_expect(vm_eviction_allowed(VM_SHORT_OF_ADDRESSES, &almost_a_day));
    cr_expect_not(vm_eviction_allowed(VM_SHORT_OF_ADDRESSES, &a_day));
    cr_expect_not(vm_eviction_allowed(VM_SHORT_OF_ADDRESSES, &wrong_clock));
    cr_expect(vm_eviction_allowed(VM_SHORT_OF_SLOTS, &server));
}

Test(eviction, an_imported_server_and_one_of_unknown_age_are_no_throwaways)
{
    const struct vm_trash_entry imported = {.imported = true};
    const struct vm_trash_entry clock_set_back = {.age_hours = 96, .trash_hours = 120};

    for (enum vm_shortage shortage = VM_SHORT_OF_SPARE_SPACE; shortage <= VM_SHORT_OF_ADDRESSES;
         shortage++) {
        cr_expect_not(vm_eviction_allowed(shortage, &imported));
        cr_expect_not(vm_eviction_allowed(shortage, &clock_set_back));
    }
}

Test(eviction, a_small_vm_that_was_just_removed_goes_after_larger_throwaways)
{
    const struct vm_trash_entry large = {.used_bytes = 9 * GIB};
    const struct vm_trash_entry mistake = {.spared = true, .spared_until = {.ns = 1}};

    for (enum vm_shortage shortage = 0; shortage <= VM_SHORT_OF_ADDRESSES; shortage++) {
        cr_expect(vm_eviction_precedes(shortage, &large, &mistake));
        cr_expect_not(vm_eviction_precedes(shortage, &mistake, &large));
    }
}

Test(eviction, a_full_disk_takes_throwaways_and_then_the_oldest_but_spares_the_latest)
{
    const struct vm_trash_entry later_server = {.age_hours = 1000, .trash_hours = 47};

    cr_expect(vm_eviction_precedes(VM_SHORT_OF_SPACE, &throwaway, &server));
    cr_expect(vm_eviction_precedes(VM_SHORT_OF_SPACE, &server, &later_server));
    cr_expect_not(vm_eviction_precedes(VM_SHORT_OF_SPACE, &later_server, &server));
    cr_expect_not(vm_eviction_allowed(VM_SHORT_OF_SPACE, &(struct vm_trash_entry){.spared = true}));
}

Test(eviction, throwaways_go_first_then_small_disks_then_old_ones)
{
    const struct vm_trash_entry order[] = {
        {.age_hours = 5, .trash_hours = 5, .used_bytes = GIB - 1},
        {.age_hours = 1, .trash_hours = 1},
        {.age_hours = 9, .trash_hours = 9, .used_bytes = GIB},
        server};
    const size_t count = sizeof(order) / sizeof(order[0]);

    for (size_t a = 0; a < count; a++)
        for (size_t b = 0; b < count; b++)
            cr_expect_eq(vm_eviction_precedes(VM_SHORT_OF_SLOTS, &order[a], &order[b]), a < b,
                         "%zu and %zu", a, b);
}

Test(eviction, a_vm_that_was_just_removed_yields_only_the_last_slots)
{
    const struct vm_trash_entry spared = {.spared = true};

    cr_expect_not(vm_eviction_frees_slot(PPN_VMS_MAX - 16, true, &server));
    cr_expect(vm_eviction_frees_slot(PPN_VMS_MAX - 15, false, &server));
    cr_expect_not(vm_eviction_frees_slot(PPN_VMS_MAX - 8, true, &spared));
    cr_expect(vm_eviction_frees_slot(PPN_VMS_MAX - 7, true, &spared));
    cr_expect_not(vm_eviction_frees_slot(PPN_VMS_MAX, false, &spared));
}

Test(eviction, many_throwaways_get_only_half_of_the_spare_space)
{
    cr_expect(vm_eviction_frees_spare_space(5, 51 * GIB, 50 * GIB));
    cr_expect_not(vm_eviction_frees_spare_space(100, 50 * GIB, 50 * GIB));
    cr_expect_not(vm_eviction_frees_spare_space(4, 500 * GIB, 0));
    cr_expect_not(vm_eviction_allowed(VM_SHORT_OF_SPARE_SPACE, &server));
}

Test(eviction, a_paused_thin_vm_empties_the_trash_only_if_that_helps)
{
    /* This disk keeps 16 GiB free, and a thin VM resumes with another 512 MiB. */
    struct vm_eviction_space space = {.total_bytes = 500 * GIB,
                                      .free_bytes = 100 * GIB,
                                      .reserved_bytes = 90 * GIB,
                                      .trash_bytes = 6 * GIB};
    cr_expect_not(vm_eviction_resumes_thin(&space));

    space.trash_bytes = 7 * GIB;
    cr_expect(vm_eviction_resumes_thin(&space));

    space.free_bytes = 107 * GIB;
    cr_expect_not(vm_eviction_resumes_thin(&space), "the pause has another cause");
}
