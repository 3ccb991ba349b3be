// SPDX-License-Identifier: ISC

/* vm_track DIRECTORY [commands|moves|faults|resync|drains|large|full]: increments with real QEMU (track_rig.h). The
 * words choose long tests; the last needs a DIRECTORY on a small disk of its own. */

#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/json.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_space.h"
#include "track_rig.h"
#include "vm/core/vm_start.h"
#include "vm/disk/vm_pack.h"
#include "vm/host/instance/vm_instance.h"
#include "vm/host/operations/vm_growth.h"
#include "vm/host/operations/vm_snapshot.h"
#include "vm/job/vm_img_bitmaps.h"
#include "vm/json/vm_json.h"

static struct consumer copy = {.name = "copy"};
static struct consumer backup = {
    .name = "backup.1", .block_bytes = MIB, .flat = true, .freeze = true};
static struct consumer old = {.name = "old", .block_bytes = VM_INCREMENT_BLOCK_MIN};
static struct vm_growth *growth;

static struct vm_instance *instance(void)
{
    return vm_instance_find(here->host, &rig.spec.id);
}

static struct timespec changed_at(const char *file)
{
    struct stat about;
    CHECK(stat(node_file(here, "vms", file), &about) == 0);
    return about.st_ctim;
}

static bool untouched(const char *file, struct timespec then)
{
    struct timespec now = changed_at(file);
    return now.tv_sec == then.tv_sec && now.tv_nsec == then.tv_nsec;
}

static void stop_guest(int signal)
{
    CHECK(!vm_host_stop(here->host, &rig.spec.id, ppn_seconds(200)));
    CHECK(node_signal(here, "vms", signal)); /* a boot sector has no power button */
    UNTIL(node_state(here) == PPN_VM_STOPPED);
}

static void start_guest(void)
{
    CHECK(!vm_host_start(here->host, &rig.spec.id));
    UNTIL(node_state(here) == PPN_VM_RUNNING);
}

static void restart_daemon(void)
{
    sink_cancel(&copy);
    vm_growth_close(growth);
    node_stop(here);
    node_start(here);
    growth = vm_growth_open(here->host);
    UNTIL(instance()->find_tries == 0);
}

static void on_snapshot(void *context, const struct vm_snapshot *made,
                        const struct ppn_failure *failure)
{
    (void)made;
    rig_done(context, failure);
}

static void snapshot(enum vm_snapshot_verb verb, const char *name)
{
    static uint8_t count;
    struct vm_hold *hold = NULL;
    struct vm_snapshot_op *op = NULL;
    struct vm_snapshot_request request = {
        .verb = verb, .id.bytes = {7, ++count}, .name = name, .done = on_snapshot};
    CHECK(!vm_host_snapshot_check(here->host, &rig.spec.id, verb, name, &rig.failure));
    CHECK(!vm_hold_take(here->host, &rig.spec.id, "a test", NULL, NULL, &hold, &rig.failure));
    rig.ended = false;
    CHECK(!vm_snapshot_begin(hold, &request, &op, &rig.failure) && rig_outcome() == PPN_OK);
    vm_hold_release(hold);
    if (verb == VM_SNAPSHOT_REVERT) /* the guest's numbers go back */
        CHECK(truncate(node_file(here, "vms", "console.log"), 0) == 0);
}

static uint64_t grow(uint64_t more_bytes)
{
    struct vm_record record = instance()->vm.record;
    record.config.demand.disk_bytes = (record.config.demand.disk_bytes + more_bytes) / MIB * MIB;
    record.config.revision++;
    CHECK(!vm_host_change(here->host, &rig.spec.id, &record.config, &record.ownership));
    UNTIL(vm_growth_outcome(growth, &rig.spec.id, &rig.failure) != PPN_ERROR_BUSY);
    CHECK(vm_growth_outcome(growth, &rig.spec.id, &rig.failure) == PPN_OK);
    return record.config.demand.disk_bytes;
}

/* Begins a round, and returns once it has made its file, or has begun if the VM is off. */
static void ask_and_return(void)
{
    sink_ask(&copy, VM_INCREMENT_CHANGES);
    while (!(node_state(here) == PPN_VM_STOPPED ? vm_process_alive(instance()->directory)
                                                : has_increments())) {
        CHECK(copy.round);
        os_loop_turn(rig.loop);
    }
}

/* ---- rounds ---- */

static void check_pack(const char *path)
{
    char folder[sizeof(rig.base) + 8], file[sizeof(folder) + 16], *record = NULL;
    (void)snprintf(folder, sizeof(folder), "%s.pack", rig.base);
    (void)snprintf(file, sizeof(file), "%s/" VM_PACK_FILE, folder);
    CHECK(RUN("mkdir", folder) && RUN("cp", path, file));
    CHECK(!vm_pack_unpack(folder, &record, &rig.failure) && strstr(record, "counter"));
    (void)snprintf(file, sizeof(file), "%s/seed.img", folder);
    CHECK(RUN("cmp", file, node_file(here, "vms", "seed.img")));
    (void)snprintf(file, sizeof(file), "%s/console.log", folder);
    CHECK(!os_file_exists(file));
    free(record);
}

