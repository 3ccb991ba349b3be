// SPDX-License-Identifier: ISC
#pragma once

/* Repairs the source's disk during a move, which then continues.
 *
 *   damage is known before the copy     repair
 *   layer 0 cannot be read              scan --> [merge the overlay] --> repair --> [freeze again]
 *
 * The target is not involved. Layer 0 is not offered meanwhile, so its pull waits, and cannot have
 * completed. It then finds a new version of the file, and fetches only the chunks that differ.
 *
 *   what fails                 then
 *   the scan or the repair     the move is undone, and names the damaged ranges
 *   the daemon or the power    nothing is stored: the move repeats its step, which freezes layer 0
 *                              and meets any sector that is still bad
 *   reads, again and again     the move is undone after NODE_MOVE_REPAIRS_MAX attempts */

#include "node/vms/task_repair.h"
#include "vm/migrate/vm_departure.h"

enum { NODE_MOVE_REPAIRS_MAX = 8 };

struct node_move_repair {
    /* Set by the owner, who zeroes the rest. `work.context` is the address of this struct. */
    struct node_task_repair work;
    struct vm_departure *departure;
    void *context;

    vm_done_fn *done; /* NULL: nothing runs */
    uint32_t attempts;
    bool merged;
};

/* `done` is called once, perhaps before these return. */
void node_move_repair_known(struct node_move_repair *repair, vm_done_fn *done);
void node_move_repair_layer(struct node_move_repair *repair, uint64_t offset, vm_done_fn *done);
/* `done` is not called. */
void node_move_repair_cancel(struct node_move_repair *repair);
