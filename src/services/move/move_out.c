// SPDX-License-Identifier: ISC
#include "services/move/move_out.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/step.h"
#include "lib/model/space.h"
#include "node/images/images.h"
#include "node/keys/keys.h"
#include "node/pool/owners.h"
#include "node/pool/untrusted_advice.h"
#include "node/transfer/tunnel.h"
#include "node/vms/directory.h"
#include "node/vms/ownership.h"
#include "services/move/move_fit.h"
#include "services/move/move_key.h"
#include "services/move/move_link.h"
#include "services/move/move_repair.h"
#include "services/move/move_replica.h"
#include "services/move/move_report.h"
#include "services/move/move_space.h"
#include "services/move/move_state.h"
#include "services/replica/replicas.h"
#include "vm/host/control/vm_fence.h"
#include "vm/host/damage/vm_read_errors.h"
#include "vm/replica/vm_replica_move.h"

enum {
    PROGRESS_MS = 100,
    SEND_BASE_S = 120, /* a live switch may take this long, plus its memory at SEND_BYTES_PER_S */
    LEASE_END_WAIT_MS = 20,
    LEASE_END_WAITS_MAX = 250,
    SEND_BYTES_PER_S = 1 << 20
};

_Static_assert(MOVE_OVERLAYS_MAX + 1 < VM_LAYER_CHANGES,
               "each round has its overlay, even above one more at the target");

_Static_assert(VM_OVERLAYS_KEPT_MAX + 0 <= MOVE_OVERLAYS_MAX, "every kept overlay can be sent");

/* The task's table of steps has the core's stored steps, followed by these. */
enum { LEFT = MOVE_STEP_UNDO + 1, LEFT_WHILE_CANCELLING, STEPS };

struct move {
    const struct node_flows *flows;
    struct node_task *task;
    struct node_move_state stored;
    struct move_source core;
    struct vm_departure *departure; /* NULL once the VM is no longer here */
    struct node_move_tunnels tunnels;
    struct node_move_catching_up catching_up; /* for the current step */
    struct node_move_repair repair;
    struct node_move_space space;
    struct node_move_stall stall;
    struct ppn_failure arrival_failure; /* why the target cannot finish, if it has said so */
    struct vm_adoption *adoption;
    struct vm_machine machine;
    struct os_timer timer, lease_timer;
    uint32_t lease_waits;
    char target[PPN_NAME_MAX + 1];
    uint32_t paused_ms;
    bool pumping, awaits_tunnels, sending;
};

static const struct ppn_ownership_record *granted(const struct move *move)
{
    return &move->stored.grant.record;
}

static struct ppn_instant now(const struct move *move)
{
    return os_now(move->flows->pool->loop);
}

static void pump(void *context);

static void done(void *context, const struct ppn_failure *failure)
{
    struct move *move = context;
    if (failure != NULL)
        node_move_stall_fail(&move->stall, &move->flows->pool->identity.id, failure, now(move));
    else
        move->stall = (struct node_move_stall){0};
    move_source_done(&move->core, failure, now(move));
    pump(move);
}

static void fail(struct move *move, enum ppn_error code, const char *text)
{
    struct ppn_failure failure;
    (void)ppn_fail(&failure, code, "%s", text);
    done(move, &failure);
}

static void on_space_freed(void *context, const struct ppn_failure *failure)
{
    struct move *move = context;

    /* After a restart of the daemon, the guest may be shutting down already. */
    if (failure != NULL && failure->code == PPN_ERROR_NO_SPACE && move->core.working)
        (void)move_source_cancel(&move->core, failure);

    if (move->core.working)
        done(move, NULL); /* ends the SAVE of this step */
    else
        pump(move);
}

static void begin_step(struct move *move)
{
    const struct move_source_record *record = &move->core.record;

    /* The guest gets more space only once its changes have been sent, because each byte that it
     * writes after the replica's update must also fit into the file of changes. */
    bool awaits_changes = move->stored.on_replica && record->layer == 0;
    if (move->departure != NULL)
        vm_departure_set_live(move->departure,
                              record->live && record->step != MOVE_STEP_UNDO && !awaits_changes);
    node_move_space_provide(&move->space, move->departure, record->step, on_space_freed, move);
}

