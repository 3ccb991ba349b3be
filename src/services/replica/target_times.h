// SPDX-License-Identifier: ISC
#pragma once

/* A round without changes only advances the time of a replica's data. Writing that to each replica's
 * own files would keep the disk busy, so the times of all replicas share one row in the view.
 *
 * Each time is stored with its point, and applies only to a replica that has that point. If the row
 * is lost, replicas seem older than they are, and never newer. */

#include "services/replica/target.h"

struct store;

/* After a crash, the data of a replica seems at most this much older. */
enum { NODE_TARGET_TIMES_S = 900 };

/* Writes the row if the time of any replica in the list has moved by NODE_TARGET_TIMES_S, in either
 * direction. */
void node_target_times_store(struct store *store, struct node_target *first);
/* Applies the row to the replicas. Call it before their targets are created. */
void node_target_times_restore(struct store *store, struct vm_replicas *replicas);
