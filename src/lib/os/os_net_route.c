// SPDX-License-Identifier: ISC
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <net/if_arp.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/model/endpoint.h"
#include "lib/base/id.h"
#include "lib/base/name.h"
#include "lib/os/os_address.h"
#include "lib/os/os_file.h"
#include "lib/os/os_net.h"
#include "lib/os/os_net_message.h"
#include "lib/os/os_net_tunnel.h"
#include "lib/os/os_public.h"

enum {
    ROUTES_TEXT_MAX = 256 * 1024,
    ROUTE_ANSWER_MAX = 1024,
    LINK_ANSWER_MAX = 16384,
    DEFAULT_BITS_MAX = 1 /* some VPNs use two /1 routes instead of a default route */
};

static const uint8_t far4[16] = {[10] = 0xff, 0xff, 192, 0, 2, 1}; /* RFC 5737 */

/* Calls fn for each line of a table in /proc/net. False: the table cannot be read. */
static bool each_line(const char *path, void (*fn)(void *context, const char *line), void *context)
{
    uint8_t *bytes;
    size_t size;
    char *rest = NULL;
    if (os_file_read(path, ROUTES_TEXT_MAX, &bytes, &size, NULL) != PPN_OK)
        return false;
    for (char *line = strtok_r((char *)bytes, "\n", &rest); line;
         line = strtok_r(NULL, "\n", &rest))
        fn(context, line);
    free(bytes);
    return true;
}

_Static_assert(sizeof(struct os_net_route) == OS_INTERFACE_NAME_MAX + 1 + 2 * 16 + 4,
               "no padding: compared byte by byte");

/* Sends a netlink query and returns the size of the answer, or 0. It never waits, because the
 * kernel answers before send returns. */
static size_t ask(const void *query, size_t size, uint8_t *answer, size_t capacity)
{
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
    if (fd < 0)
        return 0;
    ssize_t got = send(fd, query, size, 0);
    if (got > 0)
        got = recv(fd, answer, capacity, MSG_DONTWAIT);
    close(fd);
    return got > 0 ? (size_t)got : 0;
}

/* Returns the attributes of a netlink answer of this type, or an empty slice. */
static struct ppn_slice attributes_in(const uint8_t *bytes, size_t size, uint16_t type, size_t body)
{
    struct nlmsghdr header;
    size_t at = NLMSG_HDRLEN + NLMSG_ALIGN(body);
    if (size < at)
        return (struct ppn_slice){};

    memcpy(&header, bytes, sizeof header);
    if (header.nlmsg_type != type || header.nlmsg_len > size || header.nlmsg_len < at)
        return (struct ppn_slice){};
    return ppn_slice(bytes + at, header.nlmsg_len - at);
}

/* Reads a 32-bit attribute. 0: it is missing. */
static uint32_t number_in(struct ppn_slice attributes, uint16_t wanted)
{
    struct ppn_slice found = os_net_attribute(attributes, wanted);
    uint32_t value = 0;
    if (found.size == sizeof value)
        memcpy(&value, found.data, sizeof value);
    return value;
}

/* Returns the interface's attributes, which point into `answer`. */
static struct ppn_slice ask_link(const char *interface, uint8_t answer[static LINK_ANSWER_MAX])
{
    struct os_net_message query = os_net_message(RTM_GETLINK, sizeof query.body.link);
    query.header.nlmsg_flags = NLM_F_REQUEST;
    query.body.link = (struct ifinfomsg){.ifi_index = (int)if_nametoindex(interface)};

    size_t size = ask(&query, query.header.nlmsg_len, answer, LINK_ANSWER_MAX);
    return attributes_in(answer, size, RTM_NEWLINK, sizeof query.body.link);
}

/* The kind "tun" includes TAP devices, which otherwise look like Ethernet. PPP is not listed,
 * because it is also the uplink of a machine that is its office's router. */
static bool is_tunnel(const char *interface)
{
    static const char *const kinds[] = {"tun", "wireguard", "ovpn", "ovpn-dco", "xfrm", "vti"};
    uint8_t answer[LINK_ANSWER_MAX];
    struct ppn_slice info = os_net_attribute(ask_link(interface, answer), IFLA_LINKINFO);
    struct ppn_slice kind = os_net_attribute(info, IFLA_INFO_KIND);

    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        if (ppn_slice_equal(kind, ppn_slice(kinds[i], strlen(kinds[i]) + 1)))
            return true;
    }
    return false;
}

