// SPDX-License-Identifier: ISC
/* The replicas of this node's VMs: where they are, and whether they have a change yet. */

#include "lib/base/advice_json.h"
#include "node/membership/time.h"
#include "node/tasks/tasks.h"
#include "node/vms/own_vms.h"
#include "services/replica/replicas_internal.h"
#include "vm/replica/core/replica_choice.h"

bool node_replicas_target_node(const struct node_replicas *replicas,
                               const struct ppn_request_id *vm, struct ppn_node_id *target)
{
    const struct node_sender *sender = node_senders_find(&replicas->senders, vm);
    if (sender == NULL || ppn_node_id_is_zero(&sender->core.good))
        return false;
    *target = sender->core.good;
    return true;
}

bool node_replicas_is_recent(const struct node_replicas *replicas, const struct ppn_request_id *vm)
{
    const struct node_sender *sender = node_senders_find(&replicas->senders, vm);
    /* An earlier run may have been a release whose updates the target ignored. */
    return sender != NULL && !sender->core.inherited && sender->core.has_updated &&
           replica_is_recent(&sender->core, node_replica_now_ms());
}

bool node_replicas_any_target_node(const struct node_replicas *replicas,
                                   const struct ppn_request_id *vm, struct ppn_node_id *target)
{
    const struct node_sender *sender = node_senders_find(&replicas->senders, vm);
    if (sender == NULL)
        return false;

    *target = ppn_node_id_is_zero(&sender->core.good) ? sender->core.target : sender->core.good;
    return !ppn_node_id_is_zero(target);
}

bool node_replicas_has_snapshot(const struct node_replicas *replicas,
                                const struct ppn_request_id *vm,
                                const struct ppn_request_id *snapshot)
{
    const struct node_sender *sender = node_senders_find(&replicas->senders, vm);
    return sender != NULL && vm_snapshot_ids_find(&sender->snapshots.replicated, snapshot) >= 0;
}

const struct ppn_node_id *node_replicas_earlier(const struct node_replicas *replicas,
                                                const struct ppn_request_id *vm, uint32_t index)
{
    const struct node_sender *sender =
        replicas != NULL ? node_senders_find(&replicas->senders, vm) : NULL;
    for (size_t i = 0; sender != NULL && i < sizeof(sender->earlier) / sizeof(sender->earlier[0]);
         i++)
        if (!ppn_node_id_is_zero(&sender->earlier[i]) && index-- == 0)
            return &sender->earlier[i];
    return NULL;
}

const struct ppn_node_id *node_replicas_target(const struct node_replicas *replicas,
                                               const struct ppn_request_id *vm)
{
    const struct node_sender *sender = node_senders_find(&replicas->senders, vm);
    if (sender == NULL)
        return NULL;
    const struct ppn_node_id *target =
        ppn_node_id_is_zero(&sender->core.good) ? &sender->core.target : &sender->core.good;
    return ppn_node_id_is_zero(target) ? NULL : target;
}

void node_replicas_fill_status(const struct node_replicas *replicas, struct ppn_vm_info *info)
{
    const struct node_sender *sender = node_senders_find(&replicas->senders, &info->id);
    if (sender != NULL && info->config.protection.copy != PPN_REPLICA_OFF &&
        info->status.state != PPN_VM_TRASHED &&
        sender->core.epoch == ppn_vm_epoch(&info->ownership))
        node_sender_describe(sender, &info->status.protection);
}

int64_t node_replicas_update_now(struct node_replicas *replicas, const struct ppn_request_id *vm)
{
    int64_t now_unix_ms = node_time_now(replicas->flows->time).unix_ms;
    node_senders_refresh(&replicas->senders);
    struct node_sender *sender = node_senders_find(&replicas->senders, vm);
    if (sender != NULL)
        node_sender_update_now(sender);
    return now_unix_ms;
}

