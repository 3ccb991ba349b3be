// SPDX-License-Identifier: ISC
#include "services/selftest/id_guard.h"

#include "lib/base/json.h"
#include "lib/model/selftest_id.h"
#include "services/selftest/selftest.h"

/* The body is read by the routes' own parser, so that both see the same ID. */
static bool has_marked_id(const struct api_request *request)
{
    struct ppn_failure ignored;
    struct ppn_request_id id;
    json_auto_t *body = api_fields_open(api_request_body_bytes(request), &ignored).object;

    return ppn_request_id_parse(ppn_json_text(body, "id"), &id) == PPN_OK &&
           ppn_is_selftest_id(&id);
}

static bool is_from_test(const struct node_flows *flows, const struct api_request *request)
{
    const struct node_task *task = selftest_running(flows->tasks);
    const struct selftest *test = task != NULL ? node_task_work(task) : NULL;

    return test != NULL && test->call.local.request == request;
}

bool selftest_id_guard_allows(const struct node_flows *flows, struct api_request *request)
{
    if (!api_request_asker(request).local || !has_marked_id(request) ||
        is_from_test(flows, request))
        return true;

    api_reply_error(request, PPN_ERROR_INVALID,
                    "this ID is reserved for the self-test; use a new, random UUID");
    return false;
}
