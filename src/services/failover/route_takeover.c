// SPDX-License-Identifier: ISC
/* The routes of `ppn takeover`. The node that gets the request collects the reports of all members
 * and makes the plan. It then signs an order for each VM, and the replica's machine (the target)
 * begins a task. */

#include <stdio.h>
#include <stdlib.h>

#include "lib/base/json.h"
#include "node/api/action.h"
#include "node/api/passkey_check.h"
#include "node/api/survey.h"
#include "node/pool/shared_settings.h"
#include "node/vms/directory.h"
#include "pool/admission/admission.h"
#include "services/failover/takeover.h"
#include "services/failover/takeover_dispatch.h"
#include "services/failover/takeover_plan.h"
#include "services/replica/missing_vms.h"
#include "services/replica/replicas.h"

enum { WORD_MAX = 2 * PPN_NAME_MAX + 1, PATH_SIZE = 2 * PPN_ID_SIZE + 32 };
/* A member that is known to be down is reported as silent at once, and well within AT_ONCE_MS. */
enum { STALL_S = 15, AT_ONCE_MS = 1000, AGAIN_MS = 500 };

static enum ppn_error find_dead(const struct node_call *call, struct ppn_node_id *dead,
                                struct ppn_failure *failure)
{
    const struct node_pool *pool = call->flows->pool;
    const char *text = api_request_segment(call->request, 0);
    struct node_member member;
    if (pool->phase != NODE_MEMBER)
        return ppn_fail_with(failure, PPN_ERROR_CONFLICT, PPN_NEXT(STATUS),
                             "this machine is not a member of a pool; see {next}");
    if (node_member_by_name(pool, text, &member))
        *dead = member.id;
    else if (!admission_node_find(pool->log, text, dead))
        return ppn_fail_with(failure, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_NODES),
                             "no node %s; see {next}", text);
    return PPN_OK;
}

/* ---- at each member ---- */

struct reporting {
    const struct node_flows *flows;
    struct api_request *request;
    struct ppn_node_id dead;
    struct node_life_probe *probe;
};

static void on_reporting_gone(void *context, struct api_request *)
{
    struct reporting *reporting = context;
    node_life_probe_cancel(reporting->probe);
    free(reporting);
}

static void on_report_probed(void *context, enum node_life life)
{
    struct reporting *reporting = context;
    const struct node_flows *flows = reporting->flows;
    api_reply_json(reporting->request, node_takeover_report(flows, &reporting->dead, life));
    free(reporting);
}

static void run_report(const struct node_call *call)
{
    struct ppn_failure failure = {.code = PPN_ERROR_NO_MEMORY, .text = "out of memory"};
    struct reporting *reporting = calloc(1, sizeof(*reporting));
    if (reporting != NULL && find_dead(call, &reporting->dead, &failure) == PPN_OK)
        reporting->probe =
            node_life_probe(call->flows->pool, &reporting->dead, on_report_probed, reporting);
    if (reporting == NULL || reporting->probe == NULL) {
        free(reporting);
        api_reply_failure(call->request, &failure);
        return;
    }
    reporting->flows = call->flows;
    reporting->request = call->request;
    api_request_watch(call->request,
                      &(struct api_watch){.context = reporting, .gone = on_reporting_gone});
}

const struct node_action node_action_takeover_report = {.no_vm = true, .run = run_report};

/* ---- at the target ---- */

static void read_order(struct api_fields *fields, void *order)
{
    json_auto_t *object = api_field_take(fields, "order");
    if (!node_takeover_order_read(object, order))
        api_fields_fail(fields, "field \"order\" must be signed by a member");
}

static void run_order(const struct node_call *call)
{
    const struct node_takeover_order *order = call->arguments;
    struct ppn_failure failure = {
        .code = PPN_ERROR_UNAUTHORIZED,
        .text = "this order was signed by a different machine from the one that sent it"};
    /* Without a watch the request lives until it is answered. */
    api_request_watch(call->request, &(struct api_watch){.context = NULL});
    if (order->grant.record.kind != PPN_OWNERSHIP_TAKEOVER ||
        !ppn_node_id_equal(&order->grant.record.issuer, &call->asker) ||
        node_takeover_begin(call->flows->takeovers, order, node_serve_begun, call->request,
                            &failure) != PPN_OK)
        api_reply_failure(call->request, &failure);
}

