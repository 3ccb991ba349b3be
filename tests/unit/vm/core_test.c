// SPDX-License-Identifier: ISC
#include "lib/base/step.h"
#include "core_rig.h"

Test(vm, whole_life)
{
    run();
    cr_expect_eq(vm.record.disk, VM_DISK_KEPT);
    step(VM_EVENT_BEGUN);
    EXPECT("persist");
    cr_expect_eq(vm.record.setup, VM_SETUP_BEGUN);
    step(VM_EVENT_READY);
    EXPECT("persist publish");
    cr_expect(vm_info(&vm).status.ready);
    cr_expect_eq(vm.record.disk, VM_DISK_KEPT);
    cr_expect_eq(vm_deadline(&vm).ns, PPN_NEVER.ns);
    step(VM_EVENT_STOP);
    EXPECT("persist publish press");
    STATE(PPN_VM_STOPPING);
    step(VM_EVENT_GUEST_OFF);
    EXPECT("");
    step(VM_EVENT_EXITED);
    EXPECT("persist publish");
    STATE(PPN_VM_STOPPED);
    cr_expect_str_eq(vm.record.status.reason, "");
    step(VM_EVENT_START);
    EXPECT("persist publish launch");
}

Test(vm, persists_before_it_launches)
{
    make();
    step(VM_EVENT_START);
    cr_assert_eq(update.kinds[0], VM_UPDATE_PERSIST);
    cr_expect(vm.record.want_running);
    cr_expect_eq(vm.record.disk, VM_DISK_KEPT, "from now on it may hold something");
}

Test(vm, guest_that_ignores_the_button_is_pressed_again_and_then_killed)
{
    run();
    step(VM_EVENT_STOP);
    pass(ppn_seconds(5));
    EXPECT("press");
    for (int i = 0; i < 10; i++)
        pass(ppn_seconds(5));
    pass(ppn_seconds(5));
    EXPECT("quit");
    cr_expect_eq(vm_deadline(&vm).ns, ppn_after(now, ppn_seconds(VM_QUIT_S)).ns);
    pass(ppn_seconds(VM_QUIT_S));
    EXPECT("kill");
    cr_expect_eq(vm_deadline(&vm).ns > now.ns, true);
    step(VM_EVENT_EXITED);
    STATE(PPN_VM_STOPPED);
}

static void step_quit(enum vm_event_kind kind)
{
    cr_assert_eq(vm_step(&vm, now, &(struct vm_event){.kind = kind, .quit = true}, &update),
                 PPN_OK);
}

Test(vm, the_owner_forces_it_off_without_the_power_button)
{
    run();
    step_quit(VM_EVENT_KILL);
    EXPECT("persist publish quit");
    step_quit(VM_EVENT_KILL);
    EXPECT("");
    step(VM_EVENT_QMP_LOST);
    step(VM_EVENT_EXITED);
    STATE(PPN_VM_STOPPED);
    cr_expect_str_eq(vm.record.status.reason, "");
    cr_expect_eq(vm_deadline(&vm).ns, PPN_NEVER.ns);
}

Test(vm, a_stop_does_not_resume_a_guest_that_is_being_forced_off)
{
    run();
    step(VM_EVENT_HOST_OFF);
    pass(ppn_seconds(60));
    EXPECT("quit");
    step(VM_EVENT_STOP);
    EXPECT("persist publish");
}

Test(vm, a_guest_that_must_not_run_is_killed_even_while_qemu_quits)
{
    static const struct vm_event reasons[] = {
        {.kind = VM_EVENT_KILL}, {.kind = VM_EVENT_DISOWN}, {.kind = VM_EVENT_HALT, .force = true}};

    for (size_t i = 0; i < 2 * (sizeof(reasons) / sizeof(reasons[0])); i++) {
        run();
        if (i % 2 == 1)
            step_quit(VM_EVENT_KILL);
        cr_assert_eq(vm_step(&vm, now, &reasons[i / 2], &update), PPN_OK);
        cr_expect(strstr(updates(), "kill") && !strstr(updates(), "quit"), "%zu", i);
    }
}

Test(vm, qemu_does_not_quit_if_it_is_silent_or_must_not_write)
{
    run();
    step(VM_EVENT_QMP_LOST);
    step_quit(VM_EVENT_KILL);
    EXPECT("persist publish kill");

    run();
    vm.damage.metadata = true;
    step_quit(VM_EVENT_KILL);
    EXPECT("persist publish kill");

    run();
    vm.record.transit = (struct vm_transit){.overlays = 1, .sealed = true};
    step_quit(VM_EVENT_KILL);
    EXPECT("persist publish kill");
}

