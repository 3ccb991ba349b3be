// SPDX-License-Identifier: ISC
#pragma once

/* Repairs the source's disk during a move, which then continues.
 *
 *   damage is known before the move     repair
 *   layer 0 cannot be read              scan --> [merge the overlay] --> repair --> [freeze again]
 *   layer 0 differs from a checksum     likewise, without the scan
 *   an overlay cannot be read           scan; its data exists nowhere else, so it is lost
 *
 * The target takes no part in the repair. Layer 0 is sent only as far as it has been verified, and
 * a damaged layer is withdrawn. So the target's pull cannot have completed, and is waiting. After
 * the repair it finds a new version of the file, and fetches only the chunks that differ.
 *
 *   what fails                   then
 *   the scan or the repair       the move is undone, and its error names the damaged ranges
 *   the daemon or the power      nothing is stored, so the move repeats its step, which freezes
 *                                layer 0 and finds any sector that is still bad
 *   the verifier                 the move continues, with a note
 *   reads, repeatedly            the move is undone after NODE_MOVE_REPAIRS_MAX attempts */

#include "node/transfer/transfer.h"
#include "node/vms/task_repair.h"
#include "vm/host/damage/vm_verifier.h"
#include "vm/migrate/vm_departure.h"

enum { NODE_MOVE_REPAIRS_MAX = 8 };

struct node_move_repair {
    /* The caller sets these and zeroes the rest. `work.context` is the address of this struct. */
    struct node_task_repair work;
    struct vm_departure *departure;
    struct node_transfers *transfers;
    void *context;

    vm_done_fn *done; /* NULL while no repair is running */
    uint32_t attempts;
    bool merged;

    struct vm_verifier verifier;
    struct ppn_hash key;
    vm_done_fn *after_mismatch;
    uint64_t seen_blocks, verified;
};

/* `done` is called once, possibly before these two functions return. */
void node_move_repair_known(struct node_move_repair *repair, vm_done_fn *done);
void node_move_repair_layer(struct node_move_repair *repair, uint32_t layer, uint64_t offset,
                            vm_done_fn *done);
/* Verifies layer 0, which has just been offered under `key`. `done` is called only if that leads to a
 * repair, which withdraws the offer. */
void node_move_verify(struct node_move_repair *repair, const struct ppn_hash *key,
                      vm_done_fn *done);
/* Call this periodically. It begins the repair of a checksum mismatch. Returns whether the pull may
 * be waiting for a repair, or for a verification that is making progress. */
bool node_move_repair_poll(struct node_move_repair *repair);
/* `done` is not called. */
void node_move_repair_cancel(struct node_move_repair *repair);
