// SPDX-License-Identifier: ISC
#pragma once

/* The flows that a takeover works with. They outlive it. */

#include "node/pool/pool.h"

struct node_takeover_parts {
    const struct node_pool *pool;
    struct node_peers *peers;
    struct node_keys *keys;
    struct node_tasks *tasks;
    struct node_ownership *ownership;
    struct node_directory *directory;
    struct node_spawn_target *spawn_target;
    struct node_publish *publish;
    struct node_replicas *replicas;
    struct node_own_vms *own_vms;
    struct vm_host *host;
};
