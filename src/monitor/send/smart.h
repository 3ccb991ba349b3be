// SPDX-License-Identifier: ISC
#pragma once

/* Judges disks by the output of smartctl --json. "ppn-alert disks" writes a report, which the
 * daemon reads:
 *
 *   {"version":1,"smartctl":true,"disks":[{"name":"sda","state":"failing","note":"..."}]} */

#include <jansson.h>

#include "base/slice.h"
#include "monitor/core/condition.h"

#define ALERT_DISKS_FILE "disks.json" /* beside the daemon's socket */

enum {
    ALERT_DISKS_MAX = 64,
    ALERT_DISKS_FILE_MAX = 64 * 1024,
    ALERT_SMART_ASLEEP = 3 /* the exit code that smartctl is told to use for a sleeping disk */
};

/* The row of a report for one disk. Its state is "good", "failing", "asleep", or "unknown" for a
 * disk that tells nothing, such as a virtual one. A disk that gives no verdict now keeps that of
 * the report `before`, which may be NULL. NULL: out of memory. */
json_t *alert_smart_row(const char *name, struct ppn_slice output, const json_t *before);

struct alert_disks {
    enum alert_verdict verdict; /* unknown without a report, or if a disk was always asleep */
    bool smartctl;
    uint32_t count, good;
    char note[ALERT_NOTE_MAX + 1]; /* about the first failing disk */
};

/* `report` may be NULL. */
struct alert_disks alert_disks_of(const json_t *report);