static void on_saved(void *work)
{
    struct move *move = work;
    (void)node_move_state_read(node_task_state(move->task), &move->stored);
    begin_step(move);
}

static void save(struct move *move)
{
    const struct move_source_record *record = &move->core.record;
    struct node_move_state state = move->stored;
    char text[PPN_REASON_MAX + 1];
    node_move_step_text(record, move->target, text);
    if (state.record.live && !record->live)
        node_task_note(move->task, "The live move failed, so the VM is restarted.");
    node_move_tunnels_close(&move->tunnels);
    node_move_repair_cancel(&move->repair);
    move->catching_up = (struct node_move_catching_up){0};
    if (move->departure != NULL)
        vm_departure_forbid_rounds(move->departure);
    state.record = *record;
    if (move->departure != NULL) {
        struct vm_departure_status status = vm_departure_status(move->departure);
        state.wanted = status.wanted;
        state.revision = status.revision;
    }
    struct node_task_step step = {
        .row = record->step, .text = text, .state = node_move_state_json(&state)};
    if (step.state == NULL)
        fail(move, PPN_ERROR_NO_MEMORY, "out of memory");
    else
        node_task_step(move->task, &step);
}

/* ---- layers ---- */

static void on_unreadable(void *context, uint64_t offset);
static void offer_again(void *context, const struct ppn_failure *failure);

static enum ppn_error offer(struct move *move, enum node_move_key what, struct ppn_failure *failure)
{
    uint32_t layer = move->core.record.layer;
    struct ppn_hash key = node_move_key(what, &granted(move)->task, layer);
    char path[VM_PATH_MAX + 1];
    uint32_t file = layer == 0 && move->stored.on_replica ? VM_LAYER_CHANGES : layer;
    vm_departure_path(move->departure, what == NODE_MOVE_PACK ? VM_LAYER_PACK : file, path);
    enum ppn_error error =
        node_transfer_offer(move->flows->transfers, &key, &granted(move)->node, path, failure);
    if (error != PPN_OK || what != NODE_MOVE_LAYER || file == VM_LAYER_CHANGES)
        return error;

    node_transfer_on_unreadable(move->flows->transfers, &key, on_unreadable, move);
    if (file == 0)
        node_move_verify(&move->repair, &key, offer_again);
    return PPN_OK;
}

static void on_repaired(void *context, const struct ppn_failure *failure)
{
    struct move *move = context;

    if (failure != NULL)
        (void)move_source_cancel(&move->core, failure);
    os_timer_at(&move->timer, now(move));
}

static void offer_again(void *context, const struct ppn_failure *failure)
{
    struct ppn_failure own;

    if (failure == NULL && offer(context, NODE_MOVE_LAYER, &own) != PPN_OK)
        failure = &own;
    on_repaired(context, failure);
}

static void on_unreadable(void *context, uint64_t offset)
{
    struct move *move = context;
    const struct move_source *core = &move->core;

    if (core->working ||
        (core->record.step != MOVE_STEP_COPY && core->record.step != MOVE_STEP_LAST))
        return;
    node_task_log_step(NODE_MOVE_KIND, "repair", &granted(move)->task);
    node_move_repair_layer(&move->repair, core->record.layer, offset, offer_again);
}

/* Known damage is repaired or accepted before anything is sent, because the damage record stays on
 * this machine. Returns whether a repair or a verification is making progress. */
static bool repairs(struct move *move)
{
    const struct move_source *core = &move->core;

    if (move->repair.done == NULL && core->record.step == MOVE_STEP_OFFER && core->saved &&
        core->ending.code == PPN_OK && vm_awaits_repair(move->flows->host, &granted(move)->vm)) {
        move->catching_up = (struct node_move_catching_up){0};
        node_move_repair_known(&move->repair, on_repaired);
    }
    return node_move_repair_poll(&move->repair);
}

static void withdraw(struct move *move)
{
    for (uint32_t layer = 0; layer <= MOVE_OVERLAYS_MAX; layer++) {
        for (enum node_move_key what = NODE_MOVE_LAYER; what <= NODE_MOVE_PACK; what++) {
            struct ppn_hash key = node_move_key(what, &granted(move)->task, layer);
            node_transfer_withdraw(move->flows->transfers, &key);
        }
    }
}

