// SPDX-License-Identifier: ISC
#include "node/vms/outbound_lan.h"
#include "node/vms/pool_cpu.h"
#include "node/vms/spawn/spawn_target.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/model/disk.h"
#include "lib/model/disk_layout.h"
#include "lib/base/number.h"
#include "lib/base/step.h"
#include "lib/model/vm_fields.h"
#include "node/images/images.h"
#include "node/images/vm_files.h"
#include "node/pool/pool.h"
#include "node/vms/assignment.h"
#include "node/vms/spawn/spawn.h"
#include "node/vms/spawn/spawn_encrypted.h"
#include "node/vms/spawn/spawn_room_internal.h"
#include "lib/os/os_clock.h"
#include "placement/placement.h"
#include "vm/core/vm.h"
#include "vm/host/vm_preparation.h"
#include "pool/wire/vm.h"

/* An action of the core that is in progress. */
enum work_kind { WORK_IMAGE, WORK_DISK, WORK_LAUNCH, WORK_RELEASE };

struct work {
    struct node_spawn_target *target;
    struct work *next;
    enum work_kind kind;
    struct ppn_request_id id;
    struct ppn_node_id origin;
    uint32_t attempt;
    struct ppn_vm_spec spec; /* IMAGE, DISK: user_data owned */
    bool emulated;
    uint32_t percent;
    struct os_timer look; /* DISK */
};

static void free_work(struct work *work)
{
    struct work **at = &work->target->works;
    while (*at != work)
        at = &(*at)->next;
    *at = work->next;
    os_timer_stop(&work->look);
    free(work->spec.user_data);
    free(work);
}

static void look_at_disk(void *context);

static struct work *new_work(struct node_spawn_target *target, enum work_kind kind,
                             const struct fleet_action *action)
{
    struct work *work = calloc(1, sizeof(*work));
    if (work == NULL) {
        node_fatal(target->pool, "requests", "out of memory");
        return NULL;
    }
    work->target = target;
    work->kind = kind;
    work->id = action->request;
    work->origin = action->origin;
    work->attempt = action->attempt;
    os_timer_init(&work->look, target->pool->loop, look_at_disk, work);
    work->next = target->works;
    target->works = work;
    return work;
}

static struct work *find_work(struct node_spawn_target *target, const struct ppn_request_id *id,
                              enum work_kind kind)
{
    for (struct work *work = target->works; work != NULL; work = work->next) {
        if (work->kind == kind && ppn_request_id_equal(&work->id, id))
            return work;
    }
    return NULL;
}

static void answer(struct node_spawn_target *target, enum fleet_event_kind kind,
                   const struct fleet_action *action, enum ppn_error code, const char *reason)
{
    struct fleet_event event = {.kind = kind,
                                .request = action->request,
                                .origin = action->origin,
                                .attempt = action->attempt,
                                .code = code,
                                .reason = reason};
    node_spawn_event(target->spawn, &event);
}

/* Reports the result to the core and frees the work. */
static void end_work(struct work *work, const struct ppn_failure *failure)
{
    static const enum fleet_event_kind answers[] = {
        [WORK_IMAGE] = FLEET_EVENT_WORK_DONE,
        [WORK_DISK] = FLEET_EVENT_WORK_DONE,
        [WORK_LAUNCH] = FLEET_EVENT_LAUNCHED,
        [WORK_RELEASE] = FLEET_EVENT_RELEASED,
    };
    struct fleet_event event = {.kind = answers[work->kind],
                                .request = work->id,
                                .origin = work->origin,
                                .attempt = work->attempt};
    if (failure != NULL)
        node_spawn_explain(&event, failure);
    node_spawn_event(work->target->spawn, &event);
    free_work(work);
}

static void working(struct work *work, enum fleet_step step, uint32_t percent)
{
    struct fleet_event event = {.kind = FLEET_EVENT_WORKING,
                                .request = work->id,
                                .origin = work->origin,
                                .attempt = work->attempt,
                                .step = step,
                                .percent = percent};
    node_spawn_event(work->target->spawn, &event);
}

