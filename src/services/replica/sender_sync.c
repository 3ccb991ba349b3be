// SPDX-License-Identifier: ISC
#include "services/replica/sender_sync.h"

#include <inttypes.h>

#include "lib/base/log.h"
#include "lib/model/vm_fields.h"
#include "node/pool/too_old.h"
#include "node/transfer/tunnel.h"
#include "node/vms/own_vms.h"
#include "services/replica/replica_link.h"
#include "vm/core/vm.h"
#include "vm/host/control/vm_hold.h"
#include "vm/host/control/vm_write_log.h"

enum {
    DIAL_TIMEOUTS = 5, /* the target has this many times `sync-timeout` to open the tunnel */
    VOTER_MS = 1000,   /* a shorter wait for a voter is usual, and is not shown */
    CONNECT_MS = 30000 /* a daemon that has just started may need this long to reach the target */
};

static bool is_asked_for(const struct vm_record *record)
{
    return record != NULL && record->config.protection.sync &&
           record->config.protection.copy != PPN_REPLICA_OFF;
}

static bool runs(const struct vm_record *record)
{
    enum ppn_vm_state state = record->status.state;
    return state == PPN_VM_RUNNING || state == PPN_VM_PAUSED || state == PPN_VM_STOPPING;
}

static struct replica_sync_facts facts_of(const struct node_sender_sync *sync)
{
    const struct vm_host *host = sync->flows->host;
    const struct node_replicas_leases *leases = &sync->shared->leases;
    const struct vm_record *record = vm_host_record(host, &sync->vm);
    struct vm_write_log_view view = vm_write_log_view(host, &sync->vm);
    struct replica_sync_facts facts = {.wanted = sync->active && is_asked_for(record) &&
                                                 runs(record) && !view.yields && !view.suspended &&
                                                 !vm_host_increments_paused(host, &sync->vm),
                                       .attached = view.attached,
                                       .unknown = view.unknown,
                                       .log_sender = view.status,
                                       .resting = sync->rounds->phase == REPLICA_RESTING &&
                                                  sync->rounds->owed == REPLICA_SOURCE_NOTHING};
    /* While the daemon is starting or stopping, it cannot know whether a lease has ended. */
    if (leases->state != NULL)
        facts.lease = leases->state(leases->context, &sync->vm);
    else if (sync->core.order.serial == 0 || sync->core.order.leased)
        facts.lease = REPLICA_SYNC_LEASED;
    struct ppn_node_id updated = replica_source_updated(sync->rounds);
    if (ppn_node_id_equal(&updated, &sync->rounds->target))
        facts.target = sync->rounds->target;
    return facts;
}

bool node_sender_sync_taking(struct node_sender_sync *sync, bool *new_point)
{
    struct replica_sync_facts facts = facts_of(sync);
    if (!replica_sync_taking(&sync->core, &facts))
        return false;

    *new_point = replica_sync_needs_new_point(&sync->core, &sync->rounds->target_point);
    return true;
}

bool node_sender_sync_may_replay(const struct node_sender_sync *sync)
{
    return replica_sync_may_be_logged(&sync->core, &sync->rounds->target_point);
}

/* ---- the tunnel and its probe ---- */

void node_sender_sync_close(struct node_sender_sync *sync)
{
    vm_write_log_probe_cancel(&sync->probe);
    node_tunnel_close(sync->tunnel);
    sync->tunnel = NULL;
    sync->ask_ms = 0;
    if (sync->shared->probing == sync)
        sync->shared->probing = NULL;
}

static enum ppn_error refuse(struct ppn_failure *failure, enum ppn_cause cause)
{
    return ppn_fail_with(failure, PPN_ERROR_REFUSED, (struct ppn_advice){.cause = cause}, "%s",
                         ppn_sync_cause_text(cause));
}

static enum ppn_cause evaluate(const struct node_sender_sync *sync,
                               const struct ppn_failure *failure)
{
    static const enum ppn_cause unfit[] = {[REPLICA_SYNC_TOO_FAR] = PPN_CAUSE_SYNC_TOO_FAR,
                                           [REPLICA_SYNC_SLOW_DISK] = PPN_CAUSE_SYNC_SLOW_DISK,
                                           [REPLICA_SYNC_SLOW_LINK] = PPN_CAUSE_SYNC_SLOW_LINK};
    if (failure == NULL)
        return unfit[replica_sync_fit(&sync->cost, sync->core.order.timeout_ms)];
    if (failure->code == PPN_ERROR_TIMEOUT || failure->code == PPN_ERROR_CLOSED)
        return PPN_CAUSE_SYNC_SILENT;
    return failure->code == PPN_ERROR_NO_SPACE ? PPN_CAUSE_SYNC_NO_SPACE : PPN_CAUSE_SYNC_FAILED;
}

