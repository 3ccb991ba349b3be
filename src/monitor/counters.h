// SPDX-License-Identifier: ISC
#pragma once

/* Reads what this machine and its processes use. `root` is as in facts.h. What cannot be read is
 * left as it is in the reading. A sensor or a file system may block, so these are for a worker. */

#include <sys/types.h>

#include "monitor/core/proc.h"
#include "monitor/core/series.h"

/* CPU and disk I/O of the whole machine, and the temperature of its processor. */
void host_count_machine(const char *root, struct metrics_reading *reading);

/* CPU and resident memory. */
void host_count_process(const char *root, pid_t pid, struct metrics_reading *reading);

/* The traffic of the machine's network cards. `each` is called for every interface. */
typedef void host_interface_fn(void *context, const struct metrics_device *interface);
void host_count_network(const char *root, struct metrics_reading *reading, host_interface_fn *each,
                        void *context);