Test(vm, the_next_daemon_kills_a_qemu_that_has_not_quit)
{
    for (int wanted = 0; wanted < 2; wanted++) {
        restore(PPN_VM_STOPPING, wanted, VM_DISK_KEPT);
        step_quit(VM_EVENT_RESTORED_ALIVE);
        EXPECT("kill");
    }
}

Test(vm, windows_gets_time_for_its_updates_whatever_stops_it)
{
    static const enum vm_event_kind ways[] = {VM_EVENT_STOP, VM_EVENT_REMOVE, VM_EVENT_HOST_OFF,
                                              VM_EVENT_HALT, VM_EVENT_RESTORED_ALIVE};
    for (size_t i = 0; i < sizeof(ways) / sizeof(ways[0]); i++) {
        if (ways[i] == VM_EVENT_RESTORED_ALIVE)
            restore(PPN_VM_STOPPING, false, VM_DISK_KEPT);
        else
            run();
        vm.record.config.demand.windows = true;
        step(ways[i]);
        now = ppn_after(now, ppn_seconds(14 * 60));
        step(VM_EVENT_TIME);
        cr_expect_not(vm.killed, "way %zu", i);
        pass(ppn_seconds(60));
        EXPECT(ways[i] == VM_EVENT_RESTORED_ALIVE ? "kill" : "quit");
    }
}

Test(vm, guest_that_switches_itself_off_is_stopped_with_a_reason)
{
    run();
    step(VM_EVENT_GUEST_OFF);
    step(VM_EVENT_EXITED);
    STATE(PPN_VM_STOPPED);
    cr_expect_str_eq(vm.record.status.reason, "the guest switched itself off");
    cr_expect_not(vm.record.want_running);
    cr_expect_eq(vm.record.disk, VM_DISK_KEPT);
}

Test(vm, what_crashes_starts_again_with_growing_pauses)
{
    static const int pauses_s[] = {5, 10, 20, 40, 80, 160, 300, 300};
    run();
    for (size_t i = 0; i < sizeof(pauses_s) / sizeof(pauses_s[0]); i++) {
        cr_assert_eq(step_text(VM_EVENT_EXITED, "QEMU ended: no"), PPN_OK);
        EXPECT("persist publish");
        STATE(PPN_VM_WAITING);
        cr_expect(vm.record.want_running, "a crash is not the owner's wish");
        cr_expect(strstr(vm.record.status.reason, "QEMU ended: no; started again after"));
        cr_expect_eq(ppn_between(now, vm.start_at).ns, ppn_seconds(pauses_s[i]).ns);
        step(VM_EVENT_AUTOSTART);
        EXPECT("persist publish launch");
        step(VM_EVENT_LAUNCHED);
        step(VM_EVENT_RUNNING);
        cr_expect_str_eq(vm.record.status.reason, "");
    }
    now = ppn_after(now, ppn_seconds(600));
    step(VM_EVENT_EXITED);
    cr_expect_eq(ppn_between(now, vm.start_at).ns, ppn_seconds(5).ns, "ten calm minutes");
}

Test(vm, a_crash_with_restart_never_is_the_end)
{
    run();
    vm.record.config.restart = PPN_RESTART_NEVER;
    cr_assert_eq(step_text(VM_EVENT_EXITED, "QEMU ended: no"), PPN_OK);
    STATE(PPN_VM_FAILED);
    cr_expect_str_eq(vm.record.status.reason, "QEMU ended: no");
    step(VM_EVENT_START);
    cr_expect_str_eq(vm.record.status.reason, "");
}

Test(vm, a_reason_keeps_its_advice_until_it_is_replaced)
{
    char text[PPN_FAILURE_TEXT_MAX] = "";
    struct vm_event event = {
        .kind = VM_EVENT_NO_ROOM, .text = text, .advice = &PPN_NEXT(UNLOCK, "attic")};
    memset(text, 'x', sizeof(text) - 1);
    run();
    step(VM_EVENT_EXITED);
    cr_assert_eq(vm_step(&vm, now, &event, &update), PPN_OK);
    EXPECT("publish");
    cr_assert_eq(vm_step(&vm, now, &event, &update), PPN_OK);
    EXPECT("");
    cr_expect_str_eq(vm.record.status.reason_advice.text, "|unlock attic");
    step(VM_EVENT_STOP);
    cr_expect_str_empty(vm.record.status.reason_advice.text);
}

