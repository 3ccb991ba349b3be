// SPDX-License-Identifier: ISC
#include "node/vms/publication.h"

#include <sodium.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/model/endpoint.h"
#include "lib/base/slice.h"

static const char domain[] = "ppn-publication-1";

enum {
    TRANSCRIPT_SIZE = sizeof(domain) + PPN_HASH_SIZE + PPN_REQUEST_ID_SIZE + 2 * PPN_ID_SIZE +
                      3 * 16 + 2 * sizeof(uint32_t) + 2 + PPN_DOMAIN_MAX + 1 + sizeof(uint64_t)
};

_Static_assert(PPN_PUBLICATION_SIGNATURE == crypto_sign_BYTES, "an Ed25519 signature");

static struct ppn_slice transcript(const struct ppn_hash *network,
                                   const struct ppn_publication *publication,
                                   uint8_t to[static TRANSCRIPT_SIZE])
{
    char name[PPN_DOMAIN_MAX + 1] = ""; /* bytes after the end of the name are signed as zeros */
    struct ppn_writer writer = ppn_writer(to, TRANSCRIPT_SIZE);
    memcpy(name, publication->domain, strnlen(publication->domain, PPN_DOMAIN_MAX));
    ppn_write(&writer, ppn_slice(domain, sizeof(domain)));
    ppn_write(&writer, ppn_slice(network->bytes, PPN_HASH_SIZE));
    ppn_write(&writer, ppn_slice(publication->vm.bytes, PPN_REQUEST_ID_SIZE));
    ppn_write(&writer, ppn_slice(publication->signer.bytes, PPN_ID_SIZE));
    ppn_write(&writer, ppn_slice(publication->node.bytes, PPN_ID_SIZE));
    ppn_write(&writer, ppn_slice(publication->ipv4, sizeof(publication->ipv4)));
    ppn_write(&writer, ppn_slice(publication->ipv6, sizeof(publication->ipv6)));
    ppn_write(&writer, ppn_slice(publication->address, sizeof(publication->address)));
    ppn_write_u32(&writer, publication->port);
    ppn_write_u32(&writer, publication->vm_port);
    ppn_write_u8(&writer, publication->udp);
    ppn_write_u8(&writer, publication->address_bits);
    ppn_write_u64(&writer, publication->signed_unix_ms);
    ppn_write(&writer, ppn_slice(name, sizeof(name)));
    PPN_ASSERT(!writer.overflow && writer.size == TRANSCRIPT_SIZE);
    return ppn_written(&writer);
}

void node_publication_sign(const struct ppn_hash *network, const struct ppn_node_id *signer,
                           const uint8_t *secret_key, struct ppn_publication *publication)
{
    uint8_t buffer[TRANSCRIPT_SIZE];
    publication->signer = *signer;
    struct ppn_slice bytes = transcript(network, publication, buffer);
    crypto_sign_detached(publication->signature, NULL, bytes.data, bytes.size, secret_key);
}

static bool is_well_formed(const struct ppn_publication *publication)
{
    bool has_ports = ppn_publication_is_internal(publication)
                         ? publication->port == PPN_PORT_HTTP
                         : publication->port == PPN_PORT_HTTPS &&
                               publication->vm_port == PPN_PORT_HTTPS;
    return publication->domain[0] == '\0' ||
           (has_ports && !publication->udp && !ppn_node_id_is_zero(&publication->node) &&
            ppn_address_is_zero(publication->address));
}

bool node_publication_check(const struct ppn_hash *network,
                            const struct ppn_publication *publication)
{
    uint8_t buffer[TRANSCRIPT_SIZE];
    if (!is_well_formed(publication))
        return false;
    struct ppn_slice bytes = transcript(network, publication, buffer);
    return crypto_sign_verify_detached(publication->signature, bytes.data, bytes.size,
                                       publication->signer.bytes) == 0;
}

bool node_publication_same_guest(const struct ppn_publication *a, const struct ppn_publication *b)
{
    return ppn_request_id_equal(&a->vm, &b->vm) && memcmp(a->ipv6, b->ipv6, sizeof(a->ipv6)) == 0;
}

void node_publication_keep_internal(struct ppn_vm_config *config,
                                    const struct ppn_publication *later)
{
    uint32_t kept = 0;
    bool replaced = false;
    for (uint32_t i = 0; i < config->publication_count; i++) {
        const struct ppn_publication *known = &config->publications[i];
        if (ppn_publication_exposes(known, later))
            replaced |= strcmp(known->domain, later->domain) == 0;
        else
            config->publications[kept++] = *known;
    }
    if (replaced)
        config->publications[kept++] = *later;
    config->publication_count = kept;
}
