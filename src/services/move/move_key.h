// SPDX-License-Identifier: ISC
#pragma once

/* Handles the key of an encrypted VM during a move. The source never sends the key: the target
 * requests it from the pool.
 *
 * A live move carries the guest's memory, which contains the key and unencrypted data, and the
 * target executes whatever that memory contains. So each side first proves that it already has the
 * key. */

#include "lib/model/ownership.h"
#include "lib/os/os_loop.h"
#include "services/move/core/move_codec.h"
#include "vm/migrate/vm_departure.h"

/* Polls for a VM's key until this node has it. The caller embeds it, zeroed. */
struct node_move_wait {
    struct os_timer timer;
    struct vm_host *host;
    struct ppn_vm_lock lock;
    struct ppn_instant until, refused_until;
    vm_done_fn *done;
    void *context;
};

/* `done` is called once, from the loop, within NODE_MOVE_KEY_S. A refusal is final only after
 * `refusal_s`, because a key helper may just be starting. */
enum { NODE_MOVE_KEY_S = 20 };
void node_move_wait_begin(struct node_move_wait *wait, struct os_loop *loop, struct vm_host *host,
                          const struct ppn_vm_lock *lock, uint32_t refusal_s, vm_done_fn *done,
                          void *context);
/* Returns whether the wait was in progress. `done` is not called afterwards. */
bool node_move_wait_cancel(struct node_move_wait *wait);

enum node_move_end { NODE_MOVE_SOURCE, NODE_MOVE_TARGET };
enum { NODE_MOVE_PROOF_SIZE = 1 + PPN_ASSIGNMENT_SIGNATURE + PPN_ENCRYPTION_OVERHEAD };

/* Returns a slice of `proof`, which is empty if the VM is not encrypted or this node does not have
 * its key. */
struct ppn_slice node_move_prove(struct vm_host *host, const struct ppn_ownership_record *move,
                                 enum node_move_end end,
                                 uint8_t proof[static NODE_MOVE_PROOF_SIZE]);
/* Verifies the other end's proof. It also returns true for a VM that is not encrypted. */
bool node_move_proven(struct vm_host *host, const struct ppn_ownership_record *move,
                      enum node_move_end end, struct ppn_slice proof);
/* At the source: returns the message's status. LISTENING without a proof becomes CANNOT_LISTEN. */
struct move_status node_move_verify_status(struct vm_host *host,
                                           const struct ppn_ownership_record *move,
                                           const struct wire_move *message);
