// SPDX-License-Identifier: ISC
#include "fuzz.h"
#include "services/failover/core/lease_codec.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct ppn_slice input = ppn_slice(data, size);
    FUZZ_ROUND_TRIP(struct lease_message, wire_lease_decode, wire_lease_encode, WIRE_LEASE_MAX,
                    input);
    FUZZ_ROUND_TRIP(struct lease_row, wire_lease_row_decode, wire_lease_row_encode, WIRE_LEASE_MAX,
                    input);
    return 0;
}
