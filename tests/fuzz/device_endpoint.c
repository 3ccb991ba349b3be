// SPDX-License-Identifier: ISC
#include <ctype.h>
#include <string.h>

#include "cli/admin/cli_device.h"
#include "fuzz.h"
#include "lib/base/assert.h"

/* An endpoint that is taken is one word in the settings of wg-quick. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char host[2 * CLI_ENDPOINT_MAX] = "", endpoint[CLI_ENDPOINT_MAX];
    memcpy(host, data, size < sizeof(host) ? size : sizeof(host) - 1);
    cli_device_endpoint(host, endpoint);
    if (!cli_device_endpoint_valid(endpoint))
        return 0;
    for (const char *c = endpoint; *c != '\0'; c++)
        PPN_ASSERT(isalnum((unsigned char)*c) || strchr(".-_:[]", *c) != NULL);
    return 0;
}
