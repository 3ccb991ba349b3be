// SPDX-License-Identifier: ISC
#pragma once

/* Starts a VM from the replica that this node stores. Each VM's takeover is a task on this node.
 * "The record" below is the ownership record that makes this node the VM's owner.
 *
 *   check --> own --------------------> promote --> start --> DONE
 *     |        |   the record is written
 *     '--------'--> FAILED or CANCELLED: nothing has changed
 *
 * INVARIANTS
 *   1. No record is written for a replica that failed its check, or whose VM does not fit on this
 *      machine.
 *   2. The record is on this disk before the replica is changed. From then on the task cannot be
 *      undone, and retries every step that fails.
 *   3. A task that ended without its record never writes it.
 *   4. A manual takeover writes its record only while the old machine does not answer this one, or
 *      has fenced the VM because its disk is damaged (takeover_fence.h).
 *   5. An encrypted VM never starts on a rented machine. It waits there, with empty CD drives, for
 *      the move that the plan names.
 *   6. The write log is replayed before the record is written. Only a manual takeover continues
 *      without the log, and only after an earlier replay has failed, so that its plan has warned
 *      the user.
 *
 * WHAT CAN FAIL
 *   the replica is damaged              The task fails. `ppn restore` can recover the VM.
 *   the replay fails                    The task fails. The next plan warns of that, and shows the
 *                                       age of the replica without its log.
 *   the disk is full                    The replay and the promotion get space from the daemon's
 *                                       reserve (services/move/move_space.h).
 *   that is too little, before `own`    The task fails, and can be started again.
 *   ... after it                        The task reports that it is waiting, and continues when
 *                                       there is space.
 *   this daemon dies before `own` has   The task fails when the daemon restarts, because the old
 *     written the record                machine may have run the VM in the meantime.
 *   ... after it                        The task continues when the daemon restarts.
 *   the disk stalls                     The task waits, as do those that are not yet at their turn
 *                                       (takeover_turns.h).
 *   the requesting node dies            The task is not affected.
 *   two takeovers on one machine        The second is refused, because the first holds the VM.
 *   ... on two machines                 ownership_compare picks one. The other disk goes to the
 *                                       trash.
 *   the old machine returns             Before `own`, the task fails. After it, the old
 *                                       machine's disk is superseded. */

#include <stdint.h>

#include "lib/base/error.h"
#include "node/tasks/tasks.h"

struct node_orphan_survey;
struct node_takeover_order;
struct node_flows;
struct node_takeovers;

/* Registers the takeover task. Returns NULL if memory runs out. */
struct node_takeovers *node_takeovers_open(const struct node_flows *flows);
/* Call it after node_tasks_close. NULL is allowed. */
void node_takeovers_close(struct node_takeovers *takeovers);

/* Checks the order against the replica and this machine's capacity, and begins its task, whose id
 * is in the grant. `done` and the errors are as for node_task_begin. */
enum ppn_error node_takeover_begin(struct node_takeovers *takeovers,
                                   const struct node_takeover_order *order, node_task_fn *done,
                                   void *context, struct ppn_failure *failure) PPN_CHECK;
/* Returns why a takeover that has written its record keeps failing, or NULL. The VM is then in no
 * machine's list. `task` may be of any kind. */
const struct ppn_failure *node_takeover_stuck(const struct node_task *task);
/* Returns why the last replay of this replica's write log failed, or NULL if it did not. */
const char *node_takeover_replay_failure(const struct node_takeovers *takeovers,
                                         const struct ppn_request_id *vm);
/* Fences a VM of this node; see node_fence_set. */
enum ppn_error node_takeover_fence(struct node_takeovers *takeovers,
                                   const struct ppn_request_id *vm,
                                   struct ppn_failure *failure) PPN_CHECK;
/* Returns a new id for a takeover task. */
struct ppn_request_id node_takeover_new_id(void);

/* Call it when a VM of this node or the state of a member has changed. NULL is allowed. */
void node_takeovers_touch(struct node_takeovers *takeovers);
/* Call it when a member has been revoked. NULL is allowed. */
void node_takeovers_revoked(struct node_takeovers *takeovers);
const struct node_orphan_survey *node_takeovers_survey(const struct node_takeovers *takeovers);

/* ---- automatic failover: the lease decides, so these do not probe the VM's machine ---- */

/* Checks whether this node could start its replica automatically now. That needs a complete
 * replica, the permission, enough capacity, and access to the key of an encrypted VM. It reads no
 * file. */
enum ppn_error node_takeover_check(const struct node_takeovers *takeovers,
                                   const struct ppn_request_id *vm,
                                   struct ppn_failure *failure) PPN_CHECK;

/* Reports the outcome of node_takeover_start. If `failure` is NULL, the next epoch's record is on
 * this disk, and the task starts the VM even if the replica says that it was stopped. Otherwise
 * that record will never be written. This is called once, from the loop, and not after
 * node_tasks_close. */
typedef void node_takeover_fn(void *context, const struct ppn_request_id *vm,
                              const struct ppn_failure *failure);
/* Begins a failover. `epoch` is that of the fenced owner; if a later record exists, the takeover
 * fails. Returns BUSY if a takeover is already running. After an error `done` is not called. */
enum ppn_error node_takeover_start(struct node_takeovers *takeovers,
                                   const struct ppn_request_id *vm, uint64_t epoch,
                                   node_takeover_fn *done, void *context,
                                   struct ppn_failure *failure) PPN_CHECK;
