// SPDX-License-Identifier: ISC
#include "os/os_public.h"

#include <ifaddrs.h>
#include <netinet/in.h>
#include <string.h>
#include <strings.h>

#include "base/endpoint.h"
#include "os/os_address.h"

bool os_address_is_public(const uint8_t address[static 16])
{
    uint8_t first = address[12], second = address[13];
    if (!ppn_address_is_ipv4(address))
        return (address[0] & 0xe0) == 0x20;
    return first != 0 && first != 10 && first != 127 && first < 224 &&
           !(first == 100 && (second & 0xc0) == 64) && !(first == 169 && second == 254) &&
           !(first == 172 && (second & 0xf0) == 16) && !(first == 192 && second == 168);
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
