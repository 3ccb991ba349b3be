// SPDX-License-Identifier: ISC
#pragma once

/* The periodic work of vm_host. */

#include "vm/host/state/vm_host_types.h"

void vm_care_open(struct vm_host *host);
void vm_care_close(struct vm_host *host);
/* Requests the keys that VMs are missing, and updates each VM with the state of its request. */
void vm_care_keys(void *context);
/* Call it when a VM has changed. It schedules a search for VMs that are waiting to start. */
void vm_care_look(struct vm_host *host);

/* Waiting VMs start only after this call. */
void vm_host_allow_starts(struct vm_host *host);
/* Shuts down all guests that run. They start again when the hook `room` agrees. The call may be
 * repeated. */
void vm_host_park(struct vm_host *host);
/* Call it when this machine shuts down. It asks all guests to shut down, kills those that miss
 * their deadline, and starts no others. want_running does not change, so the next start of ppn-node
 * starts them again. */
void vm_host_off(struct vm_host *host);
bool vm_host_is_off(const struct vm_host *host);
/* The current free bytes on the VMs' disk, minus what their overlays may still use. */
uint64_t vm_host_disk_free(const struct vm_host *host);
