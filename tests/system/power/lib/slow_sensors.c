// SPDX-License-Identifier: ISC
/* A preloaded library: while the folder PPN_SLOW_SENSORS exists, no battery, lid or thermal zone
 * answers. Each reader that waits leaves a file there, named as the kind of its sensor. */

#include <dirent.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static void wait_if_sensor(const char *path, const char *kind)
{
    const char *folder = getenv("PPN_SLOW_SENSORS");
    char mark[512];
    if (folder == NULL || strstr(path, kind) == NULL)
        return;
    (void)snprintf(mark, sizeof(mark), "%s/%s", folder, kind);
    (void)mknod(mark, S_IFREG | 0600, 0);
    while (access(folder, F_OK) == 0)
        (void)usleep(50000);
}

static int slow_open(const char *path, int flags, ...)
{
    va_list rest;
    va_start(rest, flags);
    mode_t mode =
        (flags & O_CREAT) != 0 || (flags & O_TMPFILE) == O_TMPFILE ? va_arg(rest, mode_t) : 0;
    va_end(rest);
    wait_if_sensor(path, "power_supply");
    wait_if_sensor(path, "thermal_zone");
    return openat(AT_FDCWD, path, flags, mode);
}

static DIR *slow_opendir(const char *path)
{
    wait_if_sensor(path, "button");
    int fd = openat(AT_FDCWD, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return fd >= 0 ? fdopendir(fd) : NULL;
}

__typeof__(slow_opendir) opendir __attribute__((alias("slow_opendir")));
__typeof__(slow_open) open __attribute__((alias("slow_open")));
__typeof__(slow_open) open64 __attribute__((alias("slow_open")));
