// SPDX-License-Identifier: ISC
#include "services/move/drain.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/advice_json.h"
#include "lib/base/json.h"
#include "lib/base/name.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_random.h"
#include "node/api/survey.h"
#include "node/pool/flows.h"
#include "node/pool/settings.h"
#include "node/pool/untrusted_advice.h"
#include "node/vms/directory.h"
#include "services/move/moves.h"
#include "services/move/reboot_host.h"

enum { POLL_MS = 500, TIMEOUT_S = 60, TEXT_MAX = 255 };
enum {
    BOOT_POLL_S = 2,
    BOOT_MINUTES = 30, /* Windows alone may take 15 minutes to shut down */
    SETTLE_S = 180     /* after a boot: to test KVM, get the keys, and start the VMs */
};

enum step { CORDON, MOVE, CHECK, REBOOT, UNCORDON, RETURN, CORDON_AGAIN, WAIT, STEPS };

/* The state has "node", "may_restart", "may_rent", "may_lose_usb", the arrays "moved" and "left", and in the
 * step "move" also "vm" {"id", "name"} and the id of its "move". A reboot adds "may_shut_down", the
 * "host" as it was at first, the arrays "returned" and "away", and a failure if the machine refused. */
struct drain {
    const struct node_flows *flows;
    struct node_task *task;
    json_t *state;
    struct ppn_node_id node;
    bool asking;                   /* node_move_start has not answered yet */
    bool begun;                    /* the current move has a task */
    struct ppn_instant wait_until; /* counted from the last answer about that move */
    struct node_survey *survey;
    struct ppn_failure answer; /* the result of `survey` */
    json_t *reply;             /* the body of that result */
    struct node_move_stall stall;
    bool reboots;
    bool going_down; /* the machine has accepted its reboot */
};

static struct ppn_request_id id_in(const json_t *object, const char *key)
{
    struct ppn_request_id id;
    return ppn_request_id_parse(ppn_json_text(object, key), &id) == PPN_OK
               ? id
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
    json_decref(drain->reply);
}

static void store(struct drain *drain, enum step step, const char *text)
{
    drain->begun = false;
    drain->stall = (struct node_move_stall){0};
    node_task_step(drain->task, &(struct node_task_step){step, text, json_deep_copy(drain->state)});
}

static bool returns(const struct drain *drain)
{
    return node_task_row(drain->task) == RETURN;
}

static json_t *result_of(const struct drain *drain, const char *message)
{
    return json_pack("{ss* sO sO sO*}", "message", message, "moved",
                     json_object_get(drain->state, "moved"), "left",
                     json_object_get(drain->state, "left"), "away",
                     json_object_get(drain->state, "away"));
}

static void end(struct drain *drain, const struct ppn_failure *failure, const char *message)
{
    node_task_end(drain->task, failure, result_of(drain, message));
}

static bool note_trash(void *context, const struct node_vm *vm)
{
    const struct drain *drain = context;
    if (!ppn_node_id_equal(&vm->node, &drain->node) || vm->info.status.state != PPN_VM_TRASHED)
        return true;
    node_task_advise(drain->task, PPN_NEXT(LIST_TRASH),
                     "The trash of %s has disks, and they stay there: see {next}",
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
    struct ppn_advice advice = PPN_NEXT(UNCORDON, name);
    ppn_advise(message, sizeof(message), &advice,
               "%s has no VMs, and accepts no new ones until you run: {next}", name);
    (void)ppn_fail_with(&failure, PPN_ERROR_REFUSED, advice,
                        "%zu %s on %s. It accepts no new ones until you run: {next}", left,
                        left == 1 ? "VM stays" : "VMs stay", name);
    if (left > 0)
        end(drain, &failure, NULL);
    else
        node_task_end(drain->task, NULL, ppn_advice_add(result_of(drain, message), &advice));
}

/* Schedules a retry if that may help. A VM is briefly in no machine's list while it changes owner,
 * and a machine that has just booted may refuse a VM for any reason. */
static bool waits(struct drain *drain, enum ppn_error error)
{
    bool silent = error == PPN_ERROR_UNREACHABLE || error == PPN_ERROR_TIMEOUT ||
                  error == PPN_ERROR_CLOSED || error == PPN_ERROR_BUSY;
    bool patient = !node_task_waited(drain->task, ppn_seconds(TIMEOUT_S)) ||
                   !ppn_due(drain->wait_until, os_now(drain->flows->pool->loop));
    bool passing = silent || error == PPN_ERROR_NOT_FOUND || returns(drain);
    if (!(silent && drain->begun) && !(patient && passing))
        return false;
    if (!patient)
        node_task_note(drain->task, "%s does not answer. The %s continues when it is back.",
                       returns(drain) ? "A machine" : node_task_subject(drain->task),
                       node_task_kind_name(drain->task));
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
        (!choice->drain->reboots || node_reboot_interrupts(&vm->info)) &&
        !has_vm(json_object_get(state, "moved"), &vm->info.id) &&
        !has_vm(json_object_get(state, "left"), &vm->info.id) &&
        (!choice->found ||
         vm->info.config.demand.memory_bytes > choice->vm.info.config.demand.memory_bytes)) {
        choice->vm = *vm;
        choice->found = true;
    }
    return true;
}

