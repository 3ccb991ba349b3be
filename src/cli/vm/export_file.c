// SPDX-License-Identifier: ISC
#include "cli/vm/export_file.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <libgen.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "lib/os/os_file.h"

static int open_folder(const char *path, int flags)
{
    char copy[PATH_MAX];
    (void)snprintf(copy, sizeof(copy), "%s", path);
    return open(dirname(copy), flags | O_CLOEXEC, 0600);
}

static void name_part(struct export_file *file)
{
    (void)snprintf(file->part, sizeof(file->part), "%s.%d.part", file->path, (int)getpid());
}

/* If the file system allows it, the file has no name yet, so that a crash cannot leave a partial
 * file. */
int export_file_create(struct export_file *file)
{
    file->fd = open_folder(file->path, O_TMPFILE | O_RDWR);
    if (file->fd < 0 && errno == EOPNOTSUPP) {
        name_part(file);
        file->fd = open(file->part, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    }
    if (file->fd >= 0)
        return 0;
    file->part[0] = '\0';
    return errno;
}

int export_file_finish(struct export_file *file)
{
    char self[64];
    (void)snprintf(self, sizeof(self), "/proc/self/fd/%d", file->fd);
    if (fsync(file->fd) != 0)
        return errno;
    if (file->part[0] == '\0') {
        name_part(file);
        if (linkat(AT_FDCWD, self, AT_FDCWD, file->part, AT_SYMLINK_FOLLOW) != 0) {
            file->part[0] = '\0';
            return errno;
        }
    }
    int result = renameat2(AT_FDCWD, file->part, AT_FDCWD, file->path,
                           file->replaces ? 0 : RENAME_NOREPLACE);
    if (result != 0 && errno == EINVAL && access(file->path, F_OK) != 0) /* NFS has no such flag */
        result = rename(file->part, file->path);
    if (result != 0)
        return errno;
    file->part[0] = '\0';
    int folder = open_folder(file->path, O_RDONLY | O_DIRECTORY);
    if (folder >= 0) { /* a folder may be writable and not readable */
        (void)fsync(folder);
        (void)close(folder);
    }
    return 0;
}

void export_file_close(struct export_file *file)
{
    if (file->part[0] != '\0')
        (void)unlink(file->part);
    os_close(&file->fd);
    file->part[0] = '\0';
}

/* The format is POSIX ustar. A number that is too large for octal digits, such as a size of 8 GiB
 * or more, is written in base 256 as in GNU tar. All current tar programs read that. */
static void put_number(char *field, int size, uint64_t number)
{
    if (snprintf(field, (size_t)size, "%0*" PRIo64, size - 1, number) < size)
        return;
    for (; size-- > 0; number >>= 8)
        field[size] = (char)(size > 0 ? number : 0x80);
}

bool export_tar_entry(const char *name, char type, const struct stat *status, const char *target,
                      char header[static EXPORT_BLOCK])
{
    enum { MODE = 100, OWNER = 108, GROUP = 116, SIZE = 124, TIME = 136, SUM = 148, TYPE = 156 };
    enum { TARGET = 157, MAGIC = 257 };
    static const char magic[] = "ustar\0"
                                "00";
    unsigned sum = 0;
    memset(header, 0, EXPORT_BLOCK);
    (void)snprintf(header, MODE, "%s", name);
    put_number(header + MODE, OWNER - MODE, status->st_mode & ALLPERMS);
    put_number(header + OWNER, GROUP - OWNER, status->st_uid);
    put_number(header + GROUP, SIZE - GROUP, status->st_gid);
    put_number(header + SIZE, TIME - SIZE, (uint64_t)status->st_size);
    put_number(header + TIME, SUM - TIME, status->st_mtime > 0 ? (uint64_t)status->st_mtime : 0);
    memset(header + SUM, ' ', TYPE - SUM);
    header[TYPE] = type;
    (void)snprintf(header + TARGET, MAGIC - TARGET, "%s", target);
    memcpy(header + MAGIC, magic, sizeof(magic));
    for (size_t i = 0; i < EXPORT_BLOCK; i++)
        sum += (uint8_t)header[i];
    (void)snprintf(header + SUM, TYPE - SUM - 1, "%06o", sum & 0777777);
    return strlen(name) < MODE;
}

bool export_tar_header(const char *name, unsigned mode, uint64_t size,
                       char header[static EXPORT_BLOCK])
{
    struct stat status = {.st_mode = mode, .st_size = (off_t)size, .st_mtime = time(NULL)};
    return export_tar_entry(name, '0', &status, "", header);
}
