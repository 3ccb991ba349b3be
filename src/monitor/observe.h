// SPDX-License-Identifier: ISC
#pragma once

/* Finds the alert conditions in what this node knows: gossip, the members' disks, the lists of VMs and
 * the ownership records. Without `operate` it sees too little of the VMs, and leaves them to others. */

#include "monitor/core/notifier.h"

struct node_directory;
struct node_health;
struct node_keys;
struct node_pool;
struct node_state_keys;
struct ppn_vm_info;

enum { NODE_CONDITIONS_MAX = 2 * ALERT_LEDGER_MAX };

/* `waits` says whether a delayed change will delete backups of this VM, or with NULL of all VMs. It
 * fills in the level and the text. */
struct node_retention_source {
    bool (*waits)(const void *context, const struct ppn_vm_info *vm,
                  struct alert_condition *condition);
    const void *context;
};

/* The caller zeroes it, and sets the first six fields. */
struct node_observer {
    const struct node_pool *pool;
    const struct node_directory *directory;
    const struct node_health *health;
    const struct node_keys *keys;
    const struct node_state_keys *state_keys;
    const struct node_upgrade *upgrade;
    struct node_retention_source retention; /* may be zeros */
    struct alert_condition *conditions;
    uint32_t count, capacity;
};

/* The caller must still set the view's rank. The view is valid until the next call. */
struct alert_view node_observe(struct node_observer *observer);
void node_observer_free(struct node_observer *observer);
