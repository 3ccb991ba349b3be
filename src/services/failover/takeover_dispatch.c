// SPDX-License-Identifier: ISC
#include "services/failover/takeover_dispatch.h"

#include <stdlib.h>

#include "lib/base/advice_json.h"
#include "lib/base/json.h"
#include "lib/base/step.h"
#include "node/api/rpc.h"
#include "services/failover/takeover.h"
#include "services/failover/takeover_order.h"
#include "services/failover/takeover_plan.h"

enum {
    AT_ONCE = 16, /* half of the requests that a member accepts from another */
    ANSWER_S = 120,
    ABSENCE_S = 30, /* a daemon that a stalled disk blocks counts as down within seconds */
    POLL_MS = 200,
    ANSWER_MAX = 64 * 1024
};

/* An order that awaits its answer. */
struct slot {
    struct node_takeover_dispatch *dispatch;
    json_t *row; /* NULL if the slot is free */
    struct ppn_request_id task;
    struct node_rpc call;
};

struct node_takeover_dispatch {
    const struct node_flows *flows;
    struct ppn_node_id dead;
    json_t *rows;
    size_t next;
    void (*done)(void *context); /* NULL after a cancellation */
    void *context;
    uint32_t storing; /* tasks of this node that will still report their first write */
    json_t *holds;    /* for each silent member by name, the instant until which its orders wait */
    struct os_timer timer;
    struct slot slots[AT_ONCE];
};

static struct ppn_failure no_answer(void)
{
    struct ppn_failure failure;
    (void)ppn_fail_with(&failure, PPN_ERROR_TIMEOUT, PPN_NEXT(LIST_TASKS),
                        "the replica's machine did not answer; see {next}");
    return failure;
}

/* Takes ownership of `task`. If that is NULL, the task did not begin, and `problem` says why. */
static void note_outcome(struct slot *slot, json_t *task, const struct ppn_failure *problem)
{
    json_t *row = slot->row;
    slot->row = NULL;

    if (task == NULL) {
        (void)json_object_update_new(
            row, json_pack("{ss ss}", "code", "not-begun", "problem", problem->text));
        (void)ppn_advice_set(row, "problem_advice", &problem->advice);
        return;
    }
    (void)json_object_set(task, "node", json_object_get(row, "node"));
    (void)json_object_set(task, "node_id", json_object_get(row, "node_id"));
    (void)json_object_set_new(row, "task", task);
}

static void on_begun_here(void *context, struct node_task *task, const struct ppn_failure *failure)
{
    struct slot *slot = context;
    struct node_takeover_dispatch *dispatch = slot->dispatch;
    dispatch->storing--;
    if (dispatch->done == NULL) {
        node_takeover_dispatch_cancel(dispatch);
        return;
    }

    note_outcome(slot, failure == NULL ? node_task_json(task) : NULL,
                 failure == NULL ? &PPN_FAILURE(PPN_ERROR_NO_MEMORY, "out of memory") : failure);
    os_timer_after(&dispatch->timer, ppn_ms(0));
}

static void on_begun_there(void *context, json_t *answer, const struct ppn_failure *failure)
{
    struct slot *slot = context;
    json_t *task = json_object_get(answer, "task");
    struct ppn_failure silence = no_answer();
    char id[PPN_UUID_TEXT];

    if (answer == NULL) { /* the task may have begun anyway */
        ppn_request_id_text(&slot->task, id);
        (void)json_object_set_new(slot->row, "unconfirmed_task", json_string(id));
    }
    note_outcome(slot, json_is_object(task) ? json_incref(task) : NULL,
                 failure != NULL ? failure : &silence);
    os_timer_after(&slot->dispatch->timer, ppn_ms(0));
}

static enum ppn_error send_order(struct slot *slot, struct ppn_failure *failure)
{
    struct node_takeover_dispatch *dispatch = slot->dispatch;
    const struct node_flows *flows = dispatch->flows;
    struct node_takeover_order order;
    enum ppn_error error = node_takeover_sign(flows, &dispatch->dead, slot->row, &order, failure);
    if (error != PPN_OK)
        return error;

    const struct ppn_node_id *target = &order.grant.record.node;
    if (ppn_node_id_equal(target, &flows->pool->identity.id)) {
        error = node_takeover_begin(flows->takeovers, &order, on_begun_here, slot, failure);
        dispatch->storing += error == PPN_OK;
        return error;
    }

