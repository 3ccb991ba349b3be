// SPDX-License-Identifier: ISC
#include "cli/node/doctor_dns.h"

#include <arpa/inet.h>
#include <arpa/nameser.h>
#include <netdb.h>
#include <netinet/in.h>
#include <resolv.h>
#include <string.h>
#include <unistd.h>

#include "lib/model/endpoint.h"
#include "lib/os/os_net.h"

bool cli_domain_leads_to(const char *domain, const json_t *addresses)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *found = NULL;
    bool right = getaddrinfo(domain, NULL, &hints, &found) == 0;
    for (const struct addrinfo *at = found; at != NULL; at = at->ai_next) {
        char text[INET6_ADDRSTRLEN] = "";
        const json_t *address;
        size_t index;
        bool known = false;
        (void)getnameinfo(at->ai_addr, at->ai_addrlen, text, sizeof(text), NULL, 0, NI_NUMERICHOST);
        json_array_foreach(addresses, index, address)
        {
            known |= strcmp(text, json_string_value(address)) == 0;
        }
        right &= known;
    }
    if (found != NULL)
        freeaddrinfo(found);
    return right;
}

/* The CAA records that apply are those of the closest ancestor name that has any, starting with the
 * name itself (RFC 8659). */
bool cli_domain_names_account(const char *domain)
{
    enum { TYPE_CAA = 257 };
    static const char word[] = "accounturi=";
    uint8_t answer[4096];
    while (domain != NULL) {
        int size = res_query(domain, ns_c_in, TYPE_CAA, answer, sizeof(answer));
        if (size > 0)
            return memmem(answer, (size_t)size, word, sizeof(word) - 1) != NULL;
        domain = strchr(domain, '.');
        domain += domain != NULL;
    }
    return false;
}

/* Finds this machine's own address in the range for VMs. Returns false if it has none. */
static bool own_address(const char *mesh_address, struct in_addr *own)
{
    struct os_net_addresses all;
    const char *mesh = "";
    uint8_t wanted[16];
    if (inet_pton(AF_INET6, mesh_address, wanted) != 1 || os_net_addresses(&all, NULL) != PPN_OK)
        return false;
    /* Only a tunnel has the mesh address as a /128. A plain mesh uses the LAN's interface. */
    for (uint32_t i = 0; i < all.count; i++) {
        if (all.list[i].prefix_bits == 128 &&
            memcmp(all.list[i].address, wanted, sizeof(wanted)) == 0)
            mesh = all.list[i].interface;
    }
    for (uint32_t i = 0; i < all.count; i++) {
        if (strcmp(all.list[i].interface, mesh) == 0 && ppn_address_is_ipv4(all.list[i].address)) {
            memcpy(own, all.list[i].address + 12, sizeof(*own));
            return true;
        }
    }
    return false;
}

/* Connecting a datagram socket only looks up the route, and sends nothing. */
static bool is_reached_from(const struct addrinfo *to, struct in_addr own)
{
    struct sockaddr_in source = {0};
    socklen_t size = sizeof(source);
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return false;
    bool routed = connect(fd, to->ai_addr, to->ai_addrlen) == 0 &&
                  getsockname(fd, (struct sockaddr *)&source, &size) == 0;
    (void)close(fd);
    return routed && source.sin_addr.s_addr == own.s_addr;
}

bool cli_range_catches_public_names(const char *mesh_address)
{
    const struct addrinfo hints = {.ai_family = AF_INET, .ai_socktype = SOCK_DGRAM};
    struct addrinfo *found = NULL;
    struct in_addr own;
    if (!own_address(mesh_address, &own) ||
        getaddrinfo(CLI_PUBLIC_NAME ".", "80", &hints, &found) != 0)
        return false;
    bool caught = is_reached_from(found, own);
    freeaddrinfo(found);
    return caught;
}
