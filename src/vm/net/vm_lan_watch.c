// SPDX-License-Identifier: ISC
/* The sockets and the timer around vm_lan_probe.h. */
#include <stdio.h>
#include <string.h>

#include "base/endpoint.h"
#include "base/log.h"
#include "os/os_arp.h"
#include "os/os_link.h"
#include "os/os_nft_table.h"
#include "vm/net/vm_dhcp.h"
#include "vm/net/vm_lan.h"
#include "vm/net/vm_packet.h"
#include "vm/net/vm_sysctl.h"

enum { SEARCH_ADDRESSES = 32 }; /* in one round; they queue up while the guest boots */

static const uint8_t everybody[6] = {0xff, 0xff, 0xff, 0xff, 0xff, 0xff};

/* On Wi-Fi the guest gets all packets for its address, so it must be nobody else's here. */
static bool may_have(const struct vm_lan_card *card, uint32_t address)
{
    const struct vm_lan *lan = card->lan;
    uint32_t mask = lan->host.mask;
    bool may = address != 0 && ((address ^ lan->host.address) & mask) == 0 &&
               (address | mask) != UINT32_MAX && address != lan->host.router &&
               !os_arp_is_held(address);
    for (uint32_t i = 0; may && i < lan->addresses.count; i++) {
        const uint8_t *own = lan->addresses.list[i].address;
        may = !ppn_address_is_ipv4(own) || ppn_read_u32(own + 12) != address;
    }
    for (const struct vm_lan_card *other = lan->cards; other < lan->cards + PPN_VMS_MAX; other++)
        may = may && (other == card || other->probe.address != address);
    return may;
}

/* The tap's `tag`, a number that is free for any use, keeps the address while ppn-node restarts. */
static void settle(struct vm_lan_card *card)
{
    if (!may_have(card, card->probe.address))
        vm_lan_probe_drop(&card->probe);
    if (card->stored == card->probe.address)
        return;
    card->stored = card->probe.address;
    vm_sysctl_set("ipv4/conf", card->tap_name, "tag", (int)card->stored);
    if (card->lan->rules)
        os_nft_table_update(card->lan->rules);
}

/* The sender is the machine. A guest that still checks its address would take a probe from 0.0.0.0
 * for a conflict. */
static void ask_guest(const struct vm_lan_card *card, uint32_t address)
{
    uint8_t packet[VM_PACKET_ARP_SIZE];
    vm_packet_arp_request(card->lan->host.mac, card->lan->host.address, address, packet);
    if (may_have(card, address))
        os_link_send(card->tap, OS_LINK_ARP, card->mac, ppn_slice(packet, sizeof(packet)));
}

/* A request for the guest's own address is an announcement, which corrects ARP caches. */
static void ask_lan(const struct vm_lan_card *card, uint32_t address)
{
    uint8_t packet[VM_PACKET_ARP_SIZE];
    vm_packet_arp_request(card->mac, card->probe.address, address, packet);
    if (address != 0)
        os_link_send(card->own, OS_LINK_ARP, everybody, ppn_slice(packet, sizeof(packet)));
}

static void on_guest(void *context, uint16_t protocol, const uint8_t from[static 6],
                     struct ppn_slice packet)
{
    struct vm_lan_card *card = context;
    uint32_t sender = protocol == OS_LINK_ARP ? vm_packet_arp_sender(packet) : 0;
    if (protocol == OS_LINK_IPV4)
        vm_dhcp_requested(card->mac, packet, &card->probe.expected);
    if (memcmp(from, card->mac, sizeof(card->mac)) != 0 || !may_have(card, sender))
        return;
    vm_lan_probe_guest(&card->probe, sender);
    settle(card);
}

/* An access point that isolates its clients still lets them reach the router. */
static uint32_t router_to_ask(const struct vm_lan *lan)
{
    return lan->wifi && lan->peers[0] != 0 ? 0 : lan->host.router;
}

