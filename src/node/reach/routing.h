// SPDX-License-Identifier: ISC
#pragma once

/* Brings the addresses of VMs that moved (node/pool/loans.h) to WireGuard and to the firewall, in
 * the order of handover.h. Nothing on this way waits for a timer: it is a part of the time in which
 * a moving VM does not answer. */

#include <stdbool.h>
#include <stddef.h>

#include "base/error.h"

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
    /* Takes over the list, which came from malloc. */
    void (*route)(void *context, struct wg_single *singles, size_t count);
    /* Whether WireGuard has the last list. */
    bool (*is_routed)(void *context);
};

enum ppn_error node_routing_open(const struct node_routing_config *config,
                                 struct node_routing **routing,
                                 struct ppn_failure *failure) PPN_CHECK;
/* Before own_vms is closed. NULL is allowed, here and below. */
void node_routing_close(struct node_routing *routing);

/* The pool's loans were read again. */
void node_routing_changed(struct node_routing *routing);
/* WireGuard has the last list now. */
void node_routing_routed(struct node_routing *routing);