Test(vm, a_waiting_one_can_be_started_stopped_and_refused)
{
    run();
    step(VM_EVENT_EXITED);
    cr_assert_eq(step_text(VM_EVENT_NO_ROOM, "no memory"), PPN_OK);
    EXPECT("publish");
    cr_assert_eq(step_text(VM_EVENT_NO_ROOM, "no memory"), PPN_OK);
    EXPECT("");
    cr_expect_str_eq(vm.record.status.reason, "no memory");
    step(VM_EVENT_STOP);
    EXPECT("persist publish");
    STATE(PPN_VM_STOPPED);
    step(VM_EVENT_AUTOSTART);
    EXPECT("");
    step(VM_EVENT_START);
    EXPECT("persist publish launch");
}

/* A host that shuts down is no wish of the owner. */
Test(vm, goes_off_with_its_host_and_comes_back)
{
    run();
    step(VM_EVENT_HOST_OFF);
    EXPECT("persist publish press");
    STATE(PPN_VM_STOPPING);
    step(VM_EVENT_GUEST_OFF);
    step(VM_EVENT_EXITED);
    STATE(PPN_VM_WAITING);
    cr_expect(vm.record.want_running);
    cr_expect(ppn_due(vm.start_at, now), "the shell decides when its machine can run it again");
    struct vm_record record = vm.record;
    struct vm_config config = vm_config_default();
    vm_init(&vm, &config, &record);
    step(VM_EVENT_RESTORED_DEAD);
    STATE(PPN_VM_WAITING);
    cr_expect(ppn_due(vm.start_at, now));
}

Test(vm, a_guest_that_did_not_go_off_with_its_host_has_a_note)
{
    run();
    step(VM_EVENT_HOST_OFF);
    pass(ppn_seconds(60));
    step(VM_EVENT_EXITED);
    STATE(PPN_VM_WAITING);
    cr_expect(strstr(vm.record.status.reason, "by force"));
}

Test(vm, a_stop_while_its_host_goes_off_is_a_wish)
{
    run();
    step(VM_EVENT_HOST_OFF);
    step(VM_EVENT_STOP);
    step(VM_EVENT_GUEST_OFF);
    step(VM_EVENT_EXITED);
    STATE(PPN_VM_STOPPED);
}

static enum ppn_error pause_vm(bool disk_full)
{
    struct vm_event event = {.kind = VM_EVENT_PAUSED, .text = "no room", .disk_full = disk_full};
    return vm_step(&vm, now, &event, &update);
}

Test(vm, a_full_disk_holds_the_guest_until_there_is_room)
{
    run();
    cr_assert_eq(pause_vm(true), PPN_OK);
    EXPECT("publish"); /* no record: it could not be written */
    STATE(PPN_VM_PAUSED);
    cr_assert_eq(pause_vm(true), PPN_OK);
    EXPECT("");
    cr_expect_eq(step_text(VM_EVENT_STOP, NULL), PPN_ERROR_CONFLICT, "unwritten data would go");
    step(VM_EVENT_ROOM);
    EXPECT("continue");
    step(VM_EVENT_RUNNING);
    EXPECT("publish");
    STATE(PPN_VM_RUNNING);
    cr_expect_str_eq(vm.record.status.reason, "");
}

Test(vm, a_broken_disk_waits_for_a_person)
{
    run();
    cr_assert_eq(pause_vm(false), PPN_OK);
    step(VM_EVENT_ROOM);
    EXPECT("");
    step(VM_EVENT_START);
    EXPECT("continue");
}

/* The next daemon finds QEMU alive and the guest held: that is no reason to kill it. */
Test(vm, a_paused_guest_outlives_its_daemon)
{
    restore(PPN_VM_RUNNING, true, VM_DISK_KEPT);
    step(VM_EVENT_RESTORED_ALIVE);
    EXPECT("connect");
    cr_assert_eq(pause_vm(true), PPN_OK);
    STATE(PPN_VM_PAUSED);
    cr_expect_eq(vm.start_deadline.ns, PPN_NEVER.ns);
}

