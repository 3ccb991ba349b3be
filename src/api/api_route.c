// SPDX-License-Identifier: ISC
#include <stdio.h>
#include <string.h>

#include "api/api_internal.h"
#include "lib/base/assert.h"
#include "lib/base/id.h"

/* Undoes %XX; false for bad ones, for what decodes to a control character, and when too long. */
static bool decode(const char *from, size_t size, char *to, size_t most)
{
    size_t used = 0;
    for (size_t i = 0; i < size; i++) {
        char c = from[i];
        if (c == '%') {
            uint8_t byte = 0;
            if (size - i <= 2 ||
                ppn_unhex((char[]){from[i + 1], from[i + 2], '\0'}, &byte, 1) != PPN_OK)
                return false;
            c = (char)byte;
            i += 2;
        }
        if (used == most || (unsigned char)c < ' ' || c == 0x7f)
            return false;
        to[used++] = c;
    }
    to[used] = '\0';
    return true;
}

static bool query_known(const struct api_route *route, const char *key)
{
    size_t size = strlen(key);
    for (const char *at = route->query; at != NULL && *at != '\0';) {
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
        if (query->count == API_QUERY_MAX ||
            !decode(text, key, query->keys[query->count], API_SEGMENT_MAX) ||
            !(strcmp(query->keys[query->count], "path") == 0
                  ? decode(text + value, size - value, query->path, sizeof(query->path) - 1)
                  : decode(text + value, size - value, query->values[query->count],
                           API_SEGMENT_MAX)))
            return ppn_fail(failure, PPN_ERROR_INVALID, "the query after '?' is malformed");
        if (!query_known(route, query->keys[query->count]))
            return ppn_fail(failure, PPN_ERROR_INVALID, "parameter \"%s\" is not known here",
                            query->keys[query->count]);
        query->count++;
        text += size + (text[size] == '&');
    }
    return PPN_OK;
}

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

static bool decode_stars(const char *pattern, const struct path *path,
                         char stars[static API_STARS_MAX][API_SEGMENT_MAX + 1])
{
    size_t segment = 0, star = 0;
    for (const char *c = pattern; *c != '\0'; c++) {
        segment += *c == '/';
        if (*c != '*')
            continue;
        PPN_ASSERT(star < API_STARS_MAX);
        if (!decode(path->segments[segment], path->sizes[segment], stars[star++], API_SEGMENT_MAX))
            return false;
    }
    return true;
}

static const struct api_route *find(enum api_method method, const struct path *path,
                                    struct ppn_failure *failure)
{
    size_t count;
    const struct api_route *routes = api_routes(&count);
    bool other_method = false;
    for (size_t i = 0; i < count; i++) {
        if (!matches(routes[i].pattern, path))
            continue;
        if (routes[i].method == method)
            return &routes[i];
        other_method = true;
    }
    if (other_method)
        (void)ppn_fail(failure, PPN_ERROR_INVALID, "this path does not take %s",
                       api_method_name(method));
    else
        (void)ppn_fail(failure, PPN_ERROR_NOT_FOUND,
                       "no such path; /usr/share/doc/ppn/reference/openapi.yaml lists the paths, "
                       "which all begin with /v1/");
    return NULL;
}

const struct api_route *api_route_find(const struct api_question *question,
                                       char stars[static API_STARS_MAX][API_SEGMENT_MAX + 1],
                                       struct api_query *query, struct ppn_failure *failure)
{
    const char *target = question->target;
    size_t size = strcspn(target, "?");
    struct path path;
    if (!split(target, size, &path))
        path.count = 0; /* which matches no route */
    const struct api_route *route = find(question->method, &path, failure);
    if (route == NULL)
        return NULL;
    if (!decode_stars(route->pattern, &path, stars)) {
        (void)ppn_fail(failure, PPN_ERROR_INVALID, "the name in the path is malformed");
        return NULL;
    }
    const char *after = target + size + (target[size] == '?');
    return parse_query(route, after, query, failure) == PPN_OK ? route : NULL;
}
