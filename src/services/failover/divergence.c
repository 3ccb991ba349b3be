// SPDX-License-Identifier: ISC
#include "services/failover/divergence.h"

#include <string.h>

#include "lib/base/hash.h"
#include "lib/base/json.h"
#include "lib/base/number.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_poll.h"
#include "node/api/survey.h"
#include "node/pool/owners.h"
#include "node/tasks/task_history.h"
#include "node/vms/directory.h"
#include "node/vms/interruptions.h"
#include "services/failover/takeover_verdict.h"
#include "services/failover/unconfirmed_runs.h"
#include "vm/host/control/vm_aside.h"
#include "vm/host/vm_host.h"

enum {
    CHECK_S = 5,
    SOON_MS = 500,
    ASK_AGAIN_S = 600,
    MEMBERS_TIMEOUT_S = 600, /* for those that are down, from the daemon's start */
    FOLLOW_MS = 24 * 3600 * 1000
};

void node_divergence_confirm(const struct node_flows *flows, const struct ppn_vm_info *old)
{
    if (old->status.protection.divergence == PPN_DIVERGENCE_CONFIRMED)
        return;

    node_tasks_record(flows->tasks, "keep disk", old->config.name,
                      "the failover missed anything that the VM saved on %s without its replica; "
                      "that disk stays in the trash",
                      flows->pool->name);
    vm_host_set_divergence(flows->host, &old->id, PPN_DIVERGENCE_CONFIRMED);
}

static void confirm_if_contradicted(const struct node_flows *flows, const struct ppn_vm_info *old)
{
    struct node_vm successor;
    if (node_vm_by_id(flows->directory, &old->id, &successor) == PPN_OK &&
        successor.info.status.protection.taken_in_step &&
        ppn_vm_epoch(&successor.info.ownership) == ppn_vm_epoch(&old->ownership) + 1)
        node_divergence_confirm(flows, old);
}

/* The result of a takeover by PPN 0.4.0 has no epoch, but the VM's record may still name its task. */
static uint64_t epoch_of(const struct node_pool *pool, const struct node_task *task,
                         const json_t *result)
{
    const struct ppn_ownership_record *record = node_owner_of(pool, node_task_vm(task));
    if (record != NULL && ppn_request_id_equal(&record->task, node_task_id(task)))
        return record->epoch;
    return ppn_json_count(result, "epoch");
}

static void correct_verdict(const struct node_flows *flows, const struct node_vm *old)
{
    char scratch[PPN_FINGERPRINT_TEXT];
    for (struct node_task *task = NULL; (task = node_tasks_next(flows->tasks, task)) != NULL;) {
        if (!node_task_finished(task) || !ppn_request_id_equal(node_task_vm(task), &old->info.id))
            continue;

        json_auto_t *json = node_task_json(task);
        const json_t *result = json_object_get(json, "result");
        if (ppn_json_flag(result, "in_step") &&
            epoch_of(flows->pool, task, result) == ppn_vm_epoch(&old->info.ownership) + 1)
            node_task_amend(task, node_takeover_verdict_diverged(
                                      result, node_member_name(flows->pool, &old->node, scratch)));
    }
}

static bool check_vm(void *context, const struct node_vm *vm)
{
    const struct node_flows *flows = ((const struct node_divergence *)context)->flows;
    enum ppn_divergence divergence = vm->info.status.protection.divergence;
    bool is_here = ppn_node_id_equal(&vm->node, &flows->pool->identity.id);
    if (vm->info.status.state != PPN_VM_TRASHED)
        return true;

    if (divergence == PPN_DIVERGENCE_POSSIBLE && is_here)
        confirm_if_contradicted(flows, &vm->info);
    else if (divergence == PPN_DIVERGENCE_CONFIRMED)
        correct_verdict(flows, vm);
    return true;
}

/* ---- the verdict "interrupted" ---- */

static bool is_takeover(const json_t *task, struct ppn_request_id *vm)
{
    return ppn_json_is(task, "kind", NODE_TAKEOVER_KIND) &&
           ppn_request_id_parse(ppn_json_text(task, "vm_id"), vm) == PPN_OK;
}

/* Returns the epoch that the takeover began, or 0 if it has failed or is still running. */
static uint64_t result_epoch(const json_t *task)
{
    return ppn_json_count(json_object_get(task, "result"), "epoch");
}

