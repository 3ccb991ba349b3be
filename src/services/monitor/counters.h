// SPDX-License-Identifier: ISC
#pragma once

/* Reads the resource usage of this machine and its processes. `root` is as in facts.h. Values that
 * cannot be read are left unchanged in the reading. A sensor or a file system may block, so call
 * these from a worker. */

#include <sys/types.h>

#include "services/monitor/core/proc.h"
#include "services/monitor/core/series.h"

/* CPU and disk I/O of the whole machine, and the temperature of its processor. */
void host_count_machine(const char *root, struct metrics_reading *reading);

/* CPU and resident memory. */
void host_count_process(const char *root, pid_t pid, struct metrics_reading *reading);

/* The time that these threads of the process have waited for a processor, if all can be read. */
void host_count_cpu_wait(const char *root, pid_t pid, const pid_t *threads, uint32_t count,
                         struct metrics_reading *reading);

/* The traffic of the machine's NICs. `each` is called for every interface. */
typedef void host_interface_fn(void *context, const struct metrics_device *interface);
void host_count_network(const char *root, struct metrics_reading *reading, host_interface_fn *each,
                        void *context);
