// SPDX-License-Identifier: ISC
#pragma once

/* Decides whether and where a VM can start from its replica, and who can be its witness. Manual and
 * automatic failovers act on these answers, and what-if and a replica's note report them, so that
 * a prediction cannot differ from the outcome. Pure; all input is borrowed.
 *
 * Unless a comment says otherwise, each node has a profile and a load. A function that fills a
 * verdict returns its reason. */

#include "placement/placement.h"

/* Whether the node can take any VM over, even without starting it: FITS, DISK_FAILED or VMS_OFF. */
enum placement_reason placement_accepts(const struct placement_node *node,
                                        struct placement_verdict *verdict);

/* Whether the node can start the VM from its replica now. */
enum placement_reason placement_failover(const struct placement_node *node,
                                         const struct placement_request *request,
                                         struct placement_verdict *verdict);
/* The same, if the node's other VMs made room. */
enum placement_reason placement_standby(const struct placement_node *node,
                                        const struct placement_request *request,
                                        struct placement_verdict *verdict);

/* A requirement of the VM that the node does not meet, but that does not prevent a failover: CABLE,
 * VLAN or LABEL; or else FITS. The node needs no load. */
enum placement_reason placement_unmet(const struct placement_node *node,
                                      const struct placement_request *request,
                                      struct placement_verdict *verdict);

/* Whether a node runs no VMs, or gets no key for this one. A takeover then moves the VM on. */
bool placement_only_holds(const struct placement_node *node, const struct ppn_demand *demand);

/* The machine to which such a takeover moves the VM. */
struct placement_onward {
    const struct placement_node *node; /* NULL if the owner has no other machine for such a VM */
    bool accepts;                      /* it could run the VM if its other VMs made room */
    struct placement_verdict verdict;  /* if `accepts`, whether it can now; otherwise, why not */
    struct ppn_failure refusal;        /* the verdict in words, or zeros if it is FITS */
};

/* Chooses the best of the nodes other than `target` and `lost`. They need no profile or load. */
struct placement_onward placement_onward(const struct placement_node *nodes, size_t count,
                                         const struct ppn_node_id *target,
                                         const struct ppn_node_id *lost,
                                         const struct ppn_demand *demand, uint64_t data_bytes);

/* ---- paths; the nodes need no profile or load ---- */

static inline bool placement_is_relay(const struct placement_node *node)
{
    return (node->rights & PPN_RIGHT_RELAY) != 0 && node->profile != NULL &&
           node->profile->relay_port != 0;
}

/* Whether two of the nodes reach each other, directly or through a relay other than `lost`, which
 * may be NULL. */
bool placement_connected(const struct placement_node *nodes, size_t count,
                         const struct placement_node *lost, const struct placement_node *a,
                         const struct placement_node *b);

enum placement_witness {
    PLACEMENT_WITNESS_FITS,
    PLACEMENT_WITNESS_DISK_FAILED, /* it could neither store its vote nor end a lease */
    PLACEMENT_WITNESS_CUT_OFF      /* without the owner, it would not reach the target */
};

/* Whether a node that is up could do a witness's job for a VM of `owner`. */
enum placement_witness placement_witness(const struct placement_node *nodes, size_t count,
                                         const struct placement_node *owner,
                                         const struct placement_node *target,
                                         const struct placement_node *witness);
