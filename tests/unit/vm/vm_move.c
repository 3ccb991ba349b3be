// SPDX-License-Identifier: ISC

/* vm_move DIRECTORY [live|merge|orphans] [RUNTIME]: overlays, departures and arrivals with real QEMU
 * (move_rig.h). The words choose long tests: the first two with a fault at one turn of the loop after
 * the other, the last with moves that have lost their task or their VM. With RUNTIME, a folder for
 * its keys, the VM of the first two is encrypted. */

#include "vm_move.h"

#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/os/os_file.h"
#include "vm/disk/vm_pack.h"
#include "vm/host/control/vm_hold.h"
#include "vm/host/instance/vm_instance.h"
#include "vm/host/state/vm_file.h"
#include "vm/migrate/vm_migrate_internal.h"
#include "vm/qemu/vm_qmp_call.h"
#include "vm/qemu/vm_uefi.h"

struct node *here = &rig.nodes[0], *there = &rig.nodes[1];
struct vm_departure *departure;
struct vm_arrival *arrival;
static struct vm_machine machine;
static struct count at_source, at_target; /* of an encrypted guest, just before the switch */

static void restart_here(bool with_guest)
{
    vm_departure_close(departure);
    node_stop(here);
    if (with_guest)
        (void)node_signal(here, "vms", SIGKILL);
    node_start(here);
    departure = node_depart(here);
}

void restart_there(void)
{
    node_stop(there);
    node_start(there);
    arrival = vm_arrival_find(there->host, &rig.spec.id);
}

void merged(void)
{
    MUST(vm_departure_merge, departure);
    vm_departure_close(departure);
    departure = NULL;
    struct vm_record record = node_record(here);
    CHECK(record.transit.overlays == 0 && !record.transit.merging && !record.transit.sealed);
}

static void overlays_freeze_and_merge(void)
{
    char copy[sizeof(rig.base) + 8];
    (void)snprintf(copy, sizeof(copy), "%s.copy", rig.base);
    departure = node_depart(here);
    MUST(vm_departure_freeze, departure, 0);
    struct vm_record record = node_record(here);
    CHECK(record.transit.overlays == 1 && vm_file_version(&record) == VM_FILE_MOVED_VERSION);
    CHECK(RUN("cp", node_file(here, "vms", "disk.qcow2"), copy));
    uint64_t empty = vm_departure_status(departure).top_bytes;
    guest_counts(here);
    CHECK(vm_departure_status(departure).top_bytes > empty);
    restart_here(false);
    MUST(vm_departure_freeze, departure, 0);
    MUST(vm_departure_freeze, departure, 1);
    MUST(vm_departure_freeze, departure, 0); /* frozen already, as by an earlier move */
    CHECK(STEP(vm_departure_freeze, departure, VM_OVERLAYS_MAX - 1) == PPN_ERROR_CONFLICT);
    guest_counts(here);
    restart_here(true);
    guest_counts(here);
    CHECK(guest_count(here, "vms").boots == 2 && vm_departure_status(departure).overlays == 2);
    CHECK(RUN("cmp", node_file(here, "vms", "disk.qcow2"), copy));
    merged();
    record = node_record(here);
    CHECK(vm_file_version(&record) == VM_FILE_VERSION);
    guest_lost_nothing(here);
    CHECK(guest_count(here, "vms").boots == 2);
    puts("frozen layers stay as they are through restarts, and merge while the guest runs");
}

static void overlays_merge_when_off(void)
{
    departure = node_depart(here);
    MUST(vm_departure_freeze, departure, 0);
    guest_counts(here);
    MUST(vm_departure_freeze, departure, 1);
    guest_counts(here);
    CHECK(!vm_host_kill(here->host, &rig.spec.id));
    UNTIL(node_state(here) == PPN_VM_STOPPED);
    MUST(vm_departure_freeze, departure, 2);
    vm_departure_close(departure);
    departure = NULL;
    UNTIL(!os_file_exists(node_file(here, "vms", "overlay-1.qcow2")));
    CHECK(!vm_host_start(here->host, &rig.spec.id));
    guest_lost_nothing(here);
    puts("overlays that nobody needs merge by themselves, also when the VM is off");
}

