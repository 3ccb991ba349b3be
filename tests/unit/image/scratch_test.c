// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <errno.h>
#include <sodium.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/unpack/scratch_file.h"

enum { FILE_MAX = 1024 * 1024, BLOCK = 4096 };

static int new_scratch(void)
{
    int fd = memfd_create("scratch", 0);
    cr_assert_eq(scratch_encrypt(fd), 0);
    return fd;
}

/* Sizes around the edges of a block are the most likely. */
static size_t random_size(unsigned *seed)
{
    static const size_t limits[] = {1, 3, BLOCK, (size_t)20 * BLOCK};
    return (size_t)(rand_r(seed) % 3) * BLOCK + (size_t)rand_r(seed) % limits[rand_r(seed) % 4];
}

Test(scratch, any_range_reads_back_as_it_was_written)
{
    static uint8_t model[FILE_MAX], got[FILE_MAX];

    for (unsigned round = 0; round < 40; round++) {
        const uint8_t stream[randombytes_SEEDBYTES] = {(uint8_t)round};
        unsigned seed = round;
        int fd = new_scratch();
        size_t end = 0;
        memset(model, 0, sizeof(model));

        for (int piece = 0; piece < 4; piece++) {
            size_t at = end + random_size(&seed), size = random_size(&seed);
            randombytes_buf_deterministic(model + at, size, stream);
            cr_assert_eq(scratch_write(fd, at, model + at, size), 0);
            end = at + size;
        }
        end += random_size(&seed);
        cr_assert_eq(scratch_resize(fd, end), 0);

        cr_assert_eq(scratch_read(fd, got, sizeof(got)), (ssize_t)end, "round %u", round);
        cr_assert_eq(memcmp(got, model, end), 0, "round %u", round);
        cr_assert_eq(scratch_read(fd, got, sizeof(got)), 0);
        for (int piece = 0; piece < 8; piece++) {
            size_t at = (size_t)rand_r(&seed) % (end + 1), size = random_size(&seed);
            size_t expected = size < end - at ? size : end - at;
            cr_assert_eq(scratch_pread(fd, got, size, at), (ssize_t)expected, "round %u", round);
            cr_assert_eq(memcmp(got, model + at, expected), 0, "round %u", round);
        }
        (void)close(fd);
    }
}

Test(scratch, each_file_has_other_ciphertext_and_is_never_overwritten)
{
    static const char text[] = "the salary of each employee";
    char stored[2][sizeof(text)];

    for (int i = 0; i < 2; i++) {
        int fd = new_scratch();
        cr_assert_eq(scratch_write(fd, 0, text, sizeof(text)), 0);
        cr_assert_eq(pread(fd, stored[i], sizeof(text), 0), (ssize_t)sizeof(text));
        cr_assert_neq(memcmp(stored[i], text, sizeof(text)), 0);
        cr_assert_eq(scratch_write(fd, 1, text, 1), EINVAL);
        cr_assert_eq(scratch_resize(fd, 1), EINVAL);
    }
    cr_assert_neq(memcmp(stored[0], stored[1], sizeof(text)), 0);
}

Test(scratch, gaps_use_no_space)
{
    struct stat about;
    int fd = new_scratch();

    cr_assert_eq(scratch_write(fd, UINT64_C(1) << 33, "x", 1), 0);
    cr_assert_eq(fstat(fd, &about), 0);
    cr_assert_lt(about.st_blocks * 512, (blkcnt_t)4 * FILE_MAX);
}