static void begin_move(struct drain *drain, enum step step, const char *vm, const char *name)
{
    char move[PPN_UUID_TEXT], text[TEXT_MAX + 1];
    uint8_t random[10];
    os_random_bytes(random, sizeof(random));
    struct ppn_request_id id = ppn_request_id_make(os_clock_wall().unix_ms, random);
    ppn_request_id_text(&id, move);
    (void)json_object_set_new(drain->state, "vm", json_pack("{ss ss}", "id", vm, "name", name));
    (void)json_object_set_new(drain->state, "move", json_string(move));
    (void)snprintf(text, sizeof(text), "Moving %s%s", name, step == RETURN ? " back" : "");
    store(drain, step, text);
}

static void take_next(struct drain *drain)
{
    struct choice choice = {.drain = drain};
    char vm[PPN_UUID_TEXT];
    node_vm_each(drain->flows->directory, consider, &choice);
    ppn_request_id_text(&choice.vm.info.id, vm);
    if (choice.found)
        begin_move(drain, MOVE, vm, choice.vm.info.config.name);
    else if (drain->reboots)
        store(drain, REBOOT, NULL);
    else
        end_with_summary(drain);
}

static void return_next(struct drain *drain)
{
    size_t done = json_array_size(json_object_get(drain->state, "returned")) +
                  json_array_size(json_object_get(drain->state, "away"));
    const json_t *vm = json_array_get(json_object_get(drain->state, "moved"), done);
    if (vm != NULL)
        begin_move(drain, RETURN, ppn_json_text(vm, "id"), ppn_json_text(vm, "name"));
    else if (ppn_json_flag(json_object_get(drain->state, "host"), "cordoned"))
        store(drain, CORDON_AGAIN, NULL);
    else
        store(drain, WAIT, NULL);
}

/* ---- one move ---- */

static void cancel_drain(void *work);

/* `outcome` is the VM's new node, or why it stays. */
static void settle(struct drain *drain, bool moved, const char *outcome, struct ppn_advice advice)
{
    json_t *vm = json_object_get(drain->state, "vm");
    char text[PPN_FAILURE_TEXT_MAX];
    (void)ppn_text_copy(text, sizeof(text), outcome);
    (void)json_object_set_new(vm, moved ? "to" : "why", json_string(text));
    (void)ppn_advice_set(vm, "why_advice", &advice);
    const char *list = returns(drain) ? (moved ? "returned" : "away") : (moved ? "moved" : "left");
    (void)json_array_append(json_object_get(drain->state, list), vm);
    node_task_advise(drain->task, advice, moved ? "%s moved to %s" : "%s stays: %s",
                     ppn_json_text(vm, "name"), text);
    if (returns(drain))
        return_next(drain);
    else
        take_next(drain);
}

