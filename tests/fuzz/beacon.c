// SPDX-License-Identifier: ISC
#include "services/address/core/beacon.h"

#include <string.h>

#include "fuzz.h"

/* No input matches a key that it was not made with. Any well-formed one matches once it has the code,
 * but only for that source. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct wire_path_key key = {{1, 2, 3}};
    struct beacon_claim claim = {.key = &key, .source.port = 51820};
    PPN_ASSERT(!beacon_has(ppn_slice(data, size), &claim));
    if (!beacon_is_well_formed(ppn_slice(data, size)))
        return 0;

    uint8_t bytes[BEACON_SIZE];
    PPN_ASSERT(size == sizeof(bytes));
    memcpy(bytes, data, size);
    beacon_put(bytes, data[size - 1] % BEACON_SLOTS, &claim);
    PPN_ASSERT(beacon_has(ppn_slice(bytes, size), &claim));

    claim.source.address[data[size - 2] % 16] = 1;
    PPN_ASSERT(!beacon_has(ppn_slice(bytes, size), &claim));
    return 0;
}
