// SPDX-License-Identifier: ISC
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/step.h"
#include "node/api/action.h"
#include "node/api/set_shared.h"
#include "services/monitor/alerts.h"
#include "services/monitor/core/message.h"
#include "services/problem/core/list.h"

enum { SETTING_TEXT = sizeof(NODE_ALERTS_PREFIX) + PPN_NAME_MAX };

/* ---- the list ---- */

static json_t *open_conditions(const struct alert_ledger *ledger)
{
    json_t *list = json_array();
    for (uint32_t i = 0; i < ledger->count; i++) {
        const struct alert_entry *entry = &ledger->entries[i];
        char text[ALERT_HEADLINE_MAX + 1];
        if (!entry->open || alert_kind_name(&entry->key) == NULL)
            continue;
        alert_headline(&entry->key, entry->level, entry->name, false, text);
        (void)json_array_append_new(
            list, json_pack("{s:s,s:s,s:s,s:I}", "kind", alert_kind_name(&entry->key), "name",
                            entry->name, "text", text, "told_unix_ms", (json_int_t)entry->unix_ms));
    }
    return list;
}

static json_t *channel_json(const struct node_flows *flows, const struct node_shared_entry *entry)
{
    const char *name = entry->name + strlen(NODE_ALERTS_PREFIX);
    const struct node_channel *channel = node_alerts_channel(flows->alerts, name);
    bool private = entry->audience == NODE_SHARED_PRIVATE;
    char where[ALERT_WHERE_MAX + 1];
    if (channel == NULL)
        return json_pack("{s:s,s:b}", "name", name, "private", private);
    const struct alert_attempt *last = &channel->notifier.ledger.attempt;
    json_t *attempt = last->sequence == 0
                          ? NULL
                          : json_pack("{s:I,s:s,s:s}", "unix_ms", (json_int_t)last->unix_ms, "node",
                                      last->by, "error", last->error);
    alert_channel_where(&channel->channel, where);
    return json_pack("{s:s,s:b,s:s,s:s,s:i,s:o*,s:o}", "name", name, "private", private, "type",
                     channel->channel.type_name, "where", where, "silent_after_s",
                     (int)channel->channel.silent_s, "last_try", attempt, "open",
                     open_conditions(&channel->notifier.ledger));
}

static json_t *conditions_json(const struct node_alerts *alerts)
{
    struct problem_list problems = {0};
    json_t *list = json_array();
    uint32_t count = 0;
    struct alert_condition *conditions = node_alerts_conditions(alerts, &problems, &count);
    for (uint32_t i = 0; i < count; i++)
        (void)json_array_append_new(list, json_pack("{ss ss}", "kind",
                                                    alert_kind_name(&conditions[i].key), "name",
                                                    conditions[i].name));
    free(conditions);
    problem_list_free(&problems);
    return list;
}

static void list(const struct node_call *call)
{
    json_t *channels = json_array(), *rented = json_array();
    struct node_shared_entry entry;
    struct node_member member;
    uint32_t cursor = 0, own = 0;
    while (node_shared_next(call->flows->shared, NODE_ALERTS_PREFIX, &cursor, &entry))
        (void)json_array_append_new(channels, channel_json(call->flows, &entry));
    cursor = 0;
    while (node_member_next(call->flows->pool, &cursor, &member)) {
        if (node_shared_trusted(call->flows->pool, &member.id))
            own++;
        else
            (void)json_array_append_new(rented, json_string(member.name));
    }
    api_reply_json(call->request, json_pack("{s:o,s:i,s:o,s:o}", "alerts", channels,
                                            "trusted_count", (int)own, "untrusted", rented,
                                            "conditions", conditions_json(call->flows->alerts)));
}

const struct node_action node_action_alerts = {.no_vm = true, .run = list};

/* Looks up the channel, and counts all channels. For an invalid name, it answers the request and
 * returns false. */
