// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/random.h"
#include "lib/os/os_file.h"
#include "services/monitor/core/bottleneck.h"
#include "services/monitor/core/metrics_codec.h"
#include "services/monitor/core/metrics_store.h"
#include "services/monitor/counters.h"
#include "services/monitor/qemu_counters.h"
#include "vm/qemu/vm_blockstats.h"

#define MINUTE INT64_C(60000)
#define NOON   (INT64_C(29000000) * MINUTE)

/* A machine with one VM, whose clocks the test moves. */
struct world {
    struct metrics_store store;
    struct ppn_instant now;
    struct ppn_wall wall;
    struct metrics_reading machine, vm;
};

static void start(struct world *w, int64_t unix_ms)
{
    *w = (struct world){.now = {777000000},
                        .wall = {unix_ms},
                        .machine = metrics_reading_unknown(),
                        .vm = metrics_reading_unknown()};
    w->vm.id.bytes[0] = 1;
    w->machine.cpus = 4;
    cr_assert(metrics_store_init(&w->store, w->now, w->wall) == PPN_OK);
}

static void take_after(struct world *w, int64_t ms)
{
    w->now = ppn_after(w->now, ppn_ms(ms));
    w->wall.unix_ms += ms;
    metrics_store_take(&w->store, &w->machine, &w->vm, 1, w->now, w->wall);
}

static uint64_t ago(const struct world *w, int64_t minutes, enum metric metric)
{
    int64_t minute = metrics_store_minute(&w->store, w->now) - minutes;
    return metrics_cell_value(metrics_series_get(w->store.machine, minute, metric));
}

/* The previous minute gets the memory value `count`, the one before it `count` - 1, and so on. */
static void count_minutes(struct world *w, uint64_t count)
{
    for (uint64_t i = 0; i <= count; i++) {
        w->machine.value[METRIC_MEMORY] = w->vm.value[METRIC_MEMORY] = i;
        take_after(w, i > 0 ? MINUTE : 0);
    }
}

static struct ppn_writer save(const struct world *w)
{
    size_t size = metrics_file_size(&w->store);
    struct ppn_writer file = ppn_writer(malloc(size), size);
    metrics_store_write(&w->store, w->now, w->wall, &file);
    metrics_file_add_checksum(&file);
    cr_assert(!file.overflow && file.size <= METRICS_FILE_MAX);
    return file;
}

static void restart(struct world *w, int64_t later_ms)
{
    struct ppn_writer file = save(w);
    metrics_store_free(&w->store);
    start(w, w->wall.unix_ms + later_ms);
    cr_assert(metrics_store_load(&w->store, ppn_written(&file), w->now, w->wall) == PPN_OK);
    free(file.data);
}

static struct world world, *const w = &world;

static void begin(void)
{
    start(w, NOON);
}

static void end(void)
{
    metrics_store_free(&w->store);
}

TestSuite(store, .init = begin, .fini = end);

Test(cell, is_exact_for_small_values_and_within_a_thousandth_for_all)
{
    struct ppn_random random;
    ppn_random_init(&random, 1);
    for (uint64_t i = 0; i < 2048; i++)
        cr_assert_eq(metrics_cell_value(metrics_cell(i)), i);
    for (int i = 0; i < 20000; i++) {
        uint64_t value = (i == 0 ? METRIC_MAX : ppn_random_below(&random, METRIC_MAX)) >> i % 53;
        uint64_t back = metrics_cell_value(metrics_cell(value));
        cr_assert((back > value ? back - value : value - back) <= value / 1000 &&
                  back <= METRIC_MAX);
    }
}

Test(store, rates_and_the_mean_of_a_minute_are_weighted_by_time)
{
    const struct metrics *metrics = &w->store.machine->metrics;
    w->machine.value[METRIC_CPU] = 5000000;
    take_after(w, 0);
    cr_assert(metrics->now[METRIC_CPU] == METRIC_UNKNOWN && metrics->total[METRIC_CPU] == 0);
    w->machine.value[METRIC_CPU] += 24000;
    take_after(w, 6000);
    cr_assert(metrics->now[METRIC_CPU] == 1000 && metrics->window_ms == 6000);
    take_after(w, 54003);
    cr_assert(metrics->now[METRIC_CPU] == 0 && metrics->total[METRIC_CPU] == 24000);
    cr_assert_eq(ago(w, 1, METRIC_CPU), 100);
    cr_assert_eq(ago(w, 0, METRIC_CPU), METRIC_UNKNOWN);
    cr_assert_eq(ago(w, 1, METRIC_BATTERY), METRIC_UNKNOWN);
}

