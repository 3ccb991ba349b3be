// SPDX-License-Identifier: ISC
#include "services/monitor/qemu_counters.h"

#include <stdlib.h>

#include "lib/base/json.h"
#include "lib/base/number.h"

void qemu_disk_counters_apply(const struct vm_disk_totals *disks, struct metrics_reading *reading)
{
    if (!disks->known)
        return;

    reading->value[METRIC_DISK_READ] = disks->read_bytes;
    reading->value[METRIC_DISK_WRITE] = disks->written_bytes;
    reading->value[METRIC_DISK_TIME] = disks->duration_ns / 1000;
    reading->value[METRIC_DISK_REQUESTS] = disks->requests;
    reading->value[METRIC_DISK_OPERATIONS] = disks->operations;
}

pid_t *qemu_vcpu_threads(const json_t *reply, uint32_t vcpus)
{
    if (vcpus == 0 || json_array_size(reply) != vcpus)
        return nullptr;

    pid_t *threads = calloc(vcpus, sizeof(*threads));
    for (uint32_t i = 0; threads != nullptr && i < vcpus; i++)
        threads[i] =
            (pid_t)ppn_min(ppn_json_count(json_array_get(reply, i), "thread-id"), INT32_MAX);
    return threads;
}
