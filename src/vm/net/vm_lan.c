// SPDX-License-Identifier: ISC
#include "vm/net/vm_lan.h"

#include <linux/filter.h>
#include <linux/if_ether.h>
#include <linux/pkt_cls.h>
#include <net/if.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>

#include "base/log.h"
#include "base/name.h"
#include "os/os_link.h"
#include "os/os_net.h"
#include "vm/net/vm_packet.h"
#include "vm/net/vm_sysctl.h"

#define OWN_PREFIX "ppnlan"

enum { NAME_SIZE = OS_INTERFACE_NAME_MAX + 1 };

struct found {
    uint32_t taps[PPN_VMS_MAX], owns[PPN_VMS_MAX];
    uint32_t count;
    const char *before; /* the previous problem */
};

/* Lists all interfaces at once. Asking for a missing name would make the kernel search for a
 * module. */
static void find(struct found *found)
{
    struct if_nameindex *all = if_nameindex();
    *found = (struct found){0};
    for (const struct if_nameindex *one = all; one && one->if_index != 0; one++) {
        unsigned slot;
        char rest;
        bool tap = sscanf(one->if_name, VM_LAN_TAP_PREFIX "%u%c", &slot, &rest) == 1;
        if ((!tap && sscanf(one->if_name, OWN_PREFIX "%u%c", &slot, &rest) != 1) ||
            slot >= PPN_VMS_MAX)
            continue;
        (tap ? found->taps : found->owns)[slot] = one->if_index;
        found->count++;
    }
    if (all)
        if_freenameindex(all);
}

/* Disables IPv6, so that the machine sends nothing with the guest's MAC address. */
static void silence(const char *name)
{
    if (vm_sysctl_get("ipv6/conf", name, "disable_ipv6") == 0)
        vm_sysctl_set("ipv6/conf", name, "disable_ipv6", 1);
}

/* A guest with closed ports still needs this card, which has its default route. Connections are not
 * tracked here, so a packet passes if the guest's port is ephemeral and the other one is not. So do ARP,
 * ICMP and DHCP. IPv6, options and fragments do not. */
static enum ppn_error redirect(const char *from, const char *to, bool closed, bool from_guest)
{
    enum { TYPE = 12, VERSION = 14, FRAGMENT = 20, PROTOCOL = 23, SOURCE = 34, DESTINATION = 36 };
    enum { SHORTEST = 42, DHCP_CLIENT = 68, EPHEMERAL = 32768, PASS = 18, DROP = 19 };
#define LOAD(size, offset) BPF_STMT(BPF_LD | (size) | BPF_ABS, offset)
#define IF(at, test, value, yes, no)                                                               \
    [at] = BPF_JUMP(BPF_JMP | (test), value, (yes) - (at) - 1, (no) - (at) - 1)
    const struct sock_filter program[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_LEN, 0), /* a load beyond the end would accept the packet */
        IF(1, BPF_JGE, SHORTEST, 2, DROP),
        LOAD(BPF_H, TYPE),
        IF(3, BPF_JEQ, ETH_P_ARP, PASS, 4),
        IF(4, BPF_JEQ, ETH_P_IP, 5, DROP),
        LOAD(BPF_B, VERSION),
        IF(6, BPF_JEQ, 0x45, 7, DROP),
        LOAD(BPF_H, FRAGMENT),
        IF(8, BPF_JSET, 0x3fff, DROP, 9),
        LOAD(BPF_B, PROTOCOL),
        IF(10, BPF_JEQ, IPPROTO_ICMP, PASS, 11),
        IF(11, BPF_JEQ, IPPROTO_TCP, 13, 12),
        IF(12, BPF_JEQ, IPPROTO_UDP, 13, DROP),
        LOAD(BPF_H, from_guest ? SOURCE : DESTINATION),
        IF(14, BPF_JEQ, DHCP_CLIENT, PASS, 15),
        IF(15, BPF_JGE, EPHEMERAL, 16, DROP),
        LOAD(BPF_H, from_guest ? DESTINATION : SOURCE),
        IF(17, BPF_JGE, EPHEMERAL, DROP, PASS),
        [PASS] = BPF_STMT(BPF_RET | BPF_K, (uint32_t)TC_ACT_UNSPEC),
        [DROP] = BPF_STMT(BPF_RET | BPF_K, TC_ACT_SHOT)};
#undef LOAD
#undef IF
    return os_net_redirect(from, to, program, closed ? DROP + 1 : 0);
}

