// SPDX-License-Identifier: ISC
#pragma once

/* Finds out whether a disk can still be written, without writing to it, so that a disk that rests is
 * not woken. The mount flags are not enough: after an error, recent kernels refuse writes to ext4 and
 * XFS, but still list them as writable. */

#include "lib/os/os_worker.h"

/* A probe that is still running after this many further calls of os_disk_probe_run has failed. Calls
 * are counted instead of time, because a machine may be suspended during a probe. */
enum { OS_DISK_PROBE_MISSED_MAX = 6 };

/* The caller embeds this struct, sets the first four fields and zeroes the rest. */
struct os_disk_probe {
    struct os_loop *loop;
    void *context;
    int (*check)(void *context);    /* runs in a thread, and returns 0 if all is well */
    void (*changed)(void *context); /* `error_number` has a new value */

    int error_number;         /* the last result of `check`, or ETIMEDOUT while it hangs */
    struct os_worker *worker; /* its own thread, because the daemon's may be busy for hours */
    bool running;
    uint32_t missed;
    int result; /* belongs to the thread while `running` */
};

/* Begins a probe, unless the last one is still running. */
void os_disk_probe_run(struct os_disk_probe *probe);
/* Waits for a probe that is running. */
void os_disk_probe_close(struct os_disk_probe *probe);

/* For `check`: opens the file for writing, and closes it again. Returns the error number if its file
 * system has failed, and otherwise 0. A full disk has not failed. */
int os_disk_probe_file(const char *path, bool create);
