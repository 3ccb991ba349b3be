// SPDX-License-Identifier: ISC
#include "services/replica/targets.h"

#include <string.h>

#include "lib/base/log.h"
#include "lib/base/step.h"
#include "lib/model/disk_layout.h"
#include "lib/model/vm_fields.h"
#include "lib/os/os_clock.h"
#include "node/images/images.h"
#include "node/keys/keys.h"
#include "node/pool/owners.h"
#include "node/tasks/tasks.h"
#include "node/vms/directory.h"
#include "pool/wire/vm.h"
#include "services/replica/replica_fit.h"
#include "services/replica/target_rewind.h"
#include "services/replica/target_times.h"
#include "vm/host/vm_host.h"
#include "vm/migrate/vm_departure.h"
#include "vm/replica/vm_replica.h"
#include "vm/replica/vm_replica_seed.h"
#include "vm/replica/vm_replica_space.h"

enum { LOOK_S = 5 };

struct node_target *node_targets_find(const struct node_targets *targets,
                                      const struct ppn_request_id *vm)
{
    struct node_target *target = targets->first;
    while (target != NULL && (target->gone || !ppn_request_id_equal(&target->vm, vm)))
        target = target->next;
    return target;
}

void node_targets_schedule_refresh(struct node_targets *targets)
{
    if (targets->first != NULL)
        os_timer_after(&targets->tick, ppn_ms(0));
}

void node_targets_connected(struct node_targets *targets, const struct ppn_node_id *member,
                            uint64_t boot)
{
    for (struct node_target *target = targets->first; target != NULL; target = target->next) {
        if (target->owner_boot == boot || !ppn_node_id_equal(&target->owner, member))
            continue;

        target->owner_boot = boot;
        replica_target_new_owner(&target->core, node_replica_now_ms());
        node_targets_schedule_refresh(targets);
    }
}

static struct node_target *add(struct node_targets *targets, const struct ppn_request_id *vm)
{
    struct node_target *target = node_target_new(targets->flows, targets->store, vm);
    if (target == NULL)
        return NULL;
    target->next = targets->first;
    targets->first = target;
    node_targets_schedule_refresh(targets);
    return target;
}

void node_targets_add(struct node_targets *targets, const struct ppn_request_id *vm)
{
    if (vm_replica_find(targets->store, vm) != NULL && node_targets_find(targets, vm) == NULL)
        (void)add(targets, vm); /* if this fails, the next ASK adds it */
}

/* ---- orders ---- */

/* `shown` is the VM as the member describes it, or NULL. */
static enum replica_right check_ownership(const struct node_flows *flows,
                                          const struct node_target *target,
                                          const struct ppn_node_id *member,
                                          const struct ppn_request_id *vm, uint64_t epoch,
                                          const struct node_vm *shown)
{
    const struct node_pool *pool = flows->pool;
    const struct ppn_ownership_record *record = node_owner_of(pool, vm);
    struct replica_claim claim = {.epoch = epoch};
    struct node_vm listed;
    if (record != NULL) {
        claim.record_epoch = record->epoch;
        claim.recorded = node_member_was(pool, member, &record->node);
    } else if (node_vm_by_id(flows->directory, vm, &listed) == PPN_OK &&
               node_vm_trusted(pool, &listed)) {
        claim.listed = ppn_node_id_equal(&listed.node, member);
        claim.listed_elsewhere = !claim.listed;
    }
    if (target != NULL) {
        claim.replica_epoch = target->epoch;
        claim.is_source = node_member_was(pool, member, &target->source);
    }
    if (shown != NULL && record == NULL) {
        if (node_vm_disowned(pool, shown))
            return REPLICA_NOT_OWNER;
        claim.assigned = claim.is_source || node_vm_assigned(pool, shown);
    }
    return replica_evaluate_claim(&claim);
}