static bool was_interrupted(const json_t *task)
{
    return ppn_json_is(json_object_get(task, "result"), "verdict", NODE_TAKEOVER_INTERRUPTED);
}

/* The VM must have reached that epoch, or a member could fill the table with invented tasks. */
static void record_verdict(const struct node_flows *flows, const json_t *task)
{
    struct ppn_request_id id;
    if (!is_takeover(task, &id) || !was_interrupted(task))
        return;

    const struct ppn_ownership_record *record = node_owner_of(flows->pool, &id);
    if (record != NULL && record->ended_unix_ms == 0 && result_epoch(task) <= record->epoch)
        node_interruption_record(flows->ownership, &id, result_epoch(task));
}

static void record_own_verdicts(const struct node_flows *flows)
{
    for (struct node_task *task = NULL; (task = node_tasks_next(flows->tasks, task)) != NULL;) {
        if (strcmp(node_task_kind_name(task), NODE_TAKEOVER_KIND) != 0)
            continue;

        json_auto_t *json = node_task_json(task);
        record_verdict(flows, json);
    }
}

/* Whether this node has just granted a takeover to another one. It then asks for the verdict,
 * because that node may be rented, or run a release that records none. */
static bool is_followed(const struct node_pool *pool, const struct ppn_ownership_record *record)
{
    return record != NULL && record->kind == PPN_OWNERSHIP_TAKEOVER &&
           ppn_node_id_equal(&record->issuer, &pool->identity.id) &&
           !ppn_node_id_equal(&record->node, &pool->identity.id) &&
           record->granted_unix_ms > os_clock_wall().unix_ms - FOLLOW_MS;
}

/* ---- this node's VMs ---- */

static bool may_expire(const struct ppn_vm_info *old)
{
    return old->status.state == PPN_VM_TRASHED &&
           old->ownership.standing == PPN_STANDING_SUPERSEDED &&
           old->status.protection.divergence != PPN_DIVERGENCE_CONFIRMED;
}

static bool is_aside(const struct node_pool *pool, const struct ppn_vm_info *old)
{
    return may_expire(old) && node_owner_of(pool, &old->id) == NULL;
}

/* Returns the record of the VM whose old disk this is, unless the disk is kept already. A disk
 * that its owner has given up with `ppn rm --lost` is ordinary trash. */
static const struct ppn_ownership_record *taken_by(const struct node_pool *pool,
                                                   const struct ppn_vm_info *old)
{
    const struct ppn_ownership_record *record = node_owner_of(pool, &old->id);
    return may_expire(old) && record != NULL && record->kind != PPN_OWNERSHIP_LOST ? record : NULL;
}

/* A fence needs no daemon, so the clocks are not asked about a VM that had one. That includes a VM
 * with --sync that has not been marked as POSSIBLE. */
static bool was_written_later(const struct node_flows *flows, const struct ppn_vm_info *old,
                              const struct ppn_ownership_record *record, int64_t taken_unix_ms)
{
    bool was_fenced =
        (record != NULL && record->kind == PPN_OWNERSHIP_FAILOVER) ||
        (old->config.protection.sync && old->status.protection.divergence == PPN_DIVERGENCE_NONE);
    return !was_fenced && vm_host_found_written(flows->host, &old->id) > taken_unix_ms;
}

/* Notes that the disk's time has been compared with that of the failover that left it here. */
static void note_compared(const struct node_flows *flows, const struct ppn_vm_info *old)
{
    if (vm_host_found_written(flows->host, &old->id) != 0)
        vm_host_set_accounted(flows->host, &old->id);
}

/* If the VM has changed owner again, only the task still has the time of the failover. */
static void evaluate_by_task(const struct node_flows *flows, const struct ppn_vm_info *old,
                             const json_t *task)
{
    const struct ppn_ownership_record *record = node_owner_of(flows->pool, &old->id);
    int64_t began_unix_ms = (int64_t)ppn_json_count(task, "created_unix_ms");
    bool moved_on = record == NULL || record->epoch > result_epoch(task);
    if (was_interrupted(task) || (moved_on && was_written_later(flows, old, NULL, began_unix_ms)))
        node_divergence_confirm(flows, old);
}

