// SPDX-License-Identifier: ISC
#include <stdio.h>
#include <string.h>

#include "api/api_internal.h"
#include "base/assert.h"

/* For each backend function, these macros define a check that it exists and a call, with or without
 * typed arguments. */
#define BARE(name)                                                                                 \
    static bool has_##name(const struct api_backend *backend)                                      \
    {                                                                                              \
        return backend->name != NULL;                                                              \
    }                                                                                              \
    static void call_##name(const struct api_backend *backend, struct api_request *request,        \
                            const void *arguments)                                                 \
    {                                                                                              \
        (void)arguments;                                                                           \
        backend->name(backend->context, request);                                                  \
    }
#define TYPED(name)                                                                                \
    static bool has_##name(const struct api_backend *backend)                                      \
    {                                                                                              \
        return backend->name != NULL;                                                              \
    }                                                                                              \
    static void call_##name(const struct api_backend *backend, struct api_request *request,        \
                            const void *arguments)                                                 \
    {                                                                                              \
        backend->name(backend->context, request, arguments);                                       \
    }

BARE(status)
BARE(nodes)
BARE(vms)
BARE(trash)
BARE(ports)
BARE(vms_off)
BARE(events)
BARE(joins)
BARE(leave)
BARE(rekey)
BARE(log)
BARE(log_export)
BARE(images)
TYPED(run)
TYPED(placement)
TYPED(vm_lost)
TYPED(trash_restore)
TYPED(trash_purge)
TYPED(vm_publish)
TYPED(vm_unpublish)
TYPED(vm_logs)
TYPED(vm_console)
TYPED(vm_channel)
TYPED(vm_login)
TYPED(vm_ssh)
TYPED(join_admit)
TYPED(join_deny)
TYPED(node_revoke)
TYPED(node_rights)
TYPED(invite)
TYPED(node_cordon)
TYPED(node_uncordon)
TYPED(node_path)
TYPED(labels)
TYPED(log_latest)
TYPED(log_submit)
TYPED(image_put)
TYPED(image_remove)
TYPED(image_fetch)

#define NOTHING        0, NULL, NULL
#define ARGS(type, fn) sizeof(struct type), fn, NULL
#define CALLS(name)    has_##name, call_##name
#define LOCAL          API_SCOPE_LOCAL
#define MEMBERS        API_SCOPE_MEMBERS
#define PLAIN          API_SHAPE_PLAIN, API_STREAM_QUEUE_MAX

