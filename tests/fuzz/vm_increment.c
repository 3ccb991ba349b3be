// SPDX-License-Identifier: ISC
#include "fuzz.h"
#include "vm/increment/vm_increment_bitmaps.h"

/* The list of bitmaps that a compromised QEMU can produce. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct ppn_request_id point;
    struct vm_bitmap_key key = {1, "copy", &point, VM_INCREMENT_BLOCK_MIN};
    json_t *node = json_loadb((const char *)data, size, JSON_ALLOW_NUL, NULL);
    const char *stale = vm_bitmap_stale(node, &key);
    PPN_ASSERT(!stale || vm_bitmap_named(node, stale));
    (void)vm_bitmap_bytes(vm_bitmap_find(node, &key));
    json_decref(node);
    return 0;
}