/* Returns why the member's replica is not up to date, or NULL while waiting may still help. */
static const char *obstacle(const struct node_sender *sender, const struct ppn_node_id *member)
{
    const struct replica_source *core = &sender->core;
    const char *note = sender->shown.replica_note;
    if (!node_member_may_hear(sender->flows->pool, member))
        return "that machine does not answer";
    if (ppn_node_id_equal(member, &core->good) && !ppn_node_id_equal(member, &core->target))
        return "the replica is moving to another machine";
    int64_t now_ms = node_replica_now_ms();
    if (now_ms - sender->changed_ms < (int64_t)NODE_REPLICAS_TIMEOUT_S * 1000 &&
        !replica_source_round_is_long(core, now_ms))
        return NULL;
    if ((core->failures > 0 || node_sender_snapshots_problem(&sender->snapshots)[0] != '\0') &&
        note[0] != '\0')
        return note;
    return ppn_node_id_is_zero(&core->target) || core->phase == REPLICA_ASKING
               ? "that machine does not answer"
               : "the update is still in progress";
}

bool node_replicas_await(struct node_replicas *replicas, const struct ppn_request_id *vm,
                         struct ppn_failure *warning)
{
    char scratch[PPN_FINGERPRINT_TEXT];
    const struct node_sender *sender =
        replicas != NULL ? node_senders_current(&replicas->senders, vm) : NULL;
    const struct ppn_node_id *member =
        sender != NULL ? replica_source_outdated(&sender->core, sender->changed_ms) : NULL;
    const char *why = member != NULL ? obstacle(sender, member) : NULL;
    *warning = (struct ppn_failure){0};
    if (why == NULL)
        return member == NULL;
    const char *on = node_member_name(replicas->flows->pool, member, scratch);
    const struct vm_record *record = vm_host_record(replicas->flows->host, vm);
    if (sender->removed || record == NULL || record->config.protection.copy == PPN_REPLICA_OFF)
        (void)ppn_fail(warning, PPN_ERROR_TIMEOUT,
                       "%s still has a replica of %s, which a takeover could start (%.100s). It is "
                       "deleted as soon as possible.",
                       on, sender->name, why);
    else
        (void)ppn_fail_with(warning, PPN_ERROR_TIMEOUT, PPN_NEXT(PROTECT, record->config.name),
                            "The replica on %s does not have this change, so a takeover could undo "
                            "it (%.100s). To wait for it: {next}",
                            on, why);
    return true;
}

void node_replicas_warn(json_t *answer, const struct ppn_failure *warning)
{
    if (warning->code == PPN_OK)
        return;
    (void)json_object_set_new(answer, "copy_warning", json_string(warning->text));
    (void)ppn_advice_set(answer, "copy_warning_advice", &warning->advice);
}

bool node_replicas_await_task(struct node_replicas *replicas, const struct node_task *task,
                              struct ppn_failure *warning)
{
    const struct node_task_kind *kind = node_task_kind_of(task);
    char scratch[PPN_FINGERPRINT_TEXT];
    *warning = (struct ppn_failure){0};
    if (kind->replicated && !node_replicas_await(replicas, node_task_vm(task), warning))
        return false;
    const struct node_sender *sender =
        replicas != NULL ? node_senders_current(&replicas->senders, node_task_vm(task)) : NULL;
    if (sender == NULL || warning->code != PPN_OK)
        return true;
    struct node_snapshot_lag lag =
        node_sender_snapshots_lag(&sender->snapshots, &sender->core.good);
    bool lacks = kind->adds_snapshots && lag.lacks;
    if (!lacks && !(kind->removes_snapshots && lag.keeps_removed))
        return true;
    const char *why = obstacle(sender, &sender->core.good);
    if (why == NULL)
        return false;
    (void)ppn_fail(warning, PPN_ERROR_TIMEOUT, "The replica on %s %s (%.100s). PPN keeps trying.",
                   node_member_name(replicas->flows->pool, &sender->core.good, scratch),
                   lacks ? "does not have all snapshots yet, so a takeover could lose one"
                         : "may still have a removed snapshot, so a takeover could bring it back",
                   why);
    return true;
}
