// SPDX-License-Identifier: ISC
#pragma once

/* Lookups and small helpers that all files of vm_host use. */

#include "vm/host/state/vm_state.h"

struct vm_instance *vm_instance_find(const struct vm_host *host, const struct ppn_request_id *id);
/* Also returns NULL if the VM is being removed or is in the trash. */
struct vm_instance *vm_instance_find_live(const struct vm_host *host,
                                          const struct ppn_request_id *id);
const struct vm_damaged *vm_damaged_find(const struct vm_host *host,
                                         const struct ppn_request_id *id);

/* Builds the path STATE/vms/UUID. */
void vm_host_directory(const struct vm_host *host, const struct ppn_request_id *id, char *path);
/* Returns the connection to the VM's QEMU, or NULL if it cannot accept commands now. */
struct vm_qmp *vm_host_qmp(const struct vm_host *host, const struct ppn_request_id *id);

/* Call it when a worker's job has ended. After the host was closed, the last job frees it. */
void vm_host_job_done(struct vm_host *host);
