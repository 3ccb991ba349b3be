// SPDX-License-Identifier: ISC
#include "core_rig.h"
#include "lib/base/step.h"

/* What users are told about a guest's boot, and the hardware that the guest keeps. */

enum { MIB = 1 << 20 };

static void tell(struct vm_event event)
{
    cr_assert_eq(vm_step(&vm, now, &event, &update), PPN_OK);
}

static void sample(int after_s, uint64_t read, uint64_t written, const char *console)
{
    struct ppn_slice text = ppn_slice(console, strlen(console));
    now = ppn_after(now, ppn_seconds(after_s));
    tell((struct vm_event){.kind = VM_EVENT_SAMPLE, .sample = {read, written, text.size, text}});
}

static void kill_and_start(void)
{
    step(VM_EVENT_KILL);
    step(VM_EVENT_EXITED);
    step(VM_EVENT_START);
    EXPECT("persist publish launch");
    step(VM_EVENT_LAUNCHED);
}

#define PROBLEM(wanted) cr_expect_eq(vm_info(&vm).status.problem, wanted)

Test(boot, likely_causes)
{
    static const struct {
        uint64_t read, written;
        const char *console;
        int quiet_s;
        enum ppn_vm_problem problem;
    } table[] = {
        {0, 0, "", 60, PPN_PROBLEM_NONE},
        {512, 0, "", 19, PPN_PROBLEM_NONE},
        {512, 0, "", 20, PPN_PROBLEM_NO_LOADER},
        {MIB, 0, "Booting", 179, PPN_PROBLEM_NONE},
        {MIB, 0, "Booting", 180, PPN_PROBLEM_HUNG},
        {MIB, MIB, "login:", 500, PPN_PROBLEM_NONE},
        {MIB, 0, "Kernel panic - not syncing: System is deadlocked on memory", 0,
         PPN_PROBLEM_MEMORY},
        {MIB, 0, "CPU does not support x86-64-v3\nKernel panic - not syncing", 0, PPN_PROBLEM_CPU},
        {MIB, 0, "a shell!\r\n(initramfs) ", 0, PPN_PROBLEM_FILE_SYSTEM},
        {MIB, MIB, "You are in emergency mode\nweb login: ", 0, PPN_PROBLEM_NONE},
        {MIB, 0, "web login: ", 180, PPN_PROBLEM_NONE},
        {MIB, MIB, "web login: myapp: error: out of memory", 0, PPN_PROBLEM_NONE},
        {MIB, MIB, "web login: Kernel panic - not syncing", 0, PPN_PROBLEM_PANIC},
        {MIB, MIB, "failed run of stage init\nweb login: ", 0, PPN_PROBLEM_CLOUD_INIT},
    };
    for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++) {
        run();
        sample(5, table[i].read, table[i].written, table[i].console);
        sample(table[i].quiet_s, table[i].read, table[i].written, table[i].console);
        struct ppn_vm_info info = vm_info(&vm);
        cr_expect_eq(info.status.problem, table[i].problem, "row %zu", i);
        char text[PPN_REASON_MAX + 1];
        struct ppn_advice advice = ppn_vm_problem_text(table[i].problem, info.config.name, text);
        struct ppn_advice listed = ppn_advice_unpack(&info.status.reason_advice);
        cr_expect_str_eq(info.status.reason, text);
        cr_expect_eq(listed.next.action, advice.next.action);
        cr_expect_eq(listed.cause == PPN_CAUSE_GUEST_PROBLEM, table[i].problem != PPN_PROBLEM_NONE);
        step(VM_EVENT_READY);
        PROBLEM(PPN_PROBLEM_NONE);
    }
}

Test(boot, a_symptom_is_found_anywhere_in_noise)
{
    static const char panic[] = "Kernel panic - not syncing";
    enum { SIZE = 200, LENGTH = sizeof(panic) - 1 };
    uint64_t random = 1;
    for (size_t at = 0; at + LENGTH <= SIZE; at++) {
        uint8_t bytes[SIZE];
        struct vm_boot boot = vm_boot_begin(now);
        struct vm_boot_sample seen = {.console = ppn_slice(bytes, SIZE)};
        for (size_t i = 0; i < SIZE; i++) {
            random = random * 6364136223846793005U + 1442695040888963407U;
            bytes[i] = (uint8_t)(random >> 56);
        }
        vm_boot_diagnose(&boot, now, &seen);
        cr_assert_eq(boot.problem, PPN_PROBLEM_NONE);
        memcpy(bytes + at, panic, LENGTH);
        vm_boot_diagnose(&boot, now, &seen);
        cr_assert_eq(boot.problem, PPN_PROBLEM_PANIC);
    }
}

