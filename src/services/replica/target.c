// SPDX-License-Identifier: ISC
#include "services/replica/target.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/log.h"
#include "lib/base/step.h"
#include "lib/model/disk_layout.h"
#include "lib/os/os_clock.h"
#include "node/images/images.h"
#include "node/images/vm_files.h"
#include "node/pool/owners.h"
#include "node/tasks/task_history.h"
#include "node/transfer/tunnel.h"
#include "node/vms/directory.h"
#include "node/vms/own_vms.h"
#include "vm/replica/vm_replica.h"
#include "vm/replica/vm_replica_append.h"
#include "vm/replica/vm_replica_pack.h"
#include "vm/replica/vm_replica_pin.h"
#include "vm/replica/vm_replica_seed.h"
#include "vm/replica/vm_replica_space.h"
#include "vm/replica/vm_replica_trash.h"

/* After this long without progress the target gives up, and the source begins another round. */
enum { PULL_TIMEOUT_S = 600, REDIAL_MS = 1000 };
enum { DROP_REPORT_S = 300 };

typedef void step_fn(struct node_target *target);

static void begin(struct node_target *target, enum replica_target_work work);

static struct vm_replica *replica_of(const struct node_target *target)
{
    return vm_replica_find(target->store, &target->vm);
}

static void record_repair(struct node_target *target, const struct vm_replica_status *status)
{
    bool damaged = status->state == VM_REPLICA_DAMAGED || status->state == VM_REPLICA_UNREADABLE;
    if (damaged && target->damage[0] == '\0')
        (void)ppn_text_copy(target->damage, sizeof(target->damage), status->problem);
    if (status->state != VM_REPLICA_GOOD || status->busy || target->damage[0] == '\0')
        return;

    node_tasks_record(target->flows->tasks, "repair replica", target->name,
                      "repaired the replica on %s after finding that %s", target->flows->pool->name,
                      target->damage);
    target->damage[0] = '\0';
}

void node_target_refresh(struct node_target *target)
{
    const struct vm_replica *replica = replica_of(target);
    struct vm_replica_status status = {.state = VM_REPLICA_EMPTY};
    if (replica != NULL)
        status = vm_replica_status(replica);
    record_repair(target, &status);
    target->gone = replica == NULL;
    target->core.point = node_replica_point(&status.origin.point);
    target->core.complete = status.state == VM_REPLICA_GOOD;
    target->core.filled_bytes = status.filled_bytes;
}

static void answer(struct node_target *target, const struct ppn_node_id *to, uint64_t round)
{
    node_target_refresh(target);
    struct wire_replica message = {.vm = target->vm,
                                   .state = replica_target_state(&target->core, round)};
    message.routine = round == target->routine_round;
    message.state.age_ms = replica_target_reported_age_ms(&target->core, node_replica_now_ms());

    const struct ppn_failure *maintenance =
        target->gone ? NULL : vm_replica_status(replica_of(target)).maintenance_failure;
    if (message.state.answer == REPLICA_UPDATED && maintenance != NULL)
        message.state.failure = *maintenance;
    node_replica_send(target->flows, to, &message);
}

static void end_work(struct node_target *target, const struct ppn_failure *failure)
{
    struct ppn_failure named;
    /* Discard files that were not applied, because guests need the space. */
    bool discards =
        target->core.work == REPLICA_TARGET_APPLY || target->core.work == REPLICA_TARGET_RECEIVE;
    if (failure != NULL && !target->core.cancelled) {
        (void)ppn_fail_with(&named, failure->code, failure->advice, "on %s, %s",
                            target->flows->pool->name, failure->text);
        ppn_log(failure->code == PPN_ERROR_BUSY ? PPN_LOG_DEBUG : PPN_LOG_WARN, "copy-failed",
                "vm=%s text=\"%s\"", target->name, failure->text);
        failure = &named;
    }
    node_target_refresh(target);
    enum replica_target_work next = replica_target_done(&target->core, failure);
    if (next != REPLICA_TARGET_NOTHING) {
        begin(target, next);
        return;
    }
    if (discards && !target->gone) {
        vm_replica_end_append(replica_of(target));
        vm_replica_discard(replica_of(target), VM_REPLICA_INCREMENT);
        vm_replica_discard(replica_of(target), VM_REPLICA_PACK);
    }
    if (!ppn_node_id_is_zero(&target->core.asker))
        answer(target, &target->core.asker, target->core.round);
    os_defer(target->flows->pool->loop, &target->settled);
}

