// SPDX-License-Identifier: ISC
#pragma once

/* An offer says whether and how this node could take a VM over from its replica right now. */

#include "node/pool/flows.h"
#include "services/replica/replicas.h"

struct node_takeover_offer {
    struct node_replica replica;
    struct ppn_node_id owner; /* the VM's current owner; the replica may be from an earlier one */
    bool wanted;              /* the VM was running, or should have been */
    struct ppn_balloon_status balloon; /* as last known */
    bool kvm;
    enum ppn_isolation isolation;
    /* If an encrypted VM must not run here, this names the machine that it will move on to, and the
     * memory fields and `start_refusal` describe that machine. It is "" if the VM stays here. */
    char onward[PPN_NAME_MAX + 1];
    uint64_t need_bytes, free_bytes;  /* the memory that is needed, and that is free */
    struct ppn_failure problem;       /* why it cannot be taken over here, or zeros */
    struct ppn_failure start_refusal; /* why it could not start here, or zeros */
};

/* Returns false if this node has no replica with a record, or the VM was removed. */
bool node_takeover_offer(const struct node_flows *flows, const struct ppn_request_id *vm,
                         struct node_takeover_offer *offer);

/* The VM as the replica describes it, for node_ownership_grant_takeover. */
struct ppn_vm_info node_takeover_info(const struct node_replica *replica);

/* Whether the machine that has signed the VM's name and group may do so. It checks no signature. */
bool node_takeover_may_sign(const struct node_pool *pool, const struct ppn_vm_info *info);
/* Validates the VM record in a replica, which a rented machine may have forged. It keeps in *info
 * only the addresses that are known to be the VM's. Returns UNAUTHORIZED if no member with the
 * required permission has signed the VM's name and group. */
enum ppn_error node_takeover_validate(const struct node_flows *flows,
                                      const struct ppn_node_id *source, struct ppn_vm_info *info,
                                      struct ppn_failure *failure) PPN_CHECK;
/* Returns REFUSED if the record comes from a rented machine, and claims more than the grant
 * allows. */
enum ppn_error node_takeover_check_grant(const struct node_pool *pool,
                                         const struct node_replica *replica,
                                         const struct ppn_ownership_record *grant,
                                         struct ppn_failure *failure) PPN_CHECK;

bool node_takeover_was_rented(const struct node_pool *pool, const struct ppn_node_id *node);