/* method, path, from whom, shape, queue, query, body, arguments, backend. The first match wins. */
static const struct api_route routes[] = {
    {API_GET, "status", LOCAL, PLAIN, "", false, NOTHING, CALLS(status)},
    {API_GET, "nodes", LOCAL, PLAIN, "", false, NOTHING, CALLS(nodes)},
    {API_GET, "events", LOCAL, API_SHAPE_PLAIN, API_EVENT_QUEUE_MAX, "all", false, NOTHING,
     CALLS(events)},
    {API_GET, "vms", LOCAL, PLAIN, "", false, NOTHING, CALLS(vms)},
    {API_POST, "vms", LOCAL, PLAIN, "", true, sizeof(struct api_run), api_parse_run,
     api_run_release, CALLS(run)},
    {API_POST, "placement", LOCAL, PLAIN, "", true, sizeof(struct api_run), api_parse_placement,
     api_run_release, CALLS(placement)},
    {API_POST, "vms/*/lost", LOCAL, PLAIN, "", true, ARGS(api_vm_ref, api_parse_vm),
     CALLS(vm_lost)},
    {API_GET, "vms/*/logs", MEMBERS, PLAIN, "follow tail", false, ARGS(api_logs, api_parse_logs),
     CALLS(vm_logs)},
    {API_GET, "vms/*/console", MEMBERS, API_SHAPE_CONSOLE, API_STREAM_QUEUE_MAX, "", false,
     ARGS(api_vm_ref, api_parse_vm), CALLS(vm_console)},
    {API_GET, "vms/*/channel", MEMBERS, API_SHAPE_CONSOLE, API_STREAM_QUEUE_MAX, "", false,
     ARGS(api_vm_ref, api_parse_vm), CALLS(vm_channel)},
    {API_POST, "vms/*/login", MEMBERS, PLAIN, "", true, ARGS(api_login, api_parse_login),
     CALLS(vm_login)},
    {API_GET, "vms/*/ssh", MEMBERS, API_SHAPE_CONSOLE, API_STREAM_QUEUE_MAX, "", false,
     ARGS(api_vm_ref, api_parse_vm), CALLS(vm_ssh)},
    {API_POST, "vms/*/ports", LOCAL, PLAIN, "", true, ARGS(api_publish, api_parse_publish),
     CALLS(vm_publish)},
    {API_DELETE, "vms/*/ports", MEMBERS, PLAIN, "port protocol domain", false,
     ARGS(api_publish, api_parse_unpublish), CALLS(vm_unpublish)},
    {API_GET, "ports", LOCAL, PLAIN, "", false, NOTHING, CALLS(ports)},
    {API_GET, "trash", LOCAL, PLAIN, "", false, NOTHING, CALLS(trash)},
    {API_POST, "trash/*/restore", MEMBERS, PLAIN, "node", true,
     ARGS(api_trash_ref, api_parse_trash), CALLS(trash_restore)},
    {API_DELETE, "trash/*", MEMBERS, PLAIN, "node", false, ARGS(api_trash_ref, api_parse_trash),
     CALLS(trash_purge)},
    {API_POST, "host/vms-off", LOCAL, PLAIN, "", false, NOTHING, CALLS(vms_off)},
    {API_GET, "joins", LOCAL, PLAIN, "", false, NOTHING, CALLS(joins)},
    {API_POST, "joins/*/admit", LOCAL, PLAIN, "", true, ARGS(api_admit, api_parse_admit),
     CALLS(join_admit)},
    {API_POST, "joins/*/deny", LOCAL, PLAIN, "", true, ARGS(api_who, api_parse_who),
     CALLS(join_deny)},
    {API_POST, "nodes/*/revoke", LOCAL, PLAIN, "", true, ARGS(api_revoke, api_parse_revoke),
     CALLS(node_revoke)},
    {API_POST, "nodes/*/rights", LOCAL, PLAIN, "", true, ARGS(api_rights, api_parse_rights),
     CALLS(node_rights)},
    {API_POST, "nodes/*/cordon", MEMBERS, PLAIN, "", true, ARGS(api_who, api_parse_who),
     CALLS(node_cordon)},
    {API_POST, "nodes/*/uncordon", MEMBERS, PLAIN, "", true, ARGS(api_who, api_parse_who),
     CALLS(node_uncordon)},
    {API_GET, "nodes/*/path", LOCAL, PLAIN, "", false, ARGS(api_who, api_parse_who),
     CALLS(node_path)},
    {API_POST, "invites", LOCAL, PLAIN, "", true, ARGS(api_invite, api_parse_invite),
     CALLS(invite)},
    {API_PATCH, "labels", LOCAL, PLAIN, "", true, ARGS(api_labels, api_parse_labels),
     CALLS(labels)},
    {API_POST, "rekey", LOCAL, PLAIN, "", false, NOTHING, CALLS(rekey)},
    {API_POST, "leave", LOCAL, PLAIN, "", false, NOTHING, CALLS(leave)},
    {API_GET, "log", LOCAL, PLAIN, "", false, NOTHING, CALLS(log)},
    {API_GET, "log/export", LOCAL, PLAIN, "", false, NOTHING, CALLS(log_export)},
    {API_POST, "log/latest", LOCAL, PLAIN, "force", false, ARGS(api_latest, api_parse_latest),
     CALLS(log_latest)},
    {API_POST, "log/entries", LOCAL, PLAIN, "", true, ARGS(api_entries, api_parse_entries),
     CALLS(log_submit)},
    {API_GET, "images", LOCAL, PLAIN, "", false, NOTHING, CALLS(images)},
    {API_PUT, "images/*", LOCAL, API_SHAPE_UPLOAD, API_STREAM_QUEUE_MAX, "sha256 firmware boot",
     true, ARGS(api_image_put, api_parse_image_put), CALLS(image_put)},
    {API_DELETE, "images/*", LOCAL, PLAIN, "", false, ARGS(api_image_ref, api_parse_image),
     CALLS(image_remove)},
    {API_POST, "images/*/fetch", LOCAL, PLAIN, "", true, ARGS(api_image_ref, api_parse_image),
     CALLS(image_fetch)},
};