/* ---- the steps of a piece of work; each ends with `proceed` ---- */

static void proceed(void *context, const struct ppn_failure *failure)
{
    static const struct ppn_failure gone = {.code = PPN_ERROR_CONFLICT,
                                            .text = "the replica was removed"};
    struct node_target *target = context;
    target->pull = NULL;
    target->fetching = false;
    if (failure != NULL || target->core.cancelled || *target->steps == NULL)
        end_work(target, failure);
    else if (replica_of(target) == NULL)
        end_work(target, &gone);
    else
        (*target->steps++)(target);
}

static bool is_usual(const struct node_target *target)
{
    return !target->resync && !replica_point_is_zero(&target->core.order.base);
}

static bool is_full(const struct node_target *target)
{
    return !is_usual(target) && !target->resync;
}

static bool has_point(const struct node_target *target)
{
    return replica_point_equal(&target->core.point, &target->core.order.point);
}

static void on_image(void *context, const struct ppn_failure *failure)
{
    struct node_target *target = context;
    struct ppn_failure missing;
    if (failure == NULL) {
        /* Copy the image's names too, because they would be lost if the source died. */
        node_images_take_names(target->flows->images, &target->image_hash);
        proceed(target, NULL);
        return;
    }
    (void)ppn_fail_with(&missing,
                        failure->code == PPN_ERROR_NO_SPACE ? failure->code : PPN_ERROR_TIMEOUT,
                        failure->advice, "%s", failure->text);
    proceed(target, &missing);
}

/* An image whose file is gone is removed from the list, so that it can be fetched again. */
static void forget_lost_image(const struct node_target *target)
{
    struct image_store *store = node_images_store(target->flows->images);
    const struct image *image = image_store_by_hash(store, &target->image_hash);
    char path[IMAGE_PATH_MAX + 1];
    if (image == NULL)
        return;
    image_store_path(store, image, path);
    if (access(path, F_OK) != 0 && errno == ENOENT)
        (void)!image_store_remove(store, &target->image_hash, false, NULL);
}

static void fetch_image(struct node_target *target)
{
    struct node_fetch_caller caller = {
        .context = target,
        .done = on_image,
        .keep = node_member_operates(target->flows->pool, &target->source)};
    struct ppn_demand files = {.image_hash = target->image_hash,
                               .image_bytes = target->image_bytes};
    memcpy(files.cds, target->cds, sizeof(files.cds));
    forget_lost_image(target);
    if (!node_files_lacking(target->flows->images, &files)) {
        proceed(target, NULL);
        return;
    }
    target->fetching = true;
    node_replica_log_step(target->name, "image", false);
    node_files_fetch(target->flows->images, &files, &target->source, &caller);
}

static uint64_t disk_bytes_max(const struct node_target *target)
{
    return target->file_bytes > target->disk_bytes ? target->file_bytes : target->disk_bytes;
}

/* Returns whether a stream was being received. */
static bool stop_receiving(struct node_target *target)
{
    bool active = target->tunnel != NULL || os_timer_armed(&target->redial);
    vm_stream_cancel(&target->receiver);
    node_tunnel_close(target->tunnel);
    target->tunnel = NULL;
    os_timer_stop(&target->redial);
    return active;
}

static void end_stream(struct node_target *target, const struct ppn_failure *failure)
{
    (void)stop_receiving(target);
    proceed(target, failure);
}

