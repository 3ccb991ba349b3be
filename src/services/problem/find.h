// SPDX-License-Identifier: ISC
#pragma once

/* Collects what this node knows, and passes it to the evaluators in problem/core, which find the
 * problems. Nothing is stored, so a restart loses nothing. It never waits for a member or a
 * disk. */

#include "services/problem/parts.h"

/* Adds the problems to `list`, unsorted. Without `full`, it skips the costly checks that raise no
 * alert: what-if, and everything that reads files. */
void node_problems_find(const struct node_flows *flows, bool full, struct problem_list *list);