/* An image without cloud-init says nothing: whenever it is killed, what it wrote stays. */
Test(vm, a_disk_that_booted_is_never_reset_without_cloud_init)
{
    run();
    for (int i = 0; i < 3; i++) {
        step(VM_EVENT_KILL);
        step(VM_EVENT_EXITED);
        step(VM_EVENT_START);
        EXPECT("persist publish launch");
        step(VM_EVENT_LAUNCHED);
        step(VM_EVENT_RUNNING);
    }
    step(VM_EVENT_BEGUN); /* a later boot: its disk is in use */
    cr_expect_eq(vm.record.disk, VM_DISK_KEPT);
}

Test(vm, killed_once_ready_keeps_its_disk)
{
    run();
    step(VM_EVENT_READY);
    step(VM_EVENT_KILL);
    step(VM_EVENT_EXITED);
    step(VM_EVENT_START);
    EXPECT("persist publish launch");
}

Test(vm, launch_that_fails_is_failed_and_may_be_tried_again_on_the_same_disk)
{
    make();
    step(VM_EVENT_START);
    cr_assert_eq(step_text(VM_EVENT_LAUNCH_FAILED, "no qemu"), PPN_OK);
    EXPECT("persist publish");
    STATE(PPN_VM_FAILED);
    cr_expect_str_eq(vm.record.status.reason, "no qemu");
    cr_expect_eq(vm.record.disk, VM_DISK_FRESH);
    step(VM_EVENT_START);
    EXPECT("persist publish launch");
}

Test(vm, qemu_that_does_not_answer_is_ended_and_failed)
{
    make();
    step(VM_EVENT_START);
    step(VM_EVENT_LAUNCHED);
    pass(ppn_seconds(30));
    EXPECT("kill");
    step(VM_EVENT_EXITED);
    STATE(PPN_VM_FAILED);
    cr_expect(strstr(vm.record.status.reason, "did not answer"));
}

Test(vm, stop_before_the_launch_is_known)
{
    make();
    step(VM_EVENT_START);
    step(VM_EVENT_STOP);
    EXPECT("persist publish");
    step(VM_EVENT_LAUNCHED);
    EXPECT("kill");
    step(VM_EVENT_EXITED);
    STATE(PPN_VM_STOPPED);
}

/* Whatever dies between the steps: the next start goes on, and only what was to be deleted is. */
Test(vm, switched_off_in_its_first_boot_keeps_its_disk)
{
    run();
    step(VM_EVENT_BEGUN);
    step(VM_EVENT_GUEST_OFF);
    step(VM_EVENT_EXITED);
    cr_expect_eq(vm.record.disk, VM_DISK_KEPT);
}

/* It did not answer, and may have written for 30 s. */
Test(vm, killed_without_an_answer_may_have_used_its_disk)
{
    make();
    step(VM_EVENT_START);
    step(VM_EVENT_LAUNCHED);
    pass(ppn_seconds(30));
    EXPECT("kill");
    step(VM_EVENT_EXITED);
    cr_expect_eq(vm.record.disk, VM_DISK_KEPT);
    make();
    step(VM_EVENT_START);
    step(VM_EVENT_LAUNCHED);
    step(VM_EVENT_EXITED);
    cr_expect_eq(vm.record.disk, VM_DISK_FRESH, "QEMU refused to start");
}

Test(vm, a_held_guest_goes_on_before_its_button_is_pressed)
{
    run();
    cr_assert_eq(pause_vm(true), PPN_OK);
    step(VM_EVENT_HOST_OFF);
    EXPECT("persist publish continue press");
}

Test(vm, a_stop_goes_on_under_the_next_daemon_and_has_an_end)
{
    restore(PPN_VM_STOPPING, false, VM_DISK_KEPT);
    step(VM_EVENT_RESTORED_ALIVE);
    pass(ppn_seconds(60));
    EXPECT("kill");
}

Test(vm, what_it_lacks_is_its_note)
{
    make();
    step(VM_EVENT_START);
    cr_assert_eq(step_text(VM_EVENT_LAUNCHED, "without a network: no tap"), PPN_OK);
    step(VM_EVENT_RUNNING);
    cr_expect_str_eq(vm.record.status.reason, "without a network: no tap");
    step(VM_EVENT_READY);
    cr_expect_str_eq(vm.record.status.reason, "without a network: no tap");
}

Test(vm, qemus_words_become_printable)
{
    run();
    cr_assert_eq(step_text(VM_EVENT_EXITED, "caf\xc3\xa9\n\x1b[2J"), PPN_OK);
    cr_expect(strstr(vm.record.status.reason, "caf???") == vm.record.status.reason, "%s",
              vm.record.status.reason);
}