static void check_task(struct node_divergence *divergence, const json_t *task)
{
    const struct node_flows *flows = divergence->flows;
    struct ppn_request_id id;
    struct ppn_vm_info old;
    if (!is_takeover(task, &id))
        return;

    bool has_disk = vm_host_find(flows->host, &id, &old) && taken_by(flows->pool, &old) != NULL;
    bool running = !ppn_json_flag(task, "finished");
    divergence->incomplete |= running && has_disk;
    if (running && (has_disk || is_followed(flows->pool, node_owner_of(flows->pool, &id))))
        divergence->ask_at = ppn_after(os_now(flows->pool->loop), ppn_seconds(CHECK_S));

    record_verdict(flows, task);
    if (has_disk && result_epoch(task) == ppn_vm_epoch(&old.ownership) + 1) {
        evaluate_by_task(flows, &old, task);
        note_compared(flows, &old);
    }
}

/* A disk that was set aside has lost its VM's id, but has the same name, and the same time in its id
 * (vm_aside_id). Only the takeover that ended its epoch counts: an earlier one makes it look written
 * since, and a later one hides a write. An unknown epoch counts as the first, which at worst keeps
 * the disk. */
static bool has_left_aside(const struct node_flows *flows, const json_t *task,
                           const struct ppn_vm_info *aside)
{
    uint64_t epoch = ppn_max(vm_host_record(flows->host, &aside->id)->aside_epoch, 1);
    struct ppn_request_id id;
    int64_t aside_ms, vm_ms;
    return is_takeover(task, &id) && result_epoch(task) == epoch + 1 &&
           ppn_request_id_time(&aside->id, &aside_ms) && ppn_request_id_time(&id, &vm_ms) &&
           vm_ms == aside_ms && ppn_json_is(task, "subject", aside->config.name);
}

static void check_asides(const struct node_flows *flows, const json_t *tasks)
{
    static struct ppn_vm_info infos[PPN_VMS_MAX];
    uint32_t count = vm_host_list(flows->host, infos, PPN_VMS_MAX);
    for (const struct ppn_vm_info *old = infos; old < infos + count; old++) {
        for (size_t i = 0; is_aside(flows->pool, old) && i < json_array_size(tasks); i++) {
            const json_t *task = json_array_get(tasks, i);
            if (!has_left_aside(flows, task, old))
                continue;

            evaluate_by_task(flows, old, task);
            note_compared(flows, old);
        }
    }
}

static bool on_tasks(void *context, const struct ppn_node_id *member, json_t *answer)
{
    struct node_divergence *divergence = context;
    const struct node_pool *pool = divergence->flows->pool;
    const json_t *tasks = json_object_get(answer, "tasks");
    divergence->incomplete |= answer == NULL;
    if (answer == NULL && node_member_alive(pool, member))
        divergence->ask_at = ppn_after(os_now(pool->loop), ppn_seconds(CHECK_S));
    for (size_t i = 0; i < json_array_size(tasks); i++)
        check_task(divergence, json_array_get(tasks, i));
    check_asides(divergence->flows, tasks);
    return true;
}

static void on_surveyed(void *context)
{
    ((struct node_divergence *)context)->survey = NULL;
}

static uint64_t digest_of(const void *id, size_t size)
{
    return ppn_hash64((struct ppn_hash_key){}, ppn_slice(id, size));
}

/* Keeps the old disks for which the last survey has found no failover to compare with. */
static void keep_unaccounted(const struct node_divergence *divergence)
{
    static struct ppn_vm_info infos[PPN_VMS_MAX];
    const struct node_flows *flows = divergence->flows;
    const struct node_pool *pool = flows->pool;
    if (divergence->incomplete &&
        !ppn_due(ppn_after(pool->started, ppn_seconds(MEMBERS_TIMEOUT_S)), os_now(pool->loop)))
        return;

    uint32_t count = vm_host_list(flows->host, infos, PPN_VMS_MAX);
    for (const struct ppn_vm_info *old = infos; old < infos + count; old++) {
        const struct ppn_ownership_record *record = taken_by(pool, old);
        if ((record != NULL || is_aside(pool, old)) && !vm_host_is_accounted(flows->host, &old->id))
            node_divergence_confirm(flows, old);
    }
}

