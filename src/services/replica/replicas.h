// SPDX-License-Identifier: ISC
#pragma once

/* The interface of replication. This node sends increments of its own VMs, and stores replicas for
 * other nodes. vm/replica/core/replica.h has the states, the invariants and the table of failures.
 *
 * Call every function from the loop. No function calls a callback before it returns. */

#include <jansson.h>
#include <stdint.h>

#include "lib/base/error.h"
#include "lib/base/id.h"
#include "lib/model/vm.h"
#include "services/replica/sender_sync.h"

struct node_link;
struct node_flows;
struct node_missing_list;
struct node_replicas;
struct node_task;
struct vm_record;
struct vm_replicas;
struct wire_peer_frame;

/* ---- the replicas that this node stores (replicas_stored.c) ---- */

struct node_replica {
    struct ppn_request_id vm;
    /* These three pointers are valid until control returns to the loop. */
    const char *name, *problem; /* may be "" */
    /* as the source sent it, or NULL until the first record arrives */
    const struct vm_record *record;
    struct ppn_node_id source; /* the node that owned the VM at `epoch` */
    uint64_t epoch;
    enum ppn_replica_state state; /* FIRST, CURRENT or DAMAGED */
    /* The replica has everything that the guest wrote before data_unix_ms. The age is measured with
     * this machine's own clock, and may be too high, but never too low. In the state FIRST both are
     * 0. */
    int64_t data_unix_ms, age_ms;
    uint64_t disk_bytes, used_bytes;
    uint32_t snapshots;
    const char *undeletable; /* why deleting it keeps failing, or NULL; valid as long as `name` */
    bool reserved;
};

/* Iterates over the replicas. Start with *cursor = 0; it returns false at the end. */
bool node_replicas_next(const struct node_replicas *replicas, uint32_t *cursor,
                        struct node_replica *replica);
bool node_replicas_find(const struct node_replicas *replicas, const struct ppn_request_id *vm,
                        struct node_replica *replica);

/* See node_targets_check_update. */
enum ppn_error node_replicas_check_update(const struct node_replicas *replicas,
                                          const struct ppn_request_id *vm,
                                          struct ppn_failure *failure) PPN_CHECK;

/* Returns the store with the replicas' files, for vm_replica_find. */
struct vm_replicas *node_replicas_store(const struct node_replicas *replicas);

/* For the routes in this folder. Returns NULL if this node has no replica of the VM. */
struct node_target *node_replicas_find_target(const struct node_replicas *replicas,
                                              const struct ppn_request_id *vm);

/* Reserves a replica for a takeover. Until it is released or the daemon restarts, it accepts no
 * increment and is not deleted. `done` is called once, when all work on the replica has ended; its
 * data is then no older than at the call. Returns NOT_FOUND if there is no complete replica, and
 * BUSY if it is already reserved. */
typedef void node_replica_reserved_fn(void *context);
enum ppn_error node_replicas_reserve(struct node_replicas *replicas,
                                     const struct ppn_request_id *vm,
                                     node_replica_reserved_fn *done, void *context,
                                     struct ppn_failure *failure) PPN_CHECK;
/* Ends the reservation, after the replica was promoted or the takeover was abandoned. The callback
 * of node_replicas_reserve is not called afterwards. */
void node_replicas_release(struct node_replicas *replicas, const struct ppn_request_id *vm);

/* Deletes a replica at a user's request. Returns CONFLICT if a member still has the VM. */
enum ppn_error node_replicas_discard(struct node_replicas *replicas,
                                     const struct ppn_request_id *vm,
                                     struct ppn_failure *failure) PPN_CHECK;

/* ---- the replicas of this node's VMs (replicas_own.c) ---- */

/* See replica_is_recent. An inherited replica does not count, because it gets no lease. */
bool node_replicas_is_recent(const struct node_replicas *replicas, const struct ppn_request_id *vm);
/* Finds the member that has the newest complete replica. Returns false if none has one. */
bool node_replicas_target_node(const struct node_replicas *replicas,
                               const struct ppn_request_id *vm, struct ppn_node_id *target);
/* The same, but if there is no such member, it finds the one whose replica is damaged or
 * unfinished. */
bool node_replicas_any_target_node(const struct node_replicas *replicas,
                                   const struct ppn_request_id *vm, struct ppn_node_id *target);
/* Whether the target's last report listed this snapshot as complete. */
bool node_replicas_has_snapshot(const struct node_replicas *replicas,
                                const struct ppn_request_id *vm,
                                const struct ppn_request_id *snapshot);
/* Iterates over the members that had or were getting the replica when this daemon started. Start
 * with index 0. Returns NULL at the end. */
const struct ppn_node_id *node_replicas_earlier(const struct node_replicas *replicas,
                                                const struct ppn_request_id *vm, uint32_t index);
/* Returns the member that has or is getting the replica of a VM of this node, or NULL. */
const struct ppn_node_id *node_replicas_target(const struct node_replicas *replicas,
                                               const struct ppn_request_id *vm);
/* Fills in the replica's status in info->status.protection, as node_own_vms_list does. */
void node_replicas_fill_status(const struct node_replicas *replicas, struct ppn_vm_info *info);
/* Begins a round now, because a user is waiting or a shutdown is planned. Returns the time that
 * replica_unix_ms will have reached when the round has ended. */
int64_t node_replicas_update_now(struct node_replicas *replicas, const struct ppn_request_id *vm);

enum {
    /* even when added to a guest's shutdown, this stays below a client's timeout */
    NODE_REPLICAS_TIMEOUT_S = 12,
    NODE_REPLICAS_POLL_MS = 20
};