static void offer_layer(void *context, const struct ppn_failure *failure)
{
    struct ppn_failure own;
    done(context,
         failure == NULL && offer(context, NODE_MOVE_LAYER, &own) != PPN_OK ? &own : failure);
}

static void on_frozen(void *context, const struct ppn_failure *failure)
{
    struct move *move = context;
    if (failure == NULL && move->stored.on_replica && move->core.record.layer == 0)
        vm_departure_write_changes(move->departure, &move->stored.point, offer_layer, move);
    else
        offer_layer(move, failure);
}

/* Updates the replica before layer 0 is frozen, and again once a VM without overlays is locked. The
 * point is stored with the next step. Returns whether that is still under way. */
static bool catch_up(struct move *move)
{
    const struct move_source *core = &move->core;
    struct ppn_failure failure;
    if (!move->stored.on_replica || !core->saved || core->record.layer > 0 ||
        (core->record.step != MOVE_STEP_OFFER &&
         (core->record.step != MOVE_STEP_HALT || !core->prepared)))
        return false;
    enum ppn_error error = node_move_catch_up(move->flows, move->departure, granted(move),
                                              &move->catching_up, &move->stored.point, &failure);
    if (error != PPN_OK && error != PPN_ERROR_BUSY)
        (void)move_source_cancel(&move->core, &failure);
    return error == PPN_ERROR_BUSY;
}

static void freeze(void *context, const struct ppn_failure *failure)
{
    struct move *move = context;
    if (failure != NULL)
        done(move, failure);
    else
        vm_departure_freeze(move->departure, move->core.record.layer, on_frozen, move);
}

static void on_packed(void *context, const struct ppn_failure *failure)
{
    struct move *move = context;
    struct ppn_failure own;
    if (failure == NULL && offer(move, NODE_MOVE_PACK, &own) != PPN_OK)
        failure = &own;
    if (move->core.record.step == MOVE_STEP_LAST) {
        on_frozen(move, failure);
        return;
    }
    if (failure == NULL && node_move_tunnels_open(move->flows, &move->tunnels, granted(move),
                                                  move->core.record.layer, &own) != PPN_OK)
        failure = &own;
    done(move, failure);
}

static void pack(void *context, const struct ppn_failure *failure)
{
    struct move *move = context;
    if (failure != NULL)
        done(move, failure);
    else
        vm_departure_pack(move->departure, on_packed, move);
}

static void lock_vm(void *context, const struct ppn_failure *failure)
{
    struct move *move = context;
    if (failure != NULL)
        done(move, failure);
    else
        vm_departure_lock(move->departure, done, move);
}

static void halt(struct move *move, bool may_stop)
{
    struct vm_departure_status status = vm_departure_status(move->departure);
    if (move->core.record.step == MOVE_STEP_LAST && status.sealed)
        vm_departure_pack(move->departure, on_packed, move);
    else if (move->core.record.step == MOVE_STEP_LAST || (status.running && !may_stop))
        fail(move, PPN_ERROR_CONFLICT, "the VM was started in the meantime; try the move again");
    else if (status.running && status.sealed) /* a paused guest cannot shut down */
        vm_departure_resume(move->departure, lock_vm, move);
    else
        lock_vm(move, NULL);
}

/* ---- the live switch ---- */

static void on_sent(void *context, const struct ppn_failure *failure)
{
    struct move *move = context;
    move->sending = false;
    move->paused_ms = vm_departure_status(move->departure).paused_ms;
    if (failure != NULL && move->core.ending.code == PPN_OK)
        node_task_advise(move->task, failure->advice, "A live switch failed: %s", failure->text);
    done(move, failure);
}

/* The target has proved that it has the VM's key, but it may have kept the key from a time when it
 * was still sealed. */
static enum ppn_error check_target(const struct move *move, const struct ppn_vm_config *config,
                                   struct ppn_failure *failure)
{
    if (!ppn_config_sealed(config) || node_keys_sealed(move->flows->keys, &granted(move)->node))
        return PPN_OK;
    return ppn_fail_with(failure, PPN_ERROR_UNAUTHORIZED, PPN_NEXT(LIST_NODES),
                         "%s is no longer sealed; see {next}", move->target);
}