void remove_guest(struct node *node)
{
    CHECK(!vm_host_disown(node->host, &rig.spec.id, NULL));
    UNTIL(node_state(node) == PPN_VM_TRASHED);
}

/* ---- moves ---- */

static void copy_frozen(void)
{
    departure = node_depart(here);
    arrival = node_expect(there, departure);
    for (uint32_t layer = 0; layer < 2; layer++) {
        MUST(vm_departure_freeze, departure, layer);
        hand_over(departure, arrival, layer);
        MUST(vm_arrival_take, arrival, layer);
        guest_counts(here);
    }
}

static void copy_pack(void)
{
    MUST(vm_departure_pack, departure);
    hand_over(departure, arrival, VM_LAYER_PACK);
    MUST(vm_arrival_unpack, arrival);
}

static void begin_live(void)
{
    int disk[2], memory[2];
    MUST(vm_departure_describe, departure, &machine);
    copy_pack();
    CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, disk) == 0);
    CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, memory) == 0);
    MUST(vm_arrival_listen, arrival, &machine, disk[1], memory[1]);
    rig.ended = false;
    vm_departure_send(departure, disk[0], memory[0], ppn_seconds(150), rig_done, NULL);
}

static void switch_nodes(void)
{
    struct ppn_vm_ownership ownership = node_record(here).ownership;
    ownership.epoch = ppn_vm_epoch(&ownership) + 1;
    at_source = guest_count(here, "vms");
    at_target = guest_count(there, "incoming");
    MUST(vm_departure_leave, departure);
    vm_departure_close(departure);
    departure = NULL;
    MUST(vm_arrival_accept, arrival, &ownership);
    CHECK(node_state(here) == PPN_VM_UNKNOWN && vm_host_usage(here->host).vm_count == 0);
    CHECK(node_record(there).ownership.epoch == ownership.epoch);
    CHECK(vm_host_usage(there->host).vm_count == 1 && !vm_arrival_find(there->host, &rig.spec.id));
    CHECK(!os_file_exists(node_file(there, "vms", "folder.pack")));
    struct node *old = here;
    here = there;
    there = old;
}

static void arrived_complete(uint32_t more_boots)
{
    struct count before = guest_count(there, "outgoing");
    if (rig.runtime)
        before = (struct count){.boots = at_target.boots, .last = at_source.last};
    guest_lost_nothing(here);
    struct count now = guest_count(here, "vms");
    CHECK(now.boots == before.boots + more_boots && now.last > before.last && before.last > 0);
    CHECK(!vm_host_forget(there->host, &rig.spec.id, &rig.failure));
    CHECK(!os_file_exists(node_file(there, "outgoing", "")));
}

static void moves_with_a_restart(void)
{
    copy_frozen();
    struct vm_host_usage usage = vm_host_usage(there->host);
    CHECK(usage.vm_count == 1 && usage.memory_bytes > 0 && usage.disk_bytes > 0);
    CHECK(vm_host_uses_image(there->host, &rig.spec.config.demand.image_hash));
    CHECK(node_state(there) == PPN_VM_UNKNOWN);
    rig.ended = false;
    vm_departure_lock(departure, rig_done, NULL);
    UNTIL(node_state(here) == PPN_VM_STOPPING);
    /* Windows may shut down for longer than a step of a script usually waits. */
    departure->script.give_up_at = os_now(rig.loop);
    for (int i = 0; i < 10; i++)
        rig_nap();
    CHECK(!rig.ended);
    CHECK(node_signal(here, "vms", SIGKILL)); /* a boot sector has no power button */
    CHECK(rig_outcome() == PPN_OK);
    restart_here(false);
    restart_there();
    CHECK(vm_host_start(here->host, &rig.spec.id) == PPN_ERROR_BUSY);
    CHECK(vm_arrival_layers(arrival) == 2);
    MUST(vm_arrival_take, arrival, 1);
    hand_over(departure, arrival, 2);
    MUST(vm_arrival_take, arrival, 2);
    copy_pack();
    CHECK(!vm_departure_status(departure).running);
    switch_nodes();
    arrived_complete(1);
    puts("a move with one restart");
}

