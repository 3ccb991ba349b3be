// SPDX-License-Identifier: ISC
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/assert.h"
#include "lib/os/os_delete.h"
#include "lib/os/os_file.h"

/* PPN never nests directories deeper than this, so it refuses to remove deeper ones. */
enum { REMOVE_DEPTH_MAX = 32 };

enum ppn_error os_directory_make(const char *path, mode_t mode, struct ppn_failure *failure)
{
    struct stat info;
    bool made = mkdir(path, mode) == 0;
    if (!made && errno != EEXIST)
        return os_fail(failure, "cannot create the directory %s", path);
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0)
        return os_fail(failure, "cannot open the directory %s", path);
    enum ppn_error error = PPN_OK;
    if (fstat(fd, &info) != 0)
        error = os_fail(failure, "cannot examine %s", path);
    else if (info.st_uid != geteuid())
        error = ppn_fail(failure, PPN_ERROR_PERMISSION,
                         "%s belongs to user %u, not to this process's user (%u)", path,
                         (unsigned)info.st_uid, (unsigned)geteuid());
    else if ((info.st_mode & 07777) != mode && fchmod(fd, mode) != 0)
        error = os_fail(failure, "cannot set the mode of %s", path);
    close(fd);
    return error;
}

enum ppn_error os_directory_make_all(const char *path, mode_t mode, struct ppn_failure *failure)
{
    char parent[OS_PATH_MAX];
    if (snprintf(parent, sizeof parent, "%s", path) >= (int)sizeof parent)
        return ppn_fail(failure, PPN_ERROR_TOO_BIG, "the path %.100s... is too long", path);
    for (char *slash = strchr(parent + 1, '/'); slash; slash = strchr(slash + 1, '/')) {
        *slash = 0;
        if (mkdir(parent, 0755) != 0 && errno != EEXIST)
            return os_fail(failure, "cannot create the directory %s", parent);
        *slash = '/';
    }
    return os_directory_make(path, mode, failure);
}

enum ppn_error os_directory_sync(const char *path, struct ppn_failure *failure)
{
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return os_fail(failure, "cannot open the directory %s", path);
    enum ppn_error error = fsync(fd) == 0 ? PPN_OK : os_fail(failure, "cannot sync %s", path);
    close(fd);
    return error;
}

enum ppn_error os_directory_each(const char *path, os_directory_fn *fn, void *context,
                                 struct ppn_failure *failure)
{
    DIR *directory = opendir(path);
    if (!directory)
        return os_fail(failure, "cannot open the directory %s", path);
    bool more = true;
    while (more) {
        errno = 0;
        const struct dirent *entry = readdir(directory);
        if (!entry)
            break;
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
            more = fn(context, entry->d_name);
    }
    enum ppn_error error = more && errno ? os_fail(failure, "cannot read %s", path) : PPN_OK;
    closedir(directory);
    return error;
}

static bool remove_entry(int parent, const char *name, dev_t device, int depth);

/* Empties the directory `fd` and closes `fd`. Recursion is bounded by REMOVE_DEPTH_MAX. */
static bool empty(int fd, dev_t device, int depth)
{
    DIR *directory = fdopendir(fd);
    if (!directory) {
        close(fd);
        return false;
    }
    bool ok = true;
    while (ok) {
        errno = 0;
        const struct dirent *entry = readdir(directory);
        if (!entry) {
            ok = errno == 0;
            break;
        }
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
            ok = remove_entry(dirfd(directory), entry->d_name, device, depth);
    }
    int number = errno;
    closedir(directory);
    errno = number;
    return ok;
}

static bool remove_entry(int parent, const char *name, dev_t device, int depth)
{
    struct stat info;
    if (os_unlink_gently(parent, name) == 0 || errno == ENOENT)
        return true;
    if (errno != EISDIR && errno != EPERM)
        return false;
    int fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0)
        return false;
    if (fstat(fd, &info) != 0 || info.st_dev != device || depth == REMOVE_DEPTH_MAX) {
        close(fd);
        errno = depth == REMOVE_DEPTH_MAX ? ELOOP : EXDEV;
        return false;
    }
    return empty(fd, device, depth + 1) && unlinkat(parent, name, AT_REMOVEDIR) == 0;
}

enum ppn_error os_directory_remove(const char *directory, const char *name,
                                   struct ppn_failure *failure)
{
    struct stat info;
    if (name[0] == 0 || strchr(name, '/') || strcmp(name, ".") == 0 || strcmp(name, "..") == 0)
        return ppn_fail(failure, PPN_ERROR_INVALID, "\"%.64s\" is not a valid file name", name);
    int parent = open(directory, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (parent < 0)
        return errno == ENOENT ? PPN_OK
                               : os_fail(failure, "cannot open the directory %s", directory);
    enum ppn_error error = PPN_OK;
    if (fstat(parent, &info) != 0)
        error = os_fail(failure, "cannot examine %s", directory);
    else if (!remove_entry(parent, name, info.st_dev, 0))
        error = os_fail(failure, "cannot remove %s in %s", name, directory);
    close(parent);
    return error;
}

enum ppn_error os_delete(const char *path, struct ppn_failure *failure)
{
    char parent[OS_PATH_MAX];
    const char *slash = strrchr(path, '/');
    if (!slash)
        return os_directory_remove(".", path, failure);
    /* With its slash, the parent may be a symlink, as the state directory may be. */
    if (snprintf(parent, sizeof parent, "%.*s", (int)(slash + 1 - path), path) >= (int)sizeof parent)
        return ppn_fail(failure, PPN_ERROR_TOO_BIG, "the path %.100s... is too long", path);
    return os_directory_remove(parent, slash + 1, failure);
}