/* Whether the authenticated sender signed that this node is to run the VM. */
static bool is_assigned_by(const struct node_pool *pool, const struct fleet_action *action,
                           const struct ppn_vm_spec *spec)
{
    struct node_assignment_about about = {&pool->network, &spec->id, spec->config.name,
                                          spec->config.group, &pool->identity.id};
    return ppn_node_id_equal(&spec->ownership.assignment.owner, &action->origin) &&
           spec->ownership.assignment.attempt == action->attempt &&
           node_assignment_check(&about, &spec->ownership.assignment);
}

/* Ids are not secret. A member must not get access to another member's VM by using its id.
 * A VM that has moved here is no request's any more: a late CANCEL must not remove it. */
static bool is_of_another(const struct node_spawn_target *target, const struct fleet_action *action)
{
    const struct node_pool *pool = target->pool;
    struct ppn_vm_info info;
    for (const struct work *work = target->works; work != NULL; work = work->next) {
        if (ppn_request_id_equal(&work->id, &action->request) &&
            !ppn_node_id_equal(&work->origin, &action->origin))
            return true;
    }
    return vm_host_find(target->host, &action->request, &info) &&
           (ppn_vm_epoch(&info.ownership) > 1 ||
            !node_assignment_is_of(&info.ownership, &pool->identity.id, &action->origin));
}

static uint64_t data_disk_bytes(const struct ppn_demand *demand)
{
    return ppn_disks_total_bytes(demand) - demand->disk_bytes;
}

static uint64_t reserved_disk(const struct work *work)
{
    struct fleet_hold_view hold;
    uint32_t cursor = 0;
    while (fleet_hold_next(node_spawn_core(work->target->spawn), &cursor, &hold))
        if (ppn_request_id_equal(&hold.id, &work->id) &&
            ppn_node_id_equal(&hold.origin, &work->origin))
            return hold.reserve.disk_bytes;
    return 0;
}

/* A request that 0.2.0 stored names no firmware. The image's mark decides, once the image is here. */
static void default_firmware(struct node_spawn_target *target, struct ppn_demand *demand)
{
    if (demand->has_firmware)
        return;
    const struct image *image =
        image_store_by_hash(node_images_store(target->images), &demand->image_hash);
    if (image != NULL)
        demand->firmware = image->facts.firmware;
}

/* A request never brings a key. With that of another VM, the seed of this one would open the other
 * disk to the asker's SSH keys. */
static bool asks_for_new_key(const struct ppn_vm_config *config)
{
    return ppn_all_zero((const uint8_t *)&config->lock, sizeof(config->lock)) &&
           (config->demand.encrypted || !config->demand.sealed);
}

/* Whether the VM may come here, and what it takes; if not, why. */
static enum ppn_error check_fit(struct node_spawn_target *target, const struct fleet_action *action,
                                struct fleet_reserve *reserve, struct ppn_failure *why)
{
    static struct ppn_vm_spec spec;
    static struct ppn_profile profile;
    struct placement_node self;
    struct ppn_load load;
    struct placement_verdict verdict;
    struct node_member asker;
    if (is_of_another(target, action))
        return ppn_fail(why, PPN_ERROR_CONFLICT, "it already has a VM with this id");
    if (wire_spec_decode(action->spec, &spec) != PPN_OK ||
        !ppn_request_id_equal(&spec.id, &action->request) || !asks_for_new_key(&spec.config) ||
        !is_assigned_by(target->pool, action, &spec))
        return ppn_fail(why, PPN_ERROR_INVALID, "the request is malformed");
    if (node_spec_lost_secrets(&spec)) {
        *why = *NODE_SECRETS_LOST;
        return why->code;
    }
    if (node_spawn_check_open(target->pool, target->host, why) != PPN_OK)
        return why->code;
    if (!node_member_by_id(target->pool, &action->origin, &asker))
        return ppn_fail(why, PPN_ERROR_UNAUTHORIZED, "the requesting node is not a member");
    default_firmware(target, &spec.config.demand);
    struct placement_request request = {
        .demand = &spec.config.demand, .asker_rights = asker.rights, .suggests_thin = true};
    node_spawn_target_describe(target, &self, &profile, &load);
    if (placement_fit(&self, &request, &verdict) != PLACEMENT_FITS) {
        placement_refuse(&self, &request, &verdict, why);
        return PPN_ERROR_REFUSED;
    }
    if (node_outbound_choose_lan(target->pool, target->host, &action->origin,
                                 spec.config.demand.node[0] != '\0', &spec.config.demand.firewall,
                                 why) != PPN_OK)
        return PPN_ERROR_REFUSED;
    *reserve = node_room_need(&verdict, &spec.config.demand);
    struct node_share_ask ask = {.member = &action->origin, .vm = &spec.id, .wanted = *reserve};
    ask.wanted.disk_bytes = verdict.disk_full_bytes; /* a share limits how far VMs can grow */
    if (spec.config.demand.disk_default)
        reserve->disk_bytes = node_room_default_disk(target, ask, data_disk_bytes(&spec.config.demand));
    return node_room_fits_share(target, &ask, why) ? PPN_OK : PPN_ERROR_REFUSED;
}

