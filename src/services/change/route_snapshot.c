// SPDX-License-Identifier: ISC
/* The routes that list a VM's snapshots, and that start the tasks to take one, remove one and
 * revert to one. A restore in place is here too, since it is a revert to a backup or to a recovery
 * point. */

#include "lib/model/disk_layout.h"
#include "node/api/action.h"
#include "node/pool/shared_settings.h"
#include "node/vms/own_vms.h"
#include "node/vms/spawn/share.h"
#include "node/vms/spawn/spawn.h"
#include "services/backup/destination/repository.h"
#include "services/change/snapshot_task.h"
#include "services/replica/recovery_fetch.h"
#include "services/replica/replicas.h"

struct arguments {
    char name[PPN_NAME_MAX + 1];
    char node[PPN_NAME_MAX + 1];
    bool allow_rented;
    uint32_t grace_seconds;
    char destination[RESTIC_LOCATION_MAX + 1], backup[RESTIC_ID_TEXT];
    bool accept_damage;
};

static struct vm_host *host_of(const struct node_flows *flows)
{
    return node_own_vms_host(flows->own_vms);
}

static void run_list(const struct node_call *call)
{
    static struct vm_snapshots list;
    struct ppn_failure failure;
    if (vm_host_snapshots(host_of(call->flows), &call->vm.info.id, &list, &failure) != PPN_OK) {
        api_reply_failure(call->request, &failure);
        return;
    }
    json_auto_t *shown = json_array();
    bool ok = true;
    for (uint32_t i = 0; i < list.count; i++) {
        if (!list.all[i].name[0] || list.all[i].state == VM_SNAPSHOT_TAKING)
            continue;
        json_t *one = node_snapshot_json(&list.all[i]);
        bool copied =
            node_replicas_has_snapshot(call->flows->replicas, &call->vm.info.id, &list.all[i].id);
        ok &= json_object_set_new(one, "copied", json_boolean(copied)) == 0;
        ok &= json_array_append_new(shown, one) == 0;
    }
    api_reply_json(call->request,
                   ok ? json_pack("{s:O, s:i}", "snapshots", shown, "limit", VM_SNAPSHOTS_TAKEN_MAX)
                      : NULL);
}

const struct node_action node_action_snapshots = {.while_held = true, .run = run_list};

/* After a snapshot the guest can overwrite all its data, which needs the disk's size again. */
static bool fits_share(const struct node_call *call, struct ppn_failure *why)
{
    const struct node_flows *flows = call->flows;
    struct node_share_ask ask = {.member = &call->asker,
                                 .vm = &call->vm.info.id,
                                 .wanted.disk_bytes =
                                     2 * ppn_disks_total_bytes(&call->vm.info.config.demand),
                                 .starts = true};
    return node_share_fits(flows->pool, host_of(flows), node_spawn_core(flows->spawn), &ask, why);
}

/* Returns false after answering the request with an error. */
static bool may_begin(const struct node_call *call, enum vm_snapshot_verb verb, const char *name)
{
    struct ppn_failure failure;
    struct ppn_failure why = {0};
    if (vm_host_snapshot_check(host_of(call->flows), &call->vm.info.id, verb, name, &failure))
        api_reply_failure(call->request, &failure);
    else if (verb != VM_SNAPSHOT_REMOVE && !fits_share(call, &why))
        api_reply_with(call->request, PPN_ERROR_REFUSED, why.advice,
                       "not enough disk space for another snapshot: %s", why.text);
    else
        return true;
    return false;
}

static void begin(const struct node_call *call, enum vm_snapshot_verb verb, const char *name)
{
    const struct arguments *arguments = call->arguments;
    char text[NODE_SNAPSHOT_TEXT];
    if (!ppn_name_valid(name)) {
        api_reply_error(call->request, PPN_ERROR_INVALID,
                        "a snapshot's name has 1 to 63 characters from a-z, 0-9 and '-'");
    } else if (may_begin(call, verb, name)) {
        struct node_task_step first =
            node_snapshot_first_step(verb, &call->vm.info, name, arguments->grace_seconds, text);
        node_call_begin_task(call, &node_snapshot_kinds[verb], &first);
    }
}

static const struct api_field name_fields[] = {
    {API_NAME(struct arguments, name, "name"), .required = true}, API_FIELDS_END};

static void run_take(const struct node_call *call)
{
    const struct arguments *arguments = call->arguments;
    begin(call, VM_SNAPSHOT_TAKE, arguments->name);
}

const struct node_action node_action_snapshot = {.task = true,
                                                 .kind = &node_snapshot_kinds[VM_SNAPSHOT_TAKE],
                                                 .arguments_size = sizeof(struct arguments),
                                                 .fields = name_fields,
                                                 .run = run_take};

static void run_remove(const struct node_call *call)
{
    begin(call, VM_SNAPSHOT_REMOVE, api_request_segment(call->request, 1));
}

const struct node_action node_action_snapshot_remove = {
    .task = true,
    .kind = &node_snapshot_kinds[VM_SNAPSHOT_REMOVE],
    .arguments_size = sizeof(struct arguments),
    .run = run_remove};

