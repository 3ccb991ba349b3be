// SPDX-License-Identifier: ISC
#include "node/api/action_table.h"

#include "node/api/action.h"

/* One line for each action: `const struct node_action node_action_NAME`, defined in any file of
 * this folder. The first route that matches wins. */
#define ACTIONS(X)                                                                                 \
    X(stop)                                                                                        \
    X(kill)                                                                                        \
    X(start)                                                                                       \
    X(thaw)                                                                                        \
    X(screen)                                                                                      \
    X(restart)                                                                                     \
    X(change)                                                                                      \
    X(protect)                                                                                     \
    X(copy_update)                                                                                 \
    X(copies)                                                                                      \
    X(copy_discard)                                                                                \
    X(remove)                                                                                      \
    X(snapshots)                                                                                   \
    X(snapshot)                                                                                    \
    X(snapshot_remove)                                                                             \
    X(encrypt_plan)                                                                                \
    X(encrypt)                                                                                     \
    X(revert)                                                                                      \
    X(what_if)                                                                                     \
    X(what_if_node)                                                                                \
    X(drain)                                                                                       \
    X(takeover)                                                                                    \
    X(takeover_report)                                                                             \
    X(takeover_order)                                                                              \
    X(move)                                                                                        \
    X(clone)                                                                                       \
    X(export)                                                                                      \
    X(import)                                                                                      \
    X(backup)                                                                                      \
    X(backups)                                                                                     \
    X(increment)                                                                                   \
    X(errand)                                                                                      \
    X(places)                                                                                      \
    X(place_add)                                                                                   \
    X(place_forget)                                                                                \
    X(page)                                                                                        \
    X(restore)                                                                                     \
    X(proof)                                                                                       \
    X(schedule)                                                                                    \
    X(schedule_set)                                                                                \
    X(schedule_off)                                                                                \
    X(files)                                                                                       \
    X(files_remove)                                                                                \
    X(file_get)                                                                                    \
    X(file_put)                                                                                    \
    X(figures)                                                                                     \
    X(node_figures)                                                                                \
    X(vm_figures)                                                                                  \
    X(metrics)                                                                                     \
    X(alerts)                                                                                      \
    X(alert_add)                                                                                   \
    X(alert_remove)                                                                                \
    X(alert_test)                                                                                  \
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