/* Brings the tap up only after all its packets are redirected to the LAN. */
static enum ppn_error join(const char *tap, const char *own, const char *cable,
                           const uint8_t mac[static 6], bool closed)
{
    enum ppn_error error = os_net_put_card(own, cable, mac);
    if (error)
        return error;
    silence(own);
    silence(tap);
    error = redirect(tap, own, closed, true);
    if (!error)
        error = redirect(own, tap, closed, false);
    if (!error)
        error = os_net_up(own);
    if (!error)
        error = os_net_up(tap);
    if (error)
        (void)os_net_remove(own);
    return error;
}

static void mend_one(struct vm_lan *lan, uint32_t slot, const struct found *found,
                     const char *cable, const uint8_t mac[static 6])
{
    struct vm_lan_joint *joint = &lan->joints[slot];
    char tap[NAME_SIZE], own[NAME_SIZE];
    uint32_t at = cable[0] ? if_nametoindex(cable) : joint->cable;
    bool closed = lan->closed[slot];
    if (found->taps[slot] != 0 && joint->tap == found->taps[slot] && joint->cable == at &&
        joint->own == found->owns[slot] && joint->closed == closed) {
        /* Do not retry with the same interfaces. Each try changes the network, which would trigger
         * the next try. */
        if (joint->own == 0)
            (void)ppn_text_copy(lan->problem, sizeof(lan->problem), found->before);
        return;
    }
    (void)snprintf(tap, sizeof(tap), VM_LAN_TAP_PREFIX "%u", slot);
    (void)snprintf(own, sizeof(own), OWN_PREFIX "%u", slot);
    *joint = (struct vm_lan_joint){0};
    if (found->owns[slot] != 0)
        (void)os_net_remove(own);
    if (found->taps[slot] == 0)
        return;
    if (!cable[0]) {
        (void)snprintf(
            lan->problem, sizeof(lan->problem),
            "VMs are not on the LAN: this machine uses no cable; plug it in, and switch Wi-Fi off");
        return;
    }
    enum ppn_error error = join(tap, own, cable, mac, closed);
    if (error)
        (void)snprintf(lan->problem, sizeof(lan->problem),
                       "VMs are not on the LAN: the kernel does not let them use %s (%s)", cable,
                       ppn_error_text(error));
    *joint = (struct vm_lan_joint){found->taps[slot], error ? 0 : if_nametoindex(own), at, closed};
}

void vm_lan_mend(struct vm_lan *lan, const struct vm_address guests[PPN_VMS_MAX])
{
    char cable[NAME_SIZE] = "", before[sizeof(lan->problem)];
    struct found found;
    find(&found);
    memcpy(before, lan->problem, sizeof(before));
    found.before = before;
    lan->problem[0] = 0;
    if (found.count == 0)
        return;
    os_net_lan_interface(cable);
    if (os_net_link(cable) != PPN_LINK_CABLE)
        cable[0] = 0;
    for (uint32_t slot = 0; slot < PPN_VMS_MAX; slot++) {
        if (!vm_address_on_lan(&guests[slot]))
            found.taps[slot] = 0;
        if (found.taps[slot] != 0 || found.owns[slot] != 0)
            mend_one(lan, slot, &found, cable, guests[slot].lan_mac);
    }
    if (lan->problem[0] && strcmp(before, lan->problem) != 0)
        ppn_log(PPN_LOG_WARN, "vm-lan", "%s", lan->problem);
}

static void ignore(void *context, uint16_t protocol, const uint8_t from[static 6],
                   struct ppn_slice packet)
{
    (void)context;
    (void)protocol;
    (void)from;
    (void)packet;
}

void vm_lan_announce(const struct vm_lan *lan, struct os_loop *loop, uint32_t slot,
                     const struct vm_address *guest)
{
    static const uint8_t everybody[6] = {0xff, 0xff, 0xff, 0xff, 0xff, 0xff};
    uint8_t packet[VM_PACKET_ARP_SIZE];
    struct os_link *link = NULL;
    uint32_t interface = lan->joints[slot].own;
    if (interface == 0 || os_link_open(loop, interface, ignore, NULL, &link) != PPN_OK)
        return;
    vm_packet_announcement(guest->lan_mac, packet);
    os_link_send(link, VM_PACKET_RARP, everybody, ppn_slice(packet, sizeof(packet)));
    os_link_close(link);
}
