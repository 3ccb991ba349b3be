// SPDX-License-Identifier: ISC
#pragma once

/* Checks before a move whether the VM will be reachable on the target, and what will change.
 *
 * Addresses and names always move with the VM. A port at a LAN address stays at that address for as
 * long as any of the owner's machines is in that LAN. A port or domain that was published on a
 * machine (--on) stays on that machine, because people know that machine's address. */

#include <stdint.h>

#include "lib/base/error.h"
#include "lib/model/publication.h"

struct node_pool;
struct node_vm;

enum {
    NODE_REACH_NOTE_TEXT = PPN_DOMAIN_MAX * 3 + 400,
    NODE_REACH_NOTES_MAX = PPN_PUBLICATIONS_OF_VM_MAX + 5
};

/* Sentences for people, without the final full stop. */
struct node_reach_notes {
    uint32_t count;
    char list[NODE_REACH_NOTES_MAX][NODE_REACH_NOTE_TEXT];
    struct ppn_advice advice[NODE_REACH_NOTES_MAX];
};

/* `vm` must include its publications, as it does on its own node. An error forbids the move. On
 * success `notes` holds the warnings that the user must see first. */
enum ppn_error node_reach_movable(const struct node_pool *pool, const struct node_vm *vm,
                                  const struct ppn_node_id *target, struct node_reach_notes *notes,
                                  struct ppn_failure *failure) PPN_CHECK;
