// SPDX-License-Identifier: ISC
#pragma once

/* The target's two long operations: pulling a layer into the arriving VM, and preparing for a live
 * switch. */

#include "services/move/move_key.h"
#include "services/move/move_link.h"
#include "vm/migrate/vm_listen.h"

struct node_move_pull;
typedef void node_move_stage(struct node_move_pull *pull);

/* The caller embeds it, and sets the fields of the first group. */
struct node_move_pull {
    const struct node_flows *flows;
    const struct ppn_ownership_record *move;
    struct vm_arrival *arrival;
    uint64_t image_bytes, disk_bytes;    /* as the source's OFFER states them */
    bool on_replica;                     /* also from the OFFER */
    struct ppn_request_id point;         /* the replica's point, as the last PULL states it */
    struct vm_machine machine;           /* for node_move_pull_listen */
    uint8_t proof[NODE_MOVE_PROOF_SIZE]; /* the source's proof that it has the key */
    struct move_target *progress;
    vm_done_fn *done; /* called once for each piece of work; possibly from inside the call */
    void *context;

    node_move_stage *const *next;
    uint32_t layer;
    struct os_timer report_local_progress;
    struct node_pull *file;
    struct node_move_tunnels tunnels;
    struct node_move_wait key;
    bool fetching, awaits_tunnels, interrupted;
};

void node_move_pull_layer(struct node_move_pull *pull, uint32_t layer, bool last);
void node_move_pull_listen(struct node_move_pull *pull, uint32_t layer);
/* Makes the work in progress fail soon. */
void node_move_pull_interrupt(struct node_move_pull *pull);
/* `done` is not called afterwards. */
void node_move_pull_close(struct node_move_pull *pull);
