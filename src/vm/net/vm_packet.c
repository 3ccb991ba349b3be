// SPDX-License-Identifier: ISC
#include "vm/net/vm_packet.h"

#include <string.h>

#include "lib/model/endpoint.h"

enum { ARP_REQUEST = 1, ARP_REPLY = 2, RARP_REQUEST = 3 };
enum { IPV6_HEADER = 40, PROTOCOL_ICMPV6 = 58, SOLICIT = 135, ADVERT = 136, TARGET = 8 };

/* For Ethernet and IPv4, up to the low byte of the operation. */
static const uint8_t arp_header[7] = {0, 1, 8, 0, 6, 4, 0};

uint16_t vm_packet_checksum(uint32_t sum, struct ppn_slice bytes)
{
    for (size_t i = 0; i < bytes.size; i++)
        sum += (uint32_t)bytes.data[i] << (i % 2 == 0 ? 8 : 0);
    while (sum > 0xffff)
        sum = (sum & 0xffff) + (sum >> 16);
    return (uint16_t)~sum;
}

void vm_packet_arp(const struct vm_address *guest, const uint8_t host_mac[static 6],
                   uint8_t packet[static VM_PACKET_ARP_SIZE])
{
    uint8_t gateway[16];
    vm_address_gateway(guest, gateway);
    vm_packet_arp_request(host_mac, ppn_read_u32(gateway + 12), ppn_read_u32(guest->ipv4 + 12),
                          packet);
}

void vm_packet_arp_request(const uint8_t mac[static 6], uint32_t sender, uint32_t target,
                           uint8_t packet[static VM_PACKET_ARP_SIZE])
{
    static const uint8_t unknown[6];
    struct ppn_writer out = ppn_writer(packet, VM_PACKET_ARP_SIZE);
    ppn_write(&out, ppn_slice(arp_header, sizeof(arp_header)));
    ppn_write_u8(&out, ARP_REQUEST);
    ppn_write(&out, ppn_slice(mac, 6));
    ppn_write_u32(&out, sender);
    ppn_write(&out, ppn_slice(unknown, sizeof(unknown)));
    ppn_write_u32(&out, target);
}

uint32_t vm_packet_arp_sender(struct ppn_slice packet)
{
    bool complete = packet.size >= VM_PACKET_ARP_SIZE &&
                    memcmp(packet.data, arp_header, sizeof(arp_header)) == 0;
    return complete ? ppn_read_u32(packet.data + 14) : 0;
}

uint32_t vm_packet_arp_reply_target(struct ppn_slice packet)
{
    bool is_reply = vm_packet_arp_sender(packet) != 0 && packet.data[7] == ARP_REPLY;
    return is_reply ? ppn_read_u32(packet.data + 24) : 0;
}

void vm_packet_announcement(const uint8_t mac[static 6], uint8_t packet[static VM_PACKET_ARP_SIZE])
{
    memset(packet, 0, VM_PACKET_ARP_SIZE);
    memcpy(packet, arp_header, sizeof(arp_header));
    packet[7] = RARP_REQUEST;
    memcpy(packet + 8, mac, 6);
    memcpy(packet + 18, mac, 6);
}

void vm_packet_solicit(const struct vm_address *guest, const uint8_t host_mac[static 6],
                       uint8_t packet[static VM_PACKET_SOLICIT_SIZE])
{
    enum { SIZE = VM_PACKET_SOLICIT_SIZE - IPV6_HEADER, HOPS = 255 };
    /* Up to the end of the source address, fe80::1. */
    static const uint8_t header[24] = {0x60, [5] = SIZE, PROTOCOL_ICMPV6, HOPS,
                                       0xfe, 0x80,       [23] = 1};
    uint8_t *icmp = packet + IPV6_HEADER;
    memset(packet, 0, VM_PACKET_SOLICIT_SIZE);
    memcpy(packet, header, sizeof(header));
    memcpy(packet + sizeof(header), guest->ipv6, 16);
    icmp[0] = SOLICIT;
    memcpy(icmp + TARGET, guest->ipv6, 16);
    icmp[24] = icmp[25] = 1; /* the option with the sender's MAC address, and its length */
    memcpy(icmp + 26, host_mac, 6);
    /* The pseudo header's addresses are the 32 bytes before the message. */
    struct ppn_slice summed = ppn_slice(icmp - 32, 32 + SIZE);
    vm_packet_put_u16(icmp + 2, vm_packet_checksum(PROTOCOL_ICMPV6 + SIZE, summed));
}

bool vm_packet_has_ipv4(const struct vm_address *guest, struct ppn_slice packet)
{
    return ppn_address_is_ipv4(guest->ipv4) && packet.size >= VM_PACKET_ARP_SIZE &&
           memcmp(packet.data, arp_header, sizeof(arp_header)) == 0 &&
           packet.data[7] == ARP_REPLY && memcmp(packet.data + 14, guest->ipv4 + 12, 4) == 0;
}

bool vm_packet_has_ipv6(const struct vm_address *guest, struct ppn_slice packet)
{
    return packet.size >= IPV6_HEADER + TARGET + 16 && packet.data[6] == PROTOCOL_ICMPV6 &&
           packet.data[IPV6_HEADER] == ADVERT &&
           memcmp(packet.data + IPV6_HEADER + TARGET, guest->ipv6, 16) == 0;
}
