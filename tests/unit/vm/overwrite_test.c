// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/slice.h"
#include "lib/os/os_file.h"
#include "vm/disk/vm_overwrite.h"
#include "vm/host/state/vm_conversion_files.h"

enum { MIB = 1 << 20, STEPS_MAX = 16 };

static uint8_t piece[MIB];

static void fill(int fd, off_t at, size_t size)
{
    memset(piece, 'x', size);
    cr_assert_eq(pwrite(fd, piece, size, at), (ssize_t)size);
}

Test(overwrite, all_data_becomes_zeros_in_steps_and_holes_stay)
{
    const off_t far = (off_t)4 * VM_OVERWRITE_STEP_BYTES;
    int fd = memfd_create("disk", MFD_CLOEXEC);
    struct stat before, after;
    uint64_t offset = 0, written = 0;
    for (off_t at = MIB; at <= VM_OVERWRITE_STEP_BYTES + MIB; at += MIB)
        fill(fd, at, MIB);
    fill(fd, far, 100);
    cr_assert_eq(fstat(fd, &before), 0);

    cr_assert(vm_overwrite_step(fd, &offset, &written));
    cr_expect_eq(written, VM_OVERWRITE_STEP_BYTES);
    cr_assert(vm_overwrite_step(fd, &offset, &written));
    cr_expect_eq(offset, VM_OVERWRITE_END);

    cr_assert_eq(fstat(fd, &after), 0);
    cr_expect_eq(after.st_size, before.st_size);
    cr_expect_eq(after.st_blocks, before.st_blocks);
    for (off_t at = 0; at <= far; at += MIB) {
        ssize_t got = pread(fd, piece, MIB, at);
        cr_assert(got > 0 && ppn_all_zero(piece, (size_t)got), "at %lld", (long long)at);
    }
    close(fd);
}

Test(overwrite, a_file_that_takes_no_write_is_a_failure)
{
    int fd = memfd_create("disk", MFD_CLOEXEC | MFD_ALLOW_SEALING);
    uint64_t offset = 0, written = 0;
    fill(fd, 0, MIB);
    cr_assert_eq(fcntl(fd, F_ADD_SEALS, F_SEAL_WRITE), 0);
    cr_expect_not(vm_overwrite_step(fd, &offset, &written));
    cr_expect_eq(written, 0);
    close(fd);
}

static int old_file(const char *path)
{
    int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    fill(fd, 0, MIB);
    return fd;
}

static bool is_intact(int fd)
{
    return pread(fd, piece, MIB, 0) == MIB && memchr(piece, 0, MIB) == NULL;
}

Test(overwrite, a_conversion_spares_a_file_with_a_second_name_or_a_reader)
{
    char folder[] = "/tmp/ppn-overwrite-test-XXXXXX";
    struct vm_wipe wipe = {0};
    cr_assert_not_null(mkdtemp(folder));
    cr_assert_eq(chdir(folder), 0);
    cr_assert_eq(mkdir(VM_CONVERSION_OLD, 0700), 0);
    close(old_file(VM_CONVERSION_OLD "/alone"));
    close(old_file(VM_CONVERSION_OLD "/linked"));
    cr_assert_eq(link(VM_CONVERSION_OLD "/linked", "backup"), 0);
    int reader = old_file(VM_CONVERSION_OLD "/open");

    for (int step = 0; step < STEPS_MAX && !wipe.done; step++)
        vm_conversion_wipe(folder, &wipe);

    int backup = open("backup", O_RDONLY | O_CLOEXEC);
    cr_expect(wipe.done && wipe.skipped);
    cr_expect_eq(wipe.wiped_bytes, MIB);
    cr_expect_not(os_file_exists(VM_CONVERSION_OLD));
    cr_expect(is_intact(backup));
    cr_expect(is_intact(reader));
    close(backup);
    close(reader);
    cr_expect_eq(os_delete(folder, NULL), PPN_OK);
}