static void on_probed(void *context, const struct write_log_cost *cost,
                      const struct ppn_failure *failure)
{
    struct node_sender_sync *sync = context;
    sync->shared->probing = NULL;
    sync->cost = failure == NULL ? *cost : (struct write_log_cost){0};
    sync->probed_ms = node_replica_now_ms();
    sync->asked = false;
    sync->unfit = evaluate(sync, failure);
    bool fit = sync->unfit == PPN_CAUSE_NONE;
    if (!fit)
        sync->fault = sync->unfit;
    ppn_log(PPN_LOG_INFO, "sync-probe",
            "vm=%s round_trip_us=%" PRIu32 " flush_us=%" PRIu32 " bytes_per_s=%" PRIu64
            " text=\"%s\"",
            sync->name, sync->cost.round_trip_us, sync->cost.flush_us, sync->cost.bytes_per_s,
            failure != NULL ? failure->text : "");
    replica_sync_probed(&sync->core, fit ? sync->log : 0, sync->probed_ms);
    if (sync->core.state != REPLICA_SYNC_PROBING)
        node_sender_sync_close(sync);
    node_own_vms_described(sync->flows->own_vms, false);
    os_defer(sync->flows->pool->loop, sync->pump);
}

static void on_tunnel(void *context, int fd, const struct ppn_failure *failure)
{
    struct node_sender_sync *sync = context;
    struct ppn_failure cause;
    sync->ask_ms = 0;
    sync->fd = fd;
    if (failure != NULL) {
        on_probed(sync, NULL, failure);
        return;
    }
    /* a guest is waiting for this traffic, and the window limits it */
    node_tunnel_unthrottle(sync->tunnel);
    sync->probe = (struct vm_write_log_probe){.done = on_probed, .context = sync};
    if (vm_write_log_probe(&sync->probe, sync->flows->pool->loop, fd, sync->core.order.timeout_ms,
                           &cause) != PPN_OK)
        on_probed(sync, NULL, &cause);
}

static void probe_if_due(struct node_sender_sync *sync, int64_t now_ms)
{
    struct ppn_failure failure;
    if (sync->core.order.log == 0 && !ppn_node_id_equal(&sync->peer, &sync->rounds->target)) {
        node_sender_sync_close(sync);
        sync->cost = (struct write_log_cost){0};
    }
    bool asked = sync->asked && !ppn_node_id_is_zero(&sync->rounds->target);
    if ((!asked && sync->core.state != REPLICA_SYNC_PROBING) || sync->tunnel != NULL ||
        sync->shared->probing != NULL)
        return;
    sync->shared->probing = sync;
    sync->peer = sync->rounds->target;
    sync->log = node_replica_seed() | 1;
    sync->ask_ms = now_ms;
    struct node_tunnel_config config = {
        .key = node_replica_log_key(&sync->vm, sync->log),
        .peer = sync->peer,
        .timeout = ppn_ms((int64_t)sync->core.order.timeout_ms * DIAL_TIMEOUTS),
        .context = sync,
        .ready = on_tunnel};
    if (node_tunnel_expect(sync->flows->transfers, &config, &sync->tunnel, &failure) != PPN_OK)
        on_tunnel(sync, -1, &failure);
    os_defer(sync->flows->pool->loop, sync->pump);
}

enum ppn_error node_sender_sync_measured(const struct node_sender_sync *sync, int64_t since_ms,
                                         int64_t timeout_ms, struct ppn_failure *failure)
{
    if (sync->core.order.log != 0 || sync->probed_ms >= since_ms)
        return sync->unfit == PPN_CAUSE_NONE ? PPN_OK : refuse(failure, sync->unfit);
    if (node_replica_now_ms() - since_ms < timeout_ms)
        return PPN_ERROR_BUSY;
    return refuse(failure, PPN_CAUSE_SYNC_SILENT);
}

/* ---- what users see ---- */

/* Returns why a running VM is not in sync, or NONE if it is only catching up. */
static enum ppn_cause obstacle(const struct node_sender_sync *sync)
{
    const struct replica_source *rounds = sync->rounds;
    if (ppn_node_id_is_zero(&rounds->target))
        return sync->choosing ? PPN_CAUSE_NONE : PPN_CAUSE_SYNC_NO_COPY;
    if (node_member_is_too_old(sync->flows->pool, &rounds->target))
        return PPN_CAUSE_SYNC_OLD_TARGET;
    bool connecting = !rounds->accepted && node_replica_now_ms() - rounds->fault_ms < CONNECT_MS;
    if (rounds->fault == REPLICA_SILENT && !connecting)
        return PPN_CAUSE_SYNC_SILENT;
    if (sync->core.failed)
        return sync->fault;
    if (vm_write_log_view(sync->flows->host, &sync->vm).failure != NULL)
        return PPN_CAUSE_SYNC_FAILED;
    return rounds->failures > 1 ? PPN_CAUSE_SYNC_NO_COPY : PPN_CAUSE_NONE;
}

