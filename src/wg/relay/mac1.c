// SPDX-License-Identifier: ISC
#include "wg/relay/mac1.h"

#include <string.h>

enum {
    BLOCK_SIZE = 64,
    LABEL_SIZE = 8,
    MAC_SIZE = 16,
    MAC1_OFFSET = WG_INITIATION_SIZE - 2 * MAC_SIZE
};

/* BLAKE2s (RFC 7693). libsodium has only BLAKE2b, and neither ppn-node nor ppn-relay loads OpenSSL. */

static const uint32_t initial[8] = {0x6a09e667, 0xbb67ae85, 0x3c6ef372, 0xa54ff53a,
                                    0x510e527f, 0x9b05688c, 0x1f83d9ab, 0x5be0cd19};

/* For each round, the order of the message's words, as hexadecimal digits. */
static const uint64_t schedule[] = {0x0123456789abcdef, 0xea489fd61c02b753, 0xb8c052fdae367194,
                                    0x7931dcbe265a40f8, 0x905724afe1bc683d, 0x2c6a0b834d75fe19,
                                    0xc51fed4a0763928b, 0xdb7ec13950f4862a, 0x6fe9b308c2d714a5,
                                    0xa2847615fb9e3cd0};

static uint32_t rotate(uint32_t word, unsigned bits)
{
    return word >> bits | word << (32 - bits);
}

/* A round mixes the four columns and then the four diagonals, with two of the words for each. */
static void mix_round(uint32_t v[static 16], const uint32_t words[static 16], uint64_t order)
{
    for (unsigned step = 0; step < 16; step++, order <<= 4) {
        unsigned a = step / 2 % 4, slant = step / 8;
        unsigned b = 4 + (a + slant) % 4, c = 8 + (a + 2 * slant) % 4, d = 12 + (a + 3 * slant) % 4;

        v[a] += v[b] + words[order >> 60];
        v[d] = rotate(v[d] ^ v[a], step % 2 == 0 ? 16 : 8);
        v[c] += v[d];
        v[b] = rotate(v[b] ^ v[c], step % 2 == 0 ? 12 : 7);
    }
}

/* The input is not empty. If there is a key, it is the first block. */
static void blake2s(const uint8_t *input, uint32_t size, uint32_t key_size, uint8_t *hash,
                    uint32_t hash_size)
{
    uint32_t state[8];
    memcpy(state, initial, sizeof(state));
    state[0] ^= 0x01010000 | key_size << 8 | hash_size;

    for (uint32_t done = 0; done < size;) {
        uint32_t words[16] = {0}, v[16];
        for (uint32_t i = 0; i < BLOCK_SIZE && done < size; i++)
            words[i / 4] |= (uint32_t)input[done++] << (i % 4 * 8);

        memcpy(v, state, sizeof(state));
        memcpy(v + 8, initial, sizeof(initial));
        v[12] ^= done;
        v[14] ^= done == size ? UINT32_MAX : 0;

        for (size_t round = 0; round < sizeof(schedule) / sizeof(*schedule); round++)
            mix_round(v, words, schedule[round]);
        for (size_t i = 0; i < 8; i++)
            state[i] ^= v[i] ^ v[i + 8];
    }

    for (uint32_t i = 0; i < hash_size; i++)
        hash[i] = (uint8_t)(state[i / 4] >> (i % 4 * 8));
}

void wg_mac1_key(const uint8_t public_key[static 32], uint8_t key[static WG_MAC1_KEY_SIZE])
{
    uint8_t input[LABEL_SIZE + 32] = "mac1----";
    memcpy(input + LABEL_SIZE, public_key, sizeof(input) - LABEL_SIZE);
    blake2s(input, sizeof(input), 0, key, WG_MAC1_KEY_SIZE);
}

void wg_mac1_write(const uint8_t key[static WG_MAC1_KEY_SIZE],
                   uint8_t initiation[static WG_INITIATION_SIZE])
{
    uint8_t input[BLOCK_SIZE + MAC1_OFFSET] = {0};
    memcpy(input, key, WG_MAC1_KEY_SIZE);
    memcpy(input + BLOCK_SIZE, initiation, MAC1_OFFSET);
    blake2s(input, sizeof(input), WG_MAC1_KEY_SIZE, initiation + MAC1_OFFSET, MAC_SIZE);
}

bool wg_mac1_is_valid(const uint8_t key[static WG_MAC1_KEY_SIZE],
                      const uint8_t initiation[static WG_INITIATION_SIZE])
{
    uint8_t expected[WG_INITIATION_SIZE];
    memcpy(expected, initiation, sizeof(expected));
    wg_mac1_write(key, expected);

    int difference = 0; /* in constant time */
    for (size_t i = MAC1_OFFSET; i < MAC1_OFFSET + MAC_SIZE; i++)
        difference |= expected[i] ^ initiation[i];
    return difference == 0;
}
