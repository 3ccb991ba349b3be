// SPDX-License-Identifier: ISC
/* The input is a qcow2 file. A sector's owner must not depend on which others are asked for. */

#include "vm/sectors/sector_owner.h"

#include <string.h>

#include "fuzz.h"
#include "lib/base/assert.h"
#include "lib/base/number.h"
#include "lib/base/slice.h"

enum { COUNT = 16 };

static bool read_input(void *context, uint64_t offset, uint8_t *bytes, size_t size)
{
    const struct ppn_slice *input = context;
    PPN_ASSERT(offset < input->size && offset % SECTOR_BYTES == 0 && size == SECTOR_BYTES);

    memcpy(bytes, input->data + offset, ppn_min(size, input->size - offset));
    return true;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct ppn_slice input = ppn_slice(data, size);
    struct image_reader file = {read_input, &input, size};
    struct sector all[COUNT];

    for (uint64_t i = 0; i < COUNT; i++)
        all[i] = (struct sector){.file_offset = i * SECTOR_BYTES};
    if (!sector_find_owners(&file, "", all, COUNT))
        return 0;

    for (uint64_t i = 0; i < COUNT; i++) {
        struct sector one = {.file_offset = all[i].file_offset};
        PPN_ASSERT(sector_find_owners(&file, "", &one, 1));
        PPN_ASSERT(one.owner == all[i].owner && one.guest_offset == all[i].guest_offset);
        PPN_ASSERT(one.tag[SECTOR_TAG - 1] == 0);
    }
    return 0;
}
