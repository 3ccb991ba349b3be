// SPDX-License-Identifier: ISC
#include "services/events/member_events.h"

#include <stdlib.h>
#include <string.h>

#include "node/api/rpc.h"
#include "node/pool/flows.h"
#include "services/events/events.h"
#include "services/history/json/history_entry.h"

enum {
    TIMEOUT_S = 15, /* three heartbeats */
    RETRY_TICKS = 3,
    LINE_MAX_BYTES = API_STREAM_QUEUE_MAX
};

struct source {
    struct node_rpc call;
    uint32_t rest_ticks;
};

struct node_member_events {
    const struct node_flows *flows;
    struct source sources[NODE_MEMBER_EVENTS_MAX];
    uint32_t count;
};

/* Overwrites the fields that name the sender, so that no member can speak for another. */
static json_t *set_sender(json_t *object, const char *name, const struct ppn_node_id *member)
{
    char id[PPN_HEX_MAX];
    ppn_hex(member->bytes, sizeof(member->bytes), id);
    (void)json_object_update_new(object, json_pack("{ss ss}", "node", name, "node_id", id));
    return object;
}

static void pass_on(void *context, const json_t *said)
{
    const struct source *source = context;
    const struct node_flows *flows = source->call.flows;
    const struct ppn_node_id *member = &source->call.member;
    const char *type = json_string_value(json_object_get(said, "type"));
    json_t *task = json_object_get(said, "task"), *event = NULL;
    char scratch[PPN_FINGERPRINT_TEXT];
    const char *name = node_member_name(flows->pool, member, scratch);
    struct history_entry entry;
    if (type == NULL)
        return;
    if (strcmp(type, "task-updated") == 0 && json_is_string(json_object_get(task, "id")))
        event = node_events_make(flows, type, "task", json_incref(set_sender(task, name, member)));
    else if (strcmp(type, "history") == 0 &&
             history_entry_read(json_object_get(said, "entry"), &entry))
        event = node_events_make(flows, type, "entry", history_entry_json(&entry, member, name));
    else if (strcmp(type, "paths-changed") == 0)
        event = node_events_make(flows, type, NULL, NULL);
    if (event != NULL)
        node_events_send(flows->events, set_sender(event, name, member), NULL);
}

static void on_end(void *context, json_t *, const struct ppn_failure *)
{
    struct source *source = context;
    source->rest_ticks = RETRY_TICKS;
}

static void tick_source(struct source *source)
{
    struct node_rpc *call = &source->call;
    if (node_rpc_is_open(call))
        node_rpc_give_credit(call);
    else if (source->rest_ticks > 0)
        source->rest_ticks--;
    else if (node_member_may_hear(call->flows->pool, &call->member) &&
             !node_rpc_send(call, WIRE_API_GET, "/v1/events/own", "", NULL))
        source->rest_ticks = RETRY_TICKS;
}

static void add_source(struct node_member_events *all, const struct ppn_node_id *member)
{
    for (uint32_t i = 0; i < all->count; i++)
        if (ppn_node_id_equal(&all->sources[i].call.member, member))
            return;
    struct source *source = &all->sources[all->count++];
    source->call = (struct node_rpc){.flows = all->flows,
                                     .member = *member,
                                     .timeout_s = TIMEOUT_S,
                                     .answer_max = LINE_MAX_BYTES,
                                     .context = source,
                                     .answered = on_end,
                                     .line = pass_on};
}

void node_member_events_tick(struct node_member_events *all)
{
    const struct node_pool *pool = all->flows->pool;
    struct node_member member;
    for (uint32_t cursor = 0;
         all->count < NODE_MEMBER_EVENTS_MAX && node_member_next(pool, &cursor, &member);) {
        if (!ppn_node_id_equal(&member.id, &pool->identity.id))
            add_source(all, &member.id);
    }
    for (uint32_t i = 0; i < all->count; i++)
        tick_source(&all->sources[i]);
}

struct node_member_events *node_member_events_open(const struct node_flows *flows)
{
    struct node_member_events *all = calloc(1, sizeof(*all));
    if (all != NULL)
        all->flows = flows;
    return all;
}

void node_member_events_close(struct node_member_events *all)
{
    for (uint32_t i = 0; all != NULL && i < all->count; i++)
        node_rpc_close(&all->sources[i].call);
    free(all);
}
