// SPDX-License-Identifier: ISC
/* The routes that set a VM's protection, update its replica, and list or delete held replicas. */

#include <string.h>

#include "base/step.h"
#include "base/vm_fields.h"
#include "node/api/action.h"
#include "node/api/find.h"
#include "node/api/remote.h"
#include "node/pool/owners.h"
#include "node/vms/own_vms.h"
#include "replica/replicas.h"
#include "replica/reply.h"

/* ---- POST /v1/vms/VM/protect ---- */

static void read_protect(struct api_fields *fields, void *context)
{
    struct ppn_vm_change *change = context;
    uint64_t own = ppn_vm_field_bit("copy") | ppn_vm_field_bit("copy_on") |
                   ppn_vm_field_bit("copy_every_s") | ppn_vm_field_bit("restart_elsewhere") |
                   ppn_vm_field_bit("sync");
    api_field_vm_change(fields, change);
    if ((change->fields & ~own) != 0)
        api_fields_fail(fields, "the fields are \"copy\", \"copy_on\", \"copy_every_s\" and "
                                "\"restart_elsewhere\"; POST /v1/vms/VM/change takes the others");
}

static enum ppn_error check_holder(const struct node_pool *pool, const struct ppn_vm_config *next,
                                   struct ppn_failure *failure)
{
    const char *name = next->protection.replica_on;
    struct node_member member;
    if (!node_member_by_name(pool, name, &member))
        return ppn_fail_with(failure, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_NODES),
                             "there is no node %s; see {next}", name);
    if (ppn_node_id_equal(&member.id, &pool->identity.id))
        return ppn_fail(failure, PPN_ERROR_CONFLICT,
                        "it runs on %s, and its copy needs another machine", name);
    bool encrypted = next->demand.encrypted;
    if ((member.rights & PPN_RIGHT_RENTED) != 0 && next->protection.copy != PPN_REPLICA_ANY)
        return ppn_fail(failure, PPN_ERROR_REFUSED,
                        "%s is rented, %s the copy; if you accept that, add --allow-rented", name,
                        encrypted ? "though its provider could not read"
                                  : "so its provider could read");
    uint64_t needed =
        ppn_demand_features(&next->demand) & (PPN_FEATURE_ENCRYPTION | PPN_FEATURE_SEALING);
    return node_check_features(pool, &member.id, PPN_FEATURE_REPLICAS | needed, failure);
}

static enum ppn_error settle(const struct node_call *call, struct ppn_vm_config *next,
                             struct ppn_failure *failure)
{
    struct ppn_vm_change change = *(const struct ppn_vm_change *)call->arguments;
    uint64_t rule = ppn_vm_field_bit("copy");
    bool names = (change.fields & ppn_vm_field_bit("copy_on")) != 0;
    if ((change.fields & rule) == 0 && next->protection.copy == PPN_REPLICA_OFF) {
        change.fields |= rule;
        change.to.protection.copy = next->demand.encrypted && !next->demand.private_only
                                        ? PPN_REPLICA_ANY
                                        : PPN_REPLICA_OWN;
    }
    if (ppn_vm_config_change(next, &change, failure) != PPN_OK)
        return failure->code;
    if (change.to.protection.copy == PPN_REPLICA_ANY && next->demand.private_only)
        return ppn_fail_with(
            failure, PPN_ERROR_CONFLICT, PPN_NEXT(ALLOW_RENTED, next->name),
            "it is private, so no rented machine gets its data; to allow that: {next}");
    return names && next->protection.replica_on[0] != '\0'
               ? check_holder(call->flows->pool, next, failure)
               : PPN_OK;
}

static void protect(const struct node_call *call)
{
    const struct ppn_vm_info *info = &call->vm.info;
    struct ppn_vm_config next = info->config;
    struct ppn_failure failure;
    enum ppn_error error = PPN_ERROR_CONFLICT;
    if (info->status.state != PPN_VM_DAMAGED) {
        if (settle(call, &next, &failure) != PPN_OK) {
            api_reply_with(call->request, failure.code, failure.advice, "VM %s stays as it is: %s",
                           info->config.name, failure.text);
            return;
        }
        error = next.revision == info->config.revision
                    ? PPN_OK
                    : vm_host_change(node_own_vms_host(call->flows->own_vms), &info->id, &next,
                                     &info->ownership);
    }
    node_serve_outcome(call->flows, call->request, &call->vm, error, NULL);
}

const struct node_action node_action_protect = {.feature = PPN_FEATURE_REPLICAS,
                                                .arguments_size = sizeof(struct ppn_vm_change),
                                                .read = read_protect,
                                                .run = protect};

/* ---- POST /v1/vms/VM/copy ---- */

static void update(const struct node_call *call)
{
    const struct ppn_vm_info *info = &call->vm.info;
    if (api_request_parameter(call->request, "wait") != NULL) {
        node_serve_replicated(call->flows, call->request, &call->vm, json_pack("{sb}", "ok", true));
        return;
    }
    if (info->config.protection.copy == PPN_REPLICA_OFF) {
        api_reply_with(call->request, PPN_ERROR_CONFLICT, PPN_NEXT(PROTECT, info->config.name),
                       "VM %s has no copy; run: {next}", info->config.name);
        return;
    }
    json_int_t asked_unix_ms = node_replicas_hurry(call->flows->replicas, &info->id);
    api_reply_json(call->request, json_pack("{s:I}", "asked_unix_ms", asked_unix_ms));
}

