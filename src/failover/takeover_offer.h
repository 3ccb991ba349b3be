// SPDX-License-Identifier: ISC
#pragma once

/* What this node could make of a replica that it holds, by the numbers of this moment. */

#include "node/pool/flows.h"
#include "replica/replicas.h"

struct node_takeover_offer {
    struct node_replica replica;
    struct ppn_node_id owner; /* has the VM now; the replica may be from an earlier one */
    bool wanted;              /* it ran, or should have */
    bool kvm;
    enum ppn_isolation isolation;
    /* An encrypted VM that must not run here waits for a move to this machine of the owner. The
     * memory and `no_room` are then those of that machine. "": it stays here. */
    char onward[PPN_NAME_MAX + 1];
    uint64_t need_bytes, free_bytes;  /* of memory */
    char problem[PPN_REASON_MAX + 1]; /* why it cannot be taken over here, or "" */
    char no_room[PPN_REASON_MAX + 1]; /* why it could not start here, or "" */
};

/* False: this node has no replica with a record, or the VM was removed. */
bool node_takeover_offer(const struct node_flows *flows, const struct ppn_request_id *vm,
                         struct node_takeover_offer *offer);

/* The VM as the replica describes it, for node_ownership_grant_takeover. */
struct ppn_vm_info node_takeover_info(const struct node_replica *replica);

/* The old machine wrote the replica's record, and a rented one may have lied. This leaves in *info
 * only the addresses that are known to be the VM's. UNAUTHORIZED: nobody with the right has signed
 * its name and group. */
enum ppn_error node_takeover_believe(const struct node_flows *flows,
                                     const struct ppn_node_id *source, struct ppn_vm_info *info,
                                     struct ppn_failure *failure) PPN_CHECK;
/* REFUSED: the record from a rented machine claims more than the grant gives. */
enum ppn_error node_takeover_check_terms(const struct node_pool *pool,
                                         const struct node_replica *replica,
                                         const struct ppn_ownership_record *grant,
                                         struct ppn_failure *failure) PPN_CHECK;
