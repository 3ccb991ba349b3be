// SPDX-License-Identifier: ISC
#pragma once

/* Finds, for each VM of this node in a named group, the other VMs of that group. It also finds
 * the VMs whose group was changed, so that their number misleads. Addresses and groups come from
 * the VM lists of all members. vm_group_rules.h makes the firewall rules. */

#include "lib/base/error.h"
#include "node/pool/pool.h"

struct node_directory;
struct node_groups;
struct node_own_vms;
struct node_vm;

struct node_groups_config {
    const struct node_pool *pool;
    struct node_own_vms *own_vms;
    const struct node_directory *directory;
};

enum ppn_error node_groups_open(const struct node_groups_config *config,
                                struct node_groups **groups, struct ppn_failure *failure) PPN_CHECK;
void node_groups_close(struct node_groups *groups);

/* A list of VMs or the rights of a member changed. Looked at in the next turn of the loop. NULL is
 * allowed. */
void node_groups_changed(struct node_groups *groups);
/* The same, at once. Call it when this node becomes a member, so that its first rules disconnect no
 * VM. */
void node_groups_match(struct node_groups *groups);

enum node_link_between {
    NODE_VMS_UNRELATED, /* the same VM, different groups, or a VM without a network */
    NODE_VMS_LINKED,
    NODE_VMS_RENTED, /* they share a group, but one is on a rented machine */
    NODE_VMS_UNSEEN  /* they share a group, but the machine of one may not list the other */
};

/* Whether the firewalls of their machines let two VMs reach each other. */
enum node_link_between node_groups_link(const struct node_pool *pool, const struct node_vm *a,
                                        const struct node_vm *b);
/* Whether the VM needs pairs, and its machine needs more of them than its firewall can have. */
bool node_groups_overflow(const struct node_pool *pool, const struct node_directory *directory,
                          const struct node_vm *vm);
