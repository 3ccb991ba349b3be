// SPDX-License-Identifier: ISC
#pragma once

/* Keeps one sender for each VM of this node that has a replica or should have one. */

#include "services/replica/sender.h"

/* The sender of a removed VM stays until all members with its replicas have answered. */
enum { NODE_SENDERS_MAX = 8 * PPN_VMS_MAX };

struct node_senders {
    const struct node_flows *flows;
    struct node_sender *first;
    uint32_t count;
    bool refresh_due;
    struct node_sync_shared sync;
    struct os_timer tick;
};

/* *senders must be zeroed, and must not move afterwards. */
void node_senders_open(struct node_senders *senders, const struct node_flows *flows);
void node_senders_close(struct node_senders *senders);

struct node_sender *node_senders_find(const struct node_senders *senders,
                                      const struct ppn_request_id *vm);
/* Finds the VM's sender and refreshes it. Returns NULL if there is none, or if it has nothing more
 * to do. */
struct node_sender *node_senders_current(struct node_senders *senders,
                                         const struct ppn_request_id *vm);
/* Schedules a refresh of all senders from the current VMs and members. */
void node_senders_schedule_refresh(struct node_senders *senders);
/* Does that refresh at once. It may free senders. */
void node_senders_refresh(struct node_senders *senders);
void node_senders_removed(struct node_senders *senders, const struct ppn_request_id *vm);
void node_senders_state(struct node_senders *senders, const struct ppn_node_id *from,
                        const struct wire_replica *message);
