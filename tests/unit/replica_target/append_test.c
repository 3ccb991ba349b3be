// SPDX-License-Identifier: ISC
/* A first increment arrives in slices from a model of the source, through the real ppn-stream
 * (vm/replica/vm_replica_append.h). The guest writes between the slices. */

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/number.h"
#include "lib/image/image_qcow2_decode.h"
#include "target_rig.h"
#include "vm/replica/vm_replica_append.h"
#include "vm/replica/vm_replica_private.h"

/* The guest uses three windows of the disk: one across the end of the base image, one across the border
 * between two L2 tables, and one at the end of the disk, whose last page is incomplete. */
enum {
    PAGE = 4 * KIB,
    WINDOW_PAGES = 2 * MIB / PAGE,
    PAGES = 3 * WINDOW_PAGES,
    RUN_PAGES_MAX = 48
};
enum : uint64_t { GIB = UINT64_C(1) << 30, SIZE = (2 * GIB) + MIB - 512 };

static struct {
    bool written[PAGES], dirty[PAGES];
    struct ppn_request_id point; /* the one that `dirty` refers to */
    bool has_replica;
} source;

struct slice {
    struct vm_replica_increment increment;
    uint32_t end_page;
    uint32_t cut_every; /* unless 0, each connection breaks after this many pages */
    bool appends;
};

static struct vm_stream_job receiver;
static struct vm_stream_result received;
static uint32_t turns_left = UINT32_MAX;
static void (*fault)(void); /* strikes when no turn is left */
static bool has_crashed;

/* ---- the source ---- */

static uint64_t offset_of(uint32_t page)
{
    static const uint64_t windows[] = {0, GIB - MIB, (2 * GIB) - MIB};

    return page == PAGES ? file_size("truth.raw")
                         : windows[page / WINDOW_PAGES] + ((uint64_t)(page % WINDOW_PAGES) * PAGE);
}

static size_t size_of(uint32_t page)
{
    return ppn_min(PAGE, file_size("truth.raw") - offset_of(page));
}

static void read_at(const char *path, uint64_t offset, void *bytes, size_t size)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    CHECK(os_sparse_read(fd, offset, bytes, size) == 0 && close(fd) == 0);
}

static void write_page(uint32_t page, bool zeros)
{
    int fd = open("truth.raw", O_WRONLY | O_CLOEXEC);

    if (zeros)
        CHECK(os_sparse_clear(&(struct os_sparse){.fd = fd}, offset_of(page), size_of(page)) == 0);
    else
        write_random("truth.raw", offset_of(page), size_of(page));
    close(fd);
    source.written[page] = source.dirty[page] = true;
}

static void guest_works(uint32_t runs)
{
    for (; runs > 0; runs--) {
        uint32_t first = (uint32_t)ppn_random_below(&target.random, PAGES);
        uint64_t end = ppn_min(first + 1 + ppn_random_below(&target.random, RUN_PAGES_MAX), PAGES);
        bool zeros = ppn_random_below(&target.random, 3) == 0;

        for (uint32_t page = first; page < end; page++)
            write_page(page, zeros);
    }
}

static bool differs_from_table(uint32_t page)
{
    static uint8_t block[BLOCK];
    struct vm_checksum stored;

    read_at("truth.raw", offset_of(page) / BLOCK * BLOCK, block, BLOCK);
    read_at(replica_file("sums"), vm_checksums_offset(offset_of(page) / BLOCK), &stored,
            sizeof(stored));
    struct vm_checksum sum = vm_checksum_of(ppn_slice(block, BLOCK));
    return !vm_checksum_matches(&sum, &stored);
}

/* Runs in a process of its own. Like the real source, it sends no zeros where the reader has none. */
static bool send_slice(const struct slice *slice, int fd)
{
    struct vm_stream *stream = vm_stream_new(fd);
    struct vm_stream_header header = {.disk_bytes = file_size("truth.raw")};
    uint64_t from = 0, filled = slice->increment.from_filled_bytes;
    uint32_t sent = 0;
    bool ok =
        !vm_stream_accept(stream, &from, nullptr) && !vm_stream_begin(stream, &header, nullptr);

    for (uint32_t page = 0; ok && page < slice->end_page; page++) {
        uint8_t data[PAGE];
        struct vm_extent extent = {VM_EXTENT_DATA, offset_of(page), size_of(page), data};
        read_at("truth.raw", extent.offset, data, PAGE);
        bool zeros = ppn_all_zero(data, PAGE);
        bool wanted = extent.offset < filled
                          ? source.dirty[page]
                          : source.written[page] && (!zeros || extent.offset < BASE_BYTES);
        if (!wanted || extent.offset < from)
            continue;

        extent.kind = zeros ? VM_EXTENT_ZERO : VM_EXTENT_DATA;
        ok = !vm_stream_write(stream, &extent, nullptr) && (zeros || ++sent != slice->cut_every);
    }
    struct vm_extent end = {.kind = VM_EXTENT_END, .offset = offset_of(slice->end_page)};
    return ok && !vm_stream_write(stream, &end, nullptr);
}

