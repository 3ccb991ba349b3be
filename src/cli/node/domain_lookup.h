// SPDX-License-Identifier: ISC
#pragma once

/* What the DNS says of a published domain. These block. */

#include <jansson.h>
#include <stdbool.h>

/* Whether it resolves, and only to addresses in this list of texts. */
bool cli_domain_leads_to(const char *domain, const json_t *addresses);
/* Whether its CAA record allows only one account to get certificates. */
bool cli_domain_names_account(const char *domain);
