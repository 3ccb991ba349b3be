// SPDX-License-Identifier: ISC
#pragma once

/* What leases need from the rest of the daemon. */

#include <stdint.h>

#include "lib/base/error.h"
#include "lib/base/id.h"

struct node_keys;
struct node_own_vms;
struct node_ownership;
struct node_peers;
struct node_pool;
struct ppn_vm_info;

struct node_leases_hooks {
    void *context;
    /* Finds the member with a current replica of one of this node's VMs. Returns false if there is
     * none. */
    bool (*target)(void *context, const struct ppn_request_id *vm, struct ppn_node_id *target);
    /* Whether a move of this VM is under way. */
    bool (*moves)(void *context, const struct ppn_request_id *vm);
    /* Whether this node reaches `member` through a relay on `relay`. */
    bool (*relayed)(void *context, const struct ppn_node_id *member,
                    const struct ppn_node_id *relay);
    /* Whether this node could start its replica from that owner and epoch now. */
    enum ppn_error (*can_take)(void *context, const struct ppn_request_id *vm,
                               const struct ppn_node_id *owner, uint64_t epoch,
                               struct ppn_failure *failure);
    /* Begins that takeover. Report a later failure with node_leases_not_taken. */
    enum ppn_error (*take)(void *context, const struct ppn_request_id *vm, uint64_t epoch,
                           struct ppn_failure *failure);
    /* Reports that a VM which a user thawed here had been taken over, and is now in the trash. */
    void (*diverged)(void *context, const struct ppn_vm_info *info);
};

struct node_leases_config {
    const struct node_pool *pool;
    const struct node_keys *keys;
    struct node_peers *peers;
    struct node_own_vms *own_vms;
    struct node_ownership *ownership;
    bool virtual_machine; /* this machine is itself a VM */
    struct node_leases_hooks hooks;
};