static void fit(struct node_spawn_target *target, const struct fleet_action *action)
{
    struct ppn_failure why = {0};
    struct fleet_event event = {.kind = FLEET_EVENT_FIT,
                                .request = action->request,
                                .origin = action->origin,
                                .attempt = action->attempt};
    event.code = check_fit(target, action, &event.reserve, &why);
    if (event.code != PPN_OK)
        node_spawn_explain(&event, &why);
    node_spawn_event(target->spawn, &event);
}

static void on_prepared(void *context, const struct ppn_request_id *id,
                        const struct ppn_failure *failure)
{
    struct node_spawn_target *target = context;
    struct work *work = find_work(target, id, WORK_DISK);
    if (work == NULL)
        return;
    end_work(work, failure);
}

/* An encrypted VM gets a copy of its image. Without news, a long copy would be given up. */
static void look_at_disk(void *context)
{
    struct work *work = context;
    uint32_t percent = vm_preparation_percent(work->target->host, &work->id);
    os_timer_after(&work->look, ppn_seconds(1));
    if (percent <= work->percent)
        return;
    work->percent = percent;
    working(work, FLEET_STEP_DISK, percent);
}

static void default_cpu(const struct node_pool *pool, bool emulated, struct ppn_demand *demand)
{
    struct vm_cpu_pool cpus = node_pool_cpu(pool);

    demand->cpu_profile = vm_cpu_default_profile(demand);
    if (demand->cpu_type == PPN_CPU_DEFAULT && !emulated)
        demand->cpu_type = vm_cpu_default_type(&cpus, pool->profile.cpu_type);
}

static void make_disk(struct work *work)
{
    struct node_spawn_target *target = work->target;
    struct node_pool *pool = target->pool;
    struct ppn_failure failure = {0};
    struct vm_prepare prepare = {
        .spec = &work->spec,
        .kvm = !work->emulated,
        .isolation = work->emulated ? PPN_ISOLATION_TCG : pool->profile.isolation_max,
        .created_unix_ms = os_clock_wall().unix_ms,
        .done = on_prepared,
        .context = target,
    };
    struct ppn_demand *demand = &work->spec.config.demand;
    uint64_t granted = demand->disk_default ? ppn_disk_default(ppn_minus(reserved_disk(work), data_disk_bytes(demand))) : 0;
    if (granted > demand->disk_bytes)
        demand->disk_bytes = granted;
    default_firmware(target, demand);
    default_cpu(pool, work->emulated, demand);
    work->spec.ownership.node = pool->identity.id; /* is_assigned_by has verified it */
    work->kind = WORK_DISK;
    work->percent = 0;
    if (demand->encrypted)
        os_timer_after(&work->look, ppn_seconds(1));
    working(work, FLEET_STEP_DISK, 0);
    if (vm_host_prepare(target->host, &prepare, &failure) == PPN_OK)
        return;
    end_work(work, &failure);
}

static void on_image_progress(void *context, uint64_t done_bytes, uint64_t total_bytes)
{
    struct work *work = context;
    uint32_t percent = total_bytes > 0 ? (uint32_t)(done_bytes * 100 / total_bytes) : 0;
    if (percent == work->percent)
        return;
    work->percent = percent;
    working(work, FLEET_STEP_IMAGE, percent);
}

static void on_image(void *context, const struct ppn_failure *failure)
{
    struct work *work = context;
    if (failure == NULL) {
        make_disk(work);
        return;
    }
    end_work(work, failure);
}