/* ---- one round ---- */

/* Runs the loop until the current step has ended. Returns false if it failed, or the daemon crashed. */
static bool step_succeeds(void)
{
    while (!rig.ended && !has_crashed) {
        if (turns_left-- == 0)
            fault();
        else
            os_loop_turn(rig.loop);
    }
    rig.ended = false;
    return !has_crashed && !rig.failure.code;
}

static void on_received(void *, const struct vm_stream_result *result,
                        const struct ppn_failure *failure)
{
    received = *result;
    rig_done(nullptr, failure);
}

static bool connects(const struct slice *slice)
{
    struct vm_stream_fresh fresh;
    int pair[2];

    CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) == 0);
    pid_t sender = fork();
    if (sender == 0)
        _exit(close(pair[0]) == 0 && send_slice(slice, pair[1]) ? 0 : 1);

    CHECK(slice->appends
              ? !vm_replica_describe_tail(replica(), &fresh, nullptr)
              : !vm_replica_describe_full(replica(), &target.record.config.demand.image_hash,
                                          &fresh, nullptr));
    receiver = (struct vm_stream_job){.done = on_received,
                                      .fresh = slice->increment.has_checksums ? &fresh : nullptr};
    bool ok = !vm_stream_receive(&receiver, rig.loop, replica_file("in.qcow2"), &received.progress,
                                 VM_STREAM_DISK_MAX, pair[0], &rig.failure);
    CHECK(close(pair[0]) == 0 && close(pair[1]) == 0);
    ok = ok && step_succeeds();
    CHECK(kill(sender, SIGKILL) == 0 && waitpid(sender, nullptr, 0) == sender);
    return ok;
}

static struct slice plan_slice(uint32_t end_page)
{
    struct slice slice = {.increment = {.from = status().origin.point, .has_disk = true}};
    bool resyncs =
        source.has_replica && !ppn_request_id_equal(&slice.increment.from, &source.point);
    uint64_t number = ppn_random_u64(&target.random);

    if (resyncs) {
        UNTIL(STEP(vm_replica_offer_checksums, replica()) != PPN_ERROR_BUSY);
        CHECK(!rig.failure.code);
        for (uint32_t page = 0; page < PAGES; page++)
            source.dirty[page] = differs_from_table(page);
        slice.increment.from = status().origin.point;
    }

    memcpy(target.origin.point.bytes, &number, sizeof(number));
    slice.increment.origin = target.origin;
    slice.increment.kind = !source.has_replica ? VM_REPLICA_APPLY_FULL
                           : resyncs           ? VM_REPLICA_APPLY_RESYNC
                                               : VM_REPLICA_APPLY_CHANGES;
    slice.increment.from_filled_bytes = source.has_replica ? status().filled_bytes : 0;
    slice.increment.has_pack = true;
    slice.appends = source.has_replica && vm_replica_can_append(replica());
    slice.increment.has_checksums = slice.appends || !source.has_replica;
    slice.end_page = end_page;
    return slice;
}

/* Follows services/replica/target.c. */
static bool receives(struct slice *slice)
{
    rig.ended = has_crashed = false;
    received = (struct vm_stream_result){};
    send_pack();
    if (slice->appends)
        vm_replica_begin_append(replica(), rig_done, nullptr);
    if (slice->appends && !step_succeeds())
        return false;

    while (!connects(slice))
        if (has_crashed || rig.failure.code != PPN_ERROR_CLOSED)
            return false;
    slice->increment.filled_bytes = received.filled_bytes;
    slice->increment.has_tail = received.appended != 0;
    return true;
}

static bool applies(const struct slice *slice)
{
    vm_replica_apply(replica(), &slice->increment, rig_done, nullptr);
    return step_succeeds();
}

static void end_round(const struct slice *slice)
{
    struct ppn_request_id point = status().origin.point;

    vm_replica_end_append(replica());
    vm_replica_discard(replica(), VM_REPLICA_INCREMENT);
    if (!ppn_request_id_equal(&point, &slice->increment.origin.point))
        return;
    memset(source.dirty, 0, sizeof(source.dirty));
    source.point = point;
    source.has_replica = true;
}