static void send_guest(void *context)
{
    struct move *move = context;
    struct ppn_failure failure;
    struct ppn_vm_info info = {0};
    int mirror_fd = -1, memory_fd = -1;
    if (!move->awaits_tunnels || !move->tunnels.settled)
        return;
    move->awaits_tunnels = false;
    (void)vm_host_find(move->flows->host, &granted(move)->vm, &info);
    if (check_target(move, &info.config, &failure) != PPN_OK ||
        node_move_tunnels_take(&move->tunnels, &mirror_fd, &memory_fd, &failure) != PPN_OK) {
        on_sent(move, &failure);
        return;
    }
    int64_t limit_s = SEND_BASE_S + (int64_t)(info.config.demand.memory_bytes / SEND_BYTES_PER_S);
    move->sending = true;
    node_task_log_step(NODE_MOVE_KIND, "send", &granted(move)->task);
    vm_departure_send(move->departure, mirror_fd, memory_fd, ppn_seconds(limit_s), on_sent, move);
    os_timer_after(&move->timer, ppn_ms(PROGRESS_MS));
}

static void interrupt(struct move *move)
{
    node_move_tunnels_close(&move->tunnels);
    if (move->awaits_tunnels) {
        move->awaits_tunnels = false;
        fail(move, PPN_ERROR_CANCELLED, "cancelled");
    }
}

static void watch_sending(struct move *move)
{
    struct vm_departure_status status = vm_departure_status(move->departure);
    node_task_progress(move->task, status.sent_bytes, status.total_bytes);
    if (move->tunnels.settled && status.total_bytes > 0 &&
        status.sent_bytes + MOVE_SMALL_BYTES >= status.total_bytes) {
        node_tunnel_unthrottle(move->tunnels.mirror.tunnel);
        node_tunnel_unthrottle(move->tunnels.memory.tunnel);
    }
}

/* ---- the release, and the two ends ---- */

static void on_released(void *context, const struct ppn_ownership_record *,
                        const struct ppn_failure *failure)
{
    struct move *move = context;
    if (failure == NULL)
        node_task_log_step(NODE_MOVE_KIND, "released", &granted(move)->task);
    done(move, failure);
}

/* The VM's lease must end first, or its voters could start a VM that has been given away. */
static void release(void *context)
{
    struct move *move = context;
    bool kept = vm_host_fenced(move->flows->host, &granted(move)->vm);
    struct ppn_vm_info info;
    struct ppn_failure failure;
    if (kept && move->lease_waits++ < LEASE_END_WAITS_MAX) {
        os_timer_after(&move->lease_timer, ppn_ms(LEASE_END_WAIT_MS));
        return;
    }
    node_task_log_step(NODE_MOVE_KIND, "release", &granted(move)->task);
    if (!vm_host_find(move->flows->host, &granted(move)->vm, &info) || move->departure == NULL)
        fail(move, PPN_ERROR_NOT_FOUND, "the VM is no longer on this machine");
    else if (kept)
        done(move, PPN_ADVISED(PPN_ERROR_CONFLICT, PPN_NEXT(LIST_VMS),
                               "none of its other voters answers; see {next}"));
    else if (vm_departure_status(move->departure).wanted != move->stored.wanted ||
             info.config.revision != move->stored.revision)
        fail(move, PPN_ERROR_CONFLICT,
             "it was killed, or its ports changed, in the last step; try the move again");
    else if (node_ownership_release(move->flows->ownership, &move->stored.grant, &info, on_released,
                                    move, &failure) != PPN_OK)
        done(move, &failure);
}

/* This step only informs the user. After a restart, the ownership record decides. */
static void on_handed_over(void *work)
{
    done(work, NULL);
}

static void on_left(void *context, const struct ppn_failure *failure)
{
    struct move *move = context;
    char text[PPN_REASON_MAX + 1];
    if (failure != NULL) {
        node_task_advise(move->task, failure->advice, "The old disk cannot be set aside yet: %s",
                         failure->text);
        done(move, failure);
        return;
    }
    vm_departure_close(move->departure);
    move->departure = NULL;
    node_move_tunnels_close(&move->tunnels);
    struct node_vm vm = {.node = move->flows->pool->identity.id};
    if (vm_host_left(move->flows->host, &granted(move)->vm, &vm.info))
        node_directory_left(move->flows->directory, &vm);
    (void)snprintf(text, sizeof(text), "Waiting for %s, which has the VM now", move->target);
    unsigned row = node_task_cancelling(move->task) ? LEFT_WHILE_CANCELLING : LEFT;
    node_task_step(move->task, &(struct node_task_step){.row = row, .text = text});
}

