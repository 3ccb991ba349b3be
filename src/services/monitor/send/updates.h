// SPDX-License-Identifier: ISC
#pragma once

/* Counts the pending updates in what `apt-get --simulate` prints. "ppn-alert updates" writes a
 * report, which the daemon reads:
 *
 *   {"version":1,"pending":12,"security":3,"lists_unix_ms":1790000000000} */

#include <jansson.h>

#include "lib/base/slice.h"
#include "services/monitor/core/metrics.h"

#define ALERT_UPDATES_FILE "updates.json" /* beside the daemon's socket */

/* Leaves lists_unix_ms zero. */
struct metrics_updates alert_updates_count(struct ppn_slice output);

/* Returns NULL if memory runs out. */
json_t *alert_updates_report(const struct metrics_updates *updates);
/* All fields are zero if `report` is NULL or malformed. */
struct metrics_updates alert_updates_of(json_t *report);
