// SPDX-License-Identifier: ISC
#pragma once

/* Durations that a scenario measures, and their percentiles. */

#include <stdint.h>

#include "lib/base/time.h"

enum { SAMPLES_MAX = 4096 };

struct samples {
    double ms[SAMPLES_MAX];
    uint32_t count;
};

void samples_add(struct samples *samples, struct ppn_instant from, struct ppn_instant to);
double samples_percentile(struct samples *samples, uint32_t percent);
