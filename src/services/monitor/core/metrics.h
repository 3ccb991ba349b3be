// SPDX-License-Identifier: ISC
#pragma once

/* The metrics of a machine or a VM, as plain data (docs/internals/monitoring.md). */

#include <stdint.h>

#include "lib/base/id.h"
#include "lib/base/limits.h"

/* The order is sent and stored, so it must not change. A counter is read as a total, and shown as a
 * rate. */
enum metric {
    METRIC_CPU,       /* counter of ms; shown in thousandths of all its CPUs */
    METRIC_MEMORY,    /* bytes */
    METRIC_DISK,      /* bytes */
    METRIC_DISK_READ, /* counter of bytes; shown per second, like the next three */
    METRIC_DISK_WRITE,
    METRIC_RECEIVE,
    METRIC_TRANSMIT,
    METRIC_TEMPERATURE, /* tenths of a degree Celsius */
    METRIC_BATTERY,     /* percent */
    /* counter of the ms for which virtual CPUs were ready but did not run; shown like METRIC_CPU */
    METRIC_CPU_WAIT,
    METRIC_DISK_TIME,       /* counter of the microseconds that completed requests took in all */
    METRIC_DISK_REQUESTS,   /* counter of those reads, writes and flushes */
    METRIC_DISK_OPERATIONS, /* counter of the reads and writes, as an IOPS limit counts them */
    METRIC_DISK_WAIT,       /* microseconds per request; the series computes it */
    METRIC_DISK_SLOW /* 1 if the VM has lately waited for its disk, else 0; also from the series */
};

enum { METRICS_COUNT = METRIC_DISK_SLOW + 1 };

enum metrics_subject { METRICS_OF_MACHINE, METRICS_OF_VM };

static inline bool metric_applies(enum metrics_subject subject, uint32_t metric)
{
    return metric < METRIC_TEMPERATURE || (metric > METRIC_BATTERY) == (subject == METRICS_OF_VM);
}

#define METRIC_UNKNOWN UINT64_MAX
/* A double can represent every integer up to this one, and JSON and Prometheus use doubles. */
#define METRIC_MAX ((UINT64_C(1) << 53) - 1)

static inline bool metric_is_counter(uint32_t metric)
{
    return metric == METRIC_CPU || (metric >= METRIC_DISK_READ && metric <= METRIC_TRANSMIT) ||
           (metric >= METRIC_CPU_WAIT && metric <= METRIC_DISK_OPERATIONS);
}

/* The highest value that is shown. */
static inline uint64_t metric_max(uint32_t metric)
{
    switch (metric) {
    case METRIC_CPU:
    case METRIC_CPU_WAIT:
        return 1000;
    case METRIC_TEMPERATURE:
        return 1500;
    case METRIC_BATTERY:
        return 100;
    case METRIC_DISK_SLOW:
        return 1;
    default:
        return METRIC_MAX;
    }
}

/* Each number may be METRIC_UNKNOWN. */
struct metrics {
    uint64_t now[METRICS_COUNT];
    uint64_t total[METRICS_COUNT]; /* each counter's total since the daemon started */
    /* the rates are means over this time; 0 if there are no rates */
    uint32_t window_ms;
};

static inline struct metrics metrics_unknown(void)
{
    struct metrics metrics = {.window_ms = 0};
    for (uint32_t i = 0; i < METRICS_COUNT; i++)
        metrics.now[i] = metrics.total[i] = METRIC_UNKNOWN;
    return metrics;
}

/* The numbers are sent to other nodes, and must not change. */
enum metrics_health { METRICS_HEALTH_UNKNOWN, METRICS_HEALTH_GOOD, METRICS_HEALTH_FAILING };

enum { METRICS_NOTE_MAX = 159 };

/* The packages that apt would upgrade. */
struct metrics_updates {
    uint32_t pending, security; /* `security` is included in `pending` */
    int64_t lists_unix_ms;      /* the date of apt's newest list; 0 if unknown */
};

struct metrics_machine {
    struct metrics metrics;
    uint32_t cpus;
    uint64_t memory_bytes, disk_bytes;
    enum metrics_health disk_health;
    bool disk_nearly_full;
    char disk_note[METRICS_NOTE_MAX + 1]; /* about a failing disk */
    struct metrics_updates updates;
};

struct metrics_vm {
    struct ppn_request_id id;
    struct metrics metrics;
};

/* A node's report about itself, limited to what the requesting member may see. */
struct metrics_report {
    uint32_t age_ms;
    bool has_machine;
    struct metrics_machine machine;
    uint32_t vm_count;
    struct metrics_vm vms[]; /* at most PPN_VMS_MAX */
};
