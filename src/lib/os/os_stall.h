// SPDX-License-Identifier: ISC
#pragma once

/* Distinguishes a slow process from one that hangs. Work whose length depends on the amount of data
 * has no time limit. Instead, it must reach a minimum rate in each window of time.
 *
 * The rate comes from the kernel's count of the bytes that the process reads and writes, so the
 * program need not cooperate. A sync does not count as progress, so a window must be longer than
 * the longest sync. */

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "lib/base/time.h"

enum {
    OS_STALL_BYTES_PER_S = 1024, /* more than keepalives, and less than any usable disk or link */
    OS_STALL_WINDOW_S = 1800     /* suits most work */
};

/* For a process that has just started, set the first two fields and zero the rest. */
struct os_stall {
    pid_t pid;
    struct ppn_duration window;
    uint64_t bytes; /* the count when the window began, plus any bytes that are not progress */
};

/* Begins the first window of a process that has been running for some time. */
void os_stall_begin(struct os_stall *stall);
/* Ends a window and begins the next. Returns true if the process was too slow, or is gone. */
bool os_stall_detected(struct os_stall *stall);
