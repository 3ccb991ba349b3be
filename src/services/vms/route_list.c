// SPDX-License-Identifier: ISC
/* The routes that list the pool's VMs and its trash, and that show one VM. */

#include <stdlib.h>
#include <string.h>

#include "api/api_json.h"
#include "lib/base/json.h"
#include "node/api/action.h"
#include "node/api/vm_view.h"
#include "node/pool/flows.h"
#include "node/pool/shared_settings.h"
#include "node/vms/directory.h"
#include "services/backup/create/timeline.h"

/* Views point into this buffer until they are written. */
static struct node_vm_view_buffer view_buffer;

struct listing {
    const struct node_flows *flows;
    struct api_request *request;
    bool trash; /* those in the trash, or all others */
    struct node_vm_cursor cursor;
};

/* An entry belongs on the timeline of the VM that a restore has put in its place. A host that is not
 * trusted could give any disk that ID. */
static json_t *trash_entry_json(const struct node_flows *flows, const struct node_vm *vm,
                                const struct api_vm_view *view)
{
    struct timeline_owner owner;
    json_t *entry = api_json_vm(view);

    if (node_shared_trusted(flows->pool, &vm->node) &&
        node_timeline_find_owner(flows, &vm->info.id, &owner))
        (void)ppn_json_put(entry, "current_vm", ppn_json_uuid(&owner.vm));
    return entry;
}

static bool add_vm(void *context, const struct node_vm *vm)
{
    struct listing *listing = context;
    struct api_vm_view view;
    if ((vm->info.status.state == PPN_VM_TRASHED) != listing->trash)
        return true;
    node_view_vm(listing->flows, vm, &view_buffer, &view);
    /* Skip this copy if another node has the VM now. That happens when the machine got a new
     * identity, or the folder was copied from a dead machine. */
    struct node_vm other;
    bool doubted = node_directory_doubted(listing->flows->directory, &vm->node)[0] != '\0';
    if ((view.node_down || doubted) && !listing->trash &&
        node_vm_by_id(listing->flows->directory, &vm->info.id, &other) == PPN_OK &&
        !ppn_node_id_equal(&other.node, &vm->node))
        return true;
    if (listing->trash)
        api_list_add_json(listing->request, trash_entry_json(listing->flows, vm, &view));
    else
        api_list_add_vm(listing->request, &view);
    return true;
}

static void free_listing(void *context, struct api_request *)
{
    free(context);
}

static void list_more(void *context, struct api_request *request)
{
    struct listing *listing = context;
    while (node_vm_each_part(listing->flows->directory, &listing->cursor, add_vm, listing)) {
        if (api_list_pause(request))
            return;
    }
    free(listing);
    api_list_end(request);
}

static void serve_vms(const struct node_call *call)
{
    struct listing *listing = node_call_allocate(call, sizeof(*listing));
    if (listing == NULL)
        return;
    bool trash = strcmp(api_request_route(call->request)->pattern, "trash") == 0;
    *listing = (struct listing){.flows = call->flows, .request = call->request, .trash = trash};
    api_request_watch(
        call->request,
        &(struct api_watch){.context = listing, .writable = list_more, .gone = free_listing});
    api_list_begin(call->request, API_LIST_VMS);
    list_more(listing, call->request);
}

const struct node_action node_action_vms = {.no_vm = true, .run = serve_vms};
const struct node_action node_action_trash = {.no_vm = true, .run = serve_vms};

static void serve_vm(const struct node_call *call)
{
    struct api_vm_view view;
    node_view_vm(call->flows, &call->vm, &view_buffer, &view);
    api_reply_json(call->request, json_pack("{so}", "vm", api_json_vm(&view)));
}

const struct node_action node_action_vm = {.no_forward = true, .while_held = true, .run = serve_vm};

/* Generic REST clients compare an answer with the body that they sent, so they need the fields at
 * the top level, and no others. */
static void serve_vm_fields(const struct node_call *call)
{
    struct api_vm_view view;
    node_view_vm(call->flows, &call->vm, &view_buffer, &view);
    json_t *all = api_json_vm(&view);
    json_t *chosen = all != NULL ? json_object() : NULL;

    const char *name = api_request_parameter(call->request, "names");
    while (name != NULL && *name != '\0') {
        size_t length = strcspn(name, ",");
        json_t *value = json_object_getn(all, name, length);
        if (value != NULL && json_object_setn(chosen, name, length, value) != 0) {
            json_decref(chosen);
            chosen = NULL;
        }
        name += length + (name[length] == ',');
    }

    json_decref(all);
    api_reply_json(call->request, chosen);
}

const struct node_action node_action_vm_fields = {
    .no_forward = true, .while_held = true, .run = serve_vm_fields};
