// SPDX-License-Identifier: ISC
#include <string.h>

#include "fuzz.h"
#include "lib/base/assert.h"
#include "services/https/core/request.h"

/* However the bytes are cut into packets, the answer is the same or comes later. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct https_body body, early_body;
    enum https_request complete = https_request_read(ppn_slice(data, size), &body);
    if (size > HTTPS_REQUEST_MAX) {
        PPN_ASSERT(complete == HTTPS_REQUEST_BAD);
        return 0;
    }
    for (size_t cut = 0; cut < size; cut++) {
        enum https_request early = https_request_read(ppn_slice(data, cut), &early_body);
        PPN_ASSERT(early == HTTPS_REQUEST_INCOMPLETE || early == complete);
        PPN_ASSERT(early != HTTPS_REQUEST_CERTIFICATE ||
                   memcmp(body.key, early_body.key, sizeof(body.key)) == 0);
        PPN_ASSERT(early != HTTPS_REQUEST_COUNTERS ||
                   body.counter_count == early_body.counter_count);
    }
    return 0;
}