Test(vm, lost_qmp_is_connected_again_while_the_process_lives)
{
    run();
    step(VM_EVENT_QMP_LOST);
    EXPECT("");
    pass(ppn_seconds(1));
    EXPECT("connect");
    step(VM_EVENT_RUNNING);
    EXPECT("");
    STATE(PPN_VM_RUNNING);
}

Test(vm, stop_while_qmp_is_away_presses_when_it_is_back)
{
    run();
    step(VM_EVENT_QMP_LOST);
    step(VM_EVENT_STOP);
    EXPECT("persist publish");
    pass(ppn_seconds(1));
    step(VM_EVENT_RUNNING);
    EXPECT("press");
}

Test(vm, restored)
{
    static const struct {
        enum ppn_vm_state state;
        bool want_running;
        enum vm_event_kind event;
        const char *updates;
        enum ppn_vm_state after;
    } table[] = {
        {PPN_VM_RUNNING, true, VM_EVENT_RESTORED_ALIVE, "connect", PPN_VM_RUNNING},
        {PPN_VM_STARTING, true, VM_EVENT_RESTORED_ALIVE, "connect", PPN_VM_STARTING},
        {PPN_VM_STOPPING, false, VM_EVENT_RESTORED_ALIVE, "connect", PPN_VM_STOPPING},
        {PPN_VM_RUNNING, true, VM_EVENT_RESTORED_DEAD, "persist publish", PPN_VM_WAITING},
        {PPN_VM_STARTING, true, VM_EVENT_RESTORED_DEAD, "persist publish", PPN_VM_WAITING},
        {PPN_VM_WAITING, true, VM_EVENT_RESTORED_DEAD, "persist publish", PPN_VM_WAITING},
        {PPN_VM_STOPPING, true, VM_EVENT_RESTORED_DEAD, "persist publish", PPN_VM_WAITING},
        {PPN_VM_TRASHED, false, VM_EVENT_RESTORED_DEAD, "publish", PPN_VM_TRASHED},
        {PPN_VM_STOPPING, false, VM_EVENT_RESTORED_DEAD, "persist publish", PPN_VM_STOPPED},
        {PPN_VM_STOPPED, false, VM_EVENT_RESTORED_DEAD, "publish", PPN_VM_STOPPED},
        {PPN_VM_PREPARED, false, VM_EVENT_RESTORED_DEAD, "publish", PPN_VM_PREPARED},
    };
    for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++) {
        restore(table[i].state, table[i].want_running, VM_DISK_KEPT);
        step(table[i].event);
        EXPECT(table[i].updates);
        STATE(table[i].after);
    }
}

Test(vm, restart_never_holds_after_a_power_cut_too)
{
    restore(PPN_VM_RUNNING, true, VM_DISK_KEPT);
    vm.record.served = true;
    vm.record.config.restart = PPN_RESTART_NEVER;
    step(VM_EVENT_RESTORED_DEAD);
    STATE(PPN_VM_STOPPED);
}

Test(vm, restored_stopping_goes_on_stopping)
{
    restore(PPN_VM_STOPPING, false, VM_DISK_KEPT);
    step(VM_EVENT_RESTORED_ALIVE);
    step(VM_EVENT_RUNNING);
    EXPECT("press");
    step(VM_EVENT_GUEST_OFF);
    step(VM_EVENT_EXITED);
    STATE(PPN_VM_STOPPED);
}

Test(vm, asked_at_the_wrong_time)
{
    make();
    cr_expect_eq(step_text(VM_EVENT_STOP, NULL), PPN_ERROR_CONFLICT);
    run();
    cr_expect_eq(step_text(VM_EVENT_START, NULL), PPN_OK);
    EXPECT("");
    step(VM_EVENT_STOP);
    cr_expect_eq(step_text(VM_EVENT_START, NULL), PPN_ERROR_CONFLICT);
    cr_expect_eq(step_text(VM_EVENT_STOP, NULL), PPN_OK);
    EXPECT("");
}

/* Any order of events, with daemons that die in between: no two processes, no launch that is not on
 * the disk, and files deleted only of what never ran or was in the trash. */
