// SPDX-License-Identifier: ISC
#pragma once

/* The payload of the frame METRICS (docs/internals/monitoring.md). */

#include "lib/base/slice.h"
#include "services/monitor/core/metrics.h"

enum { WIRE_METRICS_MAX = 512 + PPN_VMS_MAX * 304 };

enum ppn_error wire_metrics_encode(const struct metrics_report *report,
                                   struct ppn_writer *writer) PPN_CHECK;
/* The report must have space for PPN_VMS_MAX VMs. No decoded metric is above metric_max. */
enum ppn_error wire_metrics_decode(struct ppn_slice bytes, struct metrics_report *report) PPN_CHECK;
