// SPDX-License-Identifier: ISC

/* The router that the keys see, and the link, with a VPN client. Each test has its own namespace. */

#include <criterion/criterion.h>
#include <sched.h>
#include <stdlib.h>

#include "address/lan_link.h"
#include "encryption/keys/router.h"
#include "os/os_process.h"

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
