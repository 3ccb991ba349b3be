// SPDX-License-Identifier: ISC
#pragma once

/* Writes problems as the API shows them, and derives the older `alarms` and `findings` from
 * them. */

#include <jansson.h>

#include "services/problem/core/list.h"

/* The maximum number of problems in each list of a status, in total and for one row of
 * problems.def. The first limit keeps an event within the size that the web UI accepts. */
enum { PROBLEMS_SHOWN_MAX = 96, PROBLEMS_SHOWN_OF_ROW_MAX = 24 };

/* Returns NULL if memory runs out. */
json_t *problem_json(const struct problem *problem);

/* Turns the result of problem_json into a finding of `ppn doctor`. The JSON may come from another
 * version of PPN. */
json_t *problem_json_finding(const json_t *problem);

/* Adds "problems", "implied_problems", "problems_left_out", "alarms" and "findings" to a status. The
 * list must be sorted. */
void problem_json_add_lists(json_t *status, const struct problem_list *list);
