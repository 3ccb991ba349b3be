// SPDX-License-Identifier: ISC
/* POST /v1/vms/VM/preview runs the checks of /change and then those of /protect, and stores
 * nothing. It is a separate route, so that a read-only device may call it. For the same reason it
 * signs and claims nothing. */

#include "node/api/sealed.h"
#include "node/images/vm_files.h"
#include "node/vms/spawn/spawn_planned.h"
#include "node/vms/spawn/spawn_room.h"
#include "services/change/change_check.h"
#include "services/replica/protect_check.h"
#include "services/replica/reply.h"

struct arguments {
    struct ppn_vm_change change, protect;
    bool restart;
};

static const struct api_field preview_fields[] = {{API_BOOL(struct arguments, restart, "restart")},
                                                  API_FIELDS_END};

static void read_change(struct api_fields *fields, void *change)
{
    if (api_fields_has(fields, "name"))
        api_fields_fail(fields, "a new name cannot be previewed; leave out the field \"name\"");
    api_field_vm_change(fields, change);
}

/* Reads a field that holds the body of another route. */
static void read_body(struct api_fields *fields, const char *key,
                      void (*read)(struct api_fields *, void *), struct ppn_vm_change *change)
{
    struct api_fields body = {.object = api_field_take(fields, key), .failure = fields->failure};
    if (body.object == NULL)
        return;

    if (!json_is_object(body.object))
        api_fields_fail(&body, "field \"%s\" must be an object", key);
    else
        read(&body, change);
    fields->error = api_fields_close(&body);
}

static void read_preview(struct api_fields *fields, void *context)
{
    struct arguments *arguments = context;

    read_body(fields, "change", read_change, &arguments->change);
    read_body(fields, "protect", node_protect_read, &arguments->protect);
    node_planned_read(fields);
}

/* ---- at the node that is asked ---- */

/* An ISO that the pool does not have yet may be uploaded before the change. */
static void on_cds(void *context, const struct node_image_found *,
                   const struct ppn_failure *failure)
{
    if (failure != NULL && failure->code != PPN_ERROR_NOT_FOUND)
        node_call_fail(context, failure);
    else
        node_call_proceed(context);
}

static void prepare(struct node_call *call)
{
    struct arguments *arguments = call->arguments;
    struct ppn_failure failure;

    if (node_change_check_features(call, &arguments->change, &failure) != PPN_OK)
        node_call_fail(call, &failure);
    else
        node_cds_resolve(call->flows->images, &arguments->change.to.demand, on_cds, call);
}

/* ---- at the VM's node ---- */

static enum ppn_error check(const struct node_call *call, struct ppn_vm_config *next,
                            struct ppn_failure *failure)
{
    const struct arguments *arguments = call->arguments;
    const json_t *planned = json_object_get(call->body, "planned");
    struct ppn_vm_change change = arguments->change;

    /* Validation requires a hash for each CD, but accepts any value. */
    for (uint32_t drive = 0; drive < PPN_CDS; drive++)
        change.to.demand.cds[drive].hash.bytes[0] = 1;

    if (change.fields != 0 && node_change_check(call, &change, planned, next, failure) != PPN_OK)
        return failure->code;
    return arguments->protect.fields != 0
               ? node_protect_check(call->flows->pool, &arguments->protect, next, failure)
               : PPN_OK;
}

static void run(const struct node_call *call)
{
    const struct arguments *arguments = call->arguments;
    const struct node_flows *flows = call->flows;
    const struct ppn_vm_info *info = &call->vm.info;
    struct ppn_vm_config next = info->config;
    struct ppn_failure failure;

    if (info->status.state == PPN_VM_DAMAGED) {
        node_serve_outcome(flows, call->request, &call->vm, PPN_ERROR_CONFLICT, NULL);
        return;
    }
    /* Of the two routes, only /change needs authority over a sealed VM. */
    if (arguments->change.fields != 0 &&
        node_sealed_check_copy(flows, call->request, &info->config, &failure) != PPN_OK) {
        api_reply_failure(call->request, &failure);
        return;
    }
    if (check(call, &next, &failure) != PPN_OK) {
        api_reply_with(call->request, failure.code, failure.advice, "VM %s was not changed: %s",
                       info->config.name, failure.text);
        return;
    }

    struct node_needs needs =
        node_spawn_target_resize_needs(flows->spawn_target, info, &next.demand, arguments->restart);
    api_reply_json(call->request, json_pack("{s:s, s:o}", "node", flows->pool->name, "needs",
                                            node_needs_json(needs)));
}

const struct node_action node_action_preview = {.while_held = true,
                                                .arguments_size = sizeof(struct arguments),
                                                .fields = preview_fields,
                                                .read = read_preview,
                                                .prepare = prepare,
                                                .awaits_key = node_call_awaits_vm_key,
                                                .run = run};
