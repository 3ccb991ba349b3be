// SPDX-License-Identifier: ISC
#include "../support/legacy.h"
#include "fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    (void)check_legacy_record(ppn_slice(data, size));
    (void)check_legacy_seed(ppn_slice(data, size));
    return 0;
}
