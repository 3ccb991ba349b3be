// SPDX-License-Identifier: ISC
#include <stdlib.h>

#include "cli/admin/cli_encryption.h"
#include "cli/common/cli_print.h"

json_t *cli_encryption_state(struct cli *cli)
{
    struct api_client_call call = {.method = API_GET, .target = "/v1/encryption"};
    struct api_client_failure failure;
    char *text = NULL;
    if (api_client_do(cli_api(cli), &call, &text, &failure) != PPN_OK)
        return NULL;
    json_t *state = json_loads(text, 0, NULL);
    free(text);
    return state;
}

const json_t *cli_encryption_self(const json_t *state)
{
    const json_t *nodes = json_object_get(state, "nodes");
    for (size_t i = 0; i < json_array_size(nodes); i++)
        if (cli_flag(json_array_get(nodes, i), "self"))
            return json_array_get(nodes, i);
    return NULL;
}
