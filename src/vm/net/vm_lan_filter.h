// SPDX-License-Identifier: ISC
#pragma once

/* The classic BPF program that sees each frame between a guest and the LAN, before the kernel
 * redirects it (os_net_redirect). Pure.
 *
 * On a VLAN, no frame with a tag of its own passes, in either direction. A switch could remove the
 * outer tag and obey the inner one. The guest's replies to this machine's probes stay here, too.
 *
 * On the untagged LAN the same holds unless the guest may use tags, but a priority tag (VLAN 0) passes.
 *
 * On Wi-Fi only what is translated passes: IPv4 and ARP, and from the guest only with its own MAC
 * address. Without router advertisements it gets no IPv6 address that clients would try in vain.
 *
 * A guest with closed ports still needs this card, which has its default route. Connections are not
 * tracked here, so a packet passes if the guest's port is ephemeral and the other one is not. So do
 * ARP, ICMP and DHCP. IPv6, options and fragments do not. */

#include <linux/filter.h>
#include <stdint.h>

enum { VM_LAN_FILTER_LENGTH = 40 };

/* `wifi` and `vlan` exclude each other. */
struct vm_lan_filter {
    const uint8_t *mac; /* the guest's */
    bool wifi, vlan, untagged, closed, from_guest;
};

/* Returns the length of the program, which is 0 if all frames may pass. */
uint16_t vm_lan_filter_program(const struct vm_lan_filter *filter,
                               struct sock_filter program[static VM_LAN_FILTER_LENGTH]);
