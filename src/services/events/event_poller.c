// SPDX-License-Identifier: ISC
#include "services/events/event_poller.h"

#include <stdlib.h>

#include "lib/os/os_clock.h"
#include "node/api/action.h"
#include "node/vms/directory.h"
#include "services/events/events.h"
#include "services/events/member_events.h"
#include "services/failover/route_what_if.h"
#include "services/paths/action_paths.h"
#include "services/status/views.h"

enum {
    TICK_MS = 1000,
    HEARTBEAT_TICKS = 5,
    POLL_DELAY_MS = 50, /* changes tend to come in bursts */
    POLL_INTERVAL_MIN_MS = 500,
    /* A poll visits every VM, so the polls that only look for slow changes are spaced by the number
     * of VMs. Their cost then does not grow with the pool. */
    ROUTINE_MS_PER_VM = 200,
    ROUTINE_INTERVAL_MAX_MS = 30000,
    RECENT_S = 600, /* new watchers also get tasks that ended this recently */
    RECENT_MAX = 20
};

struct node_event_poller {
    const struct node_flows *flows;
    struct os_timer tick, poll_status, routine_poll;
    struct ppn_instant polled;
    uint32_t ticks, vm_count;
    json_t *status, *problems, *alarms,
        *what_if; /* as last sent; the status without its counters */
    uint64_t paths, revisions;
    struct node_member_events *members;
    bool newcomer; /* a new watcher needs the members' unfinished tasks */
};

static json_t *status_json(const struct node_flows *flows)
{
    static struct node_view_buffer buffer;
    return node_view_status(flows, &buffer);
}

static json_t *without_counters(json_t *status)
{
    json_t *steady = json_copy(status);
    (void)json_object_del(steady, "uptime_ms");
    (void)json_object_del(steady, "gossip");
    (void)json_object_del(steady, "relay");
    return steady;
}

/* Replaces *told with `now`, taking ownership of it, and returns whether they differed. */
static bool has_changed(json_t **told, json_t *now)
{
    bool changed = now != NULL && !json_equal(*told, now);
    json_decref(*told);
    *told = now;
    return changed;
}

static void tell_new_alarms(struct node_event_poller *poller, json_t *alarms)
{
    for (size_t i = 0; i < json_array_size(alarms); i++) {
        bool told = false;
        for (size_t k = 0; !told && k < json_array_size(poller->alarms); k++)
            told = json_equal(json_array_get(alarms, i), json_array_get(poller->alarms, k));
        if (!told)
            node_events_alarm(poller->flows->events, NULL, json_array_get(alarms, i));
    }
    (void)has_changed(&poller->alarms, json_incref(alarms));
}

static uint32_t count_people(const struct node_events *events)
{
    return node_events_watchers(events, NODE_WATCH_PLAIN) +
           node_events_watchers(events, NODE_WATCH_ALL);
}

static bool count_vm(void *context, const struct node_vm *)
{
    ((struct node_event_poller *)context)->vm_count++;
    return true;
}

static void poll_status(void *context)
{
    struct node_event_poller *poller = context;
    const struct node_flows *flows = poller->flows;
    if (count_people(flows->events) == 0)
        return;
    json_auto_t *status = status_json(flows);
    poller->polled = os_now(flows->pool->loop);
    os_timer_stop(&poller->routine_poll);
    poller->vm_count = 0;
    node_vm_each(flows->directory, count_vm, poller);
    tell_new_alarms(poller, json_object_get(status, "alarms"));
    if (node_events_watchers(flows->events, NODE_WATCH_ALL) == 0)
        return;
    json_t *problems = json_object_get(status, "problems");
    if (has_changed(&poller->status, without_counters(status)))
        node_events_send(flows->events,
                         node_events_make(flows, "status", "status", json_incref(status)), NULL);
    if (has_changed(&poller->problems, json_incref(problems)))
        node_events_send(flows->events,
                         node_events_make(flows, "problems", "problems", json_incref(problems)),
                         NULL);
    if (has_changed(&poller->what_if, node_what_if_pool(flows)))
        node_events_send(
            flows->events,
            node_events_make(flows, "what-if", "what_if", json_incref(poller->what_if)), NULL);
}

static void on_changed(void *context)
{
    struct node_event_poller *poller = context;
    int64_t since_ms = ppn_to_ms(ppn_between(poller->polled, os_now(poller->flows->pool->loop)));
    int64_t wait_ms = POLL_INTERVAL_MIN_MS - since_ms;
    if (!os_timer_armed(&poller->poll_status))
        os_timer_after(&poller->poll_status,
                       ppn_ms(wait_ms > POLL_DELAY_MS ? wait_ms : POLL_DELAY_MS));
}

static void on_routine(void *context)
{
    struct node_event_poller *poller = context;
    int64_t interval_ms = (int64_t)poller->vm_count * ROUTINE_MS_PER_VM;
    if (interval_ms > ROUTINE_INTERVAL_MAX_MS)
        interval_ms = ROUTINE_INTERVAL_MAX_MS;
    os_timer_at(&poller->routine_poll, ppn_after(poller->polled, ppn_ms(interval_ms)));
}

static json_t *task_event(const struct node_flows *flows, const struct node_task *task)
{
    return node_events_make(flows, "task-updated", "task", node_task_json(task));
}

static void tell_progress(struct node_event_poller *poller)
{
    const struct node_flows *flows = poller->flows;
    const struct node_task *task = NULL;
    uint64_t revisions = 0;
    while ((task = node_tasks_next(flows->tasks, task)) != NULL)
        revisions += node_task_revision(task);
    while (revisions != poller->revisions && (task = node_tasks_next(flows->tasks, task)) != NULL) {
        if (!node_task_finished(task))
            node_events_send(flows->events, task_event(flows, task), node_task_asker(task));
    }
    poller->revisions = revisions;
}