static void stands_until_told(void)
{
    uint32_t last = guest_count(here, "vms").last;
    restart_here(false);
    restart_there();
    for (int i = 0; i < 50; i++)
        rig_nap();
    CHECK(vm_host_start(here->host, &rig.spec.id) == PPN_ERROR_BUSY);
    CHECK(guest_count(here, "vms").last == last && guest_count(there, "incoming").last <= last);
    CHECK(vm_departure_status(departure).sealed && vm_arrival_has_guest(arrival));
}

static void moves_live(void)
{
    copy_frozen();
    begin_live();
    CHECK(rig_outcome() == PPN_OK);
    stands_until_told();
    MUST(vm_departure_resume, departure);
    guest_counts(here);
    MUST(vm_arrival_hang_up, arrival);
    puts("a guest that was sent is paused at both nodes, and goes on at the source when told");
    begin_live();
    CHECK(rig_outcome() == PPN_OK);
    printf("the guest was paused for %u ms\n", vm_departure_status(departure).paused_ms);
    switch_nodes();
    arrived_complete(0);
    puts("a live move");
    copy_frozen();
    begin_live();
    CHECK(rig_outcome() == PPN_OK);
    stands_until_told();
    switch_nodes();
    arrived_complete(0);
    puts("a live move back, with both daemons restarted in the switch");
}

static void boots_when_the_target_lost_it(void)
{
    copy_frozen();
    begin_live();
    CHECK(rig_outcome() == PPN_OK);
    CHECK(node_signal(there, "incoming", SIGKILL));
    switch_nodes();
    arrived_complete(1);
    puts("a guest whose new QEMU dies in the switch boots with all that it wrote");
}

static void ends_when_taken_before_it_is_a_vm(void)
{
    copy_frozen();
    begin_live();
    CHECK(rig_outcome() == PPN_OK);
    uint32_t last = guest_count(here, "vms").last;
    CHECK(RUN("touch", node_file(there, "vms", ""))); /* the folder cannot be renamed */
    CHECK(STEP(vm_arrival_accept, arrival, NULL) != PPN_OK);
    UNTIL(guest_count(there, "incoming").last > last);
    rig.taken = true;
    CHECK(STEP(vm_arrival_accept, arrival, NULL) != PPN_OK && !vm_arrival_has_guest(arrival));
    rig.taken = false;
    CHECK(unlink(node_file(there, "vms", "")) == 0);
    switch_nodes();
    arrived_complete(1);
    puts("a guest that runs before its folder is in place ends when the VM is taken");
}

static void stands_after_a_send(void)
{
    copy_frozen();
    begin_live();
    CHECK(rig_outcome() == PPN_OK);
    vm_arrival_discard(arrival);
}

static void loses_a_seal_without_a_task(bool with_guest)
{
    stands_after_a_send();
    restart_here(with_guest);
    CHECK(vm_departure_status(departure).mirror_lost == with_guest);
    vm_departure_close(departure);
    departure = NULL;
    rig.taskless = true;
    UNTIL(!os_file_exists(node_file(here, "vms", "overlay-1.qcow2")));
    guest_lost_nothing(here);
    rig.taskless = false;
    printf("a sealed VM without a task %s\n", with_guest ? "boots" : "goes on");
}

