// SPDX-License-Identifier: ISC
#pragma once

/* Turns failed reads into entries of the damage record (vm_damage.h). Neither QEMU nor qemu-img
 * tells a program where a read has failed, so the scrubber then searches the disk. */

#include "lib/base/id.h"
#include "lib/base/time.h"

struct vm_host;

/* The handler of QEMU's event BLOCK_IO_ERROR. `context` is the VM's instance. */
void vm_read_error_event(void *context);
/* Records QEMU's count of failed reads, which also includes those whose events no daemon has
 * received. */
void vm_read_errors_counted(const struct vm_host *host, const struct ppn_request_id *vm,
                            uint64_t count);
/* Call it when another program has failed to read the disk. */
void vm_read_error_report(struct vm_host *host, const struct ppn_request_id *vm);

/* Whether the VM has damaged blocks, or is being searched for them. */
bool vm_awaits_repair(const struct vm_host *host, const struct ppn_request_id *vm);
/* Adds up the repairs of all VMs that had one in the last PPN_REPAIRS_DAYS. */
uint64_t vm_recent_repairs(const struct vm_host *host, struct ppn_wall now);
