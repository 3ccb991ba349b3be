// SPDX-License-Identifier: ISC

/* /v1/https: shows, creates or replaces the root certificate, and switches plain HTTP off and
 * on. */

#include <stdlib.h>

#include "lib/base/step.h"
#include "lib/os/os_address.h"
#include "node/api/action.h"
#include "node/api/set_shared.h"
#include "node/pool/shared_settings.h"
#include "node/pool/too_old.h"
#include "node/vms/directory.h"
#include "services/https/authority.h"
#include "services/https/devices.h"

/* The fields are picked one by one, because the setting also has the key. */
static json_t *root_json(const json_t *authority)
{
    return json_pack("{sO sO sO sO}", "name", json_object_get(authority, "name"), "certificate",
                     json_object_get(authority, "root"), "sha256",
                     json_object_get(authority, "sha256"), "sha1",
                     json_object_get(authority, "sha1"));
}

static void show(const struct node_call *call)
{
    const struct node_flows *flows = call->flows;
    const json_t *authority = https_authority(flows);
    char gateway[OS_ENDPOINT_TEXT];
    uint8_t address[16];
    node_page_address(flows->pool, address);
    os_address_text(address, gateway);
    api_reply_json(call->request,
                   json_pack("{sb sb so* so}", "on", https_is_on(flows), "http",
                             https_allows_http(flows), "root",
                             authority != NULL ? root_json(authority) : NULL, "vm_command",
                             json_sprintf("curl -sS http://%s/certificate | sudo sh", gateway)));
}

const struct node_action node_action_https = {.no_vm = true, .run = show};

/* ---- a new root ---- */

struct making {
    const struct node_flows *flows;
    struct api_request *request;
    struct os_child *child;
    bool replaces;
};

static void on_made(void *context, const struct os_child_result *result)
{
    struct making *making = context;
    struct ppn_failure failure;
    json_t *authority = https_certified(result, &failure);
    if (authority == NULL)
        api_reply_failure(making->request, &failure);
    else if (!making->replaces && https_is_on(making->flows))
        api_reply_done(making->request, NULL);
    else
        node_serve_set_shared(making->flows->shared, making->request, HTTPS_AUTHORITY_SETTING,
                              authority, NODE_SHARED_PRIVATE);
    json_decref(authority);
    free(making);
}

static void on_gone(void *context, struct api_request *)
{
    struct making *making = context;
    os_child_kill(making->child);
    free(making);
}

static void make_root(const struct node_call *call, bool replaces)
{
    struct ppn_failure failure = {.code = PPN_ERROR_NO_MEMORY, .text = "out of memory"};
    struct making *making = malloc(sizeof(*making));
    if (making != NULL)
        *making = (struct making){call->flows, call->request, NULL, replaces};
    if (making == NULL ||
        https_create_authority(call->flows, on_made, making, &making->child, &failure) != PPN_OK) {
        free(making);
        api_reply_failure(call->request, &failure);
        return;
    }
    api_request_watch(call->request, &(struct api_watch){.context = making, .gone = on_gone});
}

/* A node that was off may not know about a root that devices already trust, and would replace
 * it. */
static void switch_on(const struct node_call *call)
{
    if (https_is_on(call->flows))
        api_reply_done(call->request, NULL);
    else if (!node_shared_synced(call->flows->shared))
        api_reply_with(call->request, PPN_ERROR_BUSY, PPN_NEXT(NEW_HTTPS_ROOT),
                       "%s does not know yet whether the pool has a root certificate. Start one of "
                       "your other machines; or, if no device trusts a root yet: {next}",
                       call->flows->pool->name);
    else
        make_root(call, false);
}

static void replace_root(const struct node_call *call)
{
    make_root(call, true);
}

const struct node_action node_action_https_on = {.no_vm = true, .run = switch_on};
const struct node_action node_action_https_new_root = {.no_vm = true, .run = replace_root};

/* ---- plain HTTP ---- */

/* Checks that no device would lose the web UI, and that no member that is too old would keep
 * serving it unencrypted. */
static enum ppn_error check_devices(const struct node_flows *flows, struct ppn_failure *failure)
{
    const struct node_pool *pool = flows->pool;
    char scratch[PPN_FINGERPRINT_TEXT];
    struct node_device device;
    if (!https_is_on(flows))
        return ppn_fail_with(failure, PPN_ERROR_CONFLICT, PPN_NEXT(HTTPS_ON),
                             "switch HTTPS on first: {next}");
    if (https_page_name_taken(flows))
        return ppn_fail(failure, PPN_ERROR_CONFLICT,
                        "a VM or machine is named " NODE_PAGE_NAME
                        ", so devices can reach the web UI only by its address, which has no "
                        "certificate. Rename it first");
    for (uint32_t cursor = 0; node_device_next(pool, &cursor, &device);) {
        if (device.vpn || !https_device_has_page(&device))
            continue;
        if (!node_shared_trusted(pool, &device.node))
            return ppn_fail(failure, PPN_ERROR_CONFLICT,
                            "%s would lose the web UI: it connects through %s, which is rented or "
                            "has no `operate` permission, and so has no HTTPS. Remove it first, "
                            "and add it again through another machine",
                            device.name, node_member_name(pool, &device.node, scratch));
        if (node_check_release(pool, &device.node, failure) != PPN_OK)
            return failure->code;
    }
    return PPN_OK;
}

struct settings {
    bool http;
};

static void change(const struct node_call *call)
{
    const struct settings *settings = call->arguments;
    struct ppn_failure failure = {.code = PPN_ERROR_NO_MEMORY, .text = "out of memory"};
    json_auto_t *value = json_pack("{sb}", "http", settings->http);
    if (value == NULL || (!settings->http && check_devices(call->flows, &failure) != PPN_OK))
        api_reply_failure(call->request, &failure);
    else
        node_serve_set_shared(call->flows->shared, call->request, HTTPS_PAGE_SETTING, value,
                              NODE_SHARED_ALL);
}

static const struct api_field settings_fields[] = {
    {API_BOOL(struct settings, http, "http"), .required = true}, API_FIELDS_END};

const struct node_action node_action_https_settings = {.no_vm = true,
                                                       .arguments_size = sizeof(struct settings),
                                                       .fields = settings_fields,
                                                       .run = change};