/* Returns whether the slice had a tail. */
static bool send_until(uint32_t end_page, uint32_t cut_every)
{
    struct slice slice = plan_slice(end_page);

    slice.cut_every = cut_every;
    CHECK(receives(&slice) && applies(&slice));
    end_round(&slice);
    CHECK(status().state == (end_page == PAGES ? VM_REPLICA_GOOD : VM_REPLICA_PARTIAL));
    return slice.increment.has_tail;
}

static void begin_first_increment(uint32_t end_page)
{
    start_over();
    os_timer_stop(&target.replicas->maintenance);
    CHECK(RUN("cp", "base.good", "truth.raw"));
    guest_resizes(SIZE);
    memset(&source, 0, sizeof(source));
    guest_works(40);
    write_page(PAGES - 1, false);
    CHECK(!send_until(end_page, 0));
}

/* If `qemu-img commit` runs out of space, it may leak the cluster that it was allocating. */
static bool commit_ran_out_of_space;

/* `check` compares all checksums of so small a disk, but tolerates leaked clusters. */
static void must_be_complete(void)
{
    static const char check[] =
        "qemu-img check --output=json \"$0\" | jq -e -n --argjson max $1 "
        "'input | .\"check-errors\" == 0 and .corruptions == null and .leaks <= $max' >/dev/null";

    replica()->facts.scrubbed_unix_ms = 0;
    replica_is_true();
    CHECK(RUN("sh", "-c", check, replica_file("disk.qcow2"), commit_ran_out_of_space ? "4" : "0"));
}

/* ---- without faults ---- */

static void arrives_in_slices(void)
{
    begin_first_increment(37);
    for (uint32_t end_page = 200; end_page < PAGES; end_page += 401) {
        guest_works(6);
        write_page(end_page - 1, false);
        CHECK(send_until(end_page, 0));
        CHECK(!replica()->suspect && !replica()->facts.replayed);

        /* The file reaches the range of a second refcount block, with the next slice. */
        if (end_page == 601) {
            target_stop();
            CHECK(truncate(replica_file("disk.qcow2"),
                           (8 * GIB) - (UINT64_C(2) * VM_STREAM_CLUSTER)) == 0);
            target_start();
            MUST(vm_replica_offer_checksums, replica());
            os_timer_after(&target.replicas->maintenance, ppn_ms(0));
            UNTIL(!replica()->suspect && !replica()->script.active);
        }
    }
    CHECK(send_until(PAGES, 0));
    must_be_complete();
}

static void continues_over_new_connections(void)
{
    begin_first_increment(5);
    for (uint32_t page = 0; page < PAGES; page++)
        if (page % 7 != 0)
            write_page(page, false);

    /* A frame has 255 pages, so each connection ends inside a cluster. */
    CHECK(send_until(PAGES, 300));
    must_be_complete();
}

static void follows_a_resize(void)
{
    begin_first_increment(100);
    guest_resizes(4 * GIB);
    CHECK(!send_until(700, 0) && send_until(PAGES, 0));
    must_be_complete();
}

static void trims_an_abandoned_tail(void)
{
    begin_first_increment(100);
    uint64_t size = file_size(replica_file("disk.qcow2"));
    struct slice slice = plan_slice(PAGES);
    CHECK(receives(&slice) && file_size(replica_file("disk.qcow2")) > size);

    /* Maintenance neither takes the tail for another program's change, nor trims it. */
    vm_replica_scrub(replica(), 0);
    UNTIL(!replica()->script.active);
    CHECK(!replica()->suspect && replica()->facts.tail_offset == size);

    end_round(&slice);
    CHECK(!applies(&slice) && rig.failure.code == PPN_ERROR_CONFLICT);
    os_timer_after(&target.replicas->maintenance, ppn_ms(0));
    UNTIL(replica()->facts.tail_offset == 0);
    CHECK(file_size(replica_file("disk.qcow2")) == size && !replica()->suspect);
}

/* The new checksum of a block must not cover up a base image that has decayed. */
static void rejects_a_decayed_base(void)
{
    begin_first_increment(1);
    for (uint32_t page = 64; page < 80; page++)
        source.written[page] = page == 70;

    struct slice slice = plan_slice(PAGES);
    flip("base.raw", offset_of(71));
    CHECK(receives(&slice) && !applies(&slice) && rig.failure.code == PPN_ERROR_INVALID);
    CHECK(status().state != VM_REPLICA_GOOD);
}

