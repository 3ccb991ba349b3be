// SPDX-License-Identifier: ISC
#pragma once

/* Handles VMs whose folder was copied from another machine, which is dead or removed them. They
 * still have addresses of that machine. When such a VM starts, this node records in the log that it
 * has the VM. Then its addresses and name lead here, and the other machine does not start its
 * copy. */

#include <stdbool.h>

#include "base/error.h"

struct admission_vm;
struct node_directory;
struct node_moved;
struct node_own_vms;
struct node_pool;

struct node_moved_config {
    const struct node_pool *pool;
    const struct node_own_vms *own_vms;
    const struct node_directory *directory;
    void *context;
    /* Signs this entry into the log. False: not possible now; it is called again later. */
    bool (*say)(void *context, const struct admission_vm *vm);
};

enum ppn_error node_moved_open(const struct node_moved_config *config, struct node_moved **moved,
                               struct ppn_failure *failure) PPN_CHECK;
void node_moved_close(struct node_moved *moved);

/* The VMs here or the log changed. */
void node_moved_touch(struct node_moved *moved);
