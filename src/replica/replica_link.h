// SPDX-License-Identifier: ISC
#pragma once

/* What the two sides of a copy share: the clock, and the way to the
 * other side. */

#include "node/pool/flows.h"
#include "replica/core/replica_codec.h"

enum { NODE_REPLICA_TICK_MS = 1000 };

/* The clock of the cores. */
int64_t node_replica_now_ms(void);
uint64_t node_replica_seed(void);

/* It may be lost. */
void node_replica_send(const struct node_flows *flows, const struct ppn_node_id *to,
                       const struct wire_replica *message);

/* The keys of transfers. An increment and its pack go by their point, and a table by the VM. */
enum node_replica_file { NODE_REPLICA_INCREMENT, NODE_REPLICA_PACK, NODE_REPLICA_SUMS };
struct ppn_hash node_replica_key(enum node_replica_file file, const struct ppn_request_id *vm,
                                 const struct replica_point *point);

struct replica_point node_replica_point(const struct ppn_request_id *id);
struct ppn_request_id node_replica_point_id(const struct replica_point *point);

/* The most that an increment of a disk of this size takes, with its tables. */
uint64_t node_replica_increment_max(uint64_t disk_bytes);

/* Fault tests stop the daemon at these lines. A round of changes logs them only at level debug. */
void node_replica_log_step(const char *vm, const char *step, bool usual);