static const struct api_field grace_fields[] = {
    {API_NUMBER(struct arguments, grace_seconds, "grace_seconds", API_GRACE_SECONDS_MAX)},
    API_FIELDS_END};

static void run_revert(const struct node_call *call)
{
    begin(call, VM_SNAPSHOT_REVERT, api_request_segment(call->request, 1));
}

const struct node_action node_action_revert = {.task = true,
                                               .kind = &node_snapshot_kinds[VM_SNAPSHOT_REVERT],
                                               .arguments_size = sizeof(struct arguments),
                                               .fields = grace_fields,
                                               .run = run_revert};

static const struct api_field point_fields[] = {
    {API_NUMBER(struct arguments, grace_seconds, "grace_seconds", API_GRACE_SECONDS_MAX)},
    {API_NAME(struct arguments, node, "node"), .required = true},
    {API_BOOL(struct arguments, allow_rented, "allow_rented")},
    API_FIELDS_END};

/* Nothing proves that a recovery point is genuine, so trusting its machine is the owner's choice. */
static enum ppn_error find_replica_target(const struct node_call *call, struct node_member *target,
                                          struct ppn_failure *failure)
{
    const struct arguments *arguments = call->arguments;
    const struct node_pool *pool = call->flows->pool;
    if (!ppn_name_valid(api_request_segment(call->request, 1)) ||
        !node_member_by_name(pool, arguments->node, target) ||
        !node_recovery_may_offer(target, call->vm.info.status.protection.replica_node) ||
        ppn_node_id_equal(&target->id, &pool->identity.id))
        return ppn_fail_with(failure, PPN_ERROR_NOT_FOUND,
                             PPN_NEXT(LIST_RECOVERY_POINTS, call->vm.info.config.name),
                             "%s has no such recovery point; see {next}", arguments->node);

    if (!arguments->allow_rented && !node_shared_trusted(pool, &target->id))
        return ppn_fail(failure, PPN_ERROR_REFUSED,
                        "%s is rented or has limited permissions, and could have altered this "
                        "recovery point; if you trust it, add --allow-rented",
                        target->name);
    return node_check_features(pool, &target->id, 0, failure);
}

static void run_restore_point(const struct node_call *call)
{
    const struct arguments *arguments = call->arguments;
    struct node_member target;
    struct ppn_failure failure;
    if (find_replica_target(call, &target, &failure) != PPN_OK) {
        api_reply_failure(call->request, &failure);
    } else if (may_begin(call, VM_SNAPSHOT_REVERT, "")) {
        struct node_task_step first =
            node_restore_point_first_step(&call->vm.info, api_request_segment(call->request, 1),
                                          &target.id, arguments->grace_seconds);
        node_call_begin_task(call, &node_restore_point_kind, &first);
    }
}

const struct node_action node_action_restore_point = {.task = true,
                                                      .kind = &node_restore_point_kind,
                                                      .arguments_size = sizeof(struct arguments),
                                                      .fields = point_fields,
                                                      .run = run_restore_point};

static const struct api_field restore_fields[] = {
    {API_NUMBER(struct arguments, grace_seconds, "grace_seconds", API_GRACE_SECONDS_MAX)},
    {API_TEXT(struct arguments, destination, "place")},
    {API_BOOL(struct arguments, accept_damage, "accept_damage")},
    {API_CHECKED(struct arguments, backup, "backup", restic_id_valid, RESTIC_ID_RULE),
     .required = true},
    API_FIELDS_END};

static void run_restore_into(const struct node_call *call)
{
    const struct arguments *arguments = call->arguments;
    const struct node_pool *pool = call->flows->pool;
    struct restic_repository repo;
    struct ppn_failure failure;
    enum ppn_error error = node_repository_check_asker(pool, &call->asker, &failure);
    if (error == PPN_OK && !node_shared_trusted(pool, &pool->identity.id))
        error = ppn_fail(&failure, PPN_ERROR_UNAUTHORIZED,
                         "%s is rented or does not have the `operate` permission, so it may not "
                         "open backups. First move %s to one of your own machines",
                         pool->name, call->vm.info.config.name);
    if (error == PPN_OK)
        error = node_repository_find_readable(call->flows->backups, arguments->destination, &repo,
                                              &failure);
    if (error != PPN_OK) {
        api_reply_failure(call->request, &failure);
    } else if (may_begin(call, VM_SNAPSHOT_REVERT, "")) {
        struct node_task_step first = node_restore_into_first_step(
            repo.location.text, arguments->backup, arguments->grace_seconds);
        if (arguments->accept_damage)
            (void)json_object_set_new(first.state, "accept_damage", json_true());
        node_call_begin_task(call, &node_restore_into_kind, &first);
    }
}

const struct node_action node_action_restore_into = {.task = true,
                                                     .kind = &node_restore_into_kind,
                                                     .arguments_size = sizeof(struct arguments),
                                                     .fields = restore_fields,
                                                     .run = run_restore_into};
