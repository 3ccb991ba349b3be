// SPDX-License-Identifier: ISC
#pragma once

/* What the two sides of a copy share: the flows that they work with, the clock, and the way to the
 * other side. */

#include "node/pool/pool.h"
#include "wire/replica.h"

/* They outlive the copies. */
struct node_replica_parts {
    struct node_pool *pool;
    struct node_time *time;
    struct node_peers *peers;
    struct node_transfers *transfers;
    struct node_images *images;
    struct node_ownership *ownership;
    struct node_directory *directory;
    struct node_spawn_target *spawn_target;
    struct node_own_vms *own_vms;
    struct node_keys *keys;
    struct node_tasks *tasks;
    struct vm_host *host;
};

enum { NODE_REPLICA_TICK_MS = 1000 };

/* The clock of the cores. */
int64_t node_replica_now_ms(void);
uint64_t node_replica_seed(void);

/* It may be lost. */
void node_replica_send(const struct node_replica_parts *parts, const struct ppn_node_id *to,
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
