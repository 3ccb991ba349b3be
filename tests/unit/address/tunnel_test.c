// SPDX-License-Identifier: ISC

/* The router that the keys see, and the link, with a VPN client. Each test has its own namespace. */

#include <criterion/criterion.h>
#include <sched.h>
#include <stdlib.h>
#include <sys/mount.h>

#include "lib/os/os_net_tunnel.h"
#include "lib/os/os_process.h"
#include "node/keys/router.h"
#include "services/address/lan_link.h"

static const struct ppn_hash pool = {{1}};
static struct node_router router;
static struct ppn_hash hash;

static void run(const char *script)
{
    cr_assert_eq(system(script), 0, "%s", script); // NOLINT(cert-env33-c): fixed text
}

static bool has_moved()
{
    return node_router_poll(&router, &pool, &hash);
}

static bool sees(const uint8_t gateway[static 16])
{
    struct ppn_hash wanted = node_router_hash(&pool, gateway, (const uint8_t[]){2, 0, 0, 0, 0, 1});
    return ppn_hash_equal(&hash, &wanted);
}

static const uint8_t gateway4[16] = {[10] = 0xff, 0xff, 192, 168, 7, 1};
static const uint8_t gateway6[16] = {0xfe, 0x80, [15] = 1};

static void connect_ipv6()
{
    if (!os_process_is_root() || unshare(CLONE_NEWNET) != 0)
        cr_skip_test("needs root for a network namespace");
    run("ip link add w0 up type veth peer name w1 && ip link set w1 up &&"
        "ip address add fd00::2/64 dev w0 nodad && ip route add default via fe80::1 dev w0 &&"
        "ip neighbour add fe80::1 lladdr 02:00:00:00:00:01 dev w0 &&"
        "ip tuntap add vpn mode tap && ip link set vpn up && ip address add 10.8.0.2/24 dev vpn &&"
        "ip neighbour add 10.8.0.1 lladdr 02:00:00:00:00:08 dev vpn");
}

Test(key_router, a_vpn_changes_nothing)
{
    connect_ipv6();
    run("ip address add 192.168.7.2/24 dev w0 && ip route add default via 192.168.7.1 &&"
        "ip neighbour add 192.168.7.1 lladdr 02:00:00:00:00:01 dev w0");
    cr_assert(has_moved() && sees(gateway4));

    run("ip route add 203.0.113.9 via 192.168.7.1 && ip route replace default via 10.8.0.1");
    cr_expect(!has_moved() && sees(gateway4));

    run("ip route del 203.0.113.9");
    cr_expect(has_moved() && ppn_hash_equal(&hash, &(struct ppn_hash){}),
              "neither the VPN's gateway nor the IPv6 router replaces the hidden one");
}

Test(key_router, an_ipv6_only_network_keeps_its_router)
{
    connect_ipv6();
    cr_assert(has_moved() && sees(gateway6));

    run("ip route add default via 10.8.0.1");
    cr_expect(!has_moved() && sees(gateway6));
}

Test(lan_link, is_found_again_without_a_route_until_the_cable_is_pulled)
{
    connect_ipv6();
    uint64_t link = lan_link_read(1, "w0", 0);
    cr_assert_neq(link, 0);
    cr_expect_eq(lan_link_read(1, "", link), link);
    cr_expect_neq(lan_link_read(2, "", link), link, "another boot");

    run("ip link set w1 down && ip link set w1 up");
    cr_expect_neq(lan_link_read(1, "", link), link);
}

/* A docked laptop: w0 poses as Wi-Fi and c0 as a cable, in a /sys/class/net of the test's own. */
static void dock_behind_vpn()
{
    connect_ipv6();
    cr_assert(unshare(CLONE_NEWNS) == 0 && mount("none", "/", "", MS_REC | MS_PRIVATE, NULL) == 0 &&
              mount("none", "/sys/class/net", "tmpfs", 0, NULL) == 0);
    run("cd /sys/class/net && mkdir -p w0/wireless c0/device && echo 1 >c0/type &&"
        "ip -6 route del default && ip address add 192.168.7.2/24 dev w0 &&"
        "ip link add c0 up type veth peer name c1 && ip link set c1 up &&"
        "ip address add 192.168.8.2/24 dev c0 && ip route add default via 10.8.0.1");
}

static bool lan_is(const char *interface)
{
    char name[OS_INTERFACE_NAME_MAX + 1];
    os_net_lan_interface(name);
    return strcmp(name, interface) == 0;
}

Test(lan_link, is_the_connected_cable_behind_a_vpn)
{
    dock_behind_vpn();
    uint64_t cable = lan_link_read(1, "c0", 0), wifi = lan_link_read(1, "w0", 0);
    cr_expect_eq(lan_link_read(1, "", 0), cable);
    cr_expect(lan_is("c0"));
    run("ip link set c0 address 02:00:00:00:00:0c");
    cr_expect_eq(os_net_lan().mac[5], 0x0c);

    run("ip link set c1 down");
    cr_expect_eq(lan_link_read(1, "c0", cable), wifi);
    cr_expect(lan_is("w0"));

    run("ip link set w1 down");
    cr_expect_eq(lan_link_read(1, "", 0), 0, "an address without a carrier is not a link");
}

Test(lan_link, prefers_the_interface_that_has_a_gateway)
{
    dock_behind_vpn();
    run("ip route add 10.5.0.7 via 192.168.7.1");
    cr_expect(lan_is("w0"));

    run("ip route del 10.5.0.7 && ip route add default via fe80::1 dev w0");
    cr_expect(lan_is("w0"));
}

Test(adjacency, does_not_reach_through_a_tunnel)
{
    static const uint8_t lan6[16] = {0xfd, [15] = 3}, vpn6[16] = {0xfd, 8, [15] = 3};
    static const uint8_t vpn4[16] = {[10] = 0xff, 0xff, 10, 8, 0, 3};
    connect_ipv6();
    run("ip address add 192.168.7.2/24 dev w0 && ip address add fd08::2/64 dev vpn nodad");
    cr_expect(os_net_reaches_without_tunnel(gateway4) && os_net_reaches_without_tunnel(lan6));
    cr_expect_not(os_net_reaches_without_tunnel(vpn4) || os_net_reaches_without_tunnel(vpn6));

    run("ip route add 192.168.7.0/25 dev vpn");
    cr_expect_not(os_net_reaches_without_tunnel(gateway4), "the VPN leads to the same range");
}
