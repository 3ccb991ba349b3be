// SPDX-License-Identifier: ISC
#include <stdlib.h>

#include "lib/base/advice_json.h"
#include "node/api/action.h"
#include "node/api/find.h"
#include "node/api/passkey_check.h"
#include "services/move/moves.h"

/* The node that gets the request serves this route, because it signs the permission for the
 * move. */

struct arguments {
    char node[2 * PPN_ID_SIZE + 1], id_text[PPN_UUID_TEXT];
    struct move_params params;
    struct ppn_request_id id;
    bool dry_run;
};

struct waiter {
    const struct node_flows *flows;
    struct api_request *request;
    char vm[PPN_NAME_MAX + 1];
    bool loses_usb;
};

static const struct api_field move_fields[] = {
    {API_TEXT(struct arguments, node, "node")},
    {API_BOOL(struct arguments, dry_run, "dry_run")},
    {API_BOOL(struct arguments, params.restart, "restart")},
    {API_BOOL(struct arguments, params.may_restart, "allow_restart")},
    {API_BOOL(struct arguments, params.may_rent, "allow_rented")},
    {API_BOOL(struct arguments, params.may_lose_usb, "allow_usb_loss")},
    {API_BOOL(struct arguments, params.accept_damage, "accept_damage")},
    {API_TEXT(struct arguments, id_text, "id")},
    API_FIELDS_END};

static void read_move(struct api_fields *fields, void *context)
{
    struct arguments *arguments = context;
    arguments->params.may_restart |= arguments->params.restart;
    if (!arguments->dry_run && ppn_request_id_parse(arguments->id_text, &arguments->id) != PPN_OK)
        api_fields_fail(fields, "\"id\" must be a new UUID, which names the task");
}

static json_t *plan_json(const struct waiter *waiter, const struct node_move_answer *answer)
{
    const struct node_pool *pool = waiter->flows->pool;
    const struct move_plan *plan = answer->plan;
    char from[PPN_FINGERPRINT_TEXT], to[PPN_FINGERPRINT_TEXT];
    json_t *notes = json_array(), *steps = json_array();
    for (uint32_t i = 0; i < plan->note_count; i++) {
        struct ppn_advice advice = ppn_advice_unpack(&plan->note_advice[i]);
        (void)json_array_append_new(notes, json_string(plan->notes[i]));
        (void)json_array_append_new(steps, ppn_advice_add(json_object(), &advice));
    }
    return json_pack("{ss ss ss ss ss? sI sI sI so so sb sb}", "vm", waiter->vm, "from",
                     node_member_name(pool, &answer->source, from), "to",
                     node_member_name(pool, &plan->target, to), "way", move_way_name(plan->way),
                     "why", plan->way == MOVE_WAY_RESTART ? plan->why : NULL, "disk_bytes",
                     (json_int_t)plan->disk_bytes, "image_bytes", (json_int_t)plan->image_bytes,
                     "memory_bytes", (json_int_t)plan->memory_bytes, "notes", notes, "notes_advice",
                     steps, "to_rented",
                     node_move_goes_to_rented(pool, &answer->source, &plan->target), "loses_usb",
                     waiter->loses_usb);
}

static void on_answer(void *context, const struct node_move_answer *answer,
                      const struct ppn_failure *failure)
{
    struct waiter *waiter = context;
    if (failure != NULL)
        api_reply_failure(waiter->request, failure);
    else
        api_reply_json(waiter->request,
                       json_pack("{so* sO*}", "plan",
                                 answer->plan != NULL ? plan_json(waiter, answer) : NULL, "task",
                                 answer->task));
    free(waiter);
}

static void on_gone(void *context, struct api_request *)
{
    struct waiter *waiter = context;
    node_moves_forget(waiter->flows->moves, waiter);
    free(waiter);
}

/* Resolves the VM and the target. Returns false if it answered the request with an error. */
static bool find(const struct node_call *call, struct node_vm *vm)
{
    struct arguments *arguments = call->arguments;
    struct ppn_failure failure;
    struct api_vm_ref ref;
    struct api_who who;
    struct node_member target = {0};
    bool named = arguments->node[0] != '\0';
    if (api_vm_ref_parse(api_request_segment(call->request, 0), &ref, &failure) != PPN_OK ||
        (named && api_who_parse(arguments->node, &who, &failure) != PPN_OK)) {
        api_reply_failure(call->request, &failure);
        return false;
    }
    if (!node_serve_which(call->flows, call->request, &ref, vm) ||
        (named && !node_serve_member(call->flows, call->request, &who, &target)))
        return false;
    arguments->params.vm = vm->info.id;
    arguments->params.target = target.id;
    return true;
}

/* A passkey is needed because the provider of a rented machine can read the VM, and because
 * accepting damage loses data. */
static bool needs_passkey(const struct node_call *call, const struct node_vm *vm)
{
    const struct node_pool *pool = call->flows->pool;
    const struct arguments *arguments = call->arguments;
    const struct ppn_node_id *target = &arguments->params.target;
    bool rents = ppn_node_id_is_zero(target) ? arguments->params.may_rent
                                             : node_move_goes_to_rented(pool, &vm->node, target);
    return !arguments->dry_run && (rents || arguments->params.accept_damage);
}

static void run_move(const struct node_call *call)
{
    const struct arguments *arguments = call->arguments;
    struct node_moves *moves = call->flows->moves;
    struct ppn_failure failure = {.code = PPN_ERROR_NO_MEMORY, .text = "out of memory"};
    struct node_vm vm;
    char scratch[PPN_FINGERPRINT_TEXT];
    if (!find(call, &vm))
        return;
    if (needs_passkey(call, &vm) && !node_call_require_passkey(call))
        return;
    struct waiter *waiter = malloc(sizeof(*waiter));
    if (waiter == NULL ||
        (arguments->dry_run ? node_move_plan(moves, &arguments->params, on_answer, waiter, &failure)
                            : node_move_start(moves, &arguments->params, &arguments->id, on_answer,
                                              waiter, &failure)) != PPN_OK) {
        api_reply_failure(call->request, &failure);
        free(waiter);
        return;
    }
    *waiter = (struct waiter){.flows = call->flows, .request = call->request};
    (void)ppn_text_copy(waiter->vm, sizeof(waiter->vm), vm.info.config.name);
    const char *source = node_member_name(call->flows->pool, &vm.node, scratch);
    waiter->loses_usb = ppn_usb_count(vm.info.config.usb, source, NULL) > 0;
    api_request_watch(call->request, &(struct api_watch){.context = waiter, .gone = on_gone});
}

const struct node_action node_action_move = {.no_vm = true,
                                             .arguments_size = sizeof(struct arguments),
                                             .fields = move_fields,
                                             .read = read_move,
                                             .run = run_move};
