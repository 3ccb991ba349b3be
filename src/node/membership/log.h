// SPDX-License-Identifier: ISC
#pragma once

/* Runs the admission core. An accepted entry is first written to the store, and then takes
 * effect. log_sync.h sends it to the other members. */

#include "pool/admission/admission.h"
#include "pool/admission/author.h"
#include "lib/base/error.h"

struct node_pool;
struct node_time;
struct node_log;

/* The hooks are called in this order, after the change is on the disk. */
struct node_log_hooks {
    void *context;
    /* Members were added or removed. A member that changed, for example its rights, is in
     * `added`. */
    void (*members)(void *context, const struct ppn_node_id *added, uint32_t added_count,
                    const struct ppn_node_id *removed, uint32_t removed_count);
    /* The entries first .. end - 1 are new (admission_record_at); the range can be empty. made_here
     * is false if they came from another node. */
    void (*committed)(void *context, uint32_t first, uint32_t end, bool made_here);
    /* This node has become a member, or is no longer one. */
    void (*self)(void *context, bool member);
};

struct node_log_config {
    struct node_pool *pool; /* this flow sets the node's name and the network's data in it */
    struct node_time *time;
    struct node_log_hooks hooks;
};

/* Reads the stored entries into pool->log. CORRUPT: an entry is damaged or refused. No entry is
 * skipped. */
enum ppn_error node_log_open(const struct node_log_config *config, struct node_log **log,
                             struct ppn_failure *failure) PPN_CHECK;
/* Call it just before the loop runs. It calls hooks.self if this node is a member. */
void node_log_start(struct node_log *log);
void node_log_close(struct node_log *log);

/* Whether the log names this key as an admin now. */
bool node_log_admin(const struct node_log *log, const struct ppn_node_id *id);

/* Whether this log was compared with another member's log since the start. It is true at once if
 * there is no other member. Until then, neither the admin key nor the node key signs an entry here.
 * The state directory may be an old copy, and a key that uses a sequence number twice loses its
 * power forever. */
bool node_log_latest(const struct node_log *log);
/* The same check before the node key signs. BUSY, with a text for a joiner or a user. */
enum ppn_error node_log_check_latest(const struct node_log *log,
                                     struct ppn_failure *failure) PPN_CHECK;
/* Whether this peer may confirm that the local log is the latest. It needs the right `operate`,
 * unless no other member has it. After a false confirmation, the keys of this node could use a
 * sequence number twice. */
bool node_log_may_vouch(const struct node_pool *pool, const struct ppn_node_id *peer);
/* Marks the log as the latest: it was compared, or the user says that no other member is left. */
void node_log_set_latest(struct node_log *log);

/* Founds a network; only at start-up. The genesis and this node's admission are on the disk when it
 * returns. If the admin key is on another machine, this machine keeps no admin key, and the node is
 * admitted as rented. */
enum ppn_error node_log_found(struct node_log *log, const char *network,
                              struct ppn_failure *failure) PPN_CHECK;

/* Sets the network id that a joiner has learnt. From now on the log accepts only the genesis of
 * this network. CONFLICT: the log already has another genesis. */
enum ppn_error node_log_pin(struct node_log *log, const struct ppn_hash *network,
                            struct ppn_failure *failure) PPN_CHECK;

/* Ingests an entry that this node made or that a user submitted. `done` is called when the entry is
 * stored and has taken effect, or with the failure. It is never called from inside this call. */
typedef void node_log_done_fn(void *context, const struct ppn_failure *failure);
void node_log_submit(struct node_log *log, struct ppn_slice envelope, node_log_done_fn *done,
                     void *context);

/* An entry by this node that says who has a VM. REFUSED while the log may be old. */
enum ppn_error node_log_make_vm(const struct node_log *log, const struct admission_vm *vm,
                                struct admission_made *made, struct ppn_failure *failure) PPN_CHECK;

/* Ingests a batch (pool/wire/log.h) from a member or a seed that has proved to be `sender`. It stops at
 * the first refused entry and returns that error. The entries before it stay in the log. */
enum ppn_error node_log_batch(struct node_log *log, const struct ppn_node_id *sender,
                              struct ppn_slice batch, bool *more,
                              struct ppn_failure *failure) PPN_CHECK;

/* Calls `done` when all entries accepted so far are stored and have taken effect. */
void node_log_settled(struct node_log *log, node_log_done_fn *done, void *context);
