// SPDX-License-Identifier: ISC
#pragma once

/* Ends the pin of a recovery point that has just been restored (vm/replica/core/replica_timeline.h).
 * If the point's machine cannot be reached, its problem remains until a user ends it. */

#include "lib/base/id.h"

struct node_flows;
struct node_recovery_unpin;

/* `done` is called once, from the loop, whatever the outcome. Returns NULL, and does not call it,
 * if the point is not pinned or memory is short. */
struct node_recovery_unpin *node_recovery_unpin_begin(const struct node_flows *flows,
                                                      const struct ppn_request_id *vm,
                                                      const struct ppn_node_id *target,
                                                      const char *point,
                                                      void (*done)(void *context), void *context);
/* NULL is allowed. */
void node_recovery_unpin_close(struct node_recovery_unpin *unpin);
