// SPDX-License-Identifier: ISC
#pragma once

/* Decides who has authority over a sealed machine and its sealed VMs
 * (docs/internals/sealing.md#authority). The checks fail with UNAUTHORIZED, and name the cause. A
 * stream or console that has passed a check is closed when it would no longer pass. */

#include "api/api_backend.h"
#include "node/pool/flows.h"

/* Whether this machine is sealed, and the request has authority. It has authority if it comes from
 * this machine's screen, from a device that the policy lists and whose tunnel ends here, or from a
 * sealed member that passes on such authority. */
bool node_request_is_sealed(const struct node_flows *flows, struct api_request *request);
/* The same, but this machine need not be sealed. */
bool node_sealed_has_authority(const struct node_flows *flows, const struct api_request *request);
/* Like node_request_is_sealed, but returns an error with the cause. */
enum ppn_error node_sealed_check(const struct node_flows *flows, struct api_request *request,
                                 struct ppn_failure *failure) PPN_CHECK;
/* For requests that act as root on this machine or use its keys. The check passes on a machine that
 * the owner has not sealed. It ignores how this machine has booted, so that the owner can repair a
 * bad boot. */
enum ppn_error node_sealed_check_machine(const struct node_flows *flows,
                                         struct api_request *request,
                                         struct ppn_failure *failure) PPN_CHECK;
/* Applies the route's row to a VM that this machine has. */
enum ppn_error node_sealed_check_vm(const struct node_flows *flows, struct api_request *request,
                                    const struct ppn_vm_config *config,
                                    struct ppn_failure *failure) PPN_CHECK;
/* For a backup or an export, which may first have to be opened with the recovery phrase. */
enum ppn_error node_sealed_check_copy(const struct node_flows *flows, struct api_request *request,
                                      const struct ppn_vm_config *config,
                                      struct ppn_failure *failure) PPN_CHECK;
/* For a VM that arrives here. Whoever signs its grant can put their own key into it. So if a sealed
 * machine has listed the VM as sealed, it must have the listed key, or this returns REFUSED. */
enum ppn_error node_sealed_check_key(const struct node_flows *flows,
                                     const struct ppn_request_id *vm,
                                     const struct ppn_vm_config *config,
                                     struct ppn_failure *failure) PPN_CHECK;
/* The hook check_sealed of api_backend.h. */
api_guard_fn node_sealed_check_route;
/* Whether a request that is forwarded to another member may claim authority there. */
bool node_sealed_pass_on(const struct node_flows *flows, struct api_request *request);

bool node_sealed_lists_device(const struct node_flows *flows, const struct ppn_node_id *device);
/* Returns why this machine cannot be sure that a request comes from this device, or NULL if it
 * can. */
const char *node_sealed_device_obstacle(const struct node_flows *flows,
                                        const struct node_device *device);
/* Whether another device, which the policy lists, has or had this one's name. */
bool node_sealed_name_taken(const struct node_flows *flows, const struct node_device *device);