/* Before acknowledging a change of a VM, call this every NODE_REPLICAS_POLL_MS until it returns
 * true. `warning` is then zeros if no takeover can undo the change, and otherwise has a text for
 * the user. It gives up NODE_REPLICAS_TIMEOUT_S after the last change, or at once if waiting cannot
 * help. It detects changes of the VM's record automatically; after a change of the disk, call
 * node_replicas_update_now first. `replicas` may be NULL. */
bool node_replicas_await(struct node_replicas *replicas, const struct ppn_request_id *vm,
                         struct ppn_failure *warning);
/* The same for everything that a task of this kind changes, which may include the VM's
 * snapshots. */
bool node_replicas_await_task(struct node_replicas *replicas, const struct node_task *task,
                              struct ppn_failure *warning);
/* Adds "copy_warning" and its advice to an answer, unless the warning is zeros. */
void node_replicas_warn(json_t *answer, const struct ppn_failure *warning);

/* ---- VMs that this node has lost (replicas_missing.c; see missing_vms.h) ---- */

bool node_replicas_vm_is_missing(const struct node_replicas *replicas,
                                 const struct ppn_request_id *vm);
/* Returns the lost VMs whose replicas have been reported, or NULL if that is not known yet. */
const struct node_missing_list *node_replicas_missing(struct node_replicas *replicas);

/* ---- synchronous replication (replicas_sync.c; see vm/replica/core/replica_sync.h) ---- */

/* Begins to measure the connection to the VM's target. Returns the time to pass to
 * node_replicas_measured. */
int64_t node_replicas_measure(struct node_replicas *replicas, const struct ppn_request_id *vm);
/* Returns the result of that measurement. BUSY means that it is not ready, so ask again within
 * NODE_REPLICAS_POLL_MS. It gives up after NODE_REPLICAS_TIMEOUT_S. Returns NOT_FOUND if the VM has
 * no target. Returns REFUSED if the two machines are unfit, with the cause in the advice. */
enum ppn_error node_replicas_measured(struct node_replicas *replicas,
                                      const struct ppn_request_id *vm, int64_t since_ms,
                                      struct write_log_cost *cost,
                                      struct ppn_failure *failure) PPN_CHECK;
/* Begins a replica on another member, if that may fix this cause. `info` has the requested
 * settings. */
bool node_replicas_replace_unfit(struct node_replicas *replicas, const struct ppn_vm_info *info,
                                 enum ppn_cause cause);

/* Pass NULL to remove the leases. Without them, a flush that waits for a voter is never
 * released. */
void node_replicas_set_leases(struct node_replicas *replicas,
                              const struct node_replicas_leases *leases);
/* Returns the write log that a lease with this target may name now, or 0. */
uint64_t node_replicas_write_log(const struct node_replicas *replicas,
                                 const struct ppn_request_id *vm, const struct ppn_node_id *target);
/* Call it when the leases' `state` function has a new answer. It notifies the log sender before it
 * returns. */
void node_replicas_lease_changed(struct node_replicas *replicas, const struct ppn_request_id *vm);

/* ---- for a move to the target (replicas_move.c) ---- */

/* Whether this member has the complete replica, and receives its increments. */
bool node_replicas_is_updating(const struct node_replicas *replicas,
                               const struct ppn_request_id *vm, const struct ppn_node_id *member);
/* Whether the replica has exactly the VM's snapshots. `count` is how many are in the VM's disk. */
bool node_replicas_has_snapshots(const struct node_replicas *replicas,
                                 const struct ppn_request_id *vm, uint32_t count);
/* Begins a round now, and returns the time to pass to node_replicas_reached. */
int64_t node_replicas_begin_round(struct node_replicas *replicas, const struct ppn_request_id *vm);
/* Returns OK if the member's replica is at *point and has all writes before that time, and no round
 * is running. BUSY means that it has not caught up yet, so ask again within NODE_REPLICAS_POLL_MS.
 * Other errors say why the replica will not catch up. */
enum ppn_error node_replicas_reached(struct node_replicas *replicas,
                                     const struct ppn_request_id *vm,
                                     const struct ppn_node_id *member, int64_t since_ms,
                                     struct ppn_request_id *point,
                                     struct ppn_failure *failure) PPN_CHECK;
/* On the VM's new node: reports that the VM has moved here from this member, which turns its old
 * disk into the replica. The guest's first write here is at most `age_ms` old. */
void node_replicas_swapped(struct node_replicas *replicas, const struct ppn_request_id *vm,
                           const struct ppn_node_id *member, int64_t age_ms);
/* On the VM's old node: call it when vm_replica_adopt has created that replica. */
void node_replicas_adopted(struct node_replicas *replicas, const struct ppn_request_id *vm);

/* ---- for src/daemon (replicas.c) ---- */

enum ppn_error node_replicas_open(const struct node_flows *flows, struct node_replicas **replicas,
                                  struct ppn_failure *failure) PPN_CHECK;
/* NULL is allowed. */
void node_replicas_close(struct node_replicas *replicas);
/* Call it when a VM of this node, a member or an ownership record changes. NULL is allowed. */
void node_replicas_touch(struct node_replicas *replicas);
/* See node_targets_connected. NULL is allowed. */
void node_replicas_connected(struct node_replicas *replicas, const struct ppn_node_id *member,
                             uint64_t boot);
/* Call it when a VM of this node goes into the trash, or leaves. NULL is allowed. */
void node_replicas_removed(struct node_replicas *replicas, const struct ppn_request_id *vm);
enum ppn_error node_replicas_frame(struct node_replicas *replicas, struct node_link *link,
                                   const struct wire_peer_frame *frame) PPN_CHECK;
