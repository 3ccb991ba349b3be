// SPDX-License-Identifier: ISC

/* /v1/passkey: shows whether the requesting device has a passkey, and accepts its first one. */

#include <stdlib.h>
#include <string.h>

#include "lib/base/step.h"
#include "node/api/set_shared.h"
#include "node/membership/log.h"
#include "node/membership/time.h"
#include "node/pool/shared_settings.h"
#include "pool/admission/passkeys.h"
#include "services/devices/passkey/passkey.h"

enum { HOUR_MS = 3600 * 1000, ID_TEXT = 2 * 1023 + 1, KEY_TEXT = 2 * 512 + 1 };

/* Anyone who has a device without a passkey can give it one, so that is possible only for a limited
 * time. */
static enum ppn_error check_addable(const struct node_flows *flows,
                                    const struct node_device *device, struct ppn_failure *failure)
{
    const struct admission_passkey passkey = admission_passkey_of(flows->pool->log, &device->id);
    int64_t age_ms = node_time_now(flows->time).unix_ms - passkey.right_unix_ms;
    if (!passkey.exists && age_ms < (int64_t)PASSKEY_ADDING_HOURS * HOUR_MS)
        return PPN_OK;
    return ppn_fail_with(failure, PPN_ERROR_CONFLICT, PPN_NEXT(DEVICE_RIGHT, device->name, "owner"),
                         "%s %s. To allow a new one, grant its access again: {next}", device->name,
                         passkey.exists ? "already has a passkey"
                                        : "did not create a passkey within a day");
}

static void show(const struct node_call *call)
{
    struct ppn_failure failure;
    struct node_device device;
    if (!passkey_caller(call, &device))
        return;
    bool exists = admission_passkey_of(call->flows->pool->log, &device.id).exists;
    api_reply_json(call->request,
                   json_pack("{sb sb}", "exists", exists, "may_add",
                             check_addable(call->flows, &device, &failure) == PPN_OK));
}

const struct node_action node_action_passkey = {.no_vm = true, .run = show};

/* ---- adding: check the key, store it, and only then name it in the log ---- */

struct asked {
    char device[PPN_HEX_MAX], id[ID_TEXT], public_key[KEY_TEXT];
};

struct adding {
    const struct node_flows *flows;
    struct api_request *request;
    struct node_device device;
    struct ppn_node_id mark;
    json_t *setting;
    struct os_child *child;
};

static void on_gone(void *context, struct api_request *)
{
    struct adding *adding = context;
    os_child_kill(adding->child);
    node_shared_forget(adding->flows->shared, adding);
    json_decref(adding->setting);
    free(adding);
}

/* Frees `adding` and returns its request, which has no watch and so lives until it is answered. */
static struct api_request *finish(struct adding *adding)
{
    struct api_request *request = adding->request;
    api_request_watch(request, &(struct api_watch){.context = NULL});
    json_decref(adding->setting);
    free(adding);
    return request;
}

static enum ppn_error sign(const struct adding *adding, struct admission_made *made,
                           struct ppn_failure *failure)
{
    const struct node_flows *flows = adding->flows;
    const struct node_identity *identity = &flows->pool->identity;
    struct admission_entry entry = {.kind = ADMISSION_RIGHTS, .as.rights.node = adding->mark};
    struct admission_keypair pair = {.key = admission_node_key(&identity->admin_id)};
    if (check_addable(flows, &adding->device, failure) != PPN_OK ||
        node_log_check_latest(flows->log, failure) != PPN_OK)
        return failure->code;
    memcpy(pair.secret, identity->admin_secret, sizeof(pair.secret));
    struct admission_signer signer = admission_keypair_signer(&pair);
    enum ppn_error error = admission_make(flows->pool->log, (struct admission_authors){&signer, 1},
                                          node_time_now(flows->time), &entry, made, failure);
    admission_keypair_wipe(&pair);
    return error;
}

static void on_stored(void *context, const struct ppn_failure *failure)
{
    static struct admission_made made;
    struct adding *adding = context;
    struct node_log *log = adding->flows->log;
    struct ppn_failure why;
    if (failure == NULL && sign(adding, &made, &why) == PPN_OK)
        node_log_submit(log, admission_made_slice(&made), node_serve_done, finish(adding));
    else
        node_serve_done(finish(adding), failure != NULL ? failure : &why);
}

static void on_checked(void *context, const struct os_child_result *result)
{
    char name[sizeof(PASSKEY_PREFIX) + PPN_HEX_MAX] = PASSKEY_PREFIX;
    struct adding *adding = context;
    struct ppn_failure failure;
    adding->child = NULL;
    ppn_hex(adding->mark.bytes, sizeof(adding->mark.bytes), name + strlen(name));
    if (passkey_checked(result, &failure) != PPN_OK ||
        node_shared_set(adding->flows->shared, name, adding->setting, NODE_SHARED_ALL, on_stored,
                        adding, &failure) != PPN_OK)
        node_serve_done(finish(adding), &failure);
}

static void begin(const struct node_call *call, const struct node_device *device)
{
    const struct asked *asked = call->arguments;
    struct ppn_failure failure;
    struct adding *adding = malloc(sizeof(*adding));
    if (adding == NULL) {
        api_reply_error(call->request, PPN_ERROR_NO_MEMORY, "out of memory");
        return;
    }
    *adding = (struct adding){
        .flows = call->flows,
        .request = call->request,
        .device = *device,
        .mark = admission_passkey_mark(&device->id,
                                       ppn_slice(asked->public_key, strlen(asked->public_key))),
        .setting = json_pack("{ss ss}", "id", asked->id, "public_key", asked->public_key)};
    api_request_watch(call->request, &(struct api_watch){.context = adding, .gone = on_gone});
    if (passkey_check(call->flows, "key", adding->setting, on_checked, adding, &adding->child,
                      &failure) != PPN_OK)
        node_serve_done(finish(adding), &failure);
}

static void add(const struct node_call *call)
{
    struct ppn_failure failure;
    struct node_device device;
    if (!passkey_caller(call, &device) || passkey_pass_on(call, &device, true))
        return;
    /* So far, only the device's tunnel proves that the key belongs to it. */
    if (!ppn_node_id_equal(&device.node, &call->asker))
        api_reply_error(call->request, PPN_ERROR_UNAUTHORIZED,
                        "only the machine where the tunnel of %s ends may submit its passkey",
                        device.name);
    else if (check_addable(call->flows, &device, &failure) != PPN_OK ||
             node_log_check_latest(call->flows->log, &failure) != PPN_OK)
        api_reply_failure(call->request, &failure);
    else
        begin(call, &device);
}

static const struct api_field add_fields[] = {
    {API_TEXT(struct asked, device, "device")},
    {API_TEXT(struct asked, id, "id"), .required = true},
    {API_TEXT(struct asked, public_key, "public_key"), .required = true},
    API_FIELDS_END};

const struct node_action node_action_passkey_add = {
    .no_vm = true, .arguments_size = sizeof(struct asked), .fields = add_fields, .run = add};