static void begins_with_all(void)
{
    guest_writes(20);
    CHECK(sink_take(&copy, VM_INCREMENT_CHANGES) == VM_INCREMENT_UNKNOWN_POINT &&
          !has_increments());
    sink_ask(&backup, VM_INCREMENT_FLAT);
    sink_ask(&copy, VM_INCREMENT_OVERLAY);
    CHECK(sink_wait(&copy) == VM_INCREMENT_TAKEN && sink_wait(&backup) == VM_INCREMENT_TAKEN);
    CHECK(!backup.increment.frozen);
    check_pack(copy.increment.pack_path);
    sink_apply(&copy);
    sink_apply(&backup);
    CHECK(!has_increments());
    puts("the first increments of two sinks");
}

static void takes_one_instant(void)
{
    guest_counts(here);
    guest_writes(30);
    uint32_t before = guest_count(here, "vms").last;
    struct ppn_instant asked = os_clock_boottime();
    CHECK(sink_take(&copy, VM_INCREMENT_CHANGES) == VM_INCREMENT_TAKEN &&
          sink_count(&copy) >= before);
    CHECK(!ppn_before(copy.increment.taken, asked) && copy.zero_bytes > 0);
    CHECK(sink_follows(&copy) && sink_follows(&backup));
    puts("data, zeros and discards arrive, as of one instant");
}

static void gets_a_new_point_without_changes(void)
{
    struct ppn_request_id old_point = copy.point;

    copy.new_point = true;
    CHECK(sink_take(&copy, VM_INCREMENT_CHANGES) == VM_INCREMENT_TAKEN);
    copy.new_point = false;
    CHECK(copy.data_bytes == 0 && !ppn_request_id_equal(&copy.point, &old_point));
    CHECK(sink_take(&copy, VM_INCREMENT_CHANGES) == VM_INCREMENT_UNCHANGED);
}

static void costs_what_changed(void)
{
    guest_pauses(true);
    CHECK(!sink_catch_up(&copy) && !sink_catch_up(&copy));
    struct timespec disk = changed_at("disk.qcow2"), folder = changed_at("");
    struct ppn_instant before = copy.increment.taken;
    CHECK(sink_take(&copy, VM_INCREMENT_CHANGES) == VM_INCREMENT_UNCHANGED);
    CHECK(ppn_request_id_equal(&copy.increment.point, &copy.point));
    CHECK(ppn_before(before, copy.increment.taken));
    CHECK(untouched("disk.qcow2", disk) && untouched("", folder));
    gets_a_new_point_without_changes();
    for (uint64_t i = 0; i < 32; i++)
        guest_io("write -q -P 7 %" PRIu64 " 4k",
                 copy.increment.disk_bytes / 32 * i / MIB * MIB + 64 * KIB);
    CHECK(sink_take(&copy, VM_INCREMENT_CHANGES) == VM_INCREMENT_TAKEN &&
          !copy.increment.pack_path[0]);
    CHECK(copy.data_bytes == 32 * (4 * KIB));
    guest_pauses(false);
    puts("a write of 4 KiB costs 4 KiB");
}

/* Data that zstd cannot shrink. */
static void guest_writes_noise(const char *range)
{
    char noise[VM_PATH_MAX + 1];
    (void)snprintf(noise, sizeof(noise), "of=%s", node_file(here, "vms", "noise"));
    CHECK(RUN("dd", "if=/dev/urandom", noise, "bs=1M", "count=2", "status=none"));
    CHECK(chmod(noise + 3, 0644) == 0);
    guest_io("write -q -s noise %s", range);
    CHECK(unlink(noise + 3) == 0);
}

/* QEMU can hang when it pauses a backup job that has a speed limit. */
static bool has_job_without_limit(void)
{
    json_t *jobs = qmp("query-block-jobs", NULL);
    const json_t *speed = json_object_get(json_array_get(jobs, 0), "speed");
    bool has = json_is_integer(speed) && json_integer_value(speed) == 0;
    json_decref(jobs);
    return has;
}

static void keeps_its_point_while_it_is_read(void)
{
    guest_writes_noise("1002M 8M");
    guest_io("write -q -P 1 1012M 4M");
    sink_ask_for_ever(&copy, "write -q -P 1 1016M 4k");
    CHECK(has_job_without_limit());
    guest_io("write -q -P 2 1012M 1M");
    backup.stalls = true;
    sink_ask(&backup, VM_INCREMENT_CHANGES);
    UNTIL(backup.exported);
    sink_cut(&copy);
    guest_io("discard -q 1012M 5M");
    guest_counts(here);
    sink_cut(&copy);
    sink_read(&copy);
    CHECK(sink_wait(&copy) == VM_INCREMENT_TAKEN && copy.received.data_bytes < 11 * MIB);
    sink_apply(&copy);
    CHECK(sink_has(&copy, 1, "1012M 4100k"));
    guest_io("write -q -P 3 1012M 5M");
    CHECK(sink_follows(&copy) && backup.exported);
    sink_read(&backup);
    CHECK(sink_wait(&backup) == VM_INCREMENT_TAKEN);
    sink_apply(&backup);
    CHECK(sink_has(&backup, 2, "1012M 1M") && sink_has(&backup, 1, "1013M 3M"));
    CHECK(sink_follows(&backup) && !has_increments());
    puts("two streams keep their points while the guest writes, and go on after a cut");
}

