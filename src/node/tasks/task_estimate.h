// SPDX-License-Identifier: ISC
#pragma once

/* Estimates the time remaining from the average speed of the last 10 to 20 minutes. Pure.
 *
 * Only the moments at which the count rises are compared, so work that advances in batches gets a
 * steady estimate. Work that was done before the first sample, such as by a resumed task, does not
 * count towards the speed. */

#include <stdint.h>

#include "lib/base/time.h"

enum {
    TASK_ESTIMATE_WARM_UP_S = 2,
    TASK_ESTIMATE_STALL_S = 300, /* the estimate starts over after this long without progress */
    TASK_ESTIMATE_WINDOW_S = 600
};

/* Initially all zeros. */
struct task_estimate {
    struct task_sample {
        struct ppn_instant at;
        uint64_t bytes;
    } oldest, middle, latest;
    uint32_t remaining_s; /* 0 if unknown */
};

void task_estimate_update(struct task_estimate *estimate, struct ppn_instant now,
                          uint64_t done_bytes, uint64_t total_bytes);
/* The same for work that knows only the size of its latest batch, and how much is left. */
void task_estimate_add_batch(struct task_estimate *estimate, struct ppn_instant began,
                             struct ppn_instant now, uint64_t batch_bytes, uint64_t left_bytes);
