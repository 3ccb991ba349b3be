// SPDX-License-Identifier: ISC
/* The routes that change a machine's own settings: its cordon, labels and VLANs. */

#include <stdlib.h>
#include <string.h>

#include "lib/base/step.h"
#include "lib/model/vlan.h"
#include "node/api/action.h"
#include "node/api/remote.h"
#include "node/pool/flows.h"
#include "node/pool/labels.h"
#include "node/pool/pool.h"
#include "node/pool/settings.h"

/* A change of the settings that is being written, and its request. */
struct change {
    const struct node_flows *flows;
    struct api_request *request;
};

static void on_changed(void *context, enum ppn_error error)
{
    struct change *change = context;
    const struct node_flows *flows = change->flows;
    if (error == PPN_OK)
        api_reply_node(change->request, &flows->pool->identity.id, flows->pool->name);
    else if (store_disk_error(flows->pool->store) != PPN_OK)
        api_reply_with(change->request, error, PPN_NEXT(KERNEL_LOG, flows->pool->name),
                       "nothing was changed: " NODE_DISK_PROBLEM);
    else
        api_reply_error(change->request, error, "nothing was changed: %s", ppn_error_text(error));
    free(change);
    node_tell_self(flows->pool);
}

static void change_settings(const struct node_call *call, const struct wire_settings *settings)
{
    struct change *change = node_call_allocate(call, sizeof(*change));
    if (change == NULL)
        return;
    *change = (struct change){call->flows, call->request};
    call->flows->pool->settings = *settings;
    node_settings_save(call->flows->pool, on_changed, change);
}

static void serve_cordon(const struct node_call *call)
{
    struct wire_settings settings = call->flows->pool->settings;

    settings.cordoned = strcmp(api_request_route(call->request)->pattern, "nodes/*/cordon") == 0;
    if (node_call_changes_this_machine(call, 0))
        change_settings(call, &settings);
}

const struct node_action node_action_node_cordon = {
    .no_vm = true, .star = NODE_STAR_NODE, .run = serve_cordon};
const struct node_action node_action_node_uncordon = {
    .no_vm = true, .star = NODE_STAR_NODE, .run = serve_cordon};

/* Each field is a label, which null removes. serve_labels takes them from the call's body. */
static void read_labels(struct api_fields *fields, void *)
{
    size_t count = json_object_size(fields->object), number = 0;
    const char *key;
    json_t *value;
    if (count == 0 || count > PPN_LABELS_MAX)
        api_fields_fail(
            fields,
            "the body must be {\"key\":\"value\"} with 1 to %d labels; null removes a label",
            PPN_LABELS_MAX);
    json_object_foreach(fields->object, key, value)
    {
        const char *text = json_is_null(value) ? "" : json_string_value(value);
        number++;
        if (!ppn_name_valid(key) || text == NULL || !ppn_label_value_valid(text))
            api_fields_fail(
                fields,
                "label %zu: a key has 1 to 63 characters from a-z, 0-9 and '-'; a value is up to "
                "63 printable characters without space, quote, backslash, comma or '='",
                number);
    }
    (void)json_object_clear(fields->object);
}

static void serve_labels(const struct node_call *call)
{
    struct node_pool *pool = call->flows->pool;
    struct wire_settings settings = pool->settings;
    struct ppn_failure failure = {0};
    const char *key;
    json_t *value;
    json_object_foreach(call->body, key, value)
    {
        if (node_labels_set(pool, &settings, key, json_string_value(value), &failure) != PPN_OK) {
            api_reply_failure(call->request, &failure);
            return;
        }
    }
    change_settings(call, &settings);
}

const struct node_action node_action_labels = {
    .no_vm = true, .read = read_labels, .run = serve_labels};

static void read_vlans(struct api_fields *fields, void *vlans)
{
    json_auto_t *list = api_field_take(fields, "vlans");
    bool valid = json_is_array(list);

    for (size_t i = 0; valid && i < json_array_size(list); i++)
        valid = ppn_vlans_add(vlans, (uint64_t)json_integer_value(json_array_get(list, i)));
    if (!valid)
        api_fields_fail(fields, "field \"vlans\" must be a list of at most %d numbers from 1 to %d",
                        PPN_VLANS_MAX, PPN_VLAN_ID_MAX);
}

static void serve_vlans(const struct node_call *call)
{
    struct node_pool *pool = call->flows->pool;
    struct wire_settings settings = pool->settings;
    struct ppn_failure failure = {0};
    if (!node_call_changes_this_machine(call, 0))
        return;

    if (node_labels_set_vlans(pool, &settings, call->arguments, &failure) != PPN_OK)
        api_reply_failure(call->request, &failure);
    else
        change_settings(call, &settings);
}

const struct node_action node_action_node_vlans = {.no_vm = true,
                                                   .star = NODE_STAR_NODE,
                                                   .arguments_size = sizeof(struct ppn_vlans),
                                                   .read = read_vlans,
                                                   .run = serve_vlans};
