// SPDX-License-Identifier: ISC
#pragma once

/* Identifies the LAN that this machine is on, by the address and the MAC address of its IPv4
 * default gateway. Many LANs have the same addresses, so those alone would not tell them apart. */

#include "lib/model/firewall.h"
#include "lib/os/os_net.h"

struct vm_router {
    struct os_net_route route;
    char name[PPN_ROUTER_TEXT]; /* as ppn_router_text writes it; "": unknown */
    uint8_t mac[6];             /* valid if it has a name */
};

/* Reads the kernel's tables without waiting, and sends an ARP request if they do not have the
 * router. A router that stops answering keeps its name until the route or the link changes, so that
 * its reboot does not cut VMs off from the LAN. Returns whether the name or the interface has
 * changed. The struct starts as zeros. */
bool vm_router_update(struct vm_router *router);
