// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <linux/if_ether.h>
#include <linux/pkt_cls.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "vm/net/vm_lan_filter.h"
#include "vm/net/vm_lan_problem.h"
#include "vm/net/vm_lan_vlan.h"
#include "vm/net/vm_packet.h"
#include "vm/net/vm_tap.h"

enum { GUEST = 0x0a140032, ROUTER = 0x0a140001, PRINTER = 0x0a140009 };

static const uint8_t guest_mac[6] = {0x52, 0x54, 0, 1, 2, 3}, other_mac[6] = {2, 0, 0, 0, 0, 9};

/* The kernel runs the program as a socket filter, which cuts a datagram to the program's result. */
static bool passes(struct vm_lan_filter filter, const uint8_t to[static 6], uint16_t type)
{
    struct sock_filter code[VM_LAN_FILTER_LENGTH];
    uint8_t frame[ETH_ZLEN] = {0};
    int pair[2];
    filter.mac = guest_mac;
    struct sock_fprog program = {.len = vm_lan_filter_program(&filter, code), .filter = code};
    if (program.len == 0)
        return true;

    memcpy(frame, to, ETH_ALEN);
    memcpy(frame + ETH_ALEN, guest_mac, ETH_ALEN);
    vm_packet_put_u16(frame + ETH_HLEN - 2, type);
    cr_assert_eq(socketpair(AF_UNIX, SOCK_DGRAM, 0, pair), 0);
    cr_assert_eq(setsockopt(pair[1], SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof(program)), 0);
    cr_assert_eq(send(pair[0], frame, sizeof(frame), 0), sizeof(frame));
    ssize_t size = recv(pair[1], frame, sizeof(frame), MSG_DONTWAIT);
    close(pair[0]);
    close(pair[1]);

    cr_assert(size == TC_ACT_SHOT || size == sizeof(frame));
    return size != TC_ACT_SHOT;
}

Test(lan_vlan, tags_pass_only_where_they_are_allowed)
{
    static const uint16_t tags[] = {ETH_P_8021Q, ETH_P_8021AD, ETH_P_QINQ1};

    for (int from_guest = 0; from_guest <= 1; from_guest++) {
        struct vm_lan_filter vlan = {.vlan = true, .from_guest = from_guest};
        struct vm_lan_filter untagged = {.untagged = true, .from_guest = from_guest};
        for (size_t i = 0; i < sizeof(tags) / sizeof(*tags); i++) {
            cr_assert_not(passes(vlan, other_mac, tags[i]));
            cr_assert_not(passes(untagged, other_mac, tags[i]));
            cr_assert(passes((struct vm_lan_filter){.from_guest = from_guest}, other_mac, tags[i]));
        }
        cr_assert(passes(vlan, other_mac, ETH_P_IP) && passes(vlan, other_mac, ETH_P_IPV6));
        cr_assert(passes(untagged, other_mac, ETH_P_IPV6));
    }
}

Test(lan_vlan, replies_to_probes_stay_on_the_machine)
{
    struct vm_lan_filter vlan = {.vlan = true, .from_guest = true};
    uint8_t similar[6];
    memcpy(similar, VM_TAP_MAC, sizeof(similar));
    similar[5]++;

    cr_assert_not(passes(vlan, VM_TAP_MAC, ETH_P_ARP));
    cr_assert(passes(vlan, similar, ETH_P_ARP));
}

Test(lan_vlan, closed_ports_apply_on_a_vlan_and_on_wifi)
{
    struct vm_lan_filter vlan = {.vlan = true, .closed = true, .from_guest = true};
    struct vm_lan_filter wifi = {.wifi = true, .from_guest = true};

    cr_assert(passes(vlan, other_mac, ETH_P_ARP));
    cr_assert_not(passes(vlan, other_mac, ETH_P_IPV6) || passes(vlan, VM_TAP_MAC, ETH_P_ARP));
    cr_assert(passes(wifi, other_mac, ETH_P_IP) && !passes(wifi, other_mac, ETH_P_IPV6));
    wifi.closed = true;
    cr_assert(passes(wifi, other_mac, ETH_P_ARP) && !passes(wifi, other_mac, ETH_P_IP));
}

Test(lan_vlan, a_tap_has_its_vlan_in_a_name_that_older_releases_ignore)
{
    char name[OS_INTERFACE_NAME_MAX + 1], rest;
    uint32_t slot;
    uint16_t vlan;

    for (uint32_t id = 0; id <= PPN_VLAN_ID_MAX; id++) {
        uint32_t wanted = PPN_VMS_MAX - 1 - (PPN_VLAN_ID_MAX - id) % PPN_VMS_MAX;
        vm_lan_tap_name(wanted, (uint16_t)id, name);
        cr_assert(vm_lan_tap_parse(name, &slot, &vlan) && slot == wanted && vlan == id);
        // NOLINTNEXTLINE(cert-err34-c): this is how 0.5.0 finds its taps
        cr_assert_eq(sscanf(name, "ppncard%u%c", &slot, &rest) == 1, id == 0);
    }
}

