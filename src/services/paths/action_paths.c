// SPDX-License-Identifier: ISC

/* GET /v1/paths shows how each machine reaches every other machine. Each machine reports only its
 * own paths. */

#include "services/paths/action_paths.h"

#include <sodium.h>
#include <stdlib.h>

#include "lib/base/limits.h"
#include "node/api/action.h"
#include "node/api/survey.h"
#include "node/mesh/mesh.h"
#include "wg/path.h"

struct link {
    char to[PPN_NAME_MAX + 1], path[PPN_NAME_MAX + 1], relay[PPN_NAME_MAX + 1];
    int64_t round_trip_us; /* -1 if unknown */
};

/* Like node_member_next, without this node. */
static bool next_link(const struct node_flows *flows, uint32_t *cursor, struct link *link)
{
    const struct node_pool *pool = flows->pool;
    char scratch[PPN_FINGERPRINT_TEXT];
    struct node_member member;
    struct ppn_node_id relay;
    do {
        if (!node_member_next(pool, cursor, &member))
            return false;
    } while (ppn_node_id_equal(&member.id, &pool->identity.id));
    const struct path_candidate *used = node_mesh_proven_path(flows->mesh, &member.id);
    const char *path = node_mesh_backend(flows->mesh) == WG_BACKEND_PLAIN ? "plain" : "direct";
    *link = (struct link){.round_trip_us = used != NULL ? used->rtt.ns / 1000 : -1};
    if (used != NULL)
        path = path_class_name(used->class);
    else if (!node_member_alive(pool, &member.id))
        path = "none";
    (void)ppn_text_copy(link->to, sizeof(link->to), member.name);
    (void)ppn_text_copy(link->path, sizeof(link->path), path);
    if (used != NULL && used->relay.port != 0 &&
        node_mesh_whose_relay(flows->mesh, &used->relay, &relay))
        (void)ppn_text_copy(link->relay, sizeof(link->relay),
                            node_member_name(pool, &relay, scratch));
    return true;
}

uint64_t node_paths_digest(const struct node_flows *flows)
{
    static const uint8_t key[crypto_shorthash_KEYBYTES];
    uint64_t digest = 0, one;
    struct link link;
    for (uint32_t cursor = 0; next_link(flows, &cursor, &link); digest ^= one)
        (void)crypto_shorthash((uint8_t *)&one, (const uint8_t *)&link,
                               offsetof(struct link, round_trip_us), key);
    return digest;
}

static json_t *link_json(const struct link *link)
{
    return json_pack("{ss ss ss* so*}", "to", link->to, "path", link->path, "relay",
                     link->relay[0] != '\0' ? link->relay : NULL, "round_trip_us",
                     link->round_trip_us >= 0 ? json_integer(link->round_trip_us) : NULL);
}

static json_t *own_row(const struct node_flows *flows)
{
    json_t *paths = json_array();
    struct link link;
    for (uint32_t cursor = 0; next_link(flows, &cursor, &link);)
        (void)json_array_append_new(paths, link_json(&link));
    return json_pack("{ss so}", "node", flows->pool->name, "paths", paths);
}

struct map {
    const struct node_pool *pool;
    struct api_request *request;
    struct node_survey *survey;
};

static bool read_name(const json_t *json, const char *key, char name[static PPN_NAME_MAX + 1])
{
    const char *text = json_string_value(json_object_get(json, key));
    return text != NULL && ppn_name_valid(text) && ppn_text_copy(name, PPN_NAME_MAX + 1, text);
}

static bool on_answer(void *context, const struct ppn_node_id *member, json_t *answer)
{
    const struct map *map = context;
    const json_t *said =
        json_object_get(json_array_get(json_object_get(answer, "nodes"), 0), "paths");
    char scratch[PPN_FINGERPRINT_TEXT];
    json_t *paths = json_array();
    for (size_t i = 0; i < json_array_size(said) && i < PPN_MEMBERS_MAX; i++) {
        const json_t *one = json_array_get(said, i), *time = json_object_get(one, "round_trip_us");
        struct link link = {.round_trip_us = json_is_integer(time) ? json_integer_value(time) : -1};
        (void)read_name(one, "relay", link.relay);
        if (read_name(one, "to", link.to) && read_name(one, "path", link.path))
            (void)json_array_append_new(paths, link_json(&link));
    }
    api_list_add_json(map->request,
                      json_pack("{ss so* so}", "node", node_member_name(map->pool, member, scratch),
                                "silent", json_is_array(said) ? NULL : json_true(), "paths",
                                paths));
    return true;
}

static void on_done(void *context)
{
    struct map *map = context;
    api_list_end(map->request);
    free(map);
}

static void on_gone(void *context, struct api_request *)
{
    struct map *map = context;
    node_survey_cancel(map->survey);
    free(map);
}

static void run_paths(const struct node_call *call)
{
    const struct node_flows *flows = call->flows;
    bool local = api_request_asker(call->request).local;
    if (!local && !node_member_operates(flows->pool, &call->asker)) {
        api_reply_error(
            call->request, PPN_ERROR_UNAUTHORIZED,
            "only machines with the `operate` permission can see the paths of other machines");
        return;
    }
    api_list_begin(call->request, API_LIST_PATHS);
    api_list_add_json(call->request, own_row(flows));
    if (!local) {
        api_list_end(call->request);
        return;
    }
    struct map *map = malloc(sizeof(*map));
    if (map != NULL)
        *map = (struct map){flows->pool, call->request,
                            node_survey_begin(&(struct node_survey_config){.flows = flows,
                                                                           .path = "/v1/paths",
                                                                           .query = "",
                                                                           .context = map,
                                                                           .answered = on_answer,
                                                                           .done = on_done})};
    if (map != NULL && map->survey != NULL) {
        api_request_watch(call->request, &(struct api_watch){.context = map, .gone = on_gone});
        return;
    }
    free(map);
    api_reply_error(call->request, PPN_ERROR_NO_MEMORY, "out of memory");
}

const struct node_action node_action_paths = {.no_vm = true, .run = run_paths};
