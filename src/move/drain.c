// SPDX-License-Identifier: ISC
#include "move/drain.h"

#include <stdio.h>

#include "base/name.h"
#include "move/moves.h"
#include "node/api/survey.h"
#include "node/pool/flows.h"
#include "node/pool/settings.h"
#include "node/vms/directory.h"
#include "os/os_clock.h"
#include "os/os_random.h"

enum { POLL_MS = 500, PATIENCE_S = 60, TEXT_MAX = 255 };

enum step { CORDON, MOVE, STEPS };

/* The state has "node", "may_restart", "may_rent", the arrays "moved" and "left", and in the step "move" also
 * "vm" {"id", "name"} and the id of its "move". */
struct drain {
    const struct node_flows *flows;
    struct node_task *task;
    json_t *state;
    struct ppn_node_id node;
    bool asking;                      /* node_move_start has not answered yet */
    bool begun;                       /* the present move has a task */
    struct ppn_instant patient_until; /* counted from the last news of that move */
    struct node_survey *survey;
    struct ppn_failure answer; /* the result of `survey` */
};

static const char *text_in(const json_t *object, const char *key)
{
    const char *text = json_string_value(json_object_get(object, key));
    return text != NULL ? text : "";
}

static struct ppn_request_id id_in(const json_t *object, const char *key)
{
    struct ppn_request_id id;
    return ppn_request_id_parse(text_in(object, key), &id) == PPN_OK ? id
                                                                     : (struct ppn_request_id){{0}};
}

static bool is_here(const struct drain *drain)
{
    return ppn_node_id_equal(&drain->node, &drain->flows->pool->identity.id);
}

static void close_drain(void *work)
{
    struct drain *drain = work;
    node_moves_forget(drain->flows->moves, drain);
    if (drain->survey != NULL)
        node_survey_cancel(drain->survey);
    json_decref(drain->state);
}

static void end(struct drain *drain, const struct ppn_failure *failure, const char *message)
{
    json_t *result = json_pack("{ss* sO sO}", "message", message, "moved",
                               json_object_get(drain->state, "moved"), "left",
                               json_object_get(drain->state, "left"));
    node_task_end(drain->task, failure, result);
}

static bool note_trash(void *context, const struct node_vm *vm)
{
    const struct drain *drain = context;
    if (!ppn_node_id_equal(&vm->node, &drain->node) || vm->info.status.state != PPN_VM_TRASHED)
        return true;
    node_task_note(drain->task, "The trash of %s has disks, and they stay there: see ppn trash",
                   node_task_subject(drain->task));
    return false;
}

static void end_with_summary(struct drain *drain)
{
    const char *name = node_task_subject(drain->task);
    size_t left = json_array_size(json_object_get(drain->state, "left"));
    struct ppn_failure failure;
    char message[TEXT_MAX + 1];
    node_vm_each(drain->flows->directory, note_trash, drain);
    (void)snprintf(message, sizeof(message),
                   "%s has no VMs, and takes no new ones until: ppn uncordon %s", name, name);
    (void)ppn_fail(&failure, PPN_ERROR_REFUSED,
                   "%zu %s on %s. It takes no new ones until: ppn uncordon %s", left,
                   left == 1 ? "VM stays" : "VMs stay", name, name);
    end(drain, left > 0 ? &failure : NULL, left > 0 ? NULL : message);
}

/* Schedules a retry if it may help. A VM is briefly not found while it passes between two lists. */
static bool waits(struct drain *drain, enum ppn_error error)
{
    bool silent = error == PPN_ERROR_UNREACHABLE || error == PPN_ERROR_TIMEOUT ||
                  error == PPN_ERROR_CLOSED || error == PPN_ERROR_BUSY;
    bool patient = !node_task_waited(drain->task, ppn_seconds(PATIENCE_S)) ||
                   !ppn_due(drain->patient_until, os_now(drain->flows->pool->loop));
    if (!(silent && drain->begun) && !(patient && (silent || error == PPN_ERROR_NOT_FOUND)))
        return false;
    if (!patient)
        node_task_note(drain->task, "%s does not answer. The drain goes on when it is back.",
                       node_task_subject(drain->task));
    node_task_repeat(drain->task, ppn_ms(POLL_MS));
    return true;
}

/* ---- the next VM ---- */

struct choice {
    const struct drain *drain;
    bool found;
    struct node_vm vm;
};

static bool has_vm(const json_t *list, const struct ppn_request_id *vm)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        struct ppn_request_id id = id_in(json_array_get(list, i), "id");
        if (ppn_request_id_equal(&id, vm))
            return true;
    }
    return false;
}

/* The largest VM goes first, because the small ones still fit into the gaps afterwards. */
static bool consider(void *context, const struct node_vm *vm)
{
    struct choice *choice = context;
    const json_t *state = choice->drain->state;
    if (ppn_node_id_equal(&vm->node, &choice->drain->node) &&
        vm->info.status.state != PPN_VM_TRASHED &&
        !has_vm(json_object_get(state, "moved"), &vm->info.id) &&
        !has_vm(json_object_get(state, "left"), &vm->info.id) &&
        (!choice->found ||
         vm->info.config.demand.memory_bytes > choice->vm.info.config.demand.memory_bytes)) {
        choice->vm = *vm;
        choice->found = true;
    }
    return true;
}

