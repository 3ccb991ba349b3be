// SPDX-License-Identifier: ISC
/* The routes that set a VM's protection, update its replica, and list or delete the replicas on
 * this node. */

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/step.h"
#include "lib/model/vm_fields.h"
#include "node/api/action.h"
#include "node/api/remote.h"
#include "node/pool/owners.h"
#include "node/pool/too_old.h"
#include "node/vms/directory.h"
#include "node/vms/own_vms.h"
#include "services/replica/protect_check.h"
#include "services/replica/replicas.h"
#include "services/replica/reply.h"

/* ---- POST /v1/vms/VM/protect ---- */

void node_protect_read(struct api_fields *fields, void *context)
{
    struct ppn_vm_change *change = context;
    ppn_field_set own = ppn_vm_field_bit("copy") | ppn_vm_field_bit("copy_on") |
                        ppn_vm_field_bit("copy_every_s") | ppn_vm_field_bit("restart_elsewhere") |
                        ppn_vm_field_bit("sync");
    api_field_vm_change(fields, change);
    if ((change->fields & ~own) != 0)
        api_fields_fail(
            fields, "the fields are \"copy\", \"copy_on\", \"copy_every_s\", "
                    "\"restart_elsewhere\" and \"sync\"; POST /v1/vms/VM/change takes the others");
}

static bool asks_for_sync(const struct node_call *call)
{
    return ((const struct ppn_vm_change *)call->arguments)->to.protection.sync;
}

static enum ppn_error check_target(const struct node_pool *pool, const struct ppn_vm_config *next,
                                   struct ppn_failure *failure)
{
    const char *name = next->protection.replica_on;
    struct node_member member;
    if (!node_member_by_name(pool, name, &member))
        return ppn_fail_with(failure, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_NODES),
                             "there is no node %s; see {next}", name);
    if (ppn_node_id_equal(&member.id, &pool->identity.id))
        return ppn_fail(failure, PPN_ERROR_CONFLICT,
                        "it runs on %s, and its replica needs another machine", name);
    if (node_check_release(pool, &member.id, failure) != PPN_OK)
        return failure->code;
    bool encrypted = next->demand.encrypted;
    if ((member.rights & PPN_RIGHT_RENTED) != 0 && next->protection.copy != PPN_REPLICA_ANY)
        return ppn_fail(
            failure, PPN_ERROR_REFUSED,
            "%s is rented, %s the replica; if you accept that, add --allow-rented", name,
            encrypted ? "though its provider could not read" : "so its provider could read");
    if (!node_profile_by_id(pool, &member.id, &(struct ppn_profile){}))
        return ppn_fail_with(
            failure, PPN_ERROR_UNREACHABLE, PPN_NEXT(LIST_NODES),
            "%s has not been heard from yet; try again when it is alive; see {next}", name);
    return PPN_OK;
}

