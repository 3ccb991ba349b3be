// SPDX-License-Identifier: ISC
#pragma once

/* Opens the tunnel of a write log, and passes it to the log's receiver
 * (vm/replica/vm_replica_log.h). */

#include "lib/base/id.h"

struct node_target_log {
    const struct node_flows *flows;
    struct vm_replicas *store;
    struct ppn_request_id vm;
    const char *name;
    uint64_t id; /* the last log that the source requested */
    struct node_tunnel *tunnel;
};

/* Starts receiving the log with this id, and ends any other. The source's ASK must have been
 * admitted. */
void node_target_log_open(struct node_target_log *log, const struct ppn_node_id *source,
                          uint64_t id);
void node_target_log_stop(struct node_target_log *log);
