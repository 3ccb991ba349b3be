// SPDX-License-Identifier: ISC
#include "daemon/api/action_table.h"

#include "backup/routes.h"
#include "change/routes.h"
#include "clone/routes.h"
#include "failover/routes.h"
#include "monitor/routes.h"
#include "move/routes.h"
#include "node/api/action.h"
#include "replica/routes.h"

/* The routes of each subject, and those of this folder. The first route that matches wins. */
#define ACTIONS(X)                                                                                 \
    REPLICA_ROUTES(X)                                                                              \
    MOVE_ROUTES(X)                                                                                 \
    CLONE_ROUTES(X)                                                                                \
    BACKUP_ROUTES(X)                                                                               \
    FAILOVER_ROUTES(X)                                                                             \
    CHANGE_ROUTES(X)                                                                               \
    MONITOR_ROUTES(X)                                                                              \
    X(screen)                                                                                      \
    X(history)                                                                                     \
    X(encryption)                                                                                  \
    X(encryption_terms)                                                                            \
    X(encryption_key)                                                                              \
    X(encryption_paper)                                                                            \
    X(unlock)                                                                                      \
    X(device_unlock)                                                                               \
    X(devices)                                                                                     \
    X(paths)                                                                                       \
    X(own_events)                                                                                  \
    X(task_asker)                                                                                  \
    X(tasks)                                                                                       \
    X(task)                                                                                        \
    X(task_cancel)

#define DECLARE(name) extern const struct node_action node_action_##name;
#define LIST(name)    &node_action_##name,

ACTIONS(DECLARE)

static const struct node_action *const actions[] = {ACTIONS(LIST) NULL};

const struct api_action *node_action_route(size_t index)
{
    return actions[index] != NULL ? &actions[index]->route : NULL;
}

const struct node_serve_actions node_actions = {node_action_route, node_serve_action};

void node_actions_register(struct node_flows *flows)
{
    for (size_t i = 0; actions[i] != NULL; i++) {
        if (actions[i]->kind != NULL)
            node_tasks_register(flows->tasks, actions[i]->kind, flows);
    }
}
