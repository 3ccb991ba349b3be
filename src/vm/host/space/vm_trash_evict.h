// SPDX-License-Identifier: ISC
#pragma once

/* Deletes VMs from the trash early, when their disk space, slots or addresses are needed. The rules
 * are in vm/core/vm_eviction.h. A disk that a failover has left behind is never deleted here, because
 * it may have the newest writes. */

#include "vm/core/vm.h"

struct vm_host;
struct vm_instance;

/* Delivers VM_EVENT_PURGE to the chosen VM. */
typedef void vm_event_fn(struct vm_instance *instance, enum vm_event_kind kind, const char *text);

/* Deletes a VM that was not removed within the last VM_TRASH_SPARED_S, if there is one. */
void vm_trash_evict_for_space(struct vm_host *host, vm_event_fn *send);
/* The space that repeated calls of that function would free. */
uint64_t vm_trash_evictable_bytes(const struct vm_host *host);

/* Deletes a throwaway VM (vm/core/vm_eviction.h) if such VMs use too much of the space for new VMs.
 * `spare_bytes` is how much of that space is left. */
void vm_trash_evict_for_spare_space(struct vm_host *host, uint64_t spare_bytes, vm_event_fn *send);
/* Deletes a VM if few slots are free. `creating` means that a new VM is waiting. */
void vm_trash_evict_for_slots(struct vm_host *host, bool creating, vm_event_fn *send);
/* Deletes a throwaway whose address a new VM can use, if there is one. The address is free at once. */
void vm_trash_evict_for_address(struct vm_host *host, bool grouped, vm_event_fn *send);