/* The result is BUSY, because after a resize the next ASK has the new size. If the error persists,
 * the disk image does not match the VM's settings, and no other machine would accept it either.
 * Starting the VM measures the image, and the VM's machine then advises the correct size
 * instead. */
static enum ppn_error too_large(const struct node_target *target, struct ppn_failure *failure)
{
    return ppn_fail_with(
        failure, PPN_ERROR_BUSY, PPN_NEXT(START, target->name),
        "the update was rejected because the VM's disk is larger than its settings");
}

static void on_received(void *context, const struct vm_stream_result *result,
                        const struct ppn_failure *failure)
{
    struct node_target *target = context;
    struct ppn_failure cause;
    int64_t now_ms = node_replica_now_ms();
    if (result->progress.position > target->received.progress.position)
        target->progress_ms = now_ms;
    target->received = *result;
    if (failure == NULL || failure->code != PPN_ERROR_CLOSED ||
        now_ms - target->progress_ms > (int64_t)PULL_TIMEOUT_S * 1000) {
        bool too_big = failure != NULL && failure->code == PPN_ERROR_TOO_BIG;
        end_stream(target, too_big && too_large(target, &cause) != PPN_OK ? &cause : failure);
        return;
    }
    (void)stop_receiving(target);
    os_timer_after(&target->redial, ppn_ms(REDIAL_MS));
}

/* Only the slices of a first increment have a fresh part. */
static bool has_fresh_part(const struct node_target *target)
{
    return target->appends || is_full(target);
}

static enum ppn_error describe_fresh(const struct node_target *target,
                                     struct vm_stream_fresh *fresh, struct ppn_failure *failure)
{
    return target->appends
               ? vm_replica_describe_tail(replica_of(target), fresh, failure)
               : vm_replica_describe_full(replica_of(target), &target->image_hash, fresh, failure);
}

static void on_tunnel(void *context, int fd, const struct ppn_failure *failure)
{
    struct node_target *target = context;
    char path[VM_PATH_MAX + 1];
    struct vm_stream_fresh fresh;
    struct ppn_failure cause;
    if (failure != NULL || replica_of(target) == NULL) {
        end_stream(target, failure);
        return;
    }
    vm_replica_path(replica_of(target), VM_REPLICA_INCREMENT, path);
    target->receiver = (struct vm_stream_job){.done = on_received, .context = target};
    target->receiver.use = vm_replica_space_use(replica_of(target), target->resync);
    target->receiver.fresh = has_fresh_part(target) ? &fresh : NULL;
    if ((has_fresh_part(target) && describe_fresh(target, &fresh, &cause) != PPN_OK) ||
        vm_stream_receive(&target->receiver, target->flows->pool->loop, path,
                          &target->received.progress, disk_bytes_max(target), fd, &cause) != PPN_OK)
        end_stream(target, &cause);
}

static void dial(void *context)
{
    struct node_target *target = context;
    struct ppn_failure failure;
    struct node_tunnel_config config = {
        .key = node_replica_key(NODE_REPLICA_INCREMENT, &target->vm, &target->core.order.point),
        .peer = target->source,
        .timeout = ppn_seconds(PULL_TIMEOUT_S),
        .context = target,
        .ready = on_tunnel};
    if (node_tunnel_dial(target->flows->transfers, &config, &target->tunnel, &failure) != PPN_OK)
        end_stream(target, &failure);
}

static void begin_append(struct node_target *target)
{
    target->appends = replica_target_needs_increment(&target->core) && !is_full(target) &&
                      vm_replica_can_append(replica_of(target));
    if (target->appends)
        vm_replica_begin_append(replica_of(target), proceed, target);
    else
        proceed(target, NULL);
}

static void receive_increment(struct node_target *target)
{
    target->received = (struct vm_stream_result){0};
    target->progress_ms = node_replica_now_ms();
    if (!replica_target_needs_increment(&target->core)) {
        proceed(target, NULL);
        return;
    }
    node_replica_log_step(target->name, "receive", is_usual(target));
    dial(target);
}