Test(store, a_counter_that_falls_or_has_a_new_source_gives_no_peak)
{
    static const struct {
        uint64_t value, source, rate, total;
    } steps[] = {{9000, 1, METRIC_UNKNOWN, 0},
                 {9500, 1, 500, 500},
                 {20, 1, METRIC_UNKNOWN, 500},
                 {120, 1, 100, 600},
                 {900000, 2, METRIC_UNKNOWN, 600},
                 {METRIC_UNKNOWN, 2, METRIC_UNKNOWN, 600},
                 {900040, 2, 20, 640}};
    for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++) {
        w->machine.value[METRIC_RECEIVE] = steps[i].value;
        w->machine.source[METRIC_RECEIVE] = steps[i].source;
        take_after(w, 1000);
        cr_assert_eq(w->store.machine->metrics.now[METRIC_RECEIVE], steps[i].rate, "step %zu", i);
        cr_assert_eq(w->store.machine->metrics.total[METRIC_RECEIVE], steps[i].total, "step %zu",
                     i);
    }
}

Test(store, sleep_is_a_gap_also_where_the_ring_had_yesterday)
{
    w->machine.value[METRIC_CPU] = 0;
    count_minutes(w, 2000);
    cr_assert_eq(ago(w, 1439, METRIC_MEMORY), 562);
    take_after(w, 100 * MINUTE);
    cr_assert_eq(w->store.machine->metrics.now[METRIC_CPU], METRIC_UNKNOWN);
    cr_assert_eq(ago(w, 0, METRIC_MEMORY), 2000);
    for (int i = 1; i <= 100; i++)
        cr_assert_eq(ago(w, i, METRIC_MEMORY), METRIC_UNKNOWN);
    cr_assert_eq(ago(w, 101, METRIC_MEMORY), 2000);
    cr_assert_eq(ago(w, 1440, METRIC_MEMORY), METRIC_UNKNOWN);
    take_after(w, 30000 * MINUTE);
    for (int i = 1; i < 1440; i++)
        cr_assert_eq(ago(w, i, METRIC_MEMORY), METRIC_UNKNOWN);
}

Test(store, a_clock_that_jumps_only_renames_the_minutes)
{
    static const int64_t walls[] = {NOON + 9999 * MINUTE, 0, -5, NOON - 60 * MINUTE};
    count_minutes(w, 10);
    cr_assert_eq(metrics_store_unix_minute(&w->store, w->now, w->wall), NOON / MINUTE + 10);
    for (size_t i = 0; i < sizeof(walls) / sizeof(walls[0]); i++) {
        w->wall.unix_ms = walls[i];
        take_after(w, 1000);
        cr_assert(ago(w, 1, METRIC_MEMORY) == 10 && ago(w, 9, METRIC_MEMORY) == 2);
    }
    cr_assert_eq(metrics_store_unix_minute(&w->store, w->now, w->wall), NOON / MINUTE - 60);
}

Test(store, a_restart_leaves_a_gap_as_long_as_the_daemon_was_off)
{
    count_minutes(w, 1500);
    restart(w, 20 * MINUTE + 31000);
    cr_assert_eq(ago(w, 20, METRIC_MEMORY), METRIC_UNKNOWN);
    for (uint64_t i = 21; i < 1440; i++)
        cr_assert_eq(ago(w, (int64_t)i, METRIC_MEMORY), 1521 - i);
    const struct metrics_series *vm = metrics_store_vm(&w->store, &w->vm.id);
    cr_assert_eq(
        metrics_series_get(vm, metrics_store_minute(&w->store, w->now) - 21, METRIC_MEMORY), 1500);
    restart(w, 1440 * MINUTE);
    for (int i = 0; i < 1440; i++)
        cr_assert_eq(ago(w, i, METRIC_MEMORY), METRIC_UNKNOWN);
}

