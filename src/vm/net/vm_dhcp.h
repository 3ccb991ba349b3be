// SPDX-License-Identifier: ISC
#pragma once

/* Builds the answers of a DHCP server (RFC 2131) for one guest, as complete IPv4 packets. Pure and
 * stateless: an interface has one address for the life of its VM, so the lease never expires, and
 * it also outlives ppn-node. The guest gets the same IPv4 settings as in its seed (vm_seed.c).
 *
 * dnsmasq is not used for this. It needs UDP port 67 on all addresses of the machine, which
 * libvirt or Pi-hole may have, and every firewall on the machine would have to let guests in. */

#include <stddef.h>
#include <stdint.h>

#include "lib/base/slice.h"
#include "vm/net/vm_address.h"

enum {
    VM_DHCP_SERVER_PORT = 67,
    VM_DHCP_REPLY_MAX = 576,    /* every client accepts a packet of this size */
    VM_DHCP_CLIENT_ID_MAX = 160 /* RFC 4361 needs 135; a longer one is not sent back */
};

struct vm_dhcp_reply {
    uint8_t packet[VM_DHCP_REPLY_MAX];
    size_t size;
    bool broadcast; /* otherwise the reply goes to the guest's MAC address */
    bool leased;    /* the reply confirms the lease */
};

/* Sets *address, as a number, if the packet requests an address for this interface from any
 * server. */
void vm_dhcp_requested(const uint8_t mac[static 6], struct ppn_slice packet, uint32_t *address);

/* `name` is the VM's name. Returns false if there is no answer, because the packet is not a request
 * from the guest's own interface to this server, or because the guest has no IPv4 address. */
bool vm_dhcp_answer(const struct vm_address *guest, const char *name, struct ppn_slice packet,
                    struct vm_dhcp_reply *reply);
