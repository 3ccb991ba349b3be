// SPDX-License-Identifier: ISC
#pragma once

/* What keys.c, which runs the core, shares with orders.c. */

#include "base/limits.h"
#include "keys/keys_core.h"
#include "node/keys/keys.h"
#include "node/keys/release_file.h"
#include "node/keys/router.h"
#include "os/os_loop.h"

enum { NODE_KEYS_WANTED_MAX = 2 * PPN_VMS_MAX }; /* the VMs, and as many arriving ones */

struct node_keys {
    struct node_keys_config config;
    struct keys *core; /* from sodium_malloc: never in swap or a core dump */
    struct vm_host *host;
    struct os_timer tick;
    struct ppn_instant tick_at;
    struct os_closure turn;
    struct node_router router;

    struct node_release_file file;
    const struct keys_stored *writing;
    struct ppn_failure write_result;  /* set by the worker thread */
    struct ppn_failure write_failure; /* of the last write that has ended */

    uint32_t wanted_count;
    struct ppn_vm_lock wanted[NODE_KEYS_WANTED_MAX];

    bool relock_due;
    struct keys_pool_public relocked_to;

    node_keys_done_fn *done;
    void *done_context;
    struct ppn_node_id unlocking;

    struct keys_view view; /* as last announced through `changed` */
    bool told_rival;
};

/* Gives the core the present members and network, and a turn soon. */
void node_keys_refresh(struct node_keys *keys);