Test(store, a_clock_that_is_set_soon_after_the_start_corrects_the_gap)
{
    count_minutes(w, 100);
    int64_t off_ms = w->wall.unix_ms;
    restart(w, -off_ms); /* 1970 */
    cr_assert_eq(ago(w, 2, METRIC_MEMORY), 100);
    w->machine.value[METRIC_MEMORY] = 7;
    take_after(w, 0);
    w->wall.unix_ms = off_ms + 300 * MINUTE;
    take_after(w, MINUTE);
    cr_assert(ago(w, 1, METRIC_MEMORY) == 7 && ago(w, 3, METRIC_MEMORY) == METRIC_UNKNOWN);
    cr_assert(ago(w, 302, METRIC_MEMORY) == 100 && ago(w, 303, METRIC_MEMORY) == 99);

    take_after(w, METRICS_CLOCK_SET_MINUTES * MINUTE);
    w->wall.unix_ms += 5000 * MINUTE;
    take_after(w, 1000);
    cr_assert_eq(ago(w, 302 + METRICS_CLOCK_SET_MINUTES, METRIC_MEMORY), 100);
}

Test(store, any_damage_to_the_file_is_noticed_and_a_later_version_is_told_apart)
{
    count_minutes(w, 5);
    struct ppn_writer file = save(w);
    end();
    begin();
    for (size_t i = 0; i < file.size; i++) {
        cr_assert(metrics_store_load(&w->store, ppn_slice(file.data, i), w->now, w->wall) ==
                  PPN_ERROR_CORRUPT);
        file.data[i] ^= 0x10;
        cr_assert(metrics_store_load(&w->store, ppn_written(&file), w->now, w->wall) ==
                  PPN_ERROR_CORRUPT);
        file.data[i] ^= 0x10;
    }
    file.data[7]++;
    file.size -= 8;
    metrics_file_add_checksum(&file);
    cr_assert(metrics_store_load(&w->store, ppn_written(&file), w->now, w->wall) ==
              PPN_ERROR_VERSION);
    cr_assert(w->store.vm_count == 0 && ago(w, 1, METRIC_MEMORY) == METRIC_UNKNOWN);
    free(file.data);
}

/* Every later release must read these bytes. */
Test(store, reads_a_file_of_version_1)
{
    static const char hex[] = "50504e46000000010000000001ba814000000000"
                              "0000000000000000000000000000000000000001"
                              "007d5400ffffffffffffffffffff021c0061"
                              "f6c92e5c93445ed2";
    uint8_t bytes[sizeof(hex)];
    struct ppn_writer file = {bytes, sizeof(bytes), strlen(hex) / 2, false};
    cr_assert(ppn_unhex(hex, bytes, file.size) == PPN_OK);
    cr_assert(metrics_store_load(&w->store, ppn_written(&file), w->now, w->wall) == PPN_OK);
    cr_assert(ago(w, 0, METRIC_CPU) == 125 && ago(w, 0, METRIC_MEMORY) == 1 << 30);
    cr_assert(ago(w, 0, METRIC_DISK) == METRIC_UNKNOWN && ago(w, 0, METRIC_BATTERY) == 97);
}

static uint64_t vm_ago(int64_t minutes, enum metric metric)
{
    uint32_t column = 0;
    while (metrics_column(METRICS_OF_VM, column) != metric)
        column++;
    return metrics_cell_value(metrics_series_get(metrics_store_vm(&w->store, &w->vm.id),
                                                 metrics_store_minute(&w->store, w->now) - minutes,
                                                 column));
}

/* Every later release must read these bytes. */
Test(store, a_vm_in_a_file_of_version_1_has_no_waits)
{
    static const char hex[] = "50504e46000000010000000001ba814000000001"
                              "0000000000000000000000000000000000000000"
                              "0100000000000000000000000000000000000002"
                              "0001000200030004000500060007"
                              "000b000c000d000e000f00100011";
    uint8_t bytes[sizeof(hex)];
    struct ppn_writer file = {bytes, sizeof(bytes), strlen(hex) / 2, false};
    cr_assert(ppn_unhex(hex, bytes, file.size) == PPN_OK);
    metrics_file_add_checksum(&file);

    cr_assert(metrics_store_load(&w->store, ppn_written(&file), w->now, w->wall) == PPN_OK);
    cr_assert(vm_ago(1, METRIC_CPU) == 1 && vm_ago(1, METRIC_TRANSMIT) == 7);
    cr_assert(vm_ago(0, METRIC_CPU) == 11 && vm_ago(0, METRIC_TRANSMIT) == 17);
    cr_assert_eq(vm_ago(1, METRIC_CPU_WAIT), METRIC_UNKNOWN);
    cr_assert_eq(vm_ago(0, METRIC_DISK_WAIT), METRIC_UNKNOWN);
}

