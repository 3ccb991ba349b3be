// SPDX-License-Identifier: ISC
#include "node/tasks/task_estimate.h"

static double seconds_since(const struct task_sample *sample, struct ppn_instant now)
{
    return (double)ppn_to_ms(ppn_between(sample->at, now)) / 1000;
}

void task_estimate_update(struct task_estimate *estimate, struct ppn_instant now,
                          uint64_t done_bytes, uint64_t total_bytes)
{
    const struct task_sample sample = {now, done_bytes};
    if (estimate->latest.bytes == 0 || done_bytes < estimate->latest.bytes ||
        done_bytes >= total_bytes || seconds_since(&estimate->latest, now) > TASK_ESTIMATE_STALL_S)
        *estimate = (struct task_estimate){sample, sample, sample, 0};
    if (done_bytes == estimate->latest.bytes)
        return;

    estimate->latest = sample;
    if (seconds_since(&estimate->middle, now) >= TASK_ESTIMATE_WINDOW_S) {
        estimate->oldest = estimate->middle;
        estimate->middle = sample;
    }

    double elapsed_s = seconds_since(&estimate->oldest, now);
    double remaining_s = elapsed_s * (double)(total_bytes - done_bytes) /
                         (double)(done_bytes - estimate->oldest.bytes);
    if (elapsed_s >= TASK_ESTIMATE_WARM_UP_S)
        estimate->remaining_s = remaining_s < INT32_MAX ? (uint32_t)remaining_s + 1 : INT32_MAX;
}

void task_estimate_add_batch(struct task_estimate *estimate, struct ppn_instant began,
                             struct ppn_instant now, uint64_t batch_bytes, uint64_t left_bytes)
{
    /* The count starts at 1, because 0 means that there is no sample. */
    uint64_t before = estimate->latest.bytes > 0 ? estimate->latest.bytes : 1;
    uint64_t total = before + batch_bytes + left_bytes;

    task_estimate_update(estimate, began, before, total);
    task_estimate_update(estimate, now, before + batch_bytes, total);
}