Test(boot, a_slow_guest_gets_a_note_and_is_no_problem)
{
    run();
    step(VM_EVENT_BEGUN);
    for (uint64_t minute = 1; minute <= 10; minute++)
        sample(60, minute * MIB, 0, "");
    EXPECT("publish");
    struct ppn_vm_info info = vm_info(&vm);
    cr_expect(strstr(info.status.reason, "still booting, or PPN 0.2.0 created it"));
    cr_expect_not(vm.boot.watched);
    PROBLEM(PPN_PROBLEM_NONE);
}

Test(boot, others_hear_when_a_slow_guest_has_cloud_init_after_all)
{
    run();
    for (uint64_t minute = 1; minute <= 10; minute++)
        sample(60, minute * MIB, 0, "");
    step(VM_EVENT_BEGUN);
    EXPECT("persist publish");
}

static void reboot(uint64_t read)
{
    for (int resets = 0; resets < 3; resets++) {
        step(VM_EVENT_GUEST_RESET);
        sample(0, read, MIB, "");
    }
}

Test(boot, restarts_are_a_problem_unless_cloud_init_speaks_between_them)
{
    uint64_t read = 0;
    run();
    for (int i = 0; i < 5; i++) {
        step(VM_EVENT_BEGUN);
        reboot(read += MIB);
        PROBLEM(PPN_PROBLEM_NONE);
    }
    reboot(read += MIB);
    reboot(read += MIB);
    PROBLEM(PPN_PROBLEM_RESTARTS);
    sample(VM_BOOT_CALM_S, read + MIB, MIB, "");
    PROBLEM(PPN_PROBLEM_NONE);
}

Test(boot, a_later_boot_is_watched_too_and_so_is_an_adopted_guest)
{
    run();
    step(VM_EVENT_READY);
    step(VM_EVENT_GUEST_RESET);
    sample(0, MIB, MIB, "");
    sample(5, MIB + 512, MIB, "");
    sample(20, MIB + 512, MIB, "");
    PROBLEM(PPN_PROBLEM_NO_LOADER);
    sample(5, MIB, MIB, "grub rescue>");
    PROBLEM(PPN_PROBLEM_HUNG);
    restore(PPN_VM_RUNNING, true, VM_DISK_KEPT);
    vm.record.status.ready = true;
    step(VM_EVENT_RESTORED_ALIVE);
    sample(5, MIB, 0, "");
    sample(VM_BOOT_HUNG_S, MIB, 0, "");
    PROBLEM(PPN_PROBLEM_NONE);
    sample(5, MIB, 0, "Kernel panic - not syncing");
    PROBLEM(PPN_PROBLEM_PANIC);
}

static const char programs_print[] = "myapp: error: out of memory\n"
                                     "Fatal glibc error: CPU does not support x86-64-v3\n";

Test(boot, what_programs_print_counts_for_nothing_until_the_next_boot)
{
    for (int prompt = 0; prompt < 2; prompt++) {
        run();
        if (prompt)
            sample(5, MIB, MIB, "web login: ");
        else
            step(VM_EVENT_BEGUN);
        sample(5, MIB, MIB, programs_print);
        PROBLEM(PPN_PROBLEM_NONE);
        step(VM_EVENT_GUEST_RESET);
        sample(0, MIB, MIB, "error: out of memory");
        PROBLEM(PPN_PROBLEM_MEMORY);
    }
}

Test(boot, the_console_of_an_adopted_guest_is_no_boot_log_if_it_may_be_up)
{
    static const struct {
        uint64_t written;
        const char *console;
        bool ready;
        enum ppn_vm_problem problem;
    } table[] = {
        {0, programs_print, true, PPN_PROBLEM_NONE},
        {MIB, "failed run of stage init\nYou are in emergency mode", true, PPN_PROBLEM_NONE},
        {MIB, programs_print, false, PPN_PROBLEM_NONE},
        {MIB, "failed run of stage init", false, PPN_PROBLEM_CLOUD_INIT},
        {MIB, "failed run of stage modules-final\nline 9, in _handle_exit", false,
         PPN_PROBLEM_NONE},
        {0, "error: out of memory", false, PPN_PROBLEM_MEMORY},
    };
    for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++) {
        restore(PPN_VM_RUNNING, true, VM_DISK_KEPT);
        vm.record.status.ready = table[i].ready;
        step(VM_EVENT_RESTORED_ALIVE);
        sample(VM_BOOT_SLOW_S, MIB, table[i].written, table[i].console);
        cr_expect_eq(vm_info(&vm).status.problem, table[i].problem, "row %zu", i);
        cr_expect_eq(vm.boot.watched, table[i].problem != PPN_PROBLEM_NONE, "row %zu", i);
    }
}

