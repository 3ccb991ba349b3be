// SPDX-License-Identifier: ISC
#pragma once

/* The ownership records of the pool, as this node signs, stores and enforces them. The rules are in
 * pool/ownership/ownership.h; node/pool/owners.h reads the records. `local` is the VM on this node's
 * disk.
 *
 * A move, in order:
 *   asking node   node_ownership_grant
 *   source        node_ownership_check_grant
 *   target        node_ownership_check_grant on the node_ownership_offer
 *   source        node_ownership_release, when the target has all data and the guest is paused
 *   target        node_ownership_accept; the VM arrives with node_ownership_of_grant
 *
 * Once node_ownership_release is called, node_ownership_may_run refuses to run the VM on the
 * source. If the release fails, the VM may run there again. */

#include "lib/base/error.h"
#include "lib/model/ownership.h"
#include "lib/model/vm.h"
#include "node/vms/vm_owner.h"

struct node_link;
struct node_ownership;
struct node_peers;
struct wire_peer_frame;

struct node_ownership_config {
    struct node_pool *pool;
    struct node_peers *peers;
    void *context;
    /* The highest record of some VMs changed. Called from the loop, once for many changes. */
    void (*changed)(void *context);
};

/* Loads the stored records. */
enum ppn_error node_ownership_open(const struct node_ownership_config *config,
                                   struct node_ownership **ownership,
                                   struct ppn_failure *failure) PPN_CHECK;
/* Pending callbacks are no longer called. NULL is allowed. */
void node_ownership_close(struct node_ownership *ownership);

/* Called once, from the loop, and never from inside the call that it was passed to. If `failure` is
 * NULL, the record is on this node's disk. Otherwise the record is guaranteed not to be on the
 * disk. The record is valid during the call. */
typedef void node_ownership_fn(void *context, const struct ppn_ownership_record *record,
                               const struct ppn_failure *failure);

/* ---- launches ---- */

enum ownership_verdict node_ownership_judge(const struct node_ownership *ownership,
                                            const struct ppn_request_id *vm,
                                            const struct ppn_vm_config *config,
                                            const struct ppn_vm_ownership *local);
/* Whether the VM may run here. If not, `why` has the reason for users. The VM need not be in
 * vm_host. */
bool node_ownership_may_run(const struct node_ownership *ownership, const struct ppn_request_id *vm,
                            const struct ppn_vm_config *config,
                            const struct ppn_vm_ownership *local, struct ppn_failure *why);

/* Signs epoch 1 of a new VM on `node`, with this node as its requester. The id must be new. */
void node_ownership_first(const struct node_pool *pool, const struct ppn_request_id *vm,
                          const char *name, const char *group, const struct ppn_node_id *node,
                          struct ppn_vm_ownership *first);
/* On the new VM's node: verifies that `asker` signed the first ownership for this node. */
bool node_ownership_check_first(const struct node_pool *pool, const struct ppn_request_id *vm,
                                const char *name, const char *group,
                                const struct ppn_node_id *asker,
                                const struct ppn_vm_ownership *first);

/* ---- a new name or group ---- */

/* On the asking node: signs the new name and group. `vm` is from the directory. */
void node_ownership_sign_naming(const struct node_pool *pool, const struct node_vm *vm,
                                const char *name, const char *group,
                                struct ppn_vm_assignment *assignment);
/* On the VM's node: verifies that signature. Store `next` in the same write as the name and the
 * group. */
enum ppn_error node_ownership_check_naming(const struct node_pool *pool,
                                           const struct ppn_vm_info *info, const char *name,
                                           const char *group,
                                           const struct ppn_vm_assignment *assignment,
                                           struct ppn_vm_ownership *next,
                                           struct ppn_failure *failure) PPN_CHECK;

/* ---- moves ---- */

/* Signs the grant for a move. `vm` is from the directory, and `task` is the id of the move. */
enum ppn_error node_ownership_grant(const struct node_pool *pool, const struct node_vm *vm,
                                    const struct ppn_node_id *target,
                                    const struct ppn_request_id *task, struct ppn_vm_grant *grant,
                                    struct ppn_failure *failure) PPN_CHECK;
/* The grant as the target gets it: without the assignment, which comes with the release. */
struct ppn_vm_grant node_ownership_offer(const struct ppn_vm_grant *grant);
/* Verifies a grant. The source passes its VM. The target passes NULL, and the config that it
 * received. */
enum ppn_error node_ownership_check_grant(const struct node_pool *pool,
                                          const struct ppn_vm_grant *grant,
                                          const struct ppn_vm_config *config,
                                          const struct ppn_vm_info *local,
                                          struct ppn_failure *failure) PPN_CHECK;