static void take_next(struct drain *drain)
{
    struct choice choice = {.drain = drain};
    char vm[PPN_UUID_TEXT], move[PPN_UUID_TEXT], text[TEXT_MAX + 1];
    uint8_t random[10];
    node_vm_each(drain->flows->directory, consider, &choice);
    if (!choice.found) {
        end_with_summary(drain);
        return;
    }
    const char *name = choice.vm.info.config.name;
    os_random_bytes(random, sizeof(random));
    struct ppn_request_id id = ppn_request_id_make(os_clock_wall().unix_ms, random);
    ppn_request_id_text(&id, move);
    ppn_request_id_text(&choice.vm.info.id, vm);
    (void)json_object_set_new(drain->state, "vm", json_pack("{ss ss}", "id", vm, "name", name));
    (void)json_object_set_new(drain->state, "move", json_string(move));
    (void)snprintf(text, sizeof(text), "Moving %s", name);
    drain->begun = false;
    node_task_step(
        drain->task,
        &(struct node_task_step){.row = MOVE, .text = text, .state = json_deep_copy(drain->state)});
}

/* ---- one move ---- */

static void cancel_drain(void *work);

/* `outcome` is the VM's new node, or why it stays. */
static void settle(struct drain *drain, bool moved, const char *outcome)
{
    json_t *vm = json_object_get(drain->state, "vm");
    char text[PPN_FAILURE_TEXT_MAX];
    (void)ppn_text_copy(text, sizeof(text), outcome);
    (void)json_object_set_new(vm, moved ? "to" : "why", json_string(text));
    (void)json_array_append(json_object_get(drain->state, moved ? "moved" : "left"), vm);
    node_task_note(drain->task, moved ? "%s moved to %s" : "%s stays: %s", text_in(vm, "name"),
                   text);
    take_next(drain);
}

static void follow(struct drain *drain, const json_t *move)
{
    const json_t *error = json_object_get(move, "error");
    json_int_t done = json_integer_value(json_object_get(move, "done_bytes"));
    json_int_t total = json_integer_value(json_object_get(move, "total_bytes"));
    drain->begun = true;
    drain->patient_until = ppn_after(os_now(drain->flows->pool->loop), ppn_seconds(PATIENCE_S));
    if (!json_is_true(json_object_get(move, "finished"))) {
        node_task_progress(drain->task, (uint64_t)done, (uint64_t)total);
        node_task_repeat(drain->task, ppn_ms(POLL_MS));
    } else if (error != NULL) {
        settle(drain, false, text_in(error, "message"));
    } else {
        settle(drain, true, text_in(json_object_get(move, "result"), "target"));
    }
}

static void on_move(void *context, const struct node_move_answer *answer,
                    const struct ppn_failure *failure)
{
    struct drain *drain = context;
    struct ppn_request_id id = id_in(json_object_get(drain->state, "vm"), "id");
    char scratch[PPN_FINGERPRINT_TEXT];
    struct node_vm vm;
    drain->asking = false;
    if (node_task_cancelling(drain->task))
        node_task_repeat(drain->task, ppn_ms(0));
    else if (failure == NULL)
        follow(drain, answer->task);
    else if (node_vm_by_id(drain->flows->directory, &id, &vm) == PPN_OK &&
             !ppn_node_id_equal(&vm.node, &drain->node))
        settle(drain, true, node_member_name(drain->flows->pool, &vm.node, scratch));
    else if (!waits(drain, failure->code))
        settle(drain, false, failure->text);
}

static bool allows(const struct drain *drain, const char *consent)
{
    const json_t *allowed = json_object_get(drain->state, consent);
    const json_t *id = json_object_get(json_object_get(drain->state, "vm"), "id");
    for (size_t i = 0; i < json_array_size(allowed); i++) {
        if (json_equal(json_array_get(allowed, i), id))
            return true;
    }
    return json_is_true(allowed);
}

static void ask_for_move(void *work)
{
    struct drain *drain = work;
    struct move_params params = {.vm = id_in(json_object_get(drain->state, "vm"), "id"),
                                 .may_restart = allows(drain, "may_restart"),
                                 .may_rent = allows(drain, "may_rent")};
    struct ppn_request_id id = id_in(drain->state, "move");
    struct ppn_failure failure;
    if (node_task_cancelling(drain->task)) {
        cancel_drain(drain);
        return;
    }
    drain->asking = true;
    if (node_move_start(drain->flows->moves, &params, &id, on_move, drain, &failure) != PPN_OK)
        on_move(drain, NULL, &failure);
}

/* ---- requests to the machine ---- */

