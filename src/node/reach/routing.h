// SPDX-License-Identifier: ISC
#pragma once

/* Applies the addresses of moved VMs (node/pool/loans.h) to WireGuard and to the firewall, in the
 * order that handover.h decides. No step waits for a timer, because all of this adds to the
 * downtime of a moving VM. */

#include <stddef.h>

#include "lib/base/error.h"

struct node_own_vms;
struct node_pool;
struct node_routing;
struct wg_single;

struct node_routing_config {
    const struct node_pool *pool;
    struct node_own_vms *own_vms;
    void *context;
    /* Whether there is a mesh interface. */
    bool (*has_mesh)(void *context);
    /* Gives WireGuard new routes, and takes ownership of the malloc'ed list. */
    void (*route)(void *context, struct wg_single *singles, size_t count);
    /* Whether WireGuard has applied the last list. */
    bool (*is_routed)(void *context);
};

enum ppn_error node_routing_open(const struct node_routing_config *config,
                                 struct node_routing **routing,
                                 struct ppn_failure *failure) PPN_CHECK;
/* Call this before own_vms is closed. NULL is allowed, here and below. */
void node_routing_close(struct node_routing *routing);

/* Call this when the pool's loans have been read again. */
void node_routing_changed(struct node_routing *routing);
/* Call this when WireGuard has applied the last list. */
void node_routing_routed(struct node_routing *routing);
