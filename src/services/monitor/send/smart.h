// SPDX-License-Identifier: ISC
#pragma once

/* Evaluates disks from the output of smartctl --json. "ppn-alert disks" writes a report, which the
 * daemon reads:
 *
 *   {"version":1,"smartctl":true,"disks":[{"name":"sda","state":"failing","note":"..."}]}
 *
 * The row of a flash disk that reports its wear also has "model" and "wear_percent". */

#include <jansson.h>

#include "lib/base/slice.h"
#include "services/monitor/core/condition.h"

#define ALERT_DISKS_FILE "disks.json" /* beside the daemon's socket */

enum {
    ALERT_DISKS_MAX = 64,
    ALERT_WORN_PERCENT = 90,
    ALERT_DISKS_FILE_MAX = 64 * 1024,
    ALERT_SMART_ASLEEP = 3 /* the exit code that smartctl is told to use for a sleeping disk */
};

/* Returns the report's row for one disk, or NULL if memory runs out. Its state is "good",
 * "failing", "asleep", or "unknown" for a disk that reports nothing, such as a virtual one. A disk
 * that gives no verdict now keeps its verdict from the report `before`, which may be NULL. */
json_t *alert_smart_row(const char *name, struct ppn_slice output, const json_t *before);
/* The same for an eMMC, from its attributes life_time and pre_eol_info in sysfs. */
json_t *alert_emmc_row(const char *name, const char *model, const char *life_time,
                       const char *pre_eol_info);

struct alert_disks {
    enum alert_verdict verdict; /* unknown without a report, or if a disk was always asleep */
    bool smartctl;
    uint32_t count, good;
    char note[ALERT_NOTE_MAX + 1]; /* about the first failing disk */
    uint8_t wear_percent;          /* the wear of the most worn disk */
    char worn[ALERT_NOTE_MAX + 1]; /* the name of the most worn disk */
};

/* `report` may be NULL. */
struct alert_disks alert_disks_of(const json_t *report);
/* Returns the verdicts on disk failure and wear. The other verdicts are unknown. */
struct alert_health alert_health_of(const struct alert_disks *disks);
