// SPDX-License-Identifier: ISC
#include "node/keys/release_file.h"

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/assert.h"
#include "lib/base/name.h"
#include "lib/base/step.h"
#include "pool/wire/keys.h"

enum {
    SUM_SIZE = 32,
    HEAD_SIZE = SUM_SIZE + 8 + 4,
    HALF_SIZE = 32 * 1024,
    FILE_SIZE = 2 * HALF_SIZE
};

_Static_assert(HEAD_SIZE + WIRE_KEYS_MAX <= HALF_SIZE, "the state fits into one half");

static void sum_of(const uint8_t half[static HALF_SIZE], uint8_t sum[static SUM_SIZE])
{
    crypto_generichash(sum, SUM_SIZE, half + SUM_SIZE, HALF_SIZE - SUM_SIZE, NULL, 0);
}

/* Returns 0 for a half that is damaged or was never written. */
static uint64_t generation_of(const uint8_t half[static HALF_SIZE])
{
    uint8_t sum[SUM_SIZE];
    sum_of(half, sum);
    if (memcmp(sum, half, SUM_SIZE) != 0 ||
        ppn_read_u32(half + SUM_SIZE + 8) > HALF_SIZE - HEAD_SIZE)
        return 0;
    return ppn_read_u64(half + SUM_SIZE);
}

static enum ppn_error fail_with_errno(const struct node_release_file *file, const char *verb,
                                      struct ppn_failure *failure)
{
    int number = errno;
    return ppn_fail(failure, os_errno(number), "cannot %s %.150s: %s", verb, file->path,
                    strerror(number));
}

static enum ppn_error take_halves(struct node_release_file *file,
                                  const uint8_t bytes[static FILE_SIZE], struct keys_stored *stored,
                                  struct ppn_failure *failure)
{
    uint64_t first = generation_of(bytes), second = generation_of(bytes + HALF_SIZE);
    const uint8_t *half = second > first ? bytes + HALF_SIZE : bytes;
    file->generation = second > first ? second : first;
    file->older = first > second;
    file->in_sync = first == second;
    if (ppn_all_zero(bytes, FILE_SIZE))
        return ppn_fail(failure, PPN_ERROR_NOT_FOUND, "%.200s is empty", file->path);
    enum ppn_error error = PPN_ERROR_CORRUPT;
    if (file->generation != 0)
        error = wire_keys_stored_decode(
            ppn_slice(half + HEAD_SIZE, ppn_read_u32(half + SUM_SIZE + 8)), stored);
    if (error == PPN_ERROR_VERSION)
        return ppn_fail(failure, error,
                        "a later release of PPN wrote %.150s: install that release again",
                        file->path);
    if (error != PPN_OK)
        return ppn_fail_with(
            failure, PPN_ERROR_CORRUPT, PPN_NEXT(UNLOCK_PHRASE),
            "%.100s is damaged. Another member will recreate it; otherwise use {next}", file->path);
    return PPN_OK;
}

enum ppn_error node_release_read(struct node_release_file *file, const char *state_dir,
                                 const char *name, struct keys_stored *stored,
                                 struct ppn_failure *failure)
{
    uint8_t bytes[FILE_SIZE] = {0};
    *file = (struct node_release_file){.in_sync = true};
    if (!ppn_text_copy(file->directory, sizeof(file->directory), state_dir) ||
        os_path_join(file->path, sizeof(file->path), state_dir, name) != PPN_OK)
        return ppn_fail(failure, PPN_ERROR_TOO_BIG, "the path of the state directory is too long");
    int fd = open(file->path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    if (fd < 0)
        return fail_with_errno(file, "read", failure);
    /* A half that cannot be read stays zero, and so counts as damaged. */
    bool readable = false;
    for (size_t at = 0; at < FILE_SIZE; at += HALF_SIZE)
        readable |= pread(fd, bytes + at, HALF_SIZE, (off_t)at) >= 0;
    enum ppn_error error = readable ? take_halves(file, bytes, stored, failure)
                                    : fail_with_errno(file, "read", failure);
    close(fd);
    sodium_memzero(bytes, sizeof(bytes));
    return error;
}

static bool write_half(int fd, uint32_t which, const uint8_t half[static HALF_SIZE])
{
    ssize_t written = pwrite(fd, half, HALF_SIZE, (off_t)which * HALF_SIZE);
    if (written >= 0 && written < HALF_SIZE)
        errno = ENOSPC;
    return written == HALF_SIZE && fdatasync(fd) == 0;
}

static void fill_half(uint64_t generation, const struct keys_stored *stored,
                      uint8_t half[static HALF_SIZE])
{
    struct ppn_writer head = ppn_writer(half + SUM_SIZE, HEAD_SIZE - SUM_SIZE);
    struct ppn_writer body = ppn_writer(half + HEAD_SIZE, WIRE_KEYS_MAX);
    memset(half, 0, HALF_SIZE);
    enum ppn_error error = wire_keys_stored_encode(stored, &body);
    PPN_ASSERT(error == PPN_OK);
    ppn_write_u64(&head, generation);
    ppn_write_u32(&head, (uint32_t)body.size);
    sum_of(half, half);
}

enum ppn_error node_release_write(struct node_release_file *file, const struct keys_stored *stored,
                                  struct ppn_failure *failure)
{
    uint8_t half[HALF_SIZE];
    int fd = open(file->path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd < 0)
        return fail_with_errno(file, "write", failure);
    enum ppn_error error = PPN_OK;
    if (file->generation == 0) {
        errno = posix_fallocate(fd, 0, FILE_SIZE);
        error = errno == 0 ? os_directory_sync(file->directory, failure)
                           : fail_with_errno(file, "write", failure);
    }
    fill_half(file->generation + 1, stored, half);
    if (error == PPN_OK && !write_half(fd, file->older, half))
        error = fail_with_errno(file, "write", failure);
    if (error == PPN_OK) {
        file->generation++;
        file->older = !file->older;
        file->in_sync = write_half(fd, file->older, half);
    }
    close(fd);
    sodium_memzero(half, sizeof(half));
    return error;
}
