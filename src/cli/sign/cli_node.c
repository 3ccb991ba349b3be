// SPDX-License-Identifier: ISC
#include <strings.h>

#include "base/rights.h"
#include "cli/common/cli_print.h"
#include "cli/sign/cli_admin.h"
#include "input/name.h"

/* Helpers for the JSON object that describes a node in the API. */

bool cli_node_meant(const json_t *node, const char *who)
{
    return input_name_means(who, cli_text(node, "name")) ||
           input_name_means(who, cli_text(node, "fingerprint")) ||
           strcasecmp(cli_text(node, "id"), who) == 0;
}

uint32_t cli_take_rights(const json_t *body)
{
    uint32_t rights;
    return ppn_rights_parse(cli_text(body, "rights"), &rights) == PPN_OK ? rights : PPN_RIGHTS_OWN;
}
