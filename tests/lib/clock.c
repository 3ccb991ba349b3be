// SPDX-License-Identifier: ISC
/* Shifts the wall clock of a lab's node by the seconds in the file $PPN_CLOCKS/$PPN_LAB_NODE; the
 * steady clocks stay as they are. A file that changes is a clock that is set.
 *
 * $PPN_STEADY_CLOCKS does the same to the steady clocks, so that a test need not wait for a timer.
 * That number may only rise.
 *
 * ppn-stream gets no environment and may open no file. If the file $PPN_CLOCKS/stream exists, that
 * program gets this library too, and its steady clocks are ahead by the file's size. The file
 * $PPN_CLOCKS/backup does the same for ppn-backup.
 *
 * ppn-fence shares the daemon's clocks, because it gets its deadlines from the daemon. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

enum { STREAM_CLOCK_FD = 99, FENCE_TICK_NS = 100000000 };

static char *const *environment_of(const char *program, char *const environment[])
{
    static char text[512];
    static char *own[] = {text, "PPN_IS_STREAM=1", NULL, NULL};
    const char *name = basename(program);
    if (strcmp(name, "ppn-fence") == 0)
        return environ;
    if ((strcmp(name, "ppn-stream") != 0 && strcmp(name, "ppn-backup") != 0) ||
        getenv("PPN_CLOCKS") == NULL)
        return environment;
    own[2] = environment != NULL ? environment[0] : NULL; /* the PATH */
    snprintf(text, sizeof text, "%s/%s", getenv("PPN_CLOCKS"), name + strlen("ppn-"));
    int file = open(text, O_RDONLY | O_CLOEXEC);
    snprintf(text, sizeof text, "LD_PRELOAD=%s", getenv("LD_PRELOAD"));
    return file >= 0 && dup2(file, STREAM_CLOCK_FD) >= 0 ? own : environment;
}

int execve(const char *path, char *const argv[], char *const environment[])
{
    return (int)syscall(SYS_execve, path, argv, environment_of(path, environment));
}

int execveat(int folder, const char *path, char *const argv[], char *const environment[], int flags)
{
    return (int)syscall(SYS_execveat, folder, path, argv, environment_of(path, environment), flags);
}

static long shift_s(const char *variable)
{
    const char *folder = getenv(variable), *node = getenv("PPN_LAB_NODE");
    char path[512], text[32] = "";
    int saved = errno;
    if (folder == NULL || node == NULL)
        return 0;
    snprintf(path, sizeof path, "%s/%s", folder, node);
    int file = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t size = file < 0 ? 0 : read(file, text, sizeof text - 1);
    if (file >= 0)
        close(file);
    errno = saved;
    return size > 0 ? atol(text) : 0;
}

int clock_gettime(clockid_t clock, struct timespec *now)
{
    if (syscall(SYS_clock_gettime, clock, now) != 0)
        return -1;
    if (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE)
        now->tv_sec += shift_s("PPN_CLOCKS");
    else if (clock == CLOCK_MONOTONIC || clock == CLOCK_BOOTTIME)
        now->tv_sec += getenv("PPN_IS_STREAM") ? lseek(STREAM_CLOCK_FD, 0, SEEK_END)
                                               : shift_s("PPN_STEADY_CLOCKS");
    return 0;
}

/* The kernel's timers do not see a shift, so ppn-fence wakes often and reads its clock. */
int timerfd_settime(int fd, int flags, const struct itimerspec *value, struct itimerspec *old)
{
    static const struct itimerspec tick = {.it_value.tv_nsec = FENCE_TICK_NS};
    bool is_fence = strcmp(program_invocation_short_name, "ppn-fence") == 0;
    return (int)syscall(SYS_timerfd_settime, fd, is_fence ? 0 : flags, is_fence ? &tick : value, old);
}

int gettimeofday(struct timeval *now, void *zone)
{
    struct timespec time;
    (void)zone;
    clock_gettime(CLOCK_REALTIME, &time);
    *now = (struct timeval){time.tv_sec, time.tv_nsec / 1000};
    return 0;
}

time_t time(time_t *out)
{
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    if (out != NULL)
        *out = now.tv_sec;
    return now.tv_sec;
}