Test(vm, any_order)
{
    uint64_t random = 1;
    for (int life = 0; life < 3000; life++) {
        bool process = false, ran = false, over = false;
        make();
        for (int i = 0; i < 80 && !over; i++) {
            random = random * 6364136223846793005u + 1442695040888963407u;
            enum vm_event_kind kind = (enum vm_event_kind)((random >> 33) % VM_EVENT_KINDS);
            if (kind == VM_EVENT_RESTORED_ALIVE || kind == VM_EVENT_RESTORED_DEAD) {
                struct vm_record record = vm.record;
                struct vm_config config = vm_config_default();
                process = process && kind == VM_EVENT_RESTORED_ALIVE;
                kind = process ? VM_EVENT_RESTORED_ALIVE : VM_EVENT_RESTORED_DEAD;
                vm_init(&vm, &config, &record);
            }
            if ((kind == VM_EVENT_LAUNCHED || kind == VM_EVENT_LAUNCH_FAILED) &&
                vm.process != VM_PROCESS_LAUNCHING)
                continue;
            if ((kind == VM_EVENT_EXITED || kind == VM_EVENT_RUNNING || kind == VM_EVENT_PAUSED) &&
                !process)
                continue;
            now = ppn_after(now, ppn_seconds((int64_t)((random >> 50) % 40)));
            bool trashed = vm.record.status.state == PPN_VM_TRASHED;
            enum ppn_error error = step_text(kind, "x");
            bool port = kind == VM_EVENT_PUBLISH || kind == VM_EVENT_UNPUBLISH;
            cr_assert(error == PPN_OK || error == PPN_ERROR_CONFLICT ||
                      (vm.hold[0] && error == PPN_ERROR_BUSY) ||
                      (port && error == PPN_ERROR_NOT_FOUND));
            process = (process || kind == VM_EVENT_LAUNCHED) && kind != VM_EVENT_EXITED;
            ran = ran || (process && vm.ran);
            for (uint32_t k = 0; k < update.count; k++) {
                cr_assert(update.kinds[k] != VM_UPDATE_LAUNCH || !process, "two processes");
                if (update.kinds[k] == VM_UPDATE_REMOVE_FILES)
                    cr_assert(!process && (trashed || !ran), "life %d: a disk is deleted", life);
                over = over || update.kinds[k] == VM_UPDATE_FORGET;
            }
            cr_assert(vm.record.status.state != PPN_VM_WAITING || vm.host_off ||
                          vm.record.removing || vm.start_at.ns != PPN_NEVER.ns,
                      "it waits for nothing");
            cr_assert_eq(vm_record_check(&vm.record), PPN_OK);
        }
    }
}

Test(vm, memory)
{
    cr_expect_eq(vm_tb_mib((uint64_t)64 << 20), 32);
    cr_expect_eq(vm_tb_mib((uint64_t)1 << 30), 256);
    cr_expect_eq(vm_tb_mib((uint64_t)64 << 30), 512);
    struct ppn_vm_sizes small = {(uint64_t)1 << 30, (uint64_t)200 << 30, 1}, large = small;
    large.disk_bytes = (uint64_t)512 << 30;
    cr_expect_gt(vm_host_memory_bytes(small, false), vm_host_memory_bytes(small, true));
    cr_expect_eq(vm_host_memory_bytes(large, true) - vm_host_memory_bytes(small, true), 48 << 20);
}

Test(vm, limits)
{
    struct vm_record record = {
        .config.demand.memory_bytes = (uint64_t)1 << 30, .config.demand.vcpus = 2, .kvm = true};
    struct vm_limits limits = vm_limits(&record);
    cr_expect_eq(limits.memory_bytes >> 20, 1024 + 80 + 16 + 256);
    cr_expect_eq(limits.cpus, 3);
    cr_expect_eq(limits.tasks, VM_TASKS_MAX);
    record.kvm = false;
    cr_expect_eq(vm_limits(&record).memory_bytes >> 20, 1024 + 80 + 16 + 256 + 256);
}

Test(vm, record_check)
{
    struct vm_record record = new_record();
    cr_expect_eq(vm_record_check(&record), PPN_OK);
    record.slot = PPN_VMS_MAX;
    cr_expect_eq(vm_record_check(&record), PPN_ERROR_INVALID);
    record = new_record();
    memset(record.config.name, 'a', sizeof(record.config.name));
    cr_expect_eq(vm_record_check(&record), PPN_ERROR_INVALID);
    record = new_record();
    record.status.state = PPN_VM_DAMAGED;
    cr_expect_eq(vm_record_check(&record), PPN_ERROR_INVALID);
    record = new_record();
    record.transit.overlays = VM_OVERLAYS_MAX + 1;
    cr_expect_eq(vm_record_check(&record), PPN_ERROR_INVALID);
}