Test(store, waits_are_means_per_cpu_and_per_request_and_outlast_a_restart)
{
    w->vm.cpus = 2;
    w->vm.value[METRIC_CPU_WAIT] = w->vm.value[METRIC_DISK_TIME] = 900000;
    w->vm.value[METRIC_DISK_REQUESTS] = 70;
    take_after(w, 0);
    const uint64_t *now = metrics_store_vm(&w->store, &w->vm.id)->metrics.now;
    cr_assert(now[METRIC_CPU_WAIT] == METRIC_UNKNOWN && now[METRIC_DISK_WAIT] == METRIC_UNKNOWN);

    w->vm.value[METRIC_CPU_WAIT] += 30000;
    w->vm.value[METRIC_DISK_TIME] += 4500;
    w->vm.value[METRIC_DISK_REQUESTS] += 3;
    take_after(w, MINUTE);
    cr_assert(now[METRIC_CPU_WAIT] == 250 && now[METRIC_DISK_WAIT] == 1500);

    take_after(w, MINUTE);
    cr_assert(now[METRIC_CPU_WAIT] == 0 && now[METRIC_DISK_WAIT] == METRIC_UNKNOWN);

    restart(w, 0);
    cr_assert(vm_ago(2, METRIC_CPU_WAIT) == 250 && vm_ago(2, METRIC_DISK_WAIT) == 1500);
    cr_assert(vm_ago(1, METRIC_CPU_WAIT) == 0 && vm_ago(1, METRIC_DISK_WAIT) == METRIC_UNKNOWN);
}

/* Lets 2 s pass, in which these requests are completed. Returns whether the VM waits for its disk:
 * 'Y', 'n' or '?'. */
static char disk_verdict(uint64_t requests, uint64_t each_us)
{
    for (uint32_t i = METRIC_DISK_TIME; i <= METRIC_DISK_OPERATIONS; i++) {
        uint64_t before = w->vm.value[i] == METRIC_UNKNOWN ? 0 : w->vm.value[i];
        w->vm.value[i] = before + requests * (i == METRIC_DISK_TIME ? each_us : 1);
    }
    take_after(w, 2000);

    const struct metrics *metrics = &metrics_store_vm(&w->store, &w->vm.id)->metrics;
    return "?nY"[bottlenecks_find(metrics, &w->vm.io_limits, false).of[BOTTLENECK_DISK_WAIT]];
}

Test(store, many_fast_requests_are_not_a_slow_disk)
{
    cr_assert_eq(disk_verdict(0, 0), '?');
    cr_assert_eq(disk_verdict(10000, 100), 'n');
    cr_assert_eq(disk_verdict(10000, 3000), 'Y');
}

Test(store, a_slow_disk_stays_slow_for_a_minute_unless_a_limit_explains_it)
{
    cr_assert_eq(disk_verdict(0, 0), '?');
    cr_assert_eq(disk_verdict(0, 0), '?', "no request was completed, so the disk may hang");
    cr_assert_eq(disk_verdict(1, 12000000), 'Y');
    for (uint64_t i = 1; i < 30; i++)
        cr_assert_eq(disk_verdict(i % 2, 100), 'Y');
    cr_assert_eq(disk_verdict(1, 100), 'n');

    cr_assert_eq(disk_verdict(20, 100000), 'Y');
    w->vm.io_limits.operations_per_s = 10;
    cr_assert_eq(disk_verdict(20, 100000), 'n');
}

Test(store, a_disk_hangs_if_a_thread_stays_in_one_sleep)
{
    w->vm.blocked = 7;
    cr_assert_eq(disk_verdict(0, 0), '?');
    w->vm.blocked = 8;
    cr_assert_eq(disk_verdict(0, 0), '?');
    cr_assert_eq(disk_verdict(5, 100), 'Y');
}

Test(store, a_disk_hangs_if_qemu_does_not_answer_although_it_is_not_stopped)
{
    w->vm.overdue = w->vm.stopped = true;
    cr_assert_eq(disk_verdict(0, 0), '?');
    w->vm.stopped = false;
    cr_assert_eq(disk_verdict(0, 0), 'Y');
}