static void pull_pack(struct node_target *target)
{
    char path[VM_PATH_MAX + 1];
    struct ppn_failure failure;
    if (!replica_target_needs_increment(&target->core) || !target->has_pack) {
        proceed(target, NULL);
        return;
    }

    vm_replica_path(replica_of(target), VM_REPLICA_PACK, path);
    struct node_pull_config config = {
        .key = node_replica_key(NODE_REPLICA_PACK, &target->vm, &target->core.order.point),
        .from = target->source,
        .path = path,
        .timeout = ppn_seconds(PULL_TIMEOUT_S),
        .max_bytes = VM_REPLICA_PACK_MAX,
        .use = vm_replica_space_use(replica_of(target), target->resync),
        .context = target,
        .done = proceed};
    if (node_pull_start(target->flows->transfers, &config, &target->pull, &failure) != PPN_OK)
        proceed(target, &failure);
}

static bool has_key_id(const struct node_target *target, const struct vm_record *record)
{
    return memcmp(record->config.lock.key_id, target->key_id, PPN_KEY_ID_SIZE) == 0;
}

/* The VM was admitted only with the settings in the last ASK. BUSY makes the source ask again with
 * the new values. */
static enum ppn_error admit(void *context, const struct vm_record *record,
                            struct ppn_failure *failure)
{
    const struct node_target *target = context;
    const struct ppn_demand *demand = &record->config.demand;
    if (ppn_disks_total_bytes(demand) > target->disk_bytes)
        return too_large(target, failure);
    if (!has_key_id(target, record))
        return ppn_fail(failure, PPN_ERROR_BUSY, "the VM was encrypted in the meantime");
    if (!ppn_hash_equal(&demand->image_hash, &target->image_hash))
        return ppn_fail(failure, PPN_ERROR_INVALID, "the VM's record names another image");
    return PPN_OK;
}

static void apply(struct node_target *target)
{
    const struct replica_order *order = &target->core.order;
    struct ppn_failure failure;
    int64_t age_ms = replica_padded(node_replica_now_ms() - target->core.order_data_ms);
    struct vm_replica_increment increment = {
        .kind = is_usual(target) ? VM_REPLICA_APPLY_CHANGES
                : target->resync ? VM_REPLICA_APPLY_RESYNC
                                 : VM_REPLICA_APPLY_FULL,
        .from = node_replica_point_id(&order->base),
        .origin = {.source = target->source,
                   .epoch = order->epoch,
                   .point = node_replica_point_id(&order->point),
                   .data_unix_ms = os_clock_wall().unix_ms - age_ms,
                   .branch = target->generation.branch,
                   .generation = target->generation.number},
        .from_filled_bytes = target->core.filled_bytes,
        .filled_bytes = target->received.filled_bytes,
        .has_disk = true,
        .has_pack = target->has_pack,
        .has_checksums = has_fresh_part(target),
        .has_tail = target->received.appended != 0,
        /* A source without `operate` gets no recovery points, because, like snapshots, they could
         * exceed its quota. */
        .keeps_recovery_point = node_member_operates(target->flows->pool, &target->source),
        .admit = admit};
    if (!has_point(target)) {
        node_replica_log_step(target->name, "apply", is_usual(target));
        vm_replica_apply(replica_of(target), &increment, proceed, target);
        return;
    }
    enum ppn_error error = vm_replica_confirm(replica_of(target), &increment.origin);
    (void)ppn_fail(&failure, error != PPN_OK ? error : PPN_ERROR_CONFLICT,
                   "the replica changed in the meantime");
    proceed(target, error != PPN_OK ? &failure : NULL);
}

