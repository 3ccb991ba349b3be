// SPDX-License-Identifier: ISC
/* A line with the label of a partition, and then a guest's fstab. */

#include <stdlib.h>
#include <string.h>

#include "fuzz.h"
#include "guest_disk.h"
#include "lib/base/text.h"
#include "lib/input/text.h"

/* Whatever fstab says, there is one root, each device can be reached, and the paths are in order. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0)
        return 0;
    struct ppn_slice fstab = ppn_slice(data, size), line = input_line(&fstab);
    char *label = strndup((const char *)data, line.size);
    const struct files_guest *guest = guest_disk_find(fstab, label, "/dev/my-vg/lv");
    bool has_second = false, has_logical = false;
    PPN_ASSERT(strcmp(guest->volumes[0].path, "/") == 0);
    PPN_ASSERT(strcmp(guest->volumes[0].device, "/dev/sda1") == 0);
    for (const struct files_volume *one = guest->volumes + 1; one < guest->volumes + guest->count;
         one++) {
        PPN_ASSERT(one->path[0] == '/' && one->path[1] != '\0' &&
                   strcmp(one[-1].path, one->path) <= 0);
        PPN_ASSERT(ppn_text_after(one->options, "ro,") != NULL &&
                   strchr(one->options + 3, ',') == NULL);
        has_second |= !one->bind && strcmp(one->device, "/dev/sda2") == 0;
        has_logical |= !one->bind && strcmp(one->device, "/dev/my-vg/lv") == 0;
    }
    PPN_ASSERT(has_second && has_logical);
    free(label);
    return 0;
}
