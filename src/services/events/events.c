// SPDX-License-Identifier: ISC
#include "services/events/events.h"
#include "node/pool/flows.h"

#include <stdlib.h>
#include <string.h>

#include "api/api_json.h"
#include "services/status/views.h"
#include "node/membership/gossip.h"
#include "node/membership/joins.h"
#include "node/membership/log.h"
#include "node/membership/time.h"
#include "node/tasks/tasks.h"
#include "node/vms/directory.h"
#include "lib/os/os_clock.h"
#include "node/api/vm_view.h"

enum {
    WATCHERS_MAX = 32,      /* of each: people on this machine, devices, members */
    BEHIND_MAX = 384 * 1024 /* bytes that a page or a member has not read */
};

struct node_watcher {
    struct node_events *events;
    struct node_watcher *next;
    struct api_request *request; /* NULL: it could not keep up */
    struct api_asker asker;
    enum node_watch what;
    struct node_vm_cursor cursor; /* of the present state */
    bool synced;
    bool brief; /* it gets "replica-times" instead of VMs in which only that time has advanced */
};

struct node_events {
    const struct node_flows *flows;
    struct node_events_hooks hooks;
    uint32_t count; /* of the watchers that are not OWN */
    struct node_watcher *watchers;
    struct node_view_buffer buffer;
    /* The times that brief watchers have not been sent yet, by VM ID, or NULL. They all belong to
     * one node, so there are at most PPN_VMS_MAX. */
    json_t *times;
    struct ppn_node_id times_node;
    struct os_closure send_times;
};

static void drop(struct node_watcher *watcher)
{
    struct node_watcher **at = &watcher->events->watchers;
    while (*at != watcher)
        at = &(*at)->next;
    *at = watcher->next;
    watcher->events->count -= watcher->what != NODE_WATCH_OWN;
    free(watcher);
}

static void on_gone(void *context, struct api_request *request)
{
    (void)request;
    drop(context);
}

/* NULL: out of memory. */
static json_t *stamped(struct api_event *event)
{
    event->time_monotonic_ns = os_clock_monotonic().ns;
    event->time_unix_ms = os_clock_wall().unix_ms;
    return api_json_event(event);
}

static bool may_see(const struct node_watcher *watcher, const struct ppn_node_id *asker)
{
    const struct ppn_node_id *member = &watcher->asker.member;
    return watcher->what != NODE_WATCH_OWN ||
           (asker != NULL && (watcher->asker.local || ppn_node_id_equal(asker, member) ||
                              node_member_operates(watcher->events->flows->pool, member)));
}

static void put(struct node_watcher *watcher, const json_t *event)
{
    if (watcher->request != NULL && api_stream_event_json(watcher->request, event) != PPN_OK)
        watcher->request = NULL;
}

enum audience { EVERY_WATCHER, NOT_PLAIN, BRIEF, NOT_BRIEF };

static bool is_among(const struct node_watcher *watcher, enum audience audience)
{
    if (audience == BRIEF || audience == NOT_BRIEF)
        return watcher->brief == (audience == BRIEF);
    return audience == EVERY_WATCHER || watcher->what != NODE_WATCH_PLAIN;
}

/* Takes the event over. asker: see node_events_send. */
static void spread(struct node_events *events, json_t *event, enum audience audience,
                   const struct ppn_node_id *asker)
{
    struct node_watcher *next = events->watchers;
    for (struct node_watcher *watcher = next; watcher != NULL; watcher = next) {
        next = watcher->next;
        if (is_among(watcher, audience) && may_see(watcher, asker))
            put(watcher, event);
        if (watcher->request == NULL)
            drop(watcher);
    }
    json_decref(event);
}

static void note_change(const struct node_events *events)
{
    if (events->hooks.changed != NULL && node_events_watchers(events, NODE_WATCH_ALL) > 0)
        events->hooks.changed(events->hooks.context);
}

static void tell_all(struct node_events *events, struct api_event *event)
{
    spread(events, stamped(event), EVERY_WATCHER, NULL);
    note_change(events);
}