static void sum(struct node_target *target)
{
    static const struct ppn_failure other = {.code = PPN_ERROR_NOT_FOUND,
                                             .text = "the VM has been encrypted"};
    struct vm_replica_status status = vm_replica_status(replica_of(target));
    /* NOT_FOUND makes the source send the whole disk. A replica whose record is lost may be
     * unencrypted. */
    if (status.record != NULL ? !has_key_id(target, status.record)
                              : !ppn_all_zero(target->key_id, PPN_KEY_ID_SIZE)) {
        proceed(target, &other);
        return;
    }
    node_replica_log_step(target->name, "sums", false);
    vm_replica_offer_checksums(replica_of(target), proceed, target);
}

static void offer_checksums(struct node_target *target)
{
    char path[VM_PATH_MAX + 1];
    struct ppn_failure failure;
    struct ppn_hash key = node_replica_key(NODE_REPLICA_CHECKSUMS, &target->vm, NULL);
    vm_replica_path(replica_of(target), VM_REPLICA_CHECKSUMS, path);
    enum ppn_error error =
        node_transfer_offer(target->flows->transfers, &key, &target->source, path, &failure);
    proceed(target, error != PPN_OK ? &failure : NULL);
}

static void withdraw_checksums(const struct node_target *target)
{
    struct ppn_hash key = node_replica_key(NODE_REPLICA_CHECKSUMS, &target->vm, NULL);
    node_transfer_withdraw(target->flows->transfers, &key);
}

static bool is_encrypted(const struct node_target *target)
{
    struct node_vm listed;
    return !ppn_all_zero(target->key_id, PPN_KEY_ID_SIZE) ||
           (node_vm_by_id(target->flows->directory, &target->vm, &listed) == PPN_OK &&
            listed.info.config.demand.encrypted);
}

const char *node_target_undeletable(const struct node_target *target)
{
    return ppn_streak_exceeds(&target->drop_failures, ppn_seconds(DROP_REPORT_S))
               ? target->drop_failure.text
               : NULL;
}

enum ppn_error node_target_drop(struct node_target *target, const char *why,
                                struct ppn_failure *failure)
{
    struct vm_replica *replica = replica_of(target);
    withdraw_checksums(target);
    node_target_snapshots_stop(&target->snapshots);
    node_target_log_stop(&target->log);
    enum ppn_error error = PPN_OK;
    if (replica != NULL)
        error = is_encrypted(target) ? vm_replica_remove_plain(replica, failure)
                                     : vm_replica_remove(replica, failure);

    /* REFUSED protects a replica that this version cannot read, and does not count as a failure. */
    if (error != PPN_OK && error != PPN_ERROR_REFUSED) {
        target->drop_failure = *failure;
        ppn_streak_fail(&target->drop_failures, node_replica_now_ms());
    }
    if (error != PPN_OK)
        return error;
    ppn_log(PPN_LOG_INFO, "copy-dropped", "vm=%s text=\"%s\"", target->name, why);
    target->gone = true;
    node_own_vms_described(target->flows->own_vms, false); /* see node_target_describe_pin */
    node_tell_self(target->flows->pool);
    return PPN_OK;
}

/* Recovery points are deleted with the replica only if a user has removed or encrypted the VM, or
 * if this machine is rented. */
bool node_target_keeps_points(const struct node_target *target)
{
    const struct vm_record *record = vm_replica_status(replica_of(target)).record;
    struct node_vm vm;
    if (!vm_replica_would_lose_points(replica_of(target)) ||
        node_vm_by_id(target->flows->directory, &target->vm, &vm) != PPN_OK)
        return false;

    /* A VM that is being removed stays in the list until its guest is off. */
    const char *listed_on = vm.info.status.protection.replica_node;
    if (vm.info.status.state == PPN_VM_STOPPING &&
        (listed_on[0] == '\0' || strcmp(listed_on, target->flows->pool->name) == 0))
        return false;

    if ((node_rights(target->flows->pool) & PPN_RIGHT_RENTED) != 0)
        return false;
    if (record == NULL) /* the replica's pack is unreadable, so its key is unknown */
        return !vm.info.config.demand.encrypted;
    return memcmp(vm.info.config.lock.key_id, record->config.lock.key_id, PPN_KEY_ID_SIZE) == 0;
}

