// SPDX-License-Identifier: ISC
/* The routes that list, delete and read recovery points. src/services/change has the one that restores them. */

#include "lib/base/json.h"
#include "lib/os/os_clock.h"
#include "node/api/action.h"
#include "node/api/survey.h"
#include "node/pool/shared_settings.h"
#include "services/replica/recovery_fetch.h"
#include "services/replica/replicas.h"
#include "services/replica/targets.h"
#include "vm/core/vm.h"
#include "vm/replica/vm_replica.h"
#include "vm/replica/vm_replica_pin.h"

/* Only machines with `operate` reach this code, and they may see every replica. */
static struct vm_replica *replica_of(const struct node_flows *flows,
                                     const struct ppn_request_id *vm)
{
    return vm_replica_find(node_replicas_store(flows->replicas), vm);
}

/* ---- GET /v1/copies/VM/recovery-points ---- */

/* The trash counts hours of uptime, so for its points this is the earliest possible time. */
static int64_t expiry_ms(const struct vm_replica *replica, const struct vm_recovery_point *point)
{
    const struct vm_record *entry = vm_replica_point_in_trash(replica, &point->id);
    if (entry == NULL)
        return vm_recovery_point_expiry_ms(&point->id);

    int64_t hours = (int64_t)vm_config_default().trash_hours - entry->trash_hours;
    return os_clock_wall().unix_ms + (hours * 3600 * 1000);
}

static json_t *own_points(const struct node_flows *flows, const struct ppn_request_id *vm)
{
    const struct vm_replica *replica = replica_of(flows, vm);
    json_t *list = json_array();
    for (uint32_t i = 0; replica != NULL && i < vm_replica_recovery_points(replica)->count; i++) {
        const struct vm_recovery_point *point = &vm_replica_recovery_points(replica)->all[i];
        (void)json_array_append_new(
            list, json_pack("{ss sI sI sb}", "name", vm_recovery_point_name(&point->id).text,
                            "data_unix_ms", (json_int_t)point->data_unix_ms, "expires_unix_ms",
                            (json_int_t)expiry_ms(replica, point), "pinned",
                            vm_trash_is_pinned(vm_replica_point_in_trash(replica, &point->id))));
    }
    return json_pack("{so}", "recovery_points", list);
}

static bool has_id(const struct node_call *call)
{
    if (!call->ref.is_id)
        api_reply_error(call->request, PPN_ERROR_INVALID, "give the VM's ID, not its name");
    return call->ref.is_id;
}

static void list_own(const struct node_call *call)
{
    if (has_id(call))
        api_reply_json(call->request, own_points(call->flows, &call->ref.id));
}

const struct node_action node_action_held_points = {
    .no_vm = true, .star = NODE_STAR_VM, .run = list_own};

/* ---- GET /v1/vms/VM/recovery-points ---- */

/* Every member is asked, because an earlier target may still have points. */
struct listing {
    const struct node_flows *flows;
    struct api_request *request;
    struct node_survey *survey;
    char replica_node[PPN_NAME_MAX + 1];
    json_t *result;
};

static bool add_points(void *context, const struct ppn_node_id *id, json_t *answer)
{
    const struct listing *listing = context;
    const json_t *points = json_object_get(answer, "recovery_points");
    struct node_member member;
    if (!node_member_by_id(listing->flows->pool, id, &member) ||
        !node_recovery_may_offer(&member, listing->replica_node))
        return true;
    if (points == NULL)
        (void)json_array_append_new(json_object_get(listing->result, "unreachable"),
                                    json_string(member.name));

    for (size_t i = 0; i < json_array_size(points) && i < VM_RECOVERY_POINTS_MAX; i++) {
        const json_t *point = json_array_get(points, i);
        if (!ppn_name_valid(ppn_json_text(point, "name")))
            continue;
        (void)json_array_append_new(
            json_object_get(listing->result, "recovery_points"),
            json_pack("{ss ss sb sI sI sb}", "name", ppn_json_text(point, "name"), "node",
                      member.name, "trusted", node_shared_trusted(listing->flows->pool, id),
                      "data_unix_ms", (json_int_t)ppn_json_count(point, "data_unix_ms"),
                      "expires_unix_ms", (json_int_t)ppn_json_count(point, "expires_unix_ms"),
                      "pinned", json_is_true(json_object_get(point, "pinned"))));
    }
    return true;
}

static void on_listed(void *context)
{
    struct listing *listing = context;
    api_request_watch(listing->request, &(struct api_watch){0});
    api_reply_json(listing->request, listing->result);
    free(listing);
}

static void abandon_listing(void *context, struct api_request *)
{
    struct listing *listing = context;
    node_survey_cancel(listing->survey);
    json_decref(listing->result);
    free(listing);
}

