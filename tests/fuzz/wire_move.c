// SPDX-License-Identifier: ISC
#include "fuzz.h"
#include "services/move/core/move_codec.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct ppn_slice input = ppn_slice(data, size);
    FUZZ_ROUND_TRIP(struct wire_move, wire_move_decode, wire_move_encode, WIRE_MOVE_MAX, input);
    FUZZ_ROUND_TRIP(struct wire_move_row, wire_move_row_decode, wire_move_row_encode, WIRE_MOVE_MAX,
                    input);
    return 0;
}
