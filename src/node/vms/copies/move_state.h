// SPDX-License-Identifier: ISC
#pragma once

/* What the task of a move stores. */

#include <jansson.h>

#include "base/ownership.h"
#include "move/move_source.h"

struct node_move_state {
    struct ppn_vm_grant grant;
    struct move_source_record record;
    bool named; /* the user named the target */
    /* Of the VM when the step began. Its ports and its wish to run may change during a task. */
    bool wanted;
    struct ppn_hash config;
};

struct vm_departure;

/* Sets `wanted` and `config` from the VM as it is now. False: it is gone, or out of memory. */
bool node_move_state_look(struct node_move_state *state, const struct vm_departure *departure);

/* NULL: out of memory. */
json_t *node_move_state_json(const struct node_move_state *state);
bool node_move_state_read(const json_t *json, struct node_move_state *state);
