// SPDX-License-Identifier: ISC
#include <string.h>

#include "fuzz.h"
#include "lib/base/assert.h"
#include "lib/input/text.h"
#include "services/app/core/compose_ignore.h"

/* The input is a line with a path, and a .dockerignore. A directory walk must reach each path that
 * is included. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char path[APP_IGNORE_PATH_MAX + 1];
    struct ppn_slice patterns = ppn_slice(data, size);
    (void)input_copy(path, sizeof(path), input_line(&patterns));
    if (app_ignore_match(patterns, path) != APP_IGNORE_NONE)
        return 0;
    for (char *slash; (slash = strrchr(path, '/')) != NULL;) {
        *slash = '\0';
        PPN_ASSERT(app_ignore_match(patterns, path) != APP_IGNORE_ALL);
    }
    return 0;
}