const struct node_action node_action_takeover_order = {.no_vm = true,
                                                       .arguments_size =
                                                           sizeof(struct node_takeover_order),
                                                       .read = read_order,
                                                       .run = run_order};

/* ---- at the machine whose disk is damaged ---- */

static void run_fence(const struct node_call *call)
{
    struct ppn_failure failure;
    struct node_vm vm = {.info.id = call->ref.id};
    if (!call->ref.is_id && node_vm_by_name(call->flows->directory, call->ref.text, &vm) != PPN_OK)
        api_reply_with(call->request, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_VMS),
                       "no VM %s; see {next}", call->ref.text);
    else if (node_takeover_fence(call->flows->takeovers, &vm.info.id, &failure) == PPN_OK)
        api_reply_json(call->request, json_pack("{sb}", "fenced", true));
    else
        api_reply_failure(call->request, &failure);
}

const struct node_action node_action_takeover_fence = {
    .no_vm = true, .star = NODE_STAR_VM, .run = run_fence};

/* ---- at the node that is asked ---- */

struct arguments {
    bool dry_run, stopped;
};

struct asking {
    const struct node_flows *flows;
    struct api_request *request;
    struct node_takeover_params params;
    char dead_name[PPN_NAME_MAX + 1];
    bool dry_run;
    struct ppn_instant began;
    json_t *stalled; /* its keys are the ids of the members that seemed to be on and are silent */
    bool repeated;
    struct os_timer again;
    struct node_takeover_survey heard;
    struct node_survey *survey;
    struct node_life_probe *probe;
    struct node_takeover_dispatch *dispatch;
    json_t *vms, *rows;
};

static void free_asking(struct asking *asking)
{
    if (asking->survey != NULL)
        node_survey_cancel(asking->survey);
    os_timer_stop(&asking->again);
    node_life_probe_cancel(asking->probe);
    node_takeover_dispatch_cancel(asking->dispatch);
    json_decref(asking->heard.offers);
    json_decref(asking->heard.silent);
    json_decref(asking->stalled);
    json_decref(asking->vms);
    json_decref(asking->rows);
    free(asking);
}

static void on_gone(void *context, struct api_request *)
{
    free_asking(context);
}

static void answer(struct asking *asking)
{
    for (size_t i = 0; i < json_array_size(asking->rows); i++)
        (void)json_object_del(json_array_get(asking->rows, i), "offer");
    api_reply_json(asking->request,
                   json_pack("{ss so sb sO sO}", "node", asking->dead_name, "node_id",
                             ppn_json_hex(asking->params.dead.bytes, PPN_ID_SIZE), "dry_run",
                             asking->dry_run, "vms", asking->rows, "silent", asking->heard.silent));
    free_asking(asking);
}

static void on_dispatched(void *context)
{
    struct asking *asking = context;
    asking->dispatch = NULL;
    answer(asking);
}

static void carry_out(struct asking *asking)
{
    if (asking->dry_run) {
        answer(asking);
        return;
    }

    asking->dispatch = node_takeover_dispatch(asking->flows, &asking->params.dead, asking->rows,
                                              on_dispatched, asking);
    if (asking->dispatch == NULL) {
        api_reply_error(asking->request, PPN_ERROR_NO_MEMORY, "out of memory");
        free_asking(asking);
    }
}

static void ask_all(struct asking *asking);

static bool has_waited(const struct asking *asking, struct ppn_duration time)
{
    return ppn_due(ppn_after(asking->began, time), os_now(asking->flows->pool->loop));
}

