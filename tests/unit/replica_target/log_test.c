// SPDX-License-Identifier: ISC
/* The write log of a replica, with the real ppn-log-store. The test plays the sender. */
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "lib/model/disk.h"
#include "lib/os/os_file.h"
#include "lib/os/os_space.h"
#include "target_rig.h"
#include "vm/replica/vm_replica.h"
#include "vm/replica/vm_replica_log.h"
#include "vm/write_log/core/write_log_record.h"
#include "vm/write_log/vm_write_log_probe.h"

enum { PATIENT_MS = 60000, SECTOR = 512, PAGE = 4096 };

static struct {
    int fd;
    uint64_t log, position;
    uint32_t timeout_ms;
    struct write_log_ack ack;
    bool ended;
    enum ppn_error error;
    struct write_log_cost cost;
} source;

static uint64_t below(uint64_t limit)
{
    return ppn_random_below(&target.random, limit);
}

static void on_ended(void *context, const struct ppn_failure *failure)
{
    (void)context;
    source.ended = true;
    source.error = failure ? failure->code : PPN_OK;
}

static void connect_anew(void)
{
    int ends[2];
    CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) == 0);
    CHECK(
        !vm_replica_log_receive(replica(), ++source.log, ends[1], on_ended, &source, &rig.failure));
    CHECK(close(ends[1]) == 0 && (source.fd == 0 || close(source.fd) == 0));
    source.fd = ends[0];
    source.position = 0;
    source.timeout_ms = PATIENT_MS;
    source.ack = (struct write_log_ack){0};
    source.ended = false;
}

static void hang_up(void)
{
    CHECK(shutdown(source.fd, SHUT_WR) == 0);
    UNTIL(source.ended);
}

static void post(enum write_log_kind kind, uint64_t offset, uint64_t bytes, const uint8_t *data)
{
    uint8_t header[WRITE_LOG_HEADER];
    struct write_log_record record = {
        kind, source.timeout_ms, source.position, offset, bytes, source.ack.unix_ms, 0};
    write_log_record_encode(&record, header);
    CHECK(write(source.fd, header, sizeof(header)) == sizeof(header));
    CHECK(!data || write(source.fd, data, bytes) == (ssize_t)bytes);
    source.position = write_log_record_end(&record);
}

/* False: the receiver has ended the log. */
static bool flush(void)
{
    uint8_t bytes[WRITE_LOG_ACK];
    do {
        CHECK(recv(source.fd, bytes, sizeof(bytes), MSG_WAITALL) == sizeof(bytes));
        CHECK(write_log_ack_decode(bytes, &source.ack));
    } while (!source.ack.ended && source.ack.position < source.position);
    return !source.ack.ended;
}

static void checkpoint(uint64_t from)
{
    post(WRITE_LOG_CHECKPOINT, from, WRITE_LOG_POINT_SIZE, target.origin.point.bytes);
    CHECK(flush());
}

static void post_truth(uint64_t offset, size_t size)
{
    static uint8_t data[WRITE_LOG_DATA_MAX];
    int fd = open("truth.raw", O_RDONLY | O_CLOEXEC);
    CHECK(pread(fd, data, size, (off_t)offset) == (ssize_t)size && close(fd) == 0);
    post(WRITE_LOG_WRITE, offset, size, data);
}

/* The writes overlap each other, the base image and the replica's data, and end within blocks. */
static void write_at_random(uint32_t count)
{
    static const uint8_t zeros[WRITE_LOG_DATA_MAX];
    for (uint32_t i = 0; i < count; i++) {
        uint64_t offset = below(3 * MIB / SECTOR) * SECTOR;
        size_t size = (1 + below(below(3) ? 20 : WRITE_LOG_DATA_MAX / SECTOR)) * SECTOR;
        if (below(4) > 0) {
            write_random("truth.raw", offset, size);
            post_truth(offset, size);
            continue;
        }
        int fd = open("truth.raw", O_WRONLY | O_CLOEXEC);
        CHECK(pwrite(fd, zeros, size, (off_t)offset) == (ssize_t)size && close(fd) == 0);
        bool as_data = below(2);
        post(as_data ? WRITE_LOG_WRITE : WRITE_LOG_ZERO, offset, size, as_data ? zeros : NULL);
    }
    CHECK(flush());
}

static void begin_log(uint32_t writes)
{
    connect_anew();
    checkpoint(0);
    write_at_random(writes);
}

static struct vm_replica_log scanned(void)
{
    UNTIL(!vm_replica_log(replica()).pending);
    return vm_replica_log(replica());
}

static void replay_gives_truth(uint64_t log)
{
    MUST(vm_replica_log_replay, replica());
    CHECK(!vm_replica_log(replica()).pending && vm_replica_log(replica()).log == log);
    target.origin = status().origin;
    replica_is_true();
    CHECK(!os_file_exists(replica_file("log.qcow2")));
}