static void on_merged(void *context, const struct ppn_failure *failure)
{
    struct move *move = context;
    if (failure != NULL && !vm_departure_status(move->departure).sealed) {
        node_task_advise(move->task, node_move_advice(failure->advice, move->flows->pool->name),
                         "The VM's disk will be merged into one file later: %s", failure->text);
        failure = NULL;
    }
    done(move, failure);
}

static void stay(struct move *move)
{
    withdraw(move);
    /* If another node has taken the VM over, the guest must not resume; its disk goes to the
     * trash. */
    if (move->departure == NULL ||
        node_ownership_grant_state(move->flows->pool, &move->stored.grant) != NODE_GRANT_OPEN)
        done(move, NULL);
    else
        vm_departure_merge(move->departure, on_merged, move);
}

static void close_move(void *work)
{
    struct move *move = work;
    if (move->task == NULL) /* the task's state was damaged */
        return;
    node_ownership_forget(move->flows->ownership, move);
    os_timer_stop(&move->lease_timer);
    os_timer_stop(&move->timer);
    withdraw(move);
    node_move_repair_cancel(&move->repair);
    vm_script_close(&move->space.script);
    vm_adoption_close(move->adoption);
    vm_departure_close(move->departure);
    node_move_tunnels_close(&move->tunnels);
}

/* Returns NULL if no node has the VM, or if this node may have missed a takeover while away. */
static const char *owner_name(const struct move *move, char scratch[static PPN_FINGERPRINT_TEXT])
{
    const struct node_pool *pool = move->flows->pool;
    const struct ppn_ownership_record *record = node_owner_of(pool, &granted(move)->vm);
    if (record != NULL && record->ended_unix_ms != 0)
        return NULL;
    if (record != NULL && !node_member_was(pool, &pool->identity.id, &record->node))
        return node_member_name(pool, &record->node, scratch);
    return node_ownership_synced(move->flows->ownership) ? pool->name : NULL;
}

static void finish(struct move *move)
{
    char scratch[PPN_FINGERPRINT_TEXT];
    struct node_task *task = move->task;
    struct ppn_failure failure = move->core.record.failure, kept;
    json_t *result = failure.code == PPN_OK
                         ? node_move_result(&move->stored, move->core.status.arrival,
                                            node_task_subject(task), move->target, move->paused_ms)
                         : NULL;
    if (failure.code == PPN_OK &&
        vm_host_forget(move->flows->host, &granted(move)->vm, &kept) != PPN_OK)
        node_task_note(task, "The old disk was not deleted: %s", kept.text);
    if (failure.code != PPN_OK)
        failure = node_move_failure(&move->core.record, node_task_subject(task),
                                    move->flows->pool->name, owner_name(move, scratch));
    node_task_end(task, failure.code != PPN_OK ? &failure : NULL, result);
}

static void on_adopted(void *context, const struct ppn_failure *failure)
{
    struct move *move = context;
    if (failure != NULL)
        node_task_advise(move->task, failure->advice,
                         "The old disk cannot become the replica, so a new replica is sent: %s",
                         failure->text);
    node_replicas_adopted(move->flows->replicas, &granted(move)->vm);
    finish(move);
}

/* The result may differ from the plan, because free space can change during the move. */
static bool keeps_old_disk(const struct move *move, const struct ppn_vm_info *info)
{
    const char *here = move->flows->pool->name;
    enum node_old_disk fate = node_move_old_disk(move->flows, info, &granted(move)->node);

    if (fate == NODE_OLD_DISK_REPLACED)
        node_task_note(move->task,
                       "%s is too full for the replica, so the old disk is deleted. The VM is not "
                       "protected until its new replica on another machine is complete.",
                       here);
    if (fate == NODE_OLD_DISK_UNREPLACED)
        node_task_advise(move->task, ppn_space_advice(here),
                         "%s is too full for the replica, so the old disk is deleted. The VM is "
                         "not protected until you free up space: {next}",
                         here);
    return fate == NODE_OLD_DISK_REPLICA;
}

