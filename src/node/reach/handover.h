// SPDX-License-Identifier: ISC
#pragma once

/* The order in which WireGuard and the firewall learn that an address has moved. Pure.
 *
 * WireGuard decides which machine may send from an address, and the firewall how far the address is
 * trusted. Each is changed by a program of its own, which takes some time.
 *
 * Invariant: the firewall never trusts an address that WireGuard takes from a rented machine.
 *
 *   wanted   the loans as they are now
 *   routed   the loans that WireGuard was told last
 *   before   the loans that it had until then; the same when it has finished
 *
 * The firewall gets the lowest trust of the three. `wanted` becomes `routed` when the firewall has
 * that, and WireGuard has finished. So trust falls before an address moves, and rises after it. A
 * move between the owner's machines changes no trust, and waits for nothing.
 *
 *   nft fails and leaves its old rules   addresses stay where they were until it works
 *   wg fails                             trust does not rise until it works
 *   a crash in between                   the next start gives `wanted` to both at once */

#include <stdbool.h>
#include <stdint.h>

#include "base/id.h"
#include "vm/net/vm_pool.h"

/* A loan, with the trust of its two machines: whether each is a member and not rented. */
struct node_route {
    struct vm_block guest;
    struct ppn_node_id to;
    bool trusted, home_trusted;
};

struct node_routes {
    struct node_route *list; /* by ascending IPv6 address, each once */
    uint32_t count;
};

/* All zeros: no loans. */
struct node_handover {
    struct node_routes wanted, routed, before; /* they may share a list */
};

/* Takes over the list, which came from malloc. at_once: WireGuard does not run, so it has nothing
 * to wait for. */
void node_handover_want(struct node_handover *handover, struct node_routes wanted, bool at_once);
/* WireGuard has `routed`. */
void node_handover_routed(struct node_handover *handover);
/* The firewall has the crossings as they are now. True: give `routed` to WireGuard. */
bool node_handover_guarded(struct node_handover *handover);

/* What the firewall must have now. */
void node_handover_crossings(const struct node_handover *handover, struct vm_crossings *crossings);

void node_handover_free(struct node_handover *handover);
