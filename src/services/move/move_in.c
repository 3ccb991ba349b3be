// SPDX-License-Identifier: ISC
#include "services/move/move_in.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/log.h"
#include "node/membership/time.h"
#include "node/pool/owners.h"
#include "node/pool/too_old.h"
#include "node/tasks/tasks.h"
#include "node/vms/own_vms.h"
#include "node/vms/ownership.h"
#include "placement/placement.h"
#include "pool/admission/admission.h"
#include "services/move/move_fit.h"
#include "services/move/move_pull.h"
#include "services/replica/replicas.h"
#include "vm/host/space/vm_thin.h"
#include "vm/host/state/vm_file.h"

/* The limit for a member without `operate`. Its quota on this node counts only VMs that have
 * already arrived. */
enum { ARRIVALS_OF_MEMBER_MAX = 1 };

/* A node that has just started reports no free capacity until it has measured its resources. */
enum { REOPEN_FOR_S = 30, REOPEN_EVERY_MS = 250 };

/* After this time the arrival is reported to the source, even if the overlay is not merged yet. */
enum { MERGE_TIMEOUT_S = 20 };

/* The key of a stored row is this prefix and the VM's id. */
static const char prefix[] = "move/";
enum { PREFIX_SIZE = sizeof(prefix) - 1 };

struct move {
    struct node_move_ins *ins; /* NULL if the move is closed while a write is pending */
    struct move *next;
    struct wire_move_row row; /* vm.record points to `text` */
    struct move_target core;
    struct node_move_pull pull;
    struct vm_departure *merging; /* set while the arrived VM's overlay is being merged */
    struct node_move_stall stall;
    struct os_timer timer, merge_timer;
    struct ppn_instant owned_at; /* zero if that was before this daemon started */
    struct ppn_instant reopen_until;
    bool reopening; /* the daemon restarted after storing the row, before making the folder */
    bool pumping, writing, accepting, lost;
    uint8_t text[];
};

struct node_move_ins {
    const struct node_flows *flows;
    struct move *moves;
    bool skipped; /* a stored move could not be read */
};

static const struct ppn_ownership_record *granted(const struct move *move)
{
    return &move->row.grant.record;
}

static struct ppn_instant now(const struct move *move)
{
    return os_now(move->ins->flows->pool->loop);
}

static void log_step(const struct move *move, const char *step)
{
    node_task_log_step(NODE_MOVE_KIND, step, &granted(move)->task);
}

static void pump(void *context);

static void note_failure(struct move *move, const struct ppn_failure *failure)
{
    node_move_stall_fail(&move->stall, &move->ins->flows->pool->identity.id, failure, now(move));
}

static void done(void *context, const struct ppn_failure *failure)
{
    struct move *move = context;
    if (failure == NULL && move->core.work == MOVE_TARGET_LISTEN)
        log_step(move, "listening");
    if (failure != NULL)
        note_failure(move, failure);
    else
        move->stall = (struct node_move_stall){0};
    move_target_done(&move->core, failure, now(move));
    pump(move);
}

static void free_move(struct move *move)
{
    struct move **at = &move->ins->moves;
    while (*at != move) {
        PPN_ASSERT(*at != NULL);
        at = &(*at)->next;
    }
    *at = move->next;
    os_timer_stop(&move->timer);
    os_timer_stop(&move->merge_timer);
    vm_departure_close(move->merging);
    node_ownership_forget(move->ins->flows->ownership, move);
    node_move_pull_close(&move->pull);
    move->ins = NULL;
    if (!move->writing)
        free(move);
}

static void end_merging(void *context)
{
    struct move *move = context;
    os_timer_stop(&move->merge_timer);
    vm_departure_close(move->merging);
    move->merging = NULL;
    done(move, NULL);
}

