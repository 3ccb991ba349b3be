// SPDX-License-Identifier: ISC
#pragma once

/* The parts of services/problem/find.h. The status and the list of nodes use the first two as well. */

#include "node/pool/flows.h"
#include "services/problem/core/judge.h"

/* Returns why this machine cannot work properly, for the field `problem` of its status. The text is
 * valid until the next call. */
struct problem_report node_problem_of_daemon(const struct node_flows *flows);

/* What `ppn nodes` says beside a member's state, or NULL. */
const char *node_state_detail(const struct gossip_member *member);

struct problem_subject node_problem_subject(const struct node_pool *pool,
                                            const struct ppn_node_id *id);
/* The log has already evaluated these problems itself. */
void node_problems_find_in_log(const struct node_pool *pool, const struct problem_subject *network,
                               struct problem_list *list);
void node_problems_find_here(const struct node_flows *flows, bool full, struct problem_list *list);
void node_problems_find_in_retries(const struct node_flows *flows, struct problem_list *list);
void node_problems_find_in_conflicts(const struct node_flows *flows,
                                     const struct problem_subject *pool, struct problem_list *list);
void node_problems_find_in_pcs(const struct node_flows *flows, const struct problem_subject *pool,
                               struct problem_list *list);
void node_problems_find_in_links(const struct node_flows *flows, struct problem_list *list);
void node_problems_find_in_members(const struct node_flows *flows, bool full,
                                   struct problem_pool *pool, struct problem_list *list);
void node_problems_find_in_destinations(const struct node_flows *flows, struct problem_pool *pool,
                                        struct problem_list *list);