Test(store, a_full_node_has_bounded_memory_while_vms_come_and_go)
{
    static struct metrics_reading vms[PPN_VMS_MAX];
    for (uint8_t round = 1; round <= 3; round++) {
        for (int i = 0; i < PPN_VMS_MAX; i++) {
            vms[i] = metrics_reading_unknown();
            vms[i].id = (struct ppn_request_id){{(uint8_t)i, i == 0 ? 1 : round}};
            vms[i].value[METRIC_MEMORY] = round;
        }
        w->now = ppn_after(w->now, ppn_seconds(1));
        metrics_store_take(&w->store, &w->machine, vms, PPN_VMS_MAX, w->now, w->wall);
        cr_assert_eq(w->store.vm_count, PPN_VMS_MAX);
        cr_assert_eq(metrics_store_vm(&w->store, &vms[9].id)->metrics.now[METRIC_MEMORY], round);
    }
    cr_assert(PPN_VMS_MAX * sizeof(struct metrics_series) < 7000000);
    cr_assert(metrics_file_size(&w->store) <= METRICS_FILE_MAX);
}

/* For any readings at any times, the report can be encoded and decoded, and the day can be
 * stored. */
Test(store, random_readings_stay_within_bounds)
{
    struct metrics_report *report =
        calloc(1, sizeof(*report) + PPN_VMS_MAX * sizeof(report->vms[0]));
    struct ppn_random random;
    static uint8_t bytes[WIRE_METRICS_MAX];
    ppn_random_init(&random, 7);
    for (int step = 0; step < 3000; step++) {
        for (int i = 0; i < METRICS_COUNT; i++)
            w->machine.value[i] = w->vm.value[i] =
                ppn_random_below(&random, UINT64_MAX) >> ppn_random_below(&random, 64);
        w->vm.cpus = (uint32_t)ppn_random_below(&random, 3);
        take_after(w, (int64_t)ppn_random_below(&random, 100000) >> step % 16);
        *report = (struct metrics_report){
            .has_machine = true, .machine.metrics = w->store.machine->metrics, .vm_count = 1};
        report->vms[0].metrics = w->store.vms[0]->metrics;
        struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
        cr_assert(wire_metrics_encode(report, &writer) == PPN_OK);
        cr_assert(wire_metrics_decode(ppn_written(&writer), report) == PPN_OK);
        cr_assert_arr_eq(report->machine.metrics.now, w->store.machine->metrics.now,
                         sizeof(report->machine.metrics.now));
    }
    int64_t minutes = ago(w, 5, METRIC_DISK) != METRIC_UNKNOWN ? 5 : 6; /* it may be a gap */
    uint64_t before = ago(w, minutes, METRIC_DISK);
    restart(w, 0);
    cr_assert(before != METRIC_UNKNOWN && ago(w, minutes, METRIC_DISK) == before);
    free(report);
}

Test(report, a_member_cannot_send_more_than_all_of_its_cpus)
{
    struct metrics_report *report =
        calloc(1, sizeof(*report) + PPN_VMS_MAX * sizeof(report->vms[0]));
    uint8_t bytes[256];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    *report = (struct metrics_report){.has_machine = true, .machine.metrics = metrics_unknown()};
    report->machine.metrics.now[METRIC_CPU] = 1000;
    cr_assert(wire_metrics_encode(report, &writer) == PPN_OK);
    ((uint8_t *)memmem(bytes, writer.size, "\xcd\x03\xe8", 3))[2]++;
    cr_assert(wire_metrics_decode(ppn_written(&writer), report) == PPN_ERROR_INVALID);
    free(report);
}

Test(report, the_waits_of_a_vm_on_0_6_0_are_unknown)
{
    static const char hex[] = "940100c09192c41001000000000000000000000000000000"
                              "93cd07d0"
                              "97cd03b60102030405069707c0c008090a0b";
    uint8_t bytes[sizeof(hex) / 2];
    struct metrics_report *report =
        calloc(1, sizeof(*report) + PPN_VMS_MAX * sizeof(report->vms[0]));
    cr_assert(ppn_unhex(hex, bytes, sizeof(bytes)) == PPN_OK);
    cr_assert(wire_metrics_decode(ppn_slice(bytes, sizeof(bytes)), report) == PPN_OK);

    const struct metrics *vm = &report->vms[0].metrics;
    cr_assert(vm->now[METRIC_CPU] == 950 && vm->total[METRIC_TRANSMIT] == 11);
    for (uint32_t i = METRIC_TEMPERATURE; i < METRICS_COUNT; i++)
        cr_assert(vm->now[i] == METRIC_UNKNOWN && vm->total[i] == METRIC_UNKNOWN);
    free(report);
}

