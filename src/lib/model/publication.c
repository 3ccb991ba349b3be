// SPDX-License-Identifier: ISC
#include "lib/model/publication.h"

#include <stdio.h>
#include <string.h>

void ppn_publication_text(const struct ppn_publication *publication,
                          char text[static PPN_PUBLICATION_TEXT])
{
    if (publication->domain[0] != '\0')
        (void)snprintf(text, PPN_PUBLICATION_TEXT, "%s%s", publication->domain,
                       ppn_publication_is_internal(publication) ? PPN_INTERNAL_SUFFIX : "");
    else
        (void)snprintf(text, PPN_PUBLICATION_TEXT, "%u:%u/%s", publication->port,
                       publication->vm_port, publication->udp ? "udp" : "tcp");
}

bool ppn_internal_domain_parse(const char *text, char domain[static PPN_DOMAIN_MAX + 1])
{
    size_t size = strcspn(text, "/");
    if (size > PPN_DOMAIN_MAX || strcmp(text + size, PPN_INTERNAL_SUFFIX) != 0)
        return false;
    memcpy(domain, text, size);
    domain[size] = '\0';
    return true;
}

bool ppn_publication_exposes(const struct ppn_publication *other,
                             const struct ppn_publication *internal)
{
    return ppn_publication_is_internal(internal) &&
           ppn_request_id_equal(&other->vm, &internal->vm) && !ppn_node_id_is_zero(&other->node) &&
           !other->udp && other->vm_port == PPN_PORT_HTTPS;
}

static bool is_at_same_machine(const struct ppn_publication *a, const struct ppn_publication *b)
{
    return ppn_node_id_equal(&a->node, &b->node) &&
           memcmp(a->address, b->address, sizeof(a->address)) == 0;
}

bool ppn_publication_same_place(const struct ppn_publication *a, const struct ppn_publication *b)
{
    return (a->port == b->port || a->domain[0] != '\0') && a->udp == b->udp &&
           is_at_same_machine(a, b) && strcmp(a->domain, b->domain) == 0;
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
    if (ppn_publication_exposes(a, b) || ppn_publication_exposes(b, a))
        return strcmp(a->domain, b->domain) != 0;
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
