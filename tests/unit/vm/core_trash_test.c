// SPDX-License-Identifier: ISC
#include "core_rig.h"

/* The way into the trash, out of it and away. */

Test(vm, a_removed_one_is_in_the_trash_and_comes_back)
{
    run();
    step(VM_EVENT_REMOVE);
    EXPECT("persist publish press");
    step(VM_EVENT_REMOVE);
    EXPECT("");
    cr_expect_eq(step_text(VM_EVENT_START, NULL), PPN_ERROR_CONFLICT);
    step(VM_EVENT_EXITED);
    EXPECT("persist publish removed");
    STATE(PPN_VM_TRASHED);
    cr_expect_eq(step_text(VM_EVENT_START, NULL), PPN_ERROR_CONFLICT);
    cr_expect_eq(vm_info(&vm).status.trash_hours, 7 * 24);
    step(VM_EVENT_RESTORE);
    EXPECT("persist publish");
    STATE(PPN_VM_STOPPED);
    cr_expect_eq(step_text(VM_EVENT_RESTORE, NULL), PPN_ERROR_CONFLICT);
    cr_expect_eq(step_text(VM_EVENT_PURGE, NULL), PPN_ERROR_CONFLICT);
    step(VM_EVENT_START);
    EXPECT("persist publish launch");
}

Test(vm, the_trash_says_why_it_is_there_if_nobody_here_asked)
{
    run();
    cr_assert_eq(step_text(VM_EVENT_DISOWN, "given up"), PPN_OK);
    EXPECT("persist publish kill");
    step(VM_EVENT_EXITED);
    STATE(PPN_VM_TRASHED);
    cr_expect_str_eq(vm.record.status.reason, "given up");
    step(VM_EVENT_RESTORE);
    cr_expect_str_eq(vm.record.status.reason, "");
}

Test(vm, a_diverged_disk_stays_in_the_trash_until_a_person_decides)
{
    restore(PPN_VM_STOPPED, false, VM_DISK_KEPT);
    step(VM_EVENT_RESTORED_DEAD);
    step(VM_EVENT_REMOVE);
    vm.record.status.protection.divergence = PPN_DIVERGENCE_CONFIRMED;
    for (int hour = 0; hour < 30 * 24; hour++)
        step(VM_EVENT_HOUR);

    cr_assert_eq(step_text(VM_EVENT_RESTORE, NULL), PPN_OK);
    cr_expect_eq(vm.record.status.protection.divergence, PPN_DIVERGENCE_NONE);
}

Test(vm, the_trash_is_emptied_by_hand_or_after_seven_days)
{
    for (int by_hand = 0; by_hand < 2; by_hand++) {
        restore(PPN_VM_STOPPED, false, VM_DISK_KEPT);
        step(VM_EVENT_RESTORED_DEAD);
        step(VM_EVENT_REMOVE);
        EXPECT("persist publish removed");
        for (int hour = 1; !by_hand && hour < 7 * 24; hour++) {
            step(VM_EVENT_HOUR);
            EXPECT("persist publish");
        }
        step(by_hand ? VM_EVENT_PURGE : VM_EVENT_HOUR);
        EXPECT("publish files");
        cr_expect_eq(step_text(VM_EVENT_RESTORE, NULL), PPN_ERROR_CONFLICT);
        step(VM_EVENT_FILES_REMOVED);
        EXPECT("forget");
    }
}

Test(vm, cut_off_on_its_way_into_the_trash_and_out_of_it)
{
    restore(PPN_VM_STOPPING, false, VM_DISK_KEPT);
    vm.record.removing = true;
    step(VM_EVENT_RESTORED_DEAD);
    EXPECT("persist publish removed");
    STATE(PPN_VM_TRASHED);
    struct vm_record record = vm.record;
    struct vm_config config = vm_config_default();
    vm_init(&vm, &config, &record);
    step(VM_EVENT_RESTORED_DEAD);
    EXPECT("publish");
    step(VM_EVENT_PURGE);
    record = vm.record;
    vm_init(&vm, &config, &record);
    step(VM_EVENT_RESTORED_DEAD);
    EXPECT("publish files");
}

Test(vm, remove_of_a_prepared_one_leaves_nothing)
{
    make();
    step(VM_EVENT_REMOVE);
    EXPECT("publish files");
    step(VM_EVENT_FILES_REMOVED);
    EXPECT("forget");
}

Test(vm, a_removal_waits_for_the_guest_also_under_the_next_daemon)
{
    restore(PPN_VM_STOPPING, false, VM_DISK_KEPT);
    vm.record.removing = true;
    step(VM_EVENT_RESTORED_ALIVE);
    EXPECT("connect");
    step(VM_EVENT_RUNNING);
    EXPECT("press");
    pass(ppn_seconds(60));
    EXPECT("quit");
    step(VM_EVENT_EXITED);
    STATE(PPN_VM_TRASHED);
    cr_expect(strstr(vm.record.status.reason, "by force"));
}

Test(vm, a_copy_that_must_not_run_is_not_waited_for)
{
    run();
    step(VM_EVENT_REMOVE);
    step(VM_EVENT_DISOWN);
    EXPECT("kill");
}

Test(vm, a_restored_one_may_get_a_new_name)
{
    restore(PPN_VM_TRASHED, false, VM_DISK_KEPT);
    cr_expect_eq(step_text(VM_EVENT_RESTORE, "no name"), PPN_ERROR_INVALID);
    cr_assert_eq(step_text(VM_EVENT_RESTORE, "web-2"), PPN_OK);
    cr_expect_str_eq(vm.record.config.name, "web-2");
}

Test(vm, a_sanitized_record_keeps_no_group_device_or_isolation_of_its_source)
{
    static struct vm_record record = {
        .id.bytes[15] = 0xab,
        .config = {.group = "office", .demand = {.cds[0].hash = {{1}}, .rescue = true}},
        .status.isolation = PPN_ISOLATION_TCG};
    memset(record.config.usb, 'x', sizeof(record.config.usb));
    vm_record_sanitize(&record, PPN_ISOLATION_KVM);

    cr_expect_str_eq(record.config.group, "restored-000000ab");
    cr_expect(ppn_hash_is_zero(&record.config.demand.cds[0].hash) && !record.config.demand.rescue);
    cr_expect(ppn_all_zero((const uint8_t *)record.config.usb, sizeof(record.config.usb)));
    cr_expect(record.kvm && record.status.isolation == PPN_ISOLATION_KVM);
}
