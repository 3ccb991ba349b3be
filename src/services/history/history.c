// SPDX-License-Identifier: ISC
#include "services/history/history.h"

#include <stdlib.h>
#include <string.h>

#include "lib/os/os_clock.h"
#include "node/pool/flows.h"
#include "node/tasks/tasks.h"
#include "services/events/events.h"

static const char prefix[] = "history/";

enum {
    VERSION = 1,
    PREFIX_SIZE = sizeof(prefix) - 1,
    KEY_SIZE = PREFIX_SIZE + sizeof(uint64_t),
    VALUE_MAX = 2048,
    TIE_MS = 1000
};

struct node_history {
    const struct node_flows *flows;
    uint64_t last;
    int64_t last_unix_ms, last_clock_ms; /* the last entry's time, and what the clock said then */
};

/* The number is big-endian, so that a scan finds the entries in their order. */
static struct ppn_slice key_of(uint64_t number, uint8_t key[static KEY_SIZE])
{
    memcpy(key, prefix, PREFIX_SIZE);
    for (size_t i = 0; i < sizeof(number); i++)
        key[KEY_SIZE - 1 - i] = (uint8_t)(number >> 8 * i);
    return ppn_slice(key, KEY_SIZE);
}

static uint64_t oldest(const struct node_history *history)
{
    return history->last > NODE_HISTORY_MAX ? history->last - NODE_HISTORY_MAX + 1 : 1;
}

static json_t *own_json(const struct node_history *history, const struct history_entry *entry)
{
    const struct node_pool *pool = history->flows->pool;
    return history_entry_json(entry, &pool->identity.id, pool->name);
}

static bool decode(struct ppn_slice value, struct history_entry *entry)
{
    json_auto_t *json = json_loadb((const char *)value.data, value.size, 0, NULL);
    return json_integer_value(json_object_get(json, "version")) == VERSION &&
           history_entry_read(json, entry);
}

/* Numbers the entry. Its time is unique, so that paging with "before" misses no entry. In a burst
 * the times run ahead of the clock; they go back only if the clock itself is set back. */
static void number(struct node_history *history, struct history_entry *entry)
{
    int64_t now = os_clock_wall().unix_ms, last = history->last_unix_ms;
    bool set_back = now <= history->last_clock_ms - TIE_MS;
    entry->number = ++history->last;
    entry->unix_ms = history->last_unix_ms = now <= last && !set_back ? last + 1 : now;
    history->last_clock_ms = now;
}

void node_history_write(struct node_history *history, struct history_entry *entry,
                        const struct ppn_node_id *asker)
{
    uint8_t key[KEY_SIZE];
    char text[VALUE_MAX];
    struct store_batch batch;
    if (history == NULL)
        return;
    store_batch_init(&batch);
    if (entry->number < oldest(history)) {
        number(history, entry);
        if (oldest(history) > 1)
            store_batch_delete(&batch, STORE_META, key_of(oldest(history) - 1, key));
    }
    json_t *json = own_json(history, entry), *stored = json_copy(json);
    size_t size = json_object_set_new(stored, "version", json_integer(VERSION)) == 0
                      ? json_dumpb(stored, text, sizeof(text), JSON_COMPACT)
                      : 0;
    if (size > 0 && size <= sizeof(text))
        store_batch_put(&batch, STORE_META, key_of(entry->number, key), ppn_slice(text, size));
    store_commit(history->flows->pool->store, &batch, NULL, NULL);
    json_decref(stored);
    node_events_send(history->flows->events,
                     node_events_make(history->flows, "history", "entry", json), asker);
}

/* ---- tasks ---- */

static const char *request_action(const struct node_task *task)
{
    const struct node_task_kind *kind = node_task_kind_of(task);
    return kind != NULL ? kind->request_action : NULL;
}

static void write_task(struct node_history *history, struct node_task *task)
{
    struct node_task_origin origin = *node_task_origin(task);
    struct history_entry entry = {.number = origin.entry, .unix_ms = origin.unix_ms};
    json_t *json = node_task_json(task);
    const json_t *error = json_object_get(json, "error");
    const char *code = json_string_value(json_object_get(error, "code"));
    if (json == NULL)
        return;
    (void)api_actor_read(origin.via, origin.who, &entry.actor);
    history_text(entry.node, sizeof(entry.node),
                 json_string_value(json_object_get(json, "asked_by")));
    history_text(entry.action, sizeof(entry.action),
                 request_action(task) != NULL ? request_action(task) : node_task_kind_name(task));
    history_text(entry.subject, sizeof(entry.subject), node_task_subject(task));
    ppn_request_id_text(node_task_id(task), entry.task);
    if (!node_task_finished(task)) {
        entry.result = HISTORY_RUNNING;
    } else if (code == NULL) {
        entry.result = HISTORY_DONE;
        history_text(entry.note, sizeof(entry.note),
                     json_string_value(json_object_get(json_object_get(json, "result"), "note")));
    } else if (strcmp(code, ppn_error_name(PPN_ERROR_CANCELLED)) == 0) {
        entry.result = HISTORY_CANCELLED;
    } else {
        entry.result = HISTORY_FAILED;
        history_text(entry.code, sizeof(entry.code), code);
        history_text(entry.message, sizeof(entry.message),
                     json_string_value(json_object_get(error, "message")));
    }
    json_decref(json);
    node_history_write(history, &entry, node_task_asker(task));
    origin.entry = entry.number;
    origin.unix_ms = entry.unix_ms;
    node_task_set_origin(task, &origin);
}

