// SPDX-License-Identifier: ISC
#include "services/backup/settings/collect.h"
#include "services/failover/leases.h"
#include "services/failover/takeover.h"
#include "services/move/drain.h"
#include "services/move/moves.h"
#include "services/problem/core/evaluate_retries.h"
#include "services/problem/parts.h"
#include "services/replica/replicas.h"

static void add_replica(const struct node_flows *flows, const struct node_replica *replica,
                        struct problem_list *list)
{
    const struct node_pool *pool = flows->pool;
    const struct ppn_failure *failure = node_leases_failing_takeover(flows->leases, &replica->vm);
    struct problem_subject owner = node_problem_subject(pool, &replica->source);
    struct problem_subject self = node_problem_subject(pool, &pool->identity.id);

    if (failure != NULL)
        problem_report_failover(list, &owner, replica->name, pool->name, failure);
    if (replica->undeletable != NULL)
        PROBLEM_ADD(list, REPLICA_UNDELETABLE, &self, replica->name, replica->undeletable);
}

struct search {
    const struct node_pool *pool;
    struct problem_list *list;
};

static void add_move(void *context, const char *vm, const struct node_move_stall *stall)
{
    const struct search *search = context;
    struct problem_subject node = node_problem_subject(search->pool, &stall->node);

    problem_report_move(search->list, &node, vm, &stall->failure);
}

void node_problems_find_in_retries(const struct node_flows *flows, struct problem_list *list)
{
    struct problem_subject self = node_problem_subject(flows->pool, &flows->pool->identity.id);
    struct node_replica replica;

    for (uint32_t cursor = 0;
         flows->replicas != NULL && node_replicas_next(flows->replicas, &cursor, &replica);)
        add_replica(flows, &replica, list);

    struct search search = {flows->pool, list};
    if (flows->moves != NULL) {
        node_moves_report(flows->moves, add_move, &search);
        node_drains_report(flows, add_move, &search);
    }

    for (const struct node_task *task = NULL;
         flows->tasks != NULL && (task = node_tasks_next(flows->tasks, task)) != NULL;)
        if (node_takeover_stuck(task) != NULL)
            problem_report_stuck_failover(list, &self, node_task_subject(task),
                                          node_takeover_stuck(task));

    problem_report_settings(list, &self, settings_backup_omitted(flows->backups));
}
