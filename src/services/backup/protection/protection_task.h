// SPDX-License-Identifier: ISC
#pragma once

/* The task that extends a destination's object locks, and its route. The date is fixed when the task
 * begins, so its only step can be repeated after a crash. */

#include "node/tasks/tasks.h"

extern const struct node_task_kind extend_locks_kind;