static void on_probed(void *context, const struct write_log_cost *cost,
                      const struct ppn_failure *failure)
{
    source.cost = cost ? *cost : (struct write_log_cost){0};
    rig_done(context, failure);
}

static void start_probe(int fd)
{
    static struct vm_write_log_probe job = {.done = on_probed};
    rig.ended = false;
    CHECK(!vm_write_log_probe(&job, rig.loop, fd, PATIENT_MS, &rig.failure));
}

static enum ppn_error probe(void)
{
    connect_anew();
    start_probe(source.fd);
    return rig_outcome();
}

static void replay_can_be_repeated(void)
{
    uint8_t byte = 0;
    replay_gives_truth(0);
    CHECK(probe() == PPN_OK && source.cost.flush_us > 0 && source.cost.bytes_per_s > 0);
    checkpoint(0);
    write_at_random(150);
    int64_t heard_unix_ms = source.ack.unix_ms;
    post(WRITE_LOG_HEARTBEAT, 0, 0, NULL);
    CHECK(flush() && vm_replica_log(replica()).pending);
    replay_gives_truth(source.log);
    CHECK(!source.ended && read(source.fd, &byte, 1) == 0);
    CHECK(status().origin.data_unix_ms == heard_unix_ms);
    target_restart();
    CHECK(scanned().log == source.log && scanned().data_unix_ms == heard_unix_ms);
    MUST(vm_replica_log_replay, replica());
    CHECK(at_point(&target.origin.point));
}

/* The link carries 16 KiB in each nap. */
static void slow_probe_keeps_the_old_log(void)
{
    uint8_t bytes[16 * KIB];
    int near[2];
    uint64_t carried = 0;
    begin_log(10);
    connect_anew();
    CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, near) == 0);
    for (start_probe(near[0]); !rig.ended; rig_nap()) {
        ssize_t size = recv(near[1], bytes, sizeof(bytes), MSG_DONTWAIT);
        CHECK(size <= 0 || write(source.fd, bytes, (size_t)size) == size);
        carried += size > 0 ? (uint64_t)size : 0;
        size = recv(source.fd, bytes, sizeof(bytes), MSG_DONTWAIT);
        CHECK(size <= 0 || write(near[1], bytes, (size_t)size) == size);
    }
    CHECK(source.cost.bytes_per_s > 0 && source.cost.bytes_per_s < 2UL * MIB &&
          carried < 3UL * MIB);
    CHECK(close(near[0]) == 0 && close(near[1]) == 0);
    replay_gives_truth(source.log - 1);
}

static void log_follows_the_point(void)
{
    const uint64_t disk_bytes = DISK_BYTES + SECTOR;
    guest_resizes(disk_bytes);
    connect_anew();
    guest_writes(0, PAGE, false);
    post_truth(0, PAGE);
    struct vm_replica_increment increment = send_increment(VM_REPLICA_APPLY_FULL);
    checkpoint(0);
    CHECK(apply(increment) == PPN_OK);
    write_random("truth.raw", disk_bytes - PAGE, PAGE);
    post_truth(disk_bytes - PAGE, PAGE);
    CHECK(flush());
    hang_up();
    CHECK(source.error == PPN_OK && scanned().log == source.log);
    replay_gives_truth(source.log);
    target.origin.data_unix_ms = 0; /* the rig adds a second, which must not lead into the future */
    CHECK(apply(send_increment(VM_REPLICA_APPLY_CHANGES)) == PPN_OK);
    CHECK(scanned().log == 0 && !os_file_exists(replica_file("log")));
}

static void damage_gives_the_prefix(void)
{
    connect_anew();
    checkpoint(0);
    int64_t heard_unix_ms = source.ack.unix_ms;
    write_random("truth.raw", 0, SECTOR);
    post_truth(0, SECTOR);
    CHECK(flush());
    (void)usleep(2000); /* a nap counts from the last turn of the loop, and may end at once */
    post(WRITE_LOG_ZERO, 0, MIB, NULL);
    CHECK(flush());
    hang_up();
    flip(replica_file("log"), (4 * PAGE) + 60); /* in the third batch */
    replay_gives_truth(0);
    CHECK(scanned().data_unix_ms >= heard_unix_ms && scanned().data_unix_ms < source.ack.unix_ms);
}

static void bad_records_end_the_log(void)
{
    for (int fault = 0; fault < 4; fault++) {
        connect_anew();
        checkpoint(0);
        source.position += fault == 0;
        source.ack.unix_ms += fault == 1;
        post(fault == 2 ? WRITE_LOG_PROBE : WRITE_LOG_HEARTBEAT, 0, fault == 3, NULL);
        CHECK(!flush() && source.ack.end == WRITE_LOG_FAILED);
        hang_up();
        CHECK(source.error != PPN_OK && scanned().log == source.log);
    }
}