static struct move *add_move(struct node_move_ins *ins, const struct wire_move_row *row,
                             bool stored)
{
    struct move *move = calloc(1, sizeof(*move) + row->vm.record.size);
    if (move == NULL)
        return NULL;
    move->ins = ins;
    move->next = ins->moves;
    ins->moves = move;
    move->row = *row;
    memcpy(move->text, row->vm.record.data, row->vm.record.size);
    move->row.vm.record = ppn_slice(move->text, row->vm.record.size);
    move->pull.flows = ins->flows;
    move->pull.move = granted(move);
    move->pull.image_bytes = row->vm.image_bytes;
    move->pull.disk_bytes = row->vm.disk_bytes;
    move->pull.on_replica = row->vm.on_replica;
    move->pull.progress = &move->core;
    move->pull.done = done;
    move->pull.context = move;
    move_target_init(&move->core, stored ? &row->record : NULL, now(move));
    os_timer_init(&move->timer, ins->flows->pool->loop, pump, move);
    os_timer_init(&move->merge_timer, ins->flows->pool->loop, end_merging, move);
    os_timer_at(&move->timer, now(move));
    return move;
}

/* This runs after the row is written, so that no folder exists without a row. */
static enum ppn_error open_arrival(struct move *move, struct ppn_failure *failure)
{
    const struct node_flows *flows = move->ins->flows;
    const struct ppn_profile *profile = &flows->pool->profile;
    struct vm_record record;
    enum ppn_error error = node_move_fit(flows, &move->row.vm, &record, failure);
    if (error != PPN_OK)
        return error;
    bool emulated = placement_emulated(profile, &record.config.demand);
    struct vm_arriving arriving = {.id = record.id,
                                   .record = move->row.vm.record,
                                   .kvm = !emulated,
                                   .isolation =
                                       emulated ? PPN_ISOLATION_TCG : profile->isolation_max,
                                   .on_replica = move->row.vm.on_replica};
    error = vm_arrival_open(flows->host, &arriving, &move->pull.arrival, failure);
    vm_thin_expect(flows->host, &record.id, move->row.vm.disk_bytes);
    return error;
}

static const char *saved_step(const struct move_target *core)
{
    if (core->record.dropping)
        return "drop";
    if (core->record.promised && !core->stored.promised)
        return "promised";
    return core->record.layers == 0 ? "reserved" : "copied";
}

static void on_written(void *context, enum ppn_error error)
{
    struct move *move = context;
    struct ppn_failure failure;
    move->writing = false;
    if (move->ins == NULL) {
        free(move);
        return;
    }
    if (error != PPN_OK)
        (void)ppn_fail(&failure, error, "%s cannot write to its disk: %s",
                       move->ins->flows->pool->name, ppn_error_text(error));
    else if (!move->core.has_stored && move->core.work == MOVE_TARGET_SAVE)
        error = open_arrival(move, &failure);
    if (error == PPN_OK && move->core.work == MOVE_TARGET_SAVE)
        log_step(move, saved_step(&move->core));
    done(move, error != PPN_OK ? &failure : NULL);
}