static void follow(struct drain *drain, const json_t *move)
{
    const json_t *error = json_object_get(move, "error");
    json_int_t done = json_integer_value(json_object_get(move, "done_bytes"));
    json_int_t total = json_integer_value(json_object_get(move, "total_bytes"));
    drain->begun = true;
    drain->stall = (struct node_move_stall){0};
    drain->wait_until = ppn_after(os_now(drain->flows->pool->loop), ppn_seconds(TIMEOUT_S));
    if (!ppn_json_flag(move, "finished")) {
        node_task_progress(drain->task, (uint64_t)done, (uint64_t)total);
        node_task_repeat(drain->task, ppn_ms(POLL_MS));
    } else if (error != NULL) {
        settle(drain, false, ppn_json_text(error, "message"), ppn_advice_read(error));
    } else {
        settle(drain, true, ppn_json_text(json_object_get(move, "result"), "target"),
               PPN_CAUSE(NONE));
    }
}

/* The drain waits without a limit only for a move that has begun, which runs on the VM's
 * machine. */
static void note_stall(struct drain *drain, const struct ppn_failure *failure)
{
    const struct node_pool *pool = drain->flows->pool;
    const json_t *moving = json_object_get(drain->state, "vm");
    struct ppn_request_id id = id_in(moving, "id");
    struct node_vm vm;
    if (!drain->begun || node_vm_by_id(drain->flows->directory, &id, &vm) != PPN_OK)
        return;

    struct ppn_failure screened = *failure;
    screened.advice =
        node_advice_from(pool, &vm.node, failure->advice, ppn_json_text(moving, "name"));
    node_move_stall_fail(&drain->stall, &vm.node, &screened, os_now(pool->loop));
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
             ppn_node_id_equal(&vm.node, &drain->node) == returns(drain))
        settle(drain, true, node_member_name(drain->flows->pool, &vm.node, scratch),
               PPN_CAUSE(NONE));
    else if (waits(drain, failure->code))
        note_stall(drain, failure);
    else
        settle(drain, false, failure->text, failure->advice);
}

