// SPDX-License-Identifier: ISC
#pragma once

/* What the task of a move stores. */

#include <jansson.h>

#include "lib/model/ownership.h"
#include "services/move/core/move_source.h"

struct node_move_state {
    struct ppn_vm_grant grant;
    struct move_source_record record;
    bool named; /* the user named the target */
    bool accept_damage;
    /* The VM's state when the step began. Its ports, and whether it should run, may change during a
     * task. */
    bool wanted;
    uint32_t revision;
    bool on_replica;             /* the target builds the VM on its replica */
    struct ppn_request_id point; /* the replica's point, once OFFER or HALT has ended */
};

/* Returns NULL if memory runs out. */
json_t *node_move_state_json(const struct node_move_state *state);
bool node_move_state_read(const json_t *json, struct node_move_state *state);
