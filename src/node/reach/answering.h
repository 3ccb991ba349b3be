// SPDX-License-Identifier: ISC
#pragma once

/* Decides which member answers at a published port. Each member checks for itself that the signer
 * has the right `operate` or is the answering member. So the node that runs a VM cannot open a port
 * on another machine. */

#include <stdbool.h>

#include "lib/model/publication.h"
#include "node/reach/lan.h"

struct node_member;
struct node_pool;

/* Whether it names a member that answers, or an address of a LAN, and not both. */
bool node_publication_sound(const struct ppn_publication *publication);

/* Whether the signer may make `node` answer. */
bool node_publication_counts(const struct node_pool *pool,
                             const struct ppn_publication *publication,
                             const struct ppn_node_id *node);

/* Whether this is an internal domain that the pool's DNS answers for. Such a name hides the real one
 * from all devices and VMs, so only a member with `operate` can publish it. */
bool node_publication_is_named(const struct node_pool *pool,
                               const struct ppn_publication *publication);
/* Whether the domain ends in .ppn. These names are the pool's own, and cannot be internal domains. */
bool node_domain_is_reserved(const char *domain);

/* Finds the LAN of a publication with an address, for a VM that has moved to `host`: the profile of
 * a machine there. It is the host's LAN if that has the prefix. Else the address stays where it
 * was. False: no machine of the owner is there, or it is not clear which LAN was meant. */
bool node_publication_place(const struct node_pool *pool, const struct ppn_publication *publication,
                            const struct ppn_node_id *host, struct ppn_profile *place);

/* Who answers now, for a VM of `host`. False: nobody can. */
bool node_publication_answering(const struct node_pool *pool,
                                const struct ppn_publication *publication,
                                const struct ppn_node_id *host, struct node_member *member);

/* Whether the member offers no services, because the pool does not know its router. */
bool node_router_closes(const struct node_pool *pool, const struct ppn_node_id *member);
/* For a publication that nobody answers: finds a member that would, if its router were known. */
bool node_publication_withheld(const struct node_pool *pool,
                               const struct ppn_publication *publication,
                               const struct ppn_node_id *host, struct node_member *member);

/* Its address in a LAN, and the LAN. */
struct node_lan node_publication_lan(const struct ppn_publication *publication);
