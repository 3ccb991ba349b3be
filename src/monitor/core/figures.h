// SPDX-License-Identifier: ISC
#pragma once

/* The metrics of a machine or a VM, as plain data (docs/internals/monitoring.md). */

#include <stdbool.h>
#include <stdint.h>

#include "base/id.h"
#include "base/limits.h"

/* The order is sent and stored, so it must not change. A counter is read as a total, shown as a rate. */
enum figure {
    FIGURE_CPU,       /* counter of ms; shown in thousandths of all its CPUs */
    FIGURE_MEMORY,    /* bytes */
    FIGURE_DISK,      /* bytes */
    FIGURE_DISK_READ, /* counter of bytes; shown per second, like the next three */
    FIGURE_DISK_WRITE,
    FIGURE_RECEIVE,
    FIGURE_TRANSMIT,
    FIGURE_TEMPERATURE, /* tenths of a degree Celsius */
    FIGURE_BATTERY      /* percent */
};

enum { FIGURES_OF_VM = FIGURE_TEMPERATURE, FIGURES_OF_MACHINE = FIGURE_BATTERY + 1 };

#define FIGURE_UNKNOWN UINT64_MAX
/* A double holds each number up to this one, and JSON and Prometheus read doubles. */
#define FIGURE_MAX ((UINT64_C(1) << 53) - 1)

static inline bool figure_is_counter(uint32_t figure)
{
    return figure == FIGURE_CPU || (figure >= FIGURE_DISK_READ && figure <= FIGURE_TRANSMIT);
}

/* The highest value that is shown. */
static inline uint64_t figure_max(uint32_t figure)
{
    switch (figure) {
    case FIGURE_CPU:
        return 1000;
    case FIGURE_TEMPERATURE:
        return 1500;
    case FIGURE_BATTERY:
        return 100;
    default:
        return FIGURE_MAX;
    }
}

/* Each number may be FIGURE_UNKNOWN. */
struct figures {
    uint64_t now[FIGURES_OF_MACHINE];
    uint64_t total[FIGURES_OF_MACHINE]; /* of a counter, since the daemon started */
    uint32_t window_ms;                 /* the rates are means over this time; 0: there are none */
};

static inline struct figures figures_unknown(void)
{
    struct figures figures = {.window_ms = 0};
    for (uint32_t i = 0; i < FIGURES_OF_MACHINE; i++)
        figures.now[i] = figures.total[i] = FIGURE_UNKNOWN;
    return figures;
}

/* The numbers are sent to other nodes, and must not change. */
enum figures_health { FIGURES_HEALTH_UNKNOWN, FIGURES_HEALTH_GOOD, FIGURES_HEALTH_FAILING };

enum { FIGURES_NOTE_MAX = 159 };

struct figures_machine {
    struct figures figures;
    uint32_t cpus;
    uint64_t memory_bytes, disk_bytes;
    enum figures_health disk_health;
    bool disk_nearly_full;
    char disk_note[FIGURES_NOTE_MAX + 1]; /* about a failing disk */
};

struct figures_vm {
    struct ppn_request_id id;
    struct figures figures;
};

/* What a node says of itself, as far as the asker may see it. */
struct figures_report {
    uint32_t age_ms;
    bool has_machine;
    struct figures_machine machine;
    uint32_t vm_count;
    struct figures_vm vms[]; /* at most PPN_VMS_MAX */
};
