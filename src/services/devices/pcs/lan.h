// SPDX-License-Identifier: ISC
#pragma once

/* Looks for office PCs on this machine's LAN. Nothing here waits. */

#include "lib/os/os_net.h"
#include "services/devices/pcs/pcs.h"
#include "vm/net/vm_ranges.h"

struct node_flows;

/* Valid until the caller returns to the loop. */
struct pcs_lan {
    /* "" unless this machine is trusted, and is behind a router that the pool knows. */
    char interface[OS_INTERFACE_NAME_MAX + 1];
    uint32_t carrier_changes;
    struct os_net_addresses own;
    struct vm_closed closed;
    uint32_t vpn_address; /* 0 if the VPN is off */
};

void pcs_lan_read(const struct node_flows *flows, struct pcs_lan *lan);

/* Whether a computer on this LAN could have the address. */
bool pcs_lan_has(const struct pcs_lan *lan, uint32_t address);
/* Whether a machine, a VM, a published port or the VPN has the address. */
bool pcs_lan_is_pool_address(const struct pcs_lan *lan, uint32_t address);
/* Whether the router has the address, or is the one that answers for it with `mac`. */
bool pcs_lan_is_router(const struct pcs_lan *lan, uint32_t address,
                       const uint8_t mac[static PPN_MAC_SIZE]);
/* Gets the MAC address that answers for an address. It also makes the kernel ask, so a later call
 * may succeed, and an outdated answer lasts for less than a minute. */
bool pcs_lan_ask(const struct pcs_lan *lan, uint32_t address, uint8_t mac[static PPN_MAC_SIZE]);