static uint64_t limited_bytes(const struct node_targets *targets, const struct node_target *except)
{
    uint64_t sum = node_limited_pin_bytes(targets->flows, NULL);
    for (const struct node_target *target = targets->first; target != NULL; target = target->next)
        if (target != except && !target->gone &&
            !node_member_operates(targets->flows->pool, &target->source))
            sum += target->disk_bytes;
    return sum;
}

static bool is_encrypted(const struct node_target *target)
{
    const struct vm_replica *replica = vm_replica_find(target->store, &target->vm);
    const struct vm_record *record = replica != NULL ? vm_replica_status(replica).record : NULL;
    return record != NULL && record->config.demand.encrypted;
}

static bool is_sealed(const struct node_target *target)
{
    struct ppn_vm_lock lock = {0};
    memcpy(lock.key_id, target->key_id, sizeof(lock.key_id));
    return ppn_vm_lock_sealed(&lock);
}

/* Until its move has ended, the VM's old disk may become the replica (vm_replica_adopt). */
static bool is_leaving(const struct node_flows *flows, const struct ppn_request_id *vm)
{
    struct ppn_vm_info info;
    return node_tasks_holder(flows->tasks, vm) != NULL &&
           (vm_host_find(flows->host, vm, &info) || vm_host_left(flows->host, vm, &info));
}

/* A replica that was admitted only because of an old disk must be admitted again if that disk
 * cannot be used. */
static void give_up_seed(struct node_target *target)
{
    const struct vm_replica *replica = vm_replica_find(target->store, &target->vm);
    target->seeded = true;
    if (replica != NULL && vm_replica_status(replica).state == VM_REPLICA_EMPTY)
        target->disk_bytes = 0;
}

static void on_seeded(void *context, const struct ppn_failure *failure)
{
    struct node_target *target = context;
    if (failure != NULL) {
        ppn_log(PPN_LOG_WARN, "copy-seed", "vm=%s text=\"%s\"", target->name, failure->text);
        give_up_seed(target);
    }

    vm_seeding_close(target->seeding);
    target->seeding = NULL;
    target->core.report_ms = node_replica_now_ms();
}

static uint64_t seed_bytes(const struct node_targets *targets, const struct node_target *target,
                           const struct ppn_vm_info *info)
{
    const struct vm_replica *replica = vm_replica_find(targets->store, &info->id);
    if ((target != NULL && target->seeded) ||
        (replica != NULL && vm_replica_status(replica).state != VM_REPLICA_EMPTY))
        return 0;
    return vm_replica_seed_bytes(targets->flows->host, &info->id, &info->config,
                                 ppn_vm_epoch(&info->ownership));
}

/* A machine that returns after a takeover has most of the VM's data on the old disk in its trash.
 * It reads one such disk at a time, and the source waits until it is done. */
static enum ppn_error seed(const struct node_targets *targets, struct node_target *target,
                           uint64_t bytes, struct ppn_failure *failure)
{
    struct vm_replica *replica = vm_replica_find(target->store, &target->vm);
    const struct node_target *busy = targets->first;
    while (busy != NULL && busy->seeding == NULL)
        busy = busy->next;

    if (target->seeding == NULL)
        vm_replica_expect_seed(replica, bytes);
    target->seeded |= bytes == 0 || busy == NULL;
    if (bytes > 0 && busy == NULL) {
        node_replica_log_step(target->name, "seed", false);
        target->seeding = vm_replica_seed(replica, on_seeded, target);
    }

    if (bytes == 0 && target->seeding == NULL)
        return PPN_OK;
    return ppn_fail_with(failure, PPN_ERROR_BUSY, PPN_CAUSE(COPY_PREPARING),
                         "%s is reading its old disk", target->flows->pool->name);
}

static struct node_replica_offer offer_of(const struct node_targets *targets,
                                          const struct node_vm *shown, uint64_t image_bytes)
{
    const struct ppn_request_id *vm = &shown->info.id;
    const struct node_target *target = node_targets_find(targets, vm);

    return (struct node_replica_offer){
        .source = &shown->node,
        .info = &shown->info,
        .image_bytes = image_bytes,
        .held_bytes = target != NULL ? target->disk_bytes : 0,
        .seed_bytes = seed_bytes(targets, target, &shown->info),
        .limited_bytes = limited_bytes(targets, target),
        .claimed_bytes = vm_replica_claimed_bytes(vm_replica_find(targets->store, vm)),
        .has_pin = node_limited_pin_bytes(targets->flows, vm) > 0};
}