/* ---- bottlenecks ---- */

Test(bottlenecks, each_has_its_own_cause_and_an_unknown_metric_clears_nothing)
{
    enum : uint64_t { U = METRIC_UNKNOWN, M = 1 << 20 };
    static const struct {
        uint64_t cpu, cpu_wait, disk_us, bytes_each_way, operations;
        struct ppn_io_limits limits;
        bool shrunk;
        const char *verdicts; /* in the order of enum bottleneck */
    } cases[] = {
        {899, 99, 499999, M, 50, {}, false, "nnnnn"},
        {500, 100, 0, 0, 0, {}, false, "Ynnnn"},
        {900, 0, 0, 0, 0, {}, true, "nYnnY"},
        {10, 0, 500000, M, 50, {}, false, "nnYnn"},
        {10, 0, 900000, M, 50, {10 * M, 100}, false, "nnYnn"},
        {10, 0, 900000, 4 * M, 50, {10 * M, 100}, false, "nnnYn"},
        {10, 0, 900000, M, 80, {10 * M, 100}, false, "nnnYn"},
        {10, 0, 1000, M, 80, {0, 100}, false, "nnnnn"}, /* near its limit, but not held up */
        {950, U, U, M, U, {}, false, "?Y?nn"},          /* 0.6.0 */
        {950, U, U, M, U, {M, 0}, true, "?Y??Y"},
        {10, 0, 900000, U, U, {0, 100}, false, "nn??n"},
        {U, U, U, U, U, {M, 10}, false, "????n"},
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct metrics metrics = metrics_unknown();
        char verdicts[BOTTLENECKS + 1] = {};
        metrics.now[METRIC_CPU] = cases[i].cpu;
        metrics.now[METRIC_CPU_WAIT] = cases[i].cpu_wait;
        metrics.now[METRIC_DISK_TIME] = cases[i].disk_us;
        metrics.now[METRIC_DISK_READ] = metrics.now[METRIC_DISK_WRITE] = cases[i].bytes_each_way;
        metrics.now[METRIC_DISK_OPERATIONS] = cases[i].operations;
        metrics.now[METRIC_DISK_WAIT] = cases[i].disk_us == U ? U : 3000;
        enum bottleneck_verdict slow = bottleneck_of_disk(&metrics, &cases[i].limits).slow;
        metrics.now[METRIC_DISK_SLOW] = slow == BOTTLENECK_UNKNOWN ? U : slow == BOTTLENECK_YES;

        struct bottlenecks found = bottlenecks_find(&metrics, &cases[i].limits, cases[i].shrunk);
        for (uint32_t b = 0; b < BOTTLENECKS; b++)
            verdicts[b] = "?nY"[found.of[b]];
        cr_assert_str_eq(verdicts, cases[i].verdicts, "case %zu: %s", i, verdicts);
    }
}

/* ---- QEMU ---- */

Test(qemu, disks_are_added_up_and_merged_requests_are_one_operation)
{
    json_t *stats = json_pack("{si si si si si si si si si}", "rd_bytes", 512, "wr_bytes", 1024,
                              "rd_operations", 2, "wr_operations", 8, "wr_merged", 5,
                              "flush_operations", 1, "rd_total_time_ns", 1000, "wr_total_time_ns",
                              20000, "flush_total_time_ns", 300000);
    json_t *reply = json_pack("[{sO} {si} s {so}]", "stats", stats, "stats", 1, "", "stats", stats);
    struct metrics_reading reading = metrics_reading_unknown();

    struct vm_disk_totals disks = vm_blockstats_sum(nullptr, nullptr);
    qemu_disk_counters_apply(&disks, &reading);
    cr_assert_eq(reading.value[METRIC_DISK_TIME], METRIC_UNKNOWN);

    disks = vm_blockstats_sum(reply, nullptr);
    qemu_disk_counters_apply(&disks, &reading);
    cr_assert(reading.value[METRIC_DISK_READ] == 1024 && reading.value[METRIC_DISK_WRITE] == 2048);
    cr_assert(reading.value[METRIC_DISK_TIME] == 642 && reading.value[METRIC_DISK_REQUESTS] == 22);
    cr_assert_eq(reading.value[METRIC_DISK_OPERATIONS], 10);
    cr_assert(disks.reads == 4 && disks.read_duration_ns == 2000);
    json_decref(reply);
}

