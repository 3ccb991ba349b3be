// SPDX-License-Identifier: ISC
#include "daemon/api/member_events.h"

#include <stdlib.h>
#include <string.h>

#include "base/features.h"
#include "daemon/api/events.h"
#include "daemon/api/history_entry.h"
#include "node/peers/peers.h"
#include "node/pool/flows.h"

enum {
    PATIENCE_S = 15, /* three heartbeats */
    RETRY_TICKS = 3,
    LINE_MAX_BYTES = API_STREAM_QUEUE_MAX
};

struct source {
    const struct node_flows *flows;
    struct source *next;
    struct ppn_node_id member;
    struct node_exchange exchange;
    uint32_t taken; /* bytes received and not yet returned to the window */
    uint32_t rest_ticks;
    char *line; /* the incomplete last line */
    size_t size;
};

struct node_member_events {
    const struct node_flows *flows;
    struct source *sources;
    uint32_t count;
};

static void forget_line(struct source *source)
{
    free(source->line);
    source->line = NULL;
    source->size = 0;
}

static void disconnect(struct source *source)
{
    node_exchange_close(&source->exchange, true, PPN_ERROR_CANCELLED, "no longer needed");
    forget_line(source);
    source->rest_ticks = RETRY_TICKS;
}

/* Overwrites the fields that name the sender, so that no member can speak for another. */
static json_t *set_sender(json_t *object, const char *name, const struct ppn_node_id *member)
{
    char id[PPN_HEX_MAX];
    ppn_hex(member->bytes, sizeof(member->bytes), id);
    (void)json_object_update_new(object, json_pack("{ss ss}", "node", name, "node_id", id));
    return object;
}

static void pass_on(const struct source *source, const json_t *said)
{
    const struct node_flows *flows = source->flows;
    const char *type = json_string_value(json_object_get(said, "type"));
    json_t *task = json_object_get(said, "task"), *event = NULL;
    char scratch[PPN_FINGERPRINT_TEXT];
    const char *name = node_member_name(flows->pool, &source->member, scratch);
    struct history_entry entry;
    if (type == NULL)
        return;
    if (strcmp(type, "task-updated") == 0 && json_is_string(json_object_get(task, "id")))
        event = node_events_make(flows, type, "task",
                                 json_incref(set_sender(task, name, &source->member)));
    else if (strcmp(type, "history") == 0 &&
             history_entry_read(json_object_get(said, "entry"), &entry))
        event = node_events_make(flows, type, "entry",
                                 history_entry_json(&entry, &source->member, name));
    else if (strcmp(type, "paths-changed") == 0)
        event = node_events_make(flows, type, NULL, NULL);
    if (event != NULL)
        node_events_send(flows->events, set_sender(event, name, &source->member), NULL);
}

static bool take_data(struct source *source, struct ppn_slice bytes)
{
    if (bytes.size > WIRE_API_WINDOW - source->taken)
        return false;
    source->taken += (uint32_t)bytes.size;
    while (bytes.size > 0) {
        const uint8_t *end = memchr(bytes.data, '\n', bytes.size);
        size_t part = end != NULL ? (size_t)(end - bytes.data) + 1 : bytes.size;
        char *line = source->size + part <= LINE_MAX_BYTES
                         ? realloc(source->line, source->size + part)
                         : NULL;
        if (line == NULL)
            return false;
        memcpy(line + source->size, bytes.data, part);
        source->line = line;
        source->size += part;
        bytes = ppn_slice(bytes.data + part, bytes.size - part);
        if (end == NULL)
            break;
        json_t *said = json_loadb(source->line, source->size, 0, NULL);
        forget_line(source);
        pass_on(source, said);
        json_decref(said);
    }
    return true;
}

static void on_frame(void *context, const struct wire_peer_frame *frame)
{
    if (frame->kind != WIRE_PEER_API_HEAD &&
        (frame->kind != WIRE_PEER_API_DATA || !take_data(context, frame->api_data)))
        disconnect(context);
}

static void on_end(void *context, enum ppn_error reason, const char *text)
{
    (void)reason;
    (void)text;
    disconnect(context);
}

static bool can_tell(const struct node_pool *pool, const struct ppn_node_id *member)
{
    struct ppn_profile profile;
    return node_member_may_hear(pool, member) && node_profile_by_id(pool, member, &profile) &&
           (profile.features & PPN_FEATURE_METRICS) != 0;
}

static void tick_source(struct source *source)
{
    static const char path[] = "/v1/events/own";
    const struct node_flows *flows = source->flows;
    if (node_exchange_is_open(&source->exchange)) {
        struct wire_peer_frame window = {.kind = WIRE_PEER_API_WINDOW, .window = source->taken};
        if (source->taken >= WIRE_API_WINDOW / 4 &&
            node_exchange_send(&source->exchange, &window) == PPN_OK)
            source->taken = 0;
    } else if (source->rest_ticks > 0) {
        source->rest_ticks--;
    } else if (can_tell(flows->pool, &source->member)) {
        struct wire_peer_frame first = {.kind = WIRE_PEER_API_REQUEST,
                                        .api_request = {.method = WIRE_API_GET,
                                                        .path = ppn_slice(path, sizeof(path) - 1),
                                                        .query = ppn_slice(path, 0),
                                                        .body = ppn_slice(path, 0)}};
        source->taken = 0;
        source->exchange =
            (struct node_exchange){.context = source, .on_frame = on_frame, .on_end = on_end};
        if (node_exchange_open(flows->peers, &source->member, &source->exchange,
                               ppn_seconds(PATIENCE_S), &first) != PPN_OK)
            source->rest_ticks = RETRY_TICKS;
    }
}

static void add_source(struct node_member_events *all, const struct ppn_node_id *member)
{
    struct source *source = all->sources;
    while (source != NULL && !ppn_node_id_equal(&source->member, member))
        source = source->next;
    source = source == NULL ? malloc(sizeof(*source)) : NULL;
    if (source == NULL)
        return;
    *source = (struct source){.flows = all->flows, .next = all->sources, .member = *member};
    all->sources = source;
    all->count++;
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
    for (struct source *source = all->sources; source != NULL; source = source->next)
        tick_source(source);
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
    while (all != NULL && all->sources != NULL) {
        struct source *source = all->sources;
        all->sources = source->next;
        disconnect(source);
        free(source);
    }
    free(all);
}
