// SPDX-License-Identifier: ISC
#pragma once

/* Asks a guest whether it has its addresses, by ARP and neighbour discovery. Unlike a ping, these
 * pass the guest's firewall. Packets are without their Ethernet header. Pure. */

#include <stdint.h>

#include "lib/base/slice.h"
#include "vm/net/vm_address.h"

enum { VM_PACKET_ARP_SIZE = 28, VM_PACKET_SOLICIT_SIZE = 72 };

/* Build an ARP request and a neighbour solicitation, as sent by the guest's gateway. */
void vm_packet_arp(const struct vm_address *guest, const uint8_t host_mac[static 6],
                   uint8_t packet[static VM_PACKET_ARP_SIZE]);
void vm_packet_solicit(const struct vm_address *guest, const uint8_t host_mac[static 6],
                       uint8_t packet[static VM_PACKET_SOLICIT_SIZE]);

/* The same between any two addresses, which are numbers. */
void vm_packet_arp_request(const uint8_t mac[static 6], uint32_t sender, uint32_t target,
                           uint8_t packet[static VM_PACKET_ARP_SIZE]);
/* Returns 0 if the packet has no sender address, or is not an ARP packet. */
uint32_t vm_packet_arp_sender(struct ppn_slice packet);
/* The address that an ARP reply is for. Returns 0 for any other packet. */
uint32_t vm_packet_arp_reply_target(struct ppn_slice packet);

/* Builds a reverse ARP request, which needs no IP address. Nobody answers it, but switches learn
 * from it where the MAC address is. */
enum { VM_PACKET_RARP = 0x8035 };
void vm_packet_announcement(const uint8_t mac[static 6], uint8_t packet[static VM_PACKET_ARP_SIZE]);

/* Whether an ARP packet, or an IPv6 packet, says that the guest has its address. */
bool vm_packet_has_ipv4(const struct vm_address *guest, struct ppn_slice packet);
bool vm_packet_has_ipv6(const struct vm_address *guest, struct ppn_slice packet);

/* The internet checksum (RFC 1071) of at most 64 KiB, with `sum` added. */
uint16_t vm_packet_checksum(uint32_t sum, struct ppn_slice bytes);

static inline uint16_t vm_packet_u16(const uint8_t bytes[static 2])
{
    return (uint16_t)(bytes[0] << 8 | bytes[1]);
}

static inline void vm_packet_put_u16(uint8_t bytes[static 2], uint16_t value)
{
    bytes[0] = (uint8_t)(value >> 8);
    bytes[1] = (uint8_t)value;
}
