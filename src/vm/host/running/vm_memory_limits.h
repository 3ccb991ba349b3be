// SPDX-License-Identifier: ISC
#pragma once

/* Makes the control group of a running guest follow its share. Lowering a limit makes the writer
 * reclaim the memory, which can take many seconds on a hard disk. One worker thread therefore writes
 * all limits, in the order of the requests. The end of each write makes vm_balloons.c look again. */

#include "lib/base/id.h"

struct vm_host;
struct vm_instance;

/* Starts to correct the limits if they may differ from the share. Call it again until they are in
 * force, because a VM has only one write at a time, and the worker's queue may be full. */
void vm_memory_limits_reconcile(struct vm_instance *instance);
bool vm_memory_limits_in_force(const struct vm_instance *instance);
/* Whether a write for this VM has not ended. Its control group must not be removed until then. */
bool vm_memory_limits_busy(const struct vm_host *host, const struct ppn_request_id *id);
