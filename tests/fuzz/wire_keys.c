// SPDX-License-Identifier: ISC
#include "fuzz.h"
#include "pool/wire/keys.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct ppn_slice input = ppn_slice(data, size);
    FUZZ_ROUND_TRIP(struct keys_message, wire_keys_decode, wire_keys_encode, WIRE_KEYS_MAX, input);
    FUZZ_ROUND_TRIP(struct keys_stored, wire_keys_stored_decode, wire_keys_stored_encode,
                    WIRE_KEYS_MAX, input);
    return 0;
}
