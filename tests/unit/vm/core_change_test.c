// SPDX-License-Identifier: ISC
#include "core_rig.h"
#include "lib/model/vm_fields.h"

/* A new config for a VM, and the sizes that its guest still has. */

#define MIB (1ULL << 20)

static enum ppn_error resize(uint64_t memory_mib, uint32_t vcpus, uint64_t disk_mib)
{
    struct ppn_vm_config config = vm.record.config;
    struct vm_event event = {
        .kind = VM_EVENT_CHANGE, .config = &config, .ownership = &vm.record.ownership};
    config.demand.memory_bytes = memory_mib * MIB;
    config.demand.vcpus = vcpus;
    config.demand.disk_bytes = disk_mib * MIB;
    return vm_step(&vm, now, &event, &update);
}

static void measured(uint64_t disk_mib)
{
    struct vm_event event = {.kind = VM_EVENT_DISK_SIZE, .disk_bytes = disk_mib * MIB};
    cr_assert_eq(vm_step(&vm, now, &event, &update), PPN_OK);
}

static struct ppn_vm_sizes sizes(void)
{
    return ppn_vm_sizes_now(&vm.record.config, &vm.record.status);
}

Test(vm_change, the_limits_follow_the_process_and_the_reservation_covers_both)
{
    run();
    struct vm_limits before = vm_limits(&vm.record);
    cr_assert_eq(resize(512, 2, 1024), PPN_OK);
    EXPECT("persist publish");
    cr_assert_eq(resize(128, 4, 1024), PPN_OK);
    struct ppn_vm_sizes held = ppn_vm_sizes_held(&vm.record.config, &vm.record.status);
    cr_expect(sizes().memory_bytes == 256 * MIB && sizes().vcpus == 1);
    cr_expect(held.memory_bytes == 256 * MIB && held.vcpus == 4);
    cr_expect_eq(vm_limits(&vm.record).memory_bytes, before.memory_bytes);
    step(VM_EVENT_EXITED);
    cr_expect(sizes().memory_bytes == 128 * MIB && sizes().vcpus == 4);
    cr_expect_lt(vm_limits(&vm.record).memory_bytes, before.memory_bytes);
}

Test(vm_change, back_to_the_running_size_leaves_nothing_pending)
{
    run();
    cr_assert_eq(resize(512, 2, 1024), PPN_OK);
    cr_assert_eq(resize(256, 1, 1024), PPN_OK);
    cr_expect(vm.record.status.outdated.memory_bytes == 0 && vm.record.status.outdated.vcpus == 0);
}

Test(vm_change, after_a_power_cut_only_the_disk_is_pending)
{
    run();
    cr_assert_eq(resize(512, 1, 2048), PPN_OK);
    struct vm_record record = vm.record;
    struct vm_config config = vm.config;
    vm_init(&vm, &config, &record);
    step(VM_EVENT_RESTORED_DEAD);
    cr_expect(sizes().memory_bytes == 512 * MIB && sizes().disk_bytes == 1024 * MIB);
    cr_expect(vm_disk_due(&vm));
}

Test(vm_change, a_disk_that_did_not_grow_is_tried_again_at_the_next_start)
{
    restore(PPN_VM_STOPPED, false, VM_DISK_KEPT);
    cr_expect_not(vm_disk_due(&vm));
    cr_assert_eq(resize(256, 1, 2048), PPN_OK);
    cr_assert(vm_disk_due(&vm));
    measured(0);
    cr_expect(!vm_disk_due(&vm) && sizes().disk_bytes == 1024 * MIB);
    step(VM_EVENT_START);
    step(VM_EVENT_LAUNCHED);
    cr_expect_not(vm_disk_due(&vm));
    step(VM_EVENT_RUNNING);
    cr_assert(vm_disk_due(&vm));
    measured(2048);
    EXPECT("persist publish");
    cr_expect(!vm_disk_due(&vm) && vm.record.status.outdated.disk_bytes == 0);
}

Test(vm_change, a_disk_below_an_overlay_waits)
{
    run();
    vm.record.transit.overlays = 1;
    cr_assert_eq(resize(256, 1, 2048), PPN_OK);
    cr_expect_not(vm_disk_due(&vm));
    vm.record.transit.overlays = 0;
    cr_expect(vm_disk_due(&vm));
}

Test(vm_change, refusals)
{
    make();
    cr_expect_eq(resize(512, 1, 1024), PPN_ERROR_CONFLICT);
    run();
    cr_expect_eq(resize(512, 1, 1023), PPN_ERROR_INVALID);
    cr_expect_eq(resize(512, VM_VCPUS_MAX + 1, 1024), PPN_ERROR_INVALID);
    cr_assert_eq(step_text(VM_EVENT_HOLD, "it moves"), PPN_OK);
    cr_expect_eq(resize(512, 1, 1024), PPN_ERROR_BUSY);
    cr_expect_not(vm_disk_due(&vm));
    step(VM_EVENT_HOLD);
    step(VM_EVENT_REMOVE);
    cr_expect_eq(resize(512, 1, 1024), PPN_ERROR_CONFLICT);
    cr_expect_eq(vm.record.config.demand.memory_bytes, 256 * MIB);
}

Test(vm_change, one_write_makes_it_encrypted_and_its_disk_rests_until_the_files_are_renamed)
{
    struct vm_record sealed = {.config.lock = {.key_id = {1}, .sealed_key = {2}},
                               .login_sealed = {3}};
    struct vm_event event = {.kind = VM_EVENT_ENCRYPT, .sealed = &sealed};
    make();
    vm.record.login_secret[0] = 1;
    vm.record.status.outdated.disk_bytes = MIB;
    cr_assert_eq(vm_step(&vm, now, &event, &update), PPN_OK);
    EXPECT("persist publish");
    cr_expect(vm.record.encrypting && vm.record.config.demand.encrypted);
    cr_expect(vm.record.login_secret[0] == 0 && vm.record.login_sealed[0] == 3);
    cr_expect(vm_standalone(&vm.record));
    cr_expect_not(vm_disk_due(&vm));
    event.sealed = NULL;
    cr_assert_eq(vm_step(&vm, now, &event, &update), PPN_OK);
    cr_expect(!vm.record.encrypting && vm.record.config.demand.encrypted && vm_disk_due(&vm));
}
