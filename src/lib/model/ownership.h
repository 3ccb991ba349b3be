// SPDX-License-Identifier: ISC
#pragma once

/* The data types that say which node owns a VM, and who signed that. pool/ownership/ownership.h has the
 * rules, and docs/internals/failover.md the format. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/id.h"

enum {
    PPN_ASSIGNMENT_SIGNATURE = 64,
    PPN_OWNERSHIP_EXTENSION_MAX = 128 /* space for the fields of a later version */
};

/* A member signs the VM's id, name and group, and the node that is to run it, so that no other node
 * can list the VM as its own (node/vms/assignment.h). Release 0.2.0 reads only this part of the
 * ownership. */
struct ppn_vm_assignment {
    struct ppn_node_id owner; /* the signer, or zero if the assignment is not signed yet */
    uint32_t attempt;         /* if the signer assigned two nodes, the higher number wins */
    uint8_t signature[PPN_ASSIGNMENT_SIGNATURE];
};

/* Why a VM is in the trash of a node. The numbers are stored. */
enum ppn_vm_standing {
    PPN_STANDING_HELD,      /* the VM is not in the trash, or a person removed it */
    PPN_STANDING_RELEASED,  /* the VM moved away with all its data */
    PPN_STANDING_SUPERSEDED /* the VM was taken by force, so this disk may have the newest data */
};

/* The ownership that is stored with a VM on a node's disk. 0.2.0 stored only the assignment and
 * left the rest zero, so read `epoch` and `requester` with the functions below. */
struct ppn_vm_ownership {
    uint64_t epoch;               /* increases whenever the VM's owner changes */
    struct ppn_node_id node;      /* the owner at this epoch; zero means the assignment's node */
    struct ppn_node_id requester; /* the member that requested the VM; zero means the signer */
    enum ppn_vm_standing standing;
    struct ppn_vm_assignment assignment;
};

static inline uint64_t ppn_vm_epoch(const struct ppn_vm_ownership *ownership)
{
    return ownership->epoch > 1 ? ownership->epoch : 1;
}

static inline const struct ppn_node_id *ppn_vm_requester(const struct ppn_vm_ownership *ownership)
{
    return ppn_node_id_is_zero(&ownership->requester) ? &ownership->assignment.owner
                                                      : &ownership->requester;
}

/* If two records have the same epoch, the higher kind wins. The values are sent and signed. */
enum ppn_ownership_kind {
    PPN_OWNERSHIP_MOVE,     /* `from` gave the VM to `node` */
    PPN_OWNERSHIP_CLAIM,    /* `node` claimed a copied folder, or a folder from the trash */
    PPN_OWNERSHIP_FAILOVER, /* `node` starts it from its replica, as its voters allowed */
    PPN_OWNERSHIP_TAKEOVER, /* `node` starts it from its replica, at a user's request */
    PPN_OWNERSHIP_LOST      /* ppn rm --lost: no node has it */
};

/* Says which node owns a VM, from epoch 2 on. Every member keeps the highest record of each VM. */
struct ppn_ownership_record {
    struct ppn_request_id vm;
    uint64_t epoch;
    enum ppn_ownership_kind kind;
    struct ppn_node_id node; /* zero for LOST */
    struct ppn_node_id from; /* the source of a MOVE, otherwise zero */
    struct ppn_node_id requester;
    struct ppn_node_id home;    /* the member whose address blocks contain the VM's addresses */
    uint32_t number;            /* the last byte of those addresses, or 0 if the VM has none */
    uint32_t attempt;           /* the assignment's attempt, to compare with entries of the log */
    struct ppn_request_id task; /* MOVE: distinguishes the attempts of one move */
    struct ppn_hash naming;     /* MOVE: a hash of the VM's name and group */
    int64_t granted_unix_ms;
    /* Fields of later versions. They are signed, stored and forwarded even if not understood. */
    uint32_t extension_size;
    uint8_t extension[PPN_OWNERSHIP_EXTENSION_MAX];
    struct ppn_node_id issuer;
    uint8_t grant[PPN_ASSIGNMENT_SIGNATURE]; /* the issuer's signature of all fields above */
    /* Two signatures of a MOVE, which are zero until the source releases the VM. `node` does not
     * get the issuer's assignment earlier, because that would let it list the VM. `from` signs the
     * release. */
    uint8_t assignment[PPN_ASSIGNMENT_SIGNATURE];
    uint8_t release[PPN_ASSIGNMENT_SIGNATURE];
    /* If this is not 0, the VM no longer exists, and its addresses are free. For LOST it is the
     * time of the grant. Otherwise `node` signs it in `end` after deleting the VM. */
    int64_t ended_unix_ms;
    uint8_t end[PPN_ASSIGNMENT_SIGNATURE];
};

/* Permission for one move or takeover: a record without a release, and the target's assignment. */
struct ppn_vm_grant {
    struct ppn_ownership_record record;
    struct ppn_vm_assignment assignment;
};