static void rejects_damaged_tables(void)
{
    uint8_t header[QCOW2_HEADER_BYTES], entry[QCOW2_ENTRY_BYTES];

    begin_first_increment(200);
    struct slice slice = plan_slice(PAGES);
    CHECK(receives(&slice));

    /* The header's cluster loses its reference count, which linking does not look at. */
    const char *disk = replica_file("disk.qcow2");
    read_at(disk, 0, header, sizeof(header));
    read_at(disk, qcow2_decode_header(ppn_slice(header, sizeof(header))).refcounts.offset, entry,
            sizeof(entry));
    flip(disk, ppn_read_u64(entry) + 1);
    CHECK(!applies(&slice) && status().state == VM_REPLICA_DAMAGED);
    end_round(&slice);

    source.has_replica = false;
    CHECK(!send_until(PAGES, 0));
    must_be_complete();
}

/* ---- faults ---- */

static void kill_daemon(void)
{
    vm_stream_cancel(&receiver);
    crash();
    target_start();
    has_crashed = true;
}

static void lose_power(void)
{
    vm_stream_cancel(&receiver);
    cut_power();
    has_crashed = true;
}

struct tally {
    uint32_t appending, linking, journal;
};

/* Returns false if the round ended before that turn. */
static bool survives_after(uint32_t turns, uint32_t end_page, struct tally *tally)
{
    begin_first_increment(100);
    guest_works(10);
    struct slice slice = plan_slice(end_page);

    turns_left = turns;
    bool ok = receives(&slice) && applies(&slice), struck = turns_left > turns;
    turns_left = UINT32_MAX;
    CHECK(ok || has_crashed || rig.failure.code == PPN_ERROR_NO_SPACE);
    has_crashed = false;
    (void)unlink("holder/filler");

    const struct vm_replica_facts *facts = &replica()->facts;
    commit_ran_out_of_space = fault == fill_disk && facts->journal == VM_JOURNAL_COMMIT;
    tally->appending += facts->tail_offset > 0;
    tally->linking += facts->journal == VM_JOURNAL_SNAPSHOTS;
    tally->journal += facts->journal == VM_JOURNAL_COMMIT;
    end_round(&slice);
    if (status().state == VM_REPLICA_GOOD) {
        must_be_complete();
        return struck;
    }

    /* Zeros expose any data that the fault has left where the source believes there is none. */
    CHECK(status().state == VM_REPLICA_PARTIAL && status().filled_bytes >= offset_of(100));
    for (uint32_t page = WINDOW_PAGES; page < WINDOW_PAGES + 200; page++)
        write_page(page, true);
    (void)send_until(PAGES, 0);
    must_be_complete();
    return struck;
}

static void survives(void (*what)(void), uint32_t mean_stride)
{
    struct tally tally = {};

    fault = what;
    for (uint32_t end_page = 900; end_page <= PAGES; end_page += PAGES - 900)
        for (uint32_t turns = 0; survives_after(turns, end_page, &tally);)
            turns += rig_stride(mean_stride);
    printf("%u faults left a tail, %u an unfinished link, and %u a journal\n", tally.appending,
           tally.linking, tally.journal);
    CHECK(tally.appending > 0 && tally.linking > 0);
}

/* The daemon is killed when the link has ended, before it has stored the new point. */
static void survives_a_kill_after_the_link(void)
{
    begin_first_increment(100);
    struct slice slice = plan_slice(PAGES);
    CHECK(receives(&slice));
    vm_replica_apply(replica(), &slice.increment, rig_done, nullptr);
    while (!replica()->linker.helper)
        os_loop_turn(rig.loop);
    while (replica()->linker.helper)
        os_loop_turn(rig.loop);
    kill_daemon();

    CHECK(status().state == VM_REPLICA_PARTIAL && status().filled_bytes == SIZE);
    for (uint32_t page = WINDOW_PAGES; page < WINDOW_PAGES + 200; page++)
        write_page(page, true);
    CHECK(!send_until(PAGES, 0));
    must_be_complete();
}

void test_append(const char *part)
{
    if (strcmp(part, "append-kills") == 0) {
        survives(kill_daemon, 2);
    } else if (strcmp(part, "append-power-cuts") == 0) {
        survives(lose_power, 2);
    } else if (strcmp(part, "append-full-disk") == 0) {
        survives(fill_disk, 2);
    } else {
        arrives_in_slices();
        continues_over_new_connections();
        follows_a_resize();
        trims_an_abandoned_tail();
        rejects_a_decayed_base();
        rejects_damaged_tables();
        survives_a_kill_after_the_link();
    }
}
