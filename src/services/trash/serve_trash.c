// SPDX-License-Identifier: ISC
#include "api/api_request.h"
#include "node/api/action.h"
#include "node/api/find.h"
#include "node/pool/flows.h"
#include "node/pool/pool.h"
#include "node/vms/directory.h"
#include "node/vms/own_vms.h"
#include "services/replica/reply.h"
#include "services/trash/trash_restore.h"
#include "vm/host/vm_host.h"
#include "vm/replica/vm_replica_pin.h"

struct asked {
    char node[PPN_NAME_MAX + 1]; /* the node whose trash has the VM, or "" */
    char name[PPN_NAME_MAX + 1]; /* the new name of a restored VM, or "" */
};

static const struct api_field trash_parameters[] = {
    {API_CHECKED(struct asked, node, "node", ppn_name_valid, "the name of a node")},
    API_FIELDS_END};

static const struct api_field restore_fields[] = {
    {API_FIELD(struct asked, name, "name", TEXT, .flags = PPN_FIELD_EMPTY, .valid = ppn_name_valid,
               .rule = ppn_name_rule)},
    API_FIELDS_END};

/* Finds a VM in the trash. Two nodes may have it if the first attempt to create it failed, and the
 * user must then name a node. After a takeover, `newest` picks the newest disk; a deletion never
 * sets it. A forwarded request always refers to this node. */
static bool find_trashed(const struct node_call *call, bool newest, struct node_vm *vm)
{
    const struct node_flows *flows = call->flows;
    const struct api_vm_ref *ref = &call->ref;
    const char *node = ((const struct asked *)call->arguments)->node;
    struct api_request *request = call->request;
    struct node_member member = {.id = flows->pool->identity.id};
    bool local = api_request_asker(request).local;
    const struct ppn_node_id *on = local && node[0] == '\0' ? NULL : &member.id;
    if (local && node[0] != '\0' && !node_member_by_name(flows->pool, node, &member)) {
        api_reply_with(request, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_NODES), "no node %s; see {next}",
                       node);
        return false;
    }
    enum ppn_error error = newest && on == NULL ? node_vm_trashed_newest(flows->directory, ref, vm)
                                                : node_vm_trashed(flows->directory, ref, on,
                                                                  local ? NULL : &call->asker, vm);
    if (error == PPN_ERROR_CONFLICT && ref->is_id)
        api_reply_error(request, error,
                        "several machines have a disk of %s in the trash; name one with --node",
                        ref->text);
    else if (error == PPN_ERROR_CONFLICT)
        api_reply_with(request, error, PPN_NEXT(LIST_TRASH),
                       "several VMs named %s are in the trash; name the machine with --node, or "
                       "use the VM's id; see {next}",
                       ref->text);
    else if (error != PPN_OK)
        api_reply_with(request, error, PPN_NEXT(LIST_TRASH), "no VM %s in the trash; see {next}",
                       ref->text);
    return error == PPN_OK && node_serve_is_here(flows, request, ref->text, vm);
}

static void serve_trash_restore(const struct node_call *call)
{
    const struct asked *asked = call->arguments;
    struct node_vm vm;
    if (find_trashed(call, true, &vm))
        node_trash_restore(call, &vm, asked->name[0] != '\0' ? asked->name : vm.info.config.name);
}

const struct node_action node_action_trash_restore = {.no_vm = true,
                                                      .star = NODE_STAR_VM,
                                                      .arguments_size = sizeof(struct asked),
                                                      .parameters = trash_parameters,
                                                      .fields = restore_fields,
                                                      .kind = &node_trash_restore_kind,
                                                      .run = serve_trash_restore};

static void serve_trash_unpin(const struct node_call *call)
{
    struct node_vm vm;
    if (!find_trashed(call, false, &vm))
        return;

    if (vm_trash_unpin(call->flows->host, &vm.info.id) == PPN_OK)
        node_serve_outcome(call->flows, call->request, &vm, PPN_OK, "unpinned");
    else
        api_reply_with(call->request, PPN_ERROR_CONFLICT, PPN_NEXT(LIST_TRASH),
                       "%s is not the newer state of a disk that went back in time; see {next}",
                       vm.info.config.name);
}

const struct node_action node_action_trash_unpin = {.no_vm = true,
                                                    .star = NODE_STAR_VM,
                                                    .arguments_size = sizeof(struct asked),
                                                    .parameters = trash_parameters,
                                                    .run = serve_trash_unpin};

/* Deletes the VM's disk permanently. */
static void serve_trash_purge(const struct node_call *call)
{
    const struct node_flows *flows = call->flows;
    struct node_vm vm;
    if (find_trashed(call, false, &vm))
        node_serve_outcome(flows, call->request, &vm,
                           vm_host_purge(node_own_vms_host(flows->own_vms), &vm.info.id),
                           "deleted");
}

const struct node_action node_action_trash_purge = {.no_vm = true,
                                                    .star = NODE_STAR_VM,
                                                    .arguments_size = sizeof(struct asked),
                                                    .parameters = trash_parameters,
                                                    .run = serve_trash_purge};