const struct api_route *api_routes(size_t *count)
{
    *count = sizeof(routes) / sizeof(routes[0]);
    return routes;
}

static int hex_digit(char c)
{
    if (c >= '0' && c <= '9')
        return c - '0';
    if (c >= 'a' && c <= 'f')
        return c - 'a' + 10;
    return c >= 'A' && c <= 'F' ? c - 'A' + 10 : -1;
}

/* Undoes %XX; false for bad ones, for what decodes to a control character, and when too long. */
static bool decode(const char *from, size_t size, char to[static API_SEGMENT_MAX + 1])
{
    size_t used = 0;
    for (size_t i = 0; i < size; i++) {
        char c = from[i];
        if (c == '%') {
            bool whole = size - i > 2;
            int high = whole ? hex_digit(from[i + 1]) : -1;
            int low = whole ? hex_digit(from[i + 2]) : -1;
            if (high < 0 || low < 0)
                return false;
            c = (char)(high * 16 + low);
            i += 2;
        }
        if (used == API_SEGMENT_MAX || (unsigned char)c < ' ' || c == 0x7f)
            return false;
        to[used++] = c;
    }
    to[used] = '\0';
    return true;
}

static bool query_known(const struct api_route *route, const char *key)
{
    size_t size = strlen(key);
    for (const char *at = route->query; *at != '\0';) {
        size_t word = strcspn(at, " ");
        if (word == size && memcmp(at, key, size) == 0)
            return true;
        at += word + (at[word] == ' ');
    }
    return false;
}

static enum ppn_error parse_query(const struct api_route *route, const char *text,
                                  struct api_query *query, struct ppn_failure *failure)
{
    query->count = 0;
    while (*text != '\0') {
        size_t size = strcspn(text, "&");
        size_t key = 0;
        while (key < size && text[key] != '=')
            key++;
        size_t value = key < size ? key + 1 : size;
        if (query->count == API_QUERY_MAX || !decode(text, key, query->keys[query->count]) ||
            !decode(text + value, size - value, query->values[query->count]))
            return ppn_fail(failure, PPN_ERROR_INVALID, "the query after '?' is malformed");
        if (!query_known(route, query->keys[query->count]))
            return ppn_fail(failure, PPN_ERROR_INVALID, "parameter \"%s\" is not known here",
                            query->keys[query->count]);
        query->count++;
        text += size + (text[size] == '&');
    }
    return PPN_OK;
}

enum { STARS_MAX = 2 };

struct path {
    size_t count;
    const char *segments[API_SEGMENTS_MAX];
    size_t sizes[API_SEGMENTS_MAX];
};

/* Splits "/v1/a/b"; false when it is no such path. */
static bool split(const char *target, size_t size, struct path *path)
{
    static const char prefix[] = "/v1/";
    size_t at = sizeof(prefix) - 1;
    path->count = 0;
    if (size <= at || strncmp(target, prefix, at) != 0)
        return false;
    while (at <= size) {
        size_t length = 0;
        while (at + length < size && target[at + length] != '/')
            length++;
        if (path->count == API_SEGMENTS_MAX || length == 0)
            return false;
        path->segments[path->count] = target + at;
        path->sizes[path->count++] = length;
        at += length + 1;
    }
    return true;
}

static bool matches(const char *pattern, const struct path *path)
{
    for (size_t i = 0; i < path->count; i++) {
        size_t size = strcspn(pattern, "/");
        bool star = size == 1 && pattern[0] == '*';
        if (!star && (size != path->sizes[i] || memcmp(pattern, path->segments[i], size) != 0))
            return false;
        pattern += size;
        if ((*pattern == '/') != (i + 1 < path->count))
            return false;
        pattern += *pattern == '/';
    }
    return *pattern == '\0';
}

