// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "api/api_internal.h"
#include "daemon/api/action_table.h"
#include "node/api/action.h"

enum { ROUTES_MAX = 256, FILE_MAX = 512 * 1024, PATH_SIZE = 128 };

/* Those of the router, and those of the daemon's actions. */
static size_t all_routes(struct api_action routes[static ROUTES_MAX])
{
    size_t count;
    const struct api_route *fixed = api_routes(&count);
    for (size_t i = 0; i < count; i++)
        routes[i] = (struct api_action){.method = fixed[i].method,
                                        .path = fixed[i].pattern,
                                        .local = fixed[i].scope == API_SCOPE_LOCAL};
    for (size_t i = 0; node_action_route(i) != NULL; i++)
        routes[count++] = *node_action_route(i);
    return count;
}

/* "  /v1/vms/{vm}/stop:" gives the pattern of that route. */
static void read_path(const char *line, char path[static PATH_SIZE])
{
    for (line += strlen("  /v1/"); *line != ':'; line++) {
        *path++ = (char)(*line == '{' ? '*' : *line);
        line += *line == '{' ? strcspn(line, "}") : 0;
    }
    *path = '\0';
}

static bool read_method(const char *line, enum api_method *method)
{
    for (*method = API_GET; *method < API_METHOD_COUNT; (*method)++) {
        char wanted[PATH_SIZE];
        (void)snprintf(wanted, sizeof(wanted), "    %s:", api_method_name(*method));
        if (strcasecmp(line, wanted) == 0)
            return true;
    }
    return false;
}

static size_t documented_routes(struct api_action routes[static ROUTES_MAX])
{
    static char text[FILE_MAX], paths[ROUTES_MAX][PATH_SIZE];
    char path[PATH_SIZE] = "", *rest;
    enum api_method method;
    size_t count = 0;
    FILE *file = fopen(PPN_OPENAPI, "re");
    cr_assert_not_null(file);
    cr_assert_lt(fread(text, 1, sizeof(text) - 1, file), sizeof(text) - 1);
    (void)fclose(file);
    for (char *line = strtok_r(text, "\n", &rest); line != NULL;
         line = strtok_r(NULL, "\n", &rest)) {
        if (strncmp(line, "  /v1/", strlen("  /v1/")) == 0) {
            read_path(line, path);
        } else if (read_method(line, &method)) {
            memcpy(paths[count], path, sizeof(path));
            routes[count] =
                (struct api_action){.method = method, .path = paths[count], .local = true};
            count++;
        } else if (strcmp(line, "      x-from: members") == 0 && count > 0) {
            routes[count - 1].local = false;
        }
    }
    return count;
}

static size_t times_in(const struct api_action *route, const struct api_action *list, size_t count)
{
    size_t times = 0;
    for (size_t i = 0; i < count; i++)
        times += list[i].method == route->method && list[i].local == route->local &&
                 strcmp(list[i].path, route->path) == 0;
    return times;
}

Test(actions, openapi_has_every_route_once_and_says_who_may_use_it)
{
    static struct api_action served[ROUTES_MAX], documented[ROUTES_MAX];
    size_t served_count = all_routes(served), documented_count = documented_routes(documented);
    for (size_t i = 0; i < served_count; i++)
        cr_expect_eq(times_in(&served[i], documented, documented_count), 1,
                     "openapi.yaml lacks %s %s, or its x-from is wrong",
                     api_method_name(served[i].method), served[i].path);
    for (size_t i = 0; i < documented_count; i++)
        cr_expect_eq(times_in(&documented[i], served, served_count), 1, "%s %s is not served so",
                     api_method_name(documented[i].method), documented[i].path);
}

Test(actions, each_can_be_forwarded_and_names_its_vm_first)
{
    for (size_t i = 0; node_action_route(i) != NULL; i++) {
        const struct node_action *action = (const struct node_action *)node_action_route(i);
        const char *path = action->route.path;
        cr_expect_neq(action->route.method, API_PATCH, "%s", path);
        cr_expect_not_null(action->run, "%s", path);
        cr_expect(action->no_vm || strncmp(path, "vms/*", strlen("vms/*")) == 0, "%s", path);
        cr_expect(action->no_vm || !action->task || action->feature != 0, "%s", path);
    }
}
