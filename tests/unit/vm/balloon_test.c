// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <string.h>

#include "lib/base/name.h"
#include "lib/base/number.h"
#include "lib/base/random.h"
#include "lib/model/vm_fields.h"
#include "vm/core/vm_shares.h"

/* One machine with model guests. Each second runs the cores as vm/host/running/vm_balloons.c does. */

#define MIB ((uint64_t)1 << 20)

enum { VMS = 6, SIZE = 1024, MINIMUM = 450, OVERHEAD = 96, BOOT = 200 }; /* MiB */
enum manner { HONEST, NO_DRIVER, IGNORES, LIES, NO_STATS, PAGES, MANNERS };

struct guest {
    uint64_t touched, programs, actual; /* MiB */
    enum manner manner;
    bool stores_cache;
};

static struct vm vms[VMS];
static struct vm *list[VMS];
static struct guest guests[VMS];
static struct ppn_instant now;
static int64_t capacity;

static void tell(struct vm *vm, enum vm_event_kind kind)
{
    struct vm_update update;
    cr_assert_eq(vm_step(vm, now, &(struct vm_event){.kind = kind, .text = ""}, &update), PPN_OK);
}

static struct ppn_balloon_status *status(uint32_t i)
{
    return &vms[i].record.status.balloon;
}

static uint64_t share(uint32_t i)
{
    return vm_balloon_share_bytes(&vms[i]) / MIB;
}

static bool runs(uint32_t i)
{
    return vms[i].process == VM_PROCESS_ALIVE;
}

static void machine(void)
{
    struct vm_config config = vm_config_default();
    struct vm_record record = {.config.demand = {.memory_bytes = SIZE * MIB,
                                                 .min_memory_bytes = MINIMUM * MIB,
                                                 .disk_bytes = 1 << 30,
                                                 .vcpus = 1},
                               .status.state = PPN_VM_STOPPED,
                               .kvm = true};
    (void)ppn_text_copy(record.config.name, sizeof(record.config.name), "web");

    for (uint32_t i = 0; i < VMS; i++) {
        vm_init(&vms[i], &config, &record);
        list[i] = &vms[i];
        guests[i] = (struct guest){0};
    }
    capacity = 3500;
}

TestSuite(balloon, .init = machine);

static struct vm_shares survey(void)
{
    struct vm_shares shares = {.vms = list, .count = VMS, .now = now};
    int64_t promised = 0, touched = 0;

    for (uint32_t i = 0; i < VMS; i++) {
        promised += runs(i) ? (int64_t)share(i) + OVERHEAD : 0;
        touched += runs(i) ? (int64_t)guests[i].touched + OVERHEAD : 0;
        if (vms[i].record.status.state == PPN_VM_WAITING)
            shares.waiting_bytes += (int64_t)((share(i) + OVERHEAD) * MIB);
    }
    cr_assert_leq(promised, capacity, "the shares exceed the machine");
    shares.free_bytes = (capacity - promised) * (int64_t)MIB;
    shares.available_bytes = (capacity + 256 - touched) * (int64_t)MIB;
    return shares;
}

static void start_waiting(void)
{
    for (uint32_t i = 0; i < VMS; i++) {
        struct vm_shares shares = survey();
        int64_t need = (int64_t)((share(i) + OVERHEAD) * MIB);
        if (vms[i].record.status.state != PPN_VM_WAITING)
            continue;

        if (need <= shares.free_bytes && need <= shares.available_bytes) {
            tell(&vms[i], VM_EVENT_AUTOSTART);
            tell(&vms[i], VM_EVENT_LAUNCHED);
            tell(&vms[i], VM_EVENT_RUNNING);
            guests[i].touched = guests[i].programs = BOOT;
            guests[i].actual = SIZE;
        } else if (vm_shares_would_help(&shares, &vms[i], (SIZE + OVERHEAD) * MIB)) {
            vm_shares_make_space(&shares, &vms[i], (SIZE + OVERHEAD) * MIB);
            return;
        }
    }
}

