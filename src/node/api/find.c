// SPDX-License-Identifier: ISC
#include "node/api/find.h"

#include "lib/base/step.h"
#include "node/api/remote.h"
#include "node/api/sealed.h"
#include "node/keys/keys.h"
#include "node/vms/directory.h"
#include "pool/admission/admission.h"

/* A thief who boots a stolen laptop elsewhere must not be able to use its permissions on the
 * encrypted VMs of other machines. */
static bool may_handle(const struct node_flows *flows, struct api_request *request,
                       const struct node_vm *vm)
{
    struct api_asker asker = api_request_asker(request);
    struct ppn_failure failure;
    if ((asker.local || !vm->info.config.demand.encrypted ||
         node_keys_allows(flows->keys, &asker.member, &failure) == PPN_OK) &&
        node_sealed_check_vm(flows, request, &vm->info.config, &failure) == PPN_OK)
        return true;
    api_reply_failure(request, &failure);
    return false;
}

bool node_serve_is_here(const struct node_flows *flows, struct api_request *request,
                        const char *name, const struct node_vm *vm)
{
    struct api_asker asker = api_request_asker(request);
    struct gossip_member member;
    char scratch[PPN_FINGERPRINT_TEXT];
    bool here = ppn_node_id_equal(&vm->node, &flows->pool->identity.id);
    if (!asker.local && (!here || !node_vm_allows(flows->pool, &vm->info, &asker.member))) {
        api_reply_with(request, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_VMS),
                       "no VM %s of yours on %s; see {next}", name, flows->pool->name);
        return false;
    }
    if (here)
        return may_handle(flows, request, vm);
    if (node_gossip_member(flows->pool, &vm->node, &member) != PPN_OK ||
        member.state == GOSSIP_DEAD || member.state == GOSSIP_UNREACHABLE ||
        member.state == GOSSIP_LEFT) {
        const char *on = node_member_name(flows->pool, &vm->node, scratch);
        if (node_vm_has_copy(vm))
            api_reply_with(request, PPN_ERROR_UNREACHABLE,
                           PPN_NEXT_OR(PPN_STEP(TAKEOVER, on), PPN_STEP(REMOVE_LOST, name)),
                           "VM %s is on %s, which cannot be reached. If it is dead, start the VM "
                           "from its replica: {next}. To give the VM up: {other}",
                           name, on);
        else
            api_reply_with(request, PPN_ERROR_UNREACHABLE, PPN_NEXT(REMOVE_LOST, name),
                           "VM %s is on %s, which cannot be reached; try again when it is back. If "
                           "it is gone permanently, remove the VM: {next}",
                           name, on);
        return false;
    }
    node_remote_forward(flows->remote, request, &vm->node);
    return false;
}

/* A member without `operate` cannot reserve a name. So a user who types the name of such a member's
 * VM may mean another VM, and might enter a password into the wrong VM. */
static void refuse_foreign(const struct node_flows *flows, struct api_request *request,
                           const struct node_vm *vm)
{
    char scratch[PPN_FINGERPRINT_TEXT], id[PPN_UUID_TEXT];
    struct node_member requester;
    ppn_request_id_text(&vm->info.id, id);
    if (!node_member_now(flows->pool, ppn_vm_requester(&vm->info.ownership), &requester) ||
        node_member_operates(flows->pool, &requester.id)) {
        api_reply_with(request, PPN_ERROR_CONFLICT, PPN_NEXT(RENAME, id, vm->info.config.name),
                       "the name of the VM %s on %s was signed by a machine that was revoked, or "
                       "may not manage all VMs; if you mean that VM, sign it again: {next}",
                       vm->info.config.name, node_member_name(flows->pool, &vm->node, scratch));
        return;
    }
    api_reply_error(request, PPN_ERROR_CONFLICT,
                    "the VM %s was requested by %s, which may not manage all VMs; if you mean it, "
                    "name it by its id: %s",
                    vm->info.config.name,
                    node_member_name(flows->pool, ppn_vm_requester(&vm->info.ownership), scratch),
                    id);
}

bool node_serve_which(const struct node_flows *flows, struct api_request *request,
                      const struct api_vm_ref *ref, struct node_vm *vm)
{
    enum ppn_error error = PPN_ERROR_NOT_FOUND;
    if (ref->is_id)
        error = node_vm_by_id(flows->directory, &ref->id, vm);
    if (error == PPN_ERROR_NOT_FOUND) {
        error = node_vm_by_name(flows->directory, ref->text, vm);
        if (error == PPN_OK && !node_vm_trusted(flows->pool, vm)) {
            refuse_foreign(flows, request, vm);
            return false;
        }
    }
    if (error == PPN_ERROR_CONFLICT)
        api_reply_with(request, error, PPN_NEXT(LIST_VM_IDS),
                       "several VMs are named %s; use the id that {next} shows", ref->text);
    else if (error != PPN_OK)
        api_reply_with(request, error, PPN_NEXT(LIST_VMS), "no VM %s; see {next}", ref->text);
    return error == PPN_OK;
}

bool node_serve_find(const struct node_flows *flows, struct api_request *request,
                     const struct api_vm_ref *ref, struct node_vm *vm)
{
    struct api_asker asker = api_request_asker(request);
    if (asker.local)
        return node_serve_which(flows, request, ref, vm) &&
               node_serve_is_here(flows, request, ref->text, vm);
    if (node_vm_of(flows->directory, &asker.member, ref, vm) == PPN_OK)
        return may_handle(flows, request, vm);
    api_reply_with(request, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_VMS),
                   "no VM %s of yours on %s; see {next}", ref->text, flows->pool->name);
    return false;
}

bool node_serve_member(const struct node_flows *flows, struct api_request *request,
                       const struct api_who *who, struct node_member *out)
{
    const struct admission *log = flows->pool->log;
    const struct admission_member *member = NULL;
    enum ppn_error error = PPN_OK;
    if (who->kind == API_WHO_ID)
        member = admission_member_by_id(log, &who->id);
    else
        error = admission_member_find(log, who->text, &member);
    if (error == PPN_ERROR_CONFLICT) {
        api_reply_error(request, error, "several nodes match %s; enter more of the fingerprint",
                        who->text);
        return false;
    }
    if (member == NULL || !node_member_by_id(flows->pool, &member->id, out)) {
        api_reply_with(request, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_NODES), "no node %s; see {next}",
                       who->text);
        return false;
    }
    return true;
}

bool node_serve_path_member(const struct node_flows *flows, struct api_request *request,
                            struct node_member *member)
{
    struct ppn_failure failure;
    struct api_who who;
    if (api_who_parse(api_request_segment(request, 0), &who, &failure) == PPN_OK)
        return node_serve_member(flows, request, &who, member);
    api_reply_failure(request, &failure);
    return false;
}
