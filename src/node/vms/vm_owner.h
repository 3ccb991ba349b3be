// SPDX-License-Identifier: ISC
#pragma once

/* Decides by the owner of a VM who may handle it, and which member is believed about it
 * (pool/ownership/listing.h). Members may lie about their VMs. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/id.h"
#include "lib/model/publication.h"
#include "lib/model/vm.h"
#include "pool/ownership/listing.h"
#include "pool/ownership/ownership.h"

struct node_member;
struct node_pool;

/* A VM as its node last listed it. */
struct node_vm {
    struct ppn_vm_info info;
    struct ppn_node_id node; /* that runs it */
};

/* Whether its node said that another one has a copy that can be started. */
static inline bool node_vm_has_copy(const struct node_vm *vm)
{
    enum ppn_replica_state state = vm->info.status.protection.replica_state;
    return state == PPN_REPLICA_CURRENT || state == PPN_REPLICA_BEHIND;
}

/* Whether a member may see and handle this VM: it asked for it, or has the right `operate`. */
bool node_vm_allows(const struct node_pool *pool, const struct ppn_vm_info *info,
                    const struct ppn_node_id *member);
/* The digest of the part of a list that this member may see. It changes with the member's rights,
 * so the member asks again. */
uint64_t node_vm_list_digest(const struct node_pool *pool, const struct ppn_node_id *member,
                             uint64_t digest);

/* Whether its requester and the signer of its name may handle all VMs anyway, or are this node. A
 * revoked requester does not count. Only such a VM reserves its name in the pool. */
bool node_vm_trusted(const struct node_pool *pool, const struct node_vm *vm);
/* Whether its owner asked that node to run it. */
bool node_vm_assigned(const struct node_pool *pool, const struct node_vm *vm);

/* What ownership_judge needs to know about a copy on this node, but for `writing`. */
struct ownership_copy node_vm_facts_here(const struct node_pool *pool,
                                         const struct ppn_request_id *vm,
                                         const struct ppn_vm_config *config,
                                         const struct ppn_vm_ownership *copy);
/* Whether a record or the log says that the listing node no longer has the VM: it belongs to another
 * member, or to nobody. */
bool node_vm_disowned(const struct node_pool *pool, const struct node_vm *vm);
/* Returns the record of a removal that this copy on `node` predates, or NULL. */
const struct ppn_ownership_record *node_vm_removal(const struct node_pool *pool,
                                                   const struct ppn_request_id *vm,
                                                   const struct ppn_node_id *node, uint64_t epoch,
                                                   uint32_t revision);
/* Whether the listing node still lists this VM as it was before its removal. */
bool node_vm_reappeared(const struct node_pool *pool, const struct node_vm *vm);
/* The attempt number for an assignment that this node signs for its own VM. It is above the attempt
 * in the log, up to PPN_ATTEMPT_MAX. */
uint32_t node_vm_next_attempt(const struct node_pool *pool, const struct ppn_request_id *vm);

/* Clears each address that the VM may not have on `member`, because DNS and firewall rules trust
 * these addresses. An address must be in the member's block, or be a loan for this VM. */
void node_vm_own_addresses(const struct node_pool *pool, const struct node_member *member,
                           struct ppn_vm_info *info);

/* Why a VM here does not have the addresses that its guest uses: a sentence for people. */
void node_vm_explain_addresses(const struct node_pool *pool, const struct ppn_vm_info *info,
                               struct ppn_vm_status *status);

/* The statement of the node that lists this VM. */
struct ownership_listing node_vm_word_of(const struct node_pool *pool, const struct node_vm *vm);

/* Whether this member may have to answer there, so that it must know of it. */
bool node_publication_concerns(const struct node_pool *pool,
                               const struct ppn_publication *publication,
                               const struct ppn_node_id *member);