static void write_row(struct move *move, bool erase)
{
    static uint8_t bytes[WIRE_MOVE_MAX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    uint8_t name[PREFIX_SIZE + PPN_REQUEST_ID_SIZE];
    struct ppn_slice key = ppn_slice(name, sizeof(name));
    struct store_batch batch;
    memcpy(name, prefix, PREFIX_SIZE);
    memcpy(name + PREFIX_SIZE, granted(move)->vm.bytes, PPN_REQUEST_ID_SIZE);
    move->row.record = move->core.record;
    enum ppn_error error = wire_move_row_encode(&move->row, &writer);
    PPN_ASSERT(error == PPN_OK);
    store_batch_init(&batch);
    if (erase)
        store_batch_delete(&batch, STORE_META, key);
    else
        store_batch_put(&batch, STORE_META, key, ppn_written(&writer));
    move->writing = true;
    store_commit(move->ins->flows->pool->store, &batch, on_written, move);
}

static void on_merged(void *context, const struct ppn_failure *failure)
{
    (void)failure; /* the host logs the failure, and tries again */
    end_merging(context);
}

/* Snapshots and moves are refused while the VM has an overlay, so the move lasts until the merge. */
static bool begin_merging(struct move *move)
{
    const struct node_flows *flows = move->ins->flows;
    if (move->owned_at.ns != 0)
        node_replicas_swapped(flows->replicas, &granted(move)->vm, &granted(move)->from,
                              ppn_to_ms(ppn_between(move->owned_at, now(move))) + 1);
    if (vm_departure_open(flows->host, &granted(move)->vm, &move->merging, NULL) != PPN_OK)
        return false;
    vm_departure_track(move->merging, &granted(move)->task);
    vm_departure_merge(move->merging, on_merged, move);
    os_timer_after(&move->merge_timer, ppn_seconds(MERGE_TIMEOUT_S));
    return true;
}

static void on_arrived(void *context, const struct ppn_failure *failure)
{
    struct move *move = context;
    if (failure == NULL) {
        move->pull.arrival = NULL;
        node_move_tunnels_close(&move->pull.tunnels);
        log_step(move, "arrived");
        /* the VM may have been taken over in the meantime */
        node_own_vms_obey(move->ins->flows->own_vms);
        if (move->row.vm.on_replica && begin_merging(move))
            return;
    } else {
        ppn_log(PPN_LOG_WARN, "move-arrival", "text=\"%s\"", failure->text);
    }
    done(move, failure);
}

/* Whether the VM is or was on this node at the epoch of this record. */
static bool has_arrived(const struct node_flows *flows, const struct ppn_ownership_record *record)
{

    struct ppn_vm_info info;
    return (vm_host_find(flows->host, &record->vm, &info) &&
            ppn_vm_epoch(&info.ownership) == record->epoch) ||
           node_move_was_moved_on(flows->pool, record);
}

static void arrive(struct move *move)
{
    const struct node_flows *flows = move->ins->flows;
    if (move->pull.arrival == NULL) {
        move->lost = !has_arrived(flows, granted(move));
        done(move, NULL);
        return;
    }
    struct ppn_vm_ownership ownership = node_ownership_of_grant(flows->pool, &move->row.grant);
    if (node_ownership_grant_state(flows->pool, &move->row.grant) != NODE_GRANT_RELEASED) {
        ownership.node = (struct ppn_node_id){0}; /* unsigned, like a copied folder */
        ownership.standing = PPN_STANDING_SUPERSEDED;
    }
    if (move->core.arrival == MOVE_ARRIVAL_UNKNOWN)
        move->core.arrival = vm_arrival_has_guest(move->pull.arrival) ? MOVE_ARRIVAL_CONTINUED
                                                                      : MOVE_ARRIVAL_FROM_DISK;
    log_step(move, "owned");
    vm_arrival_pin(move->pull.arrival, flows->pool->name);
    vm_arrival_note_move(move->pull.arrival, ppn_vm_epoch(&ownership));
    vm_arrival_accept(move->pull.arrival, &ownership, on_arrived, move);
}

/* A VM that was offered as stopped is refused, because no memory was checked for it. */
static void listen_for_guest(struct move *move)
{
    static const struct ppn_failure off = {.code = PPN_ERROR_CONFLICT,
                                           .text = "the VM was off when its move began"};
    struct vm_record offered;
    if (vm_file_parse(move->row.vm.record, &offered, NULL) == PPN_OK && offered.want_running)
        node_move_pull_listen(&move->pull, move->core.record.layers);
    else
        done(move, &off);
}

static void send_status(const struct node_flows *flows, const struct ppn_node_id *to,
                        const struct ppn_request_id *id, const struct move_status *status)
{
    struct wire_move message = {.kind = WIRE_MOVE_STATUS, .id = *id, .status = *status};
    node_move_send(flows, to, &message);
}

static void report(struct move *move)
{
    const struct node_flows *flows = move->ins->flows;
    struct wire_move message = {.kind = WIRE_MOVE_STATUS, .id = granted(move)->task};
    uint8_t proof[NODE_MOVE_PROOF_SIZE];
    move_target_status(&move->core, &message.status);
    if (message.status.state == MOVE_STATE_ACCEPTED)
        message.status.failure = move->stall.failure;
    if (move->lost)
        message.status.state = MOVE_STATE_LOST;
    if (message.status.state == MOVE_STATE_LISTENING)
        message.proof = node_move_prove(flows->host, granted(move), NODE_MOVE_TARGET, proof);
    node_move_send(flows, &granted(move)->from, &message);
}

static void act(struct move *move, enum move_target_do action)
{
    switch (action) {
    case MOVE_TARGET_SAVE:
    case MOVE_TARGET_FORGET:
        write_row(move, action == MOVE_TARGET_FORGET);
        break;
    case MOVE_TARGET_PULL:
        node_move_pull_layer(&move->pull, move->core.record.layers, move->core.order.last);
        break;
    case MOVE_TARGET_LISTEN:
        listen_for_guest(move);
        break;
    case MOVE_TARGET_ARRIVE:
        arrive(move);
        break;
    case MOVE_TARGET_DROP:
        vm_arrival_discard(move->pull.arrival);
        move->pull.arrival = NULL;
        node_move_tunnels_close(&move->pull.tunnels);
        done(move, NULL);
        break;
    case MOVE_TARGET_INTERRUPT:
        node_move_pull_interrupt(&move->pull);
        break;
    case MOVE_TARGET_SEND:
        report(move);
        break;
    case MOVE_TARGET_FINISH:
        break;
    }
}

/* Abandons a move whose release can no longer take effect. A promised disk may be the VM's only
 * remaining one, and its guest may have run before a restart. So the disk is accepted, and goes
 * into the trash. The exception is a disk that is built on the replica: accepting it would use up
 * the replica, which a takeover needs unless the VM already runs elsewhere. */
static void give_up(struct move *move)
{
    const struct node_pool *pool = move->ins->flows->pool;
    const struct ppn_ownership_record *highest = node_owner_highest(pool, &granted(move)->vm);
    bool went_on = highest != NULL && highest->epoch > granted(move)->epoch &&
                   !node_member_was(pool, &pool->identity.id, &highest->node);
    move_target_superseded(&move->core);
    if (move->pull.arrival != NULL && vm_arrival_is_complete(move->pull.arrival) &&
        (!move->row.vm.on_replica || went_on))
        move_target_owned(&move->core);
}

static void overtaken(struct move *move)
{
    const struct ppn_ownership_record *highest =
        node_owner_highest(move->ins->flows->pool, &granted(move)->vm);
    if (ownership_may_have_released(granted(move), highest))
        give_up(move);
    else
        move_target_superseded(&move->core);
}

static bool has_lost_its_source(const struct move *move)
{
    const struct node_pool *pool = move->ins->flows->pool;
    struct node_member source;
    return !move->accepting && !node_member_now(pool, &granted(move)->from, &source) &&
           admission_membership(pool->log, &granted(move)->from) == ADMISSION_REVOKED &&
           node_ownership_grant_state(pool, &move->row.grant) == NODE_GRANT_OPEN;
}

/* A promised disk is kept without a time limit, because the source may have released the VM. */
static void watch_source(struct move *move)
{
    const struct node_pool *pool = move->ins->flows->pool;
    const struct ppn_node_id *source = &granted(move)->from;
    char scratch[PPN_FINGERPRINT_TEXT];
    if (!move->core.record.promised || move->core.record.dropping || move->core.owned ||
        node_member_alive(pool, source))
        return;

    node_move_stall_fail(
        &move->stall, source,
        PPN_ADVISED(PPN_ERROR_UNREACHABLE,
                    PPN_NEXT(SWITCH_ON, node_member_name(pool, source, scratch)),
                    "it does not answer, so %s cannot tell whether it may run the VM", pool->name),
        now(move));
}

static bool waits_for_space(struct move *move)
{
    struct ppn_failure failure;
    if (!move->reopening)
        return false;
    if (!move->core.record.dropping && open_arrival(move, &failure) != PPN_OK) {
        if (ppn_before(now(move), move->reopen_until)) {
            os_timer_after(&move->timer, ppn_ms(REOPEN_EVERY_MS));
            return true;
        }
        ppn_log(PPN_LOG_WARN, "move-arrival", "text=\"%s\"", failure.text);
        move_target_superseded(&move->core);
    }
    move->reopening = false;
    return false;
}

static void pump(void *context)
{
    struct move *move = context;
    enum move_target_do action;
    if (move->pumping || waits_for_space(move))
        return;
    move->pumping = true;
    if (has_lost_its_source(move)) /* checked at each periodic report of a promised move */
        give_up(move);
    watch_source(move);
    while (move_target_next(&move->core, now(move), &action))
        act(move, action);
    move->pumping = false;
    if (move->core.finished)
        free_move(move);
    else
        os_timer_at(&move->timer, move_target_deadline(&move->core));
}

/* ---- the ownership record that decides the move ---- */

static void on_accepted(void *context, const struct ppn_ownership_record *,
                        const struct ppn_failure *failure)
{
    struct move *move = context;
    move->accepting = false;
    if (failure != NULL) {
        note_failure(move, failure);
        return; /* the source repeats the release */
    }
    move->owned_at = now(move);
    move_target_owned(&move->core);
    pump(move);
}

static void accept_release(struct move *move, const struct ppn_ownership_record *record)
{
    struct ppn_failure failure;
    if (move->accepting || move->core.owned)
        return;
    move->accepting = node_ownership_accept(move->ins->flows->ownership, &move->row.grant, record,
                                            on_accepted, move, &failure) == PPN_OK;
    if (move->accepting)
        return;
    ppn_log(PPN_LOG_WARN, "move-release", "text=\"%s\"", failure.text);
    note_failure(move, &failure);
}

void node_move_ins_owners_changed(struct node_move_ins *ins)
{
    const struct node_pool *pool = ins->flows->pool;
    for (struct move *move = ins->moves; move != NULL; move = move->next) {
        enum node_grant_state state = node_ownership_grant_state(pool, &move->row.grant);
        if (state == NODE_GRANT_RELEASED)
            accept_release(move, node_owner_of(pool, &granted(move)->vm));
        if (state == NODE_GRANT_OVERTAKEN) {
            overtaken(move);
            os_timer_at(&move->timer, now(move));
        }
    }
}

/* ---- orders ---- */

static enum ppn_error check_offer(const struct node_move_ins *ins, const struct ppn_node_id *from,
                                  const struct wire_move *message, struct ppn_failure *failure)
{
    const struct node_pool *pool = ins->flows->pool;
    const struct ppn_ownership_record *offered = &message->grant.record;
    struct vm_record record;
    uint32_t of_member = 0, all = 0;
    enum ppn_error error = node_check_release(pool, from, failure);
    if (error == PPN_OK)
        error = node_move_fit(ins->flows, &message->vm, &record, failure);
    if (error != PPN_OK)
        return error;
    if (!ppn_node_id_equal(&offered->from, from) ||
        !ppn_node_id_equal(&offered->node, &pool->identity.id) ||
        !ppn_request_id_equal(&offered->task, &message->id) ||
        !ppn_request_id_equal(&offered->vm, &record.id) ||
        !ppn_node_id_equal(&offered->requester, ppn_vm_requester(&record.ownership)))
        return ppn_fail(failure, PPN_ERROR_INVALID, "the permission is for another move");
    for (const struct move *move = ins->moves; move != NULL; move = move->next) {
        bool open = !move_target_is_over(&move->core);
        all += open;
        of_member += open && ppn_node_id_equal(&granted(move)->issuer, &offered->issuer);
    }
    if (all >= VM_ARRIVALS_MAX ||
        (of_member >= ARRIVALS_OF_MEMBER_MAX && !node_member_operates(pool, &offered->issuer)))
        return ppn_fail(failure, PPN_ERROR_BUSY,
                        "%s is still receiving other VMs; try again when they have arrived",
                        pool->name);
    error = node_ownership_check_grant(pool, &message->grant, &record.config, NULL, failure);
    if (error == PPN_OK &&
        ownership_grant_expired(offered, node_time_now(ins->flows->time).unix_ms))
        return ppn_fail(failure, PPN_ERROR_STALE,
                        "by the clock of %s, this move was requested over a day ago; try again, "
                        "and if that fails, set the clock of the machine where you run the command",
                        pool->name);
    return error != PPN_OK ? error : node_move_check_grant(ins->flows, offered, &record, failure);
}

static void take_offer(struct node_move_ins *ins, const struct ppn_node_id *from,
                       const struct wire_move *message)
{
    struct move_status refusal = {.state = MOVE_STATE_FAILED};
    struct wire_move_row row = {.grant = message->grant, .vm = message->vm};
    struct move *earlier = ins->moves;
    while (earlier != NULL && !ppn_request_id_equal(&granted(earlier)->vm, &row.grant.record.vm))
        earlier = earlier->next;
    if (earlier != NULL && !move_target_is_over(&earlier->core)) {
        /* Finish the earlier move first, by sending a status that its source answers. The new offer
         * will be repeated. */
        act(earlier, MOVE_TARGET_SEND);
        return;
    }
    if (check_offer(ins, from, message, &refusal.failure) != PPN_OK) {
        send_status(ins->flows, from, &message->id, &refusal);
        return;
    }
    if (earlier != NULL)
        free_move(earlier);
    (void)add_move(ins, &row, false);
}

static void answer_unknown(const struct node_move_ins *ins, const struct ppn_node_id *from,
                           const struct wire_move *message)
{
    struct move_status status = {.state = MOVE_STATE_FAILED};
    if (message->order.kind == MOVE_ORDER_RELEASE)
        status.state =
            has_arrived(ins->flows, &message->grant.record) ? MOVE_STATE_ARRIVED : MOVE_STATE_LOST;
    else
        (void)ppn_fail(&status.failure, PPN_ERROR_NOT_FOUND, "%s has abandoned the move",
                       ins->flows->pool->name);
    if (message->order.kind != MOVE_ORDER_ABORT)
        send_status(ins->flows, from, &message->id, &status);
}

void node_move_ins_order(struct node_move_ins *ins, const struct ppn_node_id *from,
                         const struct wire_move *message)
{
    const struct move_order *order = &message->order;
    struct move *move = ins->moves;
    while (move != NULL && !(ppn_request_id_equal(&granted(move)->task, &message->id) &&
                             node_member_was(ins->flows->pool, from, &granted(move)->from)))
        move = move->next;
    if (move == NULL) {
        if (order->kind == MOVE_ORDER_OFFER)
            take_offer(ins, from, message);
        else
            answer_unknown(ins, from, message);
        return;
    }
    if (order->kind == MOVE_ORDER_LISTEN &&
        vm_machine_decode(message->machine, &move->pull.machine) != PPN_OK)
        return;
    if (order->kind == MOVE_ORDER_PULL)
        move->pull.point = message->point;
    if (message->proof.size == sizeof(move->pull.proof))
        memcpy(move->pull.proof, message->proof.data, message->proof.size);
    if (order->kind == MOVE_ORDER_RELEASE && move->core.record.dropping)
        move->lost = true;
    else if (order->kind == MOVE_ORDER_RELEASE)
        accept_release(move, &message->grant.record);
    /* ABORT gets no status back, because the source could answer that with another ABORT. */
    if (order->kind == MOVE_ORDER_ABORT)
        move_target_superseded(&move->core);
    else
        move_target_order(&move->core, order, now(move));
    pump(move);
}

void node_move_ins_report(const struct node_move_ins *ins, node_move_stall_fn *report_stall,
                          void *context)
{
    static struct vm_record record;

    for (const struct move *move = ins->moves; move != NULL; move = move->next)
        if (move->stall.streak.count > 0 &&
            vm_file_parse(move->row.vm.record, &record, NULL) == PPN_OK)
            node_move_stall_report(&move->stall, record.config.name, report_stall, context);
}

/* ---- after a restart ---- */

static bool restore(void *context, struct ppn_slice, struct ppn_slice value, enum ppn_error error)
{
    struct node_move_ins *ins = context;
    const struct node_flows *flows = ins->flows;
    struct wire_move_row row;
    if (error == PPN_OK)
        error = wire_move_row_decode(value, &row);
    struct move *move = error == PPN_OK ? add_move(ins, &row, true) : NULL;
    if (move == NULL) {
        ins->skipped = true;
        ppn_log(PPN_LOG_WARN, "move-skipped", "text=\"a stored move is left alone: %s\"",
                ppn_error_text(error != PPN_OK ? error : PPN_ERROR_NO_MEMORY));
        return true;
    }
    enum node_grant_state state = node_ownership_grant_state(flows->pool, &row.grant);
    move->pull.arrival = vm_arrival_find(flows->host, &row.grant.record.vm);
    if (state == NODE_GRANT_RELEASED) {
        move_target_owned(&move->core);
        return true;
    }
    bool empty = row.record.layers == 0 && !row.record.dropping;
    move->reopening = state == NODE_GRANT_OPEN && move->pull.arrival == NULL && empty;
    move->reopen_until = ppn_after(now(move), ppn_seconds(REOPEN_FOR_S));
    if (state == NODE_GRANT_OVERTAKEN)
        overtaken(move);
    else if (move->pull.arrival == NULL && !move->reopening)
        move_target_superseded(&move->core);
    return true;
}

/* Whether an arrival is still in use. The arrival of a clone or an import has the id of its
 * task. */
static bool is_needed(const struct node_move_ins *ins, const struct ppn_request_id *vm)
{
    const struct node_pool *pool = ins->flows->pool;
    const struct node_task *task = node_tasks_find(ins->flows->tasks, vm);
    const struct ppn_ownership_record *owner = node_owner_of(pool, vm);
    for (const struct move *move = ins->moves; move != NULL; move = move->next)
        if (ppn_request_id_equal(&granted(move)->vm, vm))
            return true;
    return (task != NULL && !node_task_finished(task)) ||
           (owner != NULL && node_member_was(pool, &pool->identity.id, &owner->node));
}

/* The deletion of a folder can fail, or be lost in a power cut, after its row is gone. */
static void discard_left_arrivals(const struct node_move_ins *ins)
{
    struct vm_host *host = ins->flows->host;
    struct ppn_request_id ids[VM_ARRIVALS_MAX];
    for (uint32_t i = vm_host_arrivals(host, ids); i-- > 0;)
        if (!ins->skipped && !is_needed(ins, &ids[i]))
            vm_arrival_discard(vm_arrival_find(host, &ids[i]));
}

enum ppn_error node_move_ins_open(const struct node_flows *flows, struct node_move_ins **ins,
                                  struct ppn_failure *failure)
{
    *ins = calloc(1, sizeof(**ins));
    if (*ins == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    (*ins)->flows = flows;
    enum ppn_error error =
        store_scan(flows->pool->store, STORE_META, ppn_slice(prefix, PREFIX_SIZE), restore, *ins);
    if (error == PPN_OK)
        discard_left_arrivals(*ins);
    return error == PPN_OK ? PPN_OK
                           : ppn_fail(failure, error, "the stored moves cannot be read: %s",
                                      ppn_error_text(error));
}

void node_move_ins_close(struct node_move_ins *ins)
{
    for (struct move *move = ins != NULL ? ins->moves : NULL, *next; move != NULL; move = next) {
        next = move->next;
        free_move(move);
    }
    free(ins);
}
