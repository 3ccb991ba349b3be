// SPDX-License-Identifier: ISC
#pragma once

/* The flows that a move works with. They outlive it. */

#include "node/pool/pool.h"

struct node_move_parts {
    struct node_pool *pool;
    struct node_time *time;
    struct node_peers *peers;
    struct node_tasks *tasks;
    struct node_transfers *transfers;
    struct node_images *images;
    struct node_ownership *ownership;
    struct node_directory *directory;
    struct node_spawn *spawn;
    struct node_spawn_target *spawn_target;
    struct node_own_vms *own_vms;
    struct node_replicas *replicas;
    struct node_keys *keys;
    struct vm_host *host;
};
