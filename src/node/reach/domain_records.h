// SPDX-License-Identifier: ISC
#pragma once

/* Looks up the DNS records of an internal domain. It blocks, so it runs in a worker thread.
 *
 * The office's DNS server has its own entry for the name, which may hide all public records. Those
 * are therefore requested from the name servers of the domain, if they can be reached. */

#include "lib/os/os_worker.h"
#include "node/reach/caa.h"

enum { NODE_DOMAIN_ADDRESSES_MAX = 8 };

struct node_domain_addresses {
    bool known; /* a server has answered, even if with no address */
    uint32_t count;
    uint8_t list[NODE_DOMAIN_ADDRESSES_MAX][16];
};

struct node_domain_records {
    struct node_domain_addresses local; /* what this machine's DNS server answers */
    struct node_domain_addresses internet;
    struct node_caa caa;
};

/* Updates *records. Those for which no server answers stay unchanged. */
void node_domain_records_find(const char *domain, struct node_domain_records *records,
                              struct os_worker *worker);
