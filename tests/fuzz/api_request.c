// SPDX-License-Identifier: ISC
/* A request to ppn-node as the lines METHOD and TARGET and a body, read by the tables of its route.
 * What is accepted must mean the same after the body is written anew, as it is for forwarding. */

#include <stdlib.h>
#include <string.h>

#include "daemon/action_table.h"
#include "fuzz.h"
#include "vm/json/vm_json.h"

static json_t *values_of(const struct node_action *action, const void *arguments)
{
    const struct api_field *const tables[] = {action->parameters, action->fields};
    json_t *values = json_array();
    for (size_t i = 0; i < sizeof(tables) / sizeof(tables[0]); i++) {
        for (const struct api_field *row = tables[i]; row != NULL && row->value.key != NULL;
             row++) {
            PPN_ASSERT(ppn_field_is_zero(&row->value, arguments) ||
                       ppn_field_valid(&row->value, arguments));
            (void)json_array_append_new(values, vm_json_value(&row->value, arguments));
        }
    }
    return values;
}

static void read_twice(void *context, struct api_request *request)
{
    const struct node_action *action = node_action_of(api_request_route(request));
    struct node_call call = {.request = request,
                             .arguments = calloc(1, action->arguments_size + 1)};
    struct ppn_failure failure;
    (void)context;
    if (node_call_read(&call, action, &failure) == PPN_OK) {
        json_auto_t *first = values_of(action, call.arguments);
        PPN_ASSERT(api_request_set_body(request, call.body));
        PPN_ASSERT(node_call_read(&call, action, &failure) == PPN_OK);
        json_auto_t *second = values_of(action, call.arguments);
        PPN_ASSERT(json_equal(first, second));
    } else {
        PPN_ASSERT(failure.code == PPN_ERROR_INVALID || failure.code == PPN_ERROR_TOO_BIG);
    }
    json_decref(call.body);
    free(call.arguments);
    api_reply_done(request, NULL);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct api_backend backend = {.serve = read_twice};
    char *text = strndup((const char *)data, size), *body = text;
    const char *method = strsep(&body, "\n");
    struct api_question question = {
        .target = strsep(&body, "\n"), .upgrade = true, .asker.local = true};
    struct api_request *request;
    if (body != NULL && api_method_parse(method, &question.method) == PPN_OK &&
        api_request_open(&request, &backend, &(struct api_transport){0}, &question) == PPN_OK) {
        (void)api_request_feed(request, ppn_slice(body, strlen(body)));
        api_request_feed_end(request);
        api_request_release(request);
    }
    free(text);
    return 0;
}