enum ppn_error node_targets_check_update(const struct node_targets *targets,
                                         const struct ppn_request_id *vm,
                                         struct ppn_failure *failure)
{
    const struct node_target *target = node_targets_find(targets, vm);
    struct node_vm listed;
    if (target == NULL || node_vm_by_id(targets->flows->directory, vm, &listed) != PPN_OK)
        return PPN_OK;

    struct node_replica_offer offer = offer_of(targets, &listed, target->image_bytes);
    return node_replica_admit(targets->flows, &offer, failure);
}

static enum ppn_error admit(struct node_targets *targets, const struct node_vm *shown,
                            const struct wire_replica *message, struct ppn_failure *failure)
{
    const struct ppn_vm_config *config = &shown->info.config;
    const struct node_pool *pool = targets->flows->pool;
    struct node_target *target = node_targets_find(targets, &message->vm);
    struct vm_replica *replica;
    struct ppn_failure cause;
    struct node_replica_offer offer = offer_of(targets, shown, message->image_bytes);
    if (target != NULL && !config->demand.encrypted && is_encrypted(target))
        return ppn_fail_with(
            failure, PPN_ERROR_REFUSED, PPN_NEXT(LIST_COPIES, pool->name),
            "%s has an encrypted replica of it, and accepts no unencrypted one; see {next}",
            pool->name);
    if (target != NULL && !ppn_config_sealed(config) && is_sealed(target))
        return ppn_fail_with(
            failure, PPN_ERROR_REFUSED, PPN_NEXT(LIST_COPIES, pool->name),
            "%s has a sealed replica of it, and accepts no unsealed one; see {next}", pool->name);
    if (is_leaving(targets->flows, &message->vm))
        return ppn_fail(failure, PPN_ERROR_BUSY, "%s still has the old disk", pool->name);
    if (node_replica_admit(targets->flows, &offer, failure) != PPN_OK)
        return failure->code;
    if (vm_replica_open(targets->store, &message->vm, config, &replica, &cause) != PPN_OK)
        return ppn_fail_with(failure, cause.code, cause.advice, "%s refuses a replica: %s",
                             pool->name, cause.text);
    vm_replica_expect_data(replica, shown->info.status.data_bytes);
    if (target == NULL)
        target = add(targets, &message->vm);
    if (target == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "%s is out of memory", pool->name);
    if (!ppn_node_id_equal(&target->source, &shown->node))
        node_target_invalidate_ticket(target);
    if (ppn_disks_total_bytes(&config->demand) > offer.held_bytes) {
        target->disk_bytes = ppn_disks_total_bytes(&config->demand);
        node_tell_self(pool);
    }
    target->source = shown->node;
    target->epoch = message->order.epoch;
    target->round = message->order.round;
    target->routine_round = node_routine_is_abbreviated(message) ? message->order.round : 0;
    node_routine_remember(&target->routine, message);
    target->image_hash = config->demand.image_hash;
    memcpy(target->cds, config->demand.cds, sizeof(target->cds));
    if ((config->demand.encrypted && (node_rights(pool) & PPN_RIGHT_RENTED) != 0) ||
        ppn_config_sealed(config))
        memset(target->cds, 0, sizeof(target->cds)); /* a takeover empties its CD drives */
    target->file_bytes = ppn_vm_image_bytes(config);
    memcpy(target->key_id, config->lock.key_id, sizeof(target->key_id));
    target->image_bytes = message->image_bytes;
    memcpy(target->name, config->name, sizeof(target->name));
    return seed(targets, target, offer.seed_bytes, failure);
}