const struct node_action node_action_replica_update = {
    .feature = PPN_FEATURE_REPLICAS, .while_held = true, .run = update};

/* ---- GET /v1/copies, DELETE /v1/copies/VM ---- */

static bool may_see(const struct node_call *call, const struct node_replica *replica)
{
    const struct node_pool *pool = call->flows->pool;
    const struct ppn_ownership_record *record = node_owner_of(pool, &replica->vm);
    if (api_request_asker(call->request).local || node_member_operates(pool, &call->asker))
        return true;
    if (record != NULL)
        return node_member_was(pool, &call->asker, &record->requester);
    return replica->record != NULL &&
           node_member_was(pool, &call->asker, ppn_vm_requester(&replica->record->ownership));
}

static json_t *replica_json(const struct node_pool *pool, const struct node_replica *replica)
{
    const struct ppn_field *state = ppn_field_by_key(&ppn_vm_status_fields, "copy_state");
    const struct ppn_demand *demand =
        replica->record != NULL ? &replica->record->config.demand : &(struct ppn_demand){0};
    char id[PPN_UUID_TEXT], source[2 * PPN_ID_SIZE + 1], scratch[PPN_FINGERPRINT_TEXT];
    ppn_request_id_text(&replica->vm, id);
    ppn_hex(replica->source.bytes, sizeof(replica->source.bytes), source);
    return json_pack(
        "{s:s, s:s, s:s, s:s, s:I, s:s, s:s, s:I, s:I, s:I, s:I, s:I, s:I, s:b, s:I}", "id", id,
        "name", replica->name, "source",
        ppn_node_id_is_zero(&replica->source) ? ""
                                              : node_member_name(pool, &replica->source, scratch),
        "source_id", source, "epoch", (json_int_t)replica->epoch, "state",
        state->words[replica->state], "problem", replica->problem, "data_unix_ms",
        (json_int_t)replica->data_unix_ms, "age_ms", (json_int_t)replica->age_ms, "used_bytes",
        (json_int_t)replica->used_bytes, "disk_bytes", (json_int_t)replica->disk_bytes,
        "memory_bytes", (json_int_t)demand->memory_bytes, "vcpus", (json_int_t)demand->vcpus,
        "encrypted", demand->encrypted, "snapshots", (json_int_t)replica->snapshots);
}

static void list(const struct node_call *call)
{
    const struct node_pool *pool = call->flows->pool;
    struct node_replica replica;
    uint32_t cursor = 0;
    if (!node_call_is_for_here(call, PPN_FEATURE_REPLICAS))
        return;
    json_t *copies = json_array();
    while (copies != NULL && node_replicas_next(call->flows->replicas, &cursor, &replica)) {
        if (may_see(call, &replica) &&
            json_array_append_new(copies, replica_json(pool, &replica)) != 0) {
            json_decref(copies);
            copies = NULL;
        }
    }
    api_reply_json(call->request, json_pack("{s:s, s:o}", "node", pool->name, "copies", copies));
}

const struct node_action node_action_replicas = {.no_vm = true, .run = list};

static enum ppn_error find(const struct node_call *call, struct ppn_request_id *vm,
                           struct ppn_failure *failure)
{
    struct api_vm_ref ref;
    struct node_replica replica;
    uint32_t cursor = 0, found = 0;
    if (api_vm_ref_parse(api_request_segment(call->request, 0), &ref, failure) != PPN_OK)
        return failure->code;
    while (node_replicas_next(call->flows->replicas, &cursor, &replica)) {
        if (may_see(call, &replica) && (ref.is_id ? ppn_request_id_equal(&replica.vm, &ref.id)
                                                  : strcmp(replica.name, ref.text) == 0)) {
            *vm = replica.vm;
            found++;
        }
    }
    if (found > 1)
        return ppn_fail_with(failure, PPN_ERROR_CONFLICT, PPN_NEXT(LIST_COPY_IDS),
                             "several copies are named %s; give an id of {next}", ref.text);
    return found == 1 ? PPN_OK
                      : ppn_fail_with(failure, PPN_ERROR_NOT_FOUND,
                                      PPN_NEXT(LIST_COPIES, call->flows->pool->name),
                                      "%s has no copy of %s; see {next}", call->flows->pool->name,
                                      ref.text);
}

static void discard(const struct node_call *call)
{
    struct ppn_request_id vm;
    struct ppn_failure failure;
    if (!node_call_is_for_here(call, PPN_FEATURE_REPLICAS))
        return;
    if (find(call, &vm, &failure) != PPN_OK ||
        node_replicas_discard(call->flows->replicas, &vm, &failure) != PPN_OK)
        api_reply_failure(call->request, &failure);
    else
        api_reply_json(call->request, json_pack("{s:s}", "done", "removed"));
}

const struct node_action node_action_replica_discard = {.no_vm = true, .run = discard};
