// SPDX-License-Identifier: ISC
#pragma once

/* The rules for publishing an internal domain, and its state for the API. See
 * docs/internals/internal-domains.md. */

#include "api/api_views.h"
#include "node/pool/flows.h"
#include "node/vms/vm_owner.h"

/* What a VM has published already, according to the lists that this node has. */
struct internal_domain_facts {
    bool has_internal;       /* one of its domains is internal */
    bool is_internal;        /* the domain in question is */
    struct ppn_node_id node; /* the machine that serves the domain in question, or zero */
    bool has_office_port;
    struct ppn_publication office_port; /* port 443 in the office */
    struct ppn_node_id host;            /* the machine that lists that port */
};

struct internal_domain_facts internal_domain_facts(const struct node_flows *flows,
                                                   const struct ppn_publication *publication);

/* Whether this node can publish the internal domain for a VM on `host`, which is NULL if the VM has
 * no machine yet. */
enum ppn_error internal_domain_check(const struct node_pool *pool,
                                     const struct ppn_publication *publication,
                                     const struct ppn_node_id *host,
                                     struct ppn_failure *failure) PPN_CHECK;

/* Completes a view that has the addresses of the public machine. `vm` is NULL if this machine may
 * not see the VM, and `answering` if no machine serves the domain. */
void internal_domain_view(const struct node_flows *flows, const struct ppn_publication *publication,
                          const struct node_vm *vm, const struct ppn_node_id *answering,
                          struct api_port_view *view);
