// SPDX-License-Identifier: ISC
#include <sched.h>
#include <string.h>

#include "lib/os/os_address.h"
#include "lib/os/os_arp.h"
#include "lib/os/os_child.h"
#include "lib/os/os_net.h"
#include "lib/os/os_net_tunnel.h"
#include "lib/os/os_udp.h"
#include "os_test.h"

/* In a network namespace of its own, where only the loopback interface is. */

static bool listed(const uint8_t *address)
{
    struct os_net_addresses addresses;
    cr_assert_eq(os_net_addresses(&addresses, NULL), PPN_OK);
    for (uint32_t i = 0; i < addresses.count; i++)
        if (memcmp(addresses.list[i].address, address, 16) == 0)
            return addresses.list[i].prefix_bits == 96 && addresses.list[i].up;
    return false;
}

static void on_change(void *context)
{
    *(bool *)context = true;
}

struct child_end {
    bool done, fine;
};

static void on_child(void *context, const struct os_child_result *result)
{
    *(struct child_end *)context = (struct child_end){true, os_child_ok(result)};
}

static void on_receive(void *context, const struct ppn_endpoint *from, struct ppn_slice datagram)
{
    (void)context;
    (void)from;
    (void)datagram;
}

static void ip(struct rig *rig, const char *words)
{
    struct ppn_failure failure;
    char copy[160], *save = NULL;
    const char *argv[24] = {"ip"};
    size_t count = 1;
    snprintf(copy, sizeof copy, "%s", words);
    for (char *word = strtok_r(copy, " ", &save); word; word = strtok_r(NULL, " ", &save))
        argv[count++] = word;
    struct os_child_config config = {.argv = argv, .timeout = ppn_seconds(10)};
    struct child_end end = {0};
    cr_assert_eq(os_child_spawn(rig->loop, &config, on_child, &end, NULL, &failure), PPN_OK, "%s",
                 failure.text);
    rig_until(rig, &end.done);
    cr_assert(end.fine, "ip %s", words);
}

Test(net, addresses_come_and_go_and_are_noticed)
{
    struct rig rig;
    struct ppn_endpoint mesh;
    struct os_net_watch *watch;
    struct os_udp *udp;
    bool changed = false;
    struct ppn_failure failure;
    if (!os_process_is_root() || unshare(CLONE_NEWNET) != 0)
        cr_skip_test("needs root for a network namespace");
    rig_open(&rig);
    cr_assert_eq(os_endpoint_parse("[fd12::1]:7441", 0, &mesh), PPN_OK);
    cr_assert_eq(os_net_watch_open(rig.loop, on_change, &changed, &watch, NULL), PPN_OK);
    struct os_udp_config config = {.bind = mesh, .on_receive = on_receive};
    cr_assert_eq(os_udp_open(rig.loop, &config, &udp, &failure), PPN_ERROR_NOT_FOUND);
    config.freebind = true;
    cr_assert_eq(os_udp_open(rig.loop, &config, &udp, &failure), PPN_OK);
    ip(&rig, "address add fd12::1/96 dev lo nodad");
    ip(&rig, "link set lo up");
    cr_assert(listed(mesh.address));
    rig_until(&rig, &changed);
    ip(&rig, "address delete fd12::1/96 dev lo");
    cr_assert(!listed(mesh.address));
    os_udp_close(udp);
    os_net_watch_close(watch);
    rig_close(&rig);
}

static bool route_is(const struct os_net_route *route, const char *interface, const char *gateway,
                     const char *source)
{
    char text[OS_ENDPOINT_TEXT];
    os_address_text(route->gateway, text);
    if (strcmp(route->interface, interface) != 0 || strcmp(text, gateway) != 0)
        return false;
    os_address_text(route->source, text);
    return strcmp(text, source) == 0;
}

/* What the mesh compares: each of these is another network, and an address that only came is none.
 */
