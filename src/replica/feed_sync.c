// SPDX-License-Identifier: ISC
#include "replica/feed_sync.h"

#include <inttypes.h>

#include "base/features.h"
#include "base/log.h"
#include "base/vm_fields.h"
#include "node/transfer/tunnel.h"
#include "node/vms/own_vms.h"
#include "replica/feed.h"
#include "vm/core/vm.h"
#include "vm/host/vm_hold.h"
#include "vm/write_log/vm_write_log.h"

enum {
    DIAL_TIMEOUTS = 5, /* the holder has so many times `sync-timeout` to open the tunnel */
    VOTER_MS = 1000    /* a shorter wait for a voter is usual, and is not shown */
};

static bool holder_is_old(const struct node_feed *feed)
{
    struct ppn_profile profile;
    return node_profile_by_id(feed->flows->pool, &feed->core.holder, &profile) &&
           (profile.features & PPN_FEATURE_SYNC) == 0;
}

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

static struct replica_sync_facts facts_of(const struct node_feed *feed)
{
    const struct vm_host *host = feed->flows->host;
    const struct node_replicas_leases *leases = &feed->sync.shared->leases;
    const struct vm_record *record = vm_host_record(host, &feed->vm);
    struct vm_write_log_view view = vm_write_log_view(host, &feed->vm);
    struct replica_sync_facts facts = {
        .wanted = feed->active && !feed->removed && is_asked_for(record) && runs(record) &&
                  !view.yields && !vm_host_increments_paused(host, &feed->vm),
        .attached = view.attached,
        .unknown = view.unknown,
        .sender = view.status,
        .resting =
            feed->core.phase == REPLICA_RESTING && feed->core.owed == REPLICA_SOURCE_NOTHING};
    if (leases->state != NULL)
        facts.lease = leases->state(leases->context, &feed->vm);
    else if (feed->sync.core.order.serial == 0 || feed->sync.core.order.leased)
        facts.lease = REPLICA_SYNC_LEASED;
    if (ppn_node_id_equal(&feed->core.good, &feed->core.holder) && !holder_is_old(feed))
        facts.holder = feed->core.holder;
    return facts;
}

bool node_feed_sync_taking(struct node_feed *feed)
{
    struct replica_sync_facts facts = facts_of(feed);
    return replica_sync_taking(&feed->sync.core, &facts);
}

/* ---- the tunnel and its probe ---- */

void node_feed_sync_close(struct node_feed *feed)
{
    struct node_feed_sync *sync = &feed->sync;
    vm_write_log_probe_cancel(&sync->probe);
    node_tunnel_close(sync->tunnel);
    sync->tunnel = NULL;
    sync->ask_ms = 0;
    if (sync->shared->probing == feed)
        sync->shared->probing = NULL;
}

static enum ppn_error refuse(struct ppn_failure *failure, enum ppn_cause cause)
{
    return ppn_fail_with(failure, PPN_ERROR_REFUSED, (struct ppn_advice){.cause = cause}, "%s",
                         ppn_sync_cause_text(cause));
}

static enum ppn_cause judge(const struct node_feed_sync *sync, const struct ppn_failure *failure)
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
    struct node_feed *feed = context;
    struct node_feed_sync *sync = &feed->sync;
    sync->shared->probing = NULL;
    sync->cost = failure == NULL ? *cost : (struct write_log_cost){0};
    sync->probed_ms = node_replica_now_ms();
    sync->asked = false;
    sync->unfit = judge(sync, failure);
    bool fit = sync->unfit == PPN_CAUSE_NONE;
    if (!fit)
        sync->fault = sync->unfit;
    ppn_log(PPN_LOG_INFO, "sync-probe",
            "vm=%s round_trip_us=%" PRIu32 " flush_us=%" PRIu32 " bytes_per_s=%" PRIu64
            " text=\"%s\"",
            feed->name, sync->cost.round_trip_us, sync->cost.flush_us, sync->cost.bytes_per_s,
            failure != NULL ? failure->text : "");
    if (sync->core.state == REPLICA_SYNC_PROBING) {
        replica_sync_probed(&sync->core, fit ? sync->log : 0, sync->probed_ms);
    } else {
        node_feed_sync_close(feed);
        if (fit) /* a person asked, perhaps after mending the cause */
            sync->core.pause_until_ms = sync->probed_ms;
    }
    node_own_vms_described(feed->flows->own_vms, false);
    node_feed_wake(feed);
}

