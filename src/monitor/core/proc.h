// SPDX-License-Identifier: ISC
#pragma once

/* Readers of the kernel's counters, as proc(5) describes them. Texts end with a NUL. */

#include <stdbool.h>
#include <stdint.h>

enum { FIGURES_DEVICE_MAX = 31 };

/* Parses /proc/stat. I/O wait and time stolen by a hypervisor do not count as busy. */
bool figures_read_cpu(const char *text, uint64_t *busy_ticks, uint32_t *cpus);

struct figures_process {
    uint64_t busy_ticks, start_ticks, resident_pages;
};

/* /proc/PID/stat. */
bool figures_read_process(const char *text, struct figures_process *process);

struct figures_device {
    char name[FIGURES_DEVICE_MAX + 1]; /* it has no slash */
    uint64_t in_bytes, out_bytes;      /* read and written, or received and sent */
};

/* The next device of /proc/diskstats or /proc/net/dev; other lines are skipped. False at the end. */
typedef bool figures_device_fn(const char **text, struct figures_device *device);
figures_device_fn figures_next_disk, figures_next_interface;
