// SPDX-License-Identifier: ISC
/* The name of a time zone comes from another member, and ends up in a path and in a guest's script. */

#include <string.h>

#include "fuzz.h"
#include "lib/base/assert.h"
#include "lib/os/os_zone.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct os_zone_period asked = {0}, found = {0};
    if (size > 0)
        memcpy(asked.name, data, size < OS_ZONE_SIZE ? size : OS_ZONE_SIZE - 1);
    if (os_zone_use(&asked, 1) && os_zone_name() != NULL)
        PPN_ASSERT(asked.name[0] != '/' && strpbrk(asked.name, " \t\n;&|$`'\"\\.*?<>()") == NULL);
    if (os_zone_find(asked.name, found.name) == PPN_OK)
        PPN_ASSERT(os_zone_use(&found, 1));
    return 0;
}