json_t *node_events_make(const struct node_flows *flows, const char *type, const char *key,
                         json_t *value)
{
    char id[PPN_HEX_MAX];
    ppn_hex(flows->pool->identity.id.bytes, PPN_ID_SIZE, id);
    json_t *event =
        json_pack("{ss sI sI ss ss}", "type", type, "time_monotonic_ns",
                  (json_int_t)os_clock_monotonic().ns, "time_unix_ms",
                  (json_int_t)os_clock_wall().unix_ms, "node", flows->pool->name, "node_id", id);
    if (key == NULL || json_object_set_new(event, key, value) == 0)
        return event;
    json_decref(event);
    return NULL;
}

void node_events_send(struct node_events *events, json_t *event, const struct ppn_node_id *asker)
{
    spread(events, event, NOT_PLAIN, asker);
}

void node_events_greet(struct node_watcher *watcher, json_t *event, const struct ppn_node_id *asker)
{
    if (may_see(watcher, asker))
        put(watcher, event);
    json_decref(event);
}

void node_events_heartbeat(struct node_events *events)
{
    struct node_watcher *next = events->watchers;
    json_t *event = node_events_make(events->flows, "heartbeat", NULL, NULL);
    for (struct node_watcher *watcher = next; watcher != NULL; watcher = next) {
        next = watcher->next;
        if (watcher->what != NODE_WATCH_PLAIN)
            put(watcher, event);
        if (watcher->request == NULL)
            drop(watcher);
    }
    json_decref(event);
}

void node_events_member(struct node_events *events, const struct ppn_node_id *id)
{
    struct api_node_view view;
    char text[PPN_HEX_MAX];
    if (events == NULL || node_events_watchers(events, NODE_WATCH_ALL) == 0)
        return;
    note_change(events);
    if (node_view_node(events->flows, id, &events->buffer, &view)) {
        struct api_event event = {.type = API_EVENT_NODE_UPDATED, .node = &view};
        spread(events, stamped(&event), NOT_PLAIN, NULL);
        return;
    }
    json_t *event = node_events_make(events->flows, "node-removed", NULL, NULL);
    ppn_hex(id->bytes, sizeof(id->bytes), text);
    ppn_fingerprint(id, events->buffer.fingerprint);
    (void)json_object_update_new(
        event, json_pack("{ss ss}", "node", events->buffer.fingerprint, "node_id", text));
    spread(events, event, NOT_PLAIN, NULL);
}

static enum api_event_type state_event(enum api_node_state state)
{
    switch (state) {
    case API_NODE_ALIVE:
        return API_EVENT_NODE_ALIVE;
    case API_NODE_SUSPECT:
        return API_EVENT_NODE_SUSPECT;
    case API_NODE_DEAD:
        return API_EVENT_NODE_DEAD;
    case API_NODE_LEFT:
        return API_EVENT_NODE_LEFT;
    }
    return API_EVENT_NODE_UPDATED;
}

void node_events_gossip(struct node_events *events, const struct node_change *change)
{
    struct api_node_view view;
    struct api_event event = {.node = &view};
    if (events->count == 0 || !node_view_node(events->flows, &change->node, &events->buffer, &view))
        return;
    bool state = (change->what & GOSSIP_CHANGED_STATE) != 0;
    event.type = state ? state_event(view.state) : API_EVENT_NODE_UPDATED;
    spread(events, stamped(&event), EVERY_WATCHER, NULL);

    if (change->what != GOSSIP_CHANGED_LOAD)
        note_change(events);
    else if (events->hooks.load_changed != NULL && node_events_watchers(events, NODE_WATCH_ALL) > 0)
        events->hooks.load_changed(events->hooks.context);
}

static void send_times(void *context)
{
    struct node_events *events = context;
    const struct ppn_node_id *node = &events->times_node;
    char id[PPN_HEX_MAX], scratch[PPN_FINGERPRINT_TEXT];
    if (events->times == NULL)
        return;

    json_t *event = node_events_make(events->flows, "replica-times", "times", events->times);
    const char *name = node_member_name(events->flows->pool, node, scratch);
    events->times = NULL;
    ppn_hex(node->bytes, sizeof(node->bytes), id);
    (void)json_object_update_new(event, json_pack("{ss ss}", "node", name, "node_id", id));
    spread(events, event, BRIEF, NULL);
}