static bool is_placed_automatically(const struct node_target *target)
{
    struct node_vm vm;
    return node_vm_by_id(target->flows->directory, &target->vm, &vm) == PPN_OK &&
           vm.info.config.protection.copy != PPN_REPLICA_OFF &&
           vm.info.config.protection.replica_on[0] == '\0';
}

static bool was_passed_over(const struct node_target *target)
{
    const struct node_flows *flows = target->flows;
    const struct ppn_ownership_record *record = node_owner_of(flows->pool, &target->vm);
    struct vm_replica_status status = vm_replica_status(replica_of(target));
    struct node_member source;
    struct node_vm vm;
    if (record == NULL)
        return false;

    int64_t age_s = (os_clock_wall().unix_ms - record->granted_unix_ms) / 1000;
    struct replica_fate fate = {
        .complete = status.state == VM_REPLICA_GOOD,
        .vm_exists = node_vm_by_id(flows->directory, &target->vm, &vm) == PPN_OK,
        .owner_changed = record->epoch > status.origin.epoch && age_s < VM_RECOVERY_POINT_S,
        .by_takeover = record->kind == PPN_OWNERSHIP_TAKEOVER,
        .source_removed = !node_member_by_id(flows->pool, &status.origin.source, &source)};
    fate.source_lists_it =
        node_directory_listed(flows->directory, &status.origin.source, &target->vm, &vm.info) &&
        vm.info.status.state != PPN_VM_TRASHED &&
        ppn_vm_epoch(&vm.info.ownership) == status.origin.epoch &&
        strcmp(vm.info.status.protection.replica_node, flows->pool->name) == 0;
    return replica_was_passed_over(&fate);
}

static void on_state_saved(void *context, const struct ppn_failure *failure)
{
    struct node_target *target = context;
    target->state_saved = failure == NULL;
    proceed(target, failure);
}

static void save_newer_state(struct node_target *target)
{
    if (!target->state_saved && was_passed_over(target))
        vm_replica_save_state(replica_of(target), on_state_saved, target);
    else
        proceed(target, NULL);
}

/* A replica that PPN has replaced stays until its recovery points expire, so that they can be
 * restored in place. If a user wants no replica on this machine, the points move into the trash
 * instead. */
static void keep_points(struct node_target *target)
{
    bool keeps = node_target_keeps_points(target);
    if ((keeps || vm_replica_has_pins(replica_of(target))) && is_placed_automatically(target))
        proceed(target, &PPN_FAILURE(PPN_ERROR_BUSY, "the replica still has recovery points"));
    else if (keeps)
        vm_replica_trash_points(replica_of(target), proceed, target);
    else
        proceed(target, NULL);
}

static void drop(struct node_target *target)
{
    struct ppn_failure failure;
    enum ppn_error error = node_target_drop(target, "its VM no longer needs it", &failure);
    proceed(target, error != PPN_OK ? &failure : NULL);
}

static void cancel(struct node_target *target)
{
    if (target->pull != NULL)
        node_pull_cancel(target->pull);
    if (stop_receiving(target)) {
        end_stream(target, NULL);
        return;
    }
    if (!target->fetching)
        return;
    node_files_cancel(target->flows->images, target);
    proceed(target, NULL);
}

static void begin(struct node_target *target, enum replica_target_work work)
{
    static step_fn *const summing[] = {fetch_image, sum, offer_checksums, NULL};
    static step_fn *const receiving[] = {fetch_image, begin_append, receive_increment, pull_pack,
                                         NULL};
    static step_fn *const applying[] = {apply, NULL};
    static step_fn *const dropping[] = {save_newer_state, keep_points, drop, NULL};
    static step_fn *const *const steps[] = {[REPLICA_TARGET_HASH] = summing,
                                            [REPLICA_TARGET_RECEIVE] = receiving,
                                            [REPLICA_TARGET_APPLY] = applying,
                                            [REPLICA_TARGET_DROP] = dropping};
    if (work == REPLICA_TARGET_CANCEL) {
        cancel(target);
    } else if (work != REPLICA_TARGET_NOTHING) {
        withdraw_checksums(target);
        target->state_saved &= work == REPLICA_TARGET_DROP;
        target->steps = steps[work];
        proceed(target, NULL);
    }
}