static bool read_listed(const struct node_target *target, const struct wire_replica *message,
                        struct ppn_vm_info *info)
{
    static struct ppn_publications publications;
    uint64_t digest;
    uint32_t count = 0;
    struct ppn_slice listed =
        node_routine_listing(target != NULL ? &target->routine : NULL, message);
    return listed.size > 0 &&
           wire_vm_list_decode(listed, &digest, info, 1, &count, &publications) == PPN_OK &&
           count == 1 && ppn_request_id_equal(&info->id, &message->vm) &&
           ppn_vm_epoch(&info->ownership) == message->order.epoch;
}

static enum ppn_error check_right(const struct node_pool *pool, enum replica_right right,
                                  struct ppn_failure *failure)
{
    if (right == REPLICA_TOO_EARLY)
        return ppn_fail(failure, PPN_ERROR_BUSY, "%s does not know yet which machine has the VM",
                        pool->name);
    if (right == REPLICA_NOT_OWNER)
        return ppn_fail(failure, PPN_ERROR_REFUSED,
                        "%s refuses a replica: its records say that another machine has the VM",
                        pool->name);
    return PPN_OK;
}

/* A stolen source must not write the replica's VM record, because a takeover unlocks the disk for
 * whatever that record boots. The refusal is BUSY, so that the source keeps this target and
 * retries. */
static enum ppn_error check_home(const struct node_flows *flows, const struct ppn_node_id *source,
                                 bool encrypted, struct ppn_failure *failure)
{
    if (!encrypted || node_keys_allows(flows->keys, source, failure) == PPN_OK)
        return PPN_OK;
    failure->code = PPN_ERROR_BUSY;
    return PPN_ERROR_BUSY;
}

/* A refusal must describe the replica too, or the source concludes that it has none. */
static void describe_replica(struct node_target *target, struct replica_state *state)
{
    node_target_refresh(target);
    state->point = target->core.point;
    state->complete = target->core.complete;
    state->filled_bytes = target->core.filled_bytes;
    state->age_ms = replica_target_reported_age_ms(&target->core, node_replica_now_ms());
}

void node_targets_order(struct node_targets *targets, const struct ppn_node_id *from,
                        const struct wire_replica *message)
{
    const struct node_flows *flows = targets->flows;
    const struct replica_order *order = &message->order;
    struct node_target *target = node_targets_find(targets, &message->vm);
    struct node_vm shown = {.node = *from};
    struct wire_replica refusal = {.vm = message->vm,
                                   .state = {.answer = REPLICA_REFUSED, .round = order->round}};
    struct ppn_failure *failure = &refusal.state.failure;
    bool asks = order->kind == REPLICA_ASK;
    bool brings_data = order->kind == REPLICA_CHECKSUMS || order->kind == REPLICA_UPDATE;
    if (asks && !read_listed(target, message, &shown.info))
        return;
    enum replica_right right =
        check_ownership(flows, target, from, &message->vm, order->epoch, asks ? &shown : NULL);
    bool encrypted = asks ? shown.info.config.demand.encrypted
                          : brings_data && target != NULL &&
                                !ppn_all_zero(target->key_id, sizeof(target->key_id));

    if (target != NULL && (right == REPLICA_OWNER || (right == REPLICA_TOO_EARLY &&
                                                      ppn_node_id_equal(from, &target->source))))
        describe_replica(target, &refusal.state);

    if (target == NULL && !asks) {
        refusal.state.answer = REPLICA_ABSENT;
    } else if (check_right(flows->pool, right, failure) == PPN_OK &&
               check_home(flows, from, encrypted, failure) == PPN_OK) {
        if (target != NULL &&
            node_target_check_timeline(target, &message->timeline, failure) != PPN_OK) {
            refusal.state.answer = REPLICA_REFUSED;
        } else if (brings_data && order->round != target->round) {
            /* The ticket of a PROBE is valid only for DROP, because the free space has not been
             * checked. */
            refusal.state.answer = REPLICA_IDLE;
        } else if (!asks || (target != NULL && target->core.reserved) ||
                   admit(targets, &shown, message, failure) == PPN_OK) {
            node_target_order(node_targets_find(targets, &message->vm), from, message);
            return;
        }
    }
    node_replica_send(flows, from, &refusal);
}