static bool on_answer(void *context, const struct ppn_node_id *member, json_t *answer)
{
    struct drain *drain = context;
    const json_t *error = json_object_get(answer, "error");
    (void)member;
    if (answer != NULL && error == NULL)
        drain->answer.code = PPN_OK;
    else if (answer != NULL)
        (void)ppn_fail(&drain->answer, PPN_ERROR_REFUSED, "%s", text_in(error, "message"));
    return false;
}

static void post(struct drain *drain, const char *path, void (*done)(void *context))
{
    const char *name = node_task_subject(drain->task);
    (void)ppn_fail(&drain->answer, PPN_ERROR_UNREACHABLE,
                   "%s has the disks of its VMs and does not answer: see ppn why %s", name, name);
    drain->survey = node_survey_begin(&(struct node_survey_config){.flows = drain->flows,
                                                                   .path = path,
                                                                   .query = "",
                                                                   .post = true,
                                                                   .only = drain->node,
                                                                   .context = drain,
                                                                   .answered = on_answer,
                                                                   .done = done});
    if (drain->survey == NULL)
        done(drain);
}

static void on_cordoned(void *context)
{
    struct drain *drain = context;
    struct ppn_failure failure = drain->answer;
    drain->survey = NULL;
    if (node_task_cancelling(drain->task))
        node_task_repeat(drain->task, ppn_ms(0));
    else if (failure.code == PPN_OK)
        take_next(drain);
    else if (!waits(drain, failure.code))
        end(drain, &failure, NULL);
}

static void cordon(void *work)
{
    struct drain *drain = work;
    struct node_pool *pool = drain->flows->pool;
    char path[TEXT_MAX + 1];
    if (node_task_cancelling(drain->task)) {
        cancel_drain(drain);
        return;
    }
    if (!is_here(drain)) {
        (void)snprintf(path, sizeof(path), "/v1/nodes/%s/cordon", text_in(drain->state, "node"));
        post(drain, path, on_cordoned);
        return;
    }
    pool->settings.cordoned = true; /* stored before the next step, which uses the same store */
    node_settings_save(pool, NULL, NULL);
    node_tell_self(pool);
    take_next(drain);
}

static void on_move_cancelled(void *context)
{
    struct drain *drain = context;
    const char *name = node_task_subject(drain->task);
    struct ppn_failure failure;
    drain->survey = NULL;
    (void)ppn_fail(
        &failure, PPN_ERROR_CANCELLED,
        "the drain was cancelled%s. %s takes no new VMs until: ppn uncordon %s",
        drain->answer.code != PPN_OK && drain->begun ? ", but a move goes on; see ppn tasks" : "",
        name, name);
    end(drain, &failure, NULL);
}

static void cancel_drain(void *work)
{
    struct drain *drain = work;
    struct ppn_request_id id = id_in(drain->state, "move");
    struct node_task *move = node_tasks_find(drain->flows->tasks, &id);
    char path[TEXT_MAX + 1];
    if (drain->asking || drain->survey != NULL)
        return; /* a cancellation waits for that answer, or it could overtake the move's start */
    if (!is_here(drain) && json_object_get(drain->state, "move") != NULL) {
        (void)snprintf(path, sizeof(path), "/v1/tasks/%s/cancel", text_in(drain->state, "move"));
        post(drain, path, on_move_cancelled);
        return;
    }
    drain->answer.code = move != NULL ? node_task_cancel(move, &drain->answer) : PPN_OK;
    on_move_cancelled(drain);
}

/* ---- the task ---- */

static const struct node_step_row steps[STEPS] = {
    [CORDON] = {"cordon", "Keeping new VMs away", .run = cordon},
    [MOVE] = {"move", .run = ask_for_move, .retry = true},
};

static bool open_drain(void *work, struct node_task *task, void *flows)
{
    struct drain *drain = work;
    drain->flows = flows;
    drain->task = task;
    drain->state = json_deep_copy(node_task_state(task));
    if (ppn_unhex(text_in(drain->state, "node"), drain->node.bytes, PPN_ID_SIZE) == PPN_OK)
        return true;
    node_task_end(task, &(struct ppn_failure){PPN_ERROR_CORRUPT, "run ppn drain again"}, NULL);
    return false;
}

static void fail(void *work, const struct ppn_failure *failure)
{
    end(work, failure, NULL);
}

const struct node_task_kind node_drain_kind = {.name = "drain",
                                               .version = 1,
                                               .steps = steps,
                                               .step_count = STEPS,
                                               .work_size = sizeof(struct drain),
                                               .open_work = open_drain,
                                               .on_failure = fail,
                                               .on_cancel = cancel_drain,
                                               .close_work = close_drain};

struct node_task_step node_drain_first_step(const struct ppn_node_id *node, json_t *may_restart,
                                            json_t *may_rent)
{
    char id[PPN_HEX_MAX];
    ppn_hex(node->bytes, PPN_ID_SIZE, id);
    return (struct node_task_step){.row = CORDON,
                                   .state = json_pack("{ss so so s[] s[]}", "node", id,
                                                      "may_restart", may_restart, "may_rent",
                                                      may_rent, "moved", "left")};
}
