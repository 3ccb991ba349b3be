// SPDX-License-Identifier: ISC
#include "vm/net/vm_lan_watch.h"

/* The sockets and the timer that drive vm_lan_probe.h. */
#include <string.h>

#include "lib/base/log.h"
#include "lib/model/endpoint.h"
#include "lib/os/os_arp.h"
#include "lib/os/os_link.h"
#include "lib/os/os_nft_table.h"
#include "vm/net/vm_dhcp.h"
#include "vm/net/vm_lan_rules.h"
#include "vm/net/vm_packet.h"
#include "vm/net/vm_sysctl.h"
#include "vm/net/vm_tap.h"

static const uint32_t dummy_address = 0xc0000008; /* 192.0.0.8, which no device has (RFC 7600) */
static const uint8_t everybody[6] = {0xff, 0xff, 0xff, 0xff, 0xff, 0xff};

static bool is_in_network(const struct vm_lan_card *nic, uint32_t address)
{
    const struct os_net_lan *host = &nic->lan->host;
    if (nic->vlan != 0)
        return vm_lan_probe_is_plausible(address);

    return address != 0 && ((address ^ host->address) & host->mask) == 0 &&
           (address | host->mask) != UINT32_MAX && address != host->router;
}

/* On Wi-Fi the guest gets all packets for its address, so no other guest or interface of this
 * machine may have that address. */
static bool may_have(const struct vm_lan_card *nic, uint32_t address)
{
    const struct vm_lan *lan = nic->lan;
    bool may = is_in_network(nic, address) && !os_arp_is_held(address);
    for (uint32_t i = 0; may && i < lan->addresses.count; i++) {
        const uint8_t *own = lan->addresses.list[i].address;
        may = !ppn_address_is_ipv4(own) || ppn_read_u32(own + 12) != address;
    }
    for (const struct vm_lan_card *other = lan->cards; other < lan->cards + PPN_VMS_MAX; other++)
        may = may && (other == nic || other->vlan != nic->vlan || other->probe.address != address);
    return may;
}

/* The tap's `tag`, a number that is free for any use, keeps the address while ppn-node restarts. */
static void settle(struct vm_lan_card *nic)
{
    if (!may_have(nic, nic->probe.address))
        vm_lan_probe_drop(&nic->probe);
    if (nic->stored == nic->probe.address)
        return;
    nic->stored = nic->probe.address;
    vm_sysctl_set("ipv4/conf", nic->tap_name, "tag", (int)nic->stored);
    if (nic->lan->rules)
        os_nft_table_update(nic->lan->rules);
}

static void ask_guest_as(const struct vm_lan_card *nic, const uint8_t mac[static 6],
                         uint32_t sender, uint32_t address)
{
    uint8_t packet[VM_PACKET_ARP_SIZE];
    vm_packet_arp_request(mac, sender, address, packet);
    os_link_send(nic->tap, OS_LINK_ARP, nic->mac, ppn_slice(packet, sizeof(packet)));
}

/* The probe uses the machine's address as its sender, because a guest that is still checking its
 * address would mistake a probe from 0.0.0.0 for a conflict.
 *
 * On a VLAN, that address could belong to another device. A guest may ignore a sender that it has no
 * route to, so two are tried: one behind its default route, and one on its other interface. */
static void ask_guest(const struct vm_lan_card *nic, uint32_t address)
{
    if (!may_have(nic, address))
        return;
    if (nic->vlan == 0) {
        ask_guest_as(nic, nic->lan->host.mac, nic->lan->host.address, address);
        return;
    }

    ask_guest_as(nic, VM_TAP_MAC, dummy_address, address);
    if (nic->gateway != 0)
        ask_guest_as(nic, VM_TAP_MAC, nic->gateway, address);
}

/* A request for the guest's own address is an announcement, which corrects ARP caches. */
static void ask_lan(const struct vm_lan_card *nic, uint32_t address)
{
    uint8_t packet[VM_PACKET_ARP_SIZE];
    vm_packet_arp_request(nic->mac, nic->probe.address, address, packet);
    if (address != 0)
        os_link_send(nic->own, OS_LINK_ARP, everybody, ppn_slice(packet, sizeof(packet)));
}

static void on_guest(void *context, uint16_t protocol, const uint8_t from[static 6],
                     struct ppn_slice packet)
{
    struct vm_lan_card *nic = context;
    uint32_t sender = protocol == OS_LINK_ARP ? vm_packet_arp_sender(packet) : 0;
    if (protocol == OS_LINK_IPV4)
        vm_dhcp_requested(nic->mac, packet, &nic->probe.expected);
    if (memcmp(from, nic->mac, sizeof(nic->mac)) != 0)
        return;
    nic->is_router |= nic->vlan == 0 && sender != 0 && sender == nic->lan->host.router;
    if (!may_have(nic, sender))
        return;
    vm_lan_probe_guest(&nic->probe, sender);
    settle(nic);
}

