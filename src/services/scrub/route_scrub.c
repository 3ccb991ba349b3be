// SPDX-License-Identifier: ISC
/* The task behind `ppn scrub`. It only requests work and waits, so it does not hold the VM. Images
 * go first, because their damage would look like damage to the disk. */

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/json.h"
#include "lib/base/number.h"
#include "lib/model/disk_layout.h"
#include "node/api/action.h"
#include "node/images/image_scrub.h"
#include "node/images/images.h"
#include "services/replica/replicas.h"
#include "services/scrub/scrubs.h"
#include "vm/host/instance/vm_instance.h"
#include "vm/scrub/vm_scrub.h"

enum { POLL_MS = 200, RESYNC_TIMEOUT_S = 120, MESSAGE_MAX = 512 };
enum step { IMAGES, DISK, REPLICA, STEPS };

struct scrub {
    const struct node_flows *flows;
    struct node_task *task;
    struct ppn_request_id vm;
    bool has_vm, accepts;

    struct ppn_instant since; /* when the current step began */
    struct image_scrub_report images;
    struct vm_scrub_waiter *waiter;
    struct vm_scrub_report report;
    struct node_rpc call;
    struct ppn_instant resync_until; /* zero unless the replica was found to be damaged */
    bool replica_scrubbed, replica_repaired;
};

static struct ppn_instant now(const struct scrub *scrub)
{
    return os_now(scrub->flows->pool->loop);
}

/* Returns NULL after it has ended the task. */
static const struct vm_instance *find_vm(const struct scrub *scrub)
{
    static const struct ppn_failure gone = {.code = PPN_ERROR_NOT_FOUND,
                                            .text = "the VM was moved or removed during the scrub"};
    const struct vm_instance *instance = vm_instance_find(scrub->flows->host, &scrub->vm);

    if (!instance)
        node_task_end(scrub->task, &gone, NULL);
    return instance;
}

static bool is_paused(const struct scrub *scrub)
{
    return scrub->flows->pool->load.power == PPN_POWER_BATTERY && !scrub->accepts;
}

static void poll_again(const struct scrub *scrub)
{
    const struct node_pool *pool = scrub->flows->pool;

    if (is_paused(scrub))
        node_task_note(scrub->task, "The scrub is paused while %s is on battery.", pool->name);
    node_task_repeat(scrub->task, ppn_ms(POLL_MS));
}

/* ---- the result ---- */

static json_t *ranges_json(const struct scrub_ranges *ranges)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < ranges->count; i++) {
        const struct scrub_range *range = &ranges->at[i];
        (void)json_array_append_new(
            list,
            json_pack("{s:I, s:I, s:s}", "offset", (json_int_t)range->first << SCRUB_BLOCK_BITS,
                      "bytes", (json_int_t)(range->end - range->first) << SCRUB_BLOCK_BITS, "state",
                      scrub_state_name(range->state)));
    }
    return list;
}

__attribute__((format(printf, 2, 3))) static void say(char text[static MESSAGE_MAX],
                                                      const char *format, ...)
{
    size_t size = strlen(text);
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(text + size, MESSAGE_MAX - size, format, arguments);
    va_end(arguments);
}

static json_t *result_of(const struct scrub *scrub)
{
    const struct vm_scrub_report *report = &scrub->report;
    char text[MESSAGE_MAX] = "", accepted[SCRUB_RANGES_TEXT];

    scrub_ranges_text(&report->accepted, accepted);
    if (scrub->images.repaired > 0)
        say(text, " Repaired %" PRIu32 " image%s.", scrub->images.repaired,
            scrub->images.repaired == 1 ? "" : "s");
    if (report->repaired_bytes > 0)
        say(text, " Repaired %" PRIu64 " KiB from the replica.", report->repaired_bytes >> 10);
    if (scrub->replica_repaired)
        say(text, " Repaired the replica.");
    if (accepted[0])
        say(text, " Accepted the damage in %s. Check the files in the guest.", accepted);
    if (!text[0])
        say(text, " %s",
            scrub->accepts ? "No known damage is left to accept." : "No damage was found.");

    return json_pack("{s:s+++, s:I, s:I, s:o, s:I, s:b, s:b}", "message",
                     scrub->has_vm ? "" : "Images on ", node_task_subject(scrub->task), ":", text,
                     "read_bytes", (json_int_t)report->read_bytes, "repaired_bytes",
                     (json_int_t)report->repaired_bytes, "accepted", ranges_json(&report->accepted),
                     "repaired_images", (json_int_t)scrub->images.repaired, "replica_scrubbed",
                     scrub->replica_scrubbed, "replica_repaired", scrub->replica_repaired);
}

