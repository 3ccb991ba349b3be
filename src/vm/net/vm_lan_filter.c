// SPDX-License-Identifier: ISC
#include "vm/net/vm_lan_filter.h"

#include <linux/if_ether.h>
#include <linux/pkt_cls.h>
#include <netinet/in.h>
#include <string.h>

#include "lib/base/assert.h"
#include "vm/net/vm_packet.h"
#include "vm/net/vm_tap.h"

/* Offsets in a frame. */
enum { TYPE = 12, VERSION = 14, FRAGMENT = 20, PROTOCOL = 23, SOURCE = 34, DESTINATION = 36 };
enum { SHORTEST = 42, DHCP_CLIENT = 68, EPHEMERAL = 32768, VLAN_ID_BITS = 0xfff };
/* The first instruction of each part of the program. */
enum { TAGS = 1, WIFI = 9, VLAN = 16, CLOSED = 20, PASS = 38, DROP = 39 };

#define LOAD(size, offset) BPF_STMT(BPF_LD | (size) | BPF_ABS, (uint32_t)(offset))
#define IF(at, test, value, yes, no)                                                               \
    [at] =                                                                                         \
        BPF_JUMP(BPF_JMP | (test), value, (uint8_t)((yes) - (at) - 1), (uint8_t)((no) - (at) - 1))

uint16_t vm_lan_filter_program(const struct vm_lan_filter *filter,
                               struct sock_filter program[static VM_LAN_FILTER_LENGTH])
{
    const bool from_guest = filter->from_guest, no_tags = filter->vlan || filter->untagged;
    const int next = filter->closed ? CLOSED : PASS;
    const int medium = filter->wifi ? WIFI : filter->vlan ? VLAN : next;
    const int first = no_tags ? TAGS : medium;
    const struct sock_filter code[VM_LAN_FILTER_LENGTH] = {
        BPF_STMT(BPF_JMP | BPF_JA, (uint32_t)first - 1),

        /* The kernel has usually moved the outer tag from the frame into its metadata. */
        [TAGS] = LOAD(BPF_W, SKF_AD_OFF + SKF_AD_VLAN_TAG_PRESENT),
        IF(2, BPF_JEQ, 0, 5, filter->vlan ? DROP : 3), LOAD(BPF_W, SKF_AD_OFF + SKF_AD_VLAN_TAG),
        IF(4, BPF_JSET, VLAN_ID_BITS, DROP, 5), LOAD(BPF_H, TYPE),
        IF(6, BPF_JEQ, ETH_P_8021Q, DROP, 7), IF(7, BPF_JEQ, ETH_P_8021AD, DROP, 8),
        IF(8, BPF_JEQ, ETH_P_QINQ1, DROP, medium),

        [WIFI] = LOAD(BPF_H, TYPE), IF(10, BPF_JEQ, ETH_P_ARP, from_guest ? 12 : next, 11),
        IF(11, BPF_JEQ, ETH_P_IP, from_guest ? 12 : next, DROP), LOAD(BPF_W, ETH_ALEN),
        IF(13, BPF_JEQ, ppn_read_u32(filter->mac), 14, DROP), LOAD(BPF_H, ETH_ALEN + 4),
        IF(15, BPF_JEQ, vm_packet_u16(filter->mac + 4), next, DROP),

        [VLAN] = LOAD(BPF_W, 0), IF(17, BPF_JEQ, ppn_read_u32(VM_TAP_MAC), 18, next),
        LOAD(BPF_H, 4), IF(19, BPF_JEQ, vm_packet_u16(VM_TAP_MAC + 4), DROP, next),

        /* A load beyond the end would accept the packet. */
        [CLOSED] = BPF_STMT(BPF_LD | BPF_W | BPF_LEN, 0), IF(21, BPF_JGE, SHORTEST, 22, DROP),
        LOAD(BPF_H, TYPE), IF(23, BPF_JEQ, ETH_P_ARP, PASS, 24),
        IF(24, BPF_JEQ, ETH_P_IP, 25, DROP), LOAD(BPF_B, VERSION), IF(26, BPF_JEQ, 0x45, 27, DROP),
        LOAD(BPF_H, FRAGMENT), IF(28, BPF_JSET, 0x3fff, DROP, 29), LOAD(BPF_B, PROTOCOL),
        IF(30, BPF_JEQ, IPPROTO_ICMP, PASS, 31), IF(31, BPF_JEQ, IPPROTO_TCP, 33, 32),
        IF(32, BPF_JEQ, IPPROTO_UDP, 33, DROP), LOAD(BPF_H, from_guest ? SOURCE : DESTINATION),
        IF(34, BPF_JEQ, DHCP_CLIENT, PASS, 35), IF(35, BPF_JGE, EPHEMERAL, 36, DROP),
        LOAD(BPF_H, from_guest ? DESTINATION : SOURCE), IF(37, BPF_JGE, EPHEMERAL, DROP, PASS),

        [PASS] = BPF_STMT(BPF_RET | BPF_K, (uint32_t)TC_ACT_UNSPEC),
        [DROP] = BPF_STMT(BPF_RET | BPF_K, TC_ACT_SHOT)};

    PPN_ASSERT(!filter->wifi || !filter->vlan);
    memcpy(program, code, sizeof(code));
    return first != PASS ? VM_LAN_FILTER_LENGTH : 0;
}
