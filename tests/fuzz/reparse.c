// SPDX-License-Identifier: ISC
/* A byte for the drive, a link's target as ntfs-3g shows it, a zero, and the data of its reparse point. */

#include <stdlib.h>
#include <string.h>

#include "fuzz.h"
#include "guest_disk.h"
#include "lib/base/text.h"

/* A target never grows, and only an absolute one changes. After a drive's letter it keeps its end. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const uint8_t *end = size > 0 ? memchr(data + 1, 0, size - 1) : NULL;
    if (end == NULL)
        return 0;
    const char *shown = (const char *)data + 1;
    char *target = strdup(shown);
    PPN_ASSERT(target != NULL);
    enum files_problem problem = guest_disk_check_link(
        ppn_slice(end + 1, size - (size_t)(end + 1 - data)), data[0] & 1, target);
    const char *rest = target + strnlen(target, 2);
    PPN_ASSERT((problem == FILES_INTACT) == (ppn_text_after(shown, "unsupported reparse") == NULL));
    PPN_ASSERT(strlen(target) <= strlen(shown) &&
               strcmp((const char *)end - strlen(rest), rest) == 0);
    PPN_ASSERT(ppn_text_after(shown, "/sysroot") != NULL || strcmp(shown, target) == 0);
    free(target);
    return 0;
}