static const struct ppn_failure *remaining_damage(const struct scrub *scrub,
                                                  struct ppn_failure *failure)
{
    const struct vm_instance *instance = vm_instance_find(scrub->flows->host, &scrub->vm);
    const char *name = node_task_subject(scrub->task);

    if (scrub->images.damaged > 0)
        return ppn_advised(
            failure, PPN_ERROR_CORRUPT, PPN_NEXT(STATUS),
            "an image on %s is damaged or unreadable, and could not be repaired; see {next}",
            scrub->flows->pool->name);
    if (!instance)
        return NULL;

    if (vm_damage_failure(instance, failure))
        return failure;
    if (instance->vm.damage.snapshot[0] && !scrub->accepts)
        return ppn_advised(
            failure, PPN_ERROR_CORRUPT, PPN_NEXT(LIST_SNAPSHOTS, name),
            "snapshot %s of %s is damaged, but the current disk is intact; see {next}",
            instance->vm.damage.snapshot, name);
    return NULL;
}

static void finish(const struct scrub *scrub)
{
    struct ppn_failure failure;

    if (!remaining_damage(scrub, &failure)) {
        node_task_end(scrub->task, NULL, result_of(scrub));
        return;
    }

    if (scrub->report.repaired_bytes > 0)
        node_task_note(scrub->task, "Repaired %" PRIu64 " KiB from the replica.",
                       scrub->report.repaired_bytes >> 10);
    node_task_end(scrub->task, &failure, NULL);
}

/* ---- the steps ---- */

static void scrub_images(void *work)
{
    struct scrub *scrub = work;
    struct image_scrub *images = node_images_scrubber(scrub->flows->images);
    const struct ppn_demand *demand = NULL;

    if (scrub->has_vm) {
        const struct vm_instance *instance = find_vm(scrub);
        if (!instance)
            return;
        demand = &instance->vm.record.config.demand;
    }

    if (is_paused(scrub)) {
        poll_again(scrub);
        return;
    }

    if (scrub->accepts)
        image_scrub_accept(images, demand);
    else
        scrub->images = image_scrub_request(images, demand, scrub->since);

    if (scrub->images.pending > 0)
        poll_again(scrub);
    else if (scrub->has_vm)
        node_task_go(scrub->task, DISK);
    else
        finish(scrub);
}

static void on_disk_scrubbed(void *context, const struct vm_scrub_report *report,
                             const struct ppn_failure *failure)
{
    struct scrub *scrub = context;

    scrub->waiter = NULL;
    scrub->report = *report;
    scrub->since = now(scrub);

    if (failure && failure->advice.cause != PPN_CAUSE_DISK_DAMAGED)
        node_task_end(scrub->task, failure, NULL);
    else if (scrub->accepts)
        finish(scrub);
    else
        node_task_go(scrub->task, REPLICA);
}

/* A task can resume before the mesh is up, and would then report repairable damage as a failure. */
static bool awaits_replica_node(const struct scrub *scrub)
{
    const struct node_pool *pool = scrub->flows->pool;
    struct ppn_node_id node;
    struct gossip_member member;

    if (node_settled(pool) ||
        !node_replicas_any_target_node(scrub->flows->replicas, &scrub->vm, &node))
        return false;
    return node_gossip_member(pool, &node, &member) != PPN_OK || member.state == GOSSIP_UNKNOWN;
}

