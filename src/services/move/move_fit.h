// SPDX-License-Identifier: ISC
#pragma once

/* Decides whether a VM fits on another node. The source ranks the candidates, and the move's target
 * checks its own capacity. */

#include "node/pool/flows.h"
#include "services/move/core/move_codec.h"
#include "vm/migrate/vm_departure.h"

enum { NODE_MOVE_CANDIDATES_MAX = 8 };

struct node_move_candidate {
    struct ppn_node_id id;
    bool rented;
    bool on_replica; /* the node can build the VM on its replica */
};

/* At the source: sets the sizes in *vm. */
void node_move_measure(const struct node_flows *flows, const struct vm_departure *departure,
                       const struct ppn_demand *demand, struct wire_move_vm *vm);

/* Returns the description of the same VM for a target that builds it on its replica. */
static inline struct wire_move_vm node_move_on_replica(const struct wire_move_vm *vm)
{
    return (struct wire_move_vm){.record = vm->record,
                                 .image_bytes = vm->image_bytes,
                                 .named = vm->named,
                                 .on_replica = true};
}

/* At the source: lists the candidates, best first, or only `target` if that is not zero. The
 * replica's machine is the best, unless it is rented and an unrented machine fits. It is listed a
 * second time for the whole disk, which can need less space than a large update. If there is no
 * candidate, it fails with NO_CANDIDATE and the reason. It returns BUSY if no unrented node fits
 * but gossip may be out of date. That happens when this node has just started, or does not know yet
 * that `asker` is back. */
enum ppn_error
node_move_rank(const struct node_flows *flows, const struct vm_departure *departure,
               const struct vm_record *record, const struct wire_move_vm *vm,
               const struct ppn_node_id *target, const struct ppn_node_id *asker,
               struct node_move_candidate candidates[static NODE_MOVE_CANDIDATES_MAX],
               uint32_t *count, struct ppn_failure *failure) PPN_CHECK;

/* At the replica's machine: whether a thin VM's new data fits twice, because an update is stored in
 * full before it is applied. Call it only before the move begins, since that update uses the space. */
enum ppn_error node_move_check_update(const struct node_flows *flows,
                                      const struct vm_record *record, struct ppn_failure *failure);

/* At the target: parses the VM's record, and checks the VM against this node's current load. */
enum ppn_error node_move_fit(const struct node_flows *flows, const struct wire_move_vm *vm,
                             struct vm_record *record, struct ppn_failure *failure) PPN_CHECK;

/* Checks whether this member may send the VM, or request its move. Returns UNAUTHORIZED if the VM
 * is encrypted and the member is away from home, because a thief may be trying to move the VM to a
 * machine that can get its key. Rented machines are exempt: they have no home, and the grant limits
 * what comes from them. They may also send their encrypted disks to a member that is not at home,
 * such as a new machine after a fire. */
enum ppn_error node_move_check_home(const struct node_flows *flows,
                                    const struct ppn_vm_config *config,
                                    const struct ppn_node_id *member,
                                    struct ppn_failure *failure) PPN_CHECK;

/* At the target: runs node_move_check_home for the source and the issuer, and validates the record
 * against the grant (vm_verify.h). */
enum ppn_error node_move_check_grant(const struct node_flows *flows,
                                     const struct ppn_ownership_record *grant,
                                     const struct vm_record *record,
                                     struct ppn_failure *failure) PPN_CHECK;

/* At the target: whether the VM's base image must be fetched first. */
bool node_move_lacks_image(const struct node_flows *flows, const struct vm_record *record);
