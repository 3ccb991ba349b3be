// SPDX-License-Identifier: ISC
#pragma once

/* The ownership records of the pool, as this node signs, stores and obeys them. The rules are in
 * ownership/ownership.h; node/pool/owners.h reads the records.
 *
 * A move, in order:
 *   asking node   node_ownership_grant
 *   source        node_ownership_check_grant
 *   target        node_ownership_check_grant on the node_ownership_offer, without a copy
 *   source        node_ownership_release, when the target has all data and the guest is paused
 *   target        node_ownership_accept; the copy arrives with node_ownership_of_grant
 *
 * From the call of release on, node_ownership_may_run refuses the source's copy; if the release
 * fails, it allows it again. */

#include <stdbool.h>

#include "base/error.h"
#include "base/ownership.h"
#include "base/vm.h"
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
/* Pending callbacks are not called any more. NULL is allowed. */
void node_ownership_close(struct node_ownership *ownership);

/* Called once, from the loop, never from inside the call that took it. failure NULL: the record is
 * on this node's disk. Otherwise it certainly is not. The record is valid during the call. */
typedef void node_ownership_fn(void *context, const struct ppn_ownership_record *record,
                               const struct ppn_failure *failure);

/* ---- launches ---- */

enum ownership_verdict node_ownership_judge(const struct node_ownership *ownership,
                                            const struct ppn_request_id *vm,
                                            const struct ppn_vm_config *config,
                                            const struct ppn_vm_ownership *copy);
/* Whether this copy may run on this node; if not, why, for people. It need not be in vm_host. */
bool node_ownership_may_run(const struct node_ownership *ownership, const struct ppn_request_id *vm,
                            const struct ppn_vm_config *config, const struct ppn_vm_ownership *copy,
                            char why[static PPN_REASON_MAX + 1]);

/* Epoch 1 of a new VM on `node`, with this node as its requester. The id must be new. */
void node_ownership_first(const struct node_pool *pool, const struct ppn_request_id *vm,
                          const char *name, const char *group, const struct ppn_node_id *node,
                          struct ppn_vm_ownership *first);
/* At that node: whether `asker` signed it for this node. */
bool node_ownership_check_first(const struct node_pool *pool, const struct ppn_request_id *vm,
                                const char *name, const char *group,
                                const struct ppn_node_id *asker,
                                const struct ppn_vm_ownership *first);

/* ---- a new name or group ---- */

/* At the asking node, for a VM as the directory has it. */
void node_ownership_sign_naming(const struct node_pool *pool, const struct node_vm *vm,
                                const char *name, const char *group,
                                struct ppn_vm_assignment *assignment);
/* At the VM's node. `next` must be stored in one write with the name and the group. */
enum ppn_error node_ownership_check_naming(const struct node_pool *pool,
                                           const struct ppn_vm_info *info, const char *name,
                                           const char *group,
                                           const struct ppn_vm_assignment *assignment,
                                           struct ppn_vm_ownership *next,
                                           struct ppn_failure *failure) PPN_CHECK;

/* ---- moves ---- */

/* For a VM as the directory has it. `task` is the id of the move. */
enum ppn_error node_ownership_grant(const struct node_pool *pool, const struct node_vm *vm,
                                    const struct ppn_node_id *target,
                                    const struct ppn_request_id *task, struct ppn_vm_grant *grant,
                                    struct ppn_failure *failure) PPN_CHECK;
/* The grant as the target gets it: without the assignment, which comes with the release. */
struct ppn_vm_grant node_ownership_offer(const struct ppn_vm_grant *grant);
/* The source passes its copy. The target passes NULL, and the config that the source sent. */
enum ppn_error node_ownership_check_grant(const struct node_pool *pool,
                                          const struct ppn_vm_grant *grant,
                                          const struct ppn_vm_config *config,
                                          const struct ppn_vm_info *copy,
                                          struct ppn_failure *failure) PPN_CHECK;
/* The commit point of a move: checks the grant again, signs it, writes it, and only then sends it
 * to all members. After an error `done` is not called. */