static uint64_t scratch_bytes(void)
{
    struct stat file;
    CHECK(stat(node_file(here, "vms", "increment-copy.qcow2"), &file) == 0);
    return (uint64_t)file.st_size;
}

/* Whether the export that ppn-stream reads has ones in this range. */
static bool round_can_read(const char *range)
{
    char uri[VM_PATH_MAX + 128], point[PPN_UUID_TEXT], command[64];
    ppn_request_id_text(&copy.increment.point, point);
    (void)snprintf(uri, sizeof(uri), "nbd+unix:///%s?socket=export.sock", point);
    (void)snprintf(command, sizeof(command), "read -q -P 1 %s", range);
    return RUN("env", "-C", node_file(here, "vms", ""), "qemu-io", "-rfraw", "-c", command, uri);
}

static void preserves_only_what_it_sends(void)
{
    guest_io("write -q -P 1 1012M 8M");
    guest_pauses(true);
    CHECK(!sink_catch_up(&copy));
    guest_writes_noise("1002M 4M");
    sink_ask_for_ever(&copy, "write -q -P 1 1036292k 4k"); /* 1012M + 4k */
    sink_cut(&copy);

    uint64_t before = scratch_bytes();
    guest_io("write -q -P 2 1013M 7M");
    CHECK(scratch_bytes() == before && !round_can_read("1013M 4k"));
    guest_io("write -q -P 2 1012M 1M");
    CHECK(scratch_bytes() < before + (512 * KIB) && round_can_read("1012M 64k"));

    sink_read(&copy);
    CHECK(sink_wait(&copy) == VM_INCREMENT_TAKEN);
    sink_apply(&copy);
    guest_pauses(false);
    CHECK(sink_has(&copy, 1, "1012M 8M") && sink_follows(&copy));
    puts("a round preserves only the blocks that it sends, and cannot read the others");
}

static bool has_no_export(void)
{
    json_t *exports = qmp("query-block-exports", NULL);
    bool none = json_array_size(exports) == 0;
    json_decref(exports);
    return none;
}

static bool job_has_concluded(void)
{
    json_t *jobs = qmp("query-jobs", NULL);
    bool concluded = ppn_json_item(jobs, "status", "concluded") != NULL;
    json_decref(jobs);
    return concluded;
}

/* These are the commands with which 0.6.0 cleans up. */
static void leaves_what_the_previous_release_removes(void)
{
    sink_ask_for_ever(&copy, "write -q -P 3 1012M 8M");
    json_decref(
        qmp("block-export-del", json_pack("{s:s, s:s}", "id", "increment", "mode", "hard")));
    UNTIL(has_no_export());
    json_decref(qmp("job-cancel", json_pack("{s:s}", "id", "increment")));
    UNTIL(job_has_concluded());
    json_decref(qmp("job-dismiss", json_pack("{s:s}", "id", "increment")));
    json_decref(qmp("blockdev-del", json_pack("{s:s}", "node-name", "increment")));
    json_decref(qmp("blockdev-del", json_pack("{s:s}", "node-name", "marks")));
    CHECK(bitmap_count() > 0);

    restart_daemon();
    CHECK(sink_follows(&copy));
    puts("a round leaves only what the previous release removes");
}

/* QEMU 7.2 takes a preserved block from the live disk if the request continues into one that is not. */
static void keeps_a_partly_overwritten_range(const char *overwrite)
{
    guest_io("write -q -P 1 1012M 1M");
    sink_ask_for_ever(&copy, "write -q -P 1 1016M 4k");
    guest_io("%s", overwrite);

    sink_read(&copy);
    CHECK(sink_wait(&copy) == VM_INCREMENT_TAKEN);
    sink_apply(&copy);
    CHECK(sink_has(&copy, 1, "1012M 1M") && sink_follows(&copy));
    printf("a round keeps its point after: %s\n", overwrite);
}

/* The later round's filter then lies between the first one's scratch file and the disk. */
static void begins_beside_a_later_round(void)
{
    struct consumer first = {.name = "first", .stalls = true};
    sink_ask(&first, VM_INCREMENT_OVERLAY);
    UNTIL(first.exported);
    guest_io("write -q -P 4 1012M 4k");
    backup.stalls = true;
    sink_ask(&backup, VM_INCREMENT_CHANGES);
    UNTIL(backup.exported);
    sink_read(&first);
    CHECK(sink_wait(&first) == VM_INCREMENT_TAKEN);
    sink_apply(&first);
    CHECK(sink_has(&first, 3, "1012M 5M"));
    sink_read(&backup);
    CHECK(sink_wait(&backup) == VM_INCREMENT_TAKEN);
    sink_apply(&backup);
    CHECK(sink_follows(&first));
    vm_increment_forget(here->host, &rig.spec.id, first.name);
    (void)sink_follows(&copy);
    puts("a first increment is whole although another round began meanwhile");
}

/* The beginning and the end of a backup drain the disk, while the replica's sender connects again
 * and again. Nobody reads that stream, so a QEMU that waits for its sender never answers. */
