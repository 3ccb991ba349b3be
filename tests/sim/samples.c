// SPDX-License-Identifier: ISC
#include "samples.h"

#include <stdlib.h>

void samples_add(struct samples *samples, struct ppn_instant from, struct ppn_instant to)
{
    if (samples->count < SAMPLES_MAX)
        samples->ms[samples->count++] = (double)(to.ns - from.ns) / 1e6;
}

static int compare_double(const void *a, const void *b)
{
    double x = *(const double *)a, y = *(const double *)b;
    return x < y ? -1 : x > y;
}

double samples_percentile(struct samples *samples, uint32_t percent)
{
    if (samples->count == 0)
        return -1;
    qsort(samples->ms, samples->count, sizeof(*samples->ms), compare_double);
    uint32_t at = (samples->count * percent + 99) / 100;
    return samples->ms[at == 0 ? 0 : at - 1];
}
