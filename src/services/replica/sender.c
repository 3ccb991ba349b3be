// SPDX-License-Identifier: ISC
#include "services/replica/sender.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/log.h"
#include "lib/base/number.h"
#include "lib/base/step.h"
#include "lib/model/disk_fit.h"
#include "lib/model/disk_layout.h"
#include "lib/model/move_advice.h"
#include "lib/model/note.h"
#include "lib/model/vm_fields.h"
#include "lib/os/os_file.h"
#include "node/images/images.h"
#include "node/keys/keys.h"
#include "node/membership/time.h"
#include "node/pool/former.h"
#include "node/pool/too_old.h"
#include "node/tasks/tasks.h"
#include "node/transfer/tunnel.h"
#include "node/vms/own_vms.h"
#include "pool/wire/vm.h"
#include "services/replica/replica_fit.h"
#include "vm/core/vm.h"
#include "vm/disk/vm_layer.h"
#include "vm/host/control/vm_hold.h"
#include "vm/host/damage/vm_check.h"
#include "vm/increment/vm_increment.h"
#include "vm/replica/core/replica_report.h"
#include "vm/stream/vm_stream_job.h"

#define CONSUMER VM_INCREMENT_REPLICA
/* the prefix makes the next start delete it */
#define CHECKSUMS_FILE VM_INCREMENT_PREFIX "holder.sums"

enum {
    CHOOSE_MS = 5000,
    SNAPSHOTS_REPORT_S = 300,
    /* After the VM has changed owner, members have this long to report an old replica. */
    REPORT_WAIT_MS = 3000,
    CHECKSUMS_TIMEOUT_S = 60,
    SLICE_S = 60, /* at most this much of an initial replication is lost in a power cut */
    KEY_SIZE = sizeof(NODE_SENDER_KEY) - 1 + PPN_REQUEST_ID_SIZE
};

/* A write to the store can outlive its sender, which then sets `sender` to NULL. */
struct sender_write {
    struct node_sender *sender;
};

void node_sender_wake(struct node_sender *sender)
{
    os_defer(sender->flows->pool->loop, &sender->pump);
}

static void fail(struct node_sender *sender, const struct ppn_failure *failure)
{
    uint32_t before = sender->core.failures;
    replica_source_failed(&sender->core, failure, node_replica_now_ms());
    if (sender->core.failures > before)
        ppn_log(PPN_LOG_INFO, "copy-round-failed", "vm=%s failures=%" PRIu32 " text=\"%s\"",
                sender->name, sender->core.failures, failure->text);
    node_sender_wake(sender);
}

/* ---- changes of the VM ---- */

void node_sender_update_now(struct node_sender *sender)
{
    sender->awaited_unix_ms = node_time_now(sender->flows->time).unix_ms;
    sender->core.update_now = true;
    sender->core.rest_until_ms = sender->changed_ms = node_replica_now_ms();
    node_sender_wake(sender);
}

/* A task such as a restart stops the guest only temporarily, so a takeover should still start
 * it. */
static bool has_task(const struct node_sender *sender)
{
    return node_tasks_holder(sender->flows->tasks, &sender->vm) != NULL;
}

void node_sender_check_record(struct node_sender *sender, const struct vm_record *record)
{
    bool want_running = record->want_running || (sender->want_running && has_task(sender));
    if (record->config.revision == sender->revision && want_running == sender->want_running)
        return;
    /* The target checks checksums and increments against the key id in the round's ASK. */
    if (memcmp(sender->key_id, record->config.lock.key_id, PPN_KEY_ID_SIZE) != 0)
        replica_source_restart(&sender->core, node_replica_now_ms());
    memcpy(sender->key_id, record->config.lock.key_id, PPN_KEY_ID_SIZE);
    sender->revision = record->config.revision;
    sender->want_running = want_running;
    node_sender_update_now(sender);
}

/* ---- the stored row ---- */

static struct ppn_slice key_of(const struct node_sender *sender, uint8_t key[static KEY_SIZE])
{
    memcpy(key, NODE_SENDER_KEY, KEY_SIZE - PPN_REQUEST_ID_SIZE);
    memcpy(key + KEY_SIZE - PPN_REQUEST_ID_SIZE, sender->vm.bytes, PPN_REQUEST_ID_SIZE);
    return ppn_slice(key, KEY_SIZE);
}

static void stamp(struct node_sender *sender)
{
    if (sender->stamped_ms == sender->core.data_ms)
        return;
    sender->stamped_ms = sender->core.data_ms;
    sender->data_unix_ms = node_time_now(sender->flows->time).unix_ms -
                           replica_source_age_ms(&sender->core, node_replica_now_ms());
}

static void on_saved(void *context, enum ppn_error error)
{
    struct sender_write *write = context;
    struct node_sender *sender = write->sender;
    free(write);
    if (sender == NULL)
        return;
    sender->write = NULL;
    replica_source_saved(&sender->core, error == PPN_OK, node_replica_now_ms());
    node_sender_wake(sender);
}