    json_auto_t *body = json_pack("{so}", "order", node_takeover_order_json(&order));
    if (body == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    slot->task = order.grant.record.task;
    slot->call = (struct node_rpc){.flows = flows,
                                   .member = *target,
                                   .timeout_s = ANSWER_S,
                                   .answer_max = ANSWER_MAX,
                                   .context = slot,
                                   .answered = on_begun_there};
    *failure = no_answer();
    return node_member_may_hear(flows->pool, target) &&
                   node_rpc_send(&slot->call, WIRE_API_POST, "/v1/takeovers", "", body)
               ? PPN_OK
               : failure->code;
}

static void note_silences(struct node_takeover_dispatch *dispatch)
{
    const struct node_pool *pool = dispatch->flows->pool;
    struct ppn_instant until = ppn_after(os_now(pool->loop), ppn_seconds(ABSENCE_S));
    struct node_member member;

    for (uint32_t cursor = 0; node_member_next(pool, &cursor, &member);) {
        if (ppn_node_id_equal(&member.id, &pool->identity.id) ||
            node_member_may_hear(pool, &member.id))
            (void)json_object_del(dispatch->holds, member.name);
        else if (json_object_get(dispatch->holds, member.name) == NULL)
            (void)json_object_set_new(dispatch->holds, member.name, json_integer(until.ns));
    }
}

/* Whether the next order should wait, because its machine has only just fallen silent. */
static bool awaits_machine(const struct node_takeover_dispatch *dispatch)
{
    const json_t *row = json_array_get(dispatch->rows, dispatch->next);
    const json_t *hold = json_object_get(dispatch->holds, ppn_json_text(row, "node"));

    return hold != NULL && ppn_json_text(row, "problem")[0] == '\0' &&
           !ppn_due((struct ppn_instant){json_integer_value(hold)},
                    os_now(dispatch->flows->pool->loop));
}

static void fill(struct slot *slot)
{
    struct node_takeover_dispatch *dispatch = slot->dispatch;
    struct ppn_failure failure;

    while (slot->row == NULL && dispatch->next < json_array_size(dispatch->rows) &&
           !awaits_machine(dispatch)) {
        json_t *row = json_array_get(dispatch->rows, dispatch->next++);
        if (ppn_json_text(row, "problem")[0] != '\0')
            continue;

        slot->row = row;
        if (dispatch->flows->pool->stopping)
            note_outcome(slot, NULL, &PPN_FAILURE(PPN_ERROR_CLOSED, "ppn-node is stopping"));
        else if (send_order(slot, &failure) != PPN_OK)
            note_outcome(slot, NULL, &failure);
    }
}

static void proceed(void *context)
{
    struct node_takeover_dispatch *dispatch = context;
    bool waits = false;

    note_silences(dispatch);
    for (struct slot *slot = dispatch->slots; slot < dispatch->slots + AT_ONCE; slot++) {
        fill(slot);
        waits |= slot->row != NULL;
    }
    if (awaits_machine(dispatch)) {
        os_timer_after(&dispatch->timer, ppn_ms(POLL_MS));
        return;
    }
    if (waits)
        return;

    void (*done)(void *context) = dispatch->done;
    void *caller = dispatch->context;
    node_takeover_dispatch_cancel(dispatch);
    done(caller);
}

struct node_takeover_dispatch *node_takeover_dispatch(const struct node_flows *flows,
                                                      const struct ppn_node_id *dead, json_t *rows,
                                                      void (*done)(void *context), void *context)
{
    struct node_takeover_dispatch *dispatch = malloc(sizeof(*dispatch));
    if (dispatch == NULL)
        return NULL;

    *dispatch = (struct node_takeover_dispatch){
        .flows = flows, .dead = *dead, .rows = rows, .done = done, .context = context};
    dispatch->holds = json_object();
    for (size_t i = 0; i < AT_ONCE; i++)
        dispatch->slots[i].dispatch = dispatch;
    os_timer_init(&dispatch->timer, flows->pool->loop, proceed, dispatch);
    os_timer_after(&dispatch->timer, ppn_ms(0));
    return dispatch;
}

void node_takeover_dispatch_cancel(struct node_takeover_dispatch *dispatch)
{
    if (dispatch == NULL)
        return;

    dispatch->done = NULL;
    json_decref(dispatch->holds);
    dispatch->holds = NULL;
    os_timer_stop(&dispatch->timer);
    for (size_t i = 0; i < AT_ONCE; i++)
        node_rpc_detach(&dispatch->slots[i].call);
    if (dispatch->storing == 0)
        free(dispatch);
}
