// SPDX-License-Identifier: ISC

/* ppn-confine.so is preloaded into qemu-img. It confines the process before main(), when the
 * libraries are loaded. qemu-img takes files only by name, so open() is replaced: it turns the
 * names of protocol.h into the descriptors that `ppn` handed over. pread() and preadv() are replaced
 * too, so that it can read scratch files. */

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include "lib/unpack/confine.h"
#include "lib/unpack/protocol.h"
#include "lib/unpack/scratch_file.h"

static bool skips_syncs;

__attribute__((constructor)) static void confine_before_main(int argc, char **argv)
{
    for (int i = 1; i < argc; i++)
        skips_syncs |= strcmp(argv[i], "-tunsafe") == 0;

    /* This process may get the key of a disk. So it never dumps core, even into a pipe, and other
     * processes of its user cannot read its memory. */
    if (prctl(PR_SET_DUMPABLE, 0) != 0)
        _exit(1);
    unpack_confine();
}

static int open_given(const char *path, int, ...)
{
    const size_t prefix = strlen(UNPACK_FD_PREFIX);
    if (strcmp(path, "/dev/null") == 0) /* QEMU tries file locks on it */
        return fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0);
    if (strncmp(path, UNPACK_FD_PREFIX, prefix) == 0)
        return fcntl((int)strtol(path + prefix, NULL, 10), F_DUPFD_CLOEXEC, 0);
    errno = EACCES;
    return -1;
}

/* These replace open and open64. Their C names differ, since <fcntl.h> may define those two. */
int unpack_open(const char *path, int flags, ...) __asm__("open")
    __attribute__((alias("open_given")));
int unpack_open64(const char *path, int flags, ...) __asm__("open64")
    __attribute__((alias("open_given")));

/* The cache mode "unsafe" leaves the sync to the caller, but qemu-img would still sync a file several
 * times while it creates it. */
static int sync_if_wanted(int fd)
{
    return skips_syncs ? 0 : (int)syscall(SYS_fdatasync, fd);
}

int unpack_fdatasync(int fd) __asm__("fdatasync") __attribute__((alias("sync_if_wanted")));

static ssize_t read_given(int fd, void *bytes, size_t size, off64_t offset)
{
    static typeof(read_given) *_Atomic original;

    if (scratch_is_encrypted(fd))
        return scratch_pread(fd, bytes, size, (uint64_t)offset);
    if (original == NULL)
        original = (typeof(read_given) *)dlsym(RTLD_NEXT, "pread64");
    return original(fd, bytes, size, offset);
}

static ssize_t read_given_parts(int fd, const struct iovec *parts, int count, off64_t offset)
{
    static typeof(read_given_parts) *_Atomic original;
    ssize_t done = 0;

    if (original == NULL)
        original = (typeof(read_given_parts) *)dlsym(RTLD_NEXT, "preadv64");
    if (!scratch_is_encrypted(fd))
        return original(fd, parts, count, offset);

    for (int i = 0; i < count; i++) {
        ssize_t got = read_given(fd, parts[i].iov_base, parts[i].iov_len, offset + done);
        if (got < 0)
            return -1;
        done += got;
        if ((size_t)got < parts[i].iov_len)
            break;
    }
    return done;
}

ssize_t unpack_pread64(int fd, void *bytes, size_t size, off64_t offset) __asm__("pread64")
    __attribute__((alias("read_given")));
ssize_t unpack_preadv64(int fd, const struct iovec *parts, int count,
                        off64_t offset) __asm__("preadv64")
    __attribute__((alias("read_given_parts")));
