// SPDX-License-Identifier: ISC
#pragma once

/* Finds the replicas that the pool expects on this machine, but that are missing, for example
 * because the machine's files were restored from an older backup. It reports each one to the VM's
 * owner, which would otherwise rely on that replica until its next round. */

#include "services/replica/targets.h"

struct node_absent_replicas {
    const struct node_targets *targets;
    struct os_timer timer;
    uint32_t check_count;
};

/* *absent must not move afterwards. */
void node_absent_replicas_open(struct node_absent_replicas *absent,
                               const struct node_targets *targets, const struct node_flows *flows);
void node_absent_replicas_close(struct node_absent_replicas *absent);