static void ask_for_move(void *work)
{
    struct drain *drain = work;
    struct move_params params = {.vm = id_in(json_object_get(drain->state, "vm"), "id")};
    params.may_restart =
        node_consent_covers(json_object_get(drain->state, "may_restart"), &params.vm);
    params.may_rent = node_consent_covers(json_object_get(drain->state, "may_rent"), &params.vm);
    params.may_lose_usb =
        node_consent_covers(json_object_get(drain->state, "may_lose_usb"), &params.vm);
    if (returns(drain))
        params.target = drain->node;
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

static bool on_answer(void *context, const struct ppn_node_id *, json_t *answer)
{
    struct drain *drain = context;
    const json_t *error = json_object_get(answer, "error");
    json_decref(drain->reply);
    drain->reply = json_incref(answer);
    if (answer != NULL && error == NULL)
        drain->answer.code = PPN_OK;
    else if (answer != NULL)
        (void)ppn_fail(&drain->answer, PPN_ERROR_REFUSED, "%s", ppn_json_text(error, "message"));
    return false;
}

static void post(struct drain *drain, const char *path, const json_t *body,
                 void (*done)(void *context))
{
    const char *name = node_task_subject(drain->task);
    (void)ppn_fail_with(&drain->answer, PPN_ERROR_UNREACHABLE, PPN_NEXT(WHY, name),
                        "%s does not answer, and its VMs' disks are on it: see {next}", name);
    drain->survey = node_survey_begin(&(struct node_survey_config){.flows = drain->flows,
                                                                   .path = path,
                                                                   .query = "",
                                                                   .post = true,
                                                                   .body = body,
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
    unsigned step = node_task_row(drain->task);
    drain->survey = NULL;
    if (node_task_cancelling(drain->task))
        node_task_repeat(drain->task, ppn_ms(0));
    else if (failure.code == PPN_OK && step == CORDON)
        take_next(drain);
    else if (failure.code == PPN_OK && step == UNCORDON)
        return_next(drain);
    else if (failure.code == PPN_OK)
        store(drain, WAIT, NULL);
    else if (!waits(drain, failure.code))
        end(drain, &failure, NULL);
}

static void set_cordon(void *work)
{
    struct drain *drain = work;
    struct node_pool *pool = drain->flows->pool;
    bool cordoned = node_task_row(drain->task) != UNCORDON;
    char path[TEXT_MAX + 1];
    if (node_task_cancelling(drain->task)) {
        cancel_drain(drain);
        return;
    }
    if (!is_here(drain)) {
        (void)snprintf(path, sizeof(path), "/v1/nodes/%s/%s", ppn_json_text(drain->state, "node"),
                       cordoned ? "cordon" : "uncordon");
        post(drain, path, NULL, on_cordoned);
        return;
    }
    pool->settings.cordoned = cordoned; /* stored before the next step, which uses the same store */
    node_settings_save(pool, NULL, NULL);
    node_tell_self(pool);
    drain->answer.code = PPN_OK;
    on_cordoned(drain);
}

static void on_move_cancelled(void *context)
{
    struct drain *drain = context;
    const char *name = node_task_subject(drain->task);
    struct ppn_failure failure;
    drain->survey = NULL;
    struct ppn_advice advice = PPN_NEXT(UNCORDON, name);
    bool goes_on = drain->answer.code != PPN_OK && drain->begun;
    if (goes_on)
        advice.other = PPN_STEP(LIST_TASKS);
    (void)ppn_fail_with(
        &failure, PPN_ERROR_CANCELLED, advice,
        "the %s was cancelled%s{other}. %s accepts no new VMs until you run: {next}",
        node_task_kind_name(drain->task), goes_on ? ", but a move is still running; see " : "",
        name);
    end(drain, &failure, NULL);
}

static void cancel_drain(void *work)
{
    struct drain *drain = work;
    struct ppn_request_id id = id_in(drain->state, "move");
    struct node_task *move = node_tasks_find(drain->flows->tasks, &id);
    char path[TEXT_MAX + 1];
    if (node_task_row(drain->task) > MOVE) {
        end(drain,
            PPN_ADVISED(PPN_ERROR_CANCELLED, PPN_NEXT_OR(PPN_STEP(LIST_VMS), PPN_STEP(LIST_NODES)),
                        "the rest was cancelled; a reboot or a move that has begun continues. See "
                        "{next}, and check in {other} whether the machine is still cordoned"),
            NULL);
        return;
    }
    if (drain->asking || drain->survey != NULL)
        /* a cancellation waits for that answer, so that it cannot arrive before the move starts */
        return;
    if (!is_here(drain) && json_object_get(drain->state, "move") != NULL) {
        (void)snprintf(path, sizeof(path), "/v1/tasks/%s/cancel",
                       ppn_json_text(drain->state, "move"));
        post(drain, path, NULL, on_move_cancelled);
        return;
    }
    drain->answer.code = move != NULL ? node_task_cancel(move, &drain->answer) : PPN_OK;
    on_move_cancelled(drain);
}

/* ---- the reboot ---- */

/* The machine answers with the result of node_reboot_host. */
static void ask_host(struct drain *drain, const char *boot_id, void (*done)(void *context))
{
    json_t *consent = json_object_get(drain->state, "may_shut_down");
    if (is_here(drain)) {
        json_decref(drain->reply);
        drain->reply = node_reboot_host(drain->flows, boot_id, consent, &drain->answer);
        if (drain->reply != NULL)
            drain->answer.code = PPN_OK;
        done(drain);
        return;
    }
    json_auto_t *body =
        json_pack("{ss sO}", "boot_id", boot_id,
                  json_is_array(consent) ? "shutdown_vms" : "allow_shutdown", consent);
    post(drain, "/v1/host/reboot", body, done);
}

static void on_checked(void *context)
{
    struct drain *drain = context;
    struct ppn_failure failure = drain->answer;
    char boot_id[PPN_UUID_TEXT];
    drain->survey = NULL;
    if (failure.code != PPN_OK) {
        if (!waits(drain, failure.code))
            end(drain, &failure, NULL);
        return;
    }
    (void)ppn_text_copy(boot_id, sizeof(boot_id), ppn_json_text(drain->reply, "boot_id"));
    (void)json_object_set_new(drain->state, "host",
                              json_pack("{ss sb}", "boot_id", boot_id, "cordoned",
                                        ppn_json_flag(drain->reply, "cordoned")));
    store(drain, CORDON, NULL);
}

static void check(void *work)
{
    ask_host(work, "", on_checked);
}

static const char *first_boot_id(const struct drain *drain)
{
    return ppn_json_text(json_object_get(drain->state, "host"), "boot_id");
}

static void let_vms_return(struct drain *drain)
{
    drain->wait_until = ppn_after(os_now(drain->flows->pool->loop), ppn_seconds(SETTLE_S));
    store(drain, UNCORDON, NULL);
}

static void on_reboot_asked(void *context)
{
    struct drain *drain = context;
    const char *name = node_task_subject(drain->task);
    enum ppn_error error = drain->answer.code;
    struct ppn_failure failure;
    drain->survey = NULL;
    if (error == PPN_OK && !ppn_json_is(drain->reply, "boot_id", first_boot_id(drain))) {
        node_task_note(drain->task, "%s has rebooted.", name);
        let_vms_return(drain);
    } else if (error != PPN_OK && error != PPN_ERROR_UNREACHABLE && !drain->going_down) {
        (void)json_object_set_new(drain->state, "refused", json_string(drain->answer.text));
        (void)ppn_advice_set(drain->state, "refused_advice", &drain->answer.advice);
        store(drain, UNCORDON, NULL);
    } else if (node_task_waited(drain->task, ppn_seconds((int64_t)BOOT_MINUTES * 60))) {
        (void)ppn_fail_with(&failure, PPN_ERROR_TIMEOUT, PPN_NEXT(UNCORDON, name),
                            "%s has not rebooted in %d minutes: check its screen. The VMs that "
                            "moved keep running. It accepts no new ones until you run: {next}",
                            name, BOOT_MINUTES);
        end(drain, &failure, NULL);
    } else {
        drain->going_down |= error == PPN_OK;
        node_task_repeat(drain->task, ppn_seconds(BOOT_POLL_S));
    }
}

static void reboot(void *work)
{
    struct drain *drain = work;
    const struct node_reboot_hook *hook = drain->flows->reboot_hook;
    enum node_reboot_order order = ppn_json_flag(drain->state, "hooked")
                                       ? hook->ask(hook->context, node_task_id(drain->task))
                                       : NODE_REBOOT_NOW;
    if (node_task_cancelling(drain->task))
        cancel_drain(drain);
    else if (order == NODE_REBOOT_LATER)
        node_task_repeat(drain->task, ppn_ms(POLL_MS));
    else if (order == NODE_REBOOT_OVER)
        let_vms_return(drain);
    else
        ask_host(drain, first_boot_id(drain), on_reboot_asked);
}

/* Returns the name of a VM that stayed and should be running but is not, or NULL. */
static const char *first_not_started(const struct drain *drain)
{
    const json_t *left = json_object_get(drain->state, "left");
    struct node_vm vm;
    for (size_t i = 0; i < json_array_size(left); i++) {
        struct ppn_request_id id = id_in(json_array_get(left, i), "id");
        if (node_vm_by_id(drain->flows->directory, &id, &vm) != PPN_OK ||
            (vm.info.status.state != PPN_VM_RUNNING && vm.info.status.state != PPN_VM_STOPPED))
            return ppn_json_text(json_array_get(left, i), "name");
    }
    return NULL;
}

static void wait_for_vms(void *work)
{
    struct drain *drain = work;
    const char *name = node_task_subject(drain->task), *off = first_not_started(drain);
    const json_t *away = json_array_get(json_object_get(drain->state, "away"), 0);
    struct ppn_failure failure = {0};
    char message[TEXT_MAX + 1];
    if (ppn_json_text(drain->state, "refused")[0] != '\0') {
        (void)ppn_fail_with(&failure, PPN_ERROR_REFUSED,
                            ppn_advice_read(json_object_get(drain->state, "refused_advice")), "%s",
                            ppn_json_text(drain->state, "refused"));
    } else if (off != NULL && !node_task_waited(drain->task, ppn_seconds(SETTLE_S))) {
        node_task_repeat(drain->task, ppn_ms(POLL_MS));
        return;
    } else if (off != NULL) {
        (void)ppn_fail_with(&failure, PPN_ERROR_TIMEOUT, PPN_NEXT(SHOW_VM, off),
                            "%s has rebooted, but %s is not running yet; see {next}", name, off);
    } else if (away != NULL) {
        (void)ppn_fail_with(&failure, PPN_ERROR_REFUSED,
                            PPN_NEXT(MOVE, ppn_json_text(away, "name"), name),
                            "%s has rebooted, but not all VMs came back. Try: {next}", name);
    }
    (void)snprintf(message, sizeof(message), "%s is back, with all its VMs.", name);
    end(drain, failure.code != PPN_OK ? &failure : NULL, failure.code != PPN_OK ? NULL : message);
}

/* ---- the task ---- */

static const struct node_step_row steps[STEPS] = {
    [CORDON] = {"cordon", "Blocking new VMs", .run = set_cordon},
    [MOVE] = {"move", .run = ask_for_move, .retry = true},
    [CHECK] = {"check", "Checking the machine", .run = check},
    [REBOOT] = {"reboot", "Rebooting", .run = reboot, .retry = true},
    [UNCORDON] = {"uncordon", "Allowing new VMs again", .run = set_cordon, .retry = true},
    [RETURN] = {"return", .run = ask_for_move, .retry = true},
    [CORDON_AGAIN] = {"cordon-again", "Blocking new VMs", .run = set_cordon, .retry = true},
    [WAIT] = {"wait", "Waiting for its VMs", .run = wait_for_vms, .retry = true},
};

static bool open_drain(void *work, struct node_task *task, void *flows)
{
    struct drain *drain = work;
    drain->flows = flows;
    drain->task = task;
    drain->reboots = strcmp(node_task_kind_name(task), node_reboot_kind.name) == 0;
    drain->state = json_deep_copy(node_task_state(task));
    if (ppn_unhex(ppn_json_text(drain->state, "node"), drain->node.bytes, PPN_ID_SIZE) == PPN_OK)
        return true;
    node_task_end(task, &PPN_FAILURE(PPN_ERROR_CORRUPT, "run the command again"), NULL);
    return false;
}

static void fail(void *work, const struct ppn_failure *failure)
{
    end(work, failure, NULL);
}

#define KIND(word)                                                                                 \
    {.name = (word),                                                                               \
     .version = 1,                                                                                 \
     .steps = steps,                                                                               \
     .step_count = STEPS,                                                                          \
     .work_size = sizeof(struct drain),                                                            \
     .open_work = open_drain,                                                                      \
     .on_failure = fail,                                                                           \
     .on_cancel = cancel_drain,                                                                    \
     .close_work = close_drain}
const struct node_task_kind node_drain_kind = KIND("drain"), node_reboot_kind = KIND("reboot");

void node_drains_report(const struct node_flows *flows, node_move_stall_fn *report, void *context)
{
    for (struct node_task *task = NULL; (task = node_tasks_next(flows->tasks, task)) != NULL;) {
        const char *kind = node_task_kind_name(task);
        if (node_task_finished(task) ||
            (strcmp(kind, node_drain_kind.name) != 0 && strcmp(kind, node_reboot_kind.name) != 0))
            continue;

        const struct drain *drain = node_task_work(task);
        if (drain != NULL)
            node_move_stall_report(&drain->stall,
                                   ppn_json_text(json_object_get(drain->state, "vm"), "name"),
                                   report, context);
    }
}

struct node_task_step node_drain_first_step(const struct ppn_node_id *node, json_t *may_restart,
                                            json_t *may_rent, json_t *may_lose_usb)
{
    char id[PPN_HEX_MAX];
    ppn_hex(node->bytes, PPN_ID_SIZE, id);
    return (struct node_task_step){
        .row = CORDON,
        .state = json_pack("{ss so so so s[] s[]}", "node", id, "may_restart", may_restart,
                           "may_rent", may_rent, "may_lose_usb", may_lose_usb, "moved", "left")};
}

struct node_task_step node_reboot_first_step(const struct ppn_node_id *node, json_t *may_shut_down)
{
    struct node_task_step step =
        node_drain_first_step(node, json_false(), json_false(), json_false());
    (void)json_object_update_new(
        step.state, json_pack("{so s[] s[]}", "may_shut_down", may_shut_down, "returned", "away"));
    step.row = CHECK;
    return step;
}
