// SPDX-License-Identifier: ISC
#include "lib/os/os_erase.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/os/os_file.h"

enum { PIECE_BYTES = 1 << 20 };

static bool write_zeros(int fd, off_t start, off_t end)
{
    static const uint8_t zeros[4096];

    while (start < end) {
        size_t left = (size_t)(end - start);
        ssize_t size = pwrite(fd, zeros, left < sizeof(zeros) ? left : sizeof(zeros), start);
        if (size <= 0)
            return false;
        start += size;
    }
    return true;
}

/* The pieces overlap by the size of the text, so that no occurrence is split. */
static bool zero_occurrences(int fd, off_t end, struct ppn_slice text)
{
    uint8_t *piece = malloc(PIECE_BYTES + text.size);
    bool ok = piece != NULL;

    for (off_t start = 0; ok && start < end; start += PIECE_BYTES) {
        ssize_t size = pread(fd, piece, PIECE_BYTES + text.size, start);
        ok = size >= 0;
        for (uint8_t *at = piece;
             ok && (at = memmem(at, (size_t)(piece + size - at), text.data, text.size)) != NULL;
             at += text.size)
            ok = write_zeros(fd, start + (at - piece), start + (at - piece) + (off_t)text.size);
    }
    free(piece);
    return ok;
}

/* An empty `text` stands for the whole file. */
static enum ppn_error overwrite(const char *path, struct ppn_slice text,
                                struct ppn_failure *failure)
{
    struct stat about;
    int fd = open(path, O_RDWR | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
    if (fd < 0)
        return errno == ENOENT || errno == ELOOP ? PPN_OK
                                                 : os_fail(failure, "cannot open %s", path);

    bool ok = fstat(fd, &about) == 0;
    if (ok && S_ISREG(about.st_mode) && about.st_nlink == 1)
        ok = (text.size > 0 ? zero_occurrences(fd, about.st_size, text)
                            : write_zeros(fd, 0, about.st_size)) &&
             fdatasync(fd) == 0;

    enum ppn_error error = ok ? PPN_OK : os_fail(failure, "cannot overwrite %s", path);
    os_close(&fd);
    return error;
}

enum ppn_error os_erase_file(const char *path, struct ppn_failure *failure)
{
    enum ppn_error error = overwrite(path, ppn_slice(NULL, 0), failure);
    return error == PPN_OK ? os_file_remove(path, failure) : error;
}

enum ppn_error os_erase_text(const char *path, struct ppn_slice text, struct ppn_failure *failure)
{
    return overwrite(path, text, failure);
}