static void update_members(struct node_event_poller *poller)
{
    bool wanted = node_events_watchers(poller->flows->events, NODE_WATCH_ALL) > 0;
    if (!wanted || poller->newcomer) {
        node_member_events_close(poller->members);
        poller->members = NULL;
        poller->newcomer = false;
    }
    if (wanted && poller->members == NULL)
        poller->members = node_member_events_open(poller->flows);
    if (poller->members != NULL)
        node_member_events_tick(poller->members);
}

static void tick(void *context)
{
    struct node_event_poller *poller = context;
    const struct node_flows *flows = poller->flows;
    uint64_t paths = node_paths_digest(flows);
    update_members(poller);
    if (node_events_watchers(flows->events, NODE_WATCH_ALL) == 0 &&
        node_events_watchers(flows->events, NODE_WATCH_OWN) == 0)
        return;
    os_timer_after(&poller->tick, ppn_ms(TICK_MS));
    tell_progress(poller);
    if (paths != poller->paths)
        node_events_send(flows->events, node_events_make(flows, "paths-changed", NULL, NULL),
                         &flows->pool->identity.id);
    poller->paths = paths;
    if (++poller->ticks % HEARTBEAT_TICKS == 0) {
        node_events_heartbeat(flows->events);
        on_routine(poller); /* replicas age and alarms end without an event */
    }
}

static void greet_with_tasks(const struct node_flows *flows, struct node_watcher *watcher)
{
    const struct node_task *task = NULL;
    int64_t since_ms = os_clock_wall().unix_ms - (int64_t)RECENT_S * 1000;
    uint32_t later = 0;
    while ((task = node_tasks_next(flows->tasks, task)) != NULL)
        later += node_task_finished(task);
    while ((task = node_tasks_next(flows->tasks, task)) != NULL) {
        bool finished = node_task_finished(task);
        if (finished && later-- > RECENT_MAX)
            continue;
        json_t *event = task_event(flows, task);
        const json_t *updated = json_object_get(json_object_get(event, "task"), "updated_unix_ms");
        if (!finished || json_integer_value(updated) > since_ms)
            node_events_greet(watcher, event, node_task_asker(task));
        else
            json_decref(event);
    }
}

static void on_greet(void *context, struct node_watcher *watcher, enum node_watch what)
{
    struct node_event_poller *poller = context;
    const struct node_flows *flows = poller->flows;
    json_auto_t *status = what != NODE_WATCH_OWN ? status_json(flows) : NULL;
    json_t *alarms = json_object_get(status, "alarms"),
           *problems = json_object_get(status, "problems");
    for (size_t i = 0; i < json_array_size(alarms); i++)
        node_events_alarm(flows->events, watcher, json_array_get(alarms, i));
    if (status != NULL && count_people(flows->events) == 1)
        (void)has_changed(&poller->alarms, json_incref(alarms));
    if (what == NODE_WATCH_PLAIN)
        return;
    if (!os_timer_armed(&poller->tick))
        poller->paths = node_paths_digest(flows);
    if (what == NODE_WATCH_ALL) {
        json_t *what_if = node_what_if_pool(flows);
        /* If this watcher gets a newer state than the others, the next poll sends it to all. */
        if (!json_equal(poller->what_if, what_if))
            (void)has_changed(&poller->what_if, NULL);
        if (!json_equal(poller->problems, problems))
            (void)has_changed(&poller->problems, NULL);
        (void)has_changed(&poller->status, NULL);
        if (node_events_watchers(flows->events, NODE_WATCH_ALL) == 1) {
            (void)has_changed(&poller->status, without_counters(status));
            (void)has_changed(&poller->problems, json_incref(problems));
            (void)has_changed(&poller->what_if, json_incref(what_if));
        }
        node_events_greet(watcher, node_events_make(flows, "status", "status", json_incref(status)),
                          NULL);
        node_events_greet(
            watcher, node_events_make(flows, "problems", "problems", json_incref(problems)), NULL);
        node_events_greet(watcher, node_events_make(flows, "what-if", "what_if", what_if), NULL);
        poller->newcomer = true;
    }
    greet_with_tasks(flows, watcher);
    if (poller->newcomer || !os_timer_armed(&poller->tick))
        os_timer_after(&poller->tick, ppn_ms(0));
}

struct node_event_poller *node_event_poller_open(const struct node_flows *flows)
{
    struct node_event_poller *poller = calloc(1, sizeof(*poller));
    if (poller == NULL)
        return NULL;
    poller->flows = flows;
    os_timer_init(&poller->tick, flows->pool->loop, tick, poller);
    os_timer_init(&poller->poll_status, flows->pool->loop, poll_status, poller);
    os_timer_init(&poller->routine_poll, flows->pool->loop, on_changed, poller);
    node_events_hook(flows->events,
                     &(struct node_events_hooks){poller, on_greet, on_changed, on_routine});
    return poller;
}

void node_event_poller_close(struct node_event_poller *poller)
{
    if (poller == NULL)
        return;
    node_events_hook(poller->flows->events, &(struct node_events_hooks){.context = NULL});
    os_timer_stop(&poller->tick);
    os_timer_stop(&poller->poll_status);
    os_timer_stop(&poller->routine_poll);
    node_member_events_close(poller->members);
    json_decref(poller->status);
    json_decref(poller->problems);
    json_decref(poller->alarms);
    json_decref(poller->what_if);
    free(poller);
}

static void run_own_events(const struct node_call *call)
{
    node_events_subscribe(call->flows->events, call->request, NODE_WATCH_OWN, false);
}

const struct node_action node_action_own_events = {.no_vm = true, .run = run_own_events};
