// SPDX-License-Identifier: ISC
/* Small increments, which go through the redo log, and the crashes that can interrupt them. */

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/os/os_file.h"
#include "target_rig.h"
#include "vm/host/state/vm_shared.h"
#include "vm/replica/vm_replica_private.h"
#include "vm/replica/vm_replica_redo.h"

enum { PAGE = 4 * KIB, SLOT_BYTES = 512 * KIB };

void crash(void)
{
    replica()->unsaved = replica()->redo.is_journal = false;
    replica()->saved_unix_ms = replica()->facts.origin.data_unix_ms;
    target_stop();
}

static struct vm_replica_increment send_small(void)
{
    CHECK(RUN("cp", "truth.raw", "before.raw"));
    guest_writes(ppn_random_below(&target.random, DISK_BYTES - PAGE), PAGE, false);
    return send_increment(VM_REPLICA_APPLY_CHANGES);
}

static void begin(const struct vm_replica_increment *increment)
{
    rig.ended = false;
    vm_replica_apply(replica(), increment, rig_done, NULL);
}

/* Stops when the record is durable, and qemu-img has just been started. */
static void begin_commit(const struct vm_replica_increment *increment)
{
    begin(increment);
    while (!replica()->redo.is_journal || !replica()->script.img) {
        CHECK(!rig.ended);
        os_loop_turn(rig.loop);
    }
}

static uint64_t newest_slot(void)
{
    return replica()->redo.sequence % 2 * SLOT_BYTES;
}

static void restart_without_maintenance(void)
{
    target_start();
    os_timer_stop(&target.replicas->maintenance);
}

static void needs_no_state_file(void)
{
    CHECK(RUN("cp", replica_file("state.json"), "state.before"));
    for (uint32_t i = 0; i < 3; i++)
        CHECK(apply(send_small()) == PPN_OK);
    CHECK(RUN("cmp", replica_file("state.json"), "state.before"));

    /* The mark has the stamp, so neither a replay nor a scrub follows. */
    crash();
    restart_without_maintenance();
    CHECK(vm_replica_is_settled(replica()));
    MUST(vm_replica_offer_checksums, replica());
    CHECK(!replica()->suspect && !replica()->facts.replayed);
    replica_is_true();
}

static void is_retired_by_the_state_file(void)
{
    CHECK(apply(send_small()) == PPN_OK);
    guest_writes(0, MIB, false);
    CHECK(apply(send_increment(VM_REPLICA_APPLY_CHANGES)) == PPN_OK);
    crash();
    restart_without_maintenance();
    replica_is_true();

    /* An older release needs no log after a regular stop. */
    CHECK(apply(send_small()) == PPN_OK);
    target_stop();
    CHECK(unlink(replica_file("redo")) == 0);
    restart_without_maintenance();
    replica_is_true();
}

static void replays_an_open_record(void)
{
    CHECK(apply(send_small()) == PPN_OK);
    struct vm_replica_increment increment = send_small();
    begin_commit(&increment);
    crash();
    CHECK(truncate(replica_file("next.qcow2"), 0) == 0);
    write_random(replica_file("next.sums"), 0, VM_CHECKSUMS_ENTRY);

    restart_without_maintenance();
    CHECK(!vm_replica_is_settled(replica()));
    replica_is_true();
}

static bool has_record(struct ppn_request_id point)
{
    struct vm_redo *redo = NULL;
    CHECK(!vm_redo_read(replica_file(""), &target.record.id, &redo, &rig.failure));
    bool found = redo && ppn_request_id_equal(&redo->facts.origin.point, &point);
    free(redo);
    return found;
}

static void crash_before_commit(const struct vm_replica_increment *increment)
{
    begin(increment);
    while (!replica()->redo.is_journal)
        os_loop_turn(rig.loop);

    /* The loop does not run, so the commit cannot begin. */
    uint32_t waits = 0;
    while (!has_record(increment->origin.point))
        CHECK(usleep(1000) == 0 && ++waits < RIG_NAPS_MAX);
    crash();
}

static void ignores_a_torn_record(void)
{
    CHECK(apply(send_small()) == PPN_OK);
    uint64_t slot = SLOT_BYTES - newest_slot();
    struct vm_replica_increment increment = send_small();
    crash_before_commit(&increment);
    flip(replica_file("redo"), slot + ((uint64_t)2 * PAGE));

    restart_without_maintenance();
    MUST(vm_replica_check, replica());
    CHECK(at_point(&increment.from) && replica_equals("before.raw"));
    CHECK(RUN("cp", "increment.qcow2", replica_file("in.qcow2")) && apply(increment) == PPN_OK);
    replica_is_true();
}

/* A rollback to an older release follows a regular stop, which may interrupt a commit. */
static void stores_an_open_record_at_a_stop(void)
{
    struct vm_replica_increment increment = send_small();
    begin_commit(&increment);
    CHECK(RUN("touch", replica_file("disk.qcow2")));
    target_stop();
    CHECK(unlink(replica_file("redo")) == 0);

    restart_without_maintenance();
    replica_is_true();
}