static bool find(const struct node_call *call, char setting[static SETTING_TEXT], bool *exists,
                 uint32_t *count)
{
    const char *name = api_request_segment(call->request, 0);
    struct node_shared_entry entry;
    uint32_t cursor = 0;
    if (!ppn_name_valid(name)) {
        api_reply_error(
            call->request, PPN_ERROR_INVALID,
            "the name of a channel can have up to 63 lowercase letters, digits and dashes");
        return false;
    }
    (void)snprintf(setting, SETTING_TEXT, NODE_ALERTS_PREFIX "%s", name);
    *exists = false;
    for (*count = 0; node_shared_next(call->flows->shared, NODE_ALERTS_PREFIX, &cursor, &entry);
         ++*count)
        *exists = *exists || strcmp(entry.name, setting) == 0;
    return true;
}

struct addition {
    bool private, allow_rented, has_login;
};

static void read_add(struct api_fields *fields, void *arguments)
{
    struct addition *addition = arguments;
    struct ppn_failure failure;
    struct alert_channel channel;
    json_t *object = api_field_take(fields, "channel");
    api_field_bool(fields, "private", &addition->private);
    api_field_bool(fields, "allow_rented", &addition->allow_rented);
    if (addition->private && addition->allow_rented)
        api_fields_fail(fields, "a private channel cannot be allowed on rented machines");
    if (alert_channel_read(object, true, &channel, &failure) != PPN_OK)
        api_fields_fail(fields, "%s", failure.text);
    else
        addition->has_login = alert_channel_has_login(&channel);
    json_decref(object);
}

/* `"private": false` is no consent, because older clients send it by default. */
static void store(const struct node_call *call, const char *setting)
{
    const struct addition *addition = call->arguments;
    bool private = addition->private || (addition->has_login && !addition->allow_rented);
    json_auto_t *value = json_copy(json_object_get(call->body, "channel"));

    if (value == NULL || (addition->has_login && addition->allow_rented &&
                          json_object_set_new(value, ALERT_ALLOW_RENTED, json_true()) != 0))
        api_reply_error(call->request, PPN_ERROR_NO_MEMORY, "out of memory");
    else
        node_serve_set_shared(call->flows->shared, call->request, setting, value,
                              private ? NODE_SHARED_PRIVATE : NODE_SHARED_ALL);
}

static void add(const struct node_call *call)
{
    char setting[SETTING_TEXT];
    bool exists = false;
    uint32_t count = 0;
    if (!find(call, setting, &exists, &count))
        return;
    if (exists)
        api_reply_error(call->request, PPN_ERROR_EXISTS,
                        "there is already a channel %s; choose another name with --name, or remove "
                        "that one first",
                        api_request_segment(call->request, 0));
    else if (count >= NODE_ALERT_CHANNELS_MAX)
        api_reply_error(call->request, PPN_ERROR_FULL,
                        "a pool can have at most %d channels; remove one first",
                        NODE_ALERT_CHANNELS_MAX);
    else
        store(call, setting);
}

const struct node_action node_action_alert_add = {
    .no_vm = true, .arguments_size = sizeof(struct addition), .read = read_add, .run = add};

static bool find_existing(const struct node_call *call, char setting[static SETTING_TEXT])
{
    bool exists = false;
    uint32_t count = 0;
    if (find(call, setting, &exists, &count) && !exists)
        api_reply_with(call->request, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_ALERTS),
                       "there is no channel %s; see {next}", api_request_segment(call->request, 0));
    return exists;
}

static void remove_channel(const struct node_call *call)
{
    char setting[SETTING_TEXT];
    if (find_existing(call, setting))
        node_serve_set_shared(call->flows->shared, call->request, setting, NULL, NODE_SHARED_ALL);
}

const struct node_action node_action_alert_remove = {.no_vm = true, .run = remove_channel};

static void test(const struct node_call *call)
{
    const char *name = api_request_segment(call->request, 0);
    char setting[SETTING_TEXT];
    struct ppn_failure failure;
    if (!find_existing(call, setting) || !node_call_is_for_here(call))
        return;
    struct node_channel *channel = node_alerts_channel(call->flows->alerts, name);
    api_request_watch(call->request, &(struct api_watch){.context = NULL});
    if (channel == NULL)
        api_reply_error(
            call->request, PPN_ERROR_REFUSED,
            "%s does not send through %s: that channel is private, or needs a newer version of PPN",
            call->flows->pool->name, name);
    else if (node_channel_test(channel, node_serve_done, call->request, &failure) != PPN_OK)
        api_reply_failure(call->request, &failure);
}

const struct node_action node_action_alert_test = {.no_vm = true, .run = test};
