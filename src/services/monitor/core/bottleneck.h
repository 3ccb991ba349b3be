// SPDX-License-Identifier: ISC
#pragma once

/* Decides what slows a running VM down, from its latest metrics and its settings. Clients only show
 * the result. The thresholds are listed in docs/reference/monitoring.md. */

#include "lib/model/vm.h"
#include "services/monitor/core/metrics.h"

enum bottleneck {
    BOTTLENECK_CPU_WAIT,  /* its machine gives the processors to other work */
    BOTTLENECK_CPU_LIMIT, /* it uses all of its own CPUs */
    BOTTLENECK_DISK_WAIT, /* it waits for its disk, for another reason than its I/O limits */
    BOTTLENECK_IO_LIMIT,
    BOTTLENECK_SHRUNK
};

enum { BOTTLENECKS = BOTTLENECK_SHRUNK + 1 };

enum bottleneck_verdict { BOTTLENECK_UNKNOWN, BOTTLENECK_NO, BOTTLENECK_YES };

/* All zeros means that nothing is known. */
struct bottlenecks {
    enum bottleneck_verdict of[BOTTLENECKS];
};

struct bottleneck_disk {
    enum bottleneck_verdict slow, at_limit;
};

/* Judges the requests that were completed since the previous sample. The VM's own node turns `slow`
 * into METRIC_DISK_SLOW, because only it sees every sample. */
struct bottleneck_disk bottleneck_of_disk(const struct metrics *metrics,
                                          const struct ppn_io_limits *limits);

/* A verdict is unknown if a metric that it needs is unknown. */
struct bottlenecks bottlenecks_find(const struct metrics *metrics,
                                    const struct ppn_io_limits *limits, bool shrunk);