static void stays_paused_when_disowned(void)
{
    stands_after_a_send();
    uint32_t last = guest_count(here, "vms").last;
    rig.taken = true;
    CHECK(STEP(vm_departure_merge, departure) == PPN_ERROR_CONFLICT);
    for (int i = 0; i < 100; i++)
        rig_nap();
    CHECK(guest_count(here, "vms").last == last && !vm_host_kill(here->host, &rig.spec.id));
    UNTIL(node_state(here) == PPN_VM_STOPPED);
    rig.taken = false;
    merged();
    CHECK(!vm_host_start(here->host, &rig.spec.id));
    guest_lost_nothing(here);
    puts("a guest that is not the VM any more does not go on, and can be killed");
}

static void comes_back_through_the_trash(void)
{
    stands_after_a_send();
    MUST(vm_departure_leave, departure);
    vm_departure_close(departure);
    departure = NULL;
    UNTIL(node_state(here) == PPN_VM_UNKNOWN);
    rig.taskless = true;
    UNTIL(node_state(here) == PPN_VM_TRASHED && vm_host_written(here->host, &rig.spec.id));
    rig.taskless = false;
    CHECK(node_record(here).ownership.standing == PPN_STANDING_SUPERSEDED);
    CHECK(!vm_host_untrash(here->host, &rig.spec.id, NULL));
    CHECK(!vm_host_start(here->host, &rig.spec.id));
    UNTIL(!os_file_exists(node_file(here, "vms", "overlay-1.qcow2")));
    guest_lost_nothing(here);
    puts("the copy of a VM that never arrived is restored from the trash");
}

static void continues_no_guest_in_a_merge_of_unknown_state(void)
{
    departure = node_depart(here);
    MUST(vm_departure_freeze, departure, 0);
    rig.ended = false;
    vm_departure_merge(departure, rig_done, NULL);
    struct vm_instance *instance = vm_instance_find(here->host, &rig.spec.id);
    while (!instance->vm.record.transit.merging || !vm_instance_written(instance))
        os_loop_turn(rig.loop);
    vm_departure_close(departure);
    departure = NULL;
    node_stop(here);
    node_start(here);
    instance = vm_instance_find(here->host, &rig.spec.id);
    instance->pending |= 1u << VM_UPDATE_CONTINUE;
    vm_instance_continue(instance);
    CHECK(instance->pending & 1u << VM_UPDATE_CONTINUE);
    UNTIL(!os_file_exists(node_file(here, "vms", "overlay-1.qcow2")));
    guest_lost_nothing(here);
    puts("after a restart in a merge, only the merge lets the guest go on");
}

static void other_cpus(void)
{
    struct vm_compat_check *fitting = NULL;
    copy_frozen();
    MUST(vm_departure_describe, departure, &machine);
    CHECK(machine.generation == VM_DEVICES_TABLET && vm_words_have(machine.cpu.features, "sse2"));
    CHECK(vm_words_add(machine.cpu.features, sizeof(machine.cpu.features), "future"));
    rig.ended = false;
    CHECK(!vm_host_fits(there->host, &machine, false, rig_done, NULL, &fitting, &rig.failure));
    CHECK(rig_outcome() == PPN_ERROR_CONFLICT && strstr(rig.failure.text, "does not have future"));
    /* `listen` reads the CPU of its QEMU back, and fails unless it is the guest's. */
    int pair[2];
    *strstr(machine.cpu.features, "future") = 0;
    char *popcnt = strstr(machine.cpu.features, " popcnt ");
    memmove(popcnt, popcnt + strlen(" popcnt"), strlen(popcnt) - strlen(" popcnt") + 1);
    copy_pack();
    CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) == 0);
    MUST(vm_arrival_listen, arrival, &machine, pair[0], pair[1]);
    vm_arrival_discard(arrival);
    CHECK(!os_file_exists(node_file(there, "incoming", "")));
    CHECK(vm_host_usage(there->host).vm_count == 0);
    merged();
    puts("a guest with a newer CPU is refused, and one with an older CPU gets that");
}

/* ---- long ---- */

/* A guest counts for 7 minutes. */
static void new_guest(enum ppn_firmware firmware)
{
    remove_guest(here);
    guest_run(here, firmware);
}