static void on_lan(void *context, uint16_t protocol, const uint8_t from[static 6],
                   struct ppn_slice packet)
{
    struct vm_lan_card *card = context;
    uint32_t sender = protocol == OS_LINK_ARP ? vm_packet_arp_sender(packet) : 0;
    bool asked = sender == router_to_ask(card->lan);
    (void)from;
    for (uint32_t i = 0; i < VM_LAN_PEERS_MAX; i++)
        asked = asked || sender == card->lan->peers[i];
    if (sender != 0 && asked)
        vm_lan_probe_reply(&card->probe);
}

static void run_round(struct vm_lan_card *card)
{
    const struct vm_lan *lan = card->lan;
    struct vm_lan_round round = vm_lan_probe_round(&card->probe);
    ask_guest(card, card->probe.address);
    if (card->probe.expected != card->probe.address)
        ask_guest(card, card->probe.expected);
    for (uint32_t i = 0; round.search && i < SEARCH_ADDRESSES; i++)
        ask_guest(card, lan->host.address ^ (card->searched++ & ~lan->host.mask));
    if (round.announce)
        ask_lan(card, card->probe.address);
    if (round.ask_lan)
        ask_lan(card, router_to_ask(lan));
    for (uint32_t i = 0; round.ask_lan && i < VM_LAN_PEERS_MAX; i++)
        ask_lan(card, lan->peers[i]);
    settle(card);
}

void vm_lan_on_round(void *context)
{
    struct vm_lan *lan = context;
    for (struct vm_lan_card *card = lan->cards; card < lan->cards + PPN_VMS_MAX; card++) {
        if (!card->own || lan->host.router == 0)
            continue;
        run_round(card);
        os_timer_after(&lan->round, ppn_ms(VM_LAN_ROUND_MS));
    }
}

/* New rules may give the guests another MAC address in the LAN. */
static void on_rules(void *context)
{
    struct vm_lan *lan = context;
    for (struct vm_lan_card *card = lan->cards; card < lan->cards + PPN_VMS_MAX; card++) {
        card->probe.announcements = VM_LAN_ANNOUNCEMENTS;
        if (card->own && card->probe.guest_silent == 0)
            ask_lan(card, card->probe.address);
    }
}

static void close_card(struct vm_lan_card *card)
{
    os_link_close(card->tap);
    os_link_close(card->own);
    *card = (struct vm_lan_card){0};
}

static void open_card(struct vm_lan *lan, uint32_t slot, const uint8_t mac[static 6])
{
    struct vm_lan_card *card = &lan->cards[slot];
    const struct vm_lan_joint *joint = &lan->joints[slot];
    *card = (struct vm_lan_card){.lan = lan, .own_index = joint->own};
    memcpy(card->mac, mac, sizeof(card->mac));
    (void)snprintf(card->tap_name, sizeof(card->tap_name), VM_LAN_TAP_PREFIX "%u", slot);
    card->stored = (uint32_t)vm_sysctl_get("ipv4/conf", card->tap_name, "tag");
    vm_lan_probe_guest(&card->probe, card->stored);
    card->probe.guest_silent = 1; /* it has yet to confirm that */
    if (os_link_open(lan->loop, joint->tap, on_guest, card, &card->tap) == PPN_OK &&
        os_link_hear_requests(card->tap) &&
        os_link_open(lan->loop, joint->own, on_lan, card, &card->own) == PPN_OK)
        ask_guest(card, card->probe.address);
    else
        ppn_log(PPN_LOG_WARN, "vm-lan", "no packet socket on %s", card->tap_name);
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
        struct vm_lan_card *card = &lan->cards[slot];
        if (card->own_index != lan->joints[slot].own || !card->own)
            close_card(card);
        if (lan->joints[slot].own == 0)
            continue;
        if (!card->own)
            open_card(lan, slot, guests[slot].lan_mac);
        settle(card);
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
        close_card(&lan->cards[slot]);
    os_timer_stop(&lan->round);
    os_nft_table_close(lan->rules);
}

void vm_lan_announce(const struct vm_lan *lan, uint32_t slot)
{
    const struct vm_lan_card *card = &lan->cards[slot];
    uint8_t packet[VM_PACKET_ARP_SIZE];
    vm_packet_announcement(card->mac, packet);
    if (card->own)
        os_link_send(card->own, VM_PACKET_RARP, everybody, ppn_slice(packet, sizeof(packet)));
}
