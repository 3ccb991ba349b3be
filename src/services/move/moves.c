// SPDX-License-Identifier: ISC
#include "services/move/moves.h"

#include <stdlib.h>

#include "lib/base/step.h"
#include "node/images/images.h"
#include "node/pool/owners.h"
#include "node/pool/too_old.h"
#include "node/vms/directory.h"
#include "node/vms/ownership.h"
#include "services/move/move_in.h"
#include "services/move/move_out.h"
#include "services/move/move_planner.h"

enum {
    REQUESTS_MAX = 2 * PPN_VMS_MAX,
    FIND_TIMEOUT_S = 5,
    PLAN_TIMEOUT_S = 300 /* the source may wait for each candidate in turn */
};

/* A move that this node requests. It sends PLAN and then START, or FIND if the move is already
 * done. */
struct request {
    struct node_moves *moves;
    struct request *next;
    struct move_params params;
    struct ppn_request_id id;
    bool starts;
    struct node_vm vm;
    enum wire_move_kind asking;
    struct ppn_node_id asked;
    struct ppn_node_id target; /* set with WIRE_MOVE_START */
    struct node_move_call call;
    struct os_closure begin;
    node_move_fn *done; /* NULL after node_moves_forget */
    void *context;
};

struct node_moves {
    const struct node_flows *flows;
    struct node_move_planner planner;
    struct node_move_ins *ins;
    struct request *requests;
    uint32_t request_count;
};

static void finish(struct request *request, const struct node_move_answer *answer,
                   const struct ppn_failure *failure)
{
    struct node_moves *moves = request->moves;
    struct request **at = &moves->requests;
    while (*at != request)
        at = &(*at)->next;
    *at = request->next;
    moves->request_count--;
    os_defer_cancel(moves->flows->pool->loop, &request->begin);
    node_move_call_cancel(&request->call);
    if (request->done != NULL)
        request->done(request->context, answer, failure);
    free(request);
}

static void on_answer(void *context, const struct wire_move *answer,
                      const struct ppn_failure *failure);

static void ask(struct request *request, const struct ppn_node_id *node, struct wire_move *question)
{
    struct node_moves *moves = request->moves;
    const struct ppn_node_id *self = &moves->flows->pool->identity.id;
    int64_t timeout_s = question->kind == WIRE_MOVE_FIND ? FIND_TIMEOUT_S : PLAN_TIMEOUT_S;
    struct ppn_failure failure;
    question->id = request->id;
    question->params = request->params;
    request->asking = question->kind;
    request->asked = *node;
    request->call.done = on_answer;
    request->call.context = request;
    if (ppn_node_id_equal(node, self))
        node_move_planner_ask(&moves->planner, self, question, on_answer, request);
    else if (node_move_call(moves->flows, &request->call, node, question, ppn_seconds(timeout_s),
                            &failure) != PPN_OK)
        on_answer(request, NULL, &failure);
}

/* Signing also checks this node's permission, so a dry run signs a grant too, and drops it. */
static enum ppn_error sign(const struct request *request, const struct ppn_node_id *target,
                           struct ppn_vm_grant *grant, struct ppn_failure *failure)
{
    return node_ownership_grant(request->moves->flows->pool, &request->vm, target, &request->id,
                                grant, failure);
}

static bool is_rented(const struct node_pool *pool, const struct ppn_node_id *id)
{
    struct node_member member;
    return node_member_by_id(pool, id, &member) && (member.rights & PPN_RIGHT_RENTED) != 0;
}

bool node_move_goes_to_rented(const struct node_pool *pool, const struct ppn_node_id *source,
                              const struct ppn_node_id *target)
{
    return is_rented(pool, target) && !is_rented(pool, source);
}

/* A rented target needs the user's consent, because its provider can read the VM and that cannot be
 * undone. */
static enum ppn_error check_consent(const struct request *request, const struct ppn_node_id *target,
                                    struct ppn_failure *failure)
{
    const struct node_pool *pool = request->moves->flows->pool;
    const char *vm = request->vm.info.config.name;
    char scratch[PPN_FINGERPRINT_TEXT];
    if (request->params.may_rent || !ppn_node_id_is_zero(&request->params.target) ||
        !node_move_goes_to_rented(pool, &request->vm.node, target))
        return PPN_OK;
    return ppn_fail_with(failure, PPN_ERROR_CONFLICT,
                         PPN_NEXT(MOVE, vm, node_member_name(pool, target, scratch)),
                         "only a rented machine can take it, and that machine's provider could "
                         "read it. To allow that: {next}");
}