void node_target_order(struct node_target *target, const struct ppn_node_id *from,
                       const struct wire_replica *message)
{
    node_target_refresh(target);
    enum replica_target_work work =
        replica_target_order(&target->core, from, &message->order, node_replica_now_ms());
    if (work == REPLICA_TARGET_RECEIVE) {
        target->drop_failures = (struct ppn_streak){0}; /* the replica is wanted again */
        target->resync = message->resync;
        target->has_pack = message->has_pack;
        target->generation = replica_timeline_newest(&message->timeline);
    }
    if (message->order.kind == REPLICA_ASK && message->write_log != 0 && !target->core.reserved)
        node_target_log_open(&target->log, from, message->write_log);
    begin(target, work);
    if (work == REPLICA_TARGET_NOTHING || target->core.work != REPLICA_TARGET_NOTHING)
        answer(target, from, message->order.round);
}

void node_target_invalidate_ticket(struct node_target *target)
{
    node_target_log_stop(&target->log);
    node_target_snapshots_stop(&target->snapshots);
    withdraw_checksums(target);
    begin(target, replica_target_invalidate_ticket(&target->core));
    os_defer(target->flows->pool->loop, &target->settled);
}

static void on_settled(void *context)
{
    struct node_target *target = context;
    void (*reserved)(void *) = target->reserved;
    if (reserved == NULL || target->core.work != REPLICA_TARGET_NOTHING)
        return;
    target->reserved = NULL;
    reserved(target->reserved_context);
}

struct node_target *node_target_new(const struct node_flows *flows, struct vm_replicas *store,
                                    const struct ppn_request_id *vm)
{
    struct node_target *target = calloc(1, sizeof(*target));
    int64_t now_ms = node_replica_now_ms();
    if (target == NULL)
        return NULL;
    struct vm_replica_status status = vm_replica_status(vm_replica_find(store, vm));
    int64_t age_ms = os_clock_wall().unix_ms - status.origin.data_unix_ms;
    target->flows = flows;
    target->store = store;
    target->vm = *vm;
    target->source = status.origin.source;
    target->epoch = status.origin.epoch;
    target->disk_bytes = status.disk_bytes;
    (void)ppn_text_copy(target->name, sizeof(target->name), status.name);
    target->snapshots = (struct node_target_snapshots){.flows = flows,
                                                       .store = store,
                                                       .vm = *vm,
                                                       .name = target->name,
                                                       .source = &target->source,
                                                       .core = &target->core};
    target->log =
        (struct node_target_log){.flows = flows, .store = store, .vm = *vm, .name = target->name};
    node_target_recovery_init(&target->recovery, flows, store, vm);
    os_timer_init(&target->redial, flows->pool->loop, dial, target);
    os_closure_init(&target->settled, on_settled, target);
    replica_target_init(&target->core, node_replica_seed(), now_ms);
    target->core.data_ms = now_ms - (age_ms > 0 ? age_ms : 0);
    node_target_refresh(target);
    return target;
}

void node_target_free(struct node_target *target)
{
    node_target_recovery_stop(&target->recovery);
    node_target_log_stop(&target->log);
    node_target_snapshots_stop(&target->snapshots);
    node_pull_forget(target->pull);
    (void)stop_receiving(target);
    if (target->fetching)
        node_files_cancel(target->flows->images, target);
    vm_seeding_close(target->seeding);
    vm_replicas_detach(target->store, target);
    vm_replicas_detach(target->store, &target->snapshots);
    withdraw_checksums(target);
    os_defer_cancel(target->flows->pool->loop, &target->settled);
    free(target->routine.listed);
    free(target);
}
