// SPDX-License-Identifier: ISC
#pragma once

/* The target's side of a request for a VM. For the fleet core, it checks that the VM fits, fetches
 * the image, makes the disk and starts the VM. */

#include "lib/base/error.h"
#include "pool/fleet/fleet.h"
#include "vm/host/vm_host.h"

struct node_images;
struct node_keys;
struct node_pool;
struct node_spawn;
struct node_spawn_target;

struct node_spawn_target_config {
    struct node_pool *pool;
    const struct node_keys *keys;
    struct node_images *images;
    struct vm_host *host;
    struct node_spawn *spawn;
};

enum ppn_error node_spawn_target_open(const struct node_spawn_target_config *config,
                                      struct node_spawn_target **target,
                                      struct ppn_failure *failure) PPN_CHECK;
void node_spawn_target_close(struct node_spawn_target *target);

/* See struct node_spawn_hooks. */
void node_spawn_target_act(struct node_spawn_target *target, const struct fleet_action *action);

/* A VM of this node changed (info) or is gone (NULL). */
void node_spawn_target_vm(struct node_spawn_target *target, const struct ppn_request_id *id,
                          const struct ppn_vm_info *info);