static void never_prefers_a_record_that_was_unreadable(void)
{
    target_stop();
    restart_without_maintenance();
    replica()->redo.sequence = 1;
    struct vm_replica_increment increment = send_small();
    crash_before_commit(&increment);

    CHECK(rename(replica_file("redo"), "redo") == 0);
    restart_without_maintenance();
    CHECK(rename("redo", replica_file("redo")) == 0);

    increment.origin.point.bytes[0] ^= 1;
    target.origin = increment.origin;
    CHECK(RUN("cp", "increment.qcow2", replica_file("in.qcow2")) && apply(increment) == PPN_OK);
    crash();
    restart_without_maintenance();
    replica_is_true();
}

/* A move takes the disk of an up-to-date replica, whose last mark a power cut can still lose. */
static void never_replays_into_a_vm(void)
{
    char folder[VM_PATH_MAX + 1], disk[OS_PATH_MAX];
    struct vm_replica_increment increment = send_small();
    crash_before_commit(&increment);
    CHECK(RUN("cp", replica_file("disk.qcow2"), "vm.qcow2"));

    target_start();
    vm_host_directory(target.host, &target.record.id, folder);
    CHECK(!os_path_join(disk, sizeof(disk), folder, "disk.qcow2"));
    CHECK(mkdir(folder, 0700) == 0 && link(replica_file("disk.qcow2"), disk) == 0);
    UNTIL(!vm_replicas_at(target.replicas, 0));
    CHECK(RUN("cmp", disk, "vm.qcow2") && RUN("rm", "-r", folder));

    start_over();
    os_timer_stop(&target.replicas->maintenance);
}

static void repairs_the_table(void)
{
    CHECK(RUN("cp", replica_file("sums"), "sums.before"));
    CHECK(apply(send_small()) == PPN_OK);
    crash();
    CHECK(RUN("cp", "sums.before", replica_file("sums")));

    restart_without_maintenance();
    replica_is_true();
}

/* A replay of the previous record would mix two states, and the checksums would not show it. */
static void never_replays_over_later_data(void)
{
    for (uint32_t i = 0; i < 2; i++) {
        guest_writes(0, PAGE, false);
        guest_writes((uint64_t)(i + 1) * MIB, PAGE, false);
        CHECK(apply(send_increment(VM_REPLICA_APPLY_CHANGES)) == PPN_OK);
    }
    uint64_t slot = newest_slot();
    crash();
    flip(replica_file("redo"), slot + ((uint64_t)2 * PAGE));

    restart_without_maintenance();
    CHECK(STEP(vm_replica_check, replica()) == PPN_ERROR_CORRUPT && replica_equals("truth.raw"));
    CHECK(apply(send_increment(VM_REPLICA_APPLY_RESYNC)) == PPN_OK);
    replica_is_true();
}

static void works_without_the_log(void)
{
    CHECK(unlink(replica_file("redo")) == 0 && mkdir(replica_file("redo"), 0700) == 0);
    CHECK(apply(send_small()) == PPN_OK);
    crash();

    restart_without_maintenance();
    replica_is_true();
}

void test_redo(void)
{
    start_over();
    os_timer_stop(&target.replicas->maintenance);
    needs_no_state_file();
    is_retired_by_the_state_file();
    replays_an_open_record();
    ignores_a_torn_record();
    stores_an_open_record_at_a_stop();
    never_prefers_a_record_that_was_unreadable();
    never_replays_into_a_vm();
    repairs_the_table();
    never_replays_over_later_data();
    works_without_the_log();
}

/* ---- power cuts: ./holder is an ext4 file system in holder.img ---- */

#define EXT4_SHUTDOWN _IOR('X', 125, uint32_t)
enum { EXT4_NO_LOG_FLUSH = 2 };

void cut_power(void)
{
    uint32_t flags = EXT4_NO_LOG_FLUSH;
    int fd = open("holder", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    CHECK(ioctl(fd, EXT4_SHUTDOWN, &flags) == 0 && close(fd) == 0);

    crash();
    UNTIL(RUN("umount", "--quiet", "holder"));
    CHECK(RUN("mount", "-o", "loop", "holder.img", "holder"));
    restart_without_maintenance();
}

/* Returns whether the increment had been acknowledged before the cut. */
static bool survives_a_cut_after(uint32_t turns, uint32_t *replays)
{
    CHECK(apply(send_small()) == PPN_OK);
    struct vm_replica_increment increment = send_small();
    begin(&increment);
    for (; turns > 0 && !rig.ended; turns--)
        os_loop_turn(rig.loop);
    bool acknowledged = rig.ended;
    CHECK(!acknowledged || !rig.failure.code);

    cut_power();
    *replays += !vm_replica_is_settled(replica());
    if (!acknowledged && at_point(&increment.from)) {
        MUST(vm_replica_check, replica());
        CHECK(replica_equals("before.raw"));
        CHECK(RUN("cp", "increment.qcow2", replica_file("in.qcow2")) && apply(increment) == PPN_OK);
    }
    replica_is_true();
    return acknowledged;
}

void test_power_cuts(void)
{
    uint32_t turns = 0, replays = 0;
    start_over();
    CHECK(RUN("sync", "-f", "holder"));

    /* The number of turns varies with the load, so the loop below may miss the commit. */
    struct vm_replica_increment increment = send_small();
    begin_commit(&increment);
    cut_power();
    CHECK(!vm_replica_is_settled(replica()));
    replica_is_true();

    while (!survives_a_cut_after(turns, &replays))
        turns++;
    printf("%u of %u power cuts needed a replay\n", replays, turns + 1);
}
