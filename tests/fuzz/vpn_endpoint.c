// SPDX-License-Identifier: ISC
#include <stdio.h>
#include <string.h>

#include "fuzz.h"
#include "lib/base/assert.h"
#include "services/devices/vpn/settings.h"

/* An endpoint that is taken is one word, and is read again as the same. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char text[2 * OS_HOST_MAX] = "";
    struct vpn_config config, again;
    memcpy(text, data, size < sizeof(text) ? size : sizeof(text) - 1);
    if (!vpn_endpoint_parse(text, &config))
        return 0;
    PPN_ASSERT(config.port != 0 && strpbrk(text, " \t\r\n#=") == NULL);
    (void)snprintf(text, sizeof(text), "%s:%u", config.host, config.port);
    PPN_ASSERT(vpn_endpoint_parse(text, &again));
    PPN_ASSERT(again.port == config.port && strcmp(again.host, config.host) == 0);
    return 0;
}
