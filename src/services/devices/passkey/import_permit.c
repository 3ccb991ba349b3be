// SPDX-License-Identifier: ISC
#include "services/devices/passkey/import_permit.h"

#include <string.h>

#include "api/api_route.h"
#include "lib/base/json.h"
#include "lib/base/text.h"

#define IMPORTS "/web/imports/"

const char *import_permit_subject(enum api_method method, const char *target)
{
    if (method != API_PUT || !ppn_begins(target, IMPORTS))
        return NULL;

    const char *name = target + strlen(IMPORTS);
    return ppn_name_valid(name) ? name : NULL;
}

void import_permit_add(struct import_permits *permits, const struct ppn_node_id *passkey,
                       const char *vm, struct ppn_instant now)
{
    struct import_permit *permit = &permits->at[permits->oldest];

    permits->oldest = (permits->oldest + 1) % IMPORT_PERMITS_MAX;
    *permit = (struct import_permit){
        .passkey = *passkey,
        .until = ppn_after(now, ppn_seconds(IMPORT_PERMIT_HOURS * INT64_C(3600)))};
    (void)ppn_text_copy(permit->vm, sizeof(permit->vm), vm);
}

void import_permit_end(struct import_permits *permits, const struct ppn_node_id *passkey,
                       const char *vm)
{
    for (uint32_t i = 0; i < IMPORT_PERMITS_MAX; i++) {
        struct import_permit *permit = &permits->at[i];
        if (permit->task[0] == '\0' && ppn_node_id_equal(&permit->passkey, passkey) &&
            strcmp(permit->vm, vm) == 0)
            *permit = (struct import_permit){0};
    }
}

static bool is_route(const struct api_request *request, enum api_method method, const char *pattern)
{
    const struct api_route *route = api_request_route(request);

    return route->method == method && strcmp(route->pattern, pattern) == 0;
}

/* The import of an export is not covered, because it can contain a wrapped key that the passkey has
 * not signed. */
static bool bind_to_task(struct import_permit *permit, const struct api_request *request)
{
    struct ppn_slice text = api_request_body_bytes(request);
    json_auto_t *body =
        json_loadb((const char *)text.data, text.size, JSON_REJECT_DUPLICATES, NULL);
    const char *task = ppn_json_text(body, "id");

    if (!json_is_object(json_object_get(body, "disk")) || strlen(task) != PPN_UUID_TEXT - 1 ||
        !ppn_json_is(body, "name", permit->vm))
        return false;

    if (permit->task[0] == '\0')
        (void)ppn_text_copy(permit->task, sizeof(permit->task), task);
    return strcmp(permit->task, task) == 0;
}

static bool covers(struct import_permit *permit, const struct api_request *request)
{
    /* Any device may read these routes, but all requests of `ppn import` are made as the owner. */
    if (is_route(request, API_GET, "status") || is_route(request, API_GET, "vms"))
        return true;
    if (is_route(request, API_POST, "imports"))
        return bind_to_task(permit, request);

    bool for_a_task = is_route(request, API_GET, "tasks/*") ||
                      is_route(request, API_POST, "tasks/*/cancel") ||
                      is_route(request, API_GET, "tasks/*/files") ||
                      is_route(request, API_DELETE, "tasks/*/files") ||
                      is_route(request, API_PUT, "tasks/*/files/*");
    return for_a_task && permit->task[0] != '\0' &&
           strcmp(api_request_segment(request, 0), permit->task) == 0;
}

bool import_permit_use(struct import_permits *permits, const struct ppn_node_id *passkey,
                       const struct api_request *request, struct ppn_instant now)
{
    for (uint32_t i = 0; i < IMPORT_PERMITS_MAX; i++) {
        struct import_permit *permit = &permits->at[i];
        bool continues_task = permit->task[0] != '\0' && !is_route(request, API_POST, "imports");
        bool valid = continues_task || !ppn_due(permit->until, now);
        if (valid && ppn_node_id_equal(&permit->passkey, passkey) && covers(permit, request))
            return true;
    }
    return false;
}
