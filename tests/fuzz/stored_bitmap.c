// SPDX-License-Identifier: ISC
/* The input is a qcow2 file. The first bits of its bitmap must not depend on how many are asked for. */

#include "vm/sectors/stored_bitmap.h"

#include <string.h>

#include "fuzz.h"
#include "lib/base/assert.h"
#include "lib/base/slice.h"

static bool read_input(void *context, uint64_t offset, uint8_t *bytes, size_t size)
{
    const struct ppn_slice *input = context;
    PPN_ASSERT(offset < input->size && size > 0 && size <= input->size - offset);

    memcpy(bytes, input->data + offset, size);
    return true;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct ppn_slice input = ppn_slice(data, size);
    struct image_reader file = {read_input, &input, size};
    uint8_t all[16], first[3];

    if (stored_bitmap_read(&file, "a", all, sizeof(all) * 8)) {
        PPN_ASSERT(stored_bitmap_read(&file, "a", first, sizeof(first) * 8));
        PPN_ASSERT(memcmp(all, first, sizeof(first)) == 0);
    }
    return 0;
}
