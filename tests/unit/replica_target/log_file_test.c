// SPDX-License-Identifier: ISC
/* The file of a write log, torn and damaged at random, and the choice of what to replay. */
#include <criterion/criterion.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "../../fuzz/fuzz.h"
#include "lib/base/random.h"
#include "vm/write_log/core/write_log_scan.h"
#include "vm/write_log/store/log_file.h"

enum { LOG = 77, DISK_BYTES = 1 << 30, SECTOR = 512, FILE_MAX = 8 * LOG_FILE_SEGMENT };

static struct ppn_random dice;
static struct log_file file;
static uint8_t batch[WRITE_LOG_RECORD_MAX];
static uint64_t trimmed;

static uint64_t below(uint64_t limit)
{
    return ppn_random_below(&dice, limit);
}

static void begin(uint64_t seed)
{
    ppn_random_init(&dice, seed);
    trimmed = 0;
    int fd = file.fd ? file.fd : memfd_create("log", MFD_CLOEXEC);
    cr_assert_eq(log_file_begin(&file, fd, LOG, (struct ppn_hash_key){seed, 1}), 0);
}

/* The data is what `batch` holds. A record's time is its position. */
static int append(enum write_log_kind kind, uint64_t offset, uint64_t bytes, uint32_t count)
{
    uint64_t position = file.mark.position;
    struct write_log_record record = {kind, 0, position, offset, bytes, (int64_t)position, trimmed};
    write_log_record_encode(&record, batch);
    return log_file_append(&file, ppn_slice(batch, write_log_record_size(&record)), count, &record);
}

static void add(enum write_log_kind kind, uint64_t offset, uint64_t bytes)
{
    PPN_ASSERT(append(kind, offset, bytes, 1) == 0 && log_file_mark(&file, false) == 0);
}

static void add_writes(uint64_t count)
{
    for (uint64_t i = 0; i < count; i++) {
        memset(batch, 1 + (int)below(255), sizeof(batch));
        add(WRITE_LOG_WRITE, 0, 1 + below(below(2) ? WRITE_LOG_DATA_MAX : LOG_FILE_PAGE));
        if (below(4) == 0)
            add(WRITE_LOG_HEARTBEAT, 0, 0);
    }
}

static void add_checkpoint(uint8_t point, uint64_t from)
{
    memset(batch + WRITE_LOG_HEADER, point, WRITE_LOG_POINT_SIZE);
    add(WRITE_LOG_CHECKPOINT, from, WRITE_LOG_POINT_SIZE);
}

static void add_round(uint8_t point)
{
    uint64_t from = file.mark.position;
    add_writes(below(5));
    add_checkpoint(point, from);
    trimmed = from;
    add_writes(below(30));
}

struct reading {
    struct write_log_scan scan;
    uint64_t count, position,
        file_offset; /* the last two are of one untrimmed record, drawn evenly */
    uint64_t checkpoint;
};

static void take(void *context, const struct write_log_record *record, const uint8_t *data,
                 uint64_t file_offset)
{
    struct reading *reading = context;
    write_log_scan_add(&reading->scan, record, data);
    if (record->kind == WRITE_LOG_CHECKPOINT)
        reading->checkpoint = record->position;
    if (record->bytes > 0 && record->position >= trimmed && below(++reading->count) == 0) {
        reading->position = record->position;
        reading->file_offset =
            below(2) ? file_offset + below(record->bytes) : file_offset - 1 - below(96);
    }
}

static struct reading read_for(uint8_t point)
{
    struct log_file_index index;
    struct reading reading = {.scan = {.log = LOG, .disk_bytes = DISK_BYTES}};
    memset(reading.scan.point, point, WRITE_LOG_POINT_SIZE);
    cr_assert(log_file_index(&index, file.fd) == 0 && index.log == LOG);
    log_file_each(&index, 0, take, &reading);
    free(index.batches);
    return reading;
}

static void flip(uint64_t file_offset)
{
    uint8_t byte = 0;
    PPN_ASSERT(pread(file.fd, &byte, 1, (off_t)file_offset) == 1);
    byte ^= 4;
    PPN_ASSERT(pwrite(file.fd, &byte, 1, (off_t)file_offset) == 1);
}

/* Each sector of a page that has changed is old, new or garbage afterwards. */
static void tear(const uint8_t *before)
{
    uint8_t page[LOG_FILE_PAGE];
    for (off_t at = 0; pread(file.fd, page, sizeof(page), at) > 0; at += LOG_FILE_PAGE) {
        if (memcmp(page, before + at, sizeof(page)) == 0 || below(3) == 0)
            continue;
        for (size_t i = 0; i < sizeof(page); i += SECTOR) {
            if (below(2))
                memcpy(page + i, before + at + i, SECTOR);
            else if (below(2))
                memset(page + i, 0x5a, SECTOR);
        }
        PPN_ASSERT(pwrite(file.fd, page, sizeof(page), at) == sizeof(page));
    }
}