static void run_guest(uint32_t i)
{
    struct guest *guest = &guests[i];
    uint64_t before = share(i);
    bool obeys = guest->manner == HONEST || guest->manner == NO_STATS || guest->manner == PAGES;
    bool reports = guest->manner != NO_DRIVER && guest->manner != NO_STATS;

    if (!status(i)->exceeded) {
        /* Linux deflates the balloon when its programs need the memory, and Windows pages. */
        if (guest->manner == PAGES)
            guest->actual = vm_balloon_target_bytes(&vms[i]) / MIB;
        else if (obeys || guest->manner == LIES)
            guest->actual = ppn_max(vm_balloon_target_bytes(&vms[i]) / MIB, guest->programs);
        guest->touched = ppn_max(guest->touched, guest->programs);
        if (obeys)
            guest->touched =
                guest->stores_cache ? guest->actual : ppn_min(guest->touched, guest->actual);
    }

    vm_balloon_measure(&vms[i], (guest->touched + OVERHEAD) * MIB);
    vm_balloon_hear(&vms[i], now,
                    &(struct vm_balloon_report){.actual_bytes = guest->actual * MIB,
                                                .available_bytes =
                                                    ppn_minus(guest->actual, guest->programs) * MIB,
                                                .stats_stamp = reports ? now.ns : 0});
    cr_assert(share(i) >= before || guest->touched <= share(i), "a share fell unconfirmed");
    cr_assert(guest->touched <= share(i) || status(i)->exceeded, "a guest runs above its share");
}

static void pass(uint32_t seconds, bool grows)
{
    for (uint32_t second = 0; second < seconds; second++) {
        now = ppn_after(now, ppn_seconds(1));
        start_waiting();
        for (uint32_t i = 0; i < VMS; i++)
            if (runs(i))
                run_guest(i);

        struct vm_shares shares = survey();
        if (!vm_shares_relieve(&shares) && grows)
            vm_shares_grow(&shares);
    }
}

static void start_with_cache(uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        tell(&vms[i], VM_EVENT_WANT);
    pass(2, true);
    for (uint32_t i = 0; i < count; i++)
        guests[i].stores_cache = true;
    pass(2, true);
}

static void fail_over(void)
{
    for (uint32_t i = 3; i < VMS; i++) {
        *status(i) =
            (struct ppn_balloon_status){.state = PPN_BALLOON_READY, .boot_bytes = BOOT * MIB};
        tell(&vms[i], VM_EVENT_WANT);
    }
}

static uint64_t saving(uint32_t i)
{
    return ppn_balloon_saving_bytes(&vms[i].record.config, &vms[i].record.status) / MIB;
}

static void set_minimum(uint32_t i, uint64_t mib)
{
    struct ppn_vm_config config = vms[i].record.config;
    struct vm_event event = {
        .kind = VM_EVENT_CHANGE, .config = &config, .ownership = &vms[i].record.ownership};
    struct vm_update update;

    config.demand.min_memory_bytes = mib * MIB;
    cr_assert_eq(vm_step(&vms[i], now, &event, &update), PPN_OK);
}

Test(balloon, a_guest_counts_only_after_it_has_shrunk)
{
    guests[1].manner = NO_DRIVER;
    guests[2].manner = IGNORES;
    start_with_cache(3);
    cr_assert(saving(0) == SIZE - MINIMUM && saving(1) == 0 && saving(2) == 0);
    cr_assert_eq(guests[0].actual, SIZE);

    pass(VM_BALLOON_BOOT_S, true);
    cr_assert_eq(status(1)->state, PPN_BALLOON_NO_DRIVER);
    cr_assert_eq(status(2)->state, PPN_BALLOON_REFUSED);

    guests[1].manner = guests[2].manner = HONEST;
    pass(VM_BALLOON_RETRY_S, true);
    cr_assert(status(1)->state == PPN_BALLOON_READY && status(2)->state == PPN_BALLOON_READY);
}

/* Windows without the balloon service is such a guest. */
Test(balloon, a_guest_that_shrinks_without_statistics_gets_its_memory_back)
{
    guests[0].manner = NO_STATS;
    start_with_cache(1);
    cr_assert_eq(guests[0].actual, MINIMUM);

    pass(VM_BALLOON_BOOT_S, true);
    cr_assert(status(0)->state == PPN_BALLOON_NO_DRIVER && saving(0) == 0);
    cr_assert_eq(guests[0].actual, SIZE);
}

Test(balloon, a_guest_stops_counting_when_it_loses_its_driver_or_needs_its_memory)
{
    start_with_cache(2);
    guests[0].manner = NO_DRIVER;
    guests[1].programs = 600;
    pass(VM_BALLOON_SILENCE_S, true);
    cr_assert(status(0)->state == PPN_BALLOON_NO_DRIVER && saving(0) == 0);
    cr_assert(status(1)->state == PPN_BALLOON_IN_USE && saving(1) == 0);

    guests[1].programs = BOOT;
    pass(1, true);
    cr_assert_eq(status(1)->state, PPN_BALLOON_READY);
}

