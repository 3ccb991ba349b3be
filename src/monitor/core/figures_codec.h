// SPDX-License-Identifier: ISC
#pragma once

/* The payload of the frame FIGURES (docs/internals/monitoring.md). */

#include "base/slice.h"
#include "monitor/core/figures.h"

enum { WIRE_FIGURES_MAX = 512 + PPN_VMS_MAX * 192 };

enum ppn_error wire_figures_encode(const struct figures_report *report,
                                   struct ppn_writer *writer) PPN_CHECK;
/* The report has room for PPN_VMS_MAX VMs. No metric in it is above figure_max. */
enum ppn_error wire_figures_decode(struct ppn_slice bytes, struct figures_report *report) PPN_CHECK;