/* The search for the route of a question. */
struct search {
    const struct api_question *question;
    struct path path;
    const char *query; /* after the '?' */
    bool is_path;
    bool other_method; /* a route has its path, but not its method */
};

static struct search search_for(const struct api_question *question)
{
    size_t size = strcspn(question->target, "?");
    struct search search = {.question = question,
                            .query = question->target + size + (question->target[size] == '?')};
    search.is_path = split(question->target, size, &search.path);
    return search;
}

static bool is_meant(struct search *search, enum api_method method, const char *pattern)
{
    if (!search->is_path || !matches(pattern, &search->path))
        return false;
    search->other_method = search->other_method || method != search->question->method;
    return method == search->question->method;
}

/* Decodes the segments that stand for the pattern's stars, and the query. */
static enum ppn_error read_target(const struct search *search, const struct api_route *route,
                                  char *const arguments[static STARS_MAX], struct api_query *query,
                                  struct ppn_failure *failure)
{
    const struct path *path = &search->path;
    size_t segment = 0, star = 0;
    for (const char *c = route->pattern; *c != '\0'; c++) {
        segment += *c == '/';
        if (*c != '*')
            continue;
        PPN_ASSERT(star < STARS_MAX);
        if (!decode(path->segments[segment], path->sizes[segment], arguments[star++]))
            return ppn_fail(failure, PPN_ERROR_INVALID, "the name in the path is malformed");
    }
    return parse_query(route, search->query, query, failure);
}

static const struct api_route *find(struct search *search,
                                    char argument[static API_SEGMENT_MAX + 1],
                                    struct api_query *query, struct ppn_failure *failure)
{
    char second[API_SEGMENT_MAX + 1], *arguments[STARS_MAX] = {argument, second};
    argument[0] = '\0';
    for (size_t i = 0; i < sizeof(routes) / sizeof(routes[0]); i++) {
        const struct api_route *route = &routes[i];
        if (is_meant(search, route->method, route->pattern))
            return read_target(search, route, arguments, query, failure) == PPN_OK ? route : NULL;
    }
    if (search->other_method)
        (void)ppn_fail(failure, PPN_ERROR_INVALID, "this path does not take %s",
                       api_method_name(search->question->method));
    else
        (void)ppn_fail(failure, PPN_ERROR_NOT_FOUND,
                       "no such path; "
                       "/usr/share/doc/ppn/reference/openapi.yaml lists them, all below /v1/");
    return NULL;
}

const struct api_route *api_route_find(const struct api_question *question,
                                       char argument[static API_SEGMENT_MAX + 1],
                                       struct api_query *query, struct ppn_failure *failure)
{
    struct search search = search_for(question);
    return find(&search, argument, query, failure);
}

static bool has_action(const struct api_backend *backend)
{
    return backend->action != NULL;
}

static void call_action(const struct api_backend *backend, struct api_request *request,
                        const void *arguments)
{
    (void)arguments;
    backend->action(backend->context, request, request->action);
}

static struct api_route route_of(const struct api_action *action)
{
    return (struct api_route){.method = action->method,
                              .pattern = action->path,
                              .scope = action->local ? LOCAL : MEMBERS,
                              .shape = action->shape,
                              .queue_max = API_STREAM_QUEUE_MAX,
                              .query = action->query != NULL ? action->query : "",
                              .takes_body = action->method == API_POST || action->method == API_PUT,
                              .present = has_action,
                              .call = call_action};
}

enum ppn_error api_route_request(struct api_request *request, struct ppn_failure *failure)
{
    const struct api_backend *backend = request->backend;
    struct search search = search_for(&request->question);
    char *arguments[STARS_MAX] = {request->argument, request->second_argument};
    const struct api_action *action;
    for (size_t i = 0; backend->action_route != NULL && (action = backend->action_route(i)) != NULL;
         i++) {
        if (!is_meant(&search, action->method, action->path))
            continue;
        request->action = action;
        request->action_route = route_of(action);
        request->route = &request->action_route;
        return read_target(&search, request->route, arguments, &request->query, failure);
    }
    request->route = find(&search, request->argument, &request->query, failure);
    return request->route != NULL ? PPN_OK : failure->code;
}