static void connects_beside_backups(uint32_t backups)
{
    int ends[2];
    CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) == 0);
    sink_ask_for_ever(&copy, "write -q -P 1 1016M 4k");
    for (uint32_t i = 0; i < backups; i++) {
        backup.stalls = true;
        sink_ask(&backup, VM_INCREMENT_FLAT);
        while (!backup.exported) {
            CHECK(backup.round);
            guest_io("aio_write -q -P 2 1002M 8M");
            CHECK(!vm_increment_send(here->host, &rig.spec.id, copy.name, ends[0], &rig.failure));
            rig_nap();
            json_decref(qmp("query-status", NULL));
        }
        sink_cancel(&backup);
    }
    sink_read(&copy);
    CHECK(close(ends[0]) == 0 && close(ends[1]) == 0 && sink_wait(&copy) == VM_INCREMENT_TAKEN);
    sink_apply(&copy);
    CHECK(sink_follows(&copy));
    puts("a sender connects while backups begin and end");
}

static void arrives_in_slices(bool flat)
{
    struct consumer late = {
        .name = "late", .flat = flat, .block_bytes = flat ? MIB : 0, .halves = true};
    uint32_t before = guest_count(here, "vms").last;
    guest_io("write -q -P 6 1025M 200M");
    CHECK(sink_take(&late, flat ? VM_INCREMENT_FLAT : VM_INCREMENT_OVERLAY) == VM_INCREMENT_TAKEN);
    uint64_t sent = late.data_bytes, total = late.received.total_bytes;
    CHECK(late.filled_bytes > 1025 * MIB && sent <= total / 2 + MIB);
    for (uint32_t slices = 1; late.filled_bytes > 0; slices++, sent += late.data_bytes) {
        guest_writes(5);
        guest_io("discard -q %" PRIu64 " 2M", late.filled_bytes - MIB);
        guest_io("flush");
        if (slices == 2) {
            stop_guest(SIGKILL);
            start_guest();
        }
        CHECK(sink_catch_up(&late) == (slices == 2) && slices < 4);
    }
    /* The guest counts on by the clock, so a slow machine has more changes to send. */
    uint64_t counted = (sink_count(&late) - before) * (flat ? 128 * KIB : 64 * KIB);
    printf("%" PRIu64 " MiB were sent for %" PRIu64 " MiB, and %" PRIu64 " MiB of new numbers\n",
           sent / MIB, total / MIB, counted / MIB);
    CHECK(sent < total + counted + 40 * MIB);
    CHECK(sink_follows(&late));
    guest_io("discard -q 1025M 200M");
    vm_increment_forget(here->host, &rig.spec.id, late.name);
    (void)sink_follows(&copy);
    puts("a first increment arrives in slices, also across a power cut");
}

static void uses_a_stored_coarse_bitmap(void)
{
    CHECK(sink_take(&old, VM_INCREMENT_OVERLAY) == VM_INCREMENT_TAKEN);
    guest_writes(20);
    old.block_bytes = 0;
    CHECK(sink_follows(&old));
    puts("a bitmap of 64 KiB, as 0.3.0 stored it, serves a stream of smaller blocks");
}

static void backs_up_beside_readers_that_hang(void)
{
    copy.stalls = old.stalls = backup.stalls = true;
    sink_ask(&copy, VM_INCREMENT_OVERLAY);
    sink_ask(&old, VM_INCREMENT_OVERLAY);
    UNTIL(copy.exported && old.exported);
    sink_ask(&backup, VM_INCREMENT_FLAT);
    UNTIL(backup.exported);
    sink_cancel(&copy);
    sink_cancel(&old);
    sink_cancel(&backup);
    UNTIL(!instance()->tracking);
    puts("a first backup begins while two readers of the whole disk hang");
}

static void loses_increments(void)
{
    for (int i = 0; i < 3; i++) {
        guest_writes(5);
        sink_ask(&copy, VM_INCREMENT_CHANGES);
        CHECK(sink_wait(&copy) == VM_INCREMENT_TAKEN);
    }
    guest_counts(here);
    CHECK(bitmap_count() == 2 + 2);
    guest_writes(5);
    ask_and_return();
    restart_daemon();
    CHECK(sink_follows(&copy) && !has_increments());
    puts("increments may be lost, and the daemon may restart");
}

static void takes_only_differences(void)
{
    guest_io("write -q -P 9 1017M 6M");
    CHECK(!sink_catch_up(&copy));
    stop_guest(SIGTERM);
    start_guest();
    guest_io("write -q -P 5 1018M 4k");
    guest_io("discard -q 1020M 1M");
    guest_io("flush");
    stop_guest(SIGKILL);
    start_guest();
    guest_writes(3);
    uint32_t had = sink_count(&copy), before = guest_count(here, "vms").last;
    CHECK(sink_catch_up(&copy) && sink_count(&copy) >= before && copy.zero_bytes >= MIB);
    CHECK(copy.data_bytes <= 2 * MIB + (sink_count(&copy) - had + 1) * (64 * KIB));
    CHECK(sink_follows(&copy) && !sink_follows(&backup));
    puts("after QEMU was killed only differences are taken");
}

