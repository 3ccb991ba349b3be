// SPDX-License-Identifier: ISC
#pragma once

/* Keeps the name, group and published ports of a VM while it changes machines. The old machine's
 * list stops counting with the ownership record, and the new machine's list comes a moment later.
 * Without this the VM would drop out of its group meanwhile, a domain would cost two new haproxy
 * processes, and a LAN address would be given up and probed again. */

#include <stdbool.h>
#include <stdint.h>

#include "base/publication.h"
#include "node/vms/directory.h"
#include "os/os_loop.h"
#include "vm/net/vm_published.h"

struct node_pool;

/* Like node_vm_each, and then each VM that only its old machine lists yet, as a VM of the new one. */
void node_transit_vms(const struct node_pool *pool, const struct node_directory *directory,
                      node_vm_fn *fn, void *context);

enum { NODE_TRANSIT_S = 30 }; /* how long a port waits for the new machine's list */

/* The publications that were used last. All zeros: none. */
struct node_transit {
    uint32_t count;
    struct node_transit_port {
        struct ppn_publication publication;
        struct ppn_node_id listed_by;
        struct ppn_instant until; /* PPN_NEVER: it is still listed */
    } ports[VM_PUBLISHED_MAX];
};

/* True: this node uses the publication, so it is remembered. */
typedef bool node_transit_fn(void *context, const struct ppn_publication *publication,
                             const struct ppn_node_id *host);

/* Like node_publication_each, and then the remembered ones of VMs whose new machine does not list
 * them yet, with that machine. Returns when to call it again at the latest. */
struct ppn_instant node_transit_each(struct node_transit *transit, const struct node_pool *pool,
                                     const struct node_directory *directory, node_transit_fn *fn,
                                     void *context);