struct best_route {
    unsigned metric;
    bool lan_only; /* only routes through an Ethernet or Wi-Fi interface count */
    enum { DEFAULT_ROUTES, PUBLIC_HOST_ROUTES, GATEWAY_ROUTES } wanted;
    struct os_net_route route;
};

/* Returns false, and sets no address, unless it is an Ethernet or Wi-Fi interface. */
static bool read_mac(const char *interface, uint8_t mac[static 6])
{
    struct ifreq request = {};
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    bool found = fd >= 0 && ppn_text_copy(request.ifr_name, sizeof request.ifr_name, interface) &&
                 ioctl(fd, SIOCGIFHWADDR, &request) == 0 &&
                 request.ifr_hwaddr.sa_family == ARPHRD_ETHER;

    os_close(&fd);
    if (found)
        memcpy(mac, request.ifr_hwaddr.sa_data, 6);
    return found;
}

static bool can_be_lan(const char *interface)
{
    return read_mac(interface, (uint8_t[6]){}) && !is_tunnel(interface);
}

/* Among routes with the same metric the first one wins. The kernel's order is stable while the
 * routes do not change. */
static bool consider(struct best_route *best, unsigned metric, const char *interface)
{
    if ((best->route.interface[0] && metric >= best->metric) || strcmp(interface, "lo") == 0)
        return false;
    if (best->lan_only && !can_be_lan(interface))
        return false;
    best->route = (struct os_net_route){0};
    if (!ppn_text_copy(best->route.interface, sizeof best->route.interface, interface))
        return false;
    best->metric = metric;
    return true;
}

/* The numbers are in network byte order. A route to a private host does not name the router, because
 * it often uses a second gateway. */
static bool is_wanted(const struct best_route *best, unsigned destination, unsigned gateway,
                      unsigned mask)
{
    uint8_t host[16];
    if (best->wanted == DEFAULT_ROUTES)
        return destination == 0 && mask == 0;
    if (best->wanted == GATEWAY_ROUTES)
        return gateway != 0;

    ppn_address_from_ipv4(ntohl(destination), host);
    return mask == UINT32_MAX && gateway != 0 && os_address_is_public(host);
}

static void route4_line(void *context, const char *line)
{
    struct best_route *best = context;
    char interface[32];
    unsigned destination, gateway, mask, metric;
    if (sscanf(line, "%31s %x %x %*x %*u %*u %u %x", interface, &destination, &gateway, &metric,
               &mask) != 5 ||
        !is_wanted(best, destination, gateway, mask) || !consider(best, metric, interface))
        return;
    if (gateway == 0)
        return;
    memset(best->route.gateway + 10, 0xff, 2);
    memcpy(best->route.gateway + 12, &gateway, 4); /* already in network byte order */
}

static void route6_line(void *context, const char *line)
{
    struct best_route *best = context;
    char destination[33], gateway[33], interface[32];
    uint8_t bytes[16];
    unsigned bits, metric;
    if (sscanf(line, "%32s %x %*s %*x %32s %x %*x %*x %*x %31s", destination, &bits, gateway,
               &metric, interface) != 5 ||
        bits != 0 || strspn(destination, "0") != 32 ||
        ppn_unhex(gateway, bytes, sizeof bytes) != PPN_OK || !consider(best, metric, interface))
        return;
    memcpy(best->route.gateway, bytes, sizeof bytes);
}

/* Finds the source address for packets to the internet. Connecting a datagram socket only looks up
 * the route and sends nothing. */
