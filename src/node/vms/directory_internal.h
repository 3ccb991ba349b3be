// SPDX-License-Identifier: ISC
#pragma once

/* For directory.c, which keeps the lists, and directory_find.c, which looks VMs up in them. */

#include "node/pool/pool.h"
#include "node/vms/directory.h"

enum { NODE_LEFT_MAX = 32 }; /* more moves than one machine has under way when it dies */

struct node_directory {
    const struct node_pool *pool;
    struct node_peers *peers;
    struct node_own_vms *own_vms;
    struct node_directory_hooks hooks;
    void (*describe)(void *context, struct node_vm *vm); /* may be NULL */
    void *describe_context;
    struct list *lists;
    uint32_t left_count; /* total so far; new ones overwrite the oldest */
    struct node_vm left[NODE_LEFT_MAX];
};

/* The VM of a member, after the flow of node_directory_describe has added what it knows. */
static inline struct node_vm node_directory_described(const struct node_directory *directory,
                                                      struct node_vm *vm)
{
    if (directory->describe != NULL)
        directory->describe(directory->describe_context, vm);
    return *vm;
}