/* The replica has become the VM, so the old disk becomes the replica before the task ends. */
static void adopt_and_finish(struct move *move)
{
    const struct node_flows *flows = move->flows;
    struct ppn_vm_info info;
    if (move->stored.on_replica && move->core.record.failure.code == PPN_OK &&
        vm_host_left(flows->host, &granted(move)->vm, &info) && keeps_old_disk(move, &info))
        move->adoption =
            vm_replica_adopt(node_replicas_store(flows->replicas), &granted(move)->vm,
                             &flows->pool->identity.id, &granted(move)->task, on_adopted, move);
    if (move->adoption == NULL) {
        finish(move);
        return;
    }
    node_task_log_step(NODE_MOVE_KIND, "adopt", &granted(move)->task);
    node_task_note(move->task, "%s has the VM. Its old disk becomes its replica.", move->target);
}

/* ---- driving the core ---- */

static void send_order(struct move *move, const struct move_order *order)
{
    const struct ppn_ownership_record *record =
        node_owner_of(move->flows->pool, &granted(move)->vm);
    struct wire_move message = {.kind = WIRE_MOVE_ORDER,
                                .id = granted(move)->task,
                                .order = *order,
                                .point = move->stored.point,
                                .grant = node_ownership_offer(&move->stored.grant)};
    uint8_t machine[VM_MACHINE_BYTES_MAX], proof[NODE_MOVE_PROOF_SIZE];
    struct ppn_vm_info info;
    char *text = NULL;
    if (order->kind == MOVE_ORDER_RELEASE && record != NULL)
        message.grant.record = *record;
    if (order->kind == MOVE_ORDER_LISTEN) {
        message.machine = ppn_slice(machine, vm_machine_encode(&move->machine, machine));
        message.proof = node_move_prove(move->flows->host, granted(move), NODE_MOVE_SOURCE, proof);
    }
    if (order->kind == MOVE_ORDER_OFFER) {
        text = vm_departure_record(move->departure);
        if (text == NULL || !vm_host_find(move->flows->host, &granted(move)->vm, &info)) {
            free(text);
            return;
        }
        image_shares_add_vm(node_images_shares(move->flows->images), &granted(move)->node,
                            &info.config.demand, &move->flows->pool->identity.id);
        message.vm.record = ppn_slice(text, strlen(text));
        message.vm.named = move->stored.named;
        node_move_measure(move->flows, move->departure, &info.config.demand, &message.vm);
        if (move->stored.on_replica)
            message.vm = node_move_on_replica(&message.vm);
    }
    node_move_send(move->flows, &granted(move)->node, &message);
    free(text);
}

static void act(struct move *move, const struct move_source_action *action)
{
    switch (action->kind) {
    case MOVE_SOURCE_SAVE:
        save(move);
        break;
    case MOVE_SOURCE_FREEZE:
        if (vm_departure_status(move->departure).sealed)
            vm_departure_resume(move->departure, freeze, move);
        else
            freeze(move, NULL);
        break;
    case MOVE_SOURCE_HALT:
        halt(move, action->may_stop);
        break;
    case MOVE_SOURCE_PACK:
        vm_departure_describe(move->departure, &move->machine, pack, move);
        break;
    case MOVE_SOURCE_MIGRATE:
        move->awaits_tunnels = true;
        send_guest(move);
        break;
    case MOVE_SOURCE_RELEASE:
        release(move);
        break;
    case MOVE_SOURCE_RETIRE:
        if (move->departure != NULL)
            vm_departure_leave(move->departure, on_left, move);
        else
            on_left(move, NULL);
        break;
    case MOVE_SOURCE_STAY:
        stay(move);
        break;
    case MOVE_SOURCE_INTERRUPT:
        interrupt(move);
        break;
    case MOVE_SOURCE_SEND:
        send_order(move, &action->order);
        break;
    case MOVE_SOURCE_FINISH:
        break;
    }
}

static void check_pool(struct move *move)
{
    static const struct ppn_failure taken = {
        .code = PPN_ERROR_CONFLICT,
        .text = "the VM was declared lost, or taken over by another machine"};
    static const struct move_status arrived = {.state = MOVE_STATE_ARRIVED};
    const struct node_pool *pool = move->flows->pool;
    struct node_member member;
    if (node_move_was_moved_on(pool, granted(move)))
        move_source_status(&move->core, &arrived, now(move));
    if (node_ownership_grant_state(pool, &move->stored.grant) == NODE_GRANT_OVERTAKEN) {
        if (!move_source_cancel(&move->core, &taken) && !move->core.heard)
            move_source_target_gone(&move->core);
    } else if (pool->phase == NODE_MEMBER &&
               !node_member_now(pool, &granted(move)->node, &member)) {
        move_source_target_gone(&move->core);
    }
}