Test(qemu, threads_are_accepted_only_for_as_many_cpus_as_the_vm_has)
{
    json_t *reply = json_pack("[{si} {si}]", "thread-id", 43, "thread-id", -1);
    pid_t *threads = qemu_vcpu_threads(reply, 2);

    cr_assert(threads != nullptr && threads[0] == 43 && threads[1] == 0);
    cr_assert(qemu_vcpu_threads(reply, 1) == nullptr && qemu_vcpu_threads(reply, 3) == nullptr);
    cr_assert_null(qemu_vcpu_threads(nullptr, 2));
    free(threads);
    json_decref(reply);
}

/* ---- /proc and /sys ---- */

static char root[] = "/tmp/ppn-figures-XXXXXX";

static void make_root(void)
{
    cr_assert(mkdtemp(root) != NULL);
}

static void remove_root(void)
{
    cr_assert(os_directory_remove("/tmp", root + strlen("/tmp/"), NULL) == PPN_OK);
}

static void plant(const char *path, const char *text)
{
    char full[512];
    (void)snprintf(full, sizeof(full), "%s%s", root, path);
    char *slash = strrchr(full, '/');
    *slash = '\0';
    cr_assert(os_directory_make_all(full, 0700, NULL) == PPN_OK);
    *slash = '/';
    FILE *file = fopen(full, "w");
    cr_assert(file != NULL && fputs(text, file) >= 0 && fclose(file) == 0);
}

static struct metrics_reading machine(void)
{
    struct metrics_reading reading = metrics_reading_unknown();
    host_count_machine(root, &reading);
    return reading;
}

TestSuite(counters, .init = make_root, .fini = remove_root);

static struct metrics_reading process_in_state(char state, const char *schedstat)
{
    struct metrics_reading reading = metrics_reading_unknown();
    char stat[128];
    (void)snprintf(stat, sizeof(stat), "7 (a) D b) %c 1 1 1 0 0 0 0 0 0 0 5 6 0 0 20 0 2 0 9 9 9\n",
                   state);
    plant("/proc/7/stat", stat);
    plant("/proc/7/task/8/stat", stat);
    plant("/proc/7/task/8/schedstat", schedstat);

    host_count_process(root, 7, &reading);
    return reading;
}

Test(counters, a_blocked_thread_is_recognised_until_it_runs)
{
    uint64_t blocked = process_in_state('D', "10 20 3\n").blocked;
    cr_assert(blocked != 0 && blocked == process_in_state('D', "10 20 3\n").blocked);
    cr_assert_neq(process_in_state('D', "11 20 4\n").blocked, blocked);
    cr_assert_eq(process_in_state('D', "0 0 0\n").blocked, 0);
    cr_assert_eq(process_in_state('S', "10 20 3\n").blocked, 0);
    cr_assert(process_in_state('T', "").stopped && !process_in_state('S', "").stopped);
}

Test(counters, each_byte_of_a_disk_counts_once)
{
    cr_assert_eq(machine().value[METRIC_CPU], METRIC_UNKNOWN);
    plant("/proc/stat", "cpu  100 20 3 9999 888 4 5 77 60 0\ncpu0 1\ncpu1 1\nintr 5 6\n");
    plant("/proc/diskstats", "   8   0 sda 1 0 10 0 1 0 20 0 0 0 0\n"
                             "   8   1 sda1 1 0 10 0 1 0 20 0 0 0 0\n"
                             " 253   0 dm-0 1 0 10 0 1 0 20 0 0 0 0\n"
                             " 259   0 nvme0c0n1 1 0 1 0 1 0 2 0 0 0 0\n"
                             " 259   1 nvme0n1 1 0 1 0 1 0 2 0 0 0 0\n");
    plant("/sys/block/sda/device", "");
    plant("/sys/block/nvme0c0n1/device", "");
    plant("/sys/block/nvme0c0n1/hidden", "1\n");
    struct metrics_reading before = machine();
    plant("/sys/block/nvme0n1/device", "");
    struct metrics_reading now = machine();
    cr_assert(now.cpus == 2 && now.value[METRIC_CPU] == 1320);
    cr_assert(now.value[METRIC_DISK_READ] == 5632 && now.value[METRIC_DISK_WRITE] == 11264);
    cr_assert_neq(now.source[METRIC_DISK_READ], before.source[METRIC_DISK_READ]);
}

