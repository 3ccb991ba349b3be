// SPDX-License-Identifier: ISC
/* The console of a self-test's guest. Each message that is found must be what the last bytes encode. */

#include <string.h>

#include "fuzz.h"
#include "lib/base/assert.h"
#include "services/selftest/core/guest_protocol.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const size_t digits = SELFTEST_MESSAGE_SIZE - 1;
    struct selftest_decoder decoder = {0};
    struct selftest_message message;

    for (size_t i = 0; i < size; i++) {
        if (!selftest_decode(&decoder, data[i], &message))
            continue;
        struct selftest_request again = selftest_request_echo(message.number);
        PPN_ASSERT(i >= digits && message.letter == data[i]);
        PPN_ASSERT(memcmp(again.bytes, data + i - digits, digits) == 0);
    }
    return 0;
}
