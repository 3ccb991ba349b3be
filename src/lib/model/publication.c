// SPDX-License-Identifier: ISC
#include "lib/model/publication.h"

#include <string.h>

static bool is_at_same_machine(const struct ppn_publication *a, const struct ppn_publication *b)
{
    return ppn_node_id_equal(&a->node, &b->node) &&
           memcmp(a->address, b->address, sizeof(a->address)) == 0;
}

bool ppn_publication_same_place(const struct ppn_publication *a, const struct ppn_publication *b)
{
    return a->port == b->port && a->udp == b->udp && is_at_same_machine(a, b) &&
           strcmp(a->domain, b->domain) == 0;
}

static bool needs(const struct ppn_publication *domain, const struct ppn_publication *port)
{
    return domain->domain[0] != '\0' && port->domain[0] == '\0' && !port->udp &&
           (port->port == PPN_PORT_HTTPS || port->port == PPN_PORT_HTTP) &&
           is_at_same_machine(domain, port);
}

bool ppn_publication_contradicts(const struct ppn_publication *a, const struct ppn_publication *b)
{
    if (needs(a, b) || needs(b, a))
        return true;
    return !ppn_request_id_equal(&a->vm, &b->vm) &&
           (ppn_publication_same_place(a, b) ||
            (a->domain[0] != '\0' && strcmp(a->domain, b->domain) == 0));
}

bool ppn_publication_older(const struct ppn_publication *a, const struct ppn_publication *b)
{
    if (a->signed_unix_ms != b->signed_unix_ms)
        return a->signed_unix_ms < b->signed_unix_ms;
    return memcmp(a->vm.bytes, b->vm.bytes, PPN_REQUEST_ID_SIZE) < 0;
}
