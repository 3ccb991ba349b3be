// SPDX-License-Identifier: ISC
#pragma once

/* Runs the core of one VM: gives it events, and carries out its updates. */

#include "vm/host/state/vm_disk_present.h"
#include "vm/host/state/vm_encrypted.h"
#include "vm/host/instance/vm_instance_launch.h"
#include "vm/host/space/vm_reservation.h"
#include "vm/host/state/vm_resources.h"
#include "vm/host/state/vm_shared.h"
#include "vm/host/state/vm_state.h"

/* NULL: out of memory. The record is checked. */
struct vm_instance *vm_instance_add(struct vm_host *host, const struct vm_record *record);
/* Sorts the instances by creation time. */
void vm_instances_sort(struct vm_host *host);
/* Frees the instance and its watches. QEMU keeps running. */
void vm_instance_drop(struct vm_instance *instance);

/* Gives one event to the core and carries out its updates. */
enum ppn_error vm_instance_step(struct vm_instance *instance, const struct vm_event *event);
void vm_instance_event(struct vm_instance *instance, enum vm_event_kind kind, const char *text);
void vm_instance_no_room(struct vm_instance *instance, const struct ppn_failure *why);
/* Writes the first record of a new VM. */
void vm_instance_record(struct vm_instance *instance);
bool vm_instance_written(const struct vm_instance *instance);
/* Outcomes of its jobs (vm_jobs.c). */
void vm_instance_recorded(struct vm_instance *instance, const struct ppn_failure *failure);
void vm_instance_files_removed(struct vm_instance *instance, enum ppn_error error);
/* Carries out the pending updates that are possible now. Call it after a write, or when the
 * firewall rules are loaded. */
void vm_instance_continue(struct vm_instance *instance);
/* Finds and watches the process that holds the lock. */
void vm_instance_adopt(struct vm_instance *instance);

/* Kills its process, and drops it from the loop. Its folder is gone already. */
void vm_instance_leave(struct vm_instance *instance);

/* Shows in the VM's status why a freeze left out its Windows guest. `instance` may be NULL. */
struct vm_freeze;
void vm_instance_note_freeze(struct vm_instance *instance, const struct vm_freeze *freeze);
