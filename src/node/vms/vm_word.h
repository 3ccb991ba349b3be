// SPDX-License-Identifier: ISC
#pragma once

/* Decides which node to believe when several list the same VM or the same name. Two nodes may list
 * one VM if its machine got a new identity, its folder was copied from a dead machine, an earlier
 * attempt is left over, or one node lies. Pure. */

#include <stdbool.h>
#include <stdint.h>

#include "base/id.h"

/* One node's statement about a VM. */
struct node_vm_word {
    struct ppn_request_id vm;
    struct ppn_node_id owner; /* who asked for the VM, and in which attempt: both are signed */
    uint32_t attempt;
    bool trashed;
    bool trusted;     /* node_vm_trusted */
    bool here, alive; /* the listing node is this node; it is alive */
    bool rented;      /* the listing node is rented */
};

/* Finds the VM that a person means. Pass each matching VM to node_vm_choose. */
struct node_vm_choice {
    bool by_name;   /* else by id */
    uint32_t count; /* 0: none; 1: `best` is meant; more: it is not clear which */
    struct node_vm_word best;
};

/* true: this one is the best so far. */
bool node_vm_choose(struct node_vm_choice *choice, const struct node_vm_word *word);

/* How the statement of another node relates to this statement. */
enum node_vm_witness {
    NODE_VM_SILENT, /* it is about another VM, or does not count */
    NODE_VM_AGREES,
    NODE_VM_CONTRADICTS /* it has the VM for another owner */
};
enum node_vm_witness node_vm_witness(const struct node_vm_word *word,
                                     const struct node_vm_word *other);
