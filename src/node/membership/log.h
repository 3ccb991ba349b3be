// SPDX-License-Identifier: ISC
#pragma once

/* Runs the admission core. An accepted entry is first written to the store, and then takes
 * effect. log_sync.h sends it to the other members. */

#include "admission/admission.h"
#include "admission/author.h"
#include "base/error.h"

struct node_pool;
struct node_time;
struct node_log;

/* Called in this order, once what they tell is durable. */
struct node_log_hooks {
    void *context;
    /* Members came or went; whose rights changed is among the added. */
    void (*members)(void *context, const struct ppn_node_id *added, uint32_t added_count,
                    const struct ppn_node_id *removed, uint32_t removed_count);
    /* The log has the entries first .. end - 1, perhaps none (admission_record_at). They were made
     * here, or else came from another node. */
    void (*committed)(void *context, uint32_t first, uint32_t end, bool made_here);
    /* This node is a member now, or no more. */
    void (*self)(void *context, bool member);
};

struct node_log_config {
    struct node_pool *pool; /* the log writes its name and what is known of the network */
    struct node_time *time;
    struct node_log_hooks hooks;
};

/* Reads the stored entries into pool->log. CORRUPT when one is damaged or refused: nothing is
 * guessed. */
enum ppn_error node_log_open(const struct node_log_config *config, struct node_log **log,
                             struct ppn_failure *failure) PPN_CHECK;
/* The loop is about to run: obey what the fold says of this node. */
void node_log_start(struct node_log *log);
void node_log_close(struct node_log *log);

/* Whether this key is an admin's by the log as it is now. */
bool node_log_admin(const struct node_log *log, const struct ppn_node_id *id);

/* Whether this log was compared with another member's since the start. A state directory may be an
 * old copy, and a key that signs two entries with one number is out for good: so neither the admin
 * key nor the node key signs an entry here before. True at once where the log names no other
 * member. */
bool node_log_latest(const struct node_log *log);
/* The same for the node key: BUSY, with words for a joiner or a person. */
enum ppn_error node_log_check_latest(const struct node_log *log,
                                     struct ppn_failure *failure) PPN_CHECK;
/* It was compared, or a person says that there is nobody left to compare it with. */
void node_log_set_latest(struct node_log *log);

/* Founds a network: genesis and this node's own admission, durable when it returns. Start-up only.
 * With an admin key that is elsewhere no key here can decide afterwards, and the node is admitted
 * as rented. */
enum ppn_error node_log_found(struct node_log *log, const char *network,
                              struct ppn_failure *failure) PPN_CHECK;

/* A joiner learnt which network it talks to: from now on only that one's genesis is accepted. Only
 * before the first entry. */
enum ppn_error node_log_pin(struct node_log *log, const struct ppn_hash *network,
                            struct ppn_failure *failure) PPN_CHECK;

/* Ingests an entry that was made here, or that a person handed in. done comes once it is durable
 * and obeyed, or with the failure; never from inside the call. */
typedef void node_log_done_fn(void *context, const struct ppn_failure *failure);
void node_log_submit(struct node_log *log, struct ppn_slice envelope, node_log_done_fn *done,
                     void *context);

/* An entry by this node that says who has a VM. REFUSED while the log may be old. */
enum ppn_error node_log_make_vm(const struct node_log *log, const struct admission_vm *vm,
                                struct admission_made *made, struct ppn_failure *failure) PPN_CHECK;

/* A batch (wire/log.h) from a member or a seed, which has proved that it is `sender`.
 * The first refusal is the sender's fault and is returned; what came before it stays. */
enum ppn_error node_log_batch(struct node_log *log, const struct ppn_node_id *sender,
                              struct ppn_slice batch, bool *more,
                              struct ppn_failure *failure) PPN_CHECK;

/* Calls fn once everything accepted so far is durable and obeyed. */
void node_log_settled(struct node_log *log, node_log_done_fn *done, void *context);
