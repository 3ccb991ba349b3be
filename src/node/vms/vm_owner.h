// SPDX-License-Identifier: ISC
#pragma once

/* Decides by the owner of a VM who may handle it, and which member is believed about it
 * (vm_word.h). Members may lie about their VMs. */

#include <stdbool.h>
#include <stdint.h>

#include "base/id.h"
#include "base/vm.h"
#include "node/vms/vm_word.h"

struct node_member;
struct node_pool;

/* As last heard. */
struct node_vm {
    struct ppn_vm_info info;
    struct ppn_node_id node; /* that runs it */
};

/* Whether a member may see and handle this VM: it asked for it, or has the right `operate`. */
bool node_vm_allows(const struct node_pool *pool, const struct ppn_vm_info *info,
                    const struct ppn_node_id *member);
/* The digest of the part of a list that this member may see, so that it asks anew when its rights
 * change. */
uint64_t node_vm_list_digest(const struct node_pool *pool, const struct ppn_node_id *member,
                             uint64_t digest);

/* Whether its owner may handle all VMs anyway, or is this node. Only such a VM holds a name against
 * others. */
bool node_vm_trusted(const struct node_pool *pool, const struct node_vm *vm);
/* Whether its owner asked that node to run it. */
bool node_vm_assigned(const struct node_pool *pool, const struct node_vm *vm);

/* Whether the log says that this node has the VM no more: it belongs to another member, or to nobody. */
bool node_vm_disowned(const struct node_pool *pool, const struct node_vm *vm);
/* The number for an assignment that this node signs for a VM of its own: the log says nothing of it. */
uint32_t node_vm_next_attempt(const struct node_pool *pool, const struct ppn_request_id *vm);

/* Takes the addresses away that are not this VM's while `member` runs it: names lead there, and rules
 * let them in. Its own are those of the member's guests, or came with it by the log. */
void node_vm_own_addresses(const struct node_pool *pool, const struct node_member *member,
                           struct ppn_vm_info *info);

/* Why a VM here does not have the addresses that its guest uses: a sentence for people. */
void node_vm_explain_addresses(const struct node_pool *pool, const struct ppn_vm_info *info,
                               char text[static PPN_REASON_MAX + 1]);

/* What the node that lists this VM says of it. */
struct node_vm_word node_vm_word_of(const struct node_pool *pool, const struct node_vm *vm);
