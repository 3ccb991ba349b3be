// SPDX-License-Identifier: ISC
/* Shifts the wall clock of a lab's node by the seconds in the file $PPN_CLOCKS/$PPN_LAB_NODE; the
 * steady clocks stay as they are. A file that changes is a clock that is set.
 *
 * $PPN_STEADY_CLOCKS does the same to the steady clocks, so that a test need not wait for a timer.
 * That number may only rise. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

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
        now->tv_sec += shift_s("PPN_STEADY_CLOCKS");
    return 0;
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
