// SPDX-License-Identifier: ISC
#pragma once

/* Preserves the name, group and published ports of a VM while it changes machines. The new
 * ownership record invalidates the VM's entry in the old machine's list, and the new machine's list
 * arrives a moment later. In that gap the VM would drop out of its group, a domain would cause two
 * haproxy restarts, and a LAN address would be released and probed again. */

#include <stdint.h>

#include "lib/model/publication.h"
#include "lib/os/os_loop.h"
#include "node/vms/directory.h"
#include "vm/net/vm_published.h"

struct node_pool;

/* Like node_vm_each, plus each VM that only its old machine lists, shown as on the new machine. */
void node_transit_vms(const struct node_pool *pool, const struct node_directory *directory,
                      node_vm_fn *fn, void *context);

/* Whether the lists that `machine` receives have this VM, which this node knows. */
bool node_transit_is_seen_by(const struct node_pool *pool, const struct ppn_node_id *machine,
                             const struct node_vm *vm);
/* What node_transit_vms gives on `machine`, as far as this node knows those VMs. */
void node_transit_vms_seen_by(const struct node_pool *pool, const struct node_directory *directory,
                              const struct ppn_node_id *machine, node_vm_fn *fn, void *context);

enum { NODE_TRANSIT_S = 30 }; /* how long a port waits for the new machine's list */

/* The publications that were used last. All zeros means that there are none. */
struct node_transit {
    uint32_t count;
    struct node_transit_port {
        struct ppn_publication publication;
        struct ppn_node_id listed_by;
        struct ppn_instant until; /* PPN_NEVER while the publication is still listed */
    } ports[VM_PUBLISHED_MAX];
};

/* Returns true if this node uses the publication; it is then remembered. */
typedef bool node_transit_fn(void *context, const struct ppn_publication *publication,
                             const struct ppn_node_id *host);

/* Like node_publication_each, plus the remembered publications of VMs that their new machine does
 * not list yet, shown as on that machine. Returns the latest time to call it again. */
struct ppn_instant node_transit_each(struct node_transit *transit, const struct node_pool *pool,
                                     const struct node_directory *directory, node_transit_fn *fn,
                                     void *context);