static void list_all(const struct node_call *call)
{
    char vm[PPN_UUID_TEXT], path[sizeof("/v1/copies//recovery-points") + PPN_UUID_TEXT];
    struct listing *listing = node_call_allocate(call, sizeof(*listing));
    if (listing == NULL)
        return;

    ppn_request_id_text(&call->vm.info.id, vm);
    (void)snprintf(path, sizeof(path), "/v1/copies/%s/recovery-points", vm);
    *listing = (struct listing){.flows = call->flows, .request = call->request};
    (void)ppn_text_copy(listing->replica_node, sizeof(listing->replica_node),
                        call->vm.info.status.protection.replica_node);
    listing->survey = node_survey_begin(&(struct node_survey_config){.flows = call->flows,
                                                                     .path = path,
                                                                     .query = "",
                                                                     .context = listing,
                                                                     .answered = add_points,
                                                                     .done = on_listed});
    if (listing->survey == NULL) {
        on_listed(listing); /* without a result, this reports that memory ran out */
        return;
    }

    json_auto_t *own = own_points(call->flows, &call->vm.info.id);
    listing->result = json_pack("{ss s[] s[]}", "vm_id", vm, "recovery_points", "unreachable");
    (void)add_points(listing, &call->flows->pool->identity.id, own);
    api_request_watch(call->request,
                      &(struct api_watch){.context = listing, .gone = abandon_listing});
}

const struct node_action node_action_recovery_points = {
    .no_forward = true, .while_held = true, .run = list_all};

/* ---- DELETE /v1/copies/VM/recovery-points/NAME ---- */

/* Returns NULL if it has answered the request with an error. */
static const struct vm_recovery_point *find_point(const struct node_call *call)
{
    const struct vm_replica *replica = replica_of(call->flows, &call->ref.id);
    const struct vm_recovery_point *point = NULL;
    if (!has_id(call))
        return NULL;

    if (replica != NULL && node_replicas_find_target(call->flows->replicas, &call->ref.id) != NULL)
        point = vm_recovery_points_find(vm_replica_recovery_points(replica),
                                        api_request_segment(call->request, 1));
    if (point == NULL)
        api_reply_with(call->request, PPN_ERROR_NOT_FOUND,
                       PPN_NEXT(LIST_RECOVERY_POINTS, call->ref.text),
                       "%s has no such recovery point; see {next}", call->flows->pool->name);
    return point;
}

static void on_removed(void *context, const struct ppn_failure *failure)
{
    struct api_request *request = context;
    api_request_watch(request, &(struct api_watch){0});
    if (failure != NULL)
        api_reply_failure(request, failure);
    else
        api_reply_json(request, json_pack("{ss}", "done", "removed"));
}

static void abandon_removal(void *context, struct api_request *request)
{
    const struct node_flows *flows = context;
    if (flows->replicas != NULL)
        vm_replicas_detach(node_replicas_store(flows->replicas), request);
}

static void remove_point(const struct node_call *call)
{
    if (!node_call_is_for_here(call))
        return;
    const struct vm_recovery_point *point = find_point(call);
    if (point == NULL)
        return;

    if (vm_replica_remove_recovery_point(replica_of(call->flows, &call->ref.id), &point->id,
                                         on_removed, call->request))
        api_request_watch(call->request, &(struct api_watch){.context = (void *)call->flows,
                                                             .gone = abandon_removal});
    else
        api_reply_error(call->request, PPN_ERROR_BUSY,
                        "the replica is busy; try again in a moment");
}

const struct node_action node_action_held_point_remove = {
    .no_vm = true, .star = NODE_STAR_VM, .run = remove_point};

/* ---- POST /v1/copies/VM/recovery-points/NAME (recovery_fetch.h) ---- */

struct reading {
    struct ppn_request_id session;
    char step[sizeof("extract")];
};

static bool is_step(const char *text)
{
    return strcmp(text, "open") == 0 || strcmp(text, "extract") == 0 || strcmp(text, "close") == 0;
}

static const struct api_field reading_fields[] = {
    {API_CHECKED(struct reading, step, "step", is_step, "open, extract or close"),
     .required = true},
    API_FIELDS_END};

static void read_session(struct api_fields *fields, void *arguments)
{
    api_field_id(fields, &((struct reading *)arguments)->session);
}

static void read_point(const struct node_call *call)
{
    const struct reading *reading = call->arguments;
    const struct vm_recovery_point *point = find_point(call);
    struct node_target *target = node_replicas_find_target(call->flows->replicas, &call->ref.id);
    struct node_member owner;
    if (point == NULL)
        return;
    if (!node_targets_owner(target, &owner) || !ppn_node_id_equal(&owner.id, &call->asker)) {
        api_reply_error(call->request, PPN_ERROR_UNAUTHORIZED,
                        "only the VM's machine may read a recovery point");
        return;
    }

    struct node_target_recovery *recovery = &target->recovery;
    if (strcmp(reading->step, "close") == 0)
        node_target_recovery_stop(recovery);
    else
        node_target_recovery_serve(recovery, &call->asker, &reading->session, &point->id,
                                   strcmp(reading->step, "extract") == 0);

    if (recovery->failure.code != PPN_OK)
        api_reply_with(call->request, recovery->failure.code, recovery->failure.advice, "on %s, %s",
                       call->flows->pool->name, recovery->failure.text);
    else
        api_reply_json(call->request,
                       json_pack("{sb so}", "extracted", recovery->extracted, "pack_hash",
                                 ppn_json_hex(&point->pack_hash, sizeof(point->pack_hash))));
}

const struct node_action node_action_held_point_read = {.no_vm = true,
                                                        .star = NODE_STAR_VM,
                                                        .arguments_size = sizeof(struct reading),
                                                        .fields = reading_fields,
                                                        .read = read_session,
                                                        .run = read_point};