static void follows_a_stopped_vm(void)
{
    guest_writes(10);
    stop_guest(SIGTERM);
    CHECK(sink_follows(&copy) && copy.increment.frozen && copy.increment.pack_path[0]);
    CHECK(sink_follows(&backup));
    struct timespec disk = changed_at("disk.qcow2"), folder = changed_at("");
    CHECK(sink_take(&copy, VM_INCREMENT_CHANGES) == VM_INCREMENT_UNCHANGED);
    CHECK(sink_take(&backup, VM_INCREMENT_CHANGES) == VM_INCREMENT_UNCHANGED);
    CHECK(untouched("disk.qcow2", disk) && untouched("", folder));
    gets_a_new_point_without_changes();
    CHECK(RUN("qemu-io", "-c", "write -q -P 3 1001M 1k", node_file(here, "vms", "disk.qcow2")));
    ask_and_return();
    start_guest();
    CHECK(sink_wait(&copy) == VM_INCREMENT_TAKEN && sink_follows(&copy));
    puts("a VM that is off gets its last increment, is then left alone, and starts at any time");
}

static void keeps_bitmaps_when_forced_off(void)
{
    sink_ask_for_ever(&copy, "write -q -P 5 1016M 4k");
    CHECK(!vm_host_quit(here->host, &rig.spec.id));
    sink_cancel(&copy);
    UNTIL(node_state(here) == PPN_VM_STOPPED);
    start_guest();
    CHECK(sink_follows(&copy));
    puts("QEMU stores its bitmaps when its guest is forced off, even during a round");
}

/* The signal to quit never arrives, because the daemon dies just before it is sent. */
static void is_killed_by_the_next_daemon(void)
{
    CHECK(unlink(node_file(here, "vms", "qmp.sock")) == 0);
    restart_daemon();
    CHECK(vm_host_is_dying(here->host, &rig.spec.id) || node_state(here) == PPN_VM_WAITING);
    CHECK(!vm_host_kill(here->host, &rig.spec.id));
    UNTIL(node_state(here) == PPN_VM_STOPPED);
    puts("the next daemon kills a QEMU that should have quit");
}

/* ---- commands ---- */

static void lets_a_snapshot_go_first(void)
{
    guest_writes(5);
    ask_and_return();
    snapshot(VM_SNAPSHOT_TAKE, "first");
    CHECK(sink_wait(&copy) == VM_INCREMENT_TAKEN);
    guest_writes(10);
    CHECK(sink_follows(&copy));
    stop_guest(SIGTERM);
    ask_and_return();
    snapshot(VM_SNAPSHOT_REVERT, "first");
    CHECK(sink_wait(&copy) == VM_INCREMENT_UNKNOWN_POINT && !sink_follows(&copy));
    start_guest();
    puts("snapshots and reverts go first");
}

static void grows(void)
{
    guest_writes(5);
    ask_and_return();
    uint64_t bytes = grow(GIB);
    CHECK(sink_wait(&copy) == VM_INCREMENT_TAKEN && copy.increment.disk_bytes == bytes);
    guest_io("write -q -P 4 %" PRIu64 " 1M", bytes - MIB);
    CHECK(sink_follows(&copy));
    stop_guest(SIGTERM);
    ask_and_return();
    bytes = grow(GIB);
    CHECK(sink_wait(&copy) == VM_INCREMENT_TAKEN && copy.increment.disk_bytes == bytes);
    CHECK(sink_follows(&copy));
    start_guest();
    stop_guest(SIGKILL);
    (void)grow(GIB);
    CHECK(!sink_follows(&copy));
    start_guest();
    stop_guest(SIGKILL);
    start_guest();
    bytes = grow(6 * GIB);
    CHECK(!sink_follows(&copy) && copy.increment.disk_bytes == bytes);
    puts("a disk grows, running or not, also with broken bitmaps");
}

static uint64_t bitmap_memory_bytes(uint64_t disk_bytes)
{
    json_t *nodes = qmp("query-named-block-nodes", NULL), *bitmap;
    uint64_t bytes = 0;
    size_t i;
    json_array_foreach(json_object_get(ppn_json_item(nodes, "node-name", "disk"), "dirty-bitmaps"),
                       i, bitmap) bytes +=
        disk_bytes / 8 / (uint64_t)json_integer_value(json_object_get(bitmap, "granularity"));
    json_decref(nodes);
    return bytes;
}

/* The kernel ends a QEMU that takes 256 MiB more than is reserved for it. */
static void tracks_a_large_disk(void)
{
    uint64_t bytes = grow(2048 * GIB);
    char last[32];
    (void)snprintf(last, sizeof(last), "%" PRIu64 " 4k", bytes - MIB);
    guest_io("write -q -P 5 1025M 4k");
    CHECK(sink_take(&copy, VM_INCREMENT_CHANGES) == VM_INCREMENT_TAKEN);
    guest_io("write -q -P 4 %s", last);
    CHECK(sink_take(&copy, VM_INCREMENT_CHANGES) == VM_INCREMENT_TAKEN);
    CHECK(sink_has(&copy, 5, "1025M 4k") && sink_has(&copy, 4, last));
    CHECK(bitmap_memory_bytes(bytes) <= 32 * MIB);
    puts("the bitmaps of a disk of 2 TiB fit into the VM's memory limit");
}

