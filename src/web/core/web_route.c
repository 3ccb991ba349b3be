// SPDX-License-Identifier: ISC
#include "web/core/web_route.h"

#include <string.h>

#include "api/api_route.h"
#include "lib/base/id.h"
#include "web/core/web_commands.h"

#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

#define LOOK    WEB_RIGHT_LOOK
#define OPERATE WEB_RIGHT_OPERATE
#define OWNER   WEB_RIGHT_OWNER

/* The routes that ppn-web answers itself. Those of the API are in api_routes, and the commands in
 * web_commands. */
static const struct {
    const char *method, *pattern;
    enum web_right right;
    enum web_handler handler;
} own[] = {
    {"POST", "/web/session", WEB_RIGHT_NONE, WEB_HANDLER_SIGN_IN},
    {"GET", "/web/session", LOOK, WEB_HANDLER_SESSION},
    {"POST", "/web/tickets", OPERATE, WEB_HANDLER_TICKET},
    {"GET", "/web/vms/*/console", OPERATE, WEB_HANDLER_CONSOLE},
    {"GET", "/web/vms/*/screen", OPERATE, WEB_HANDLER_CONSOLE},
    {"PUT", "/web/uploads/*", OPERATE, WEB_HANDLER_UPLOAD},
    {"PUT", "/web/imports/*", OWNER, WEB_HANDLER_UPLOAD},
    {"GET", "/web/imports", OWNER, WEB_HANDLER_IMPORTS},
    {"POST", "/web/imports/*", OWNER, WEB_HANDLER_IMPORTS},
    {"DELETE", "/web/imports/*", OWNER, WEB_HANDLER_IMPORTS},
};

const char *web_right_name(enum web_right right)
{
    static const char *const names[] = {"none", "person", "look", "operate", "owner"};
    return names[right];
}

/* Escapes are allowed, so that ppn-node can explain what is wrong with a name that a user typed. */
static bool escape_valid(const char *at)
{
    uint8_t value = 0;
    if (at[1] == '\0' || ppn_unhex((char[]){at[1], at[2], '\0'}, &value, 1) != PPN_OK)
        return false;
    return value >= ' ' && value != 0x7f && strchr(ALPHANUMERIC "-._~/\\%?#", value) == NULL;
}

bool web_target_valid(const char *target)
{
    const char *at = target;
    if (target[0] != '/' || strnlen(target, WEB_TARGET_MAX + 1) > WEB_TARGET_MAX)
        return false;
    for (; *at != '\0' && *at != '?'; at++) {
        bool last = at[1] == '\0' || at[1] == '?';
        if (*at == '/' && (at[1] == '/' || at[1] == '.' || (last && at != target)))
            return false;
        if (*at == '%' ? !escape_valid(at) : strchr(ALPHANUMERIC "/-._~!'()*:@", *at) == NULL)
            return false;
    }
    for (; *at != '\0'; at++) {
        if (*at <= ' ' || *at > '~' || *at == '#')
            return false;
    }
    return true;
}

/* A star in the pattern is one segment. The target's query does not count. */
static bool matches(const char *pattern, const char *target)
{
    for (const char *at = pattern; *at != '\0'; at++) {
        size_t size = *at == '*' ? strcspn(target, "/?") : *at == *target;
        if (size == 0)
            return false;
        target += size;
    }
    return *target == '\0' || *target == '?';
}

/* The row of a target below "/v1/", or NULL. */
static const struct api_route *api_row(const char *method, const char *target)
{
    size_t count;
    const struct api_route *routes = api_routes(&count);
    for (const struct api_route *route = routes; route < routes + count; route++) {
        if (strcmp(api_method_name(route->method), method) == 0 &&
            matches(route->pattern, target + 4))
            return route;
    }
    return NULL;
}

static bool is_listed(const char *word, const char *list)
{
    for (size_t size; *list != '\0'; list += size + (list[size] == ' ')) {
        size = strcspn(list, " ");
        if (size == strlen(word) && memcmp(list, word, size) == 0)
            return true;
    }
    return false;
}

/* Only the owner may use a route that has no row. */
static struct web_route api_route_of(const char *method, const char *target)
{
    static const enum web_right rights[] = {
        [API_PAGE_OWNER] = OWNER, [API_PAGE_OPERATE] = OPERATE, [API_PAGE_LOOK] = LOOK};
    const struct api_route *route = api_row(method, target);
    const char *query = strchr(target, '?');
    if (route == NULL ||
        (route->page_query != NULL && (query == NULL || !is_listed(query + 1, route->page_query))))
        return (struct web_route){WEB_HANDLER_API, OWNER, true};
    return (struct web_route){WEB_HANDLER_API, rights[route->page],
                              route->page != API_PAGE_LOOK && !route->no_passkey};
}

struct web_route web_route_find(const char *method, const char *target)
{
    if (strncmp(target, "/v1/", 4) == 0) {
        enum api_method parsed;
        if (api_method_parse(method, &parsed) != PPN_OK)
            return (struct web_route){WEB_HANDLER_NONE, OWNER, true};
        return api_route_of(method, target);
    }
    if (strcmp(method, "POST") == 0 && matches(WEB_COMMANDS_PATH "*", target)) {
        const char *name = target + strlen(WEB_COMMANDS_PATH);
        const struct web_command *command = web_command_find(name, strcspn(name, "?"));
        if (command != NULL && command->right != WEB_RIGHT_NONE)
            return (struct web_route){WEB_HANDLER_COMMAND, command->right, command->right == OWNER};
    }
    for (size_t i = 0; i < sizeof(own) / sizeof(own[0]); i++) {
        if (strcmp(own[i].method, method) == 0 && matches(own[i].pattern, target))
            return (struct web_route){own[i].handler, own[i].right,
                                      own[i].right == OWNER ||
                                          own[i].handler == WEB_HANDLER_CONSOLE};
    }
    bool reads = strcmp(method, "GET") == 0 || strcmp(method, "HEAD") == 0;
    bool plain = strspn(target, ALPHANUMERIC "/-._") == strcspn(target, "?");
    if (reads && plain && strncmp(target, "/web/", 5) != 0)
        return (struct web_route){WEB_HANDLER_FILE, WEB_RIGHT_NONE, false};
    return (struct web_route){WEB_HANDLER_NONE, OWNER, true};
}

bool web_route_for_people(const char *method, const char *target)
{
    enum web_handler handler = web_route_find(method, target).handler;
    const struct api_route *row = handler == WEB_HANDLER_API ? api_row(method, target) : NULL;
    if (row != NULL) /* the web UI opens consoles through a route of ppn-web */
        return row->people && row->shape != API_SHAPE_CONSOLE;
    return handler == WEB_HANDLER_SESSION || handler == WEB_HANDLER_TICKET ||
           handler == WEB_HANDLER_CONSOLE;
}

bool web_target_keeps_upload(const char *target)
{
    char id[WEB_TARGET_MAX];

    return matches(WEB_IMPORTS_PATH "*", target) &&
           web_target_parameter(target, WEB_KEEP_PARAMETER, id, sizeof(id));
}

bool web_target_parameter(const char *target, const char *key, char *value, size_t capacity)
{
    size_t key_size = strlen(key);
    value[0] = '\0';
    for (const char *at = strchr(target, '?'); at != NULL; at = strchr(at, '&')) {
        at++;
        if (strncmp(at, key, key_size) != 0 || at[key_size] != '=')
            continue;
        at += key_size + 1;
        size_t size = strcspn(at, "&");
        if (size >= capacity)
            return false;
        memcpy(value, at, size);
        value[size] = '\0';
        return true;
    }
    return false;
}