/* The VM may have moved on since its failover, so any member may have the verdict. */
static void ask_for_verdicts(struct node_divergence *divergence, uint64_t digest)
{
    const struct node_pool *pool = divergence->flows->pool;
    struct node_member member;
    for (uint32_t cursor = 0; node_member_next(pool, &cursor, &member);)
        digest += node_member_alive(pool, &member.id) ? digest_of(&member.id, PPN_ID_SIZE) : 0;
    if (divergence->survey != NULL)
        return;
    if (digest == divergence->asked)
        keep_unaccounted(divergence);
    if (digest == divergence->asked && !ppn_due(divergence->ask_at, os_now(pool->loop)))
        return;

    divergence->asked = digest;
    divergence->incomplete = false;
    divergence->ask_at = ppn_after(os_now(pool->loop), ppn_seconds(ASK_AGAIN_S));
    divergence->survey = node_survey_begin(&(struct node_survey_config){.flows = divergence->flows,
                                                                        .path = "/v1/tasks",
                                                                        .query = "",
                                                                        .context = divergence,
                                                                        .answered = on_tasks,
                                                                        .done = on_surveyed});
}

/* Returns whether only the failover's task can still keep this disk. */
static bool check_trashed(const struct node_flows *flows, const struct ppn_vm_info *old)
{
    const struct ppn_ownership_record *record = taken_by(flows->pool, old);
    bool ran = vm_host_ran_unconfirmed(flows->host, &old->id);
    if (ran && ppn_advice_unpack(&old->status.reason_advice).cause == PPN_CAUSE_REAPPEARED)
        vm_host_set_divergence(flows->host, &old->id, PPN_DIVERGENCE_CONFIRMED);
    else if (record != NULL &&
             (ran || was_written_later(flows, old, record, record->granted_unix_ms) ||
              node_interruption_recorded(flows->pool, &old->id, ppn_vm_epoch(&old->ownership) + 1)))
        node_divergence_confirm(flows, old);
    else {
        /* With --sync the verdict matters too, and an older release left it only in the task. */
        if (record != NULL && record->epoch <= ppn_vm_epoch(&old->ownership) + 1 &&
            !old->config.protection.sync)
            note_compared(flows, old);
        return record != NULL || is_aside(flows->pool, old);
    }
    return false;
}

static void check_own(void *context)
{
    static struct ppn_vm_info infos[PPN_VMS_MAX];
    struct node_divergence *divergence = context;
    const struct node_flows *flows = divergence->flows;
    uint32_t count = vm_host_list(flows->host, infos, PPN_VMS_MAX);
    uint64_t digest = 0;
    for (const struct ppn_vm_info *info = infos; info < infos + count; info++) {
        if (info->status.state == PPN_VM_TRASHED)
            digest += check_trashed(flows, info) ? digest_of(&info->id, PPN_REQUEST_ID_SIZE) : 0;
        else if (!node_unconfirmed_runs_review(flows, info))
            os_timer_after(&divergence->own, ppn_ms(SOON_MS));
    }

    const struct ppn_ownership_record *record;
    for (uint32_t cursor = 0; (record = node_owner_next(flows->pool, &cursor)) != NULL;)
        digest +=
            is_followed(flows->pool, record) ? digest_of(record->grant, sizeof(record->grant)) : 0;
    if (digest != 0)
        ask_for_verdicts(divergence, digest);
}

void node_divergence_touch(struct node_divergence *divergence)
{
    os_timer_after(&divergence->own, ppn_ms(0));
}

static void check_all(void *context)
{
    struct node_divergence *divergence = context;
    uint32_t cursor = 0;
    check_own(divergence);
    /* without a record, no VM has changed owner */
    if (node_owner_next(divergence->flows->pool, &cursor) != NULL) {
        record_own_verdicts(divergence->flows);
        node_vm_each(divergence->flows->directory, check_vm, divergence);
    }
    os_timer_poll(&divergence->timer, ppn_seconds(CHECK_S));
}

void node_divergence_open(struct node_divergence *divergence, const struct node_flows *flows)
{
    divergence->flows = flows;
    os_timer_init(&divergence->timer, flows->pool->loop, check_all, divergence);
    os_timer_init(&divergence->own, flows->pool->loop, check_own, divergence);
    os_timer_after(&divergence->timer, ppn_seconds(CHECK_S));
}

void node_divergence_close(struct node_divergence *divergence)
{
    os_timer_stop(&divergence->timer);
    os_timer_stop(&divergence->own);
    if (divergence->survey != NULL)
        node_survey_cancel(divergence->survey);
}