static void sends_a_large_trim_from_the_scratch_file(void)
{
    for (int gib = 2; gib < 102; gib++)
        guest_io("discard -q %dG 1G", gib);
    guest_io("write -q -P 1 1012M 1M");
    sink_ask_for_ever(&copy, "write -q -P 1 1002M 4M");
    json_t *nodes = qmp("query-named-block-nodes", NULL);
    CHECK(ppn_json_item(nodes, "node-name", "increment") &&
          !ppn_json_item(nodes, "node-name", "marks"));
    json_decref(nodes);
    guest_io("write -q -P 2 1012M 64k");

    sink_read(&copy);
    CHECK(sink_wait(&copy) == VM_INCREMENT_TAKEN);
    sink_apply(&copy);
    CHECK(sink_has(&copy, 1, "1012M 1M") && copy.zero_bytes >= 100 * GIB);
    puts("a round after a trim of 100 GiB needs no request for each block, and keeps its point");
}

static void goes_on_beside_an_export(void)
{
    struct vm_hold *hold = NULL;
    guest_writes(5);
    CHECK(!vm_hold_take(here->host, &rig.spec.id, "a test", NULL, NULL, &hold, &rig.failure));
    struct consumer hasty = {.name = "hasty", .timeout = ppn_ms(1)};
    sink_ask(&copy, VM_INCREMENT_CHANGES);
    sink_ask(&hasty, VM_INCREMENT_CHANGES);
    guest_counts(here);
    UNTIL(!hasty.round);
    CHECK(hasty.failure.code == PPN_ERROR_TIMEOUT);
    CHECK(copy.round && !has_increments());
    vm_hold_allow_start(hold, true);
    CHECK(sink_wait(&copy) == VM_INCREMENT_TAKEN && sink_follows(&copy));
    vm_hold_release(hold);
    puts("rounds wait for a task, unless that only reads the disk");
}

static void reverts_with_broken_bitmaps(void)
{
    stop_guest(SIGTERM);
    start_guest();
    stop_guest(SIGKILL);
    snapshot(VM_SNAPSHOT_REVERT, "first");
    CHECK(!sink_follows(&copy));
    start_guest();
    snapshot(VM_SNAPSHOT_REMOVE, "first");
    CHECK(sink_follows(&copy));
    puts("a revert with broken bitmaps");
}

static void forgets_sinks(void)
{
    char name[16];
    struct consumer other = {.name = name};

    /* Earlier parts killed QEMU, which can leak a cluster. Only leaks of the bitmaps count here. */
    stop_guest(SIGTERM);
    CHECK(RUN("qemu-img", "check", "-q", "-rleaks", node_file(here, "vms", "disk.qcow2")));
    start_guest();

    for (int i = 0; i < 2 * VM_INCREMENT_CONSUMERS_MAX + 2; i++) {
        (void)snprintf(name, sizeof(name), "other-%d", (uint8_t)i);
        other.stalls = true; /* it has its bitmap without reading the whole disk */
        sink_ask(&other, VM_INCREMENT_OVERLAY);
        UNTIL(other.exported);
        sink_cancel(&other);
        UNTIL(!instance()->tracking);
    }
    CHECK(bitmap_count() > VM_INCREMENT_CONSUMERS_MAX);
    CHECK(bitmap_count() <= 2 * (size_t)VM_INCREMENT_CONSUMERS_MAX);
    stop_guest(SIGTERM);
    for (int i = 0; i < 2 * VM_INCREMENT_CONSUMERS_MAX + 2; i++) {
        (void)snprintf(name, sizeof(name), "other-%d", (uint8_t)i);
        vm_increment_forget(here->host, &rig.spec.id, name);
        rig_nap();
        UNTIL(!instance()->tracking);
    }
    CHECK(!vm_img_has_bitmaps(node_file(here, "vms", "disk.qcow2")));
    CHECK(RUN("qemu-img", "check", "-q", node_file(here, "vms", "disk.qcow2")));
    start_guest();
    CHECK(!sink_follows(&copy));
    puts("the bitmaps of sinks that are gone are freed");
}

static void goes_into_the_trash(void)
{
    stop_guest(SIGTERM);
    sink_ask(&backup, VM_INCREMENT_FLAT);
    CHECK(sink_wait(&backup) == VM_INCREMENT_TAKEN);
    CHECK(RUN("qemu-io", "-c", "write -q -P 2 1001M 1k", node_file(here, "vms", "disk.qcow2")));
    ask_and_return();
    CHECK(!vm_host_remove(here->host, &rig.spec.id));
    UNTIL(!copy.round && !has_increments());
    CHECK(copy.failure.code == PPN_ERROR_NOT_FOUND && node_state(here) == PPN_VM_TRASHED);
    CHECK(!vm_host_untrash(here->host, &rig.spec.id, NULL));
    CHECK(sink_follows(&copy));
    puts("the trash ends all rounds, and keeps no increment");
}

/* ---- moves ---- */

