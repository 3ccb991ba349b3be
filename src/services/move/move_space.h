// SPDX-License-Identifier: ISC
#pragma once

/* Lets a VM move off a machine whose disk is completely full.
 *
 * The source has to write a little: overlays, the pack, the VM's record, and whatever a guest
 * writes as it shuts down. So each step first releases the missing space from the daemon's reserve
 * (services/move/core/move_budget.h). The store refills the reserve once the VM's disk is gone. If only root
 * may use the released space, the daemon preallocates it in the top layer for QEMU.
 *
 * A failover to such a machine gets the space for its own files in the same way. */

#include "node/pool/pool.h"
#include "services/move/core/move_source.h"
#include "vm/migrate/vm_departure.h"

/* Checks the space for a plan. Returns NO_SPACE if even the reserve is not enough for the move, or
 * for the guest's shutdown. */
enum ppn_error node_move_space_check(const struct node_pool *pool, const char *vm, bool shuts_down,
                                     struct ppn_failure *failure) PPN_CHECK;

struct node_move_space {
    struct vm_script script;
    struct vm_work work;
};

/* The struct must be zeroed. Its script is closed with vm_script_close. */
void node_move_space_init(struct node_move_space *space, const struct node_pool *pool);

/* `departure` is NULL once the VM has left. `done` is called once, from the loop. NO_SPACE means
 * that the guest must not be shut down. Other steps start anyway, and fail later if they run out of
 * space. */
void node_move_space_provide(struct node_move_space *space, const struct vm_departure *departure,
                             enum move_step step, vm_done_fn *done, void *context);

/* Releases the space for a step of a failover, and then calls `done` from the loop. Returns false,
 * and calls nothing, if there is no need to release any, or none to release. */
bool node_move_space_for_failover(struct node_move_space *space, vm_done_fn *done, void *context);
