// SPDX-License-Identifier: ISC
#include "cli/node/domain_lookup.h"

#include <arpa/nameser.h>
#include <netdb.h>
#include <netinet/in.h>
#include <resolv.h>
#include <string.h>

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

/* The CAA record that counts is the one of the closest name that has any (RFC 8659). */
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