static void find_source(struct os_net_route *route, bool ipv4)
{
    struct ppn_endpoint endpoint = {.port = 9};
    struct sockaddr_storage to, own = {0};
    socklen_t size = sizeof own;
    static const uint8_t far6[16] = {0x20, 0x01, 0x0d, 0xb8, [15] = 1}; /* RFC 3849 */
    memcpy(endpoint.address, ipv4 ? far4 : far6, sizeof endpoint.address);
    int fd = socket(ipv4 ? AF_INET : AF_INET6, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return;
    socklen_t to_size = os_endpoint_to_sockaddr(&endpoint, ipv4 ? AF_INET : AF_INET6, &to);
    if (connect(fd, (const struct sockaddr *)&to, to_size) == 0 &&
        getsockname(fd, (struct sockaddr *)&own, &size) == 0 &&
        os_endpoint_from_sockaddr(&own, &endpoint))
        memcpy(route->source, endpoint.address, sizeof route->source);
    close(fd);
}

/* The machine may move to another cable or Wi-Fi network and keep its addresses. Only the kernel's
 * count of carrier changes shows this. It is read by netlink, because /sys may show another
 * namespace. */
uint32_t os_net_carrier_changes(const char *interface)
{
    uint8_t answer[LINK_ANSWER_MAX];
    return number_in(ask_link(interface, answer), IFLA_CARRIER_CHANGES);
}

bool os_net_has_carrier(const char *interface)
{
    uint8_t answer[LINK_ANSWER_MAX];
    struct ppn_slice carrier = os_net_attribute(ask_link(interface, answer), IFLA_CARRIER);
    return ppn_slice_equal(carrier, ppn_slice((const uint8_t[]){1}, 1));
}

void os_net_default_routes(struct os_net_routes *routes)
{
    struct best_route ipv4 = {0}, ipv6 = {0};
    (void)each_line("/proc/net/route", route4_line, &ipv4);
    (void)each_line("/proc/net/ipv6_route", route6_line, &ipv6);
    *routes = (struct os_net_routes){.ipv4 = ipv4.route, .ipv6 = ipv6.route};
    if (routes->ipv4.interface[0]) {
        find_source(&routes->ipv4, true);
        routes->ipv4.carrier_changes = os_net_carrier_changes(routes->ipv4.interface);
    }
    if (routes->ipv6.interface[0]) {
        find_source(&routes->ipv6, false);
        routes->ipv6.carrier_changes = os_net_carrier_changes(routes->ipv6.interface);
    }
}

static struct os_net_route best_route4(struct best_route best)
{
    (void)each_line("/proc/net/route", route4_line, &best);
    return best.route;
}

/* See lib/os/os_net_tunnel.h for the host route. */
static struct os_net_route find_lan_route()
{
    struct os_net_route route = best_route4((struct best_route){.lan_only = true});

    if (route.interface[0] == 0 && best_route4((struct best_route){}).interface[0])
        route = best_route4((struct best_route){.lan_only = true, .wanted = PUBLIC_HOST_ROUTES});
    return route;
}

static struct os_net_route with_carrier_changes(struct os_net_route route)
{
    if (route.interface[0])
        route.carrier_changes = os_net_carrier_changes(route.interface);
    return route;
}

struct os_net_route os_net_lan_route(void)
{
    return with_carrier_changes(find_lan_route());
}

struct os_net_route os_net_lan_route6()
{
    struct best_route best = {.lan_only = true};

    (void)each_line("/proc/net/ipv6_route", route6_line, &best);
    return with_carrier_changes(best.route);
}

bool os_net_router_is_hidden()
{
    struct os_net_route any = best_route4((struct best_route){});
    return any.interface[0] && is_tunnel(any.interface) && find_lan_route().interface[0] == 0;
}

/* Returns 0 for an address that cannot be the LAN's. Each criterion outweighs all later ones. */
static unsigned rank_of(const struct os_net_address *own, const char *routed)
{
    enum ppn_link link = os_net_link(own->interface);
    if (!own->up || own->link_local || link == PPN_LINK_UNKNOWN ||
        !os_net_has_carrier(own->interface))
        return 0;
    return (ppn_address_is_ipv4(own->address) ? 8U : 0U) +
           (strcmp(own->interface, routed) == 0 ? 4U : 0U) + (link == PPN_LINK_CABLE ? 2U : 1U);
}

bool os_net_guess_lan_address(struct os_net_address *found)
{
    struct os_net_addresses addresses;
    unsigned best = 0;
    if (os_net_addresses(&addresses, NULL) != PPN_OK)
        return false;

    struct os_net_route route =
        best_route4((struct best_route){.lan_only = true, .wanted = GATEWAY_ROUTES});
    if (route.interface[0] == 0)
        route = os_net_lan_route6();

    for (uint32_t i = 0; i < addresses.count; i++) {
        unsigned rank = rank_of(&addresses.list[i], route.interface);
        if (rank > best) {
            best = rank;
            *found = addresses.list[i];
        }
    }
    return best > 0;
}

static bool guess_hidden_lan(struct os_net_address *found)
{
    return os_net_router_is_hidden() && os_net_guess_lan_address(found);
}

void os_net_lan_interface(char name[static OS_INTERFACE_NAME_MAX + 1])
{
    struct best_route best = {.route = find_lan_route()};
    struct os_net_address own;
    if (best.route.interface[0] == 0 && guess_hidden_lan(&own))
        memcpy(best.route.interface, own.interface, sizeof own.interface);
    if (best.route.interface[0] == 0)
        (void)each_line("/proc/net/route", route4_line, &best);
    if (best.route.interface[0] == 0)
        (void)each_line("/proc/net/ipv6_route", route6_line, &best);
    memcpy(name, best.route.interface, sizeof best.route.interface);
}

struct os_net_lan os_net_lan(void)
{
    struct best_route best = {.route = find_lan_route()};
    struct os_net_addresses addresses;
    struct os_net_lan lan = {.router = ppn_read_u32(best.route.gateway + 12)};
    struct os_net_address guess;
    if (best.route.interface[0] == 0 && guess_hidden_lan(&guess))
        (void)read_mac(guess.interface, lan.mac);
    if (best.route.interface[0] == 0 || os_net_addresses(&addresses, NULL) != PPN_OK)
        return lan;
    /* The first address in the router's network wins, or else the last one. */
    for (uint32_t i = 0; i < addresses.count; i++) {
        const struct os_net_address *own = &addresses.list[i];
        if (!ppn_address_is_ipv4(own->address) || strcmp(own->interface, best.route.interface) != 0)
            continue;
        lan.address = ppn_read_u32(own->address + 12);
        lan.mask = (uint32_t)(UINT64_MAX << (32 - own->prefix_bits));
        if (((lan.address ^ lan.router) & lan.mask) == 0)
            break;
    }
    (void)read_mac(best.route.interface, lan.mac);
    return lan;
}

/* /proc shows only the main table, so this asks the kernel for its route to an address. It sets the
 * route's interface and prefix length, or returns false if there is no route. */
static bool ask_route(const uint8_t address[static 16], char name[static OS_INTERFACE_NAME_MAX + 1],
                      uint8_t *bits)
{
    uint8_t answer[ROUTE_ANSWER_MAX] = {};
    struct rtmsg route;
    bool ipv4 = ppn_address_is_ipv4(address);
    struct os_net_message query = os_net_message(RTM_GETROUTE, sizeof route);
    query.header.nlmsg_flags = NLM_F_REQUEST;
    query.body.route = (struct rtmsg){.rtm_family = ipv4 ? AF_INET : AF_INET6,
                                      .rtm_dst_len = ipv4 ? 32 : 128,
                                      .rtm_flags = RTM_F_FIB_MATCH};
    os_net_message_add(&query, RTA_DST, ipv4 ? address + 12 : address, ipv4 ? 4 : 16);

    size_t size = ask(&query, query.header.nlmsg_len, answer, sizeof answer);
    uint32_t index = number_in(attributes_in(answer, size, RTM_NEWROUTE, sizeof route), RTA_OIF);
    memcpy(&route, answer + NLMSG_HDRLEN, sizeof route);
    *bits = route.rtm_dst_len;
    return index != 0 && if_indextoname(index, name) != NULL;
}

void os_net_default_interface(char name[static OS_INTERFACE_NAME_MAX + 1])
{
    uint8_t bits;
    if (!ask_route(far4, name, &bits) || bits > DEFAULT_BITS_MAX || strcmp(name, "lo") == 0)
        os_net_lan_interface(name);
}

bool os_net_reaches_without_tunnel(const uint8_t address[static 16])
{
    char name[OS_INTERFACE_NAME_MAX + 1];
    uint8_t bits;
    return ask_route(address, name, &bits) && can_be_lan(name);
}

static void add_network(struct os_net_networks *networks, const char *interface, uint32_t address,
                        uint32_t bits, uint32_t needed)
{
    struct os_net_network *network = &networks->list[networks->count];
    if (networks->count == OS_NET_NETWORKS_MAX || bits > 32 ||
        !ppn_text_copy(network->interface, sizeof network->interface, interface))
        return;
    network->bits = bits;
    network->needed = needed;
    network->address = bits == 0 ? 0 : address & UINT32_MAX << (32 - bits);
    networks->count++;
}

/* An interface "*" means that packets to there are refused. */
static void network_line(void *context, const char *line)
{
    char interface[32];
    unsigned destination, gateway, mask;
    if (sscanf(line, "%31s %x %x %*x %*u %*u %*u %x", interface, &destination, &gateway, &mask) ==
            4 &&
        strcmp(interface, "*") != 0)
        add_network(context, interface, ntohl(destination), (uint32_t)__builtin_popcount(mask),
                    ntohl(gateway));
}

void os_net_ipv4_networks(struct os_net_networks *networks)
{
    struct os_net_addresses addresses;
    networks->count = 0;
    if (os_net_addresses(&addresses, NULL) != PPN_OK)
        addresses.count = 0;
    for (uint32_t i = 0; i < addresses.count; i++) {
        const struct os_net_address *address = &addresses.list[i];
        uint32_t four;
        memcpy(&four, address->address + 12, sizeof four);
        if (ppn_address_is_ipv4(address->address) && !address->loopback)
            add_network(networks, address->interface, ntohl(four), address->prefix_bits,
                        ntohl(four));
    }
    (void)each_line("/proc/net/route", network_line, networks);
}

/* A search for a network or an address of one interface in a kernel table. */
struct held {
    const char *interface;
    uint8_t network[16];
    uint8_t bits;
    bool found;
};

static void held_route4(void *context, const char *line)
{
    struct held *held = context;
    char interface[32];
    unsigned destination, mask, wanted;
    memcpy(&wanted, held->network + 12, sizeof wanted); /* the table has network byte order */
    if (sscanf(line, "%31s %x %*x %*x %*u %*u %*u %x", interface, &destination, &mask) == 3 &&
        strcmp(interface, held->interface) == 0 && destination == wanted &&
        __builtin_popcount(mask) == held->bits)
        held->found = true;
}

static void held_route6(void *context, const char *line)
{
    struct held *held = context;
    char destination[33], interface[32];
    uint8_t bytes[16];
    unsigned bits;
    if (sscanf(line, "%32s %x %*s %*x %*s %*x %*x %*x %*x %31s", destination, &bits, interface) ==
            3 &&
        strcmp(interface, held->interface) == 0 && bits == held->bits &&
        ppn_unhex(destination, bytes, sizeof bytes) == PPN_OK &&
        memcmp(bytes, held->network, sizeof bytes) == 0)
        held->found = true;
}

static void held_address6(void *context, const char *line)
{
    struct held *held = context;
    char address[33], interface[32];
    uint8_t bytes[16];
    if (sscanf(line, "%32s %*x %*x %*x %*x %31s", address, interface) == 2 &&
        strcmp(interface, held->interface) == 0 &&
        ppn_unhex(address, bytes, sizeof bytes) == PPN_OK &&
        memcmp(bytes, held->network, sizeof bytes) == 0)
        held->found = true;
}

static bool has_address4(const char *interface, const uint8_t address[static 4])
{
    struct ifreq request = {0};
    struct sockaddr_in in = {.sin_family = AF_INET};
    /* Asked without an address, the kernel gives the first one, which may be another program's. */
    memcpy(&in.sin_addr, address, 4);
    memcpy(&request.ifr_addr, &in, sizeof in);
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return true;
    bool has = ppn_text_copy(request.ifr_name, sizeof request.ifr_name, interface) &&
               ioctl(fd, SIOCGIFADDR, &request) == 0;
    memcpy(&in, &request.ifr_addr, sizeof in);
    close(fd);
    return has && memcmp(&in.sin_addr, address, 4) == 0;
}

static bool in_table(const char *path, void (*fn)(void *context, const char *line),
                     struct held *held)
{
    return !each_line(path, fn, held) || held->found;
}

bool os_net_holds(const char *interface, const uint8_t address[static 16],
                  const uint8_t network[static 16], uint8_t prefix_bits)
{
    struct held one = {.interface = interface}, route = {.interface = interface};
    bool ipv4 = ppn_address_is_ipv4(address);
    memcpy(one.network, address, 16);
    memcpy(route.network, network, 16);
    route.bits = prefix_bits;
    for (unsigned bit = prefix_bits + (ipv4 ? 96u : 0u); bit < 128; bit++)
        route.network[bit / 8] &= (uint8_t)~(0x80 >> bit % 8);
    if (ipv4)
        return has_address4(interface, address + 12) &&
               in_table("/proc/net/route", held_route4, &route);
    return in_table("/proc/net/if_inet6", held_address6, &one) &&
           in_table("/proc/net/ipv6_route", held_route6, &route);
}
