// SPDX-License-Identifier: ISC
#include "lib/base/assert.h"
#include "gossip/internal.h"
#include "world_internal.h"

/* The story of a world: one line for each change of state, with its reason. The reports are read
 * from the core that changed the state. */

static const char *const state_names[] = {"unknown",     "alive", "suspect",
                                          "unreachable", "dead",  "left"};
static const char *const cause_names[] = {"", " (no answer)", " (agent gone)", " (degraded)"};
static const char *const report_names[] = {"", "ok", "no answer", "refused", "degraded"};

static void tell_reports(const struct world *w, const struct gossip *core,
                         const struct gossip_suspicion *s)
{
    const char *before = "reports: ";
    for (uint32_t i = 0; s != NULL && i < s->count; i++) {
        const struct gossip_report *report = &s->reports[i];
        if (report->kind == GOSSIP_REPORT_OK)
            continue;
        uint32_t reporter = world_find(w, &core->pool->nodes[report->reporter].id);
        fprintf(w->options.story, "%s%s %s", before, w->nodes[reporter].name,
                report_names[report->kind]);
        before = ", ";
    }
    if (before[0] != ',')
        fprintf(w->options.story, "reports that became void at once");
}

static void tell_timeout(const struct world *w, const struct gossip *core, struct ppn_instant now,
                         const struct gossip_suspicion *s, const struct gossip_action *action)
{
    struct ppn_instant since = PPN_NEVER;
    if (s != NULL)
        since = action->cause == GOSSIP_CAUSE_REFUSED ? s->refused : s->suspected;
    if (since.ns == PPN_NEVER.ns) /* refuted later in the same step */
        fprintf(w->options.story, "not refuted in time; ");
    else
        fprintf(w->options.story, "not refuted for %lld ms; ",
                (long long)ppn_to_ms(ppn_between(since, now)));
    if (action->state == GOSSIP_UNREACHABLE)
        fprintf(w->options.story,
                gossip_majority(core, now) ? "too few for dead; " : "no majority here; ");
    tell_reports(w, core, s);
}

static void tell_life(const struct world *w, const struct gossip_action *action,
                      const struct gossip_member *member)
{
    if (action->state == GOSSIP_LEFT)
        fprintf(w->options.story, "it leaves");
    else if (member->incarnation == 1)
        fprintf(w->options.story, "it started epoch %u", member->epoch);
    else if (action->was >= GOSSIP_SUSPECT)
        fprintf(w->options.story, "it refuted with incarnation %u", member->incarnation);
    else
        fprintf(w->options.story, "it signed incarnation %u", member->incarnation);
}

void world_tell(const struct world *w, uint32_t observer, const struct gossip_action *action)
{
    struct gossip *core = w->nodes[observer].core;
    struct ppn_instant now = world_clock(w, observer);
    struct gossip_member member;
    uint16_t index = gossip_pool_node_find(core->pool, gossip_tag_of(&action->node));
    const struct gossip_suspicion *s = gossip_suspicion_of(core, index);
    FILE *story = w->options.story;
    PPN_ASSERT(gossip_member(core, &action->node, &member) == PPN_OK);
    fprintf(story, "%9.3f %s: %s %s%s: ", (double)(w->now.ns - 1000000000) / 1e9,
            w->nodes[observer].name, w->nodes[world_find(w, &action->node)].name,
            state_names[action->state], cause_names[action->cause]);
    switch (action->reason) {
    case GOSSIP_REASON_LIFE:
        tell_life(w, action, &member);
        break;
    case GOSSIP_REASON_HEARD:
        fprintf(story, "it sent a packet");
        break;
    case GOSSIP_REASON_PEER:
        fprintf(story, "a peer says so");
        break;
    case GOSSIP_REASON_ANSWERED:
        fprintf(story, "it answered a ping");
        break;
    case GOSSIP_REASON_REPORTS:
        tell_reports(w, core, s);
        break;
    case GOSSIP_REASON_TIMEOUT:
        tell_timeout(w, core, now, s, action);
        break;
    case GOSSIP_REASON_WITHDRAWN:
        fprintf(story, "too few reports are left");
        break;
    case GOSSIP_REASON_FLAPPING:
        fprintf(story, "it died and returned %u times", s->flaps);
        break;
    case GOSSIP_REASON_NONE:
        PPN_UNREACHABLE();
    }
    fputc('\n', story);
}