/* The owner accepts the damage that was reported, and not what a new scrub might find. */
static void scrub_disk(void *work)
{
    struct scrub *scrub = work;
    struct ppn_failure failure;
    struct vm_scrub_request request = {.vm = scrub->vm,
                                       .scope = scrub->accepts ? VM_SCRUB_RANGES : VM_SCRUB_ALL,
                                       .accept_damage = scrub->accepts,
                                       .done = on_disk_scrubbed,
                                       .context = scrub};
    const struct vm_instance *instance = find_vm(scrub);
    if (!instance)
        return;

    if (!scrub->waiter && !scrub->accepts && awaits_replica_node(scrub)) {
        poll_again(scrub);
        return;
    }
    if (!scrub->waiter && vm_scrub_begin(scrub->flows->host, &request, &scrub->waiter, &failure)) {
        node_task_end(scrub->task, &failure, NULL);
        return;
    }

    uint64_t total = scrub->accepts ? 0 : instance->disk_used_bytes;
    node_task_progress(scrub->task, ppn_min(vm_scrub_read_bytes(scrub->waiter), total), total);
    poll_again(scrub);
}

/* A damaged replica asks for a resync in its next round. */
static void await_resync(struct scrub *scrub)
{
    if (scrub->resync_until.ns == 0) {
        scrub->resync_until = ppn_after(now(scrub), ppn_seconds(RESYNC_TIMEOUT_S));
        node_task_note(scrub->task, "The replica is damaged.");
        (void)node_replicas_update_now(scrub->flows->replicas, &scrub->vm);
    }

    if (remaining_damage(scrub, &(struct ppn_failure){0}))
        finish(scrub);
    else if (!ppn_due(scrub->resync_until, now(scrub)))
        node_task_repeat(scrub->task, ppn_ms(POLL_MS));
    else
        node_task_end(scrub->task,
                      PPN_ADVISED(PPN_ERROR_CORRUPT, PPN_NEXT(STATUS),
                                  "the disk is intact, but its replica is damaged; the repair "
                                  "continues in the background, see {next}"),
                      NULL);
}

static void on_replica(void *context, json_t *answer, const struct ppn_failure *failure)
{
    struct scrub *scrub = context;

    if (!answer || failure) {
        node_task_note(scrub->task, "The replica was not scrubbed: %s.",
                       failure && failure->code == PPN_ERROR_NOT_FOUND
                           ? "it is not complete yet"
                           : "its machine did not respond");
        finish(scrub);
    } else if (ppn_json_flag(answer, "damaged")) {
        await_resync(scrub);
    } else if (ppn_json_flag(answer, "finished")) {
        scrub->replica_scrubbed = true;
        scrub->replica_repaired = ppn_json_flag(answer, "found_damage");
        finish(scrub);
    } else {
        if (ppn_json_flag(answer, "on_battery"))
            node_task_note(scrub->task,
                           "The scrub is paused while the replica's machine is on battery.");
        node_task_repeat(scrub->task, ppn_ms(POLL_MS));
    }
}

static void scrub_replica(void *work)
{
    struct scrub *scrub = work;
    struct ppn_failure failure;
    json_auto_t *body = json_pack("{s:I}", "age_ms",
                                  (json_int_t)((now(scrub).ns - scrub->since.ns) / ppn_ms(1).ns));

    enum ppn_error error = node_scrub_call(&scrub->call, &scrub->vm, "scrub", body, &failure);
    if (error && error != PPN_ERROR_NOT_FOUND)
        node_task_advise(scrub->task, failure.advice, "The replica was not scrubbed: %s.",
                         failure.text);
    if (error)
        finish(scrub);
}

static const struct node_step_row steps[STEPS] = {
    [IMAGES] = {"images", "Checking images", .run = scrub_images},
    [DISK] = {"disk", "Checking the disk", .run = scrub_disk},
    [REPLICA] = {"replica", "Checking the replica", .run = scrub_replica},
};

