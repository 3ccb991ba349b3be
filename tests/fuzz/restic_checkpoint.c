// SPDX-License-Identifier: ISC
/* The checkpoint in an unfinished restore. A record that is cut short gets a correct hash. */

#include "../support/checkpoint.h"
#include "fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    uint8_t record[CHECKPOINT_BYTES] = {0};
    PPN_ASSERT(sodium_init() >= 0);

    if (size > 0)
        memcpy(record, data, size < sizeof(record) ? size : sizeof(record));
    (void)checkpoint_try(record, size < sizeof(record));
    return 0;
}