/* False: the step ended first. */
static bool interrupted_after(uint32_t turns)
{
    for (uint32_t i = 0; i < turns && !rig.ended; i++)
        os_loop_turn(rig.loop);
    return !rig.ended;
}

static void survives_each_turn_of_a_merge(bool with_guest)
{
    uint32_t turns = 0;
    new_guest(PPN_FIRMWARE_BIOS);
    /* The merge of an encrypted VM has three times as many turns. */
    for (bool more = true; more; turns += (rig.runtime ? 3 : 1) * rig_stride(4)) {
        if (guest_count(here, "vms").last > 6000)
            new_guest(PPN_FIRMWARE_BIOS);
        departure = node_depart(here);
        rig.ended = false;
        vm_departure_freeze(departure, 0, rig_done, NULL);
        (void)interrupted_after(turns);
        restart_here(with_guest && turns % 2 == 0);
        MUST(vm_departure_freeze, departure, 0);
        guest_counts(here);
        if (rig.runtime) /* a large overlay is merged in more steps */
            CHECK(RUN("fallocate", "-n", "-l", "16M", node_file(here, "vms", "overlay-1.qcow2")));
        rig.ended = false;
        vm_departure_merge(departure, rig_done, NULL);
        more = interrupted_after(turns);
        vm_departure_close(departure);
        node_stop(here);
        usleep(200000); /* the guest writes, if it may */
        if (with_guest)
            (void)node_signal(here, "vms", SIGKILL);
        node_start(here);
        UNTIL(!os_file_exists(node_file(here, "vms", "overlay-1.qcow2")));
        guest_lost_nothing(here);
    }
    departure = NULL;
    CHECK(with_guest || guest_count(here, "vms").boots == 1);
    printf("a freeze and a merge survive the end of the %s through %u turns\n",
           with_guest ? "machine" : "daemon", turns);
}

/* `signal` is sent to the target's QEMU; with 0, the source's daemon ends instead. Each fault hits
 * a new guest, whose top layer is small, so that most turns of the loop belong to the memory
 * transfer and the switch. */
static void survives_a_fault_in_a_send(int signal)
{
    uint32_t faults = 0;
    for (uint32_t turns = 0;;
         turns += (5 + turns / (rig.runtime ? 2 : 4)) * rig_stride(4), faults++) {
        new_guest(PPN_FIRMWARE_BIOS);
        copy_frozen();
        begin_live();
        if (!interrupted_after(turns))
            break;
        if (signal == 0) {
            restart_here(false);
        } else {
            CHECK(node_signal(there, "incoming", signal));
            CHECK(rig_outcome() != PPN_ERROR_UNREACHABLE || signal == SIGSTOP); /* else at once */
            printf("  after %u turns: %s\n", turns, rig.failure.text);
            if (rig.failure.code)
                guest_counts(here);
        }
        MUST(vm_departure_resume, departure);
        guest_counts(here);
        begin_live();
        if (rig_outcome() == PPN_ERROR_TIMEOUT) { /* a busy machine; a move also tries again */
            MUST(vm_departure_resume, departure);
            begin_live();
            (void)rig_outcome();
        }
        CHECK(rig.failure.code == PPN_OK);
        switch_nodes();
        arrived_complete(0);
    }
    CHECK(faults > 1 && !vm_departure_status(departure).mirror_lost);
    restart_here(true);
    CHECK(vm_departure_status(departure).mirror_lost && !vm_departure_status(departure).running);
    vm_arrival_discard(arrival);
    merged();
    guest_lost_nothing(here);
    printf("after each of %u faults (signal %d) the guest runs on, and moves\n", faults, signal);
}

static void on_cancelled(void *context, json_t *result, const struct ppn_failure *failure)
{
    (void)context;
    CHECK(result && !failure);
}

static void cancel_at_stop(void *context, const char *name, json_t *data)
{
    (void)data;
    if (name && strcmp(name, "STOP") == 0)
        vm_qmp_execute(context, rig.loop, vm_host_qmp(here->host, &rig.spec.id),
                       &(struct vm_qmp_command){.name = "migrate_cancel", .done = on_cancelled});
}