enum ppn_error node_protect_check(const struct node_pool *pool, const struct ppn_vm_change *asked,
                                  struct ppn_vm_config *next, struct ppn_failure *failure)
{
    struct ppn_vm_change change = *asked;
    ppn_field_set rule = ppn_vm_field_bit("copy");
    bool names = (change.fields & ppn_vm_field_bit("copy_on")) != 0;
    bool only_ends_sync = change.fields == ppn_vm_field_bit("sync") && !asked->to.protection.sync;
    if ((change.fields & rule) == 0 && next->protection.copy == PPN_REPLICA_OFF &&
        !only_ends_sync) {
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
    return names && next->protection.replica_on[0] != '\0' ? check_target(pool, next, failure)
                                                           : PPN_OK;
}

static enum ppn_error settle(const struct node_call *call, struct ppn_vm_config *next,
                             struct ppn_failure *failure)
{
    return node_protect_check(call->flows->pool, call->arguments, next, failure);
}

static void store(const struct node_call *call)
{
    const struct ppn_vm_info *info = &call->vm.info;
    struct ppn_vm_config next = info->config;
    struct ppn_failure failure;
    enum ppn_error error = PPN_ERROR_CONFLICT;
    if (info->status.state != PPN_VM_DAMAGED) {
        if (settle(call, &next, &failure) != PPN_OK) {
            api_reply_with(call->request, failure.code, failure.advice, "VM %s was not changed: %s",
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

/* A request for synchronous replication that waits until the connection to the target is
 * measured. */
struct measuring {
    struct node_call call;
    struct ppn_vm_change change;
    int64_t since_ms;
    struct os_timer timer;
};

static void end_measuring(void *context, struct api_request *)
{
    struct measuring *measuring = context;
    os_timer_stop(&measuring->timer);
    free(measuring);
}

static void refuse_pair(const struct node_call *call, const char *target, enum ppn_cause cause,
                        const struct write_log_cost *cost)
{
    const struct ppn_vm_info *info = &call->vm.info;
    bool stays_on = info->config.protection.sync;
    struct ppn_advice advice = {.cause = cause};
    char figures[PPN_FAILURE_TEXT_MAX] = "";
    if (cause >= PPN_CAUSE_SYNC_TOO_FAR && cause <= PPN_CAUSE_SYNC_SLOW_LINK)
        (void)snprintf(figures, sizeof(figures), ": round trip %.1f ms, a save %.1f ms, %.1f MB/s",
                       cost->round_trip_us / 1e3, cost->flush_us / 1e3,
                       (double)cost->bytes_per_s / 1e6);
    if (stays_on)
        advice.next = PPN_STEP(NO_SYNC, info->config.name);
    api_reply_with(call->request, PPN_ERROR_REFUSED, advice,
                   stays_on ? "%s is not in sync: %s (%s%s); %s. Or: {next}"
                            : "VM %s was not changed: %s (%s%s); %s",
                   info->config.name, ppn_sync_cause_text(cause), target, figures,
                   ppn_sync_cause_fix(cause));
}

static bool tries_another_target(const struct node_call *call, enum ppn_cause cause)
{
    struct ppn_vm_info next = call->vm.info;
    struct ppn_failure failure;
    return settle(call, &next.config, &failure) == PPN_OK &&
           node_replicas_replace_unfit(call->flows->replicas, &next, cause);
}

static void poll_measuring(void *context)
{
    struct measuring *measuring = context;
    struct node_call *call = &measuring->call;
    struct ppn_request_id id = call->vm.info.id;
    struct write_log_cost cost = {0};
    struct ppn_failure failure;
    enum ppn_error error =
        node_replicas_measured(call->flows->replicas, &id, measuring->since_ms, &cost, &failure);
    if (error == PPN_ERROR_BUSY) {
        os_timer_after(&measuring->timer, ppn_ms(NODE_REPLICAS_POLL_MS));
        return;
    }
    api_request_watch(call->request, &(struct api_watch){.context = NULL});
    enum ppn_cause unfit = error == PPN_ERROR_REFUSED ? failure.advice.cause : PPN_CAUSE_NONE;

    /* Keep the target's name, because the record from vm_host_find does not have it. */
    struct ppn_protection_status protection = call->vm.info.status.protection;
    if (!vm_host_find(call->flows->host, &id, &call->vm.info))
        api_reply_error(call->request, PPN_ERROR_CONFLICT,
                        "the VM has moved in the meantime; try again");
    else if (node_tasks_check_free(call->flows->tasks, &id, &failure) != PPN_OK)
        api_reply_failure(call->request, &failure);
    else if (unfit != PPN_CAUSE_NONE && !tries_another_target(call, unfit))
        refuse_pair(call, protection.replica_node, unfit, &cost);
    else
        store(call);
    end_measuring(measuring, NULL);
}

/* A first or new target is not measured now, because the transfer of the whole disk would distort
 * the result. The probe before each write log evaluates it, and the VM's status shows the
 * result. */
static bool can_measure(const struct node_call *call)
{
    struct ppn_vm_config next = call->vm.info.config;
    const char *named = next.protection.replica_on;
    struct ppn_failure failure;
    return node_vm_has_copy(&call->vm) && settle(call, &next, &failure) == PPN_OK &&
           next.protection.copy >= call->vm.info.config.protection.copy &&
           (named[0] == '\0' || strcmp(named, call->flows->pool->name) == 0 ||
            strcmp(named, call->vm.info.status.protection.replica_node) == 0);
}

static void protect(const struct node_call *call)
{
    if (!asks_for_sync(call) || !can_measure(call)) {
        store(call);
        return;
    }
    struct measuring *measuring = node_call_allocate(call, sizeof(*measuring));
    if (measuring == NULL)
        return;
    measuring->change = *(const struct ppn_vm_change *)call->arguments;
    measuring->call = *call;
    measuring->call.arguments = &measuring->change;
    measuring->call.body = NULL;
    measuring->since_ms = node_replicas_measure(call->flows->replicas, &call->vm.info.id);
    os_timer_init(&measuring->timer, call->flows->pool->loop, poll_measuring, measuring);
    api_request_watch(call->request,
                      &(struct api_watch){.context = measuring, .gone = end_measuring});
    poll_measuring(measuring);
}

const struct node_action node_action_protect = {
    .arguments_size = sizeof(struct ppn_vm_change), .read = node_protect_read, .run = protect};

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
                       "VM %s has no replica; run: {next}", info->config.name);
        return;
    }
    json_int_t asked_unix_ms = node_replicas_update_now(call->flows->replicas, &info->id);
    api_reply_json(call->request, json_pack("{s:I}", "asked_unix_ms", asked_unix_ms));
}

const struct node_action node_action_replica_update = {.while_held = true, .run = update};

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

/* Only the VM's machine knows whether updates keep failing. Returns its explanation, or NULL. */
static json_t *stall_note(const struct node_flows *flows, const struct node_replica *replica)
{
    struct node_vm vm;
    const struct ppn_protection_status *status = &vm.info.status.protection;
    if (node_vm_by_id(flows->directory, &replica->vm, &vm) != PPN_OK ||
        status->replica_state != PPN_REPLICA_BEHIND ||
        strcmp(status->replica_node, flows->pool->name) != 0)
        return NULL;

    return json_sprintf("out of date%s%s", status->replica_note[0] != '\0' ? ": " : "",
                        status->replica_note);
}

static json_t *replica_json(const struct node_flows *flows, const struct node_replica *replica)
{
    const struct node_pool *pool = flows->pool;
    const struct ppn_field *state = ppn_field_by_key(&ppn_vm_status_fields, "copy_state");
    const struct ppn_demand *demand =
        replica->record != NULL ? &replica->record->config.demand : &(struct ppn_demand){0};
    char id[PPN_UUID_TEXT], source[2 * PPN_ID_SIZE + 1], scratch[PPN_FINGERPRINT_TEXT];
    ppn_request_id_text(&replica->vm, id);
    ppn_hex(replica->source.bytes, sizeof(replica->source.bytes), source);
    return json_pack(
        "{s:s, s:s, s:s, s:s, s:I, s:s, s:s, s:I, s:I, s:I, s:I, s:I, s:I, s:b, s:I, s:o*}", "id",
        id, "name", replica->name, "source",
        ppn_node_id_is_zero(&replica->source) ? ""
                                              : node_member_name(pool, &replica->source, scratch),
        "source_id", source, "epoch", (json_int_t)replica->epoch, "state",
        state->words[replica->state], "problem", replica->problem, "data_unix_ms",
        (json_int_t)replica->data_unix_ms, "age_ms", (json_int_t)replica->age_ms, "used_bytes",
        (json_int_t)replica->used_bytes, "disk_bytes", (json_int_t)replica->disk_bytes,
        "memory_bytes", (json_int_t)demand->memory_bytes, "vcpus", (json_int_t)demand->vcpus,
        "encrypted", demand->encrypted, "snapshots", (json_int_t)replica->snapshots, "note",
        stall_note(flows, replica));
}

static void list(const struct node_call *call)
{
    const struct node_pool *pool = call->flows->pool;
    struct node_replica replica;
    uint32_t cursor = 0;
    if (!node_call_is_for_here(call))
        return;
    json_t *copies = json_array();
    while (copies != NULL && node_replicas_next(call->flows->replicas, &cursor, &replica)) {
        if (may_see(call, &replica) &&
            json_array_append_new(copies, replica_json(call->flows, &replica)) != 0) {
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
                             "several replicas are named %s; use an ID from {next}", ref.text);
    return found == 1 ? PPN_OK
                      : ppn_fail_with(failure, PPN_ERROR_NOT_FOUND,
                                      PPN_NEXT(LIST_COPIES, call->flows->pool->name),
                                      "%s has no replica of %s; see {next}",
                                      call->flows->pool->name, ref.text);
}

static void discard(const struct node_call *call)
{
    struct ppn_request_id vm;
    struct ppn_failure failure;
    if (!node_call_is_for_here(call))
        return;
    if (find(call, &vm, &failure) != PPN_OK ||
        node_replicas_discard(call->flows->replicas, &vm, &failure) != PPN_OK)
        api_reply_failure(call->request, &failure);
    else
        api_reply_json(call->request, json_pack("{s:s}", "done", "removed"));
}

const struct node_action node_action_replica_discard = {.no_vm = true, .run = discard};