Test(balloon, a_new_minimum_needs_a_restart_and_a_lower_one_a_new_test)
{
    set_minimum(0, 0);
    start_with_cache(2);
    set_minimum(0, MINIMUM);
    set_minimum(1, 300);
    cr_assert(status(0)->state == PPN_BALLOON_NEEDS_RESTART && saving(1) == 0);

    pass(3, true);
    cr_assert(saving(0) == 0 && saving(1) == SIZE - 300);
}

Test(balloon, six_run_where_three_fit_and_grow_by_priority)
{
    vms[4].record.config.demand.priority = 9;
    start_with_cache(3);
    fail_over();
    pass(5, false);
    for (uint32_t i = 0; i < VMS; i++)
        cr_assert(runs(i) && !status(i)->exceeded, "VM %u", i);

    pass(1, true);
    cr_assert(share(4) > MINIMUM && share(0) == MINIMUM);
    capacity = (int64_t)VMS * (SIZE + OVERHEAD);
    pass(2, true);
    for (uint32_t i = 0; i < VMS; i++)
        cr_assert(status(i)->share_bytes == 0 && guests[i].actual == SIZE, "VM %u", i);
}

Test(balloon, a_stopped_guest_can_start_again_after_the_others_have_grown)
{
    start_with_cache(3);
    fail_over();
    pass(5, false);
    for (uint32_t i = 0; i < 3; i++) {
        tell(&vms[i], VM_EVENT_KILL);
        tell(&vms[i], VM_EVENT_EXITED);
        pass(3, true);
    }
    cr_assert(share(3) == SIZE && share(4) == SIZE && share(5) == SIZE);

    struct vm_shares shares = survey();
    cr_assert(vm_shares_in_force(&shares, &vms[0]));
    cr_assert(vm_shares_would_help(&shares, &vms[0], (SIZE + OVERHEAD) * MIB));
    tell(&vms[0], VM_EVENT_WANT);
    pass(3, false);
    cr_assert(runs(0));
}

Test(balloon, the_word_of_a_guest_frees_no_memory)
{
    start_with_cache(3);
    guests[0].manner = LIES;
    fail_over();
    pass(VM_SHARES_WAIT_S, true);

    cr_assert(status(0)->state == PPN_BALLOON_REFUSED && share(0) == SIZE);
    cr_assert(runs(3) && runs(4) && !runs(5));
}

Test(balloon, a_guest_above_its_share_is_paused_until_there_is_memory)
{
    start_with_cache(3);
    fail_over();
    pass(5, false);
    guests[0].programs = 900;
    pass(5, true);
    cr_assert(status(0)->exceeded);
    tell(&vms[0], VM_EVENT_PAUSED);
    struct ppn_vm_info info = vm_info(&vms[0]);
    cr_assert_eq(ppn_advice_unpack(&info.status.reason_advice).cause, PPN_CAUSE_PAUSED_MEMORY);

    tell(&vms[5], VM_EVENT_KILL);
    tell(&vms[5], VM_EVENT_EXITED);
    pass(3, true);
    cr_assert(!status(0)->exceeded && share(0) >= 900);
}

/* Guest 4 has the highest priority, and so has all the memory that the failover left. */
static void shrink_windows(int64_t left_mib)
{
    vms[4].record.config.demand.priority = 9;
    guests[0].manner = PAGES;
    start_with_cache(3);
    capacity = (int64_t)VMS * (MINIMUM + OVERHEAD) + left_mib;
    fail_over();
    pass(5, false);
    pass(5, true);
    cr_assert(share(0) == MINIMUM && share(4) > MINIMUM);
}

Test(balloon, a_guest_that_pages_gets_the_memory_that_others_do_not_need)
{
    shrink_windows(600);
    guests[0].programs = 700;
    pass(120, true);
    cr_assert(guests[0].actual >= 800 && !status(0)->exceeded);
    cr_assert_str_empty(vm_info(&vms[0]).status.reason);
    cr_assert_lt(share(0), SIZE, "it took more than it needs");

    for (uint32_t second = 0; second < 60; second++) {
        pass(1, true);
        for (uint32_t i = 0; i < VMS; i++)
            cr_assert_not(vms[i].balloon.asking, "the shares do not come to rest");
    }
}

