// SPDX-License-Identifier: ISC
#include "lib/os/os_public.h"

#include <ifaddrs.h>
#include <netinet/in.h>
#include <string.h>
#include <strings.h>

#include "lib/base/slice.h"
#include "lib/model/endpoint.h"
#include "lib/os/os_address.h"

bool os_address_is_public(const uint8_t address[static 16])
{
    static const struct {
        uint32_t first, bits;
    } others[] = {
        {0x00000000, 8},  /* "this network" */
        {0x0a000000, 8},  /* 10.0.0.0, private */
        {0x64400000, 10}, /* 100.64.0.0, behind a carrier's NAT */
        {0x7f000000, 8},  /* loopback */
        {0xa9fe0000, 16}, /* 169.254.0.0, link-local */
        {0xac100000, 12}, /* 172.16.0.0, private */
        {0xc0000000, 24}, /* 192.0.0.0, which a phone's hotspot uses on an IPv6-only carrier */
        {0xc0a80000, 16}, /* 192.168.0.0, private */
        {0xc6120000, 15}, /* 198.18.0.0, for benchmarks; VMs and VPN clients use it too */
        {0xe0000000, 3},  /* multicast and reserved */
    };
    if (!ppn_address_is_ipv4(address))
        return (address[0] & 0xe0) == 0x20;

    for (size_t i = 0; i < sizeof(others) / sizeof(*others); i++) {
        if ((ppn_read_u32(address + 12) ^ others[i].first) >> (32 - others[i].bits) == 0)
            return false;
    }
    return true;
}

bool os_endpoint_of(const struct sockaddr *from, struct ppn_endpoint *endpoint)
{
    struct sockaddr_storage address = {};
    if (from == NULL || (from->sa_family != AF_INET && from->sa_family != AF_INET6))
        return false;
    memcpy(&address, from,
           from->sa_family == AF_INET ? sizeof(struct sockaddr_in) : sizeof(struct sockaddr_in6));
    return os_endpoint_from_sockaddr(&address, endpoint);
}

bool os_address_is_on_link(const uint8_t address[static 16])
{
    struct ifaddrs *list;
    struct ppn_endpoint own, mask;
    bool same = false;
    if (getifaddrs(&list) != 0)
        return false;
    for (const struct ifaddrs *at = list; at != NULL && !same; at = at->ifa_next) {
        same = os_endpoint_of(at->ifa_addr, &own) && os_endpoint_of(at->ifa_netmask, &mask) &&
               ppn_address_is_ipv4(own.address) == ppn_address_is_ipv4(address);
        for (size_t i = 0; same && i < sizeof(own.address); i++)
            same = ((own.address[i] ^ address[i]) & mask.address[i]) == 0;
    }
    freeifaddrs(list);
    return same;
}

bool os_host_is_private(const char *text)
{
    static const char *const local_domains[] = {".local", ".lan", ".internal", ".home.arpa"};
    struct ppn_endpoint endpoint;
    if (os_endpoint_parse(text, 1, &endpoint) == PPN_OK)
        return !os_address_is_public(endpoint.address);

    size_t size = strcspn(text, ":");
    for (size_t i = 0; i < sizeof(local_domains) / sizeof(*local_domains); i++) {
        size_t suffix = strlen(local_domains[i]);
        if (size > suffix && strncasecmp(text + size - suffix, local_domains[i], suffix) == 0)
            return true;
    }
    return memchr(text, '.', size) == NULL;
}