static void merges_overlays(void)
{
    guest_writes(5);
    ask_and_return();
    struct vm_departure *departure = node_depart(here);
    MUST(vm_departure_freeze, departure, 0);
    if (!copy.round) /* it was quicker than the freeze */
        sink_ask(&copy, VM_INCREMENT_CHANGES);
    guest_writes(20);
    stop_guest(SIGTERM);
    start_guest();
    guest_writes(20);
    CHECK(copy.round);
    MUST(vm_departure_merge, departure);
    vm_departure_close(departure);
    CHECK(sink_wait(&copy) == VM_INCREMENT_TAKEN && sink_follows(&copy));

    departure = node_depart(here);
    MUST(vm_departure_freeze, departure, 0);
    guest_writes(20);
    stop_guest(SIGKILL);
    MUST(vm_departure_merge, departure);
    vm_departure_close(departure);
    CHECK(sink_follows(&copy));
    start_guest();

    departure = node_depart(here);
    MUST(vm_departure_freeze, departure, 0);
    guest_writes(20);
    MUST(vm_departure_merge, departure);
    vm_departure_close(departure);
    CHECK(sink_follows(&copy));
    puts("what the guest wrote into the overlays of a move that failed is not missed");
}

static void send_guest(struct vm_departure *departure, struct vm_arrival *arrival)
{
    static struct vm_machine machine;
    int disk[2], memory[2];
    MUST(vm_departure_describe, departure, &machine);
    CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, disk) == 0);
    CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, memory) == 0);
    MUST(vm_arrival_listen, arrival, &machine, disk[1], memory[1]);
    MUST(vm_departure_send, departure, disk[0], memory[0], ppn_seconds(150));
}

static void moves_live(bool fails_first)
{
    struct node *there = &rig.nodes[here == &rig.nodes[0]];
    struct ppn_vm_ownership ownership = node_record(here).ownership;
    ownership.epoch = ppn_vm_epoch(&ownership) + 1;
    struct vm_departure *departure = node_depart(here);
    struct vm_arrival *arrival = node_expect(there, departure);
    MUST(vm_departure_freeze, departure, 0);
    hand_over(departure, arrival, 0);
    MUST(vm_arrival_take, arrival, 0);
    guest_writes(20);
    MUST(vm_departure_pack, departure);
    hand_over(departure, arrival, VM_LAYER_PACK);
    MUST(vm_arrival_unpack, arrival);
    if (fails_first) {
        send_guest(departure, arrival);
        MUST(vm_departure_resume, departure);
        guest_counts(here);
        MUST(vm_arrival_hang_up, arrival);
    }
    send_guest(departure, arrival);
    sink_ask(&copy, VM_INCREMENT_CHANGES);
    MUST(vm_departure_leave, departure);
    vm_departure_close(departure);
    MUST(vm_arrival_accept, arrival, &ownership);
    UNTIL(!copy.round);
    CHECK(copy.failure.code == PPN_ERROR_NOT_FOUND);
    CHECK(!vm_host_forget(here->host, &rig.spec.id, &rig.failure));
    vm_growth_close(growth);
    here = there;
    growth = vm_growth_open(here->host);
    guest_counts(here);
    CHECK(!sink_follows(&copy) && bitmap_count() == 1);
    puts("after a live move the sink gets the differences");
}

/* ---- faults ---- */

enum fault { CANCEL, RESTART, KILL, SNAPSHOT, START_OR_STOP, FAULTS };

/* Returns whether the bitmaps must survive it. */
static bool strike(enum fault fault, bool off)
{
    if (fault == CANCEL) {
        sink_cancel(&copy);
    } else if (fault == RESTART) {
        restart_daemon();
    } else if (fault == SNAPSHOT) {
        snapshot(VM_SNAPSHOT_TAKE, "between");
        snapshot(VM_SNAPSHOT_REMOVE, "between");
    } else if (off) {
        start_guest();
        stop_guest(fault == KILL ? SIGKILL : SIGTERM);
    } else {
        stop_guest(fault == KILL ? SIGKILL : SIGTERM);
        start_guest();
    }
    return fault != KILL && !(fault == RESTART && off); /* its QEMU may have just begun */
}

/* One fault after the other, each some turns of the loop later. */
static void survives_each_turn(enum vm_increment_kind kind, bool off)
{
    uint32_t turn = 0;
    if (off)
        stop_guest(SIGTERM);
    for (bool ended = false; !ended; turn += rig_stride(4)) {
        if (off)
            CHECK(RUN("qemu-io", "-c", turn % 2 ? "write -q -P 1 1001M 9M" : "write -qz 1002M 5M",
                      node_file(here, "vms", "disk.qcow2")));
        else
            guest_writes(10);
        sink_ask(&copy, kind);
        for (uint32_t i = 0; i < turn && copy.round; i++)
            os_loop_turn(rig.loop);
        ended = !copy.round;
        bool asked = ended || (turn % FAULTS != CANCEL && turn % FAULTS != RESTART);
        bool kept = ended || strike(turn % FAULTS, off);
        if (asked && sink_wait(&copy) == VM_INCREMENT_TAKEN)
            sink_apply(&copy);
        CHECK(sink_follows(&copy) || !kept || (kind != VM_INCREMENT_CHANGES && !asked));
        CHECK(!has_increments() && (off || bitmap_count() <= 2));
    }
    if (off)
        start_guest();
    printf("faults throughout the %u turns of a %s while it %s\n", turn,
           kind == VM_INCREMENT_CHANGES ? "round" : "resync", off ? "is off" : "runs");
}