/* A node reports the times of all its VMs together, so they are collected into one event. */
static void collect_time(struct node_events *events, const struct node_vm *vm)
{
    char id[PPN_UUID_TEXT];
    int64_t unix_ms = node_time_local_ms(events->flows->time, &vm->node,
                                         vm->info.status.protection.replica_unix_ms);
    if (!ppn_node_id_equal(&vm->node, &events->times_node))
        send_times(events);
    if (events->times == NULL)
        events->times = json_object();

    events->times_node = vm->node;
    ppn_request_id_text(&vm->info.id, id);
    (void)json_object_set_new(events->times, id, json_integer(unix_ms));
    os_defer(events->flows->pool->loop, &events->send_times);
}

void node_events_replica_time(struct node_events *events, const struct node_vm *vm)
{
    uint32_t brief = 0;
    if (events == NULL)
        return;
    for (const struct node_watcher *one = events->watchers; one != NULL; one = one->next)
        brief += one->brief;

    if (brief < events->count) {
        struct api_vm_view view;
        struct api_event event = {.type = API_EVENT_VM_UPDATED, .vm = &view};
        node_view_vm(events->flows, vm, &events->buffer.vm, &view);
        spread(events, stamped(&event), NOT_BRIEF, NULL);
    }
    if (brief > 0)
        collect_time(events, vm);
}

void node_events_vm(struct node_events *events, const struct node_vm *vm, bool removed)
{
    struct api_vm_view view;
    struct api_event event = {.vm = &view};
    if (events == NULL || events->count == 0)
        return;
    send_times(events); /* sent later, they would overwrite this VM's newer state */
    event.type = removed ? API_EVENT_VM_REMOVED : API_EVENT_VM_UPDATED;
    node_view_vm(events->flows, vm, &events->buffer.vm, &view);
    tell_all(events, &event);
}

struct repeating {
    struct node_events *events;
    const struct ppn_node_id *node;
};

static bool repeat_vm(void *context, const struct node_vm *vm)
{
    const struct repeating *repeating = context;
    if (ppn_node_id_equal(&vm->node, repeating->node) && vm->info.status.state != PPN_VM_TRASHED)
        node_events_vm(repeating->events, vm, false);
    return true;
}

void node_events_vms_of(struct node_events *events, const struct ppn_node_id *node)
{
    if (events != NULL && events->count > 0)
        node_vm_each(events->flows->directory, repeat_vm, &(struct repeating){events, node});
}

void node_events_task(struct node_events *events, const struct node_task *task)
{
    if (events == NULL || events->watchers == NULL)
        return;
    struct api_event event = {.type = API_EVENT_TASK_UPDATED, .task = node_task_json(task)};
    if (event.task != NULL)
        spread(events, stamped(&event), EVERY_WATCHER, node_task_asker(task));
    json_decref(event.task);
}

static json_t *join_event(struct node_events *events, const struct node_join *join, bool ended)
{
    struct api_join_view view;
    struct api_event event = {.type = ended ? API_EVENT_JOIN_ENDED : API_EVENT_JOIN_REQUESTED,
                              .join = &view};
    node_view_join(events->flows, join, &events->buffer, &view);
    json_t *json = stamped(&event);
    node_view_join_origin(join, json_object_get(json, "join"));
    return json;
}

void node_events_join(struct node_events *events, const struct node_join *join, bool ended)
{
    if (events->count == 0)
        return;
    spread(events, join_event(events, join, ended), EVERY_WATCHER, NULL);
    note_change(events);
}

void node_events_alarms(struct node_events *events)
{
    if (events != NULL && events->count > 0 && events->hooks.changed != NULL)
        events->hooks.changed(events->hooks.context);
}

void node_events_log_entry(struct node_events *events, uint32_t index)
{
    struct api_log_entry_view view;
    struct api_event event = {.type = API_EVENT_LOG_ENTRY, .entry = &view};
    if (events == NULL || events->count == 0)
        return;
    node_view_entry(events->flows, index, &events->buffer, &view);
    tell_all(events, &event);
    node_events_alarms(events);
}

/* ---- the present state, for one new watcher ---- */

static void tell_one(struct node_watcher *watcher, struct api_event *event)
{
    json_t *json = stamped(event);
    put(watcher, json);
    json_decref(json);
}

void node_events_alarm(struct node_events *events, struct node_watcher *watcher, json_t *alarm)
{
    struct api_event event = {.type = API_EVENT_ALARM, .alarm = alarm};
    if (watcher != NULL)
        tell_one(watcher, &event);
    else
        spread(events, stamped(&event), EVERY_WATCHER, NULL);
}