Test(net, default_routes_tell_one_network_from_another)
{
    struct rig rig;
    struct os_net_routes before, now;
    struct os_net_watch *watch;
    bool changed = false;
    if (!os_process_is_root() || unshare(CLONE_NEWNET) != 0)
        cr_skip_test("needs root for a network namespace");
    rig_open(&rig);
    os_net_default_routes(&before);
    cr_assert(before.ipv4.interface[0] == 0 && before.ipv6.interface[0] == 0);
    ip(&rig, "link add w0 type veth peer name w1");
    ip(&rig, "link set w1 up");
    ip(&rig, "link set w0 up");
    ip(&rig, "address add 192.168.7.2/24 dev w0");
    ip(&rig, "address add 2001:db8:7::2/64 dev w0 nodad");
    ip(&rig, "route add default via 192.168.7.1");
    ip(&rig, "route add default via 2001:db8:7::1");
    os_net_default_routes(&before);
    cr_assert(route_is(&before.ipv4, "w0", "192.168.7.1", "192.168.7.2"));
    cr_assert(route_is(&before.ipv6, "w0", "2001:db8:7::1", "2001:db8:7::2"));

    ip(&rig, "address add 192.168.7.3/24 dev w0");
    os_net_default_routes(&now);
    cr_assert_eq(memcmp(&now, &before, sizeof now), 0, "an address came, and nothing moved");

    cr_assert_eq(os_net_watch_open(rig.loop, on_change, &changed, &watch, NULL), PPN_OK);
    ip(&rig, "route replace default via 192.168.7.254");
    rig_until(&rig, &changed);
    os_net_default_routes(&now);
    cr_assert(route_is(&now.ipv4, "w0", "192.168.7.254", "192.168.7.2"), "another gateway");
    ip(&rig, "route replace default via 192.168.7.254 src 192.168.7.3");
    os_net_default_routes(&now);
    cr_assert(route_is(&now.ipv4, "w0", "192.168.7.254", "192.168.7.3"), "another source");
    cr_assert_eq(memcmp(&now.ipv6, &before.ipv6, sizeof now.ipv6), 0);

    /* The cable is pulled and put back; all else stays. */
    before = now;
    ip(&rig, "link set w1 down");
    ip(&rig, "link set w1 up");
    os_net_default_routes(&now);
    cr_assert(route_is(&now.ipv4, "w0", "192.168.7.254", "192.168.7.3"));
    cr_assert_gt(now.ipv4.carrier_changes, before.ipv4.carrier_changes,
                 "the carrier went and came");

    ip(&rig, "route add default dev w1 metric 1");
    ip(&rig, "route del default via 192.168.7.254");
    os_net_default_routes(&now);
    cr_assert_str_eq(now.ipv4.interface, "w1");
    cr_assert_eq(memcmp(now.ipv4.gateway, (uint8_t[16]){0}, 16), 0, "a default route on the link");
    os_net_watch_close(watch);
    rig_close(&rig);
}

static void connect_cable(struct rig *rig)
{
    if (!os_process_is_root() || unshare(CLONE_NEWNET) != 0)
        cr_skip_test("needs root for a network namespace");
    rig_open(rig);
    ip(rig, "link add w0 up type veth peer name w1");
    ip(rig, "link set w1 up");
    ip(rig, "address add 192.168.7.2/24 dev w0");
    ip(rig, "route add default via 192.168.7.1");
}

static bool lan_route_is(const struct os_net_route *wanted)
{
    struct os_net_route now = os_net_lan_route();
    return memcmp(&now, wanted, sizeof now) == 0;
}