/* Snapshots can use any amount of space. So a source without `operate`, which has a quota, cannot
 * replicate them. */
void node_targets_snapshots(struct node_targets *targets, const struct ppn_node_id *from,
                            const struct wire_replica *message)
{
    struct node_target *target = node_targets_find(targets, &message->vm);
    struct node_member owner;
    if (target != NULL && ppn_node_id_equal(from, &target->source) &&
        node_targets_owner(target, &owner) && ppn_node_id_equal(from, &owner.id) &&
        node_member_operates(targets->flows->pool, from) &&
        node_target_check_timeline(target, &message->timeline, NULL) == PPN_OK)
        node_target_snapshots_order(&target->snapshots, message);
}

/* ---- periodic review ---- */

bool node_targets_owner(const struct node_target *target, struct node_member *owner)
{
    const struct node_pool *pool = target->flows->pool;
    const struct ppn_ownership_record *record = node_owner_of(pool, &target->vm);
    struct node_vm listed;
    if (record != NULL)
        return record->kind != PPN_OWNERSHIP_LOST && node_member_now(pool, &record->node, owner);
    if (node_vm_by_id(target->flows->directory, &target->vm, &listed) == PPN_OK &&
        node_vm_trusted(pool, &listed))
        return node_member_by_id(pool, &listed.node, owner);
    return node_member_now(pool, &target->source, owner);
}

/* Returns why the replica should be deleted, or NULL. After a claim, the replica may be newer than
 * the VM. An ended ownership record does not prove that a user removed the VM, because a node also
 * ends the record of a VM whose folder it has lost. Only DROP proves that. */
static const char *why_unneeded(const struct node_target *target, bool has_owner)
{
    const struct node_flows *flows = target->flows;
    const struct ppn_ownership_record *record = node_owner_of(flows->pool, &target->vm);
    struct vm_replica_status status =
        vm_replica_status(vm_replica_find(target->store, &target->vm));
    struct ppn_vm_info here;
    bool ended = record != NULL && record->ended_unix_ms != 0;
    if ((status.state == VM_REPLICA_EMPTY || status.state == VM_REPLICA_PARTIAL) &&
        (!has_owner || ended))
        return "it was never finished";
    if (record == NULL || ended)
        return NULL;
    if (record->kind != PPN_OWNERSHIP_CLAIM && vm_host_find(flows->host, &target->vm, &here) &&
        ppn_vm_epoch(&here.ownership) == record->epoch && here.status.state != PPN_VM_DAMAGED &&
        node_member_was(flows->pool, &flows->pool->identity.id, &record->node))
        return "its VM is on this machine now";
    return NULL;
}

static void on_points_trashed(void *context, const struct ppn_failure *failure)
{
    const struct node_target *target = context;
    if (failure != NULL)
        ppn_log(PPN_LOG_WARN, "copy-failed", "vm=%s text=\"%s\"", target->name, failure->text);
}

/* Returns false if the replica stays until a later refresh. */
static bool drop_unneeded(struct node_target *target, const char *why)
{
    struct vm_replica *replica = vm_replica_find(target->store, &target->vm);
    struct ppn_failure failure;
    if (!node_target_keeps_points(target))
        return node_target_drop(target, why, &failure) == PPN_OK;

    if (!vm_replica_status(replica).busy)
        vm_replica_trash_points(replica, on_points_trashed, target);
    return false;
}

