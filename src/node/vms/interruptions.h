// SPDX-License-Identifier: ISC
#pragma once

/* An interruption record says that a failover's verdict was "interrupted". Every member stores it,
 * so the VM's old machine learns the verdict from any of them, without the failover's task.
 *
 * It has the form of a removal record (pool/ownership/removal.h) for the node zero, which is no member.
 * `epoch` is the one that the failover began. */

#include <stdint.h>

#include "lib/base/id.h"

struct node_ownership;
struct node_pool;

bool node_interruption_recorded(const struct node_pool *pool, const struct ppn_request_id *vm,
                                uint64_t epoch);

/* Does nothing if the pool has the record, or if this node may not sign one. */
void node_interruption_record(struct node_ownership *ownership, const struct ppn_request_id *vm,
                              uint64_t epoch);