static void on_tunnel(void *context, int fd, const struct ppn_failure *failure)
{
    struct node_feed *feed = context;
    struct node_feed_sync *sync = &feed->sync;
    struct ppn_failure cause;
    sync->ask_ms = 0;
    sync->fd = fd;
    if (failure != NULL) {
        on_probed(feed, NULL, failure);
        return;
    }
    node_tunnel_unthrottle(sync->tunnel); /* a guest waits for it, and the window bounds it */
    sync->probe = (struct vm_write_log_probe){.done = on_probed, .context = feed};
    if (vm_write_log_probe(&sync->probe, feed->flows->pool->loop, fd, sync->core.order.timeout_ms,
                           &cause) != PPN_OK)
        on_probed(feed, NULL, &cause);
}

static void probe_if_due(struct node_feed *feed, int64_t now_ms)
{
    struct node_feed_sync *sync = &feed->sync;
    struct ppn_failure failure;
    if (sync->core.order.log == 0 && !ppn_node_id_equal(&sync->peer, &feed->core.holder)) {
        node_feed_sync_close(feed);
        sync->cost = (struct write_log_cost){0};
    }
    bool asked = sync->asked && !ppn_node_id_is_zero(&feed->core.holder);
    if ((!asked && sync->core.state != REPLICA_SYNC_PROBING) || sync->tunnel != NULL ||
        sync->shared->probing != NULL || holder_is_old(feed))
        return;
    sync->shared->probing = feed;
    sync->peer = feed->core.holder;
    sync->log = node_replica_seed() | 1;
    sync->ask_ms = now_ms;
    struct node_tunnel_config config = {
        .key = node_replica_log_key(&feed->vm, sync->log),
        .peer = sync->peer,
        .patience = ppn_ms((int64_t)sync->core.order.timeout_ms * DIAL_TIMEOUTS),
        .context = feed,
        .ready = on_tunnel};
    if (node_tunnel_expect(feed->flows->transfers, &config, &sync->tunnel, &failure) != PPN_OK)
        on_tunnel(feed, -1, &failure);
    node_feed_wake(feed);
}

enum ppn_error node_feed_sync_measured(const struct node_feed *feed, int64_t since_ms,
                                       struct ppn_failure *failure)
{
    const struct node_feed_sync *sync = &feed->sync;
    if (holder_is_old(feed))
        return refuse(failure, PPN_CAUSE_SYNC_OLD_HOLDER);
    if (sync->core.order.log != 0 || sync->probed_ms >= since_ms)
        return sync->unfit == PPN_CAUSE_NONE ? PPN_OK : refuse(failure, sync->unfit);
    if (node_replica_now_ms() - since_ms < (int64_t)NODE_REPLICAS_PATIENCE_S * 1000)
        return PPN_ERROR_BUSY;
    return refuse(failure, PPN_CAUSE_SYNC_SILENT);
}

/* ---- what people see ---- */

/* Returns why a running VM is not in step, or NONE if it is only catching up. */
static enum ppn_cause obstacle(const struct node_feed *feed)
{
    const struct replica_source *rounds = &feed->core;
    if (ppn_node_id_is_zero(&rounds->holder))
        return node_replica_now_ms() < feed->first_choice_ms ? PPN_CAUSE_NONE
                                                             : PPN_CAUSE_SYNC_NO_COPY;
    if (holder_is_old(feed))
        return PPN_CAUSE_SYNC_OLD_HOLDER;
    if (rounds->fault == REPLICA_SILENT)
        return PPN_CAUSE_SYNC_SILENT;
    if (feed->sync.core.failed)
        return feed->sync.fault;
    if (vm_write_log_view(feed->flows->host, &feed->vm).failure != NULL)
        return PPN_CAUSE_SYNC_FAILED;
    return rounds->failures > 1 ? PPN_CAUSE_SYNC_NO_COPY : PPN_CAUSE_NONE;
}

