// SPDX-License-Identifier: ISC
#include "services/scrub/scrubs.h"

#include <stdio.h>
#include <stdlib.h>

#include "lib/base/log.h"
#include "node/api/action.h"
#include "node/images/image_scrub.h"
#include "node/images/images.h"
#include "node/pool/shared_settings.h"
#include "node/pool/too_old.h"
#include "node/tasks/task_history.h"
#include "services/replica/replicas.h"
#include "services/scrub/replica_answer.h"
#include "vm/host/vm_host.h"

enum { TIMEOUT_S = 60, BUSY_AGAIN_MS = 250, BUSY_TRIES = 240 };

struct fetching {
    struct node_rpc call;
    struct vm_scrub_fetch *fetch;
    uint32_t tries;
};

enum ppn_error node_scrub_call(struct node_rpc *call, const struct ppn_request_id *vm,
                               const char *action, const json_t *body, struct ppn_failure *failure)
{
    const struct node_pool *pool = call->flows->pool;
    char id[PPN_UUID_TEXT], path[WIRE_API_PATH_MAX];

    if (!node_replicas_any_target_node(call->flows->replicas, vm, &call->member))
        return ppn_fail(failure, PPN_ERROR_NOT_FOUND, "the VM has no replica");
    if (!node_member_may_hear(pool, &call->member))
        return ppn_fail(failure, PPN_ERROR_TIMEOUT, "its machine is offline");
    if (node_check_release(pool, &call->member, failure) != PPN_OK)
        return failure->code;

    ppn_request_id_text(vm, id);
    (void)snprintf(path, sizeof(path), "/v1/copies/%s/%s", id, action);
    call->timeout_s = TIMEOUT_S;
    call->answer_max = SCRUB_ANSWER_MAX;
    if (!node_rpc_send(call, WIRE_API_POST, path, "", body))
        return ppn_fail(failure, PPN_ERROR_TIMEOUT, "its machine cannot be reached");
    return PPN_OK;
}

/* ---- fetching from the replica ---- */

static void cancel_fetch(struct vm_scrub_fetch *fetch)
{
    struct fetching *fetching = fetch->call;

    if (fetching)
        node_rpc_close(&fetching->call);
    free(fetching);
    fetch->call = NULL;
}

static void end_fetch(struct vm_scrub_fetch *fetch, enum ppn_error error)
{
    if (error == PPN_OK)
        fetch->outcome = SCRUB_REPLICA_READ;
    else if (error == PPN_ERROR_NOT_FOUND || error == PPN_ERROR_INVALID)
        fetch->outcome = SCRUB_REPLICA_NONE;
    else
        fetch->outcome = SCRUB_REPLICA_AWAY;

    cancel_fetch(fetch);
    vm_script_resume(fetch->script, NULL);
}

/* A member with `operate` can change any VM that is not sealed. */
static bool is_trusted(const struct node_rpc *call, const struct ppn_request_id *vm)
{
    const struct vm_record *record = vm_host_record(call->flows->host, vm);
    return record && !ppn_config_sealed(&record->config) &&
           node_member_operates(call->flows->pool, &call->member) &&
           node_shared_trusted(call->flows->pool, &call->member);
}

static void on_answer(void *context, json_t *answer, const struct ppn_failure *failure)
{
    struct fetching *fetching = context;
    struct vm_scrub_fetch *fetch = fetching->fetch;

    fetch->trusted = is_trusted(&fetching->call, &fetch->vm);
    if (failure && failure->code == PPN_ERROR_BUSY && ++fetching->tries < BUSY_TRIES)
        node_rpc_repeat(&fetching->call, ppn_ms(BUSY_AGAIN_MS));
    else if (failure || !answer)
        end_fetch(fetch, failure ? failure->code : PPN_ERROR_TIMEOUT);
    else
        end_fetch(fetch, scrub_answer_parse(answer, fetch));
}

static void ask(void *context)
{
    struct fetching *fetching = context;
    struct vm_scrub_fetch *fetch = fetching->fetch;
    struct ppn_failure failure;
    json_auto_t *body = json_pack("{s:I, s:[]}", "first", (json_int_t)fetch->first_block, "blocks");

    for (uint32_t i = 0; i < fetch->count; i++)
        (void)json_array_append_new(json_object_get(body, "blocks"),
                                    json_integer(fetch->blocks[i]));

    enum ppn_error error = node_scrub_call(&fetching->call, &fetch->vm, "read", body, &failure);
    if (error)
        end_fetch(fetch, error);
}

static void begin_fetch(void *context, struct vm_scrub_fetch *fetch)
{
    const struct node_scrubs *scrubs = context;
    struct fetching *fetching = malloc(sizeof(*fetching));

    fetch->call = fetching;
    if (!fetching) {
        end_fetch(fetch, PPN_ERROR_NO_MEMORY);
        return;
    }

    *fetching = (struct fetching){
        .call = {.flows = scrubs->flows, .context = fetching, .answered = on_answer, .ask = ask},
        .fetch = fetch};
    ask(fetching);
}

/* ---- the other hooks ---- */

static bool on_battery(void *context)
{
    const struct node_scrubs *scrubs = context;
    return scrubs->flows->pool->load.power == PPN_POWER_BATTERY;
}

/* The damage may have been holding up the replica. */
static void on_rewritten(void *context, const struct ppn_request_id *vm,
                         const struct scrub_ranges *ranges, bool accepted)
{
    const struct node_flows *flows = ((const struct node_scrubs *)context)->flows;
    const char *name = vm_host_record(flows->host, vm)->config.name;
    char text[SCRUB_RANGES_TEXT];

    scrub_ranges_text(ranges, text);
    ppn_log(PPN_LOG_WARN, accepted ? "damage-accepted" : "disk-repaired", "vm=%s ranges=\"%s\"",
            name, text);
    node_tasks_record(flows->tasks, accepted ? "accept damage" : "repair disk", name, "%s", text);
    (void)node_replicas_update_now(flows->replicas, vm);
}

struct node_scrubs *node_scrubs_open(const struct node_flows *flows)
{
    struct node_scrubs *scrubs = calloc(1, sizeof(*scrubs));
    struct vm_scrub_hooks hooks = {.context = scrubs,
                                   .on_battery = on_battery,
                                   .fetch = begin_fetch,
                                   .cancel_fetch = cancel_fetch,
                                   .rewritten = on_rewritten};
    if (!scrubs || !vm_scrubs_open(flows->host, &hooks)) {
        free(scrubs);
        return NULL;
    }

    scrubs->flows = flows;
    image_scrub_pace(node_images_scrubber(flows->images), flows->host);
    return scrubs;
}

void node_scrubs_close(struct node_scrubs *scrubs)
{
    if (!scrubs)
        return;

    image_scrub_pace(node_images_scrubber(scrubs->flows->images), NULL);
    vm_scrubs_close(scrubs->flows->host);
    free(scrubs);
}