/* An access point that isolates its clients still lets them reach the router. */
static uint32_t router_to_ask(const struct vm_lan *lan)
{
    return lan->wifi && lan->peers[0] != 0 ? 0 : lan->host.router;
}

static void on_lan(void *context, uint16_t protocol, [[maybe_unused]] const uint8_t from[static 6],
                   struct ppn_slice packet)
{
    struct vm_lan_card *nic = context;
    uint32_t sender = protocol == OS_LINK_ARP ? vm_packet_arp_sender(packet) : 0;
    bool asked = sender == router_to_ask(nic->lan);
    for (uint32_t i = 0; i < VM_LAN_PEERS_MAX; i++)
        asked = asked || sender == nic->lan->peers[i];
    if (sender != 0 && asked)
        vm_lan_probe_reply(&nic->probe);
}

/* Another guest of this machine is no witness, because its packets do not use the cable. */
static void on_vlan(void *context, uint16_t protocol, const uint8_t from[static 6],
                    struct ppn_slice packet)
{
    struct vm_lan_card *nic = context;
    const struct vm_lan_card *cards = nic->lan->cards;
    uint32_t sender = protocol == OS_LINK_ARP ? vm_packet_arp_sender(packet) : 0;
    if (!vm_lan_probe_is_plausible(sender) || sender == nic->probe.address)
        return;
    for (const struct vm_lan_card *other = cards; other < cards + PPN_VMS_MAX; other++)
        if (other->own && memcmp(from, other->mac, sizeof(other->mac)) == 0)
            return;

    vm_lan_probe_witness(&nic->probe, sender);
    if (nic->probe.address != 0 && vm_packet_arp_reply_target(packet) == nic->probe.address)
        vm_lan_probe_reply(&nic->probe);
}

/* Without any hint of its own, the guest is probably near the other devices of its VLAN. */
static void search_guest_on_vlan(struct vm_lan_card *nic)
{
    const struct vm_lan_probe *probe = &nic->probe;

    for (uint32_t i = 0; i < VM_LAN_SEARCH_ADDRESSES; i++, nic->searched++) {
        uint32_t center = probe->witness != 0 ? probe->witness : probe->expected;
        ask_guest(nic, vm_lan_probe_near(center, nic->searched));
    }
}

/* Most routers have the first or the last address of a /24. */
static void ask_vlan(const struct vm_lan_card *nic, bool search)
{
    const struct vm_lan_probe *probe = &nic->probe;
    uint32_t network = probe->address & 0xffffff00;

    ask_lan(nic, probe->witness);
    if (!probe->reached || probe->lan_silent > VM_LAN_ASK_ROUNDS) {
        ask_lan(nic, network | 1);
        ask_lan(nic, network | 254);
    }

    uint32_t first =
        (probe->lan_silent - VM_LAN_ASK_ROUNDS - VM_LAN_SEARCH_ROUNDS) * VM_LAN_SEARCH_ADDRESSES;
    for (uint32_t i = 0; search && i < VM_LAN_SEARCH_ADDRESSES; i++)
        ask_lan(nic, vm_lan_probe_near(probe->address, first + i));
}

static void run_vlan_round(struct vm_lan_card *nic)
{
    const struct vm_lan *lan = nic->lan;
    struct vm_lan_round round = vm_lan_probe_round(&nic->probe);
    bool is_unknown = nic->probe.address == 0;

    ask_guest(nic, nic->probe.address);
    if (nic->probe.expected != nic->probe.address)
        ask_guest(nic, nic->probe.expected);
    if (is_unknown)
        ask_guest(nic, lan->reported[nic - lan->cards]);
    if (round.search)
        search_guest_on_vlan(nic);

    if (round.announce)
        ask_lan(nic, nic->probe.address);
    if (round.ask_lan)
        ask_vlan(nic, round.search_witness);

    /* Requests reveal the network, but on a busy one they would crowd out the replies. */
    if (nic->hears_requests != is_unknown && os_link_hear_requests(nic->own, is_unknown))
        nic->hears_requests = is_unknown;
    settle(nic);
}

static void run_round(struct vm_lan_card *nic)
{
    const struct vm_lan *lan = nic->lan;
    struct vm_lan_round round = vm_lan_probe_round(&nic->probe);
    ask_guest(nic, nic->probe.address);
    if (nic->probe.expected != nic->probe.address)
        ask_guest(nic, nic->probe.expected);
    for (uint32_t i = 0; round.search && i < VM_LAN_SEARCH_ADDRESSES; i++)
        ask_guest(nic, lan->host.address ^ (nic->searched++ & ~lan->host.mask));
    if (round.search && !nic->is_router)
        ask_guest_as(nic, lan->host.mac, lan->host.address, lan->host.router);
    if (round.announce)
        ask_lan(nic, nic->probe.address);
    if (round.ask_lan)
        ask_lan(nic, router_to_ask(lan));
    for (uint32_t i = 0; round.ask_lan && i < VM_LAN_PEERS_MAX; i++)
        ask_lan(nic, lan->peers[i]);
    settle(nic);
}

