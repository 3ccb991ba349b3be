// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <string.h>

#include "api/api_request.h"
#include "daemon/api/serve_internal.h"
#include "node/pool/flows.h"
#include "node/vms/directory.h"
#include "node/vms/hardware_ids.h"
#include "node/vms/moved.h"
#include "node/vms/own_vms.h"
#include "node/vms/spawn/name_claims.h"
#include "node/vms/spawn/spawn_origin.h"
#include "vm/host/vm_aside.h"
#include "vm/host/vm_host.h"

struct asked {
    char node[PPN_NAME_MAX + 1]; /* in the trash of this node, or "" */
    char name[PPN_NAME_MAX + 1]; /* the new name of a restored VM, or "" */
};

static const struct api_field trash_parameters[] = {
    {API_CHECKED(struct asked, node, "node", ppn_name_valid, "the name of a node")},
    API_FIELDS_END};

static const struct api_field restore_fields[] = {
    {API_FIELD(struct asked, name, "name", TEXT, .flags = PPN_FIELD_EMPTY, .valid = ppn_name_valid,
               .rule = ppn_name_rule)},
    API_FIELDS_END};

/* Finds a VM in the trash. Two nodes may have it if its first attempt failed, and the user must
 * then name a node. After a takeover `newest` picks the newest disk, which a deletion never does. A
 * forwarded request always means this node. */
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

/* Whether a superseded disk is restored under a new name, as a VM beside its successor. */
static bool goes_aside(const struct node_flows *flows, const struct node_vm *vm, const char *name)
{
    struct node_vm other;
    return vm->info.ownership.standing == PPN_STANDING_SUPERSEDED &&
           strcmp(name, vm->info.config.name) != 0 &&
           ((node_vm_by_id(flows->directory, &vm->info.id, &other) != PPN_ERROR_NOT_FOUND &&
             node_vm_trusted(flows->pool, &other)) ||
            node_moved_holder(flows->moved, &vm->info, &other.node));
}

/* False: the request got an error. */
static bool may_restore(const struct node_flows *flows, struct api_request *request,
                        const struct node_vm *vm, const char *name)
{
    struct node_vm other;
    struct api_asker asker = api_request_asker(request);
    /* A VM that is renamed, or that is not this node's, has no valid assignment. It would belong to
     * this node and no longer count for its old owner. So this needs `operate`. */
    bool disowned = node_moved_needs_claim(flows->moved, &vm->info);
    if ((disowned || strcmp(name, vm->info.config.name) != 0) && !asker.local &&
        !node_member_operates(flows->pool, &asker.member)) {
        api_reply_error(request, PPN_ERROR_UNAUTHORIZED,
                        disowned
                            ? "the VM %s has no owner any more: only a machine with the right "
                              "`operate` restores it"
                            : "only a machine with the right `operate` gives a VM another name; "
                              "restore it as %s",
                        vm->info.config.name);
        return false;
    }
    if (goes_aside(flows, vm, name))
        return true;
    const char *beside = vm->info.ownership.standing == PPN_STANDING_SUPERSEDED
                             ? ". With --name NAME this disk becomes a separate VM"
                             : "";
    if (node_vm_by_id(flows->directory, &vm->info.id, &other) != PPN_ERROR_NOT_FOUND &&
        node_vm_trusted(flows->pool, &other)) {
        char scratch[PPN_FINGERPRINT_TEXT];
        api_reply_with(request, PPN_ERROR_CONFLICT, PPN_NEXT(REMOVE, other.info.config.name),
                       "%s has this VM now, as %s; to go on with the copy here, remove that one "
                       "first: {next}%s",
                       node_member_name(flows->pool, &other.node, scratch), other.info.config.name,
                       beside);
        return false;
    }
    if (node_moved_holder(flows->moved, &vm->info, &other.node)) {
        char scratch[PPN_FINGERPRINT_TEXT];
        api_reply_with(request, PPN_ERROR_CONFLICT, PPN_NEXT(LIST_TRASH),
                       "%s has this VM now; to go on with the copy here, remove that one first, "
                       "and delete it from the trash there; see {next}%s",
                       node_member_name(flows->pool, &other.node, scratch), beside);
        return false;
    }
    return true;
}

/* A restored VM takes a name, so it claims that name as a new VM does. */
struct restoring {
    const struct node_flows *flows;
    struct api_request *request; /* NULL: the asker has gone */
    struct node_vm vm;
    struct ppn_vm_spec spec; /* only its id and name */
};

