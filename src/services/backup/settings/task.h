// SPDX-License-Identifier: ISC
#pragma once

/* The task `restore-all`, which restores the ready items of a plan (plan.h) one at a time.
 *
 *   read --> apply --> apply ... --> end
 *
 * Its state has the "request", the "actor" who confirmed it, the "finished" items, and the current
 * "item" with its remaining steps. Each VM is restored by an ordinary `restore` task.
 *
 * Invariants:
 * 1. Settings come only from the backup that the request names, which is the one the owner previewed.
 * 2. A step is stored before it runs, unless it has a destination's secrets, and can be repeated.
 * 3. Each item is attempted once, so the task ends.
 *
 *   failure                           result
 *   an item fails                     the others continue; the task fails at the end, with the list
 *   the daemon or the power           the task reads the destination again and repeats its step. Items
 *                                     that still need the recovery phrase are reported
 *   the destination is offline        the task fails; after a restart it first retries for a while
 *   newer settings have appeared      the task fails without using them
 *   a VM's new machine is offline     the task waits until it returns or the owner cancels
 *   the owner cancels                 restored items stay, and the current VM's own task continues */

#include "api/api_actor.h"
#include "node/tasks/tasks.h"

extern const struct node_task_kind restore_all_kind;

/* Returns the task's first state, or NULL if memory runs out. */
json_t *restore_all_state(const json_t *request, const struct api_actor *actor);
