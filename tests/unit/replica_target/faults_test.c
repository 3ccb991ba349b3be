// SPDX-License-Identifier: ISC
/* Promotion, and kills and full disks in it and in increments. */

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/os/os_child.h"
#include "lib/os/os_file.h"
#include "target_rig.h"
#include "vm/disk/vm_snapshots.h"
#include "vm/host/state/vm_file.h"
#include "vm/qemu/vm_uefi.h"
#include "vm/replica/vm_replica.h"
#include "vm/replica/vm_replica_log.h"
#include "vm/replica/vm_replica_private.h"

static const struct vm_promotion promotion = {.isolation = PPN_ISOLATION_TCG};

static struct vm_arrival *arrival(void)
{
    return vm_arrival_find(target.host, &target.record.id);
}

static const char *vm_file(const char *name)
{
    static char path[VM_PATH_MAX];
    char uuid[PPN_UUID_TEXT];
    ppn_request_id_text(&target.record.id, uuid);
    (void)snprintf(path, sizeof(path), "holder/state/vms/%s/%s", uuid, name);
    return path;
}

static void accept_and_compare(void)
{
    struct ppn_vm_ownership ownership = {.epoch = 3};
    struct vm_record record;
    CHECK(arrival() && vm_arrival_is_complete(arrival()));
    MUST(vm_arrival_accept, arrival(), &ownership);
    CHECK(!vm_file_read(vm_file(""), VM_FILE_NAME, &record, &rig.failure));
    CHECK(memcmp(&record.status.address, &target.record.status.address,
                 sizeof(struct vm_address)) == 0);
    CHECK(memcmp(record.login_secret, target.record.login_secret, sizeof(record.login_secret)) ==
          0);
    CHECK(record.config.publication_count == 1 && record.config.publications[0].port == 8080);
    CHECK(RUN("cmp", vm_file("seed.img"), "source/seed.img"));
    CHECK(RUN("qemu-img", "compare", "-q", "-F", "raw", vm_file("disk.qcow2"), "truth.raw"));
}

void test_promotion(void)
{
    struct stat before, after;
    start_over();
    write_random("source/" VM_SNAPSHOTS_FILE, 0, 100);
    write_random("source/" VM_UEFI_VARS, 0, VM_UEFI_VARS_BYTES);
    CHECK(apply(send_increment(VM_REPLICA_APPLY_RESYNC)) == PPN_OK);
    CHECK(stat(replica_file("disk.qcow2"), &before) == 0);

    /* A promoted replica takes nothing, and is complete again without its arrival. */
    MUST(vm_replica_promote, replica(), &promotion);
    CHECK(status().promoted && vm_replica_confirm(replica(), &target.origin) == PPN_ERROR_CONFLICT);
    struct vm_replica_origin origin = target.origin;
    CHECK(apply(send_increment(VM_REPLICA_APPLY_CHANGES)) == PPN_ERROR_CONFLICT);
    target.origin = origin;
    vm_arrival_discard(arrival());
    replica_is_true();
    CHECK(!status().promoted);

    /* An arrival that has waited is checked again. */
    MUST(vm_replica_promote, replica(), &promotion);
    target_restart();
    flip("base.raw", 0);
    CHECK(arrival() && STEP(vm_replica_promote, replica(), &promotion) == PPN_ERROR_CORRUPT);
    CHECK(!arrival());
    flip("base.raw", 0);

    /* Maintenance removes a replica that has become the VM, so it must wait for the restart. */
    os_timer_stop(&target.replicas->maintenance);
    MUST(vm_replica_promote, replica(), &promotion);
    MUST(vm_replica_promote, replica(), &promotion);
    accept_and_compare();
    MUST(vm_replica_promote, replica(), &promotion);
    CHECK(!arrival() && stat(vm_file("disk.qcow2"), &after) == 0 && after.st_ino == before.st_ino);
    CHECK(after.st_mtim.tv_nsec == before.st_mtim.tv_nsec);
    CHECK(RUN("cmp", vm_file(VM_UEFI_VARS), "source/" VM_UEFI_VARS));
    CHECK(!os_file_exists(vm_file(VM_SNAPSHOTS_FILE)));

    target_restart();
    UNTIL(!vm_replicas_at(target.replicas, 0));
    CHECK(RUN("qemu-img", "compare", "-q", "-F", "raw", vm_file("disk.qcow2"), "truth.raw"));
    CHECK(unlink("source/" VM_SNAPSHOTS_FILE) == 0 && unlink("source/" VM_UEFI_VARS) == 0);
}