enum ppn_error node_ownership_release(struct node_ownership *ownership,
                                      const struct ppn_vm_grant *grant,
                                      const struct ppn_vm_info *copy, node_ownership_fn *done,
                                      void *context, struct ppn_failure *failure) PPN_CHECK;
/* At the target: stores the released record of this grant. It may be repeated, also when the record
 * came by replication first. After an error `done` is not called. */
enum ppn_error node_ownership_accept(struct node_ownership *ownership,
                                     const struct ppn_vm_grant *grant,
                                     const struct ppn_ownership_record *record,
                                     node_ownership_fn *done, void *context,
                                     struct ppn_failure *failure) PPN_CHECK;

enum node_grant_state {
    NODE_GRANT_OPEN,     /* no record of its epoch or a later one is known here */
    NODE_GRANT_RELEASED, /* its record is the highest: node_owner_of */
    NODE_GRANT_OVERTAKEN /* another record is; the source must not run its copy either way */
};
enum node_grant_state node_ownership_grant_state(const struct node_pool *pool,
                                                 const struct ppn_vm_grant *grant);
/* What the target's copy says about itself. It is complete once the release is known here. */
struct ppn_vm_ownership node_ownership_of_grant(const struct node_pool *pool,
                                                const struct ppn_vm_grant *grant);

/* ---- takeovers ---- */

/* At a node with `operate` that is not rented. kind: TAKEOVER, or FAILOVER with this node as the
 * holder. */
enum ppn_error
node_ownership_grant_takeover(const struct node_pool *pool, const struct ppn_vm_info *info,
                              enum ppn_ownership_kind kind, const struct ppn_node_id *holder,
                              const struct ppn_request_id *task, struct ppn_vm_grant *grant,
                              struct ppn_failure *failure) PPN_CHECK;
/* At the holder: whether the grant gives it the VM, with this name and group, and is still open. */
enum ppn_error node_ownership_check_takeover(const struct node_pool *pool,
                                             const struct ppn_vm_grant *grant, const char *name,
                                             const char *group,
                                             struct ppn_failure *failure) PPN_CHECK;
/* The commit point: writes the record of a checked grant, and then sends it to all members. After an
 * error `done` is not called. */
enum ppn_error node_ownership_take(struct node_ownership *ownership,
                                   const struct ppn_vm_grant *grant, node_ownership_fn *done,
                                   void *context, struct ppn_failure *failure) PPN_CHECK;

/* ---- force, and the end; they need the right `operate`, except the end ---- */

/* This node takes the VM of its copy. `next` is for the copy, once `done` has reported success. */
enum ppn_error node_ownership_claim(struct node_ownership *ownership,
                                    const struct ppn_vm_info *copy,
                                    const struct ppn_vm_ownership *next, node_ownership_fn *done,
                                    void *context, struct ppn_failure *failure) PPN_CHECK;
/* Nobody has this VM from now on. */
enum ppn_error node_ownership_lose(struct node_ownership *ownership, const struct node_vm *vm,
                                   node_ownership_fn *done, void *context,
                                   struct ppn_failure *failure) PPN_CHECK;
/* This node has the VM by its record, and no copy of it any more. */
void node_ownership_end(struct node_ownership *ownership, const struct ppn_request_id *vm);

/* Whether the VM's highest record is on this node's disk. */
bool node_ownership_stored(const struct node_ownership *ownership, const struct ppn_request_id *vm);

/* Cancels the callbacks with this context. Their writes go on. */
void node_ownership_forget(struct node_ownership *ownership, const void *context);

/* ---- replication ---- */

enum ppn_error node_ownership_frame(struct node_ownership *ownership, struct node_link *link,
                                    const struct wire_peer_frame *frame) PPN_CHECK;
/* This member has come alive: compare records with it. */
void node_ownership_meet(struct node_ownership *ownership, const struct ppn_node_id *member);
/* Members or their rights changed, so records that were refused may be accepted now. */
void node_ownership_members(struct node_ownership *ownership);
/* Whether this node has all records of another member since it started, or has nobody to ask. */
bool node_ownership_synced(const struct node_ownership *ownership);
/* The same for this member. It may forget that after many others. */
bool node_ownership_compared(const struct node_ownership *ownership,
                             const struct ppn_node_id *member);