/* A disk that stalls can block a daemon for seconds, and its replicas must not be left out. */
static void ask_again(void *context)
{
    struct asking *asking = context;
    asking->repeated = true;
    asking->heard.life = NODE_LIFE_NONE;
    (void)json_array_clear(asking->heard.offers);
    (void)json_array_clear(asking->heard.silent);
    ask_all(asking);
}

static void plan_when_heard(struct asking *asking)
{
    struct ppn_failure failure;
    if (asking->survey != NULL || asking->probe != NULL)
        return;
    if (json_object_size(asking->stalled) > 0 && !has_waited(asking, ppn_seconds(STALL_S))) {
        os_timer_after(&asking->again, ppn_ms(AGAIN_MS));
        return;
    }

    const struct ppn_node_id *machine = &asking->params.dead;
    asking->params.alive =
        node_member_was(asking->flows->pool, &asking->flows->pool->identity.id, machine) ||
        (asking->heard.life == NODE_LIFE_DAEMON &&
         (node_takeover_has_damaged(asking->flows, machine) ||
          node_takeover_has_missing(asking->flows, machine, &asking->heard)));

    /* On a machine that is still on, a failover kills guests and discards their latest writes. */
    const struct node_call call = {.flows = asking->flows, .request = asking->request};
    if (asking->params.alive && !asking->dry_run && !node_call_require_passkey(&call)) {
        free_asking(asking);
        return;
    }

    if ((asking->params.alive || node_life_check(asking->heard.life, asking->dead_name,
                                                 asking->heard.witness, &failure) == PPN_OK) &&
        node_takeover_plan(asking->flows, &asking->params, &asking->heard, &asking->rows,
                           &failure) == PPN_OK) {
        carry_out(asking);
        return;
    }
    api_reply_failure(asking->request, &failure);
    free_asking(asking);
}

static bool on_report(void *context, const struct ppn_node_id *member, json_t *report)
{
    struct asking *asking = context;
    const struct node_pool *pool = asking->flows->pool;
    char id[2 * PPN_ID_SIZE + 1];

    ppn_hex(member->bytes, PPN_ID_SIZE, id);
    if (report != NULL)
        (void)json_object_del(asking->stalled, id);
    else if (!asking->repeated && has_waited(asking, ppn_ms(AT_ONCE_MS)) &&
             !ppn_node_id_equal(member, &asking->params.dead))
        (void)json_object_set_new(asking->stalled, id, json_true());

    /* A machine that is on may have replicas of the VMs that it has lost. */
    if (!ppn_node_id_equal(member, &asking->params.dead) ||
        (json_array_size(json_object_get(report, "offers")) > 0 &&
         node_shared_trusted(pool, member)))
        node_takeover_add_report(pool, &asking->heard, member, report);
    return true;
}

static void on_surveyed(void *context)
{
    struct asking *asking = context;
    asking->survey = NULL;
    plan_when_heard(asking);
}

static void on_probed(void *context, enum node_life life)
{
    struct asking *asking = context;
    json_t *report = node_takeover_report(asking->flows, &asking->params.dead, life);
    asking->probe = NULL;
    (void)on_report(asking, &asking->flows->pool->identity.id, report);
    json_decref(report);
    plan_when_heard(asking);
}

static void read_takeover(struct api_fields *fields, void *context)
{
    struct arguments *arguments = context;
    json_t *vms = api_field_take(fields, "vms");
    bool valid = vms == NULL || (json_is_array(vms) && json_array_size(vms) > 0 &&
                                 json_array_size(vms) <= PPN_VMS_MAX);
    for (size_t i = 0; valid && i < json_array_size(vms); i++) {
        size_t size = json_string_length(json_array_get(vms, i));
        valid = size > 0 && size <= WORD_MAX;
    }
    if (!valid)
        api_fields_fail(fields, "\"vms\" must be a list of 1 to %d names or ids of VMs",
                        PPN_VMS_MAX);
    json_decref(vms);
    api_field_bool(fields, "dry_run", &arguments->dry_run);
    api_field_bool(fields, "stopped", &arguments->stopped);
}