static void ask_to_start(struct request *request, const struct ppn_node_id *target)
{
    struct wire_move question = {.kind = WIRE_MOVE_START};
    struct ppn_failure failure;
    request->target = *target;
    if (check_consent(request, target, &failure) != PPN_OK ||
        sign(request, target, &question.grant, &failure) != PPN_OK)
        finish(request, NULL, &failure);
    else
        ask(request, &request->vm.node, &question);
}

static void ask_source(struct request *request)
{
    struct wire_move question = {.kind = WIRE_MOVE_PLAN};
    const struct ppn_node_id *target = &request->params.target;
    if (request->starts && !ppn_node_id_is_zero(target) &&
        !ppn_node_id_equal(target, &request->vm.node))
        ask_to_start(request, target);
    else
        ask(request, &request->vm.node, &question);
}

static void deliver(struct request *request, const struct wire_move *message)
{
    static const struct ppn_failure bad = {
        .code = PPN_ERROR_INVALID,
        .text = "the VM's machine sent an answer that this machine cannot read"};
    struct node_move_answer answer = {.source = request->asked};
    if (!ppn_node_id_is_zero(&message->plan.target))
        answer.plan = &message->plan;
    if (message->task.size > 0)
        answer.task = json_loadb((const char *)message->task.data, message->task.size, 0, NULL);
    bool complete = request->starts ? json_is_object(answer.task) : answer.plan != NULL;
    /* The source shares the images too, but may be unable to tell the other machines. */
    if (complete && request->asking == WIRE_MOVE_START)
        image_shares_add_vm(node_images_shares(request->moves->flows->images), &request->target,
                            &request->vm.info.config.demand, &request->vm.node);
    finish(request, complete ? &answer : NULL, complete ? NULL : &bad);
    json_decref(answer.task);
}

static void on_answer(void *context, const struct wire_move *answer,
                      const struct ppn_failure *failure)
{
    struct request *request = context;
    struct ppn_vm_grant grant;
    struct ppn_failure refusal;
    bool has_task = answer != NULL && answer->task.size > 0;
    bool planned = request->asking == WIRE_MOVE_PLAN && !has_task;
    if (request->asking == WIRE_MOVE_FIND && !has_task)
        finish(request, NULL,
               PPN_ADVISED(PPN_ERROR_EXISTS, PPN_NEXT(LIST_VMS), "this move is done: see {next}"));
    else if (answer == NULL)
        finish(request, NULL, failure);
    else if (planned && request->starts)
        ask_to_start(request, &answer->plan.target);
    else if (planned && sign(request, &answer->plan.target, &grant, &refusal) != PPN_OK)
        finish(request, NULL, &refusal);
    else
        deliver(request, answer);
}

static void begin(void *context)
{
    struct request *request = context;
    const struct ppn_ownership_record *last =
        node_owner_of(request->moves->flows->pool, &request->params.vm);
    struct wire_move question = {.kind = WIRE_MOVE_FIND};
    if (request->starts && last != NULL && ppn_request_id_equal(&last->task, &request->id))
        ask(request, &last->from, &question);
    else
        ask_source(request);
}

static enum ppn_error check_source(const struct node_pool *pool, const struct node_vm *vm,
                                   struct ppn_failure *failure)
{
    char scratch[PPN_FINGERPRINT_TEXT];
    const char *name = node_member_name(pool, &vm->node, scratch);
    struct ppn_profile profile;
    if (ppn_node_id_equal(&vm->node, &pool->identity.id))
        return PPN_OK;
    if (!node_member_may_hear(pool, &vm->node) || !node_profile_by_id(pool, &vm->node, &profile))
        return ppn_fail_with(
            failure, PPN_ERROR_UNREACHABLE, PPN_NEXT(WHY, name),
            "%s cannot move, because %s has its disk and does not answer: see {next}",
            vm->info.config.name, name);
    return node_check_release(pool, &vm->node, failure);
}

static enum ppn_error add_request(struct node_moves *moves, const struct move_params *params,
                                  const struct ppn_request_id *id, node_move_fn *done,
                                  void *context, struct ppn_failure *failure)
{
    struct node_vm vm;
    if (node_vm_by_id(moves->flows->directory, &params->vm, &vm) != PPN_OK)
        return ppn_fail_with(failure, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_VMS),
                             "there is no such VM: see {next}");
    enum ppn_error error = check_source(moves->flows->pool, &vm, failure);
    if (error != PPN_OK)
        return error;
    struct request *request =
        moves->request_count < REQUESTS_MAX ? calloc(1, sizeof(*request)) : NULL;
    if (request == NULL)
        return ppn_fail(failure, PPN_ERROR_BUSY, "too many moves are being planned; try again");
    *request = (struct request){.moves = moves,
                                .next = moves->requests,
                                .params = *params,
                                .id = id != NULL ? *id : (struct ppn_request_id){{0}},
                                .starts = id != NULL,
                                .vm = vm,
                                .done = done,
                                .context = context};
    moves->requests = request;
    moves->request_count++;
    os_closure_init(&request->begin, begin, request);
    os_defer(moves->flows->pool->loop, &request->begin);
    return PPN_OK;
}

