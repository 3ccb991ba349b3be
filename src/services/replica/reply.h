// SPDX-License-Identifier: ISC
#pragma once

/* Answers a request that changed a VM, once the change is on the disk and in the replica. */

#include <jansson.h>

#include "api/api_request.h"
#include "node/pool/flows.h"
#include "node/vms/vm_owner.h"

/* Answers when the VM's replica has all changes, or else adds "copy_warning". The VM may be on
 * another node. This takes ownership of `answer`; NULL is answered as "out of memory". */
void node_serve_replicated(const struct node_flows *flows, struct api_request *request,
                           const struct node_vm *vm, json_t *answer);
/* The same, but it first waits until the change of the VM is on the disk. The answer is the text
 * `done`, or the VM if `done` is NULL. */
void node_serve_outcome(const struct node_flows *flows, struct api_request *request,
                        const struct node_vm *vm, enum ppn_error error, const char *done);
/* Pass this as `done` to also wait a while for the guest to shut down. */
extern const char node_serve_removed[];
