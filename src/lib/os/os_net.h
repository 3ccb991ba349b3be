// SPDX-License-Identifier: ISC
#pragma once

/* Reads the machine's addresses and default routes, and watches them for changes. It also makes the
 * few changes that PPN needs, through netlink. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/error.h"
#include "lib/model/facts.h"
#include "lib/os/os_loop.h"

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
    uint32_t needed;        /* this machine's own address in it, or the route's gateway; 0: none */
};
enum { OS_NET_NETWORKS_MAX = 512 };
struct os_net_networks {
    uint32_t count;
    struct os_net_network list[OS_NET_NETWORKS_MAX];
};

/* Lists the networks of all interfaces except loopback, and the routes of the main table. Entries
 * that do not fit or cannot be read are left out. */
void os_net_ipv4_networks(struct os_net_networks *networks);

/* The interface of os_net_lan_route; or the connected cable or Wi-Fi, if a VPN hides the router; or
 * else that of any default route in the main table (IPv4 first, then IPv6); "": none. */
void os_net_lan_interface(char name[static OS_INTERFACE_NAME_MAX + 1]);
/* The interface for packets to the internet. It is the LAN interface, unless a VPN takes all IPv4
 * traffic. */
void os_net_default_interface(char name[static OS_INTERFACE_NAME_MAX + 1]);

/* A default route of this machine. */
struct os_net_route {
    char interface[OS_INTERFACE_NAME_MAX + 1]; /* "": no default route of the family */
    uint8_t gateway[16];                       /* IPv4 mapped; zeros: the route has no gateway */
    uint8_t source[16];                        /* the source address that the kernel prefers */
    uint32_t carrier_changes;                  /* since the interface was created */
};
struct os_net_routes {
    struct os_net_route ipv4, ipv6;
};
/* Reads the default route with the lowest metric for each family. Unknown fields are zero and there
 * is no padding, so two results may be compared byte by byte. */
void os_net_default_routes(struct os_net_routes *routes);
/* The best IPv4 default route through an Ethernet or Wi-Fi interface, without its source address. If
 * a VPN client has replaced it, this is the host route to the VPN's server (lib/os/os_net_tunnel.h). */
struct os_net_route os_net_lan_route(void);
/* How often the interface's cable or Wi-Fi was connected or disconnected; 0 if it does not exist. */
uint32_t os_net_carrier_changes(const char *interface);

/* This machine in the IPv4 network of that route. Addresses are numbers; 0: none. If a VPN hides
 * the router, only `mac` is set. */
struct os_net_lan {
    uint32_t address, mask, router;
    uint8_t mac[6];
};
struct os_net_lan os_net_lan(void);

/* Wi-Fi, cable or unknown, by /sys/class/net. A bridge or bond has the type of its first port that
 * does not belong to a VM. */
enum ppn_link os_net_link(const char *interface);
bool os_net_interface_exists(const char *interface);
/* 1..15 of [a-zA-Z0-9_.-], not "." or "..", not starting with '-'. */
bool os_net_interface_name_valid(const char *interface);

/* Whether an existing interface still has `address` and a route to network/prefix_bits. Other
 * software sometimes removes them. Both addresses have the same family, and prefix_bits counts in
 * that family. True also when the kernel's tables cannot be read. */
bool os_net_holds(const char *interface, const uint8_t address[static 16],
                  const uint8_t network[static 16], uint8_t prefix_bits);

/* These add a single address, a route to it, or a neighbour entry for it to an interface. The
 * change is complete when the call returns, and replaces an earlier entry for this address. There
 * is no duplicate address detection. */
enum ppn_error os_net_put_address(const char *interface, const uint8_t address[static 16]);
/* Connections of this machine that take the route come from `source`; NULL: the kernel chooses. */
enum ppn_error os_net_put_route(const char *interface, const uint8_t address[static 16],
                                const uint8_t *source);
enum ppn_error os_net_put_neighbour(const char *interface, const uint8_t address[static 16],
                                    const uint8_t mac[static 6]);

/* Removes the route of the main table to this single address through this interface. */
enum ppn_error os_net_remove_route(const char *interface, const uint8_t address[static 16]);
/* Removes the first default route of the main table that leads through this interface. */
enum ppn_error os_net_remove_default_route(const char *interface, bool ipv4);

/* A rule of policy routing: packets to this network take the routes of the main table, but not its
 * default route. So the rule does nothing once the routes to the network are gone. */
struct os_net_rule {
    const uint8_t *network; /* 16 bytes */
    uint8_t prefix_bits;    /* of the family */
    uint8_t protocol;       /* says whose rule it is */
    uint32_t priority;      /* the lowest comes first */
};
/* Adds or removes the rule. Succeeds also if there is nothing to change. */
enum ppn_error os_net_set_rule(const struct os_net_rule *rule, bool wanted);

/* Creates a macvlan interface with its own hardware address on the interface `below`. It is down at
 * first. The kernel removes it together with `below`. */
enum ppn_error os_net_put_card(const char *name, const char *below, const uint8_t mac[static 6]);
/* Sends all packets that arrive on `from` out through `to`. This machine does not process them.
 * Unless `length` is 0, a classic BPF program of at most 40 instructions sees them first, and returns
 * TC_ACT_SHOT to drop one, or TC_ACT_UNSPEC. */
struct sock_filter;
enum ppn_error os_net_redirect(const char *from, const char *to, const struct sock_filter *program,
                               uint16_t length);
/* Makes this machine ignore all packets that arrive on the interface, as if they were for another
 * host. The macvlans on it still get theirs. */
enum ppn_error os_net_ignore_input(const char *name);
/* Brings the interface up and lets it receive all multicast groups. */
enum ppn_error os_net_up(const char *name);
enum ppn_error os_net_down(const char *name);
enum ppn_error os_net_remove(const char *name);

/* Reports changes of links, addresses, routes, rules or forwarding, at most once per 250 ms. */
struct os_net_watch;
enum ppn_error os_net_watch_open(struct os_loop *loop, os_fn *on_change, void *context,
                                 struct os_net_watch **watch,
                                 struct ppn_failure *failure) PPN_CHECK;
void os_net_watch_close(struct os_net_watch *watch);
