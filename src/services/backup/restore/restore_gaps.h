// SPDX-License-Identifier: ISC
#pragma once

/* The gaps of a restore that accepted damage. They are stored as "damage" in the task's state, so
 * that its result still lists them after a restart. */

#include "node/tasks/tasks.h"
#include "services/backup/destination/restic.h"

/* Adds notes about the gaps that a fetch has reported, if any, and returns them or NULL. */
json_t *node_restore_note_gaps(struct node_task *task, const struct node_restic_result *result);