void vm_lan_on_round(void *context)
{
    struct vm_lan *lan = context;
    for (struct vm_lan_card *nic = lan->cards; nic < lan->cards + PPN_VMS_MAX; nic++) {
        if (!nic->own || (nic->vlan == 0 && lan->host.router == 0))
            continue;
        (nic->vlan != 0 ? run_vlan_round : run_round)(nic);
        os_timer_after(&lan->round, ppn_ms(VM_LAN_ROUND_MS));
    }
}

/* New rules may give the guests another MAC address in the LAN. */
static void on_rules(void *context)
{
    struct vm_lan *lan = context;
    for (struct vm_lan_card *nic = lan->cards; nic < lan->cards + PPN_VMS_MAX; nic++) {
        nic->probe.announcements = VM_LAN_ANNOUNCEMENTS;
        if (nic->own && nic->probe.guest_silent == 0)
            ask_lan(nic, nic->probe.address);
    }
}

static void close_nic(struct vm_lan_card *nic)
{
    os_link_close(nic->tap);
    os_link_close(nic->own);
    *nic = (struct vm_lan_card){0};
}

static void open_nic(struct vm_lan *lan, uint32_t slot, const struct vm_address *guest)
{
    struct vm_lan_card *nic = &lan->cards[slot];
    const struct vm_lan_joint *joint = &lan->joints[slot];
    uint8_t gateway[16];
    vm_address_gateway(guest, gateway);
    *nic = (struct vm_lan_card){.lan = lan,
                                .own_index = joint->own,
                                .vlan = joint->vlan,
                                .gateway = ppn_read_u32(gateway + 12)};
    memcpy(nic->mac, guest->lan_mac, sizeof(nic->mac));
    vm_lan_tap_name(slot, joint->vlan, nic->tap_name);
    nic->stored = (uint32_t)vm_sysctl_get("ipv4/conf", nic->tap_name, "tag");
    vm_lan_probe_guest(&nic->probe, nic->stored);
    nic->probe.guest_silent = 1; /* the guest has not confirmed the address yet */
    if (os_link_open(lan->loop, joint->tap, on_guest, nic, &nic->tap) == PPN_OK &&
        os_link_hear_requests(nic->tap, true) &&
        os_link_open(lan->loop, joint->own, nic->vlan != 0 ? on_vlan : on_lan, nic, &nic->own) ==
            PPN_OK)
        ask_guest(nic, nic->probe.address);
    else
        ppn_log(PPN_LOG_WARN, "vm-lan", "no packet socket on %s", nic->tap_name);
}

void vm_lan_watch(struct vm_lan *lan, const struct vm_address guests[PPN_VMS_MAX])
{
    struct ppn_failure failure = {0};
    struct os_nft_table_config config = {.name = VM_LAN_TABLE,
                                         .text_max = VM_LAN_RULES_TEXT,
                                         .write = vm_lan_rules,
                                         .on_change = on_rules,
                                         .context = lan};
    for (uint32_t slot = 0; slot < PPN_VMS_MAX; slot++) {
        struct vm_lan_card *nic = &lan->cards[slot];
        if (nic->own_index != lan->joints[slot].own || !nic->own)
            close_nic(nic);
        if (lan->joints[slot].own == 0)
            continue;
        if (!nic->own)
            open_nic(lan, slot, &guests[slot]);
        settle(nic);
    }
    if (!os_timer_armed(&lan->round))
        os_timer_after(&lan->round, ppn_ms(VM_LAN_ROUND_MS));
    if (lan->rules)
        os_nft_table_update(lan->rules);
    else if (os_nft_table_open(lan->loop, &config, &lan->rules, &failure) != PPN_OK)
        ppn_log(PPN_LOG_WARN, "vm-lan", "%s", failure.text);
}

void vm_lan_close(struct vm_lan *lan)
{
    for (uint32_t slot = 0; slot < PPN_VMS_MAX; slot++)
        close_nic(&lan->cards[slot]);
    os_timer_stop(&lan->round);
    os_nft_table_close(lan->rules);
}

void vm_lan_announce(const struct vm_lan *lan, uint32_t slot)
{
    const struct vm_lan_card *nic = &lan->cards[slot];
    uint8_t packet[VM_PACKET_ARP_SIZE];
    vm_packet_announcement(nic->mac, packet);
    if (nic->own)
        os_link_send(nic->own, VM_PACKET_RARP, everybody, ppn_slice(packet, sizeof(packet)));
}
