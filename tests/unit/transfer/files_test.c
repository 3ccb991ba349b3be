// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <fcntl.h>
#include <sched.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/os/os_delete.h"
#include "lib/os/os_sha256.h"
#include "lib/os/os_sparse.h"

enum { MIB = 1 << 20, LARGE = 2 * OS_DELETE_STEP_BYTES + MIB };

static char folder[] = "/tmp/ppn-files-test.XXXXXX";

static void enter(void)
{
    cr_assert_not_null(mkdtemp(folder));
    cr_assert_eq(chdir(folder), 0);
}

static void leave(void)
{
    cr_assert_eq(os_delete(folder, NULL), PPN_OK);
}

TestSuite(files, .init = enter, .fini = leave);

static int large_file(const char *name)
{
    int fd = open(name, O_RDWR | O_CREAT, 0600);
    cr_assert_eq(posix_fallocate(fd, 0, LARGE), 0);
    return fd;
}

static struct stat settled(int fd)
{
    struct stat info;
    while (os_delete_pending_bytes() > 0)
        sched_yield();
    cr_assert_eq(fstat(fd, &info), 0);
    return info;
}

Test(files, a_deleted_file_is_emptied_in_the_background)
{
    cr_assert_eq(mkdir("vm", 0700), 0);
    close(large_file("vm/disk"));
    int watch = open("vm/disk", O_PATH); /* does not count as having it open */
    cr_assert_eq(os_delete("./vm", NULL), PPN_OK);
    cr_expect_neq(access("vm", F_OK), 0);
    cr_expect_eq(settled(watch).st_size, 0);
}

Test(files, a_file_that_somebody_still_has_keeps_its_content)
{
    int reader = large_file("open"), copy;
    close(large_file("linked"));
    cr_assert_eq(link("linked", "backup"), 0);
    cr_assert_eq(symlink("backup", "pointer"), 0);
    copy = open("backup", O_PATH);
    cr_assert_eq(os_delete("pointer", NULL), PPN_OK);
    cr_assert_eq(os_delete("linked", NULL), PPN_OK);
    cr_assert_eq(os_delete("open", NULL), PPN_OK);
    cr_expect_eq(settled(reader).st_size, LARGE);
    cr_expect_eq(settled(copy).st_size, LARGE);
}

Test(files, zeros_become_holes_and_are_hashed_like_data)
{
    static uint8_t bytes[MIB], back[2 * MIB];
    struct os_sparse file = {.fd = open("sparse", O_RDWR | O_CREAT, 0600)};
    struct os_sha256 sha = {0};
    struct ppn_hash streamed, complete;
    bytes[0] = bytes[70000] = bytes[MIB - 1] = 1;
    cr_assert_eq(os_sparse_write(&file, 100, ppn_slice(bytes, MIB)), 0);
    cr_assert_eq(os_sparse_clear(&file, 65536, 65536), 0);
    cr_assert_eq(os_sparse_finish(&file, sizeof(back)), 0);
    cr_expect_leq(settled(file.fd).st_blocks * 512, 3L * OS_SPARSE_BLOCK);
    cr_expect_eq(os_sparse_next_data(file.fd, MIB + MIB / 2), UINT64_MAX);
    cr_assert_eq(os_sparse_read(file.fd, 0, back, sizeof(back)), 0);
    bytes[70000] = 0;
    os_sha256_begin(&sha);
    os_sha256_add_zeros(&sha, 100);
    os_sha256_add(&sha, ppn_slice(bytes, MIB));
    os_sha256_add_zeros(&sha, MIB - 100);
    os_sha256_end(&sha, &streamed);
    crypto_hash_sha256(complete.bytes, back, sizeof(back));
    cr_expect(ppn_hash_equal(&streamed, &complete));
}