enum ppn_error node_move_plan(struct node_moves *moves, const struct move_params *params,
                              node_move_fn *done, void *context, struct ppn_failure *failure)
{
    return add_request(moves, params, NULL, done, context, failure);
}

enum ppn_error node_move_start(struct node_moves *moves, const struct move_params *params,
                               const struct ppn_request_id *id, node_move_fn *done, void *context,
                               struct ppn_failure *failure)
{
    return add_request(moves, params, id, done, context, failure);
}

void node_moves_forget(struct node_moves *moves, const void *context)
{
    for (struct request *request = moves->requests; request != NULL; request = request->next)
        if (request->context == context)
            request->done = NULL;
}

/* ---- frames of other members ---- */

static void on_reply(void *context, const struct wire_move *answer,
                     const struct ppn_failure *failure)
{
    node_move_reply(context, answer, failure);
    free(context);
}

static void ignore_frame(void *, const struct wire_peer_frame *)
{
}

static void ignore_end(void *, enum ppn_error, const char *)
{
}

static enum ppn_error take_question(struct node_moves *moves, struct node_link *link,
                                    const struct wire_peer_frame *frame,
                                    const struct wire_move *question)
{
    struct node_exchange *exchange = malloc(sizeof(*exchange));
    if (exchange == NULL)
        return PPN_ERROR_NO_MEMORY;
    *exchange = (struct node_exchange){.on_frame = ignore_frame, .on_end = ignore_end};
    struct ppn_failure too_old;
    if (node_exchange_accept(link, frame, exchange, ppn_seconds(0)) != PPN_OK)
        free(exchange);
    else if (node_check_release(moves->flows->pool, node_link_peer(link), &too_old) != PPN_OK)
        on_reply(exchange, NULL, &too_old);
    else
        node_move_planner_ask(&moves->planner, node_link_peer(link), question, on_reply, exchange);
    return PPN_OK;
}

enum ppn_error node_moves_frame(struct node_moves *moves, struct node_link *link,
                                const struct wire_peer_frame *frame)
{
    struct wire_move message;
    enum ppn_error error = wire_move_decode(frame->move, &message);
    if (error != PPN_OK)
        return error == PPN_ERROR_VERSION ? PPN_ERROR_UNSUPPORTED : error;
    if (message.kind == WIRE_MOVE_ANSWER ||
        (frame->kind == WIRE_PEER_MOVE_ASK) != (message.kind < WIRE_MOVE_ANSWER))
        return PPN_ERROR_INVALID;
    if (message.kind == WIRE_MOVE_ORDER)
        node_move_ins_order(moves->ins, node_link_peer(link), &message);
    else if (message.kind == WIRE_MOVE_STATUS)
        node_move_out_status(moves->flows, node_link_peer(link), &message);
    else
        return take_question(moves, link, frame, &message);
    return PPN_OK;
}

void node_moves_owners_changed(struct node_moves *moves)
{
    if (moves != NULL)
        node_move_ins_owners_changed(moves->ins);
}

void node_moves_report(const struct node_moves *moves, node_move_stall_fn *report, void *context)
{
    node_move_outs_report(moves->flows, report, context);
    node_move_ins_report(moves->ins, report, context);
}

enum ppn_error node_moves_open(const struct node_flows *flows, struct node_moves **moves,
                               struct ppn_failure *failure)
{
    struct node_moves *new = *moves = calloc(1, sizeof(*new));
    if (new == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    new->flows = flows;
    new->planner.flows = new->flows;
    node_tasks_register(flows->tasks, &node_move_kind, (void *)new->flows);
    return node_move_ins_open(new->flows, &new->ins, failure);
}

void node_moves_close(struct node_moves *moves)
{
    static const struct ppn_failure stopped = {.code = PPN_ERROR_CLOSED,
                                               .text = "ppn-node is stopping; try again"};
    if (moves == NULL)
        return;
    node_move_planner_close(&moves->planner);
    for (struct request *request = moves->requests, *next; request != NULL; request = next) {
        next = request->next;
        finish(request, NULL, &stopped);
    }
    node_move_ins_close(moves->ins);
    free(moves);
}