Test(net, a_vpn_that_replaces_the_default_route_leaves_the_router_known)
{
    struct rig rig;
    connect_cable(&rig);
    struct os_net_route before = os_net_lan_route(), none = {};
    cr_assert(route_is(&before, "w0", "192.168.7.1", "::"));

    ip(&rig, "route add 10.5.0.7 via 192.168.7.254");
    ip(&rig, "route add 203.0.113.9 via 192.168.7.1");
    ip(&rig, "tuntap add vpn mode tun");
    ip(&rig, "link set vpn up");
    ip(&rig, "route replace default dev vpn");
    cr_expect(lan_route_is(&before));
    cr_expect_eq(os_net_lan().address, 0xc0a80702);
    cr_expect_not(os_net_router_is_hidden());

    ip(&rig, "route del 203.0.113.9");
    cr_expect(lan_route_is(&none), "the route to a private host may use another gateway");
    cr_expect(os_net_router_is_hidden());

    ip(&rig, "route add 203.0.113.9 via 192.168.7.1");
    ip(&rig, "link del vpn");
    cr_expect(lan_route_is(&none), "without a VPN, a host route is not a default route");
    cr_expect_not(os_net_router_is_hidden());
    rig_close(&rig);
}

Test(net, a_tap_device_is_not_the_lan)
{
    struct rig rig;
    connect_cable(&rig);
    ip(&rig, "route add default via 192.168.7.1 metric 100");
    struct os_net_route before = os_net_lan_route();

    ip(&rig, "tuntap add vpn mode tap");
    ip(&rig, "link set vpn up");
    ip(&rig, "address add 10.8.0.2/24 dev vpn");
    ip(&rig, "route replace default via 10.8.0.1");
    cr_expect(lan_route_is(&before));
    rig_close(&rig);
}

static bool holds(const struct os_net_networks *networks, const char *interface, uint32_t address,
                  uint32_t bits)
{
    for (uint32_t i = 0; i < networks->count; i++) {
        const struct os_net_network *one = &networks->list[i];
        if (strcmp(one->interface, interface) == 0 && one->address == address && one->bits == bits)
            return true;
    }
    return false;
}

Test(net, ipv4_networks_are_those_of_addresses_and_of_routes)
{
    static struct os_net_networks networks;
    struct rig rig;
    if (!os_process_is_root() || unshare(CLONE_NEWNET) != 0)
        cr_skip_test("needs root for a network namespace");
    rig_open(&rig);
    os_net_ipv4_networks(&networks);
    cr_expect_eq(networks.count, 0);
    ip(&rig, "link add w0 type veth peer name w1");
    ip(&rig, "link set w1 up");
    ip(&rig, "link set w0 up");
    ip(&rig, "address add 192.168.7.2/24 dev w0");
    ip(&rig, "address add 100.64.0.9/32 dev w1");
    ip(&rig, "route add 10.0.0.0/8 via 192.168.7.1");
    ip(&rig, "route add blackhole 172.16.0.0/12");
    os_net_ipv4_networks(&networks);
    cr_expect(holds(&networks, "w0", 0xc0a80700, 24));
    cr_expect(holds(&networks, "w1", 0x64400009, 32));
    cr_expect(holds(&networks, "w0", 0x0a000000, 8));
    cr_expect_eq(networks.count, 4, "the first one is an address and a route");
    rig_close(&rig);
}

