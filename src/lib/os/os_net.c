// SPDX-License-Identifier: ISC
#include "lib/os/os_net.h"

#include <arpa/inet.h>
#include <dirent.h>
#include <ifaddrs.h>
#include <linux/if_addr.h>
#include <net/if.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/name.h"
#include "lib/os/os_address.h"
#include "lib/os/os_file.h"

enum { ADDRESSES_TEXT_MAX = 256 * 1024 };

bool os_net_interface_name_valid(const char *interface)
{
    size_t length = strlen(interface);
    if (length == 0 || length > OS_INTERFACE_NAME_MAX || interface[0] == '-' ||
        strcmp(interface, ".") == 0 || strcmp(interface, "..") == 0)
        return false;
    return strspn(interface, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
                             "_.-") == length;
}

bool os_net_interface_exists(const char *interface)
{
    return if_nametoindex(interface) != 0;
}

static uint8_t prefix_bits(const struct sockaddr *mask)
{
    const uint8_t *bytes;
    size_t size;
    unsigned bits = 0;
    if (!mask)
        return 0;
    if (mask->sa_family == AF_INET) {
        bytes = (const uint8_t *)&((const struct sockaddr_in *)(const void *)mask)->sin_addr;
        size = 4;
    } else {
        bytes = (const uint8_t *)&((const struct sockaddr_in6 *)(const void *)mask)->sin6_addr;
        size = 16;
    }
    for (size_t i = 0; i < size; i++)
        bits += (unsigned)__builtin_popcount(bytes[i]);
    return (uint8_t)bits;
}

/* Temporary (privacy) addresses of IPv6 are marked only here and in netlink. */
static void mark_temporary(struct os_net_addresses *addresses)
{
    uint8_t *bytes;
    size_t size;
    if (os_file_read("/proc/net/if_inet6", ADDRESSES_TEXT_MAX, &bytes, &size, NULL) != PPN_OK)
        return;
    char *rest = NULL;
    for (char *line = strtok_r((char *)bytes, "\n", &rest); line;
         line = strtok_r(NULL, "\n", &rest)) {
        uint8_t address[16];
        unsigned flags;
        if (strlen(line) < 33 || sscanf(line + 32, "%*x %*x %*x %x", &flags) != 1)
            continue;
        line[32] = 0;
        if (!(flags & IFA_F_TEMPORARY) || ppn_unhex(line, address, sizeof address) != PPN_OK)
            continue;
        for (uint32_t i = 0; i < addresses->count; i++)
            if (memcmp(addresses->list[i].address, address, sizeof address) == 0)
                addresses->list[i].temporary = true;
    }
    free(bytes);
}

static bool is_link_local(const uint8_t address[static 16], bool ipv4)
{
    if (ipv4)
        return address[12] == 169 && address[13] == 254; /* RFC 3927 */
    return address[0] == 0xfe && (address[1] & 0xc0) == 0x80;
}

enum ppn_error os_net_addresses(struct os_net_addresses *addresses, struct ppn_failure *failure)
{
    struct ifaddrs *list;
    *addresses = (struct os_net_addresses){0};
    if (getifaddrs(&list) != 0)
        return ppn_fail(failure, PPN_ERROR_IO, "cannot list this machine's addresses");
    for (const struct ifaddrs *i = list; i; i = i->ifa_next) {
        struct sockaddr_storage storage = {0};
        struct ppn_endpoint endpoint;
        if (!i->ifa_addr ||
            (i->ifa_addr->sa_family != AF_INET && i->ifa_addr->sa_family != AF_INET6))
            continue;
        bool ipv4 = i->ifa_addr->sa_family == AF_INET;
        memcpy(&storage, i->ifa_addr,
               ipv4 ? sizeof(struct sockaddr_in) : sizeof(struct sockaddr_in6));
        if (!os_endpoint_from_sockaddr(&storage, &endpoint))
            continue;
        if (addresses->count == OS_NET_ADDRESSES_MAX) {
            addresses->truncated = true;
            break;
        }
        struct os_net_address *address = &addresses->list[addresses->count];
        if (!ppn_text_copy(address->interface, sizeof address->interface, i->ifa_name))
            continue;
        memcpy(address->address, endpoint.address, sizeof address->address);
        address->prefix_bits = prefix_bits(i->ifa_netmask);
        address->up = (i->ifa_flags & IFF_UP) != 0;
        address->loopback = (i->ifa_flags & IFF_LOOPBACK) != 0;
        address->link_local = is_link_local(endpoint.address, ipv4);
        addresses->count++;
    }
    freeifaddrs(list);
    mark_temporary(addresses);
    return PPN_OK;
}

static bool has(const char *interface, const char *what, char *path, size_t capacity)
{
    int size = snprintf(path, capacity, "/sys/class/net/%s/%s", interface, what);
    return size > 0 && (size_t)size < capacity && os_file_exists(path);
}

/* Stops at the first port that has a hardware device, or is a bond. This skips the ports of VMs. */
static bool take_member(void *context, const char *name)
{
    char path[128];
    return !ppn_text_copy(context, OS_INTERFACE_NAME_MAX + 1, name) ||
           !(has(name, "device", path, sizeof path) || has(name, "bonding", path, sizeof path));
}

enum ppn_link os_net_link(const char *interface)
{
    char path[128], member[OS_INTERFACE_NAME_MAX + 1] = "", type[16];
    char slaves[4096]; /* the names of all ports of a bond */
    if (!os_net_interface_name_valid(interface))
        return PPN_LINK_UNKNOWN;
    if (has(interface, "brif", path, sizeof path) &&
        os_directory_each(path, take_member, member, NULL) == PPN_OK && member[0])
        interface = member;
    if (has(interface, "bonding/slaves", path, sizeof path) &&
        os_file_read_text(path, slaves, sizeof slaves) == PPN_OK && slaves[0]) {
        slaves[strcspn(slaves, " ")] = 0;
        interface = slaves;
    }
    if (has(interface, "wireless", path, sizeof path) ||
        has(interface, "phy80211", path, sizeof path))
        return PPN_LINK_WIFI;
    /* Only an interface with a hardware device counts as cable. Tunnels and taps have none. */
    if (has(interface, "device", path, sizeof path) && has(interface, "type", path, sizeof path) &&
        os_file_read_text(path, type, sizeof type) == PPN_OK && strcmp(type, "1") == 0)
        return PPN_LINK_CABLE;
    return PPN_LINK_UNKNOWN;
}
