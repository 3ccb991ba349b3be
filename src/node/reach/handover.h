// SPDX-License-Identifier: ISC
#pragma once

/* Decides in which order WireGuard and the firewall learn that a VM's address has moved. Pure.
 *
 * WireGuard decides which machine may send from an address, and the firewall decides how far the
 * address is trusted. A "loan" is the address of a moved VM, which its home machine lends to its
 * current machine. wg and nft each take some time to apply a change.
 *
 * Invariant: the firewall never trusts an address that WireGuard accepts from a rented machine.
 *
 *   wanted   the loans as they are now
 *   routed   the loans that were last passed to WireGuard
 *   before   the loans that it had until then; equal to `routed` once it has applied those
 *
 * The firewall gets the lowest trust of the three. `wanted` becomes `routed` once the firewall has
 * loaded that trust, and WireGuard has finished its previous change. So trust is lowered before an
 * address moves, and raised after it. A move between the owner's machines does not change trust,
 * and waits for nothing.
 *
 *   nft fails and leaves its old rules   addresses stay where they were until it works
 *   wg fails                             trust does not rise until it works
 *   a crash in between                   the next start gives `wanted` to both at once */

#include <stdint.h>

#include "lib/base/id.h"
#include "vm/net/vm_pool.h"

/* The address of a moved VM. Its current machine and its home machine each count as trusted if they
 * are members and not rented. */
struct node_route {
    struct vm_block guest;
    struct ppn_node_id to;
    bool trusted, home_trusted;
};

struct node_routes {
    struct node_route *list; /* sorted by IPv6 address, without duplicates */
    uint32_t count;
};

/* All zeros means that there are no loans. */
struct node_handover {
    struct node_routes wanted, routed, before; /* they may share a list */
};

/* Sets `wanted`, and takes ownership of the malloc'ed list. Pass `at_once` if WireGuard does not
 * run: all stages then change together. */
void node_handover_want(struct node_handover *handover, struct node_routes wanted, bool at_once);
/* Call this when WireGuard has applied `routed`. */
void node_handover_routed(struct node_handover *handover);
/* Call this when the firewall has the current crossings. If it returns true, give `routed` to
 * WireGuard now. */
bool node_handover_firewall_loaded(struct node_handover *handover);

/* Lists the *crossings* for the firewall: the addresses whose trust differs from that of their home
 * machine. */
void node_handover_crossings(const struct node_handover *handover, struct vm_crossings *crossings);

void node_handover_free(struct node_handover *handover);