/* The commit point of a move: checks the grant again, signs it, writes it, and only then sends it
 * to all members. After an error `done` is not called. */
enum ppn_error node_ownership_release(struct node_ownership *ownership,
                                      const struct ppn_vm_grant *grant,
                                      const struct ppn_vm_info *local, node_ownership_fn *done,
                                      void *context, struct ppn_failure *failure) PPN_CHECK;
/* At the target: stores the released record of this grant. The call may be repeated, and also works
 * if the record arrived by replication first. After an error `done` is not called. */
enum ppn_error node_ownership_accept(struct node_ownership *ownership,
                                     const struct ppn_vm_grant *grant,
                                     const struct ppn_ownership_record *record,
                                     node_ownership_fn *done, void *context,
                                     struct ppn_failure *failure) PPN_CHECK;

enum node_grant_state {
    NODE_GRANT_OPEN,     /* no record of the grant's epoch or later is known here */
    NODE_GRANT_RELEASED, /* the grant's record is the highest; see node_owner_of */
    NODE_GRANT_OVERTAKEN /* another record is the highest; the source must not run the VM either */
};
enum node_grant_state node_ownership_grant_state(const struct node_pool *pool,
                                                 const struct ppn_vm_grant *grant);
/* The ownership to store in the VM on the target. It is complete once the release is known here. */
struct ppn_vm_ownership node_ownership_of_grant(const struct node_pool *pool,
                                                const struct ppn_vm_grant *grant);

/* ---- takeovers ---- */

/* Signs the grant for a takeover, on a node that has `operate` and is not rented. `kind` is
 * TAKEOVER, or FAILOVER if this node itself has the replica. */
enum ppn_error
node_ownership_grant_takeover(const struct node_pool *pool, const struct ppn_vm_info *info,
                              enum ppn_ownership_kind kind, const struct ppn_node_id *receiver,
                              const struct ppn_request_id *task, struct ppn_vm_grant *grant,
                              struct ppn_failure *failure) PPN_CHECK;
/* On the replica's machine: checks that the grant gives this node the VM, with this name and group,
 * and is still open. */
enum ppn_error node_ownership_check_takeover(const struct node_pool *pool,
                                             const struct ppn_vm_grant *grant, const char *name,
                                             const char *group,
                                             struct ppn_failure *failure) PPN_CHECK;
/* The commit point: writes the record of a checked grant, and then sends it to all members. After an
 * error `done` is not called. */
enum ppn_error node_ownership_take(struct node_ownership *ownership,
                                   const struct ppn_vm_grant *grant, node_ownership_fn *done,
                                   void *context, struct ppn_failure *failure) PPN_CHECK;

/* ---- claiming, giving up (both need the right `operate`), and ending ---- */

/* Takes a VM on this node's disk by force. Store `next` in it once `done` has reported success. */
enum ppn_error node_ownership_claim(struct node_ownership *ownership,
                                    const struct ppn_vm_info *local,
                                    const struct ppn_vm_ownership *next, node_ownership_fn *done,
                                    void *context, struct ppn_failure *failure) PPN_CHECK;
/* Records that no node owns this VM any more (ppn rm --lost). */
enum ppn_error node_ownership_lose(struct node_ownership *ownership, const struct node_vm *vm,
                                   node_ownership_fn *done, void *context,
                                   struct ppn_failure *failure) PPN_CHECK;
/* Ends the record of a VM that this node owns and has deleted. */
void node_ownership_end(struct node_ownership *ownership, const struct ppn_request_id *vm);

/* Whether the VM's highest record is on this node's disk. */
bool node_ownership_stored(const struct node_ownership *ownership, const struct ppn_request_id *vm);

/* Cancels the callbacks with this context. Their writes continue. */
void node_ownership_forget(struct node_ownership *ownership, const void *context);

/* ---- replication ---- */

enum ppn_error node_ownership_frame(struct node_ownership *ownership, struct node_link *link,
                                    const struct wire_peer_frame *frame) PPN_CHECK;
/* Compares records with a member that has just come alive. */
void node_ownership_meet(struct node_ownership *ownership, const struct ppn_node_id *member);
/* Call this when members or their permissions change, because records that were refused may now be
 * accepted. */
void node_ownership_members(struct node_ownership *ownership);
/* Whether this node has caught up with another member since it started, or has no member to ask. */
bool node_ownership_synced(const struct node_ownership *ownership);
/* Whether this node has caught up with this member. Only the last 64 members are remembered. */
bool node_ownership_compared(const struct node_ownership *ownership,
                             const struct ppn_node_id *member);
/* Whether it has done so within this time. */
bool node_ownership_compared_within(const struct node_ownership *ownership,
                                    const struct ppn_node_id *member, struct ppn_duration time);
