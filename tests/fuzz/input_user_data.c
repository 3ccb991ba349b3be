// SPDX-License-Identifier: ISC
#include "fuzz.h"
#include "lib/input/user_data.h"

/* The repaired user-data must pass the check too. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct input_user_data once, twice;
    struct ppn_failure failure = {0};
    if (input_user_data(ppn_slice(data, size), &once, &failure) != PPN_OK)
        PPN_ASSERT(failure.text[0] != '\0');
    else
        PPN_ASSERT(input_user_data(ppn_slice(once.bytes, once.size), &twice, NULL) == PPN_OK);
    return 0;
}
