// SPDX-License-Identifier: ISC
#include "services/change/annotations.h"

#include <stdio.h>

#include "lib/base/json.h"
#include "node/api/find.h"
#include "node/api/set_shared.h"
#include "node/pool/shared_settings.h"
#include "node/vms/directory.h"

#define PREFIX "annotations/"

/* Two nodes that could not reach each other may have chosen different names for one id. The later
 * entry wins. */
static struct node_shared_entry find(const struct node_shared *shared, const char *id)
{
    struct node_shared_entry entry, found = {0};
    uint32_t cursor = 0;
    while (node_shared_next(shared, PREFIX, &cursor, &entry))
        if (ppn_json_is(entry.value, "of", id) && entry.revision > found.revision)
            found = entry;
    return found;
}

const char *node_annotation(const struct node_flows *flows, const char *id, const char *key)
{
    return ppn_json_text(find(flows->shared, id).value, key);
}

static bool is_unused(const struct node_flows *flows, const json_t *value)
{
    struct api_vm_ref ref = {.is_id = true};
    struct node_member member;
    struct ppn_node_id node;
    struct node_vm vm;
    if (json_object_size(value) == 1)
        return true;
    if (ppn_request_id_parse(ppn_json_text(value, "of"), &ref.id) == PPN_OK)
        return node_vm_by_id(flows->directory, &ref.id, &vm) == PPN_ERROR_NOT_FOUND &&
               node_vm_trashed(flows->directory, &ref, NULL, NULL, &vm) == PPN_ERROR_NOT_FOUND;
    return ppn_unhex(ppn_json_text(value, "of"), node.bytes, sizeof(node.bytes)) == PPN_OK &&
           !node_member_by_id(flows->pool, &node, &member);
}

/* Chooses the setting for an id that has none. Returns false if all settings are in use. */
static bool choose_name(const struct node_flows *flows, const char *id,
                        char name[static NODE_SHARED_NAME_MAX + 1])
{
    struct node_shared_entry entry, oldest = {.revision = UINT64_MAX};
    uint32_t cursor = 0, count = 0;
    while (node_shared_next(flows->shared, PREFIX, &cursor, &entry))
        count++;
    (void)snprintf(name, NODE_SHARED_NAME_MAX + 1, PREFIX "%s", id);
    if (count < NODE_ANNOTATED_MAX)
        return true;
    for (cursor = 0; node_shared_next(flows->shared, PREFIX, &cursor, &entry);)
        if (entry.revision < oldest.revision && is_unused(flows, entry.value))
            oldest = entry;
    return oldest.name != NULL && ppn_text_copy(name, NODE_SHARED_NAME_MAX + 1, oldest.name);
}

void node_annotate(const struct node_call *call, const char *id, const char *key, const char *text)
{
    struct node_shared_entry old = find(call->flows->shared, id);
    char name[NODE_SHARED_NAME_MAX + 1];
    if (old.name != NULL) {
        (void)ppn_text_copy(name, sizeof(name), old.name);
    } else if (!choose_name(call->flows, id, name)) {
        api_reply_error(call->request, PPN_ERROR_FULL,
                        "%d VMs and machines already have notes or a keyboard layout, which is the "
                        "limit; clear them for another VM or machine first",
                        NODE_ANNOTATED_MAX);
        return;
    }
    json_auto_t *value =
        old.name != NULL ? json_deep_copy(old.value) : json_pack("{s:s}", "of", id);
    (void)json_object_del(value, key);
    if (value == NULL ||
        (text[0] != '\0' && json_object_set_new(value, key, json_string(text)) != 0))
        api_reply_error(call->request, PPN_ERROR_NO_MEMORY, "out of memory");
    else
        node_serve_set_shared(call->flows->shared, call->request, name, value, NODE_SHARED_PRIVATE);
}

bool node_annotated_vm(const struct node_call *call, struct node_vm *vm,
                       char id[static PPN_UUID_TEXT])
{
    struct ppn_failure failure;
    struct api_vm_ref ref;
    if (api_vm_ref_parse(api_request_segment(call->request, 0), &ref, &failure) != PPN_OK) {
        api_reply_failure(call->request, &failure);
        return false;
    }
    if (!node_serve_which(call->flows, call->request, &ref, vm))
        return false;
    ppn_request_id_text(&vm->info.id, id);
    return true;
}
