// SPDX-License-Identifier: ISC
#pragma once

/* Reads the ownership records that are in force (lib/model/ownership.h). A VM without a record is on the
 * node that its assignment or the log names; a record overrides both. The node ids in a record may
 * be earlier identities (node_member_now), or no longer belong to a member.
 *
 * A record is valid until control returns to the loop. node/vms/ownership.h reports changes. */

#include <stdint.h>

#include "lib/model/ownership.h"

struct node_pool;

/* Returns the VM's highest record, even if it has ended. Returns NULL if the VM has no record, or
 * if a node of 0.2.0 has since written a log entry that contradicts the record. */
const struct ppn_ownership_record *node_owner_of(const struct node_pool *pool,
                                                 const struct ppn_request_id *vm);
/* Iterates over the records of existing VMs by id. Start with *cursor = 0. Returns NULL at the
 * end. */
const struct ppn_ownership_record *node_owner_next(const struct node_pool *pool, uint32_t *cursor);

/* Returns the highest record even if the log contradicts it. A new record must be higher. */
const struct ppn_ownership_record *node_owner_highest(const struct node_pool *pool,
                                                      const struct ppn_request_id *vm);
