// SPDX-License-Identifier: ISC
#pragma once

/* Accounts for the resources of VMs and open requests on this node, and checks whether more fit. */

#include "node/vms/spawn/spawn_planned.h"
#include "pool/fleet/fleet.h"
#include "vm/host/vm_host.h"

struct node_pool;
struct node_spawn_target;
struct placement_node;

/* Resources reserved for requests whose VM does not exist here yet. Existing VMs are counted
 * separately. */
struct fleet_reserve node_spawn_target_reserved(const struct node_spawn_target *target);
/* Describes this node as placement sees it, with its current reservations. */
void node_spawn_target_describe(struct node_spawn_target *target, struct placement_node *self,
                                struct ppn_profile *profile, struct ppn_load *load);
/* The same for a failover, which may count on every guest that has shown that it can shrink. */
void node_spawn_target_describe_shrunk(struct node_spawn_target *target,
                                       struct placement_node *self, struct ppn_profile *profile,
                                       struct ppn_load *load);
/* Returns REFUSED if this machine accepts no VMs now, because it is shutting down or its battery is
 * low. */
enum ppn_error node_spawn_check_open(const struct node_pool *pool, const struct vm_host *host,
                                     struct ppn_failure *why) PPN_CHECK;
/* Whether this node has the capacity to start its VM now. If not, it gives the reason for users. */
bool node_spawn_target_room(struct node_spawn_target *target, const struct vm_record *record,
                            struct ppn_failure *why);
/* The same for a VM that a failover would bring here, once the guests have shrunk. */
bool node_spawn_target_fits_failover(struct node_spawn_target *target,
                                     const struct vm_record *record, struct ppn_failure *why);
/* For the hook `memory` of vm_host. */
void node_spawn_target_memory(struct node_spawn_target *target, const struct vm_record *record,
                              struct vm_memory_budget *budget);
/* Whether this node and the requester's share have the capacity to grow the VM to the sizes of
 * `next`. If not, `why` has the reason. The memory and CPUs of a stopped VM only have to fit the
 * machine. `planned` may be NULL. */
bool node_spawn_target_may_resize(struct node_spawn_target *target, const struct ppn_vm_info *info,
                                  const struct ppn_demand *next, const json_t *planned,
                                  struct ppn_failure *why);
/* Returns how much that resize changes this node's reservations. With `restarts`, it includes the
 * effect of a restart. */
struct node_needs node_spawn_target_resize_needs(const struct node_spawn_target *target,
                                                 const struct ppn_vm_info *info,
                                                 const struct ppn_demand *next, bool restarts);
