// SPDX-License-Identifier: ISC
#pragma once

/* Finds the VM or the member that a request names, and checks that the caller may handle it. */

#include "api/api_request.h"
#include "node/pool/flows.h"
#include "node/vms/vm_owner.h"

/* Finds a VM on this node that the caller may handle. If it returns false, the request was answered
 * with an error, or was forwarded to the VM's node. */
bool node_serve_find(const struct node_flows *flows, struct api_request *request,
                     const struct api_vm_ref *ref, struct node_vm *vm);

/* Returns true if the VM is on this node, and the caller may handle it. Otherwise it forwards the
 * request to the VM's node, or answers why there is no such VM. A member without permission gets
 * the same error as for a missing VM. */
bool node_serve_is_here(const struct node_flows *flows, struct api_request *request,
                        const char *name, const struct node_vm *vm);

/* Finds a VM on any node, for a local user. Returns false after answering the request with an
 * error. */
bool node_serve_which(const struct node_flows *flows, struct api_request *request,
                      const struct api_vm_ref *ref, struct node_vm *vm);

/* Finds the member that the request names. Returns false after answering the request with an
 * error. */
bool node_serve_member(const struct node_flows *flows, struct api_request *request,
                       const struct api_who *who, struct node_member *member);
/* The same for the member that the first star of the path names. */
bool node_serve_path_member(const struct node_flows *flows, struct api_request *request,
                            struct node_member *member);
