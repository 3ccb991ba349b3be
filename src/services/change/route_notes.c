// SPDX-License-Identifier: ISC
/* GET and PUT of /v1/vms/VM/notes and /v1/nodes/NODE/notes. */

#include <string.h>

#include "node/api/find.h"
#include "node/pool/shared_settings.h"
#include "services/change/annotations.h"
#include "services/change/core/notes.h"

/* Returns false after answering the request with an error. */
static bool find_id(const struct node_call *call, char id[static PPN_HEX_MAX])
{
    struct node_member member;
    struct node_vm vm;
    if (strcmp(api_request_route(call->request)->pattern, "vms/*/notes") == 0)
        return node_annotated_vm(call, &vm, id);
    if (!node_serve_path_member(call->flows, call->request, &member))
        return false;
    ppn_hex(member.id.bytes, sizeof(member.id.bytes), id);
    return true;
}

static void get(const struct node_call *call)
{
    const struct node_pool *pool = call->flows->pool;
    char id[PPN_HEX_MAX];
    if (!node_shared_trusted(pool, &pool->identity.id))
        api_reply_error(call->request, PPN_ERROR_UNAUTHORIZED,
                        "%s does not receive the pool's notes; use one of your own machines that "
                        "has the `operate` permission",
                        pool->name);
    else if (find_id(call, id))
        api_reply_json(call->request,
                       json_pack("{s:s}", "notes", node_annotation(call->flows, id, "notes")));
}

static void read_notes(struct api_fields *fields, void *)
{
    json_auto_t *notes = api_field_take(fields, "notes");
    if (!json_is_string(notes))
        api_fields_fail(fields, "field \"notes\" must be a string");
    else if (json_string_length(notes) > NOTES_MAX)
        api_fields_fail(fields, "the notes have %zu bytes; shorten them to %d",
                        json_string_length(notes), NOTES_MAX);
}

static void set(const struct node_call *call)
{
    char id[PPN_HEX_MAX];
    if (find_id(call, id))
        node_annotate(call, id, "notes", json_string_value(json_object_get(call->body, "notes")));
}

const struct node_action node_action_vm_notes = {.no_vm = true, .run = get};
const struct node_action node_action_node_notes = {.no_vm = true, .run = get};
const struct node_action node_action_vm_notes_set = {.no_vm = true, .read = read_notes, .run = set};
const struct node_action node_action_node_notes_set = {
    .no_vm = true, .read = read_notes, .run = set};