Test(boot, the_last_result_of_cloud_init_counts)
{
    run();
    tell((struct vm_event){.kind = VM_EVENT_READY, .errors = true});
    EXPECT("persist publish");
    PROBLEM(PPN_PROBLEM_CLOUD_INIT);
    step(VM_EVENT_READY);
    EXPECT(""); /* one report for each boot */
    step(VM_EVENT_GUEST_RESET);
    step(VM_EVENT_READY);
    PROBLEM(PPN_PROBLEM_NONE);
    step(VM_EVENT_READY);
    EXPECT("");
}

Test(boot, an_interrupted_first_boot_keeps_its_disk_and_is_told_once)
{
    run();
    step(VM_EVENT_BEGUN);
    for (int boot = 2; boot <= 3; boot++) {
        kill_and_start();
        step(VM_EVENT_RUNNING);
        step(VM_EVENT_BEGUN);
        step(VM_EVENT_READY);
        PROBLEM(boot == 2 ? PPN_PROBLEM_INTERRUPTED : PPN_PROBLEM_NONE);
    }
}

Test(boot, user_data_that_ends_with_a_power_off_was_not_interrupted)
{
    run();
    step(VM_EVENT_BEGUN);
    step(VM_EVENT_GUEST_OFF);
    step(VM_EVENT_EXITED);
    step(VM_EVENT_START);
    step(VM_EVENT_LAUNCHED);
    step(VM_EVENT_RUNNING);
    step(VM_EVENT_BEGUN);
    step(VM_EVENT_READY);
    PROBLEM(PPN_PROBLEM_NONE);
}

Test(boot, a_stop_waits_only_for_a_guest_that_has_loaded_something)
{
    for (int loaded = 0; loaded < 2; loaded++) {
        run();
        step(VM_EVENT_STOP);
        sample(0, loaded ? MIB : 512, 0, "");
        EXPECT(loaded ? "" : "kill");
    }
}

Test(boot, the_machine_type_is_checked_and_kept_while_qemu_has_it)
{
    run();
    tell((struct vm_event){.kind = VM_EVENT_HARDWARE, .hardware = {"pc-q35-7.2,dumpdtb=x", "max"}});
    EXPECT("");
    tell((struct vm_event){.kind = VM_EVENT_HARDWARE, .hardware = {"pc-q35-7.2", "max"}});
    EXPECT("persist publish");
    kill_and_start();
    cr_expect_str_eq(vm.record.status.hardware.machine_type, "pc-q35-7.2");
    tell((struct vm_event){.kind = VM_EVENT_EXITED, .text = "Use -machine help to list them"});
    STATE(PPN_VM_WAITING);
    cr_expect_str_eq(vm.record.status.hardware.machine_type, "");
}

Test(boot, an_installer_that_waits_and_restarts_is_no_problem)
{
    run();
    vm.record.config.demand.from_iso = true;
    vm.record.status.ready = vm.record.status.no_cloud_init = true;
    for (uint64_t boots = 1; boots <= 5; boots++) {
        sample(0, boots * 512, 0, "");
        sample(900, boots * 512, 0, "");
        PROBLEM(PPN_PROBLEM_NONE);
        cr_expect_str_empty(vm_info(&vm).status.reason);
        cr_expect_not(vm.boot.watched);
        step(VM_EVENT_GUEST_RESET);
    }
}

Test(boot, a_guest_that_has_not_used_its_disk_since_its_move_is_shut_down_in_peace)
{
    restore(PPN_VM_RUNNING, true, VM_DISK_KEPT);
    vm.record.status.ready = true;
    step(VM_EVENT_RESTORED_ALIVE);
    step(VM_EVENT_RUNNING);
    step(VM_EVENT_STOP);
    sample(0, 0, 0, "");
    cr_expect_not(vm.killed);
}