static bool take_spec(struct work *work, struct ppn_slice bytes)
{
    enum ppn_error error = wire_spec_decode(bytes, &work->spec);
    const uint8_t *borrowed = work->spec.user_data;
    work->spec.user_data = NULL;
    if (error != PPN_OK || work->spec.user_data_size == 0)
        return error == PPN_OK;
    work->spec.user_data = malloc(work->spec.user_data_size);
    if (work->spec.user_data != NULL)
        memcpy(work->spec.user_data, borrowed, work->spec.user_data_size);
    return work->spec.user_data != NULL;
}

static bool has_same_files(const struct ppn_demand *a, const struct ppn_demand *b)
{
    for (uint32_t i = 0; i < PPN_CDS; i++)
        if (!ppn_hash_equal(&a->cds[i].hash, &b->cds[i].hash))
            return false;
    return ppn_hash_equal(&a->image_hash, &b->image_hash);
}

/* Only a few fetches run at once. A member without `operate` must not use all of them. */
static bool fetches_another(const struct work *work)
{
    const struct node_pool *pool = work->target->pool;
    if (ppn_node_id_equal(&work->origin, &pool->identity.id) ||
        node_member_operates(pool, &work->origin))
        return false;
    for (const struct work *other = work->target->works; other != NULL; other = other->next) {
        if (other->kind == WORK_IMAGE && ppn_node_id_equal(&other->origin, &work->origin) &&
            !has_same_files(&other->spec.config.demand, &work->spec.config.demand))
            return true;
    }
    return false;
}

static void prepare(struct node_spawn_target *target, const struct fleet_action *action)
{
    struct node_pool *pool = target->pool;
    struct work *work = find_work(target, &action->request, WORK_IMAGE);
    if (work != NULL || find_work(target, &action->request, WORK_DISK) != NULL)
        return;
    work = new_work(target, WORK_IMAGE, action);
    if (work == NULL)
        return;
    if (!take_spec(work, action->spec)) {
        end_work(work, &PPN_FAILURE(PPN_ERROR_INVALID, "the request is malformed"));
        return;
    }
    struct ppn_vm_info made;
    if (node_spec_lost_secrets(&work->spec) && !vm_host_find(target->host, &work->spec.id, &made)) {
        end_work(work, NODE_SECRETS_LOST);
        return;
    }
    const struct ppn_demand *demand = &work->spec.config.demand;
    work->emulated = placement_emulated(&pool->profile, demand);
    if (!node_files_lacking(target->images, demand)) {
        make_disk(work);
        return;
    }
    if (fetches_another(work)) {
        end_work(
            work,
            &PPN_FAILURE(
                PPN_ERROR_BUSY,
                "it is still fetching another image for you; try again when that has finished"));
        return;
    }
    /* A member without `operate` must not be able to fill the disk with parts. */
    struct node_fetch_caller caller = {.context = work,
                                       .progress = on_image_progress,
                                       .done = on_image,
                                       .keep =
                                           ppn_node_id_equal(&work->origin, &pool->identity.id) ||
                                           node_member_operates(pool, &work->origin)};
    working(work, FLEET_STEP_IMAGE, 0);
    node_files_fetch(target->images, demand, &work->origin, &caller);
}

static void launch(struct node_spawn_target *target, const struct fleet_action *action)
{
    struct vm_host *host = target->host;
    struct ppn_vm_info info;
    if (!vm_host_find(host, &action->request, &info)) {
        answer(target, FLEET_EVENT_LAUNCHED, action, PPN_ERROR_NOT_FOUND,
               "the prepared VM is gone");
        return;
    }
    if (info.status.state == PPN_VM_TRASHED || info.status.state == PPN_VM_DAMAGED) {
        answer(target, FLEET_EVENT_LAUNCHED, action, PPN_ERROR_NOT_FOUND,
               "the VM was removed, or its record is damaged");
        return;
    }
    if (info.status.state == PPN_VM_RUNNING || info.status.state == PPN_VM_PAUSED ||
        info.status.state == PPN_VM_STOPPING || info.status.state == PPN_VM_STOPPED) {
        answer(target, FLEET_EVENT_LAUNCHED, action, PPN_OK, NULL);
        return;
    }
    if (find_work(target, &action->request, WORK_LAUNCH) != NULL ||
        new_work(target, WORK_LAUNCH, action) == NULL || info.status.state == PPN_VM_STARTING ||
        info.status.state == PPN_VM_WAITING)
        return;
    enum ppn_error error = vm_host_start(host, &action->request);
    if (error == PPN_OK)
        return;
    struct work *work = find_work(target, &action->request, WORK_LAUNCH);
    if (work != NULL)
        end_work(work, error != PPN_OK ? &(struct ppn_failure){.code = error} : NULL);
}