static void save(struct node_sender *sender)
{
    const struct replica_source *core = &sender->core;
    uint8_t key[KEY_SIZE], bytes[WIRE_REPLICA_ROW_MAX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    struct store_batch batch;
    stamp(sender);
    struct wire_replica_row row = {.epoch = core->epoch,
                                   .target = core->target,
                                   .good = replica_source_updated(core),
                                   .data_unix_ms = sender->data_unix_ms,
                                   .removed = sender->removed};
    for (uint32_t i = 0; i < core->peer_count; i++)
        if (core->peers[i].used)
            row.peers[row.peer_count++] = core->peers[i].node;
    if (wire_replica_row_encode(&row, &writer) == PPN_OK)
        sender->write = malloc(sizeof(*sender->write));
    if (sender->write == NULL) {
        replica_source_saved(&sender->core, false, node_replica_now_ms());
        return;
    }
    sender->write->sender = sender;
    store_batch_init(&batch);
    store_batch_put(&batch, STORE_META, key_of(sender, key), ppn_written(&writer));
    store_commit(sender->flows->pool->store, &batch, on_saved, sender->write);
}

/* ---- increments ---- */

static void checksums_path(const struct node_sender *sender, char path[static VM_PATH_MAX + 1])
{
    char id[PPN_UUID_TEXT];
    ppn_request_id_text(&sender->vm, id);
    (void)!snprintf(path, VM_PATH_MAX + 1, "%s/vms/%s/" CHECKSUMS_FILE,
                    sender->flows->pool->options.state_dir, id);
}

static void remove_checksums(const struct node_sender *sender)
{
    char path[VM_PATH_MAX + 1];
    checksums_path(sender, path);
    (void)!os_file_remove(path, NULL);
}

static void withdraw(struct node_sender *sender)
{
    if (replica_point_is_zero(&sender->offered))
        return;
    struct ppn_hash key = node_replica_key(NODE_REPLICA_PACK, &sender->vm, &sender->offered);
    node_transfer_withdraw(sender->flows->transfers, &key);
    sender->offered = (struct replica_point){{0}};
    node_tunnel_close(sender->tunnel);
    node_tunnel_close(sender->expected);
    sender->tunnel = sender->expected = NULL;
    vm_increment_discard(sender->flows->host, &sender->vm, CONSUMER);
}

static void on_tunnel(void *context, int fd, const struct ppn_failure *failure);

static enum ppn_error expect_target(struct node_sender *sender, struct ppn_failure *failure)
{
    struct node_tunnel_config config = {
        .key = node_replica_key(NODE_REPLICA_INCREMENT, &sender->vm, &sender->offered),
        .peer = sender->core.target,
        .context = sender,
        .ready = on_tunnel};
    node_tunnel_close(sender->expected);
    return node_tunnel_expect(sender->flows->transfers, &config, &sender->expected, failure);
}

/* The target may reconnect at any time, because it notices a broken link within 30 s, while this
 * side retransmits for 15 minutes. If the stream no longer exists, as after a restart of the
 * target, a new round begins. */
static void on_tunnel(void *context, int fd, const struct ppn_failure *failure)
{
    struct node_sender *sender = context;
    struct ppn_failure cause;
    enum ppn_error error = PPN_OK;
    if (failure == NULL) {
        node_tunnel_close(sender->tunnel);
        sender->tunnel = sender->expected;
        sender->expected = NULL;
        error = vm_increment_send(sender->flows->host, &sender->vm, CONSUMER, fd, &cause);
    } else if (failure->code != PPN_ERROR_TIMEOUT) {
        error = ppn_fail_with(&cause, failure->code, failure->advice, "%s", failure->text);
    }
    if (error != PPN_OK || expect_target(sender, &cause) != PPN_OK)
        fail(sender, &cause);
}

static void note_delivery(struct node_sender *sender, const struct vm_stream_result *result)
{
    uint64_t left_bytes =
        result->filled_bytes > 0 ? ppn_minus(result->total_bytes, result->data_bytes) : 0;
    sender->offered_bytes = result->data_bytes;

    if (!sender->partial)
        sender->estimate = (struct task_estimate){};
    /* Only new data is progress, because each later slice carries the guest's changes too. */
    task_estimate_add_batch(
        &sender->estimate, (struct ppn_instant){ppn_ms(sender->core.taken_ms).ns},
        (struct ppn_instant){ppn_ms(node_replica_now_ms()).ns}, result->new_bytes, left_bytes);
}

static void on_stream(void *context, enum vm_stream_event event,
                      const struct vm_stream_result *result, const struct ppn_failure *failure)
{
    struct node_sender *sender = context;
    node_tunnel_close(sender->tunnel);
    sender->tunnel = NULL;
    if (event == VM_INCREMENT_DELIVERED)
        note_delivery(sender, result);
    if (event == VM_INCREMENT_LOST)
        fail(sender, failure);
}

static enum ppn_error offer(struct node_sender *sender, const struct vm_increment *increment,
                            struct ppn_failure *failure)
{
    sender->offered = node_replica_point(&increment->point);
    sender->offered_bytes = 0;
    sender->offered_ms = node_replica_now_ms();
    sender->has_pack = increment->pack_path[0] != '\0';

    struct ppn_hash key = node_replica_key(NODE_REPLICA_PACK, &sender->vm, &sender->offered);
    enum ppn_error error = expect_target(sender, failure);
    if (error == PPN_OK && sender->has_pack)
        error = node_transfer_offer(sender->flows->transfers, &key, &sender->core.target,
                                    increment->pack_path, failure);
    if (error != PPN_OK)
        withdraw(sender);
    return error;
}

static bool is_usual(const struct node_sender *sender)
{
    return !sender->resync && !sender->partial && !replica_point_is_zero(&sender->base);
}

static bool is_urgent(const struct node_sender *sender)
{
    return sender->awaited_unix_ms != 0 || sender->resync || sender->sync.state != PPN_SYNC_OFF;
}

static void advance_timeline(struct node_sender *sender, bool has_data)
{
    node_sender_timeline_taken(&sender->timeline,
                               &(struct replica_timeline_round){.has_data = has_data,
                                                                .urgent = is_urgent(sender),
                                                                .every_ms = sender->core.every_ms});
}

static void on_taken(void *context, const struct vm_increment *increment,
                     const struct ppn_failure *failure)
{
    struct node_sender *sender = context;
    struct ppn_failure cause;
    int64_t now_ms = node_replica_now_ms();
    sender->round = NULL;
    if (sender->resync)
        remove_checksums(sender);
    if (failure == NULL && increment->outcome != VM_INCREMENT_UNKNOWN_POINT &&
        sender->sync.core.round.begun) {
        struct replica_point point = node_replica_point(&increment->point);
        replica_sync_taken(&sender->sync.core, &point);
    }
    if (failure == NULL && increment->outcome != VM_INCREMENT_UNKNOWN_POINT)
        advance_timeline(sender, increment->outcome == VM_INCREMENT_TAKEN);
    if (failure != NULL) {
        fail(sender, failure);
    } else if (increment->outcome == VM_INCREMENT_UNKNOWN_POINT) {
        replica_source_needs_checksums(&sender->core, now_ms);
    } else if (increment->outcome == VM_INCREMENT_UNCHANGED) {
        replica_source_taken(&sender->core, &sender->base, &sender->base, now_ms);
    } else if (offer(sender, increment, &cause) != PPN_OK) {
        fail(sender, &cause);
    } else {
        node_replica_log_step(sender->name, "send", is_usual(sender));
        replica_source_taken(&sender->core, &sender->base, &sender->offered, now_ms);
    }
    node_sender_wake(sender);
}

/* Nobody can write to the guest during an app update. So a replica that caught up before the update
 * stays current, and the VM keeps its automatic failover. */
static bool stays_current(const struct node_sender *sender)
{
    return vm_host_increments_paused(sender->flows->host, &sender->vm) && is_usual(sender) &&
           !node_sender_sync_may_replay(&sender->sync) &&
           ppn_node_id_equal(&sender->core.good, &sender->core.target) &&
           replica_source_outdated(&sender->core, sender->changed_ms) == NULL;
}

static void take(struct node_sender *sender)
{
    static const struct ppn_failure unclear = {.code = PPN_ERROR_BUSY,
                                               .text = "its write log is starting or ending"};
    char checksums[VM_PATH_MAX + 1];
    struct ppn_failure failure;
    sender->base = sender->core.target_point;
    sender->resync = sender->core.has_checksums;
    sender->partial = sender->core.filled_bytes > 0;
    /* If a complete replica must be replaced, as after `ppn encrypt`, the first slice would destroy
     * it. So the disk is then sent in one piece, unless that has already failed. */
    bool slices = ppn_node_id_is_zero(&sender->core.good) ||
                  !ppn_node_id_equal(&sender->core.good, &sender->core.target) ||
                  sender->core.failures > 1;
    bool regular = is_usual(sender) && !has_task(sender);
    checksums_path(sender, checksums);
    struct vm_increment_request request = {.vm = sender->vm,
                                           .consumer = CONSUMER,
                                           .kind = sender->resync ? VM_INCREMENT_DIFFERENCES
                                                   : !replica_point_is_zero(&sender->base)
                                                       ? VM_INCREMENT_CHANGES
                                                       : VM_INCREMENT_OVERLAY,
                                           .point = node_replica_point_id(&sender->base),
                                           .checksums_path = sender->resync ? checksums : NULL,
                                           .routine = regular && !is_urgent(sender),
                                           .while_stopping = regular,
                                           .done = on_taken,
                                           .context = sender,
                                           .on_event = on_stream,
                                           .filled_bytes = sender->core.filled_bytes,
                                           .slice = ppn_seconds(slices ? SLICE_S : 0),
                                           .halves = slices};
    node_replica_log_step(sender->name, "take", is_usual(sender));
    replica_sync_cancel(&sender->sync.core);
    if (stays_current(sender)) {
        on_taken(sender, &(struct vm_increment){.outcome = VM_INCREMENT_UNCHANGED}, NULL);
        return;
    }

    node_sender_snapshots_taking(&sender->snapshots, &sender->core, &request);
    if (!node_sender_sync_taking(&sender->sync, &request.new_point))
        on_taken(sender, NULL, &unclear);
    else if (vm_increment_take(sender->flows->host, &request, &sender->round, &failure) != PPN_OK)
        on_taken(sender, NULL, &failure);
}

static void on_fetched(void *context, const struct ppn_failure *failure)
{
    struct node_sender *sender = context;
    sender->pull = NULL;
    if (failure != NULL) {
        remove_checksums(sender);
        fail(sender, failure);
        return;
    }
    replica_source_fetched(&sender->core);
    node_sender_wake(sender);
}

static void fetch(struct node_sender *sender, const struct ppn_vm_info *info)
{
    char path[VM_PATH_MAX + 1];
    struct ppn_failure failure;
    checksums_path(sender, path);
    struct node_pull_config config = {
        .key = node_replica_key(NODE_REPLICA_CHECKSUMS, &sender->vm, NULL),
        .from = sender->core.target,
        .path = path,
        .timeout = ppn_seconds(CHECKSUMS_TIMEOUT_S),
        .max_bytes = node_replica_table_max(ppn_disks_span_bytes(&info->config.demand)),
        .use.work = vm_increment_replica_work(sender->flows->host, &sender->vm, true),
        .context = sender,
        .done = on_fetched};
    node_replica_log_step(sender->name, "fetch", false);
    if (node_pull_start(sender->flows->transfers, &config, &sender->pull, &failure) != PPN_OK)
        on_fetched(sender, &failure);
}

static void cancel(struct node_sender *sender)
{
    static const struct ppn_failure cancelled = {.code = PPN_ERROR_CANCELLED,
                                                 .text = "the update was abandoned"};
    if (sender->pull != NULL) {
        node_pull_cancel(sender->pull);
    } else if (sender->round != NULL) {
        vm_increment_cancel(sender->round);
        on_taken(sender, NULL, &cancelled);
    }
}

static void confirm(struct node_sender *sender)
{
    char scratch[PPN_FINGERPRINT_TEXT];
    int64_t lasted_ms = node_replica_now_ms() - sender->offered_ms;
    if (sender->core.filled_bytes == 0)
        replica_sync_confirmed(&sender->sync.core);
    if (replica_point_is_zero(&sender->offered))
        return;
    /* A lease must end as soon as another member has the replica, or it promises a failover that
     * the new member cannot vote for. */
    const struct node_replicas_leases *leases = &sender->sync.shared->leases;
    if (leases->changed != NULL)
        leases->changed(leases->context);
    sender->failed_in_move = false;
    sender->slow = replica_link_is_slow(sender->slow, sender->offered_bytes, lasted_ms);
    ppn_log(is_usual(sender) ? PPN_LOG_DEBUG : PPN_LOG_INFO, "copy-updated",
            "vm=%s on=%s kind=%s bytes=%" PRIu64 " ms=%" PRId64, sender->name,
            node_member_name(sender->flows->pool, &sender->core.target, scratch),
            sender->core.filled_bytes > 0 ? "slice"
            : sender->resync              ? "differences"
            : is_usual(sender)            ? "changes"
                                          : "full",
            sender->offered_bytes, lasted_ms);
    withdraw(sender);
}

static void send_order(struct node_sender *sender, const struct replica_action *action,
                       const struct ppn_vm_info *info)
{
    static const struct ppn_publications none;
    uint8_t listed[WIRE_REPLICA_VM_MAX];
    struct ppn_writer writer = ppn_writer(listed, sizeof(listed));
    struct wire_replica message = {.vm = sender->vm,
                                   .is_order = true,
                                   .routine = action->order.round == sender->routine_round &&
                                              sender->sync.ask_ms == 0,
                                   .order = action->order,
                                   .timeline = sender->timeline.stored,
                                   .resync = sender->resync,
                                   .has_pack = sender->has_pack};
    if (!node_member_may_hear(sender->flows->pool, &action->to))
        return;
    if (action->order.kind == REPLICA_UPDATE && sender->timeline.write != NULL) {
        sender->core.heard_ms = node_replica_now_ms(); /* the delay is not the target's fault */
        return;
    }
    if (action->order.kind == REPLICA_UPDATE && sender->sync.core.round.waits)
        return;
    if (action->order.kind == REPLICA_ASK) {
        if (wire_vm_list_encode(0, info, 1, &none, &writer) != PPN_OK)
            return;
        image_shares_add_vm(node_images_shares(sender->flows->images), &action->to,
                            &info->config.demand, &sender->flows->pool->identity.id);
        message.listed = ppn_written(&writer);
        message.write_log = sender->sync.ask_ms != 0 ? sender->sync.log : 0;
        message.image_bytes = node_replica_image_bytes(sender->flows, &info->config.demand);
        node_routine_abbreviate(&sender->routine, &message, message.routine);
    }
    node_replica_send(sender->flows, &action->to, &message);
}

/* An ASK that repeats the current round changes nothing else at the target. */
static void ask_for_log(struct node_sender *sender, const struct ppn_vm_info *info, int64_t now_ms)
{
    const struct replica_source *core = &sender->core;
    struct replica_action ask = {
        .to = core->target,
        .order = {.kind = REPLICA_ASK, .epoch = core->epoch, .round = core->round}};
    if (sender->sync.ask_ms == 0 || now_ms < sender->sync.ask_ms)
        return;
    sender->sync.ask_ms = now_ms + REPLICA_REPEAT_MS;
    send_order(sender, &ask, info);
}

static void act(struct node_sender *sender, const struct replica_action *action,
                const struct ppn_vm_info *info)
{
    switch (action->work) {
    case REPLICA_SOURCE_NOTHING:
        break;
    case REPLICA_SOURCE_SEND:
        send_order(sender, action, info);
        break;
    case REPLICA_SOURCE_SAVE:
        save(sender);
        break;
    case REPLICA_SOURCE_TAKE:
        take(sender);
        break;
    case REPLICA_SOURCE_FETCH:
        fetch(sender, info);
        break;
    case REPLICA_SOURCE_CANCEL:
        cancel(sender);
        break;
    case REPLICA_SOURCE_CONFIRM:
        confirm(sender);
        break;
    case REPLICA_SOURCE_ABANDON:
        replica_sync_cancel(&sender->sync.core);
        withdraw(sender);
        break;
    }
}

/* ---- the target, and what users see ---- */

static void note_new_target(struct node_sender *sender, int64_t now_ms)
{
    const struct ppn_node_id *target = &sender->core.target;
    char scratch[PPN_FINGERPRINT_TEXT];
    sender->slow = false;
    sender->choose_ms = now_ms;
    ppn_log(PPN_LOG_INFO, "copy-holder", "vm=%s on=%s", sender->name,
            ppn_node_id_is_zero(target) ? "-"
                                        : node_member_name(sender->flows->pool, target, scratch));
}

bool node_sender_replace_unfit(struct node_sender *sender, const struct ppn_vm_info *info,
                               enum ppn_cause cause)
{
    struct node_replica_survey survey;
    int64_t now_ms = node_replica_now_ms();
    if (!replica_is_unfit(cause) ||
        !node_replica_survey(sender->flows, info, &sender->core.target, &survey))
        return false;
    bool replaced = replica_choose_for_sync(&sender->core, survey.candidates, survey.count, now_ms);
    free(survey.candidates);
    if (replaced)
        note_new_target(sender, now_ms);
    return replaced;
}

/* A stopped VM has no new changes, and a write log needs no space on this machine. */
static bool lacks_space(const struct node_sender *sender, const struct ppn_vm_info *info)
{
    return info->status.state != PPN_VM_STOPPED && sender->sync.state != PPN_SYNC_IN_STEP &&
           vm_increment_lacks_space(sender->flows->host);
}

/* If the machine that the user has named was renamed or replaced, the setting follows it. The new
 * name is stored, because another machine may get the old one. */
static void follow_named_machine(const struct node_flows *flows, struct ppn_vm_info *info)
{
    const char *successor = node_successor_of_name(flows->pool, info->config.protection.replica_on);
    struct ppn_vm_change change = {.fields = ppn_vm_field_bit("copy_on")};
    struct ppn_vm_config next = info->config;
    struct ppn_failure failure;
    if (successor == NULL || node_tasks_holder(flows->tasks, &info->id) != NULL)
        return;

    (void)ppn_text_copy(change.to.protection.replica_on, sizeof(next.protection.replica_on),
                        successor);
    if (ppn_vm_config_change(&next, &change, &failure) == PPN_OK &&
        next.revision != info->config.revision &&
        vm_host_change(flows->host, &info->id, &next, &info->ownership) == PPN_OK)
        info->config = next;
}

static void choose(struct node_sender *sender, const struct ppn_vm_info *info, int64_t now_ms)
{
    const struct node_pool *pool = sender->flows->pool;
    struct replica_source *core = &sender->core;
    struct ppn_node_id before = core->target;
    struct node_replica_survey survey;
    if (now_ms < sender->choose_ms || now_ms < sender->first_choice_ms ||
        !node_replica_survey(sender->flows, info, &before, &survey))
        return;
    core->grace_ms = (int64_t)pool->options.copy_grace_s * 1000;
    core->every_ms = replica_every_ms(info->config.protection.replica_every_s,
                                      survey.battery || pool->load.power == PPN_POWER_BATTERY,
                                      survey.degraded || sender->slow);
    bool unfit = replica_stays_unfit(core, sender->sync.state, sender->sync.cause, now_ms);
    replica_choose(core, survey.candidates, survey.count, now_ms);
    if (survey.runs_no_vms && info->config.protection.restart_elsewhere &&
        ppn_node_id_equal(&before, &core->target))
        replica_choose_for_failover(core, survey.candidates, survey.can_start_count, now_ms);
    free(survey.candidates);
    /* Only a round shows whether updates still work, and the next one may be hours away. */
    core->update_now |= survey.full && !sender->target_full;
    sender->target_full = survey.full;
    replica_source_space(core, lacks_space(sender, info), now_ms);
    sender->why_none = survey.why_none;
    memcpy(sender->surveyed_for, info->config.protection.replica_on, sizeof(sender->surveyed_for));
    memcpy(sender->alternative, survey.alternative, sizeof(sender->alternative));
    sender->cannot_run = survey.cannot_run;
    sender->unsuited = survey.unsuited;
    sender->choose_ms = now_ms + CHOOSE_MS;
    if (!ppn_node_id_equal(&before, &core->target))
        note_new_target(sender, now_ms);
    else if (unfit)
        (void)node_sender_replace_unfit(sender, info, sender->sync.cause);
}

/* The target answers BUSY until this machine is unlocked, so the cause is reported at once. */
static bool waits_for_unlock(const struct node_sender *sender)
{
    const struct node_flows *flows = sender->flows;
    struct ppn_vm_info info;
    return !sender->core.confirmed && sender->core.fault != REPLICA_SILENT &&
           node_keys_away(flows->keys, &flows->pool->identity.id) &&
           vm_host_find(flows->host, &sender->vm, &info) && info.config.demand.encrypted;
}

/* The target only knows that the image is too large. This machine may know the remedy. */
static bool has_oversized_image(const struct node_sender *sender, struct ppn_failure *why)
{
    struct ppn_vm_info info;
    return replica_source_stays_busy(&sender->core) &&
           vm_host_find(sender->flows->host, &sender->vm, &info) &&
           ppn_disks_check_image(&info, why) != PPN_OK;
}

/* The replica stays where it is until the machine that the user has named can accept it. */
static bool awaits_named_machine(const struct node_sender *sender,
                                 const struct replica_names *names)
{
    const struct vm_record *record = vm_host_record(sender->flows->host, &sender->vm);
    const char *named = record != NULL ? record->config.protection.replica_on : "";

    return named[0] != '\0' && strcmp(named, names->target) != 0 &&
           strcmp(named, names->source) != 0 && strcmp(named, sender->surveyed_for) == 0;
}

static struct ppn_failure diagnose(const struct node_sender *sender, int64_t now_ms)
{
    const struct replica_source *core = &sender->core;
    char scratch[PPN_FINGERPRINT_TEXT];
    const struct replica_names names = {
        .vm = sender->name,
        .source = sender->flows->pool->name,
        .target = node_member_name(sender->flows->pool, &core->target, scratch),
        .alternative = sender->alternative};
    struct ppn_failure why = {0};

    if (ppn_node_id_is_zero(&core->target)) {
        why = sender->why_none;
        if (why.advice.next.action != PPN_ACTION_PROTECT_ON)
            replica_advise_alternative(&names, &why.advice);
    } else if (waits_for_unlock(sender)) {
        (void)ppn_fail_with(&why, PPN_ERROR_BUSY, PPN_NEXT(UNLOCK, names.source),
                            "its machine is on another network; see {next}");
    } else if (node_check_release(sender->flows->pool, &core->target, &why) != PPN_OK ||
               has_oversized_image(sender, &why) || replica_report_failure(core, &names, &why)) {
        return why;
    } else if (awaits_named_machine(sender, &names)) {
        why = sender->why_none;
    } else if (sender->cannot_run.code != PPN_OK && core->confirmed) {
        why = sender->cannot_run;
        why.advice.cause = PPN_CAUSE_COPY_CANNOT_START;
    } else if (node_sender_snapshots_problem(&sender->snapshots)[0] != '\0') {
        bool lasts =
            ppn_streak_exceeds(&sender->snapshot_failures, ppn_seconds(SNAPSHOTS_REPORT_S));
        (void)ppn_fail_with(
            &why, PPN_ERROR_IO, lasts ? PPN_CAUSE(COPY_LACKS_SNAPSHOT) : PPN_CAUSE(NONE),
            "a snapshot is missing: %s", node_sender_snapshots_problem(&sender->snapshots));
    } else if (!replica_report_maintenance(core, &names, &why) &&
               !node_sender_timeline_report(&sender->timeline, sender->name, &why)) {
        if (sender->unsuited.code != PPN_OK && core->confirmed)
            why = sender->unsuited;
        else
            why.advice = replica_report_delay(core, &names, now_ms);
    }
    return why;
}

static void note(const struct node_sender *sender, struct ppn_protection_status *status,
                 int64_t now_ms)
{
    const struct vm_record *record = vm_host_record(sender->flows->host, &sender->vm);
    struct ppn_failure why = diagnose(sender, now_ms);

    if (record != NULL)
        ppn_move_adapt(&record->config, &why.advice);
    status->replica_advice = ppn_advice_pack(why.advice);
    ppn_note_copy(status->replica_note, sizeof(status->replica_note), why.text);
}

void node_sender_describe(const struct node_sender *sender, struct ppn_protection_status *status)
{
    status->replica_state = sender->shown.replica_state;
    status->replica_unix_ms = sender->shown.replica_unix_ms;
    status->replica_left_s = sender->shown.replica_left_s;
    memcpy(status->replica_node, sender->shown.replica_node, sizeof(status->replica_node));
    memcpy(status->replica_note, sender->shown.replica_note, sizeof(status->replica_note));
    status->replica_advice = sender->shown.replica_advice;
    if (sender->sync.state == PPN_SYNC_OFF)
        return;
    status->sync_state = sender->sync.state;
    status->sync_cause = sender->sync.cause;
    status->sync_overdue = sender->sync.overdue;
    status->sync_flush_us = sender->sync.cost.flush_us;
    status->sync_bytes_per_s = sender->sync.cost.bytes_per_s;
}

/* Corrects for a clock that was set back since stamp(). Whole seconds keep the result steady. */
static int64_t shown_unix_ms(const struct node_sender *sender)
{
    int64_t age_ms = node_replica_now_ms() - sender->core.data_ms;
    int64_t late_s =
        (sender->data_unix_ms + age_ms - node_time_now(sender->flows->time).unix_ms) / 1000;
    int64_t unix_ms = sender->data_unix_ms - (late_s > 0 ? late_s + 1 : 0) * 1000;
    return unix_ms > 0 ? unix_ms : 1;
}

static void show(struct node_sender *sender, bool wanted, int64_t now_ms)
{
    const struct replica_source *core = &sender->core;
    struct ppn_protection_status next = {.replica_state = replica_shown(core, now_ms)};
    bool complete = !ppn_node_id_is_zero(&core->good);
    struct node_member member;
    if (complete && node_member_is_too_old(sender->flows->pool, &core->good))
        next.replica_state = PPN_REPLICA_BEHIND;
    stamp(sender);
    next.replica_unix_ms = complete ? shown_unix_ms(sender) : 0;
    if (next.replica_state != PPN_REPLICA_NONE &&
        node_member_by_id(sender->flows->pool, complete ? &core->good : &core->target, &member))
        (void)ppn_text_copy(next.replica_node, sizeof(next.replica_node), member.name);
    if (next.replica_state == PPN_REPLICA_FIRST && core->filled_bytes > 0)
        next.replica_left_s = sender->estimate.remaining_s;
    if (wanted)
        note(sender, &next, now_ms);
    bool noted = strcmp(next.replica_note, sender->shown.replica_note) != 0;
    bool only_time = next.replica_state == sender->shown.replica_state && !noted &&
                     strcmp(next.replica_advice.text, sender->shown.replica_advice.text) == 0 &&
                     next.replica_left_s == sender->shown.replica_left_s &&
                     strcmp(next.replica_node, sender->shown.replica_node) == 0;
    if (only_time && next.replica_unix_ms == sender->shown.replica_unix_ms)
        return;
    if (noted && next.replica_note[0] != '\0')
        ppn_log(PPN_LOG_INFO, "copy-note", "vm=%s text=\"%s\"", sender->name, next.replica_note);
    sender->shown = next;
    node_own_vms_described(sender->flows->own_vms, only_time && sender->awaited_unix_ms == 0);
    if (next.replica_unix_ms >= sender->awaited_unix_ms)
        sender->awaited_unix_ms = 0;
    else if (core->phase == REPLICA_RESTING)
        sender->core.update_now = true;
}

static void pump(void *context)
{
    struct node_sender *sender = context;
    struct ppn_vm_info info = {.id = sender->vm};
    int64_t now_ms = node_replica_now_ms();
    bool sends = sender->active && !sender->removed &&
                 vm_check_mark(sender->flows->host, &sender->vm, NULL) == PPN_OK;
    node_sender_timeline_load(&sender->timeline);
    sender->sync.active = sends;
    sender->sync.choosing = now_ms < sender->first_choice_ms;
    if (sender->active &&
        (sender->removed || vm_host_find(sender->flows->host, &sender->vm, &info))) {
        if (!sender->removed)
            memcpy(sender->name, info.config.name, sizeof(sender->name));
        if (sends && now_ms >= sender->choose_ms)
            follow_named_machine(sender->flows, &info);
        choose(sender, &info, now_ms);
        if (replica_routine_is_due(&sender->core, now_ms)) {
            sender->routine_round = sender->core.round + 1;
            sender->core.update_now = true;
        }
        struct replica_action action;
        do {
            node_sender_sync_step(&sender->sync, now_ms);
            action = replica_source_next(&sender->core, now_ms);
            act(sender, &action, &info);
        } while (action.work != REPLICA_SOURCE_NOTHING);
        ask_for_log(sender, &info, now_ms);
    } else {
        node_sender_sync_step(&sender->sync, now_ms);
    }
    node_sender_snapshots_pump(&sender->snapshots, &sender->core, sends);
    if (node_sender_snapshots_problem(&sender->snapshots)[0] != '\0')
        ppn_streak_fail(&sender->snapshot_failures, now_ms);
    else
        sender->snapshot_failures = (struct ppn_streak){0};
    show(sender, info.config.protection.copy != PPN_REPLICA_OFF, now_ms);
}

struct node_sender *node_sender_new(const struct node_flows *flows, const struct ppn_request_id *vm,
                                    const struct wire_replica_row *row)
{
    struct node_sender *sender = calloc(1, sizeof(*sender));
    int64_t now_ms = node_replica_now_ms();
    int64_t age_ms = node_time_now(flows->time).unix_ms - row->data_unix_ms;
    if (sender == NULL)
        return NULL;
    struct replica_source *core = &sender->core;
    sender->flows = flows;
    sender->vm = *vm;
    sender->name[0] = '-';
    sender->timeline = (struct node_sender_timeline){
        .flows = flows, .vm = *vm, .rounds = core, .pump = &sender->pump};
    sender->snapshots = (struct node_sender_snapshots){
        .flows = flows, .vm = *vm, .name = sender->name, .timeline = &sender->timeline.stored};
    sender->removed = row->removed;
    sender->changed_ms = now_ms;
    sender->sync = (struct node_sender_sync){.flows = flows,
                                             .vm = *vm,
                                             .name = sender->name,
                                             .rounds = core,
                                             .pump = &sender->pump,
                                             .ended_ms = now_ms,
                                             .fine_ms = now_ms};
    replica_sync_init(&sender->sync.core, flows->pool->options.sync_timeout_ms, now_ms);
    if (row->epoch > 1 && ppn_node_id_is_zero(&row->target))
        sender->first_choice_ms = now_ms + REPORT_WAIT_MS;
    os_closure_init(&sender->pump, pump, sender);
    replica_source_init(core, row->epoch, node_replica_seed(), now_ms);
    core->every_ms = replica_every_ms(0, false, false);
    sender->earlier[0] = core->good = row->good;
    sender->earlier[1] = core->target = row->target;
    sender->stamped_ms = core->data_ms = now_ms - (age_ms > 0 ? age_ms : 0);
    sender->data_unix_ms = row->data_unix_ms;
    for (uint32_t i = 0; i < row->peer_count; i++) {
        struct replica_peer *peer = replica_source_peer(core, &row->peers[i], true);
        peer->used = true;
        peer->complete = ppn_node_id_equal(&peer->node, &row->good);
    }
    return sender;
}

void node_sender_free(struct node_sender *sender, bool forget)
{
    uint8_t key[KEY_SIZE];
    struct store_batch batch;
    node_sender_snapshots_stop(&sender->snapshots);
    node_sender_sync_close(&sender->sync);
    node_sender_timeline_close(&sender->timeline);
    vm_increment_cancel(sender->round);
    node_pull_forget(sender->pull);
    withdraw(sender);
    os_defer_cancel(sender->flows->pool->loop, &sender->pump);
    if (!forget && sender->write == NULL && !ppn_node_id_is_zero(&sender->core.good))
        save(sender); /* stores the replica's time for the next start */
    if (sender->write != NULL)
        sender->write->sender = NULL;
    if (forget) {
        remove_checksums(sender);
        vm_increment_forget(sender->flows->host, &sender->vm, CONSUMER);
        store_batch_init(&batch);
        store_batch_delete(&batch, STORE_META, key_of(sender, key));
        store_commit(sender->flows->pool->store, &batch, NULL, NULL);
    }
    free(sender);
}