static void count_interface(void *count, const struct metrics_device *interface)
{
    (void)interface;
    ++*(int *)count;
}

Test(counters, nics_count_and_in_a_container_any_interface)
{
    struct metrics_reading reading = metrics_reading_unknown();
    int count = 0;
    plant("/proc/net/dev", "Inter-|   Receive\n face |bytes    packets\n"
                           "    lo: 1000 1 0 0 0 0 0 0 1000 1\n"
                           "enp0s25:12345678901 1 0 0 0 0 0 0 7 1\n"
                           "   br0: 100 1 0 0 0 0 0 0 100 1\n"
                           "ppnvm0: 2000 1 0 0 0 0 0 0 2000 1\n");
    host_count_network(root, &reading, count_interface, &count);
    cr_assert(count == 4 && reading.value[METRIC_TRANSMIT] == 107);
    plant("/sys/class/net/enp0s25/device", "");
    host_count_network(root, &reading, count_interface, &count);
    cr_assert(reading.value[METRIC_RECEIVE] == 12345678901 && reading.value[METRIC_TRANSMIT] == 7);
}

Test(counters, the_temperature_is_that_of_the_processor)
{
    plant("/sys/class/hwmon/hwmon0/name", "drivetemp\n");
    plant("/sys/class/hwmon/hwmon0/temp1_input", "99000\n");
    plant("/sys/class/thermal/thermal_zone0/type", "acpitz\n");
    plant("/sys/class/thermal/thermal_zone0/temp", "-273200\n");
    cr_assert_eq(machine().value[METRIC_TEMPERATURE], METRIC_UNKNOWN);
    plant("/sys/class/thermal/thermal_zone0/temp", "70000\n");
    cr_assert_eq(machine().value[METRIC_TEMPERATURE], 700);
    plant("/sys/class/hwmon/hwmon1/name", "coretemp\n");
    plant("/sys/class/hwmon/hwmon1/temp2_input", "51000\n");
    plant("/sys/class/hwmon/hwmon1/temp3_input", "54500\n");
    plant("/sys/class/hwmon/hwmon1/temp4_input", "255000\n");
    cr_assert_eq(machine().value[METRIC_TEMPERATURE], 545);
}

Test(counters, a_process_cannot_forge_its_figures_by_its_name)
{
    struct metrics_reading reading = metrics_reading_unknown();
    plant("/proc/42/stat", "42 (a) R 1 2\n3) S 1 42 42 0 -1 4194560 9 0 0 0 150 50 0 0 20 0 3 0 "
                           "8888 123456 0 18446744073709551615\n");
    host_count_process(root, 42, &reading);
    cr_assert(reading.value[METRIC_CPU] == 2000 && reading.source[METRIC_CPU] == 8888);
    cr_assert_eq(reading.value[METRIC_MEMORY], 0);
}

Test(counters, cpu_wait_is_unknown_unless_every_thread_has_statistics)
{
    static const pid_t threads[] = {43, 44};
    struct metrics_reading reading = metrics_reading_unknown();

    plant("/proc/42/task/43/schedstat", "13000000000 42000000000 900\n");
    host_count_cpu_wait(root, 42, threads, 2, &reading);
    plant("/proc/42/task/44/schedstat", "0 0 0\n");
    host_count_cpu_wait(root, 42, threads, 2, &reading);
    cr_assert_eq(reading.value[METRIC_CPU_WAIT], METRIC_UNKNOWN);

    plant("/proc/42/task/44/schedstat", "5 7000000 1\n");
    host_count_cpu_wait(root, 42, threads, 2, &reading);
    cr_assert_eq(reading.value[METRIC_CPU_WAIT], 42007);
}
