// SPDX-License-Identifier: ISC
#pragma once

/* Writes and removes the files of a VM in a worker thread. */

#include "vm/host/state/vm_state.h"

/* The outcomes, which are called from the loop. `failure` is NULL on success. */
typedef void vm_job_recorded_fn(struct vm_instance *instance, const struct ppn_failure *failure);
typedef void vm_job_removed_fn(struct vm_instance *instance, enum ppn_error error);

/* These two write the VM's record, or remove its directory, in a worker thread. BUSY means that the
 * queue is full, so try again. */
enum ppn_error vm_job_record(struct vm_instance *instance,
                             vm_job_recorded_fn *on_recorded) PPN_CHECK;
enum ppn_error vm_job_remove(struct vm_instance *instance, vm_job_removed_fn *on_removed) PPN_CHECK;
/* Call it when the instance is freed. Its job still runs to the end. */
void vm_job_orphan(struct vm_files_job *job);
/* Removes the directory root/name atomically, by renaming it first. If the removal is interrupted,
 * the next start finishes it. Any thread may call this. */
enum ppn_error vm_files_remove(const char *root, const char *name,
                               struct ppn_failure *failure) PPN_CHECK;