static void ends_the_job_of_a_dead_daemon(void)
{
    sink_ask_for_ever(&copy, "write -q -P 8 1025M 100M");
    guest_counts(here);
    restart_daemon();
    snapshot(VM_SNAPSHOT_TAKE, "after");
    CHECK(!has_increments() && bitmap_count() == 2 && sink_follows(&copy));
    puts("the job of an earlier daemon is ended before a snapshot");
}

/* ---- a full disk ---- */

/* Leaves this many bytes more free space than a round must leave. */
static void fill_disk(int filler, int64_t spare_bytes)
{
    CHECK(ftruncate(filler, 0) == 0);
    uint64_t allowed = ppn_disk_allowance(PPN_WORK_BACKUP, os_space_at(here->state));
    CHECK(posix_fallocate(filler, 0, (off_t)allowed - spare_bytes) == 0);
}

static void never_fills_the_disk(void)
{
    int filler = open(here->state, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    guest_io("write -q -P 8 1025M 100M");
    fill_disk(filler, 50 * MIB);
    sink_ask_for_ever(&copy, "write -q -P 7 1025M 100M"); /* a stream needs no space for its data */
    sink_cancel(&copy);
    UNTIL(!instance()->tracking);
    fill_disk(filler, MIB);
    sink_ask(&copy, VM_INCREMENT_CHANGES);
    UNTIL(!copy.round);
    CHECK(copy.failure.code == PPN_ERROR_NO_SPACE && strstr(copy.failure.text, "MiB more"));
    CHECK(!has_increments() && ftruncate(filler, 0) == 0);
    sink_ask_for_ever(&copy, "write -q -P 8 1025M 100M");
    fill_disk(filler, 8 * MIB);
    guest_io("write -q -P 9 1025M 12M"); /* the scratch file uses the space */
    UNTIL(!copy.round);
    rig.failure = copy.failure;
    CHECK(copy.failure.code == PPN_ERROR_NO_SPACE && !has_increments());
    CHECK(bitmap_count() == 2);
    guest_counts(here);
    close(filler);
    CHECK(sink_follows(&copy));
    puts("a round gives way before the disk is full, and loses nothing");
}

int main(int argc, char **argv)
{
    if (argc < 2)
        return 2;
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    rig_open(argv[1]);
    growth = vm_growth_open(here->host);
    guest_run(here, PPN_FIRMWARE_BIOS);
    guest_counts(here);
    if (argc > 2)
        CHECK(sink_take(&copy, VM_INCREMENT_OVERLAY) == VM_INCREMENT_TAKEN);
    if (argc == 2) {
        begins_with_all();
        takes_one_instant();
        costs_what_changed();
        preserves_only_what_it_sends();
        keeps_a_partly_overwritten_range("write -q -z 1012M 128k");
        keeps_a_partly_overwritten_range("write -q -P 2 1012M 4k");
        leaves_what_the_previous_release_removes();
        keeps_its_point_while_it_is_read();
        begins_beside_a_later_round();
        loses_increments();
        takes_only_differences();
        follows_a_stopped_vm();
        keeps_bitmaps_when_forced_off();
        lets_a_snapshot_go_first();
        (void)grow(GIB);
        arrives_in_slices(false);
        uses_a_stored_coarse_bitmap();
        connects_beside_backups(2);
        backs_up_beside_readers_that_hang();
        is_killed_by_the_next_daemon();
    } else if (strcmp(argv[2], "drains") == 0) {
        connects_beside_backups(40);
    } else if (strcmp(argv[2], "large") == 0) {
        tracks_a_large_disk();
        sends_a_large_trim_from_the_scratch_file();
    } else if (strcmp(argv[2], "commands") == 0) {
        lets_a_snapshot_go_first();
        grows();
        costs_what_changed();
        arrives_in_slices(true);
        goes_on_beside_an_export();
        reverts_with_broken_bitmaps();
        ends_the_job_of_a_dead_daemon();
        snapshot(VM_SNAPSHOT_REMOVE, "after");
        guest_io("discard -q 1025M 100M");
        forgets_sinks();
        goes_into_the_trash();
    } else if (strcmp(argv[2], "moves") == 0) {
        merges_overlays();
        moves_live(true);
        stop_guest(SIGTERM);
        start_guest();
        stop_guest(SIGKILL);
        start_guest();
        moves_live(false);
    } else if (strcmp(argv[2], "faults") == 0) {
        survives_each_turn(VM_INCREMENT_CHANGES, false);
        survives_each_turn(VM_INCREMENT_CHANGES, true);
    } else if (strcmp(argv[2], "resync") == 0) {
        survives_each_turn(VM_INCREMENT_DIFFERENCES, false);
    } else {
        (void)grow(GIB);
        never_fills_the_disk();
    }
    if (node_state(here) != PPN_VM_STOPPED)
        stop_guest(SIGKILL);
    vm_growth_close(growth);
    rig_close();
    puts("vm_track: ok");
    return 0;
}
