// SPDX-License-Identifier: ISC
/* The routes with which a VM's machine scrubs and reads the replica on this machine. */

#include <fcntl.h>
#include <stdlib.h>

#include "node/api/action.h"
#include "node/images/images.h"
#include "node/pool/owners.h"
#include "services/replica/replicas.h"
#include "services/scrub/replica_answer.h"
#include "services/scrub/scrubs.h"
#include "vm/host/instance/vm_instance.h"
#include "vm/replica/vm_replica.h"
#include "vm/replica/vm_replica_snapshots.h"
#include "vm/scrub/vm_scrub_helper.h"

/* Returns the replica if it is complete, came from the caller, and the caller still owns the VM.
 * Otherwise it answers the request with an error, and returns NULL. */
static struct vm_replica *find(const struct node_call *call)
{
    const struct node_pool *pool = call->flows->pool;
    struct vm_replica *replica =
        call->ref.is_id ? vm_replica_find(node_replicas_store(call->flows->replicas), &call->ref.id)
                        : NULL;

    if (replica && !api_request_asker(call->request).local) {
        struct vm_replica_status status = vm_replica_status(replica);
        const struct ppn_ownership_record *owner = node_owner_of(pool, &status.id);

        if ((status.state == VM_REPLICA_GOOD || status.state == VM_REPLICA_DAMAGED) &&
            !status.promoted && node_member_was(pool, &call->asker, &status.origin.source) &&
            (!owner || node_member_was(pool, &call->asker, &owner->node)))
            return replica;
    }

    api_reply_error(call->request, PPN_ERROR_NOT_FOUND,
                    "%s has no replica of this VM from the calling machine", pool->name);
    return NULL;
}

/* ---- POST /v1/copies/VM/scrub ---- */

struct scrub_arguments {
    int64_t age_ms;
};

static const struct api_field scrub_fields[] = {
    {API_NUMBER(struct scrub_arguments, age_ms, "age_ms", INT64_MAX)}, API_FIELDS_END};

/* The base image is checked first, because its damage would otherwise be mistaken for damage to the
 * replica. Returns true while that check is running. */
static bool is_verifying_image(const struct node_flows *flows, struct vm_replica *replica,
                               int64_t age_ms)
{
    struct ppn_hash image = vm_replica_status(replica).image_hash;
    struct ppn_instant now = os_now(flows->pool->loop), since = {1};

    if (age_ms < ppn_to_ms(ppn_between(since, now)))
        since.ns = now.ns - ppn_ms(age_ms).ns;
    return flows->pool->load.power != PPN_POWER_BATTERY &&
           image_scrub_require(node_images_scrubber(flows->images), &image, since, NULL) ==
               PPN_ERROR_BUSY;
}

static void scrub(const struct node_call *call)
{
    const struct scrub_arguments *arguments = call->arguments;
    struct vm_replica *replica = find(call);
    if (!replica)
        return;

    struct vm_replica_scrub state = {0};
    if (!is_verifying_image(call->flows, replica, arguments->age_ms))
        state = vm_replica_scrub(replica, arguments->age_ms);
    api_reply_json(call->request,
                   json_pack("{s:b, s:b, s:b, s:b}", "finished", state.finished, "damaged",
                             state.damaged, "found_damage", state.found_damage, "on_battery",
                             call->flows->pool->load.power == PPN_POWER_BATTERY));
}

const struct node_action node_action_replica_scrub = {.no_vm = true,
                                                      .star = NODE_STAR_VM,
                                                      .arguments_size =
                                                          sizeof(struct scrub_arguments),
                                                      .fields = scrub_fields,
                                                      .run = scrub};

/* ---- POST /v1/copies/VM/read ---- */

struct read_arguments {
    uint32_t first, count, blocks[SCRUB_BATCH_MAX];
};

/* A read in progress. It does not wait in the replica's queue. If the replica changes meanwhile,
 * the answer is BUSY. */
struct reading {
    const struct node_flows *flows;
    struct api_request *request;
    struct read_arguments asked;
    struct ppn_request_id vm, point;
    struct ppn_hash image;
    char table[VM_PATH_MAX + 1];
    struct vm_script script;
    struct vm_scrub_helper helper;
};

static const struct ppn_failure busy = {.code = PPN_ERROR_BUSY,
                                        .text = "the replica is busy; try again"};

static const struct api_field read_fields[] = {
    {API_NUMBER(struct read_arguments, first, "first", INT32_MAX)}, API_FIELDS_END};