static bool has_lost_vms(const struct node_flows *flows)
{
    const struct node_missing_list *missing = node_replicas_missing(flows->replicas);
    return missing != NULL && missing->reports.count > 0;
}

static enum ppn_error check_asker(const struct node_call *call, struct ppn_node_id *dead,
                                  struct ppn_failure *failure)
{
    const struct node_pool *pool = call->flows->pool;
    enum ppn_error error = find_dead(call, dead, failure);
    if (error != PPN_OK)
        return error;

    /* Once a replaced machine is revoked, its VMs count as missing from its successor. */
    struct node_member successor;
    if (node_member_now(pool, dead, &successor) && node_member_alive(pool, &successor.id))
        *dead = successor.id;
    if (node_member_was(pool, &pool->identity.id, dead) &&
        !node_takeover_has_damaged(call->flows, dead) && !has_lost_vms(call->flows))
        return ppn_fail_with(failure, PPN_ERROR_CONFLICT, PPN_NEXT(DRAIN, pool->name),
                             "%s is this machine. To move its VMs to other machines: {next}",
                             pool->name);
    if ((node_rights(pool) & (PPN_RIGHT_OPERATE | PPN_RIGHT_RENTED)) != PPN_RIGHT_OPERATE)
        return ppn_fail_with(failure, PPN_ERROR_UNAUTHORIZED, PPN_NEXT(LIST_RIGHTS),
                             "run this command on a machine that has the `operate` permission and "
                             "is not rented; see {next}");
    return PPN_OK;
}

static void ask_all(struct asking *asking)
{
    char path[PATH_SIZE], id[2 * PPN_ID_SIZE + 1];
    ppn_hex(asking->params.dead.bytes, PPN_ID_SIZE, id);
    (void)snprintf(path, sizeof(path), "/v1/nodes/%s/takeover", id);
    asking->probe = node_life_probe(asking->flows->pool, &asking->params.dead, on_probed, asking);
    asking->survey = node_survey_begin(&(struct node_survey_config){.flows = asking->flows,
                                                                    .path = path,
                                                                    .query = "",
                                                                    .context = asking,
                                                                    .answered = on_report,
                                                                    .done = on_surveyed});
    if (asking->probe != NULL && asking->survey != NULL) {
        api_request_watch(asking->request, &(struct api_watch){.context = asking, .gone = on_gone});
        return;
    }
    api_reply_error(asking->request, PPN_ERROR_NO_MEMORY, "out of memory");
    free_asking(asking);
}

static void run_takeover(const struct node_call *call)
{
    const struct arguments *arguments = call->arguments;
    struct ppn_failure failure = {.code = PPN_ERROR_NO_MEMORY, .text = "out of memory"};
    struct ppn_node_id dead;
    struct node_member member;
    struct asking *asking =
        check_asker(call, &dead, &failure) == PPN_OK ? malloc(sizeof(*asking)) : NULL;
    if (asking == NULL) {
        api_reply_failure(call->request, &failure);
        return;
    }
    json_t *vms = json_incref(json_object_get(call->body, "vms"));
    *asking = (struct asking){.flows = call->flows,
                              .request = call->request,
                              .params = {dead, asking->dead_name, vms, arguments->stopped, false},
                              .dry_run = arguments->dry_run,
                              .stalled = json_object(),
                              .heard = {.offers = json_array(), .silent = json_array()},
                              .vms = vms};
    (void)snprintf(asking->dead_name, sizeof(asking->dead_name), "%.*s", PPN_NAME_MAX,
                   node_member_by_id(call->flows->pool, &dead, &member)
                       ? member.name
                       : api_request_segment(call->request, 0));
    asking->began = os_now(call->flows->pool->loop);
    os_timer_init(&asking->again, call->flows->pool->loop, ask_again, asking);
    ask_all(asking);
}

const struct node_action node_action_takeover = {.no_vm = true,
                                                 .arguments_size = sizeof(struct arguments),
                                                 .read = read_takeover,
                                                 .run = run_takeover};
