// SPDX-License-Identifier: ISC
#include "services/backup/secrets/json_box.h"

#include <sodium.h>
#include <stdlib.h>

enum { NONCE = crypto_secretbox_NONCEBYTES, OVERHEAD = NONCE + crypto_secretbox_MACBYTES };

static_assert(JSON_BOX_KEY_SIZE == crypto_secretbox_KEYBYTES);

json_t *json_box_encrypt(const json_t *clear, const uint8_t key[static JSON_BOX_KEY_SIZE],
                         json_t *(*encode)(const void *bytes, size_t size))
{
    size_t size = json_dumpb(clear, NULL, 0, JSON_COMPACT);
    uint8_t *box = malloc(OVERHEAD + size);
    if (box == NULL)
        return NULL;

    randombytes_buf(box, NONCE);
    (void)json_dumpb(clear, (char *)box + OVERHEAD, size, JSON_COMPACT);
    (void)crypto_secretbox_easy(box + NONCE, box + OVERHEAD, size, box, key);

    json_t *text = encode(box, OVERHEAD + size);
    free(box);
    return text;
}

json_t *json_box_decrypt(uint8_t *box, size_t size, const uint8_t key[static JSON_BOX_KEY_SIZE])
{
    if (size <= OVERHEAD ||
        crypto_secretbox_open_easy(box + OVERHEAD, box + NONCE, size - NONCE, box, key) != 0)
        return NULL;

    json_t *clear = json_loadb((const char *)box + OVERHEAD, size - OVERHEAD, 0, NULL);
    sodium_memzero(box, size);
    return clear;
}
