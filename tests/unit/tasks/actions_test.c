// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "api/api_internal.h"
#include "daemon/action_table.h"
#include "web/core/web_route.h"

enum { ROUTES_MAX = 256, FILE_MAX = 512 * 1024, PATH_SIZE = 128 };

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

static size_t documented_routes(struct api_route routes[static ROUTES_MAX])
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
            routes[count] = (struct api_route){.method = method, .pattern = paths[count]};
            count++;
        } else if (strcmp(line, "      x-from: members") == 0 && count > 0) {
            routes[count - 1].scope = API_SCOPE_MEMBERS;
        }
    }
    return count;
}

static size_t times_in(const struct api_route *route, const struct api_route *list, size_t count)
{
    size_t times = 0;
    for (size_t i = 0; i < count; i++)
        times += list[i].method == route->method &&
                 (list[i].scope == API_SCOPE_LOCAL) == (route->scope == API_SCOPE_LOCAL) &&
                 strcmp(list[i].pattern, route->pattern) == 0;
    return times;
}

Test(actions, openapi_has_every_route_once_and_says_who_may_use_it)
{
    static struct api_route documented[ROUTES_MAX];
    size_t served_count, documented_count = documented_routes(documented);
    const struct api_route *served = api_routes(&served_count);
    for (size_t i = 0; i < served_count; i++)
        cr_expect_eq(times_in(&served[i], documented, documented_count), 1,
                     "openapi.yaml lacks %s %s, or its x-from is wrong",
                     api_method_name(served[i].method), served[i].pattern);
    for (size_t i = 0; i < documented_count; i++)
        cr_expect_eq(times_in(&documented[i], served, served_count), 1, "%s %s is not served so",
                     api_method_name(documented[i].method), documented[i].pattern);
}

Test(actions, each_can_be_forwarded_and_names_its_vm_first)
{
    size_t count;
    const struct api_route *routes = api_routes(&count);
    for (size_t i = 0; i < count; i++) {
        const struct node_action *action = node_action_of(&routes[i]);
        const char *path = routes[i].pattern;
        cr_expect(routes[i].method != API_PATCH || routes[i].scope == API_SCOPE_LOCAL, "%s", path);
        /* A member is answered only about the VMs of this node, so it has no use for these. */
        cr_expect(!action->no_forward || routes[i].scope == API_SCOPE_LOCAL, "%s", path);
        cr_expect(action->star == NODE_STAR_ANY || (action->no_vm && strchr(path, '*') != NULL),
                  "%s", path);
        cr_expect_not_null(action->run, "%s", path);
        cr_expect(action->no_vm || strncmp(path, "vms/*", strlen("vms/*")) == 0, "%s", path);
    }
}

Test(actions, a_table_reads_a_body_and_names_the_first_wrong_field)
{
    struct arguments {
        char vm[4];
        bool force;
        uint32_t seconds;
    } read;
    static const struct api_field table[] = {
        {API_TEXT(struct arguments, vm, "vm"), .required = true},
        {API_BOOL(struct arguments, force, "force")},
        {API_NUMBER(struct arguments, seconds, "seconds", 9)},
        API_FIELDS_END};
    static const char *const cases[][2] = {
        {"{\"force\":1}", "field \"vm\" is missing"},
        {"{\"vm\":\"long\"}", "field \"vm\" is over 3 bytes"},
        {"{\"vm\":\"\",\"seconds\":10}", "field \"seconds\" must be a whole number from 0 to 9"},
        {"{\"vm\":\"web\",\"other\":1}", "field \"other\" is not known here"},
        {"{\"vm\":\"web\",\"force\":true,\"seconds\":9}", ""}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct ppn_failure failure = {.text = ""};
        struct api_fields fields =
            api_fields_open(ppn_slice(cases[i][0], strlen(cases[i][0])), &failure);
        read = (struct arguments){.vm = ""};
        api_fields_read(&fields, table, &read);
        cr_expect_eq(api_fields_close(&fields) == PPN_OK, cases[i][1][0] == '\0');
        cr_expect_str_eq(failure.text, cases[i][1]);
    }
    cr_expect(strcmp(read.vm, "web") == 0 && read.force && read.seconds == 9);
}

