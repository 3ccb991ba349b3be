// SPDX-License-Identifier: ISC
#include "cli/image/big_file.h"

#include <errno.h>
#include <openssl/evp.h>
#include <sodium.h>
#include <unistd.h>

#include "lib/base/number.h"
#include "lib/model/disk.h"
#include "lib/os/os_space.h"
#include "lib/unpack/scratch_file.h"

enum { BLOCK = 4096, SPACE_CHECK_STEP = 16 * 1024 * 1024, READ_BYTES = 256 * 1024 };

uint64_t cli_file_free_space(int fd)
{
    return ppn_disk_allowance(PPN_WORK_UPLOAD, os_space_of(fd));
}

static int write_run(int fd, uint64_t offset, const uint8_t *bytes, size_t size, uint64_t *allowed)
{
    uint64_t cost = size + BLOCK + BLOCK; /* a write may start and end inside new blocks */
    if (*allowed < cost) {
        uint64_t available = cli_file_free_space(fd);
        if (available < cost)
            return ENOSPC;
        *allowed = cost + ppn_min(available - cost, SPACE_CHECK_STEP);
    }
    *allowed -= cost;
    return scratch_write(fd, offset, bytes, size);
}

int cli_file_write(int fd, uint64_t offset, struct ppn_slice bytes, uint64_t *allowed)
{
    int error = 0;
    for (size_t start = 0, at = 0; error == 0 && at < bytes.size;) {
        size_t piece = ppn_min(bytes.size - at, BLOCK - (offset + at) % BLOCK);
        bool zero = ppn_all_zero(bytes.data + at, piece);
        size_t end = zero ? at : at + piece;
        at += piece;
        if (end > start && (zero || at == bytes.size))
            error = write_run(fd, offset + start, bytes.data + start, end - start, allowed);
        start = zero ? at : start;
    }
    return error;
}

int cli_file_digest(int fd, uint64_t start, uint64_t size, size_t digits,
                    struct cli_progress *progress, char hex[static CLI_DIGEST_HEX_MAX + 1])
{
    uint8_t bytes[READ_BYTES], digest[EVP_MAX_MD_SIZE];
    const EVP_MD *type = digits == 40 ? EVP_sha1() : digits == 64 ? EVP_sha256() : EVP_sha512();
    EVP_MD_CTX *state = EVP_MD_CTX_new();
    int error = state != NULL && EVP_DigestInit_ex(state, type, NULL) == 1 ? 0 : ENOTSUP;
    for (uint64_t at = 0; error == 0 && at < size;) {
        ssize_t got = scratch_pread(fd, bytes, ppn_min(size - at, READ_BYTES), start + at);
        if (got <= 0)
            error = got < 0 ? errno : ENODATA;
        else if (EVP_DigestUpdate(state, bytes, (size_t)got) != 1)
            error = ENOTSUP;
        else
            at += (uint64_t)got;
        cli_progress_bytes(progress, at, size, "Checking the checksum");
    }
    if (error == 0 && EVP_DigestFinal_ex(state, digest, NULL) != 1)
        error = ENOTSUP;
    if (error == 0)
        (void)sodium_bin2hex(hex, CLI_DIGEST_HEX_MAX + 1, digest, digits / 2);
    EVP_MD_CTX_free(state);
    return error;
}
