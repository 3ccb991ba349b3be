// SPDX-License-Identifier: ISC
#pragma once

/* Keeps the latest entries of this node's history in the store's table "meta", under "history/" and
 * an increasing number. An entry is written when its work begins or ends, and nothing waits
 * for the write.
 *
 *   what fails                what follows
 *   a write                   the entry is missing, or stays as it was; the work is not affected
 *   the daemon                a running entry becomes "unknown" at the next start; a task's entry
 *                             follows its task
 *   a newer or damaged entry  it is not shown, and is erased in its turn */

#include "services/history/json/history_entry.h"

struct node_flows;
struct node_history;
struct node_task;

enum { NODE_HISTORY_MAX = 4096 };

/* Call this after the tasks are loaded, and before the loop runs. Returns NULL if memory runs
 * out. */
struct node_history *node_history_open(const struct node_flows *flows);
/* NULL is allowed here and in the next three functions, which then do nothing. */
void node_history_close(struct node_history *history);

/* Stores the entry and sends it as an event. A new entry gets its number and time here. `asker` may
 * see it, as may members with `operate`. */
void node_history_write(struct node_history *history, struct history_entry *entry,
                        const struct ppn_node_id *asker);
/* Call this when a task has begun or changed. */
void node_history_task(struct node_history *history, const struct node_task *task);
/* Records which user asked for the task, unless that is already known. */
void node_history_task_actor(struct node_history *history, const struct ppn_request_id *id,
                             const struct api_actor *actor);

struct node_history_filter {
    int64_t before_unix_ms;
    const char *subject, *node; /* NULL matches any value */
    uint32_t limit;
};

/* Returns the stored entries that match the filter, newest first, as a JSON list. */
json_t *node_history_list(const struct node_history *history,
                          const struct node_history_filter *filter);
