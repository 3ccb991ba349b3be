// SPDX-License-Identifier: ISC
#pragma once

/* Limits how much of this node's room for VMs one member may use, so that an attacker on one
 * machine cannot fill the others. Members with the right `operate` have no limit, because they
 * may remove all VMs anyway. */

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "lib/model/vm.h"
#include "pool/fleet/fleet.h"

struct node_directory;
struct node_pool;
struct placement_node;
struct vm_host;

enum {
    NODE_SHARE_DIVISOR = 2, /* one member's VMs and reservations: half of the room */
    /* Its uncommitted reservations may use a quarter, if there is more than one. */
    NODE_SHARE_OPEN_DIVISOR = 4,
    NODE_SHARE_KEPT_DIVISOR = 4, /* all limited members together leave a quarter free */
    /* VMs per member. Each VM takes a slot, even if it is tiny, off or in the trash. */
    NODE_SHARE_VMS_MAX = PPN_VMS_MAX / 4
};

struct node_share {
    struct fleet_reserve room; /* all that this node has for VMs */
    struct fleet_reserve held; /* by the member's VMs, and reserved for it */
    struct fleet_reserve open; /* of this, reserved and not committed */
    uint32_t vms;              /* the number of its VMs and reservations */
    struct fleet_reserve all;  /* by all members with a limit, this one included */
};

/* Whether the member `name` may also have `wanted`. If not, `why` has the reason for people. */
bool node_share_allows(const struct node_share *share, const struct fleet_reserve *wanted,
                       const char *name, struct ppn_failure *why);

/* The resources that a member wants for a new VM, or to start one of its VMs here. */
struct node_share_ask {
    const struct ppn_node_id *member; /* zero: this node itself */
    const struct ppn_request_id *vm;
    struct fleet_reserve wanted;
    bool starts; /* the VM exists: uncommitted reservations do not block its start */
};

/* node_share_allows with the present VMs and reservations of this node. */
bool node_share_fits(const struct node_pool *pool, const struct vm_host *host,
                     const struct fleet *fleet, const struct node_share_ask *ask,
                     struct ppn_failure *why);

/* Predicts node_share_fits at `host` for a new VM of this node, after the steps in `planned`
 * (spawn_planned.h). It cannot see snapshots, the host's reserve or other members' VMs, so it may
 * accept what the host refuses. */
bool node_share_may_fit(const struct node_pool *pool, const struct node_directory *directory,
                        const struct placement_node *host, const json_t *planned,
                        const struct fleet_reserve *wanted, struct ppn_failure *why);
