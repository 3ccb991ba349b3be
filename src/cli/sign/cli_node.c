// SPDX-License-Identifier: ISC
#include <strings.h>

#include "cli/common/cli_print.h"
#include "cli/sign/cli_admin.h"
#include "lib/input/name.h"
#include "lib/model/rights.h"

/* Helpers for the JSON object that describes a node in the API. */

bool cli_node_meant(const json_t *node, const char *who)
{
    return input_name_means(who, cli_text(node, "name")) ||
           input_name_means(who, cli_text(node, "fingerprint")) ||
           strcasecmp(cli_text(node, "id"), who) == 0;
}

const json_t *cli_node_find(const json_t *nodes, const char *who)
{
    for (size_t i = 0; i < json_array_size(nodes); i++)
        if (cli_node_meant(json_array_get(nodes, i), who))
            return json_array_get(nodes, i);
    return NULL;
}

uint32_t cli_take_rights(const json_t *body)
{
    uint32_t rights;
    return ppn_rights_parse(cli_text(body, "rights"), &rights) == PPN_OK ? rights : PPN_RIGHTS_OWN;
}