static bool open_scrub(void *work, struct node_task *task, void *flows)
{
    struct scrub *scrub = work;

    scrub->flows = flows;
    scrub->task = task;
    scrub->since = now(scrub);
    scrub->call = (struct node_rpc){.flows = flows, .context = scrub, .answered = on_replica};

    scrub->has_vm = ppn_request_id_parse(node_task_state_text(task, "vm"), &scrub->vm) == PPN_OK;
    scrub->accepts = ppn_json_flag(node_task_state(task), "accept_damage");
    return true;
}

static void cancel_scrub(void *work)
{
    static const struct ppn_failure cancelled = {.code = PPN_ERROR_CANCELLED,
                                                 .text = "the scrub was cancelled"};
    struct scrub *scrub = work;

    vm_scrub_abandon(scrub->waiter);
    scrub->waiter = NULL;
    node_task_end(scrub->task, &cancelled, NULL);
}

static void close_scrub(void *work)
{
    struct scrub *scrub = work;

    vm_scrub_cancel(scrub->waiter);
    node_rpc_close(&scrub->call);
}

static const struct node_task_kind scrub_kind = {.name = "scrub",
                                                 .version = 1,
                                                 .steps = steps,
                                                 .step_count = STEPS,
                                                 .work_size = sizeof(struct scrub),
                                                 .open_work = open_scrub,
                                                 .on_cancel = cancel_scrub,
                                                 .close_work = close_scrub};

/* ---- the routes ---- */

static void begin(const struct node_call *call, const char *subject, json_t *state)
{
    node_serve_begin_task(call->flows, call->request,
                          &(struct node_task_request){.id = call->task,
                                                      .kind = &scrub_kind,
                                                      .subject = subject,
                                                      .asker = call->asker,
                                                      .step = {.row = IMAGES, .state = state}});
}

struct arguments {
    bool accept_damage;
};

static const struct api_field fields[] = {
    {API_BOOL(struct arguments, accept_damage, "accept_damage")}, API_FIELDS_END};

static void run_scrub(const struct node_call *call)
{
    const struct arguments *arguments = call->arguments;

    begin(call, call->vm.info.config.name,
          json_pack("{s:o, s:b}", "vm", ppn_json_uuid(&call->vm.info.id), "accept_damage",
                    arguments->accept_damage));
}

const struct node_action node_action_scrub = {.task = true,
                                              .while_held = true,
                                              .kind = &scrub_kind,
                                              .arguments_size = sizeof(struct arguments),
                                              .fields = fields,
                                              .run = run_scrub};

static void run_scrub_images(const struct node_call *call)
{
    if (node_call_is_for_here(call))
        begin(call, call->flows->pool->name, json_object());
}

const struct node_action node_action_scrub_images = {
    .task = true, .no_vm = true, .run = run_scrub_images};

static void show_damage(const struct node_call *call)
{
    static const struct scrub_ranges none;
    const struct vm_instance *instance = vm_instance_find(call->flows->host, &call->vm.info.id);
    const struct scrub_ranges *ranges = instance ? &vm_damage_of(instance)->ranges : &none;

    json_t *list = ranges_json(ranges);
    for (size_t i = 0; i < json_array_size(list); i++) {
        json_t *range = json_array_get(list, i);
        uint64_t within = 0;
        int disk = ppn_disks_locate(&call->vm.info.config.demand, ppn_json_count(range, "offset"),
                                    &within);
        if (disk >= 0)
            (void)json_object_update_new(
                range, json_pack("{s:i, s:I}", "disk", disk, "disk_offset", (json_int_t)within));
    }

    api_reply_json(call->request,
                   json_pack("{s:o, s:b}", "ranges", list, "incomplete", ranges->incomplete));
}

const struct node_action node_action_damage = {.while_held = true, .run = show_damage};
