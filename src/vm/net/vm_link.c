// SPDX-License-Identifier: ISC
#include "vm/net/vm_link.h"

#include <string.h>

#include "lib/base/log.h"
#include "lib/model/endpoint.h"
#include "lib/os/os_link.h"
#include "vm/net/vm_dhcp.h"
#include "vm/net/vm_packet.h"
#include "vm/net/vm_tap.h"

static void on_packet(void *context, uint16_t protocol, const uint8_t from[static 6],
                      struct ppn_slice packet)
{
    static const uint8_t everybody[6] = {0xff, 0xff, 0xff, 0xff, 0xff, 0xff};
    const struct vm_link *link = context;
    const struct vm_link_hooks *hooks = &link->all->hooks;
    uint32_t slot = (uint32_t)(link - link->all->slots);
    const struct vm_address *guest = &link->all->guests[slot];
    const char *name = hooks->name(hooks->context, slot);
    struct vm_dhcp_reply reply;
    uint8_t mac[6];
    vm_address_mac(guest, mac);
    if (!name || !vm_address_set(guest) || memcmp(from, mac, sizeof(mac)) != 0)
        return;
    if (protocol == OS_LINK_ARP && vm_packet_has_ipv4(guest, packet)) {
        hooks->heard(hooks->context, slot, VM_BOOT_IPV4);
    } else if (protocol == OS_LINK_IPV6 && vm_packet_has_ipv6(guest, packet)) {
        hooks->heard(hooks->context, slot, VM_BOOT_IPV6);
    } else if (protocol == OS_LINK_IPV4 && vm_dhcp_answer(guest, name, packet, &reply)) {
        os_link_send(link->socket, OS_LINK_IPV4, reply.broadcast ? everybody : mac,
                     ppn_slice(reply.packet, reply.size));
        if (reply.leased)
            hooks->heard(hooks->context, slot, VM_BOOT_LEASE);
    }
}

void vm_links_update(struct vm_links *links)
{
    uint32_t interfaces[PPN_VMS_MAX];
    vm_taps_indexes(interfaces);
    for (uint32_t slot = 0; slot < PPN_VMS_MAX; slot++) {
        struct vm_link *link = &links->slots[slot];
        bool is_new = link->interface != interfaces[slot];
        if (is_new) {
            os_link_close(link->socket);
            *link = (struct vm_link){.all = links, .interface = interfaces[slot]};
        }
        if (link->socket || link->interface == 0)
            continue;
        enum ppn_error error =
            os_link_open(links->loop, link->interface, on_packet, link, &link->socket);
        if (error && is_new)
            ppn_log(PPN_LOG_WARN, "vm-network", VM_TAP_PREFIX "%u has no DHCP server: %s", slot,
                    ppn_error_text(error));
    }
}

void vm_links_close(struct vm_links *links)
{
    for (uint32_t slot = 0; slot < PPN_VMS_MAX; slot++) {
        os_link_close(links->slots[slot].socket);
        links->slots[slot] = (struct vm_link){0};
    }
}

void vm_links_probe(const struct vm_links *links, uint32_t slot)
{
    const struct os_link *socket = links->slots[slot].socket;
    const struct vm_address *guest = &links->guests[slot];
    uint8_t host[6], mac[6], arp[VM_PACKET_ARP_SIZE], solicit[VM_PACKET_SOLICIT_SIZE];
    if (!socket || !vm_address_set(guest) || !os_link_mac(socket, host))
        return;
    vm_address_mac(guest, mac);
    vm_packet_solicit(guest, host, solicit);
    os_link_send(socket, OS_LINK_IPV6, mac, ppn_slice(solicit, sizeof(solicit)));
    if (!ppn_address_is_ipv4(guest->ipv4))
        return;
    vm_packet_arp(guest, host, arp);
    os_link_send(socket, OS_LINK_ARP, mac, ppn_slice(arp, sizeof(arp)));
}
