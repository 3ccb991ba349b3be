// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/image/image_scan.h"
#include "lib/os/os_file.h"

/* Real files. tests/system/image/decay has unreadable sectors, and repairs between machines. */

enum { BLOCKS = 4, SIZE = ((BLOCKS - 1) * IMAGE_BLOCK) + 1536 };

static char state[] = "/tmp/ppn-scan-test.XXXXXX", sums[OS_PATH_MAX];
static uint8_t content[SIZE], expected[IMAGE_SCAN_STATE];
static struct image_scan scan;

static void create(void)
{
    static const uint8_t seed[randombytes_SEEDBYTES] = {1};
    char directory[64];

    cr_assert(sodium_init() >= 0 && mkdtemp(state) != NULL);
    (void)snprintf(directory, sizeof(directory), "%s/images", state);
    cr_assert_eq(mkdir(directory, 0700), 0);

    randombytes_buf_deterministic(content, SIZE, seed);
    crypto_hash_sha256(scan.hash.bytes, content, SIZE);
    scan.paths = image_paths_of(directory, &scan.hash, IMAGE_RAW);
    (void)snprintf(sums, sizeof(sums), "%s/sums", scan.paths.folder);
    cr_assert_eq(os_file_replace(scan.paths.image, ppn_slice(content, SIZE), 0640, NULL), PPN_OK);
}

static void destroy(void)
{
    (void)!os_directory_remove("/tmp", state + 5, NULL);
}

TestSuite(scan, .init = create, .fini = destroy);

static void flip(const char *path, uint64_t offset)
{
    uint8_t byte = 0;

    cr_assert_eq(chmod(path, 0600), 0);
    int fd = open(path, O_RDWR | O_CLOEXEC);
    cr_assert_eq(pread(fd, &byte, 1, (off_t)offset), 1);
    byte ^= 1;
    cr_assert_eq(pwrite(fd, &byte, 1, (off_t)offset), 1);
    close(fd);
}

/* Each slice starts from the stored record, as it does after a restart. */
static enum image_scan_result slice(uint32_t blocks, struct ppn_slice good)
{
    image_scan_load(&scan);
    enum image_scan_result result = image_scan_slice(&scan, blocks, good, expected, NULL);
    image_scan_save(&scan);
    return result;
}

static enum image_scan_result pass(void)
{
    return slice(BLOCKS, ppn_slice(NULL, 0));
}

static struct ppn_slice block_at(uint64_t offset)
{
    return ppn_slice(content + offset, image_block_size(SIZE, offset));
}

Test(scan, resumes_at_every_block)
{
    for (uint32_t i = 1; i <= 2 * BLOCKS; i++)
        cr_assert_eq(slice(1, ppn_slice(NULL, 0)),
                     i % BLOCKS ? IMAGE_SCAN_MORE : IMAGE_SCAN_INTACT);
}

Test(scan, locates_damage_accepts_only_the_true_block_and_keeps_the_old_one)
{
    cr_assert_eq(pass(), IMAGE_SCAN_INTACT);

    for (size_t start = 0; start < SIZE; start += IMAGE_BLOCK) {
        struct ppn_slice good = block_at(start);
        size_t at = ppn_read_u32(good.data) % good.size, size = 0;
        char path[OS_PATH_MAX];
        uint8_t *kept = NULL;

        flip(scan.paths.image, start + at);
        cr_assert_eq(pass(), IMAGE_SCAN_BAD_BLOCK);
        cr_assert_eq(scan.record.offset, start);

        for (size_t other = 0; other < SIZE; other += IMAGE_BLOCK)
            cr_assert_eq(image_scan_accepts(&scan.record, expected, block_at(other)),
                         other == start);
        cr_assert_not(image_scan_accepts(&scan.record, expected, ppn_slice(good.data, 512)));
        cr_assert_eq(slice(BLOCKS, good), IMAGE_SCAN_INTACT);

        (void)snprintf(path, sizeof(path), "%s/replaced-%zu", scan.paths.folder, start);
        cr_assert_eq(os_file_read(path, IMAGE_BLOCK, &kept, &size, NULL), PPN_OK);
        cr_assert(size == good.size && kept[at] == (good.data[at] ^ 1));
        free(kept);
    }
}

Test(scan, damaged_sums_raise_no_alarm_and_are_rebuilt)
{
    struct stat status;

    cr_assert_eq(pass(), IMAGE_SCAN_INTACT);
    cr_assert_eq(stat(sums, &status), 0);
    for (uint64_t at = 0; at < (uint64_t)status.st_size; at += 7) {
        flip(sums, at);
        cr_assert_eq(pass(), IMAGE_SCAN_INTACT);
    }

    flip(scan.paths.image, SIZE - 1);
    cr_assert_eq(pass(), IMAGE_SCAN_BAD_BLOCK);
}

Test(scan, sums_of_a_damaged_image_are_never_trusted)
{
    flip(scan.paths.image, 5);
    cr_assert_eq(pass(), IMAGE_SCAN_BAD_FILE);
    cr_assert_eq(pass(), IMAGE_SCAN_BAD_FILE);

    flip(scan.paths.image, 5);
    cr_assert_eq(pass(), IMAGE_SCAN_INTACT);
    cr_assert_eq(pass(), IMAGE_SCAN_INTACT);
}

Test(scan, works_when_the_sums_cannot_be_written)
{
    cr_assert_eq(os_directory_make_all(sums, 0700, NULL), PPN_OK);
    cr_assert_eq(pass(), IMAGE_SCAN_INTACT);

    flip(scan.paths.image, 5);
    cr_assert_eq(pass(), IMAGE_SCAN_BAD_FILE);
}

Test(scan, a_truncated_or_missing_file_must_be_fetched_again)
{
    cr_assert_eq(pass(), IMAGE_SCAN_INTACT);
    cr_assert_eq(truncate(scan.paths.image, IMAGE_BLOCK), 0);
    cr_assert_eq(pass(), IMAGE_SCAN_BAD_FILE);
    cr_assert_eq(unlink(scan.paths.image), 0);
    cr_assert_eq(pass(), IMAGE_SCAN_BAD_FILE);
}