static void maintain(struct node_target *target, int64_t now_ms)
{
    const struct node_pool *pool = target->flows->pool;
    const struct ppn_ownership_record *record = node_owner_of(pool, &target->vm);
    struct replica_target *core = &target->core;
    struct wire_replica message = {.vm = target->vm};
    struct node_member owner;
    bool has_owner = node_targets_owner(target, &owner);
    memcpy(message.name, target->name, sizeof(message.name));
    if (!ppn_node_id_is_zero(&core->asker) &&
        (!has_owner || !ppn_node_id_equal(&owner.id, &core->asker)))
        node_target_invalidate_ticket(target);
    const char *why = why_unneeded(target, has_owner);
    if (why != NULL && !core->reserved && core->work == REPLICA_TARGET_NOTHING &&
        drop_unneeded(target, why))
        return;
    if (record != NULL && record->epoch != target->owner_epoch) {
        target->owner_epoch = record->epoch;
        replica_target_new_owner(core, now_ms);
    }
    if (has_owner && !ppn_node_id_equal(&owner.id, &target->owner)) {
        if (!ppn_node_id_is_zero(&target->owner))
            replica_target_new_owner(core, now_ms);
        target->owner = owner.id;
    }
    if (has_owner && !ppn_node_id_equal(&owner.id, &pool->identity.id) &&
        node_member_alive(pool, &owner.id) &&
        replica_target_report_due(core, now_ms, &message.state))
        node_replica_send(target->flows, &owner.id, &message);
}

static void on_tick(void *context)
{
    struct node_targets *targets = context;
    int64_t now_ms = node_replica_now_ms(), next_ms = now_ms + (int64_t)LOOK_S * 1000;
    for (struct node_target **at = &targets->first, *target; (target = *at) != NULL;) {
        if (!target->gone)
            node_target_refresh(target);
        if (!target->gone && targets->flows->pool->phase == NODE_MEMBER)
            maintain(target, now_ms);
        if (target->core.report_ms > now_ms && target->core.report_ms < next_ms)
            next_ms = target->core.report_ms;
        if (target->gone && target->reserved == NULL) {
            *at = target->next;
            node_target_free(target);
        } else {
            at = &target->next;
        }
    }
    node_target_times_store(targets->flows->pool->store, targets->first);
    if (targets->first != NULL)
        os_timer_after(&targets->tick, ppn_ms(next_ms - now_ms));
}

static void on_changed(void *context, const struct ppn_request_id *id)
{
    struct node_targets *targets = context;
    struct node_target *target = node_targets_find(targets, id);
    const struct vm_replica *replica = vm_replica_find(targets->store, id);
    int64_t now_ms = node_replica_now_ms();

    if (target != NULL)
        target->core.report_ms = now_ms;
    if (target != NULL && replica != NULL) { /* a disk that was restored has older data */
        int64_t age_ms = os_clock_wall().unix_ms - vm_replica_status(replica).origin.data_unix_ms;
        if (now_ms - age_ms < target->core.data_ms)
            target->core.data_ms = now_ms - age_ms;
    }
    node_targets_schedule_refresh(targets);
}

/* The image is removed so that the next round fetches it again. */
static void on_image_ruined(void *context, const struct ppn_hash *image)
{
    const struct node_targets *targets = context;
    (void)!image_store_remove(node_images_store(targets->flows->images), image, false, NULL);
}

enum ppn_error node_targets_open(struct node_targets *targets, const struct node_flows *flows,
                                 struct ppn_failure *failure)
{
    struct vm_replicas_config config = {.host = flows->host,
                                        .changed = on_changed,
                                        .image_ruined = on_image_ruined,
                                        .context = targets};
    const struct vm_replica *replica;
    targets->flows = flows;
    os_timer_init(&targets->tick, flows->pool->loop, on_tick, targets);
    enum ppn_error error = vm_replicas_open(&config, &targets->store, failure);
    if (error == PPN_OK)
        node_target_times_restore(flows->pool->store, targets->store);
    for (uint32_t i = 0; error == PPN_OK && (replica = vm_replicas_at(targets->store, i)); i++) {
        struct ppn_request_id id = vm_replica_status(replica).id;
        if (add(targets, &id) == NULL)
            error = ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    }
    return error;
}

void node_targets_close(struct node_targets *targets)
{
    for (struct node_target *target; (target = targets->first) != NULL;) {
        targets->first = target->next;
        node_target_free(target);
    }
    vm_replicas_close(targets->store);
    os_timer_stop(&targets->tick);
}
