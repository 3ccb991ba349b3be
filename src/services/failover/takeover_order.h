// SPDX-License-Identifier: ISC
#pragma once

/* The JSON of a takeover order and of the offer from which it is made. The replica's machine makes
 * the offer. The node that got the request sends the order back, and the task stores it. No I/O. */

#include <jansson.h>

#include "lib/model/ownership.h"
#include "lib/model/vm.h"

struct node_takeover_order {
    struct ppn_vm_grant grant;
    struct ppn_node_id dead; /* the machine that had the VM */
    bool start;
    bool damaged; /* that machine is on, and must fence the VM (takeover_fence.h) */
};

/* Returns NULL if memory runs out. */
json_t *node_takeover_order_json(const struct node_takeover_order *order);
bool node_takeover_order_read(const json_t *object, struct node_takeover_order *order);

/* Write and read the VM that a member offers, and the machine from which its replica came. */
json_t *node_takeover_offer_json(const struct ppn_vm_info *info, const struct ppn_node_id *source);
bool node_takeover_offer_read(const json_t *offer, struct ppn_vm_info *info,
                              struct ppn_node_id *source);

bool node_takeover_unhex(const json_t *object, const char *key, uint8_t *bytes, size_t size);
