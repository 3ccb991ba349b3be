// SPDX-License-Identifier: ISC
#pragma once

/* Readers of the kernel's counters, as proc(5) describes them. Texts end with a NUL. */

#include <stdint.h>

enum { METRICS_DEVICE_MAX = 31 };

/* Parses /proc/stat. I/O wait and time stolen by a hypervisor do not count as busy. */
bool metrics_read_cpu(const char *text, uint64_t *busy_ticks, uint32_t *cpus);

struct metrics_process {
    uint64_t busy_ticks, start_ticks, resident_pages;
    char state; /* such as 'D' in an uninterruptible sleep, or 'T' if stopped by a signal */
};

/* Parses /proc/PID/stat. */
bool metrics_read_process(const char *text, struct metrics_process *process);

/* Parses /proc/PID/task/TID/schedstat, for the time that the thread has spent on a run queue. */
bool metrics_read_thread_wait(const char *text, uint64_t *wait_ns);

struct metrics_device {
    char name[METRICS_DEVICE_MAX + 1]; /* it has no slash */
    uint64_t in_bytes, out_bytes;      /* read and written, or received and sent */
};

/* Reads the next device of /proc/diskstats or /proc/net/dev, skipping other lines. Returns false at
 * the end. */
typedef bool metrics_device_fn(const char **text, struct metrics_device *device);
metrics_device_fn metrics_next_disk, metrics_next_interface;
