// SPDX-License-Identifier: ISC

/* /v1/passkey/nonces and /v1/passkey/approvals. Both go to the node that will carry out the
 * request, so that it does not have to trust another node's check. */

#include <stdlib.h>
#include <string.h>

#include "api/api_internal.h"
#include "lib/base/json.h"
#include "lib/base/log.h"
#include "node/api/sealed.h"
#include "pool/admission/passkeys.h"
#include "services/devices/passkey/approved.h"
#include "services/devices/passkey/import_permit.h"
#include "services/devices/passkey/passkey.h"
#include "web/core/web_commands.h"

/* Only checks the fields. Their values are later read from the call's body. */
static void check_texts(struct api_fields *fields, const char *const *keys)
{
    for (; *keys != NULL; keys++) {
        json_t *value = api_field_take(fields, *keys);
        if (value != NULL && !json_is_string(value))
            api_fields_fail(fields, "field \"%s\" must be a string", *keys);
        json_decref(value);
    }
}

/* ---- where a request is carried out ---- */

/* The challenge joins the parts with newlines, so only the last of them may contain a newline. */
static bool is_target(const char *text)
{
    for (const char *at = text; *at != '\0'; at++) {
        if (*at <= ' ' || *at > '~')
            return false;
    }
    return strlen(text) <= API_TARGET_MAX;
}

static const char *imported_vm(const struct approved *asked)
{
    return import_permit_subject(asked->method, asked->target);
}

/* The result borrows from `body`. */
static enum ppn_error read_request(const json_t *body, struct approved *asked,
                                   enum web_admin_key *key, struct ppn_failure *failure)
{
    char stars[API_STARS_MAX][API_SEGMENT_MAX + 1];
    struct api_query query;
    *asked = (struct approved){.target = ppn_json_text(body, "target"),
                               .body = ppn_json_text(body, "body")};
    *key = WEB_KEY_UNUSED;
    if (api_method_parse(ppn_json_text(body, "method"), &asked->method) != PPN_OK ||
        !is_target(asked->target))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "the fields \"method\" and \"target\" must specify a request");
    if (asked->method == API_GET || imported_vm(asked) != NULL)
        return PPN_OK;
    if (approved_command(asked->target) != NULL) {
        const char *name = approved_command(asked->target);
        const struct web_command *command = web_command_find(name, strlen(name));
        *key = command != NULL ? command->admin_key : WEB_KEY_UNUSED;
        return PPN_OK;
    }
    const struct api_question question = {.method = asked->method, .target = asked->target};
    const struct api_route *route = api_route_find(&question, stars, &query, failure);
    if (route == NULL)
        return failure->code;
    if (route->shape != API_SHAPE_PLAIN)
        return ppn_fail(failure, PPN_ERROR_UNSUPPORTED,
                        "a device cannot do that; use ppn on a machine in the pool");
    *key = route->admin_key ? WEB_KEY_REQUIRED : WEB_KEY_UNUSED;
    return PPN_OK;
}

/* A route is checked through its row in the route table. Three cases are checked here: a command,
 * because it runs as root; a request that a member has forwarded, because the device's name proves
 * nothing then; and an import, to avoid a useless upload. */
static enum ppn_error check_sealed(const struct node_flows *flows, struct api_request *request,
                                   const struct approved *asked, struct ppn_failure *failure)
{
    bool runs_command = asked->method != API_GET && approved_command(asked->target) != NULL;
    return runs_command || imported_vm(asked) != NULL || !api_request_asker(request).local
               ? node_sealed_check_machine(flows, request, failure)
               : PPN_OK;
}

/* Returns the device's passkey. Returns NULL if the request was answered or forwarded. */
static const json_t *accept_here(const struct node_call *call, struct node_device *device)
{
    struct ppn_failure failure;
    struct approved asked;
    enum web_admin_key key;
    if (!passkey_caller(call, device))
        return NULL;
    if (read_request(call->body, &asked, &key, &failure) != PPN_OK) {
        api_reply_failure(call->request, &failure);
        return NULL;
    }
    if (key == WEB_KEY_UNUSED && !api_request_asker(call->request).local) {
        api_reply_error(call->request, PPN_ERROR_UNAUTHORIZED,
                        "a member may forward only requests that need the admin key");
        return NULL;
    }
    if (key != WEB_KEY_UNUSED && passkey_pass_on(call, device, key == WEB_KEY_REQUIRED))
        return NULL;
    const json_t *passkey = check_sealed(call->flows, call->request, &asked, &failure) == PPN_OK
                                ? passkey_of(call->flows, device, &failure)
                                : NULL;
    if (passkey == NULL)
        api_reply_failure(call->request, &failure);
    return passkey;
}

