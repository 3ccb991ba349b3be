// SPDX-License-Identifier: ISC
#include "services/selftest/guest_image.h"

#include <sodium.h>
#include <stdio.h>

struct ppn_slice selftest_image(void)
{
#ifdef __x86_64__
    static const uint8_t bytes[] = {
#embed "guest.raw"
    };
    return ppn_slice(bytes, sizeof(bytes));
#else
    return ppn_slice("", 0);
#endif
}

struct ppn_hash selftest_image_hash(void)
{
    struct ppn_slice image = selftest_image();
    struct ppn_hash hash;

    (void)crypto_hash_sha256(hash.bytes, image.data, image.size);
    return hash;
}

void selftest_image_name(char name[static PPN_NAME_MAX + 1])
{
    struct ppn_hash hash = selftest_image_hash();
    char text[PPN_HEX_MAX];

    ppn_hex(hash.bytes, sizeof(hash.bytes), text);
    (void)snprintf(name, PPN_NAME_MAX + 1, "selftest-%.8s", text);
}
