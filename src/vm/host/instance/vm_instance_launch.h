// SPDX-License-Identifier: ISC
#pragma once

/* Launches the QEMU of an instance. */

#include "vm/host/state/vm_encrypted.h"
#include "vm/host/state/vm_state.h"

/* Calls the hook `may_run`. */
bool vm_instance_may_run(const struct vm_instance *instance, struct ppn_failure *why);
/* Carries out VM_UPDATE_LAUNCH, and returns the event for the core, which may use `text`.
 * VM_EVENT_TIME means that the network is not ready yet. */
struct vm_event vm_instance_launch(struct vm_instance *instance, os_child_exit_fn *on_exit,
                                   struct ppn_failure *text);
/* Returns false if the VM is encrypted and its key is not here. The pool is then asked for the
 * key. */
bool vm_instance_has_key(const struct vm_instance *instance, struct ppn_failure *why);
/* Returns the folder that contains the VM's console.log. */
struct vm_log_folder vm_instance_log(const struct vm_instance *instance);
