// SPDX-License-Identifier: ISC
/* The header of an image's sums: whatever decodes is in range, and encodes to the same bytes. */

#include <sodium.h>
#include <string.h>

#include "fuzz.h"
#include "lib/base/assert.h"
#include "lib/image/image_scan.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    enum { BODY = IMAGE_SCAN_HEADER - crypto_shorthash_BYTES };
    static const uint8_t key[crypto_shorthash_KEYBYTES]; /* for a hash of zeros */
    uint8_t header[IMAGE_SCAN_HEADER], again[IMAGE_SCAN_HEADER];
    struct image_scan scan = {0};
    if (size < BODY)
        return 0;

    memcpy(header, data, BODY);
    (void)crypto_shorthash(header + BODY, header, BODY, key);
    if (!image_scan_decode(&scan, header))
        return 0;

    image_scan_encode(&scan, again);
    PPN_ASSERT(scan.record.offset % IMAGE_BLOCK == 0);
    PPN_ASSERT(memcmp(header, again, sizeof(header)) == 0);
    return 0;
}