static void read_blocks(struct api_fields *fields, void *owner)
{
    struct read_arguments *arguments = owner;
    json_auto_t *blocks = api_field_take(fields, "blocks");
    bool valid = !blocks || (json_is_array(blocks) && json_array_size(blocks) <= SCRUB_BATCH_MAX);

    for (size_t i = 0; valid && i < json_array_size(blocks); i++) {
        const json_t *block = json_array_get(blocks, i);
        valid = json_is_integer(block) && (uint64_t)json_integer_value(block) <= INT32_MAX;
        arguments->blocks[arguments->count++] = (uint32_t)json_integer_value(block);
    }

    if (!valid)
        api_fields_fail(fields, "field \"blocks\" must be a list of at most %d block numbers",
                        SCRUB_BATCH_MAX);
}

static void stop_helper(struct vm_script *script)
{
    struct reading *reading = script->owner;
    vm_scrub_helper_cancel(&reading->helper);
}

static void run_helper(struct vm_script *script)
{
    struct reading *reading = script->owner;
    const struct read_arguments *asked = &reading->asked;
    const struct vm_host *host = reading->flows->host;
    struct scrub_order order = {.operation = asked->count > 0 ? SCRUB_OP_READ : SCRUB_OP_LIST,
                                .first_block = asked->first,
                                .batch_count = asked->count};
    struct vm_image base;

    /* Without its base image, a replica still has the blocks that the guest wrote. */
    bool has_base = host->hooks.image(host->context, &reading->image, &base);
    struct vm_scrub_files files = {open(reading->table, O_RDONLY | O_NOFOLLOW | O_CLOEXEC), -1,
                                   has_base ? &base : NULL};

    for (uint32_t i = 0; i < asked->count; i++)
        reading->helper.shared->batch[i].at.block = asked->blocks[i];
    if (files.table < 0 && asked->count == 0)
        vm_script_fail(script, PPN_ERROR_NOT_FOUND, "the replica has no checksums");
    else
        vm_scrub_helper_run(&reading->helper, script, &order, files, stop_helper);
    os_close(&files.table);
}

static void check_unchanged(struct vm_script *script)
{
    const struct reading *reading = script->owner;
    const struct vm_replica *replica =
        vm_replica_find(node_replicas_store(reading->flows->replicas), &reading->vm);

    if (replica && vm_replica_is_settled(replica)) {
        struct vm_replica_status status = vm_replica_status(replica);
        if (ppn_request_id_equal(&status.origin.point, &reading->point))
            return;
    }
    vm_script_fail_with(script, &busy);
}

static void free_reading(struct reading *reading)
{
    if (reading->flows->scrubs)
        reading->flows->scrubs->reads--;
    vm_scrub_helper_close(&reading->helper);
    vm_script_close(&reading->script);
    free(reading);
}

static void on_gone(void *context, struct api_request *)
{
    free_reading(context);
}

static void on_read(void *context, const struct ppn_failure *failure)
{
    struct reading *reading = context;

    if (failure)
        api_reply_failure(reading->request, failure);
    else
        api_reply_json(reading->request,
                       scrub_answer_json(&reading->point, reading->helper.shared,
                                         &reading->helper.answer, reading->asked.count));
    free_reading(reading);
}

static void begin_reading(struct reading *reading, const struct vm_replica *replica)
{
    static vm_script_step *const steps[] = {check_unchanged, run_helper, check_unchanged, NULL};
    struct vm_replica_status status = vm_replica_status(replica);

    reading->vm = status.id;
    reading->point = status.origin.point;
    reading->image = status.image_hash;
    if (vm_replica_has_checksums(replica))
        vm_replica_path(replica, VM_REPLICA_CHECKSUMS, reading->table);

    reading->flows->scrubs->reads++;
    api_request_watch(reading->request, &(struct api_watch){.context = reading, .gone = on_gone});
    vm_script_init(&reading->script, reading->flows->pool->loop, vm_replica_directory(replica),
                   reading);
    vm_script_begin(&reading->script,
                    &(struct vm_plan){.steps = steps, .done = on_read, .context = reading});
}

static void read_replica(const struct node_call *call)
{
    const struct vm_replica *replica = find(call);
    struct reading *reading = replica ? node_call_allocate(call, sizeof(*reading)) : NULL;
    if (!reading)
        return;

    if (call->flows->scrubs->reads == NODE_SCRUB_READS_MAX ||
        !vm_scrub_helper_open(&reading->helper)) {
        api_reply_failure(call->request, &busy);
        free(reading);
        return;
    }

    reading->flows = call->flows;
    reading->request = call->request;
    reading->asked = *(const struct read_arguments *)call->arguments;
    begin_reading(reading, replica);
}

const struct node_action node_action_replica_read = {.no_vm = true,
                                                     .star = NODE_STAR_VM,
                                                     .arguments_size =
                                                         sizeof(struct read_arguments),
                                                     .fields = read_fields,
                                                     .read = read_blocks,
                                                     .run = read_replica};