static void watch_arrival(struct move *move)
{
    const struct move_source *core = &move->core;
    const struct ppn_node_id *target = &granted(move)->node;
    struct ppn_failure failure = move->arrival_failure;
    if (core->record.step != MOVE_STEP_RELEASED || !core->prepared || core->heard)
        return;

    if (!node_member_alive(move->flows->pool, target))
        (void)ppn_fail_with(&failure, PPN_ERROR_UNREACHABLE, PPN_NEXT(SWITCH_ON, move->target),
                            "it has received the VM, but does not answer");
    else if (failure.code == PPN_OK)
        (void)ppn_fail(&failure, PPN_ERROR_TIMEOUT, "it has not confirmed that the VM has arrived");
    node_move_stall_fail(&move->stall, target, &failure, now(move));
}

static struct move_guest guest_of(struct move *move)
{
    if (move->departure == NULL)
        return (struct move_guest){0};
    struct vm_departure_status status = vm_departure_status(move->departure);
    return (struct move_guest){.runs = status.running,
                               .wanted = move->stored.wanted,
                               .diverged = status.mirror_lost ||
                                           (status.merging && move->core.record.layer > 0),
                               .catching_up = repairs(move) || catch_up(move),
                               .overlays = status.overlays,
                               .overlay_bytes = status.top_bytes};
}

static void pump(void *context)
{
    struct move *move = context;
    const struct node_pool *pool = move->flows->pool;
    struct move_source_action action;
    if (move->pumping || move->adoption != NULL || move->space.script.active)
        return;
    move->pumping = true;
    check_pool(move);
    watch_arrival(move);
    if (node_settled(pool) && !node_member_alive(pool, &granted(move)->node))
        node_move_note_silence(move->task, move->core.record.step, pool->name, move->target);
    for (struct move_guest guest = guest_of(move);
         move_source_next(&move->core, &guest, now(move), &action); guest = guest_of(move))
        act(move, &action);
    move->pumping = false;
    if (move->core.finished) {
        adopt_and_finish(move);
    } else if (move->catching_up.begun && !move->catching_up.ended) {
        os_timer_after(&move->timer, ppn_ms(NODE_REPLICAS_POLL_MS));
    } else if (move->sending) {
        watch_sending(move);
        os_timer_after(&move->timer, ppn_ms(PROGRESS_MS));
    } else {
        os_timer_at(&move->timer, move_source_deadline(&move->core));
    }
}

/* ---- the task ---- */

/* The core chooses each step and its work, so a row's only job is to tell the core that the step is
 * stored. */
static const struct node_step_row steps[STEPS] = {
    [MOVE_STEP_OFFER] = {"offer", .run = on_saved},
    [MOVE_STEP_COPY] = {"copy", .run = on_saved},
    [MOVE_STEP_SWITCH] = {"switch", .run = on_saved},
    [MOVE_STEP_HALT] = {"halt", .run = on_saved},
    [MOVE_STEP_LAST] = {"last", .run = on_saved},
    [MOVE_STEP_UNDO] = {"undo", .run = on_saved},
    [LEFT] = {"left", .run = on_handed_over, .no_return = true},
    [LEFT_WHILE_CANCELLING] = {"left", .run = on_handed_over},
};

static void on_unsaved(void *work, const struct ppn_failure *failure)
{
    struct move *move = work;
    done(move, node_task_row(move->task) >= LEFT ? NULL : failure);
}

