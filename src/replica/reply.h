// SPDX-License-Identifier: ISC
#pragma once

/* Answers a request that changed a VM, once the change is on the disk and in the replica. */

#include <jansson.h>

#include "api/api_request.h"
#include "node/pool/flows.h"
#include "node/vms/vm_owner.h"

/* Answers when the copy of the VM has all of its changes, or else with "copy_warning" added. The VM
 * may be another node's. `answer` is taken over; NULL: out of memory. */
void node_serve_replicated(const struct node_flows *flows, struct api_request *request,
                           const struct node_vm *vm, json_t *answer);
/* The same once the change of the VM is on the disk. The answer is the text `done`, or the VM if
 * `done` is NULL. */
void node_serve_outcome(const struct node_flows *flows, struct api_request *request,
                        const struct node_vm *vm, enum ppn_error error, const char *done);
/* As `done`, it also waits a while for the guest to shut down. */
extern const char node_serve_removed[];
