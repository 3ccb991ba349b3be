// SPDX-License-Identifier: ISC
#pragma once

/* DNS lookups for a published domain. These functions block. */

#include <jansson.h>
#include <stdbool.h>

/* Whether the domain resolves, and only to members of `addresses`, an array of strings. */
bool cli_domain_leads_to(const char *domain, const json_t *addresses);
/* Whether its CAA record allows only one account to get certificates. */
bool cli_domain_names_account(const char *domain);