/* ---- nonces ---- */

static void read_nonce_fields(struct api_fields *fields, void *)
{
    check_texts(fields, (const char *const[]){"device", "method", "target", NULL});
}

static void give_nonce(const struct node_call *call)
{
    char nonce[PASSKEY_NONCE_TEXT];
    struct node_device device;
    const json_t *passkey = accept_here(call, &device);
    if (passkey == NULL)
        return;
    passkey_new_nonce(call->flows, &device, nonce);
    api_reply_json(call->request,
                   json_pack("{ss ss}", "nonce", nonce, "id", ppn_json_text(passkey, "id")));
}

const struct node_action node_action_nonce = {
    .no_vm = true, .read = read_nonce_fields, .run = give_nonce};

/* ---- approvals ---- */

struct checking {
    const struct node_flows *flows;
    struct api_request *request;
    struct node_device device;
    struct ppn_node_id mark; /* identifies the passkey whose signature is being checked */
    json_t *order;
    struct os_child *child;
};

static void on_gone(void *context, struct api_request *)
{
    struct checking *checking = context;
    os_child_kill(checking->child);
    json_decref(checking->order);
    free(checking);
}

static void on_checked(void *context, const struct os_child_result *result)
{
    struct checking *checking = context;
    struct ppn_failure failure;
    struct approved asked;
    enum web_admin_key key;
    api_request_watch(checking->request, &(struct api_watch){.context = NULL});
    if (passkey_checked(result, &failure) != PPN_OK ||
        read_request(checking->order, &asked, &key, &failure) != PPN_OK ||
        check_sealed(checking->flows, checking->request, &asked, &failure) != PPN_OK) {
        ppn_log(PPN_LOG_WARN, "approval-refused", "device=%s", checking->device.name);
        api_reply_failure(checking->request, &failure);
    } else if (!passkey_is_current(checking->flows, &checking->device, &checking->mark)) {
        api_reply_error(checking->request, PPN_ERROR_STALE,
                        "the passkey of this device has just been withdrawn; reload the page");
    } else if (asked.method == API_GET) {
        passkey_let_read(checking->flows, &checking->device, &checking->mark);
        api_reply_done(checking->request, NULL);
    } else if (imported_vm(&asked) != NULL) {
        passkey_let_import(checking->flows, &checking->mark, imported_vm(&asked));
        api_reply_done(checking->request, NULL);
    } else {
        approved_run(checking->flows, checking->request, checking->device.name, &asked);
    }
    json_decref(checking->order);
    free(checking);
}

static void read_approval_fields(struct api_fields *fields, void *arguments)
{
    read_nonce_fields(fields, arguments);
    check_texts(fields, (const char *const[]){"body", "nonce", "authenticator_data", "client_data",
                                              "signature", NULL});
}

static void approve(const struct node_call *call)
{
    struct ppn_failure failure = {.code = PPN_ERROR_NO_MEMORY, .text = "out of memory"};
    struct node_device device;
    const json_t *passkey = accept_here(call, &device);
    if (passkey == NULL)
        return;
    if (!passkey_take_nonce(call->flows, &device, ppn_json_text(call->body, "nonce"))) {
        api_reply_error(call->request, PPN_ERROR_STALE,
                        "the passkey's response came too late, or was already used; try again");
        return;
    }
    struct checking *checking = calloc(1, sizeof(*checking));
    if (checking == NULL ||
        json_object_set(call->body, "public_key", json_object_get(passkey, "public_key")) != 0 ||
        passkey_check(call->flows, "assertion", call->body, on_checked, checking, &checking->child,
                      &failure) != PPN_OK) {
        free(checking);
        api_reply_failure(call->request, &failure);
        return;
    }
    *checking =
        (struct checking){.flows = call->flows,
                          .request = call->request,
                          .device = device,
                          .mark = admission_passkey_of(call->flows->pool->log, &device.id).mark,
                          .order = json_incref(call->body),
                          .child = checking->child};
    api_request_watch(call->request, &(struct api_watch){.context = checking, .gone = on_gone});
}

const struct node_action node_action_approval = {
    .no_vm = true, .read = read_approval_fields, .run = approve};

/* ---- DELETE /v1/passkey/imports/NAME ---- */

static void end_import(const struct node_call *call)
{
    struct node_device device;
    if (!passkey_caller(call, &device))
        return;

    passkey_end_import(call->flows, &device, api_request_segment(call->request, 0));
    api_reply_done(call->request, NULL);
}

const struct node_action node_action_import_approval_end = {.no_vm = true, .run = end_import};