static bool tell_vm(void *context, const struct node_vm *vm)
{
    struct node_watcher *watcher = context;
    struct api_vm_view view;
    struct api_event event = {.type = API_EVENT_VM_UPDATED, .vm = &view};
    node_view_vm(watcher->events->flows, vm, &watcher->events->buffer.vm, &view);
    tell_one(watcher, &event);
    return watcher->request != NULL;
}

static void tell_nodes(struct node_watcher *watcher)
{
    struct node_events *events = watcher->events;
    const struct node_flows *flows = events->flows;
    struct node_member member;
    const struct node_join *join;
    uint32_t cursor = 0;
    while (node_member_next(flows->pool, &cursor, &member)) {
        struct api_node_view view;
        struct api_event event = {.node = &view};
        if (node_view_node(flows, &member.id, &events->buffer, &view)) {
            event.type = state_event(view.state);
            tell_one(watcher, &event);
        }
    }
    for (uint32_t i = 0; (join = node_joins_at(flows->joins, i)) != NULL; i++) {
        json_auto_t *event = join_event(events, join, false);
        put(watcher, event);
    }
}

static void tell_rest(struct node_watcher *watcher)
{
    struct node_events *events = watcher->events;
    if (events->hooks.greet != NULL)
        events->hooks.greet(events->hooks.context, watcher, watcher->what);
    tell_one(watcher, &(struct api_event){.type = API_EVENT_SYNCED});
    watcher->synced = true;
}

static void tell_more(void *context, struct api_request *request)
{
    struct node_watcher *watcher = context;
    const struct node_directory *directory = watcher->events->flows->directory;
    if (watcher->synced)
        return;
    api_stream_set_room(request, API_EVENT_QUEUE_MAX);
    while (watcher->request != NULL && !watcher->synced && !api_stream_pause(request)) {
        if (watcher->what == NODE_WATCH_OWN ||
            !node_vm_each_part(directory, &watcher->cursor, tell_vm, watcher))
            tell_rest(watcher);
    }
    if (watcher->request == NULL)
        drop(watcher);
    else if (watcher->what != NODE_WATCH_PLAIN)
        api_stream_set_room(request, BEHIND_MAX);
}

static bool is_device(const struct api_asker *asker)
{
    return strcmp(asker->actor.via, "device") == 0;
}

void node_events_subscribe(struct node_events *events, struct api_request *request,
                           enum node_watch what, bool brief)
{
    const struct api_asker asker = api_request_asker(request);
    uint32_t alike = 0;
    for (const struct node_watcher *other = events->watchers; other != NULL; other = other->next)
        alike += other->asker.local == asker.local && is_device(&other->asker) == is_device(&asker);
    struct node_watcher *watcher = alike < WATCHERS_MAX ? malloc(sizeof(*watcher)) : NULL;
    if (watcher == NULL) {
        api_reply_error(request, PPN_ERROR_FULL,
                        "%d programs are already watching events; end one of them", WATCHERS_MAX);
        return;
    }
    *watcher = (struct node_watcher){.events = events,
                                     .next = events->watchers,
                                     .request = request,
                                     .asker = asker,
                                     .what = what,
                                     .brief = brief};
    events->watchers = watcher;
    api_request_watch(
        request, &(struct api_watch){.context = watcher, .writable = tell_more, .gone = on_gone});
    if (what != NODE_WATCH_OWN) {
        events->count++;
        tell_nodes(watcher);
    }
    if (watcher->request != NULL)
        tell_more(watcher, request);
    else
        drop(watcher);
}

void node_events_hook(struct node_events *events, const struct node_events_hooks *hooks)
{
    events->hooks = *hooks;
}

uint32_t node_events_watchers(const struct node_events *events, enum node_watch what)
{
    uint32_t count = 0;
    for (const struct node_watcher *one = events->watchers; one != NULL; one = one->next)
        count += one->what == what;
    return count;
}

struct node_events *node_events_open(const struct node_flows *flows)
{
    struct node_events *events = calloc(1, sizeof(*events));
    if (events == NULL)
        return NULL;
    events->flows = flows;
    os_closure_init(&events->send_times, send_times, events);
    return events;
}

void node_events_close(struct node_events *events)
{
    if (events == NULL)
        return;
    os_defer_cancel(events->flows->pool->loop, &events->send_times);
    json_decref(events->times);
    free(events);
}