Test(balloon, a_starved_guest_starves_no_other_and_is_reported)
{
    shrink_windows(300);
    uint64_t before = share(4);
    guests[4].programs = MINIMUM - 40;
    guests[0].programs = 700;
    pass(60, true);
    cr_assert(share(0) == MINIMUM && share(4) == before);
    cr_assert_not_null(strstr(vm_info(&vms[0]).status.reason, "short of memory"));

    tell(&vms[5], VM_EVENT_KILL);
    tell(&vms[5], VM_EVENT_EXITED);
    pass(60, true);
    cr_assert_geq(guests[0].actual, 800);
    cr_assert_str_empty(vm_info(&vms[0]).status.reason);
}

Test(balloon, a_starved_guest_leaves_the_memory_of_a_vm_that_waits)
{
    shrink_windows(300);
    guests[0].programs = 700;
    pass(5, false);
    for (uint64_t waiting_mib = 250; waiting_mib <= 2500; waiting_mib *= 10) {
        struct vm_shares shares = survey();
        shares.waiting_bytes = (int64_t)(waiting_mib * MIB);
        vm_shares_grow(&shares);
        cr_assert_eq(vms[4].balloon.reclaiming, waiting_mib > 300);
    }
}

Test(balloon, a_guest_that_touches_everything_in_a_boot_needs_its_full_size_to_start)
{
    tell(&vms[0], VM_EVENT_WANT);
    start_waiting();
    vm_balloon_measure(&vms[0], (SIZE + OVERHEAD) * MIB);
    pass(2, true);
    cr_assert_eq(saving(0), SIZE - MINIMUM);
    cr_assert_eq(ppn_balloon_boot_saving_bytes(&vms[0].record.config, &vms[0].record.status), 0);

    status(0)->share_bytes = MINIMUM * MIB;
    tell(&vms[0], VM_EVENT_EXITED);
    cr_assert_eq(share(0), SIZE);
}

Test(balloon, a_rebooting_guest_starts_again_in_its_share_whatever_its_restart_rule)
{
    start_with_cache(1);
    vms[0].record.config.restart = PPN_RESTART_NEVER;
    status(0)->share_bytes = MINIMUM * MIB;
    struct vm_limits limits = vm_limits(&vms[0].record);
    cr_assert(limits.throttle_bytes > (MINIMUM + OVERHEAD) * MIB &&
              limits.throttle_bytes < limits.memory_bytes && limits.memory_bytes < SIZE * MIB);

    vms[0].balloon.relaunching = true;
    tell(&vms[0], VM_EVENT_EXITED);
    cr_assert(vms[0].record.status.state == PPN_VM_WAITING && share(0) == MINIMUM);
}

static void restart_daemon(void)
{
    for (uint32_t i = 0; i < VMS; i++) {
        struct vm old = vms[i];
        vm_init(&vms[i], &old.config, &old.record);
        tell(&vms[i],
             old.process == VM_PROCESS_ALIVE ? VM_EVENT_RESTORED_ALIVE : VM_EVENT_RESTORED_DEAD);
        tell(&vms[i], VM_EVENT_RUNNING);
    }
}

/* survey and run_guest check the invariants at each step. */
Test(balloon, no_accident_makes_the_shares_exceed_the_machine)
{
    uint32_t pauses = 0;

    for (uint64_t seed = 1; seed <= 200; seed++) {
        struct ppn_random dice;
        ppn_random_init(&dice, seed);
        machine();
        start_with_cache(3);
        fail_over();

        for (uint32_t step = 0; step < 40; step++) {
            uint32_t i = (uint32_t)ppn_random_below(&dice, VMS);
            uint64_t accident = ppn_random_below(&dice, 6);
            if (accident == 0)
                guests[i].manner = (enum manner)ppn_random_below(&dice, MANNERS);
            else if (accident == 1)
                guests[i].programs = BOOT + ppn_random_below(&dice, SIZE - BOOT);
            else if (accident == 2 && runs(i))
                tell(&vms[i], VM_EVENT_EXITED);
            else if (accident == 3)
                set_minimum(i, 300 * ppn_random_below(&dice, 4));
            else if (accident == 4)
                restart_daemon();

            pass((uint32_t)ppn_random_below(&dice, 40), ppn_random_below(&dice, 2) == 0);
            pauses += status(i)->exceeded;
        }
    }
    cr_assert_gt(pauses, 0);
}
