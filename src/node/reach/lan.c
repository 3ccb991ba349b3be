// SPDX-License-Identifier: ISC
#include "node/reach/lan.h"

#include <string.h>

#include "lib/model/endpoint.h"
#include "lib/base/hash.h"

enum { BITS_MIN = 8, BITS_MAX = 28 };

static uint32_t number(const uint8_t address[static 16])
{
    return ppn_read_u32(address + 12);
}

bool node_lan_has(const struct node_lan *lan, const uint8_t address[static 16])
{
    return ppn_address_is_ipv4(address) && lan->bits >= BITS_MIN && lan->bits <= BITS_MAX &&
           (number(address) ^ number(lan->address)) >> (32 - lan->bits) == 0;
}

/* The public address of the router. NULL: unknown, or there is no NAT. */
static const uint8_t *outside(const struct node_lan *lan, const struct ppn_profile *profile)
{
    for (uint32_t i = 0; i < profile->candidate_count; i++) {
        const uint8_t *address = profile->candidates[i].endpoint.address;
        if (profile->candidates[i].kind == PPN_ENDPOINT_OBSERVED && ppn_address_is_ipv4(address) &&
            !node_lan_has(lan, address))
            return address;
    }
    return NULL;
}

bool node_lan_is_placed(const struct node_lan *lan, const struct ppn_profile *machine)
{
    return outside(lan, machine) != NULL;
}

bool node_lan_in(const struct node_lan *lan, const struct ppn_profile *machine,
                 const struct ppn_profile *host)
{
    const uint8_t *one = outside(lan, machine), *other = outside(lan, host);
    bool inside = false;
    for (uint32_t i = 0; i < machine->candidate_count; i++)
        inside = inside || node_lan_has(lan, machine->candidates[i].endpoint.address);
    return inside && (one == NULL || other == NULL || memcmp(one, other, 16) == 0);
}

uint64_t node_lan_rank(const struct node_lan *lan, const struct ppn_node_id *machine)
{
    return ppn_hash64((struct ppn_hash_key){number(lan->address), lan->bits},
                      ppn_slice(machine->bytes, PPN_ID_SIZE));
}

bool node_lan_choice(struct node_lan *lan, const struct ppn_request_id *vm, uint32_t tries)
{
    if (lan->bits < BITS_MIN || lan->bits > BITS_MAX)
        return false;
    uint32_t size = 1U << (32 - lan->bits), first = size - size / 4, room = size / 4 - 1;
    uint64_t start = ppn_hash64((struct ppn_hash_key){0}, ppn_slice(vm->bytes, sizeof(vm->bytes)));
    uint32_t chosen =
        (number(lan->address) & ~(size - 1)) | (first + (uint32_t)((start + tries) % room));
    struct ppn_writer writer = ppn_writer(lan->address + 12, 4);
    ppn_write_u32(&writer, chosen);
    return true;
}
