// SPDX-License-Identifier: ISC
#include "../../support/fleet_view.h"
#include "pool/fleet/fleet_internal.h"
#include "world_internal.h"

/* The cause of a step, for the trace. It is the event that the core gets. For a timer it is the
 * core's record of the request, read before the step. */

static long long ms_since(const struct world *world, struct ppn_instant then)
{
    return world->now_ms - then.ns / 1000000;
}

static bool is_due(const struct world *world, struct ppn_instant when)
{
    return ppn_due(when, (struct ppn_instant){world->now_ms * 1000000});
}

static void tell_request(const struct world *world, const struct fleet *core,
                         const struct request *request, FILE *out)
{
    const struct request_work *work = request->work;
    for (uint32_t i = 0; i < work->abandoned_count; i++) {
        const struct abandoned *old = &work->abandoned[i];
        if (is_due(world, old->due))
            fprintf(out, "; n%u has not answered cancel(%u)",
                    world_node_number(&old->what.node) + 1, old->what.attempt);
    }
    if (fleet_settled(request) || !is_due(world, work->due))
        return;
    fprintf(out, "; %s for %lld ms", fleet_request_state_name(request->state),
            ms_since(world, work->since));
    if (!ppn_node_id_is_zero(&request->node))
        fprintf(out, ", n%u silent for %lld ms", world_node_number(&request->node) + 1,
                ms_since(world, work->heard));
    if (request->state == FLEET_REQUEST_PREPARING)
        fprintf(out, " (limit %lld)", (long long)ppn_to_ms(core->config.prepare_silence));
}

static void tell_timer(const struct world *world, const struct fleet *core,
                       const struct ppn_request_id *id, FILE *out)
{
    const struct request *request = fleet_find_request(core, id);
    fputs("timer", out);
    if (request != NULL && request->work != NULL && is_due(world, request->due))
        tell_request(world, core, request, out);
    for (uint32_t i = 0; i < core->hold_count; i++) {
        const struct hold *hold = core->holds[i];
        if (!ppn_request_id_equal(&hold->id, id) || !is_due(world, hold->due))
            continue;
        fprintf(out, "; %s for %lld ms, n%u silent for %lld ms", fleet_hold_state_name(hold->state),
                ms_since(world, hold->since), world_node_number(&hold->origin) + 1,
                ms_since(world, hold->heard));
        if (hold->state == FLEET_HOLD_PREPARING || hold->state == FLEET_HOLD_PREPARED)
            fprintf(out, " (limit %lld)", (long long)ppn_to_ms(core->config.hold_release));
    }
}

static void tell_event(const struct fleet_event *event, FILE *out)
{
    static const char *const states[] = {"reachable", "dead", "removed"};
    static const char *const texts[] = {
        [FLEET_EVENT_RESTORE] = "a row was read",
        [FLEET_EVENT_START] = "the daemon started",
        [FLEET_EVENT_SUBMIT] = "a person asked",
        [FLEET_EVENT_GIVE_UP] = "a person cancelled",
        [FLEET_EVENT_CANDIDATES] = "placement ranked",
        [FLEET_EVENT_MEMBERS] = "the members are listed",
        [FLEET_EVENT_FIT] = "the fit check ended",
        [FLEET_EVENT_WORKING] = "the work advanced",
        [FLEET_EVENT_WORK_DONE] = "the preparation ended",
        [FLEET_EVENT_LAUNCHED] = "the launch ended",
        [FLEET_EVENT_RELEASED] = "the release ended",
        [FLEET_EVENT_VM_REMOVED] = "the VM was removed",
        [FLEET_EVENT_PERSISTED] = "the row is durable",
        [FLEET_EVENT_PERSIST_FAILED] = "the write failed",
    };
    uint32_t other = world_node_number(&event->node) + 1;
    if (event->kind == FLEET_EVENT_MESSAGE)
        fprintf(out, "n%u sent %s", other, fleet_msg_kind_name(event->message->kind));
    else if (event->kind == FLEET_EVENT_NODE)
        fprintf(out, "n%u is %s", other, states[event->node_state]);
    else
        fputs(texts[event->kind], out);
    for (uint32_t i = 0; event->kind == FLEET_EVENT_CANDIDATES && i < event->count; i++)
        fprintf(out, " n%u", world_node_number(&event->nodes[i]) + 1);
    if (event->code != PPN_OK)
        fprintf(out, ": %s", event->reason != NULL ? event->reason : ppn_error_name(event->code));
}

static void tell_records(const struct fleet *core, const struct ppn_request_id *id, FILE *out)
{
    const struct request *request = fleet_find_request(core, id);
    if (request != NULL)
        fprintf(out, "; request was %s", fleet_request_state_name(request->state));
    for (uint32_t i = 0; i < core->hold_count; i++)
        if (ppn_request_id_equal(&core->holds[i]->id, id))
            fprintf(out, "; hold was %s", fleet_hold_state_name(core->holds[i]->state));
}

void world_note_causes(struct world *world, uint32_t node, const struct fleet_event *event)
{
    const struct fleet *core = world->nodes[node].fleet;
    for (uint32_t r = 0; r < WORLD_REQUESTS_MAX; r++) {
        struct wish *wish = &world->wishes[r];
        if (!wish->used)
            continue;
        FILE *out = fmemopen(wish->cause, sizeof(wish->cause) - 1, "w");
        PPN_ASSERT(out != NULL);
        if (event->kind == FLEET_EVENT_TICK)
            tell_timer(world, core, &wish->id, out);
        else
            tell_event(event, out);
        if (event->kind != FLEET_EVENT_TICK && event->kind != FLEET_EVENT_PERSISTED)
            tell_records(core, &wish->id, out);
        fclose(out);
    }
}

const char *world_cause(const struct world *world, const struct fleet_action *action)
{
    bool row = action->kind == FLEET_DO_PERSIST || action->kind == FLEET_DO_FORGET;
    int r = world_wish_number(world, row ? &action->key.request : &action->request);
    return r < 0 ? NULL : world->wishes[r].cause;
}