static enum ppn_sync_state state_of(const struct node_sender_sync *sync,
                                    const struct replica_sync_facts *facts, int64_t now_ms)
{
    const struct replica_sync *core = &sync->core;
    const struct vm_record *record = vm_host_record(sync->flows->host, &sync->vm);
    if (vm_write_log_view(sync->flows->host, &sync->vm).present && core->order.log == 0 &&
        core->order.leased && now_ms - sync->ended_ms > VOTER_MS)
        return PPN_SYNC_WAITING;
    if (!is_asked_for(record))
        return PPN_SYNC_OFF;
    if (!runs(record))
        return PPN_SYNC_IDLE;
    if (core->state == REPLICA_SYNC_IN_SYNC)
        return PPN_SYNC_IN_STEP;
    /* The log sender exits together with QEMU, a moment before the VM counts as stopped. */
    if (!facts->wanted || record->status.state == PPN_VM_STOPPING)
        return PPN_SYNC_PAUSED;
    return obstacle(sync) != PPN_CAUSE_NONE ? PPN_SYNC_DEGRADED : PPN_SYNC_CATCHING_UP;
}

static void show(struct node_sender_sync *sync, const struct replica_sync_facts *facts,
                 int64_t now_ms)
{
    enum ppn_sync_state state = state_of(sync, facts, now_ms);
    enum ppn_cause cause =
        state == PPN_SYNC_DEGRADED || state == PPN_SYNC_WAITING ? obstacle(sync) : PPN_CAUSE_NONE;
    if (state == PPN_SYNC_OFF || state == PPN_SYNC_IDLE || state == PPN_SYNC_IN_STEP)
        sync->fine_ms = now_ms;
    bool overdue = now_ms - sync->fine_ms > (int64_t)PPN_SYNC_OVERDUE_S * 1000;
    if (state == sync->state && cause == sync->cause && overdue == sync->overdue)
        return;
    sync->state = state;
    sync->cause = cause;
    sync->overdue = overdue;
    ppn_log(PPN_LOG_INFO, "sync-state", "vm=%s state=%s cause=%s", sync->name,
            ppn_field_by_key(&ppn_vm_status_fields, "sync_state")->words[state],
            cause != PPN_CAUSE_NONE ? ppn_cause_name(cause) : "-");
    node_own_vms_described(sync->flows->own_vms, false);
}

/* ---- the step ---- */

static void carry(struct node_sender_sync *sync, const struct replica_sync_updates *updates,
                  int64_t now_ms)
{
    static const enum ppn_cause causes[] = {
        [WRITE_LOG_ORDERED] = PPN_CAUSE_SYNC_FAILED, [WRITE_LOG_SILENT] = PPN_CAUSE_SYNC_SILENT,
        [WRITE_LOG_SLOW] = PPN_CAUSE_SYNC_SLOW,      [WRITE_LOG_CLOSED] = PPN_CAUSE_SYNC_SILENT,
        [WRITE_LOG_FULL] = PPN_CAUSE_SYNC_LOG_FULL,  [WRITE_LOG_NO_SPACE] = PPN_CAUSE_SYNC_NO_SPACE,
        [WRITE_LOG_FAILED] = PPN_CAUSE_SYNC_FAILED};
    if (updates->order)
        vm_write_log_order(sync->flows->host, &sync->vm, &sync->core.order,
                           updates->begins ? sync->fd : -1);
    if (updates->broke)
        sync->fault = causes[sync->core.end];
    if (updates->close) {
        node_sender_sync_close(sync);
        sync->ended_ms = now_ms;
    }
    if (updates->offer)
        sync->rounds->repeat_ms = 0;
    if (updates->abandon)
        replica_source_restart(sync->rounds, now_ms);
    sync->rounds->update_now |= updates->update_now;
}

void node_sender_sync_step(struct node_sender_sync *sync, int64_t now_ms)
{
    const struct node_replicas_leases *leases = &sync->shared->leases;
    struct replica_sync_facts facts = facts_of(sync);
    uint64_t offered = sync->core.offered;
    struct replica_sync_updates updates = replica_sync_step(&sync->core, &facts, now_ms);
    vm_write_log_want(sync->flows->host, &sync->vm,
                      is_asked_for(vm_host_record(sync->flows->host, &sync->vm)) &&
                          (facts.attached || facts.unknown || !ppn_node_id_is_zero(&facts.target)));
    carry(sync, &updates, now_ms);
    probe_if_due(sync, now_ms);
    show(sync, &facts, now_ms);
    if (offered != sync->core.offered && leases->changed != NULL)
        leases->changed(leases->context);
}
