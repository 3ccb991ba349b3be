// SPDX-License-Identifier: ISC
#pragma once

/* What must hold for any bytes that claim to come from release 0.1.0. Both functions return whether
 * the bytes were accepted. */

#include <stdlib.h>
#include <string.h>

#include "daemon/migrate.h"
#include "lib/base/assert.h"
#include "vm/guest/vm_fat.h"
#include "vm/guest/vm_legacy.h"
#include "vm/host/state/vm_file.h"

/* An accepted record can be written and read again, and never leads to the loss of a disk. */
static inline bool check_legacy_record(struct ppn_slice bytes)
{
    static struct vm_record record;
    if (node_migrate_record(bytes, &record) != PPN_OK)
        return false;
    char *text = vm_file_text(&record);
    PPN_ASSERT(text != NULL);
    PPN_ASSERT(vm_file_parse(ppn_slice(text, strlen(text)), &record, NULL) == PPN_OK);
    PPN_ASSERT(record.disk == VM_DISK_KEPT && !record.removing &&
               vm_is_legacy(record.login_secret));
    free(text);
    return true;
}

/* An accepted seed gives one with the new address. `start` is filled up with zeros. */
static inline bool check_legacy_seed(struct ppn_slice start)
{
    static const struct vm_address address = {.ipv6 = {0xfd, [15] = 2}};
    static uint8_t old[VM_FAT_BYTES], image[VM_FAT_BYTES];
    memset(old, 0, sizeof(old));
    memcpy(old, start.data, start.size < sizeof(old) ? start.size : sizeof(old));
    if (vm_legacy_seed(ppn_slice(old, sizeof(old)), &address, image) != PPN_OK)
        return false;
    PPN_ASSERT(memmem(image, sizeof(image), "fd00::2/128", strlen("fd00::2/128")) != NULL);
    return true;
}
