// SPDX-License-Identifier: ISC
#pragma once

/* Shared by the files behind ownership.h: ownership_store.c stores the records, ownership_sync.c
 * exchanges them, ownership_grant.c signs and checks them without any state, and ownership.c
 * combines these parts. */

#include "node/peers/peers.h"
#include "node/pool/pool.h"
#include "node/vms/ownership.h"
#include "pool/ownership/ownership.h"
#include "pool/ownership/table.h"

enum { NODE_OWNERSHIP_PULLS_MAX = 4, NODE_OWNERSHIP_COMPARED_MAX = 64 };

/* Asks one member for the records that this node is missing, a batch at a time. */
struct node_ownership_pull {
    struct node_ownership *ownership;
    struct node_exchange exchange;
    struct ppn_node_id member;
    struct ppn_request_id first;
    uint32_t batches;
};

struct node_ownership {
    struct node_ownership_config config;
    struct ownership_table table;
    struct node_ownership_write *writes; /* the pending writes to the disk */
    struct os_closure changed;
    struct os_timer rewrite;

    struct node_ownership_pull pulls[NODE_OWNERSHIP_PULLS_MAX];
    struct os_timer compare;
    bool synced;
    uint32_t compared_count; /* total so far; `compared` is a ring buffer */
    struct ppn_node_id compared[NODE_OWNERSHIP_COMPARED_MAX];
    struct ppn_instant compared_at[NODE_OWNERSHIP_COMPARED_MAX];
    struct ppn_instant complain_at;
};

/* ---- ownership_store.c ---- */

enum ppn_error node_ownership_store_open(struct node_ownership *ownership,
                                         struct ppn_failure *failure) PPN_CHECK;
void node_ownership_store_close(struct node_ownership *ownership);
/* Adopts a record that others have stored already. It takes effect immediately, and is written
 * soon. */
void node_ownership_learn(struct node_ownership *ownership,
                          const struct ppn_ownership_record *record);
/* The record takes effect once it is on the disk. Then `publish` is called, and `done` if set. */
typedef void node_ownership_publish_fn(struct node_ownership *ownership,
                                       const struct ppn_ownership_record *record);
enum ppn_error node_ownership_write(struct node_ownership *ownership,
                                    const struct ppn_ownership_record *record,
                                    node_ownership_publish_fn *publish, node_ownership_fn *done,
                                    void *context, struct ppn_failure *failure) PPN_CHECK;
/* Whether node_ownership_write is still writing a record of this VM. */
bool node_ownership_writing(const struct node_ownership *ownership,
                            const struct ppn_request_id *vm);

/* ---- ownership_grant.c ---- */

/* Calls ownership_check with the signers' permissions from the log. */
enum ownership_fault node_ownership_check(const struct node_pool *pool,
                                          const struct ppn_ownership_record *record,
                                          bool accepted_before);
/* Whether the record has all the signatures that its kind needs. */
bool node_ownership_signed(const struct node_pool *pool, const struct ppn_ownership_record *record);
/* Starts a new record, with the fields that every kind takes from the VM. */
struct ppn_ownership_record node_ownership_begin(const struct node_pool *pool,
                                                 const struct ppn_vm_info *info,
                                                 enum ppn_ownership_kind kind);
enum ppn_error node_ownership_refuse(enum ownership_fault fault,
                                     struct ppn_failure *failure) PPN_CHECK;

/* ---- ownership_sync.c ---- */

void node_ownership_sync_open(struct node_ownership *ownership);
void node_ownership_sync_close(struct node_ownership *ownership);
void node_ownership_push(struct node_ownership *ownership,
                         const struct ppn_ownership_record *record);