static void note_call(void *called, struct api_request *request)
{
    *(const struct api_route **)called = api_request_route(request);
    api_reply_done(request, NULL);
}

/* The route whose handler the router calls for this caller; NULL: it refuses. */
static const struct api_route *reached(const char *method, const char *target,
                                       enum api_socket socket, bool local)
{
    const struct api_route *called = NULL;
    const struct api_backend backend = {
        .context = (void *)&called, .socket = socket, .serve = note_call};
    const struct api_transport transport = {.context = NULL};
    struct api_question question = {.target = target, .upgrade = true, .asker.local = local};
    struct api_request *request;
    cr_assert_eq(api_method_parse(method, &question.method), PPN_OK);
    cr_assert_eq(api_request_open(&request, &backend, &transport, &question), PPN_OK);
    api_request_feed_end(request);
    api_request_release(request);
    return called;
}

Test(actions, released_routes_keep_their_rights)
{
    char line[2 * PATH_SIZE], found[2 * PATH_SIZE], method[PATH_SIZE], target[PATH_SIZE];
    int count = 0;
    FILE *file = fopen(PPN_RIGHTS, "re");
    cr_assert_not_null(file);
    while (fgets(line, sizeof(line), file) != NULL) {
        if (line[0] == '#')
            continue;
        cr_assert_eq(sscanf(line, "%127s %127s", method, target), 2);
        const struct api_route *route = reached(method, target, API_SOCKET_MAIN, true);
        cr_assert_not_null(route, "%s", line);
        cr_assert_lt(
            snprintf(found, sizeof(found), "%s %s %s%s%s%s%s\n", method, target,
                     web_right_name(web_route_find(method, target).right),
                     reached(method, target, API_SOCKET_MAIN, false) != NULL ? " members" : "",
                     route->scope == API_SCOPE_OPERATORS ? " operators-only" : "",
                     reached(method, target, API_SOCKET_ADMINS, true) != NULL ? " admins" : "",
                     reached(method, target, API_SOCKET_DEVICES, true) != NULL ? ""
                                                                               : " no-devices"),
            sizeof(found));
        cr_expect_str_eq(found, line);
        count++;
    }
    (void)fclose(file);
    cr_assert_gt(count, 100);
}

static bool allows_all(void *context, const struct api_request *request)
{
    (void)context;
    (void)request;
    return true;
}

/* A route that is opened to people must be added here, after checking what its answer reveals. */
Test(actions, the_router_and_the_page_open_only_these_to_people)
{
    static const char expected[] = "vms/*/logins vms/*/app vms/*/app/* "
                                   "vms/*/stop vms/*/kill vms/*/start vms/*/restart "
                                   "vms/*/keyboard me vms/*/logs vms/*/console vms/*/screen ";
    char target[PATH_SIZE], open[4 * PATH_SIZE] = "";
    size_t count;
    const struct api_route *routes = api_routes(&count);
    for (const struct api_route *route = routes; route < routes + count; route++) {
        const struct api_route *called = NULL;
        const struct api_backend backend = {.context = (void *)&called,
                                            .socket = API_SOCKET_DEVICES,
                                            .serve = note_call,
                                            .allows_person = allows_all};
        const struct api_question question = {.method = route->method,
                                              .target = target,
                                              .upgrade = true,
                                              .asker = {.local = true, .actor.personal = true}};
        struct api_request *request;
        (void)snprintf(target, sizeof(target), "/v1/%s", route->pattern);
        cr_assert_eq(api_request_open(&request, &backend, &(struct api_transport){0}, &question),
                     PPN_OK);
        api_request_feed_end(request);
        api_request_release(request);
        cr_expect_eq(web_route_for_people(api_method_name(route->method), target),
                     called != NULL && route->shape != API_SHAPE_CONSOLE);
        if (called != NULL)
            (void)snprintf(open + strlen(open), sizeof(open) - strlen(open), "%s ", route->pattern);
    }
    cr_expect_str_eq(open, expected);
}
