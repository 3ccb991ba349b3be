// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <sys/mman.h>
#include <unistd.h>

#include "../../support/checkpoint.h"

#define DISK_BYTES (UINT64_C(4) << 30)

/* These straddle the borders of the L2 tables, and leave one table unused. */
static const uint32_t numbers[] = {3, 4, 1023, 1024, 1500, 3100, 4095};
enum { COUNT = sizeof(numbers) / sizeof(numbers[0]), RECORD_BYTES = 52 };

static struct vm_stream_file file;

static uint32_t resume(int fd, const char *backup)
{
    struct restic_checkpoint checkpoint;
    cr_assert_eq(restic_checkpoint_resume(&file, fd, backup, DISK_BYTES, &checkpoint), 0);
    return checkpoint.taken;
}

static void add(uint32_t from, uint32_t end, uint8_t value)
{
    uint8_t bytes[VM_STREAM_ALIGNMENT];
    memset(bytes, value, sizeof(bytes));

    for (uint32_t i = from; i < end; i++) {
        struct vm_extent extent = {VM_EXTENT_DATA, (uint64_t)numbers[i] << RESTIC_PIECE_BITS,
                                   sizeof(bytes), bytes};
        cr_assert_eq(vm_stream_file_add(&file, &extent), 0);
    }
}

static int file_with_checkpoint(uint32_t taken)
{
    int fd = memfd_create("disk", MFD_CLOEXEC);
    cr_assert_eq(resume(fd, "backup"), 0);

    add(0, taken, 1);
    cr_assert_eq(
        restic_checkpoint_save(&file, "backup", &(struct restic_checkpoint){numbers[taken], taken}),
        0);
    return fd;
}

static void assert_same_files(int one, int other)
{
    static uint8_t a[VM_STREAM_CLUSTER], b[VM_STREAM_CLUSTER];
    off_t size = lseek(one, 0, SEEK_END);
    cr_assert_eq(size, lseek(other, 0, SEEK_END));

    for (off_t at = 0; at < size; at += VM_STREAM_CLUSTER)
        cr_assert(pread(one, a, sizeof(a), at) > 0 && pread(other, b, sizeof(b), at) > 0 &&
                  memcmp(a, b, sizeof(a)) == 0);
}

/* The second attempt writes zeros, which are skipped, so any remains of the first would show. */
Test(restic_checkpoint, a_resumed_file_equals_an_uninterrupted_one)
{
    for (uint32_t taken = 0; taken < COUNT; taken++) {
        int expected = file_with_checkpoint(taken);
        add(taken, COUNT, 0);
        cr_assert_eq(vm_stream_file_finish(&file), 0);

        for (uint32_t reached = taken; reached <= COUNT; reached++) {
            int fd = file_with_checkpoint(taken);
            add(taken, reached, 2);
            cr_assert(reached % 2 == 0 || vm_stream_file_finish(&file) == 0);

            cr_assert_eq(resume(fd, "backup"), taken);
            for (uint32_t i = 0; i < COUNT; i++) {
                bool has;
                cr_assert_eq(
                    vm_stream_file_has(&file, (uint64_t)numbers[i] << RESTIC_PIECE_BITS, &has), 0);
                cr_assert_eq(has, i < taken);
            }

            add(taken, COUNT, 0);
            cr_assert_eq(vm_stream_file_finish(&file), 0);
            assert_same_files(fd, expected);
            close(fd);
        }
        close(expected);
    }
}

Test(restic_checkpoint, a_damaged_or_foreign_checkpoint_starts_over)
{
    for (off_t i = 0; i <= RECORD_BYTES; i++) {
        int fd = file_with_checkpoint(2);
        uint8_t byte;
        cr_assert_eq(pread(fd, &byte, 1, VM_STREAM_CLUSTER / 2 + i), 1);
        byte ^= 1;
        cr_assert_eq(pwrite(fd, &byte, 1, VM_STREAM_CLUSTER / 2 + i), 1);

        cr_assert_eq(resume(fd, i < RECORD_BYTES ? "backup" : "another"), 0);
        cr_assert_eq(lseek(fd, 0, SEEK_END), 0);
        close(fd);
    }
}

Test(restic_checkpoint, any_fields_give_a_plausible_file_or_an_empty_one)
{
    static uint64_t draws[1000][4];
    unsigned accepted = 0;
    randombytes_buf_deterministic(draws, sizeof(draws), (const uint8_t[randombytes_SEEDBYTES]){1});

    /* The shifts make small numbers as likely as large ones. */
    for (size_t i = 0; i < sizeof(draws) / sizeof(draws[0]); i++) {
        const uint64_t *draw = draws[i];
        uint8_t record[CHECKPOINT_BYTES];
        struct ppn_writer out = ppn_writer(record, sizeof(record));
        uint32_t version = draw[0] % 8 == 0 ? 2 : 1;

        ppn_write_u32(&out, version);
        ppn_write_u32(&out, (uint32_t)(draw[1] >> (48 + draw[1] % 16)));
        ppn_write_u32(&out, (uint32_t)(draw[2] >> (48 + draw[2] % 16)));
        ppn_write_u64(&out, draw[3] >> draw[3] % 64);

        bool resumed = checkpoint_try(record, true);
        cr_assert(!resumed || version == 1);
        accepted += resumed;
    }
    cr_assert_gt(accepted, 10);
}
