// SPDX-License-Identifier: ISC
#include "pool/wire/publication.h"

void wire_publication(struct wire_codec *c, struct ppn_publication *publication)
{
    wire_array(c, 13);
    wire_bytes(c, publication->vm.bytes, PPN_REQUEST_ID_SIZE);
    wire_bytes(c, publication->ipv4, sizeof(publication->ipv4));
    wire_bytes(c, publication->ipv6, sizeof(publication->ipv6));
    wire_u16(c, &publication->port);
    wire_u16(c, &publication->vm_port);
    wire_bool(c, &publication->udp);
    wire_bytes(c, publication->node.bytes, PPN_ID_SIZE);
    wire_bytes(c, publication->address, sizeof(publication->address));
    wire_u8(c, &publication->address_bits, 32);
    wire_text(c, publication->domain, PPN_DOMAIN_MAX);
    if (publication->domain[0] != '\0' && !ppn_domain_valid(publication->domain))
        wire_fail(c, PPN_ERROR_INVALID);
    wire_u64(c, &publication->signed_unix_ms);
    if (publication->signed_unix_ms > INT64_MAX)
        wire_fail(c, PPN_ERROR_INVALID);
    wire_bytes(c, publication->signer.bytes, PPN_ID_SIZE);
    wire_bytes(c, publication->signature, sizeof(publication->signature));
    wire_end(c);
}