/* All seeds share one file, so each log lies on the remains of others with the same id. */
Test(log_file, a_torn_batch_harms_nothing_that_was_synced)
{
    static uint8_t before[FILE_MAX];
    uint32_t lost = 0;
    for (uint64_t seed = 1; seed <= 30; seed++) {
        begin(seed);
        uint8_t rounds = (uint8_t)(1 + below(12));
        for (uint8_t point = 1; point <= rounds; point++)
            add_round(point);
        uint64_t synced = file.mark.position;
        cr_assert_lt(pread(file.fd, before, FILE_MAX, 0), FILE_MAX / 2, "it recycles");
        cr_assert_eq(append(WRITE_LOG_WRITE, 0, 1 + below(9000), 1), 0);
        tear(before);
        struct write_log_scan scan = read_for(rounds).scan;
        cr_assert(scan.found && !scan.damaged && scan.from == trimmed, "seed %d", (int)seed);
        cr_assert(scan.end == synced || scan.end == file.mark.position);
        lost += scan.end == synced;
    }
    cr_assert(lost > 0 && lost < 30);
}

Test(log_file, damage_leaves_a_prefix_that_has_the_checkpoint_or_nothing)
{
    for (uint64_t seed = 1; seed <= 40; seed++) {
        begin(seed);
        add_round(1);
        add_round(2);
        struct reading complete = read_for(2);
        flip(complete.file_offset);
        struct write_log_scan scan = read_for(2).scan;
        cr_assert_eq(scan.found, complete.position > complete.checkpoint, "seed %d", (int)seed);
        cr_assert(!scan.found || (scan.damaged && scan.end == complete.position &&
                                  (uint64_t)scan.unix_ms <= scan.end));
    }
}

Test(log_file, a_missing_end_is_damage)
{
    begin(1);
    add_checkpoint(1, 0);
    add_writes(5);
    cr_assert(log_file_mark(&file, true) == 0 && ftruncate(file.fd, 3L * LOG_FILE_PAGE) == 0);
    cr_assert(read_for(1).scan.damaged);
}

Test(log_file, a_guest_cannot_imitate_a_batch)
{
    uint8_t stolen[LOG_FILE_PAGE];
    begin(1);
    add_checkpoint(9, 0);
    cr_assert_eq(pread(file.fd, stolen, sizeof(stolen), 2L * LOG_FILE_PAGE), LOG_FILE_PAGE);
    begin(2);
    memcpy(batch + LOG_FILE_PAGE - WRITE_LOG_HEADER, stolen, sizeof(stolen));
    add(WRITE_LOG_WRITE, 0, 3UL * LOG_FILE_PAGE);
    flip(2UL * LOG_FILE_PAGE);
    cr_assert(!read_for(9).scan.found);
}

Test(log_file, it_shrinks_when_the_guest_is_quiet)
{
    begin(1);
    add_writes(300);
    cr_assert_gt(lseek(file.fd, 0, SEEK_END), 4L * LOG_FILE_SEGMENT);
    for (uint8_t point = 1; point <= 2; point++) {
        trimmed = file.mark.position;
        add_checkpoint(point, trimmed);
        for (int i = 0; i < 8; i++)
            add(WRITE_LOG_HEARTBEAT, 0, 0);
        struct write_log_scan scan = read_for(point).scan;
        cr_assert(scan.found && !scan.damaged && (uint64_t)scan.unix_ms == file.mark.position);
    }
    cr_assert_eq(lseek(file.fd, 0, SEEK_END), 2L * (LOG_FILE_SEGMENT + LOG_FILE_PAGE));
}

Test(log_file, records_and_segments_are_limited)
{
    begin(1);
    cr_assert_eq(append(WRITE_LOG_ZERO, 0, 1, LOG_FILE_RECORDS_MAX), 0);
    cr_assert_eq(append(WRITE_LOG_ZERO, 0, 1, 1), EFBIG);
    begin(2);
    for (uint32_t i = 0; i < LOG_FILE_SEGMENTS_MAX; i++) {
        cr_assert(ftruncate(file.fd, 0) == 0 && append(WRITE_LOG_ZERO, 0, 1, 1) == 0);
        file.used = LOG_FILE_SEGMENT - LOG_FILE_PAGE;
    }
    cr_assert_eq(append(WRITE_LOG_ZERO, 0, 1, 1), EFBIG);
}

Test(log_file, the_latest_checkpoint_counts_and_a_write_beyond_the_disk_is_a_gap)
{
    begin(1);
    add_checkpoint(1, 0);
    uint64_t from = file.mark.position;
    add_checkpoint(1, from);
    uint64_t end = file.mark.position;
    add(WRITE_LOG_ZERO, DISK_BYTES - 1, 2);
    add_checkpoint(1, end);
    struct write_log_scan scan = read_for(1).scan;
    cr_assert(scan.found && scan.damaged && scan.from == from && scan.end == end);
}

Test(log_file, any_records_can_be_read)
{
    uint8_t sample[1024], bytes[sizeof(sample)];
    FILE *seed = fopen(SAMPLE, "rbe");
    PPN_ASSERT(seed);
    size_t size = fread(sample, 1, sizeof(sample), seed);
    cr_assert(fclose(seed) == 0 && size > 0);
    ppn_random_init(&dice, 1);
    for (size_t i = 0; i < size; i++) {
        memcpy(bytes, sample, size);
        bytes[i] ^= (uint8_t)(1 << below(8));
        cr_assert_eq(LLVMFuzzerTestOneInput(bytes, below(4) ? size : below(size)), 0);
    }
}