static enum ppn_sync_state state_of(const struct node_feed *feed,
                                    const struct replica_sync_facts *facts, int64_t now_ms)
{
    const struct replica_sync *core = &feed->sync.core;
    const struct vm_record *record = vm_host_record(feed->flows->host, &feed->vm);
    if (facts->sender.serial != 0 && core->order.log == 0 && core->order.leased &&
        now_ms - feed->sync.ended_ms > VOTER_MS)
        return PPN_SYNC_WAITING;
    if (!is_asked_for(record))
        return PPN_SYNC_OFF;
    if (!runs(record))
        return PPN_SYNC_IDLE;
    if (core->state == REPLICA_SYNC_IN_STEP)
        return PPN_SYNC_IN_STEP;
    /* QEMU takes the sender with it when it ends, a moment before the VM counts as stopped. */
    if (!facts->wanted || record->status.state == PPN_VM_STOPPING)
        return PPN_SYNC_PAUSED;
    return obstacle(feed) != PPN_CAUSE_NONE ? PPN_SYNC_DEGRADED : PPN_SYNC_CATCHING_UP;
}

static void show(struct node_feed *feed, const struct replica_sync_facts *facts, int64_t now_ms)
{
    struct node_feed_sync *sync = &feed->sync;
    enum ppn_sync_state state = state_of(feed, facts, now_ms);
    enum ppn_cause cause =
        state == PPN_SYNC_DEGRADED || state == PPN_SYNC_WAITING ? obstacle(feed) : PPN_CAUSE_NONE;
    if (state == PPN_SYNC_OFF || state == PPN_SYNC_IDLE || state == PPN_SYNC_IN_STEP)
        sync->fine_ms = now_ms;
    bool overdue = now_ms - sync->fine_ms > (int64_t)PPN_SYNC_OVERDUE_S * 1000;
    if (state == sync->state && cause == sync->cause && overdue == sync->overdue)
        return;
    sync->state = state;
    sync->cause = cause;
    sync->overdue = overdue;
    ppn_log(PPN_LOG_INFO, "sync-state", "vm=%s state=%s cause=%s", feed->name,
            ppn_field_by_key(&ppn_vm_status_fields, "sync_state")->words[state],
            cause != PPN_CAUSE_NONE ? ppn_cause_name(cause) : "-");
    node_own_vms_described(feed->flows->own_vms, false);
}

/* ---- the step ---- */

static void carry(struct node_feed *feed, const struct replica_sync_updates *updates,
                  int64_t now_ms)
{
    static const enum ppn_cause causes[] = {
        [WRITE_LOG_ORDERED] = PPN_CAUSE_SYNC_FAILED, [WRITE_LOG_SILENT] = PPN_CAUSE_SYNC_SILENT,
        [WRITE_LOG_SLOW] = PPN_CAUSE_SYNC_SLOW,      [WRITE_LOG_CLOSED] = PPN_CAUSE_SYNC_SILENT,
        [WRITE_LOG_FULL] = PPN_CAUSE_SYNC_LOG_FULL,  [WRITE_LOG_NO_SPACE] = PPN_CAUSE_SYNC_NO_SPACE,
        [WRITE_LOG_FAILED] = PPN_CAUSE_SYNC_FAILED};
    struct node_feed_sync *sync = &feed->sync;
    if (updates->order)
        vm_write_log_order(feed->flows->host, &feed->vm, &sync->core.order,
                           updates->begins ? sync->fd : -1);
    if (updates->broke)
        sync->fault = causes[sync->core.end];
    if (updates->close) {
        node_feed_sync_close(feed);
        sync->ended_ms = now_ms;
    }
    if (updates->offer)
        feed->core.repeat_ms = 0;
    if (updates->abandon)
        replica_source_restart(&feed->core, now_ms);
    feed->core.hurry |= updates->hurry;
}

void node_feed_sync_step(struct node_feed *feed, int64_t now_ms)
{
    struct node_feed_sync *sync = &feed->sync;
    const struct node_replicas_leases *leases = &sync->shared->leases;
    struct replica_sync_facts facts = facts_of(feed);
    uint64_t offered = sync->core.offered;
    struct replica_sync_updates updates = replica_sync_step(&sync->core, &facts, now_ms);
    vm_write_log_want(feed->flows->host, &feed->vm,
                      is_asked_for(vm_host_record(feed->flows->host, &feed->vm)) &&
                          (facts.attached || facts.unknown || !ppn_node_id_is_zero(&facts.holder)));
    carry(feed, &updates, now_ms);
    probe_if_due(feed, now_ms);
    show(feed, &facts, now_ms);
    if (offered != sync->core.offered && leases->changed != NULL)
        leases->changed(leases->context);
}
