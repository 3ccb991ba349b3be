// SPDX-License-Identifier: ISC
#include "fuzz.h"
#include "vm/replica/core/replica_codec.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct ppn_slice input = ppn_slice(data, size);
    FUZZ_ROUND_TRIP(struct wire_replica, wire_replica_decode, wire_replica_encode, WIRE_REPLICA_MAX,
                    input);
    FUZZ_ROUND_TRIP(struct wire_replica_row, wire_replica_row_decode, wire_replica_row_encode,
                    WIRE_REPLICA_MAX, input);
    FUZZ_ROUND_TRIP(struct replica_timeline, wire_replica_timeline_decode,
                    wire_replica_timeline_encode, WIRE_REPLICA_MAX, input);
    return 0;
}