/* What NetworkManager does with "networking off", and what its users may do by hand. */
Test(net, an_address_or_a_route_that_is_gone_is_missed)
{
    static const struct {
        const char *undo, *redo;
        bool ipv4;
    } cases[] = {
        /* The last three take the addresses of IPv6 away for good. */
        {"-6 address del fd12::1:2/128 dev w0", "-6 address add fd12::1:2/128 dev w0 nodad", false},
        {"-6 route del fd12::/48 dev w0", "-6 route add fd12::/48 dev w0", false},
        {"address flush dev w0", "address add 198.19.0.1/30 dev w0", true},
        {"route del 198.19.0.0/30 dev w0", "route add 198.19.0.0/30 dev w0", true},
        {"link set w0 down", "link set w0 up", true},
    };
    struct rig rig;
    struct ppn_endpoint four, six, other;
    if (!os_process_is_root() || unshare(CLONE_NEWNET) != 0)
        cr_skip_test("needs root for a network namespace");
    rig_open(&rig);
    cr_assert_eq(os_endpoint_parse("198.19.0.1:1", 0, &four), PPN_OK);
    cr_assert_eq(os_endpoint_parse("[fd12::1:2]:1", 0, &six), PPN_OK);
    ip(&rig, "link add w0 type veth peer name w1");
    ip(&rig, "link set w1 up");
    ip(&rig, "link set w0 up");
    ip(&rig, "address add 198.19.0.1/30 dev w0");
    ip(&rig, "address add fd12::1:2/128 dev w0 nodad");
    ip(&rig, "route add fd12::/48 dev w0");
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const uint8_t *address = cases[i].ipv4 ? four.address : six.address;
        uint8_t bits = cases[i].ipv4 ? 30 : 48;
        cr_expect(os_net_holds("w0", address, address, bits), "before %s", cases[i].undo);
        ip(&rig, cases[i].undo);
        cr_expect_not(os_net_holds("w0", address, address, bits), "after %s", cases[i].undo);
        ip(&rig, cases[i].redo);
    }
    cr_expect_not(os_net_holds("w1", four.address, four.address, 30));
    cr_assert_eq(os_endpoint_parse("198.19.8.9:1", 0, &other), PPN_OK);
    cr_expect_not(os_net_holds("w0", four.address, other.address, 24));
    ip(&rig, "route add 198.19.8.0/24 dev w0");
    cr_expect(os_net_holds("w0", four.address, other.address, 24));
    rig_close(&rig);
}

static void on_asked(void *context, bool taken)
{
    *(int *)context = taken ? 1 : 0;
}

/* Whether somebody answers at the address, asked through w1. */
static bool is_answered(struct rig *rig, const uint8_t *address)
{
    struct os_arp *probe;
    struct ppn_failure failure;
    int taken = -1;
    cr_assert_eq(os_arp_probe(rig->loop, "w1", address, on_asked, &taken, &probe, &failure), PPN_OK,
                 "%s", failure.text);
    while (taken < 0)
        os_loop_turn(rig->loop);
    os_arp_close(probe);
    return taken == 1;
}

/* The kernel behind w1 is the other machine. */
Test(net, an_address_that_another_machine_has_is_left_to_it)
{
    static const uint8_t address[16] = {[10] = 0xff, 0xff, 192, 168, 7, 200};
    struct rig rig;
    struct os_arp *held;
    struct ppn_failure failure;
    if (!os_process_is_root() || unshare(CLONE_NEWNET) != 0)
        cr_skip_test("needs root for a network namespace");
    rig_open(&rig);
    ip(&rig, "link add w0 type veth peer name w1");
    ip(&rig, "link set w1 up");
    ip(&rig, "link set w0 up");
    /* Else the kernel answers for it at w0, too. */
    cr_assert_eq(os_file_write_control("/proc/sys/net/ipv4/conf/all/arp_ignore", "1", &failure),
                 PPN_OK, "%s", failure.text);
    ip(&rig, "address add 192.168.7.200/24 dev w1");
    cr_assert_eq(os_arp_hold(rig.loop, "w0", address, &held, &failure), PPN_OK, "%s", failure.text);
    for (int i = 0; i < 3; i++)
        cr_expect_not(is_answered(&rig, address), "the other machine has it");
    cr_expect(os_arp_is_taken(held));
    ip(&rig, "address del 192.168.7.200/24 dev w1");
    while (!is_answered(&rig, address))
        ;
    cr_expect_not(os_arp_is_taken(held));
    struct os_arp *probe;
    int taken = -1;
    cr_assert_eq(os_arp_probe(rig.loop, "w0", address, on_asked, &taken, &probe, &failure), PPN_OK);
    while (taken < 0)
        os_loop_turn(rig.loop);
    os_arp_close(probe);
    cr_expect_eq(taken, 1, "this machine holds it");
    ip(&rig, "address add 192.168.7.200/24 dev w1");
    ip(&rig, "neighbour add 192.168.7.9 dev w1 nud probe lladdr 02:00:00:00:00:09"); /* it speaks */
    while (is_answered(&rig, address))
        ;
    os_arp_close(held);
    rig_close(&rig);
}