Test(lan_vlan, other_names_are_not_taps)
{
    static const char *const names[] = {
        "ppncard",     "ppncard256", "ppncard0v",  "ppncard0v0", "ppncard0v4095", "ppncard0v020",
        "ppncard0v2x", "ppncard-1",  "ppncard0.2", "ppncard00",  "ppnvm0",        "ppnvlan20"};
    uint32_t slot;
    uint16_t vlan;

    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
        cr_assert_not(vm_lan_tap_parse(names[i], &slot, &vlan), "%s", names[i]);
}

static const char *problem_of(struct vm_lan *lan, struct os_net_vlan owners, enum ppn_error error)
{
    static char text[PPN_FAILURE_TEXT_MAX];
    enum vm_lan_obstacle obstacle = vm_lan_vlan_obstacle(lan, 20, &owners);
    lan->joints[0] = (struct vm_lan_joint){.tap = 7,
                                           .own = obstacle == VM_LAN_NO_OBSTACLE && !error,
                                           .vlan = 20,
                                           .owners = owners,
                                           .obstacle = obstacle,
                                           .error = error};
    text[0] = 0;
    vm_lan_problem(lan, 0, text);
    return text;
}

Test(lan_vlan, each_obstacle_has_its_cause)
{
    static struct vm_lan lan;
    struct os_net_vlan none = {0}, owners = {.index = 3, .name = "eth0.20"};

    cr_assert(ppn_vlans_add(&lan.vlans, 30));
    cr_assert(strstr(problem_of(&lan, none, PPN_OK), "VLAN 20: it is not among"));
    cr_assert(ppn_vlans_add(&lan.vlans, 20));
    cr_assert_str_empty(problem_of(&lan, none, PPN_OK));
    cr_assert(strstr(problem_of(&lan, none, PPN_ERROR_UNSUPPORTED), "8021q"));

    cr_assert(strstr(problem_of(&lan, owners, PPN_OK), "eth0.20 is down"));
    owners.up = true;
    cr_assert_str_empty(problem_of(&lan, owners, PPN_OK));
    owners.has_master = true;
    cr_assert(strstr(problem_of(&lan, owners, PPN_OK), "eth0.20 is a port of a bridge"));

    lan.wifi = true;
    cr_assert(strstr(problem_of(&lan, none, PPN_OK), "Wi-Fi"));
}

Test(lan_vlan, a_witness_is_kept_while_it_answers_and_then_searched_for)
{
    struct vm_lan_probe probe = {0};
    vm_lan_probe_witness(&probe, ROUTER);
    vm_lan_probe_guest(&probe, GUEST);
    vm_lan_probe_reply(&probe);
    vm_lan_probe_witness(&probe, PRINTER);
    cr_assert_eq(probe.witness, ROUTER);

    uint32_t asked = 0;
    while (vm_lan_probe_status(&probe).state == PPN_LAN_OK) {
        asked += vm_lan_probe_round(&probe).search_witness ? VM_LAN_SEARCH_ADDRESSES : 0;
        vm_lan_probe_guest(&probe, GUEST);
    }
    cr_assert_geq(asked, 256, "a /24 is searched before the alarm");

    vm_lan_probe_witness(&probe, PRINTER);
    vm_lan_probe_reply(&probe);
    cr_assert(probe.witness == PRINTER && !vm_lan_probe_round(&probe).search_witness);
}

Test(lan_vlan, the_search_covers_the_smallest_network_first)
{
    bool seen[256] = {0};

    for (uint32_t step = 0; step < 256; step++) {
        uint32_t address = vm_lan_probe_near(GUEST, step);
        cr_assert(address >> 8 == GUEST >> 8 && !seen[address & 255]);
        seen[address & 255] = true;
    }
    cr_assert_eq(vm_lan_probe_near(GUEST, VM_LAN_NEAR_ADDRESSES), GUEST);
}

Test(lan_vlan, special_addresses_are_not_learned)
{
    static const uint32_t special[] = {0,          0x00000005, 0x7f000001,
                                       0xa9fe0102, 0xe0000001, UINT32_MAX};

    for (size_t i = 0; i < sizeof(special) / sizeof(*special); i++)
        cr_assert_not(vm_lan_probe_is_plausible(special[i]));
    cr_assert(vm_lan_probe_is_plausible(GUEST));
}

Test(lan_vlan, only_a_complete_reply_has_a_target)
{
    uint8_t packet[VM_PACKET_ARP_SIZE];
    vm_packet_arp_request(other_mac, ROUTER, GUEST, packet);
    cr_assert_eq(vm_packet_arp_reply_target(ppn_slice(packet, sizeof(packet))), 0);

    packet[7] = 2; /* the operation */
    for (size_t size = 0; size <= sizeof(packet); size++)
        cr_assert_eq(vm_packet_arp_reply_target(ppn_slice(packet, size)),
                     size == sizeof(packet) ? GUEST : 0);
}
