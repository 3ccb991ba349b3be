// SPDX-License-Identifier: ISC
#include "vm/core/vm_publish.h"

#include <string.h>

#include "vm/core/vm_internal.h"

/* The published ports of a VM. They stay in its record while it is off or in the trash. */

bool vm_publication_replaces(const struct ppn_publication *known,
                             const struct ppn_publication *publication)
{
    return known->port == publication->port && known->udp == publication->udp &&
           ppn_node_id_equal(&known->node, &publication->node) &&
           strcmp(known->domain, publication->domain) == 0;
}

/* An internal domain has one publication, and no public one beside it. */
static void drop_superseded(struct ppn_vm_config *config, const struct ppn_publication *publication)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < config->publication_count; i++) {
        const struct ppn_publication *known = &config->publications[i];
        if (strcmp(known->domain, publication->domain) != 0 ||
            !(ppn_publication_is_internal(known) || ppn_publication_is_internal(publication)))
            config->publications[kept++] = *known;
    }
    config->publication_count = kept;
}

enum ppn_error vm_publish(struct vm_record *record, const struct ppn_publication *publication)
{
    uint32_t at = 0;
    if (record->removing || record->status.state == PPN_VM_TRASHED)
        return PPN_ERROR_CONFLICT;
    drop_superseded(&record->config, publication);
    while (at < record->config.publication_count &&
           !vm_publication_replaces(&record->config.publications[at], publication))
        at++;
    if (at == PPN_PUBLICATIONS_OF_VM_MAX)
        return PPN_ERROR_FULL;
    record->config.revision++;
    record->config.publications[at] = *publication;
    record->config.publication_count += at == record->config.publication_count;
    return PPN_OK;
}

enum ppn_error vm_unpublish(struct vm_record *record, const struct ppn_publication *publication)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < record->config.publication_count; i++) {
        const struct ppn_publication *known = &record->config.publications[i];
        if ((known->port != publication->port && known->domain[0] == '\0') ||
            known->udp != publication->udp || strcmp(known->domain, publication->domain) != 0)
            record->config.publications[kept++] = *known;
    }
    if (kept == record->config.publication_count)
        return PPN_ERROR_NOT_FOUND;
    record->config.publication_count = kept;
    record->config.revision++;
    return PPN_OK;
}