/* The lock stands for the receiver of a daemon that was killed. */
static void replay_waits_for_any_receiver(void)
{
    begin_log(5);
    hang_up();
    int fd = open(replica_file("log"), O_RDWR | O_CLOEXEC);
    UNTIL(fcntl(fd, F_OFD_SETLK, &(struct flock){.l_type = F_WRLCK}) == 0);
    rig.ended = false;
    vm_replica_log_replay(replica(), rig_done, NULL);
    CHECK(vm_replica_log_receive(replica(), 1, source.fd, on_ended, NULL, NULL) ==
          PPN_ERROR_CONFLICT);
    for (int i = 0; i < 30; i++)
        rig_nap();
    CHECK(at_point(&target.origin.point) && close(fd) == 0 && rig_outcome() == PPN_OK);
    replay_gives_truth(source.log);
}

static void encryption_overwrites_the_log(void)
{
    uint8_t bytes[4 * PAGE];
    begin_log(1);
    int fd = open(replica_file("log"), O_RDONLY | O_CLOEXEC);
    target.record.config.demand.encrypted = true;
    target.record.config.demand.image_hash = (struct ppn_hash){0};
    target.record.config.lock = (struct ppn_vm_lock){{1}, {2}, {3}};
    memset(target.record.login_secret, 0, sizeof(target.record.login_secret));
    CHECK(apply(send_increment(VM_REPLICA_APPLY_FULL)) == PPN_OK);
    CHECK(source.error == PPN_ERROR_NOT_FOUND && scanned().log == 0);
    UNTIL(pread(fd, bytes, sizeof(bytes), 0) == sizeof(bytes) &&
          ppn_all_zero(bytes, sizeof(bytes)));
    close(fd);
}

void test_log(void)
{
    struct vm_replica *empty = NULL;
    start_over();
    replay_can_be_repeated();
    slow_probe_keeps_the_old_log();
    log_follows_the_point();
    damage_gives_the_prefix();
    bad_records_end_the_log();
    replay_waits_for_any_receiver();
    encryption_overwrites_the_log();
    CHECK(!vm_replica_remove(replica(), &rig.failure));
    UNTIL(
        !vm_replica_open(target.replicas, &target.record.id, &target.record.config, &empty, NULL));
    CHECK(probe() == PPN_OK);
    hang_up();
    UNTIL(!os_file_exists(replica_file("log")));
}

/* ---- the long part, on a small file system ---- */

static void leave_free(uint64_t bytes)
{
    struct statvfs disk;
    int fd = open("holder/filler", O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    CHECK(fstatvfs(fd, &disk) == 0);
    uint64_t free_bytes = disk.f_bavail * disk.f_frsize;
    CHECK(free_bytes <= bytes || fallocate(fd, 0, 0, (off_t)(free_bytes - bytes)) == 0);
    close(fd);
}

static void fill_log(enum write_log_end end)
{
    begin_log(20);
    do
        post_truth(0, WRITE_LOG_DATA_MAX);
    while (flush());
    CHECK(source.ack.end == end);
    hang_up();
}

static void survive_full_disk(void)
{
    struct ppn_disk_figures space = os_space_at("holder");
    uint64_t reserve = space.free_bytes - ppn_disk_allowance(PPN_WORK_REPLICATION, space);
    leave_free(reserve + (40UL * MIB));
    fill_log(WRITE_LOG_NO_SPACE);
    uint64_t log = source.log;
    leave_free(reserve);
    CHECK(probe() == PPN_ERROR_NO_SPACE);
    hang_up();
    leave_free(BLOCK);
    CHECK(STEP(vm_replica_log_replay, replica()) == PPN_ERROR_NO_SPACE);
    MUST(vm_replica_check, replica());
    CHECK(at_point(&target.origin.point) && scanned().log == log);
    leave_free(reserve / 2);
    replay_gives_truth(log);
    leave_free(UINT64_MAX);
    fill_log(WRITE_LOG_FULL);
    replay_gives_truth(source.log);
    CHECK(status().used_bytes > space.total_bytes / 9);
}

void test_log_faults(const char *program)
{
    start_over();
    survive_full_disk();
    begin_log(1);
    source.timeout_ms = 1;
    write_at_random(1);
    UNTIL(source.ended);
    CHECK(source.error == PPN_ERROR_TIMEOUT);
    replay_gives_truth(source.log);
    bool finished = false;
    for (uint32_t turns = 1; !finished; turns += rig_stride(2)) {
        char number[16];
        (void)snprintf(number, sizeof(number), "%u", turns);
        begin_log(1 + (uint32_t)below(150));
        target_stop();
        finished = RUN(program, ".", "replay", number);
        target_start();
        replay_gives_truth(source.log);
        CHECK(turns < 1000);
    }
}
