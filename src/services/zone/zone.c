// SPDX-License-Identifier: ISC
#include "services/zone/zone.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/log.h"
#include "lib/base/name.h"
#include "lib/os/os_path.h"
#include "lib/os/os_zone.h"
#include "node/api/action.h"
#include "node/api/set_shared.h"
#include "node/membership/time.h"

#define SETTING "time-zone"

enum { RETRY_S = 10 }; /* the retry delay while tzdata does not have the zone */

struct node_zone {
    const struct node_flows *flows;
    struct node_shared_watch watch;
    struct os_timer retry;
};

static const char *name_of(const json_t *period)
{
    const char *name = json_string_value(json_array_get(period, 0));
    return name != NULL && strlen(name) < OS_ZONE_SIZE ? name : "";
}

const char *node_zone_name(const struct node_flows *flows)
{
    const json_t *list = node_shared_get(flows->shared, SETTING);
    const char *name = name_of(json_array_get(list, json_array_size(list) - 1));
    return name[0] != '\0' ? name : NULL;
}

static void write_link(const struct node_pool *pool)
{
    char link[OS_PATH_MAX], target[OS_PATH_MAX], before[OS_PATH_MAX] = "";
    const char *name = os_zone_name();
    os_path_beside(link, pool->options.socket, "localtime");
    (void)snprintf(target, sizeof(target), OS_ZONE_FOLDER "%s", name != NULL ? name : "");
    if (readlink(link, before, sizeof(before) - 1) > 0 && strcmp(before, target) == 0)
        return;
    (void)unlink(link);
    if (name != NULL && symlink(target, link) != 0)
        ppn_log(PPN_LOG_WARN, "time-zone-link", "cause=\"%s\"", strerror(errno));
}

static void follow(void *context)
{
    struct node_zone *zone = context;
    struct node_pool *pool = zone->flows->pool;
    struct os_zone_period periods[OS_ZONE_PERIODS_MAX];
    const json_t *list = node_shared_get(zone->flows->shared, SETTING);
    size_t size = json_array_size(list);
    uint32_t count = size < OS_ZONE_PERIODS_MAX ? (uint32_t)size : OS_ZONE_PERIODS_MAX;
    for (uint32_t i = 0; i < count; i++) {
        const json_t *period = json_array_get(list, size - count + i);
        (void)ppn_text_copy(periods[i].name, OS_ZONE_SIZE, name_of(period));
        periods[i].since_unix_ms = json_integer_value(json_array_get(period, 1));
    }
    bool follows = os_zone_use(periods, count);
    write_link(pool);
    if (!follows)
        os_timer_after(&zone->retry, ppn_seconds(RETRY_S));
    /* Without the feature, every member reports that this node does not follow the zone. */
    if (follows != ((pool->profile.features & PPN_FEATURE_TIME_ZONE) != 0)) {
        pool->profile.features ^= PPN_FEATURE_TIME_ZONE;
        node_tell_self(pool);
    }
}

struct node_zone *node_zone_open(const struct node_flows *flows)
{
    struct node_zone *zone = calloc(1, sizeof(*zone));
    if (zone == NULL)
        return NULL;
    zone->flows = flows;
    zone->watch = (struct node_shared_watch){.changed = follow, .context = zone};
    os_timer_init(&zone->retry, flows->pool->loop, follow, zone);
    node_shared_watch(flows->shared, &zone->watch);
    follow(zone);
    return zone;
}

void node_zone_close(struct node_zone *zone)
{
    if (zone == NULL)
        return;
    node_shared_unwatch(zone->flows->shared, &zone->watch);
    os_timer_stop(&zone->retry);
    free(zone);
}

/* ---- /v1/time-zone ---- */

static void show(const struct node_call *call)
{
    const char *name = node_zone_name(call->flows);
    api_reply_json(call->request, json_pack("{ss}", "zone", name != NULL ? name : ""));
}

const struct node_action node_action_time_zone = {.no_vm = true, .run = show};

struct change {
    char zone[OS_ZONE_SIZE];
};

static void store(const struct node_call *call, const char *name)
{
    const json_t *before = node_shared_get(call->flows->shared, SETTING);
    json_auto_t *list = json_is_array(before) ? json_deep_copy(before) : json_array();
    json_int_t now_ms = node_time_now(call->flows->time).unix_ms;
    if (strcmp(name, name_of(json_array_get(list, json_array_size(list) - 1))) == 0) {
        api_reply_done(call->request, NULL);
        return;
    }
    if (json_array_size(list) >= OS_ZONE_PERIODS_MAX)
        (void)json_array_remove(list, 0);
    if (json_array_append_new(list, json_pack("[sI]", name, now_ms)) != 0)
        api_reply_error(call->request, PPN_ERROR_NO_MEMORY, "out of memory");
    else
        node_serve_set_shared(call->flows->shared, call->request, SETTING, list, NODE_SHARED_ALL);
}

static void set(const struct node_call *call)
{
    const struct change *change = call->arguments;
    const char *node = call->flows->pool->name;
    char name[OS_ZONE_SIZE] = "";
    enum ppn_error error = change->zone[0] != '\0' ? os_zone_find(change->zone, name) : PPN_OK;
    if (error == PPN_OK)
        store(call, name);
    else if (error == PPN_ERROR_NOT_FOUND)
        api_reply_with(call->request, PPN_ERROR_UNSUPPORTED, PPN_NEXT(INSTALL, "tzdata", node),
                       "%s has no list of time zones: {next}", node);
    else
        api_reply_error(call->request, error,
                        "%s does not know this time zone; specify a region and a city, such as "
                        "Europe/Berlin or America/New_York",
                        node);
}

static const struct api_field change_fields[] = {
    {API_TEXT(struct change, zone, "zone"), .required = true}, API_FIELDS_END};

const struct node_action node_action_set_time_zone = {
    .no_vm = true, .arguments_size = sizeof(struct change), .fields = change_fields, .run = set};
