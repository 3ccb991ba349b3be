// SPDX-License-Identifier: ISC
#include "core_rig.h"
#include "vm/core/vm_start.h"

/* A VM that a task holds. */

static void hold(const char *why, bool keep_off)
{
    struct vm_event event = {.kind = VM_EVENT_HOLD, .text = why, .keep_off = keep_off};
    cr_assert_eq(vm_step(&vm, now, &event, &update), PPN_OK);
}

Test(vm, a_halted_one_stays_off_until_it_is_released)
{
    struct vm *all[] = {&vm};
    run();
    hold("it is being reverted", true);
    step(VM_EVENT_HALT);
    EXPECT("persist publish press");
    step(VM_EVENT_GUEST_OFF);
    step(VM_EVENT_EXITED);
    STATE(PPN_VM_WAITING);
    cr_expect(vm.record.want_running);
    cr_expect_str_eq(vm.record.status.reason, "it is being reverted");
    cr_expect_eq(vm_start_next(all, 1, true).ns, PPN_NEVER.ns);
    step(VM_EVENT_AUTOSTART);
    EXPECT("");
    cr_expect_eq(step_text(VM_EVENT_START, NULL), PPN_ERROR_BUSY);
    cr_expect_eq(step_text(VM_EVENT_REMOVE, NULL), PPN_ERROR_BUSY);
    hold(NULL, false);
    cr_expect(ppn_due(vm_start_next(all, 1, true), now));
    step(VM_EVENT_AUTOSTART);
    EXPECT("persist publish launch");
}

Test(vm, the_owner_may_kill_a_held_one)
{
    run();
    hold("it is being reverted", true);
    step(VM_EVENT_HALT);
    step(VM_EVENT_KILL);
    step(VM_EVENT_EXITED);
    STATE(PPN_VM_STOPPED);
}

Test(vm, no_file_of_a_held_one_is_deleted)
{
    make();
    hold("it is being copied", true);
    step(VM_EVENT_DISOWN);
    STATE(PPN_VM_TRASHED);
    cr_expect_not(vm.record.removing);
    cr_expect_eq(step_text(VM_EVENT_PURGE, NULL), PPN_ERROR_BUSY);
    step(VM_EVENT_HOUR);
    EXPECT("");
}

Test(vm, a_qemu_that_works_for_a_task_may_answer_late)
{
    restore(PPN_VM_RUNNING, true, VM_DISK_KEPT);
    step(VM_EVENT_RESTORED_ALIVE);
    hold("a snapshot of it is being removed", true);
    pass(ppn_seconds(30));
    EXPECT("");
    hold(NULL, false);
    pass(ppn_seconds(30));
    EXPECT("kill");
}