/* ---- kills ---- */

static bool has_journal(void)
{
    char text[4 * KIB];
    CHECK(!os_file_read_text(replica_file("state.json"), text, sizeof(text)));
    return !strstr(text, "\"journal\": \"none\"");
}

int work_until_killed(const char *work, uint32_t turns)
{
    struct vm_replica_increment increment = {0};
    bool replays = strcmp(work, "replay") == 0;
    FILE *file = replays ? NULL : fopen("increment", "re");
    CHECK(replays ||
          (file && fread(&increment, sizeof(increment), 1, file) == 1 && fclose(file) == 0));
    target_start();
    if (increment.has_disk)
        CHECK(rename("in.qcow2", replica_file("in.qcow2")) == 0 &&
              rename("in.pack", replica_file("in.pack")) == 0);
    if (replays)
        vm_replica_log_replay(replica(), rig_done, NULL);
    else if (strcmp(work, "promote") == 0)
        vm_replica_promote(replica(), &promotion, rig_done, NULL);
    else
        vm_replica_apply(replica(), &increment, rig_done, NULL);
    while (strcmp(work, "finish") == 0 && !rig.ended && !has_journal())
        os_loop_turn(rig.loop);
    for (; !rig.ended; turns--) {
        /* What the last turn has begun is killed at some point of its work. */
        if (turns == 0 && usleep((useconds_t)getpid() * 7919 % 8 * 3000) == 0)
            (void)raise(SIGKILL);
        os_loop_turn(rig.loop);
    }
    CHECK(!rig.failure.code);
    target_close();
    return 0;
}

/* False: the work ended first. */
static bool kill_in(const char *program, const char *work, uint32_t turns,
                    const struct vm_replica_increment *increment)
{
    char count[16], folder[VM_PATH_MAX];
    struct os_child_result result;
    (void)snprintf(count, sizeof(count), "%u", turns);
    CHECK(getcwd(folder, sizeof(folder)));
    CHECK(!os_file_replace("increment", ppn_slice(increment, sizeof(*increment)), 0600, NULL));
    if (increment->has_disk) /* they arrive after the start, which would delete them */
        CHECK(RUN("mv", replica_file("in.qcow2"), replica_file("in.pack"), "."));
    target_stop();
    const char *const argv[] = {program, folder, work, count, NULL};
    struct os_child_config config = {
        .argv = argv, .output = OS_CHILD_INHERIT, .timeout = ppn_seconds(200)};
    CHECK(!os_child_run_sync(&config, &result, &rig.failure));
    bool killed = result.signal == SIGKILL && !result.error;
    CHECK(killed || os_child_ok(&result));
    os_child_result_free(&result);
    target_start();
    return killed;
}

enum outcome { OLD_STATE, NEW_STATE, NOT_KILLED };

static enum outcome survives_a_kill(const char *program, const char *work, uint32_t turns,
                                    enum vm_replica_apply_kind kind)
{
    struct vm_replica_status before = status();
    CHECK(RUN("cp", "truth.raw", "before.raw"));
    guest_resizes(file_size("truth.raw") + BLOCK);
    guest_writes(ppn_random_below(&target.random, DISK_BYTES / 2), (size_t)3 * MIB, false);
    struct vm_replica_increment increment = send_increment(kind);
    increment.has_pack = true;
    send_pack();
    enum outcome outcome = kill_in(program, work, turns, &increment) ? NEW_STATE : NOT_KILLED;
    CHECK(!os_file_exists(replica_file("in.qcow2")) && !os_file_exists(replica_file("in.pack")));
    if (outcome == NEW_STATE && at_point(&before.origin.point)) {
        outcome = OLD_STATE;
        MUST(vm_replica_check, replica());
        CHECK(replica_equals("before.raw"));
        CHECK(status().origin.data_unix_ms == before.origin.data_unix_ms);
        CHECK(status().record->config.demand.disk_bytes == before.disk_bytes);
        CHECK(RUN("cp", "increment.qcow2", replica_file("in.qcow2")));
        send_pack();
        CHECK(apply(increment) == PPN_OK);
    }
    replica_is_true();
    CHECK(status().record->config.demand.disk_bytes == file_size("truth.raw"));
    return outcome;
}

