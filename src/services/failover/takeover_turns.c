// SPDX-License-Identifier: ISC
#include "services/failover/takeover_turns.h"

#include "node/tasks/task_pause.h"
#include "vm/host/state/vm_host_types.h"

_Static_assert(NODE_TAKEOVER_TURNS + 0 < VM_ARRIVALS_MAX, "each promotion needs an arrival");

static uint32_t count_held(const struct node_takeover_turns *turns)
{
    const struct node_takeover_turn *turn;
    uint32_t held = 0;

    TAILQ_FOREACH (turn, turns, link)
        held += turn->held;
    return held;
}

bool node_takeover_turn_take(struct node_takeover_turns *turns, struct node_takeover_turn *turn,
                             struct node_task *task, struct ppn_claim claim,
                             void (*run)(void *work))
{
    if (turn->task == NULL)
        TAILQ_INSERT_TAIL(turns, turn, link);
    turn->task = task;
    turn->claim = claim;

    turn->held = turn->held || count_held(turns) < NODE_TAKEOVER_TURNS;
    turn->run = turn->held ? NULL : run;
    node_task_pause(task, turn->held ? NULL : "other VMs are failing over first");
    return turn->held;
}

void node_takeover_turn_end(struct node_takeover_turns *turns, struct node_takeover_turn *turn)
{
    struct node_takeover_turn *other, *next = NULL;
    if (!turn->held)
        return;
    turn->held = false;

    TAILQ_FOREACH (other, turns, link) {
        if (other->run != NULL &&
            (next == NULL || ppn_claim_compare(&other->claim, &next->claim) < 0))
            next = other;
    }
    if (next == NULL)
        return;

    next->held = true;
    node_task_after(next->task, ppn_ms(0), next->run);
    next->run = NULL;
}

void node_takeover_turn_close(struct node_takeover_turns *turns, struct node_takeover_turn *turn)
{
    node_takeover_turn_end(turns, turn);
    if (turn->task != NULL)
        TAILQ_REMOVE(turns, turn, link);
}
