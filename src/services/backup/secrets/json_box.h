// SPDX-License-Identifier: ISC
#pragma once

/* Encrypted JSON: a random nonce, followed by a crypto_secretbox of the compact text. No I/O. */

#include <jansson.h>
#include <stdint.h>

enum { JSON_BOX_KEY_SIZE = 32 };

/* Returns the string that `encode` makes of the box, or NULL if memory runs out. */
json_t *json_box_encrypt(const json_t *clear, const uint8_t key[static JSON_BOX_KEY_SIZE],
                         json_t *(*encode)(const void *bytes, size_t size));
/* Returns NULL if the box is damaged or has another key. It overwrites the box. */
json_t *json_box_decrypt(uint8_t *box, size_t size, const uint8_t key[static JSON_BOX_KEY_SIZE]);