/* On one CPU, the cancel mostly comes between QEMU's stop and its pre-switchover. */
static void survives_a_cancel_as_it_stops(void)
{
    struct vm_qmp_call watch = {0}, cancel = {0};
    cpu_set_t all, one;
    CPU_ZERO(&one);
    CPU_SET((size_t)sched_getcpu(), &one);
    CHECK(!sched_getaffinity(0, sizeof(all), &all) && !sched_setaffinity(0, sizeof(one), &one));
    new_guest(PPN_FIRMWARE_BIOS);
    CHECK(!sched_setaffinity(0, sizeof(all), &all));
    copy_frozen();
    vm_qmp_watch(&watch, rig.loop, vm_host_qmp(here->host, &rig.spec.id), cancel_at_stop, &cancel);
    for (int i = 0; i < 5; i++) {
        begin_live();
        CHECK(rig_outcome() != PPN_OK);
        guest_counts(here);
        MUST(vm_departure_resume, departure);
    }
    vm_qmp_cancel(&watch);
    vm_qmp_cancel(&cancel);
    vm_arrival_discard(arrival);
    merged();
    puts("a guest goes on when the move is cancelled just as it stops");
}

static void moves_uefi_live(void)
{
    new_guest(PPN_FIRMWARE_UEFI);
    departure = node_depart(here);
    arrival = node_expect(there, departure);
    MUST(vm_departure_freeze, departure, 0);
    hand_over(departure, arrival, 0);
    MUST(vm_arrival_take, arrival, 0);
    begin_live();
    CHECK(rig_outcome() == PPN_OK);
    switch_nodes();
    UNTIL(node_state(here) == PPN_VM_RUNNING);
    CHECK(os_file_exists(node_file(here, "vms", VM_UEFI_VARS)));
    UNTIL(RUN("grep", "-qa", "UEFI Interactive Shell", node_file(here, "vms", "console.log")) ||
          usleep(500000));
    puts("a guest with UEFI moves live");
}

static void quick(void)
{
    overlays_freeze_and_merge();
    overlays_merge_when_off();
    moves_with_a_restart();
    moves_live();
    boots_when_the_target_lost_it();
    ends_when_taken_before_it_is_a_vm();
    other_cpus();
    given_disks();
}

static void encrypted(const char *part)
{
    if (strcmp(part, "merge") == 0) {
        overlays_merge_when_off();
        survives_each_turn_of_a_merge(false);
        survives_each_turn_of_a_merge(true);
        return;
    }
    moves_live();
    boots_when_the_target_lost_it();
    survives_a_fault_in_a_send(0);
    survives_a_fault_in_a_send(SIGSTOP);
    survives_a_fault_in_a_send(SIGKILL);
}

int main(int argc, char **argv)
{
    if (argc < 2)
        return 2;
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    rig.runtime = argc > 3 ? argv[3] : NULL;
    rig_open(argv[1]);
    guest_run(here, PPN_FIRMWARE_BIOS);
    guest_counts(here);
    if (argc == 2) {
        quick();
    } else if (rig.runtime) {
        encrypted(argv[2]);
    } else if (strcmp(argv[2], "live") == 0) {
        survives_a_cancel_as_it_stops();
        survives_a_fault_in_a_send(0);
        survives_a_fault_in_a_send(SIGKILL);
        survives_a_fault_in_a_send(SIGSTOP);
        moves_uefi_live();
    } else if (strcmp(argv[2], "orphans") == 0) {
        loses_a_seal_without_a_task(false);
        loses_a_seal_without_a_task(true);
        stays_paused_when_disowned();
        comes_back_through_the_trash();
        continues_no_guest_in_a_merge_of_unknown_state();
    } else {
        survives_each_turn_of_a_merge(true);
        survives_each_turn_of_a_merge(false);
    }
    remove_guest(here);
    rig_close();
    puts("vm_move: ok");
    return 0;
}
