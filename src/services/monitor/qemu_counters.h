// SPDX-License-Identifier: ISC
#pragma once

/* Reads the replies of QEMU that the sampler needs. QEMU is not trusted, so they may have any shape,
 * and may be NULL. */

#include <jansson.h>
#include <sys/types.h>

#include "services/monitor/core/series.h"
#include "vm/core/vm_disk_totals.h"

/* Leaves the reading unchanged if the counters are not known. */
void qemu_disk_counters_apply(const struct vm_disk_totals *disks, struct metrics_reading *reading);

/* Reads the reply to query-cpus-fast. Returns the thread of each virtual CPU, or NULL unless the
 * reply names `vcpus` of them. The caller frees the result. */
pid_t *qemu_vcpu_threads(const json_t *reply, uint32_t vcpus);
