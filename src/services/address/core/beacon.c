// SPDX-License-Identifier: ISC
#include "services/address/core/beacon.h"

#include <sodium.h>
#include <string.h>

#include "lib/base/assert.h"

/* The first byte passes the filter of the path socket. Releases without beacons read the second
 * byte as an unknown version, and drop the packet. */
static const uint8_t header[BEACON_HEADER_SIZE] = {WIRE_PATH_MAGIC, 0x80, 1, 0};

static size_t offset_of(uint32_t slot)
{
    return BEACON_HEADER_SIZE + BEACON_NONCE_SIZE + (size_t)slot * BEACON_CODE_SIZE;
}

/* The label distinguishes these codes from those of path packets, which use the same key. */
static void compute_code(const uint8_t *beacon, const struct beacon_claim *claim,
                         uint8_t code[static BEACON_CODE_SIZE])
{
    static const char label[] = "ppn-beacon-1";
    const uint8_t port[] = {(uint8_t)(claim->source.port >> 8), (uint8_t)claim->source.port};
    crypto_generichash_state state;

    (void)crypto_generichash_init(&state, claim->key->bytes, WIRE_PATH_KEY_SIZE, BEACON_CODE_SIZE);
    (void)crypto_generichash_update(&state, (const uint8_t *)label, sizeof(label) - 1);
    (void)crypto_generichash_update(&state, beacon + BEACON_HEADER_SIZE, BEACON_NONCE_SIZE);
    (void)crypto_generichash_update(&state, claim->sender.bytes, sizeof(claim->sender.bytes));
    (void)crypto_generichash_update(&state, claim->source.address, sizeof(claim->source.address));
    (void)crypto_generichash_update(&state, port, sizeof(port));
    (void)crypto_generichash_final(&state, code, BEACON_CODE_SIZE);
    sodium_memzero(&state, sizeof(state));
}

void beacon_init(uint8_t beacon[static BEACON_SIZE])
{
    memcpy(beacon, header, sizeof(header));
}

void beacon_put(uint8_t beacon[static BEACON_SIZE], uint32_t slot, const struct beacon_claim *claim)
{
    PPN_ASSERT(slot < BEACON_SLOTS);
    compute_code(beacon, claim, beacon + offset_of(slot));
}

bool beacon_is_well_formed(struct ppn_slice datagram)
{
    return datagram.size == BEACON_SIZE && memcmp(datagram.data, header, sizeof(header)) == 0;
}

bool beacon_has(struct ppn_slice datagram, const struct beacon_claim *claim)
{
    uint8_t code[BEACON_CODE_SIZE];
    if (!beacon_is_well_formed(datagram))
        return false;

    bool found = false;
    compute_code(datagram.data, claim, code);
    for (uint32_t slot = 0; slot < BEACON_SLOTS; slot++)
        found |= crypto_verify_16(code, datagram.data + offset_of(slot)) == 0;
    return found;
}