void node_history_task(struct node_history *history, const struct node_task *task)
{
    if (history == NULL || (node_task_origin(task)->entry != 0 && !node_task_finished(task)))
        return;
    if (node_task_origin(task)->entry == 0 && request_action(task) != NULL &&
        !node_task_resumed(task))
        return;

    struct node_task *own = node_tasks_find(history->flows->tasks, node_task_id(task));
    if (own != NULL)
        write_task(history, own);
}

static void set_actor(struct node_task_origin *origin, const struct api_actor *actor)
{
    history_text(origin->via, sizeof(origin->via), actor->via);
    history_text(origin->who, sizeof(origin->who), actor->who);
}

void node_history_task_actor(struct node_history *history, const struct ppn_request_id *id,
                             const struct api_actor *actor)
{
    struct node_task *task = history != NULL ? node_tasks_find(history->flows->tasks, id) : NULL;
    if (task == NULL || node_task_origin(task)->via[0] != '\0')
        return;
    struct node_task_origin origin = *node_task_origin(task);
    set_actor(&origin, actor);
    node_task_set_origin(task, &origin);
    write_task(history, task);
    node_events_task(history->flows->events, task);
}

/* ---- reading ---- */

static bool contains(struct ppn_slice value, const char *text)
{
    return memmem(value.data, value.size, text, strlen(text)) != NULL;
}

static bool fits(const char *wanted, const char *text)
{
    return wanted == NULL || strcmp(wanted, text) == 0;
}

/* Reads a field without parsing the JSON, because parsing all entries would block the loop. Quotes
 * within texts are escaped, so `key` with its quotes is found only as a key. */
static const char *peek(struct ppn_slice value, const char *key, size_t size)
{
    const uint8_t *at = memmem(value.data, value.size, key, strlen(key));
    bool complete = at != NULL && (size_t)(at - value.data) + strlen(key) + size < value.size;
    return complete ? (const char *)at + strlen(key) : NULL;
}

static bool may_fit(struct ppn_slice value, const struct node_history_filter *filter)
{
    const char *time = peek(value, "\"time_unix_ms\":", 0);
    return time != NULL && strtoll(time, NULL, 10) < filter->before_unix_ms &&
           (filter->subject == NULL || contains(value, filter->subject)) &&
           (filter->node == NULL || contains(value, filter->node));
}

json_t *node_history_list(const struct node_history *history,
                          const struct node_history_filter *filter)
{
    json_t *list = json_array();
    for (uint64_t at = history->last;
         at >= oldest(history) && json_array_size(list) < filter->limit; at--) {
        uint8_t key[KEY_SIZE];
        char text[VALUE_MAX + 1];
        size_t size = 0;
        struct history_entry entry;
        if (store_get_copy(history->flows->pool->store, STORE_META, key_of(at, key), text,
                           VALUE_MAX, &size) != PPN_OK)
            continue;
        text[size] = '\0';
        if (may_fit(ppn_slice(text, size), filter) && decode(ppn_slice(text, size), &entry) &&
            fits(filter->subject, entry.subject) && fits(filter->node, entry.node))
            (void)json_array_append_new(list, own_json(history, &entry));
    }
    return list;
}

/* ---- opening ---- */

static uint64_t number_of(struct ppn_slice key)
{
    uint64_t value = 0;
    for (size_t i = PREFIX_SIZE; key.size == KEY_SIZE && i < KEY_SIZE; i++)
        value = value << 8 | key.data[i];
    return value;
}

static bool find_last(void *context, struct ppn_slice key, struct ppn_slice, enum ppn_error)
{
    struct node_history *history = context;
    if (number_of(key) > history->last)
        history->last = number_of(key);
    return true;
}

static struct node_task *task_of(const struct node_history *history, struct ppn_slice value)
{
    char text[PPN_UUID_TEXT] = "";
    struct ppn_request_id id;
    const char *at = peek(value, "\"task\":\"", sizeof(text) - 1);
    if (at != NULL)
        memcpy(text, at, sizeof(text) - 1);
    return ppn_request_id_parse(text, &id) == PPN_OK ? node_tasks_find(history->flows->tasks, &id)
                                                     : NULL;
}

/* At startup: erases leftover old entries, links each task to its entry, and closes the other
 * entries that were still running. */
static bool settle(void *context, struct ppn_slice key, struct ppn_slice value,
                   enum ppn_error error)
{
    struct node_history *history = context;
    struct history_entry entry;
    if (number_of(key) < oldest(history)) {
        struct store_batch batch;
        store_batch_init(&batch);
        store_batch_delete(&batch, STORE_META, key);
        store_commit(history->flows->pool->store, &batch, NULL, NULL);
        return true;
    }
    if (error != PPN_OK)
        return true;
    struct node_task *task = task_of(history, value);
    bool ran = contains(value, "\"result\":\"running\"");
    if ((task == NULL && !ran) || !decode(value, &entry))
        return true;
    if (task == NULL) {
        entry.result = HISTORY_UNKNOWN;
        node_history_write(history, &entry, &history->flows->pool->identity.id);
        return true;
    }
    struct node_task_origin origin = {.entry = entry.number, .unix_ms = entry.unix_ms};
    set_actor(&origin, &entry.actor);
    node_task_set_origin(task, &origin);
    if (ran && node_task_finished(task))
        write_task(history, task);
    return true;
}

struct node_history *node_history_open(const struct node_flows *flows)
{
    const struct ppn_slice keys = ppn_slice(prefix, PREFIX_SIZE);
    struct node_history *history = calloc(1, sizeof(*history));
    if (history == NULL)
        return NULL;
    history->flows = flows;
    if (store_scan(flows->pool->store, STORE_META, keys, find_last, history) == PPN_OK)
        (void)(store_scan(flows->pool->store, STORE_META, keys, settle, history) == PPN_OK);
    return history;
}

void node_history_close(struct node_history *history)
{
    free(history);
}
