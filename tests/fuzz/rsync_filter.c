// SPDX-License-Identifier: ISC

/* The input is a path, followed by one rule on each line. Whatever the rules are, a rule in front of
 * them that matches everything decides alone. */

#include "lib/host/rsync_filter.h"

#include <string.h>

#include "fuzz.h"

enum { INPUT_MAX = 256 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char text[INPUT_MAX] = "", *rest = text;
    struct host_rsync_filter filter = {0};
    if (size == 0 || size >= sizeof(text))
        return 0;

    memcpy(text, data, size);
    const char *path = strsep(&rest, "\n");
    host_rsync_add(&filter, "/never-matches");
    while (rest != NULL)
        host_rsync_add(&filter, strsep(&rest, "\n"));
    (void)host_rsync_excludes(&filter, path);

    filter.rules[0] = "+ **";
    PPN_ASSERT(!host_rsync_excludes(&filter, path));
    filter.rules[0] = "**";
    PPN_ASSERT(host_rsync_excludes(&filter, path) == (path[0] == '/'));
    return 0;
}
