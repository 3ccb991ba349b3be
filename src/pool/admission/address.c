// SPDX-License-Identifier: ISC
#include <string.h>

#include "pool/admission/state.h"

/* The addresses that are derived from a node id. */

static struct ppn_hash node_hash(const struct admission_crypto *crypto, struct ppn_slice domain,
                                 const struct ppn_hash *network, const struct ppn_node_id *node)
{
    uint8_t both[PPN_HASH_SIZE + PPN_ID_SIZE];
    memcpy(both, network->bytes, PPN_HASH_SIZE);
    memcpy(both + PPN_HASH_SIZE, node->bytes, PPN_ID_SIZE);
    return crypto->hash(crypto->ctx, domain, ppn_slice(both, sizeof both));
}

void admission_address(const struct admission *log, const struct ppn_node_id *node,
                       uint8_t address[static 16])
{
    struct ppn_hash hash =
        node_hash(log->crypto, ppn_slice("ppn-address-1", 13), &log->network, node);
    memset(address, 0, 16);
    address[0] = 0xfd;
    memcpy(address + 1, log->network.bytes, 5);
    memcpy(address + 6, hash.bytes, 6);
    address[15] = 1;
}

void admission_guest_network(const uint8_t mesh[static 16], uint8_t network[static 16])
{
    memset(network, 0, 16);
    memcpy(network, mesh, 6);
    network[1] ^= 1;
}

struct admission_block_order admission_blocks_of(const struct admission *log,
                                                 const struct ppn_node_id *node)
{
    struct ppn_hash hash =
        node_hash(log->crypto, ppn_slice("ppn-guests-1", 12), &log->network, node);
    return (struct admission_block_order){(uint16_t)(hash.bytes[0] << 8 | hash.bytes[1]),
                                          (uint16_t)(hash.bytes[2] << 8 | hash.bytes[3])};
}
