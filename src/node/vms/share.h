// SPDX-License-Identifier: ISC
#pragma once

/* Limits how much of this node's room for VMs one member may use, so that an attacker on one
 * machine cannot fill the others. Members with the right `operate` have no limit, because they
 * may remove all VMs anyway. */

#include <stdbool.h>
#include <stdint.h>

#include "base/vm.h"
#include "fleet/fleet.h"

struct node_pool;
struct vm_host;

enum {
    NODE_SHARE_DIVISOR = 2, /* of the room, for its VMs and what is reserved for it */
    /* The same for reservations that it has not committed, from the second on. */
    NODE_SHARE_OPEN_DIVISOR = 4,
    NODE_SHARE_KEPT_DIVISOR = 4, /* of the room, kept from all members with a limit together */
    /* Of the places for VMs: a tiny one takes a place too, also when it is off or in the trash. */
    NODE_SHARE_VMS_MAX = PPN_VMS_MAX / 4
};

struct node_share {
    struct fleet_reserve room; /* all that this node has for VMs */
    struct fleet_reserve held; /* by the member's VMs, and reserved for it */
    struct fleet_reserve open; /* of this, reserved and not committed */
    uint32_t vms;              /* that it has, and reserved for it */
    struct fleet_reserve all;  /* by all members with a limit, this one included */
};

/* Whether the member `name` may have `wanted` too; if not, why, for its people. */
bool node_share_allows(const struct node_share *share, const struct fleet_reserve *wanted,
                       const char *name, char why[static PPN_REASON_MAX + 1]);

/* What a member wants to reserve for a new VM, or to start one of its VMs here with. */
struct node_share_ask {
    const struct ppn_node_id *member; /* zero: this node itself */
    const struct ppn_request_id *vm;
    struct fleet_reserve wanted;
    bool starts; /* it is here already: open reservations do not keep it from starting */
};

/* The same from the VMs and reservations that are here at this moment. */
bool node_share_fits(const struct node_pool *pool, const struct vm_host *host,
                     const struct fleet *fleet, const struct node_share_ask *ask,
                     char why[static PPN_REASON_MAX + 1]);
