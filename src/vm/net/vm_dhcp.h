// SPDX-License-Identifier: ISC
#pragma once

/* The answers of a DHCP server (RFC 2131) for one guest, as whole IPv4 packets. Pure, and without
 * state: a card has one address for the life of its VM, so the lease never ends. That also lets it
 * outlive ppn-node. The guest gets the IPv4 settings that its seed has (vm_seed.c).
 *
 * dnsmasq is not used for this. It needs UDP port 67 on all addresses of the machine, which
 * libvirt or Pi-hole may have, and every firewall on the machine would have to let guests in. */

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/slice.h"
#include "vm/net/vm_address.h"

enum {
    VM_DHCP_SERVER_PORT = 67,
    VM_DHCP_REPLY_MAX = 576,    /* every client takes a packet of this size */
    VM_DHCP_CLIENT_ID_MAX = 160 /* RFC 4361 needs 135; a longer one is not sent back */
};

struct vm_dhcp_reply {
    uint8_t packet[VM_DHCP_REPLY_MAX];
    size_t size;
    bool broadcast; /* else it goes to the guest's MAC address */
    bool leased;    /* it confirms the lease */
};

/* Sets *address, as a number, if the packet asks any server for one in the name of this card. */
void vm_dhcp_requested(const uint8_t mac[static 6], struct ppn_slice packet, uint32_t *address);

/* `name` is the VM's. False: no answer, because the packet is no request from the guest's own card
 * to this server, or the guest has no IPv4 address. */
bool vm_dhcp_answer(const struct vm_address *guest, const char *name, struct ppn_slice packet,
                    struct vm_dhcp_reply *reply);
