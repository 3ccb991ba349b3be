// SPDX-License-Identifier: ISC
#pragma once

/* A problem that is caused by a lack of disk space also says what uses that space. Its advice
 * names the machine, which may be the replica's rather than the VM's. */

#include "services/problem/core/list.h"

/* Returns the machine that is short of space, or NULL if the problem has another cause. */
const char *problem_space_node(const struct problem *problem);

/* Adds `space` to each problem in the list that is about the space on `node`. */
void problem_explain_space(struct problem_list *list, const char *node,
                           const struct ppn_space *space);

/* Appends what uses the space, and what can be freed, to the problem's fix in `text`. */
void problem_append_space(const struct problem *problem, char text[static PROBLEM_SENTENCE]);