static void survives_kills_in(const char *program, enum vm_replica_apply_kind kind)
{
    uint32_t old = 0, finished = 0;
    enum outcome outcome = OLD_STATE;
    start_over();
    for (uint32_t turns = 0; survives_a_kill(program, "apply", turns, kind) == OLD_STATE; old++)
        turns += rig_stride(4);
    for (uint32_t turns = 0;
         (outcome = survives_a_kill(program, "finish", turns, kind)) == NEW_STATE; finished++)
        turns += rig_stride(4);
    printf("kills left the old state %u times, and the new one %u times\n", old, finished);
    CHECK(old > 0 && finished > 0 && outcome == NOT_KILLED);
}

void test_kills(const char *program, bool all_kinds)
{
    survives_kills_in(program, VM_REPLICA_APPLY_CHANGES);
    if (!all_kinds)
        return;
    survives_kills_in(program, VM_REPLICA_APPLY_FULL);
    bool killed = true;
    for (uint32_t turns = 1; killed; turns += rig_stride(4)) {
        start_over();
        killed = kill_in(program, "promote", turns, &(struct vm_replica_increment){0});
        MUST(vm_replica_promote, replica(), &promotion);
        accept_and_compare();
    }
}

/* ---- a full disk: ./target is a small file system ---- */

void fill_disk(void)
{
    static const uint8_t page[4 * KIB];
    int fd = open("holder/filler", O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    for (uint32_t pages = 0; write(fd, page, sizeof(page)) > 0; pages++)
        CHECK(pages < (size_t)64 * MIB / sizeof(page));
    close(fd);
}

/* False: the increment was applied before that turn. */
static bool survives_a_full_disk_after(uint32_t turns, size_t size, uint32_t *journals)
{
    start_over();
    struct ppn_request_id point = target.origin.point;
    CHECK(RUN("cp", "truth.raw", "before.raw"));
    guest_writes((uint64_t)4 * MIB, size, false);
    struct vm_replica_increment increment = send_increment(VM_REPLICA_APPLY_CHANGES);
    rig.ended = false;
    vm_replica_apply(replica(), &increment, rig_done, NULL);
    for (; turns > 0 && !rig.ended; turns--)
        os_loop_turn(rig.loop);
    if (rig.ended)
        return false;
    fill_disk();
    enum ppn_error error = rig_outcome();
    CHECK(error == PPN_OK || error == PPN_ERROR_NO_SPACE);
    bool old = at_point(&point);
    CHECK(old || !error || strstr(status().problem, "cannot be applied yet"));
    *journals += !old && error;
    target_restart();
    if (old) {
        MUST(vm_replica_check, replica());
        CHECK(error && at_point(&point) && replica_equals("before.raw"));
    }
    CHECK(unlink("holder/filler") == 0);
    if (!old) {
        UNTIL(!os_file_exists(replica_file("next.qcow2")));
        replica_is_true();
    }
    return true;
}

static void survives_full_disks(size_t size)
{
    uint32_t journals = 0;
    for (uint32_t turns = 0; survives_a_full_disk_after(turns, size, &journals);)
        turns++;
    CHECK(journals > 0);
}

void test_full_disk(void)
{
    survives_full_disks((size_t)2 * MIB);
    survives_full_disks(BLOCK); /* through the redo log */

    start_over();
    fill_disk();
    CHECK(STEP(vm_replica_promote, replica(), &promotion) == PPN_ERROR_NO_SPACE);
    CHECK(!arrival() && unlink("holder/filler") == 0);
    MUST(vm_replica_promote, replica(), &promotion);
    accept_and_compare();
}
