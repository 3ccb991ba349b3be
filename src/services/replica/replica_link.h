// SPDX-License-Identifier: ISC
#pragma once

/* What sources and targets share: the clock, sending messages, and the keys of file transfers. */

#include "node/pool/flows.h"
#include "vm/replica/core/replica_codec.h"

enum { NODE_REPLICA_TICK_MS = 1000 };

/* Returns the time for the cores, by a clock that counts sleep. */
int64_t node_replica_now_ms(void);
uint64_t node_replica_seed(void);

/* The message may be lost. */
void node_replica_send(const struct node_flows *flows, const struct ppn_node_id *to,
                       const struct wire_replica *message);

/* The transfer key of an increment or a pack is derived from the point, and that of a table from
 * the VM. */
enum node_replica_file { NODE_REPLICA_INCREMENT, NODE_REPLICA_PACK, NODE_REPLICA_CHECKSUMS };
struct ppn_hash node_replica_key(enum node_replica_file file, const struct ppn_request_id *vm,
                                 const struct replica_point *point);
struct ppn_hash node_replica_log_key(const struct ppn_request_id *vm, uint64_t log);

struct replica_point node_replica_point(const struct ppn_request_id *id);
struct ppn_request_id node_replica_point_id(const struct replica_point *point);

/* Returns the largest size of an increment for a disk of this size, with its qcow2 tables. */
uint64_t node_replica_increment_max(uint64_t disk_bytes);

/* The same for its table of checksums. */
uint64_t node_replica_table_max(uint64_t disk_bytes);

/* Logs a step of a round. Fault tests stop the daemon at these log lines. A `usual` round logs them
 * only at level debug. */
void node_replica_log_step(const char *vm, const char *step, bool usual);