static bool open_move(void *work, struct node_task *task, void *context)
{
    const struct node_flows *flows = context;
    struct ppn_failure failure = {.code = PPN_ERROR_CORRUPT,
                                  .text = "the state of the move is damaged"};
    char scratch[PPN_FINGERPRINT_TEXT];
    struct move *move = work;
    if (!node_move_state_read(node_task_state(task), &move->stored)) {
        node_task_end(task, &failure, NULL);
        return false;
    }
    move->flows = flows;
    move->task = task;
    move->tunnels = (struct node_move_tunnels){.ready = send_guest, .context = move};
    os_timer_init(&move->timer, flows->pool->loop, pump, move);
    os_timer_init(&move->lease_timer, flows->pool->loop, release, move);
    (void)ppn_text_copy(move->target, sizeof(move->target),
                        node_member_name(flows->pool, &granted(move)->node, scratch));
    bool released =
        node_ownership_grant_state(flows->pool, &move->stored.grant) == NODE_GRANT_RELEASED ||
        node_task_row(task) == LEFT;
    enum ppn_error error =
        vm_departure_open(flows->host, &granted(move)->vm, &move->departure, &failure);
    move->repair = (struct node_move_repair){.work = {.host = flows->host,
                                                      .task = task,
                                                      .accept_damage = move->stored.accept_damage,
                                                      .context = &move->repair},
                                             .departure = move->departure,
                                             .transfers = flows->transfers,
                                             .context = move};
    released |= error == PPN_ERROR_NOT_FOUND && node_move_was_moved_on(flows->pool, granted(move));
    move_source_init(&move->core, &move->stored.record, released, now(move));
    if (error != PPN_OK)
        (void)move_source_cancel(&move->core, &failure);
    node_move_space_init(&move->space, flows->pool);
    begin_step(move);
    return false;
}

static void cancel(void *work)
{
    static const struct ppn_failure cancelled = {.code = PPN_ERROR_CANCELLED,
                                                 .text = "the move was cancelled"};
    struct move *move = work;
    if (!move_source_cancel(&move->core, &cancelled))
        node_task_note(move->task, "It is too late to cancel: the VM is being handed over.");
    os_timer_at(&move->timer, now(move));
}

const struct node_task_kind node_move_kind = {.name = NODE_MOVE_KIND,
                                              .version = 1,
                                              .steps = steps,
                                              .step_count = STEPS,
                                              .work_size = sizeof(struct move),
                                              .open_work = open_move,
                                              .on_failure = on_unsaved,
                                              .on_cancel = cancel,
                                              .close_work = close_move};

void node_move_outs_report(const struct node_flows *flows, node_move_stall_fn *report,
                           void *context)
{
    for (struct node_task *task = NULL; (task = node_tasks_next(flows->tasks, task)) != NULL;) {
        if (node_task_finished(task) || strcmp(node_task_kind_name(task), NODE_MOVE_KIND) != 0)
            continue;
        const struct move *move = node_task_work(task);
        if (move != NULL)
            node_move_stall_report(&move->stall, node_task_subject(task), report, context);
    }
}

void node_move_out_status(const struct node_flows *flows, const struct ppn_node_id *from,
                          const struct wire_move *message)
{
    const struct move_status *status = &message->status;
    struct node_task *task = node_tasks_find(flows->tasks, &message->id);
    bool open = task != NULL && !node_task_finished(task) &&
                strcmp(node_task_kind_name(task), NODE_MOVE_KIND) == 0;
    struct move *move = open ? node_task_work(task) : NULL;
    if (move != NULL && ppn_node_id_equal(from, &granted(move)->node)) {
        struct move_status verified = node_move_verify_status(flows->host, granted(move), message);
        verified.failure.advice =
            node_advice_from(flows->pool, from, verified.failure.advice, node_task_subject(task));
        if (verified.state == MOVE_STATE_ACCEPTED)
            move->arrival_failure = verified.failure;
        move_source_status(&move->core, &verified, now(move));
        if (!move->sending && status->layers == move->core.record.layer && status->total_bytes > 0)
            node_task_progress(task, status->done_bytes, status->total_bytes);
        pump(move);
        return;
    }
    if (open || status->state == MOVE_STATE_ARRIVED || status->state == MOVE_STATE_LOST)
        return;
    /* The task has ended or was deleted. The ownership record shows how the move ended. */
    struct wire_move verdict = {
        .kind = WIRE_MOVE_ORDER, .id = message->id, .order.kind = MOVE_ORDER_ABORT};
    const struct ppn_ownership_record *record = NULL;
    for (uint32_t cursor = 0; (record = node_owner_next(flows->pool, &cursor)) != NULL;)
        if (ppn_request_id_equal(&record->task, &message->id))
            return;
    if (status->state != MOVE_STATE_FAILED || status->promised)
        node_move_send(flows, from, &verdict);
}
