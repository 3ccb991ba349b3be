// SPDX-License-Identifier: ISC
#pragma once

/* The ownership records that count (base/ownership.h). A VM without one is where its assignment or
 * the log says. For a VM with one, what the log says about it is out of date. The ids in a record
 * may be earlier identities (node_member_now), or no members any more.
 *
 * A record is valid until control returns to the loop. node/vms/ownership.h reports changes. */

#include <stdbool.h>
#include <stdint.h>

#include "base/ownership.h"

struct node_pool;

/* The highest record of a VM, also an ended one. NULL: it has none, or a later entry in the log,
 * which a node of 0.2.0 wrote, says something else. */
const struct ppn_ownership_record *node_owner_of(const struct node_pool *pool,
                                                 const struct ppn_request_id *vm);
/* The same for all VMs that exist, by ascending id: start with *cursor = 0; NULL at the end. */
const struct ppn_ownership_record *node_owner_next(const struct node_pool *pool, uint32_t *cursor);

/* The highest record whatever the log says. A new record must be above it. */
const struct ppn_ownership_record *node_owner_highest(const struct node_pool *pool,
                                                      const struct ppn_request_id *vm);
