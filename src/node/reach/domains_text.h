// SPDX-License-Identifier: ISC
#pragma once

/* The configuration of haproxy for published domains. Pure. */

#include <stddef.h>
#include <stdint.h>

#include "lib/base/name.h"

enum {
    NODE_DOMAINS_HTTPS_FD = 3, /* the open ports, in haproxy */
    NODE_DOMAINS_HTTP_FD = 4,
};

struct node_domain {
    char name[PPN_DOMAIN_MAX + 1];
    uint8_t address[16]; /* of its VM */
    bool internal;       /* only ACME challenges are forwarded */
};

/* `bridge`: the socket for TLS connections without a published name; NULL: they are closed. The
 * caller frees the text. NULL: out of memory. */
char *node_domains_text(const struct node_domain *domains, uint32_t count, const char *bridge,
                        size_t *size);
