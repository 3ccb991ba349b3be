// SPDX-License-Identifier: ISC
#pragma once

/* The DNS lookups of ppn doctor. These functions block. */

#include <jansson.h>

/* Whether the domain resolves, and only to members of `addresses`, an array of strings. */
bool cli_domain_leads_to(const char *domain, const json_t *addresses);
/* Whether the domain's CAA record allows only one account to get certificates. */
bool cli_domain_names_account(const char *domain);

/* Some proxies, also in routers, answer every DNS query with a made-up address from a range of
 * their own. If that is the pool's range for VMs, this machine sends its web traffic to the
 * mesh. */
#define CLI_PUBLIC_NAME "www.debian.org"

/* Whether CLI_PUBLIC_NAME resolves to an IPv4 address that this machine routes into the mesh. It
 * queries a name server only if an interface here has the mesh address and an IPv4 address. */
bool cli_range_catches_public_names(const char *mesh_address);
