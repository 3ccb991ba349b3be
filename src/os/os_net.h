// SPDX-License-Identifier: ISC
#pragma once

/* The machine's own network: addresses, default route, changes, and the few changes that a mesh
 * needs. */

#include <stdbool.h>
#include <stdint.h>

#include "base/error.h"
#include "base/facts.h"
#include "os/os_loop.h"

enum { OS_INTERFACE_NAME_MAX = 15, OS_NET_ADDRESSES_MAX = 64 };

struct os_net_address {
    char interface[OS_INTERFACE_NAME_MAX + 1];
    uint8_t address[16]; /* IPv4 mapped */
    uint8_t prefix_bits; /* of the family: 0..32 or 0..128 */
    bool up, loopback, link_local, temporary;
};

struct os_net_addresses {
    uint32_t count;
    bool truncated;
    struct os_net_address list[OS_NET_ADDRESSES_MAX];
};

enum ppn_error os_net_addresses(struct os_net_addresses *addresses,
                                struct ppn_failure *failure) PPN_CHECK;

/* An IPv4 network that this machine has an address in, or a route to. */
struct os_net_network {
    char interface[OS_INTERFACE_NAME_MAX + 1];
    uint32_t address, bits; /* the first address as a number, and the prefix */
};
enum { OS_NET_NETWORKS_MAX = 512 };
struct os_net_networks {
    uint32_t count;
    struct os_net_network list[OS_NET_NETWORKS_MAX];
};

/* The addresses of all interfaces but loopback, and the routes of the main table; of more than fit
 * the first. What cannot be read is left out. */
void os_net_ipv4_networks(struct os_net_networks *networks);

/* The interface of the main table's default route (IPv4 first, then IPv6), "" when there is none. */
void os_net_lan_interface(char name[static OS_INTERFACE_NAME_MAX + 1]);
/* Where packets to the internet leave: the same, unless a VPN takes all of IPv4. */
void os_net_default_interface(char name[static OS_INTERFACE_NAME_MAX + 1]);

/* How this machine sends to what is far. */
struct os_net_route {
    char interface[OS_INTERFACE_NAME_MAX + 1]; /* "": no default route of the family */
    uint8_t gateway[16];      /* IPv4 mapped; zeros: none, the far is on the link */
    uint8_t source[16];       /* the address that the kernel prefers for it */
    uint32_t carrier_changes; /* of the interface, since it is there */
};
struct os_net_routes {
    struct os_net_route ipv4, ipv6;
};
/* Both default routes, those of the lowest metric. What is not known is zero, and there is no
 * padding: two of them may be compared byte by byte. */
void os_net_default_routes(struct os_net_routes *routes);

/* Wi-Fi, cable or unknown, by /sys/class/net. Bridges and bonds count as their first member, without
 * those of VMs. */
enum ppn_link os_net_link(const char *interface);
bool os_net_interface_exists(const char *interface);
/* 1..15 of [a-zA-Z0-9_.-], not "." or "..", not starting with '-'. */
bool os_net_interface_name_valid(const char *interface);

/* Whether an interface that exists has this address, and a route of its own to the network of
 * prefix_bits (of the family) around another one of that family: other software takes them away. True
 * when the kernel's tables cannot be read. */
bool os_net_holds(const char *interface, const uint8_t address[static 16],
                  const uint8_t network[static 16], uint8_t prefix_bits);

/* Puts the address of one machine, a route to it, or its hardware address on an interface. It is
 * there when the call returns, and replaces what was there for this address. No duplicate detection. */
enum ppn_error os_net_put_address(const char *interface, const uint8_t address[static 16]);
enum ppn_error os_net_put_route(const char *interface, const uint8_t address[static 16]);
enum ppn_error os_net_put_neighbour(const char *interface, const uint8_t address[static 16],
                                    const uint8_t mac[static 6]);

/* A rule of policy routing: packets to this network take the routes of the main table, but not its
 * default route. So the rule does nothing once the routes to the network are gone. */
struct os_net_rule {
    const uint8_t *network; /* 16 bytes */
    uint8_t prefix_bits;    /* of the family */
    uint8_t protocol;       /* says whose rule it is */
    uint32_t priority;      /* the lowest comes first */
};
/* Puts it, or takes it away. Doing what is already so succeeds. */
enum ppn_error os_net_set_rule(const struct os_net_rule *rule, bool wanted);

/* An interface with a hardware address of its own on the cable of another one (macvlan), down. It goes
 * when that one goes. */
enum ppn_error os_net_put_card(const char *name, const char *below, const uint8_t mac[static 6]);
/* Sends everything that comes in on one interface out on another; this machine takes none of it. */
enum ppn_error os_net_redirect(const char *from, const char *to);
/* Up, and for all multicast groups. */
enum ppn_error os_net_up(const char *name);
enum ppn_error os_net_remove(const char *name);

/* Tells that links, addresses, routes, their rules or forwarding changed, at most once per 250 ms. */
struct os_net_watch;
enum ppn_error os_net_watch_open(struct os_loop *loop, os_fn *on_change, void *context,
                                 struct os_net_watch **watch,
                                 struct ppn_failure *failure) PPN_CHECK;
void os_net_watch_close(struct os_net_watch *watch);
