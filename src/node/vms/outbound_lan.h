// SPDX-License-Identifier: ISC
#pragma once

/* Chooses the LAN on which a VM's outbound rules apply (docs/internals/firewall.md). */

#include "lib/model/vm.h"

struct node_pool;
struct vm_host;

/* Whether nothing shows that the two members are on different LANs. */
bool node_same_lan(const struct node_pool *pool, const struct ppn_node_id *a,
                   const struct ppn_node_id *b);

/* Ties rules that have no LAN yet to the LAN of this machine, on behalf of `asker`. Fails with
 * CONFLICT if that LAN is unknown, or may not be the intended one and is not `confirmed`. */
enum ppn_error node_outbound_choose_lan(const struct node_pool *pool, struct vm_host *host,
                                        const struct ppn_node_id *asker, bool confirmed,
                                        struct ppn_firewall *firewall,
                                        struct ppn_failure *failure) PPN_CHECK;