static void on_restored(void *context, enum ppn_error error, const struct ppn_failure *failure)
{
    struct restoring *restoring = context;
    struct api_request *request = restoring->request;
    if (request != NULL)
        api_request_watch(request, &(struct api_watch){0});
    if (request != NULL && failure != NULL)
        api_reply_failure(request, failure);
    else if (request != NULL)
        node_serve_outcome(restoring->flows, request, &restoring->vm, error, NULL);
    free(restoring);
}

static void on_gone(void *context, struct api_request *request)
{
    struct restoring *restoring = context;
    (void)request;
    restoring->request = NULL;
}

/* False: the request got an error. */
static bool set_aside(struct restoring *restoring, struct vm_host *host)
{
    struct ppn_vm_info *info = &restoring->vm.info;
    struct ppn_request_id aside = vm_aside_id(&info->id, &info->ownership);
    enum ppn_error error = vm_host_set_aside(host, &info->id);
    if (error == PPN_OK && vm_host_find(host, &aside, info))
        return true;
    api_reply_error(restoring->request, error != PPN_OK ? error : PPN_ERROR_NOT_FOUND,
                    "%s cannot leave the trash now (%s); try again", info->config.name,
                    ppn_error_text(error));
    return false;
}

/* False: the request got an error. */
static bool restore(struct restoring *restoring)
{
    const struct node_flows *flows = restoring->flows;
    struct node_vm *vm = &restoring->vm;
    struct vm_host *host = node_own_vms_host(flows->own_vms);
    /* It may have been deleted or restored while the members were asked. */
    if (!vm_host_find(host, &vm->info.id, &vm->info) || vm->info.status.state != PPN_VM_TRASHED) {
        api_reply_with(restoring->request, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_TRASH),
                       "no VM %s in the trash; see {next}", vm->info.config.name);
        return false;
    }
    if (!may_restore(flows, restoring->request, vm, restoring->spec.config.name))
        return false;
    if (goes_aside(flows, vm, restoring->spec.config.name) && !set_aside(restoring, host))
        return false;
    node_hardware_id_untrash(flows, &vm->info);
    api_request_watch(restoring->request,
                      &(struct api_watch){.context = restoring, .gone = on_gone});
    node_moved_restore(flows->moved, &vm->info, restoring->spec.config.name, on_restored,
                       restoring);
    return true;
}

static const char *mac_warning(const struct restoring *restoring)
{
    const struct ppn_vm_info *info = &restoring->vm.info;
    struct ppn_request_id hardware = ppn_vm_hardware_id(&info->id, &info->config.demand);

    return info->config.demand.lan && node_hardware_id_taken(restoring->flows, &hardware, &info->id)
               ? ". It will also get a new MAC address, because another VM now uses its old one"
               : "";
}

static void on_name(void *context, const struct ppn_failure *failure)
{
    struct restoring *restoring = context;
    struct api_request *request = restoring->request;
    if (request != NULL) {
        api_request_watch(request, &(struct api_watch){0});
        if (failure == NULL && restore(restoring))
            return;
        if (failure != NULL && failure->code == PPN_ERROR_EXISTS)
            api_reply_error(request, PPN_ERROR_EXISTS,
                            "another VM is named %s; give this one a new name: --name NAME%s",
                            restoring->spec.config.name, mac_warning(restoring));
        else if (failure != NULL)
            api_reply_failure(request, failure);
    }
    free(restoring);
}

static void serve_trash_restore(const struct node_call *call)
{
    const struct node_flows *flows = call->flows;
    struct api_request *request = call->request;
    const struct asked *asked = call->arguments;
    struct node_vm vm;
    if (!find_trashed(call, true, &vm))
        return;
    const char *name = asked->name[0] != '\0' ? asked->name : vm.info.config.name;
    if (!may_restore(flows, request, &vm, name))
        return;
    struct restoring *restoring = node_call_allocate(call, sizeof(*restoring));
    if (restoring == NULL)
        return;
    *restoring =
        (struct restoring){.flows = flows, .request = request, .vm = vm, .spec.id = vm.info.id};
    if (goes_aside(flows, &vm, name))
        restoring->spec.id = vm_aside_id(&vm.info.id, &vm.info.ownership);
    (void)ppn_text_copy(restoring->spec.config.name, sizeof(restoring->spec.config.name), name);
    api_request_watch(request, &(struct api_watch){.context = restoring, .gone = on_gone});
    node_name_claim(node_spawn_origin_names(flows->spawn_origin), &restoring->spec,
                    strcmp(name, vm.info.config.name) != 0, on_name, restoring);
}

const struct node_action node_action_trash_restore = {.no_vm = true,
                                                      .star = NODE_STAR_VM,
                                                      .arguments_size = sizeof(struct asked),
                                                      .parameters = trash_parameters,
                                                      .fields = restore_fields,
                                                      .run = serve_trash_restore};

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
