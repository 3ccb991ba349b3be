// SPDX-License-Identifier: ISC
#pragma once

/* Keeps the DNS records of the pool's internal domains up to date, with one lookup at a time. A
 * rented machine looks up nothing. */

#include "node/reach/domain_records.h"

enum {
    NODE_DOMAIN_LOOKUPS_MAX = 128, /* further domains are not looked up */
    NODE_DOMAIN_LOOKUP_EVERY_S = 300,
    NODE_DOMAIN_LOOKUP_PAUSE_S = 2 /* between two lookups of one domain, however often one asks */
};

struct node_directory;
struct node_domain_lookups;
struct node_pool;

/* NULL: out of memory. */
struct node_domain_lookups *node_domain_lookups_open(const struct node_pool *pool,
                                                     const struct node_directory *directory);
void node_domain_lookups_close(struct node_domain_lookups *lookups);

/* Call it when the publications or the members have changed. */
void node_domain_lookups_changed(struct node_domain_lookups *lookups);
/* Repeats all lookups soon, because somebody is waiting for their results. */
void node_domain_lookups_hurry(struct node_domain_lookups *lookups);

/* NULL until the first lookup has ended. The result is valid until the next turn of the loop. */
const struct node_domain_records *
node_domain_lookups_find(const struct node_domain_lookups *lookups, const char *domain);
