// SPDX-License-Identifier: ISC
#pragma once

/* Whether an address can be reached from the internet, and whether it is in a local subnet. */

#include <stdint.h>

struct ppn_endpoint;
struct sockaddr;

bool os_address_is_public(const uint8_t address[static 16]);

/* Whether the address is in a local subnet. With IPv6, a home network has public addresses too. */
bool os_address_is_on_link(const uint8_t address[static 16]);

/* For the results of getaddrinfo and getifaddrs. False: `from` is NULL, or not an IP address. */
bool os_endpoint_of(const struct sockaddr *from, struct ppn_endpoint *endpoint);

/* Accepts HOST or HOST:PORT. Names are not resolved: a name is private only if it has no domain, or
 * a domain that is used on local networks. */
bool os_host_is_private(const char *text);
