// SPDX-License-Identifier: ISC
#pragma once

/* Sends magic packets: the shell of services/wake/core/wake_plan.h. */

#include "services/wake/core/wake_plan.h"

struct node_pool;

enum { NODE_WAKE_TARGETS_MAX = 256 }; /* further members that are down are not woken */

/* The owner embeds this struct, and initializes it with zeros. */
struct node_waker {
    struct wake_cut cut;
    uint32_t count;
    struct wake_target targets[NODE_WAKE_TARGETS_MAX];
    /* The laptops that vanished during a power cut without an announcement, and may be asleep. */
    uint32_t unheard_count;
    struct ppn_node_id unheard[NODE_WAKE_TARGETS_MAX];
};

/* Call it every few seconds. `in_cut` says that this machine has no mains power, or has just
 * started after losing power. */
void node_waker_step(struct node_waker *waker, const struct node_pool *pool, bool in_cut);

/* Broadcasts the packet in each IPv4 network of this machine in which the member had an address.
 * Returns false if there is no such network, or the member has not announced a MAC address. */
bool node_wake_send(const struct node_pool *pool, const struct ppn_node_id *member);
