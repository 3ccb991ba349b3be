// SPDX-License-Identifier: ISC
#pragma once

/* Adds up QEMU's reply to query-blockstats. QEMU is not trusted, so the reply may have any shape,
 * and may be NULL. Pure. */

#include <jansson.h>

#include "vm/core/vm_disk_totals.h"

/* Counts the drives whose top node `wanted` accepts, or all of them if it is NULL. */
struct vm_disk_totals vm_blockstats_sum(const json_t *reply, bool (*wanted)(const char *node));