static void release(struct node_spawn_target *target, const struct fleet_action *action)
{
    struct work *fetching = find_work(target, &action->request, WORK_IMAGE);
    struct work *launching = find_work(target, &action->request, WORK_LAUNCH);
    if (is_of_another(target, action)) {
        answer(target, FLEET_EVENT_RELEASED, action, PPN_OK, NULL);
        return;
    }
    if (fetching != NULL) {
        node_files_cancel(target->images, fetching);
        free_work(fetching);
    }
    if (launching != NULL)
        free_work(launching);
    if (find_work(target, &action->request, WORK_RELEASE) == NULL &&
        new_work(target, WORK_RELEASE, action) == NULL)
        return;
    enum ppn_error error = vm_host_disown(target->host, &action->request, NULL);
    struct work *work = find_work(target, &action->request, WORK_RELEASE);
    if (error != PPN_OK && work != NULL)
        end_work(work, NULL);
}

static void vm_gone(struct node_spawn_target *target, const struct ppn_request_id *id)
{
    struct work *releasing = find_work(target, id, WORK_RELEASE);
    struct work *launching = find_work(target, id, WORK_LAUNCH);
    struct fleet_event event = {.kind = FLEET_EVENT_VM_REMOVED, .request = *id};
    if (launching != NULL)
        free_work(launching);
    if (releasing != NULL)
        end_work(releasing, NULL);
    else
        node_spawn_event(target->spawn, &event);
}

void node_spawn_target_vm(struct node_spawn_target *target, const struct ppn_request_id *id,
                          const struct ppn_vm_info *info)
{
    if (info == NULL) {
        vm_gone(target, id);
        return;
    }
    struct work *launching = find_work(target, id, WORK_LAUNCH);
    if (launching == NULL)
        return;
    if (info->status.state == PPN_VM_RUNNING || info->status.state == PPN_VM_PAUSED)
        end_work(launching, NULL);
    else if (info->status.state == PPN_VM_FAILED || info->status.state == PPN_VM_STOPPED)
        end_work(
            launching,
            PPN_ADVISED(PPN_ERROR_REFUSED, ppn_advice_unpack(&info->status.reason_advice), "%s",
                        info->status.reason[0] != '\0' ? info->status.reason : "it did not start"));
}

void node_spawn_target_act(struct node_spawn_target *target, const struct fleet_action *action)
{
    if (action->kind == FLEET_DO_CHECK_FIT)
        fit(target, action);
    else if (action->kind == FLEET_DO_PREPARE)
        prepare(target, action);
    else if (action->kind == FLEET_DO_LAUNCH)
        launch(target, action);
    else if (action->kind == FLEET_DO_RELEASE)
        release(target, action);
}

/* Tells the core about VMs that disappeared while this node was off. */
static void tell_gone(struct node_spawn_target *target)
{
    struct fleet_hold_view hold;
    struct ppn_vm_info info;
    uint32_t cursor = 0;
    while (fleet_hold_next(node_spawn_core(target->spawn), &cursor, &hold)) {
        struct fleet_event removed = {.kind = FLEET_EVENT_VM_REMOVED, .request = hold.id};
        if (hold.state == FLEET_HOLD_IN_SERVICE &&
            (!vm_host_find(target->host, &hold.id, &info) || info.status.state == PPN_VM_TRASHED))
            node_spawn_event(target->spawn, &removed);
    }
}

enum ppn_error node_spawn_target_open(const struct node_spawn_target_config *config,
                                      struct node_spawn_target **out, struct ppn_failure *failure)
{
    struct node_spawn_target *target = calloc(1, sizeof(*target));
    if (target == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    target->pool = config->pool;
    target->keys = config->keys;
    target->images = config->images;
    target->host = config->host;
    target->spawn = config->spawn;
    *out = target;
    tell_gone(target);
    return PPN_OK;
}

void node_spawn_target_close(struct node_spawn_target *target)
{
    while (target != NULL && target->works != NULL) {
        if (target->works->kind == WORK_IMAGE)
            node_files_cancel(target->images, target->works);
        free_work(target->works);
    }
    free(target);
}
