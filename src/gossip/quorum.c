// SPDX-License-Identifier: ISC
#include "gossip/internal.h"

/* Counts the observers of a member and their reports, and decides whether the reports are
 * enough. */

enum { HEALTH_POOR = 6 };

/* Observers that can report: they are alive, and they answer this node's own probes. */
uint32_t gossip_observers_live(const struct gossip *g, uint16_t subject)
{
    uint16_t observers[GOSSIP_TARGETS_MAX];
    uint32_t count = gossip_observers_of(g, subject, observers), live = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (observers[i] == g->self) {
            live++;
            continue;
        }
        const struct gossip_report *mine = gossip_report_by(g, observers[i], g->self);
        bool missing = mine != NULL && (mine->kind == GOSSIP_REPORT_NO_ANSWER ||
                                        mine->kind == GOSSIP_REPORT_REFUSED);
        live += g->slots[observers[i]].state == GOSSIP_ALIVE && !missing;
    }
    return live;
}

/* Observers that are suspect and do not report the subject. A suspect's report does not count, but
 * the suspect counts in the total when it has nothing to report. Otherwise two members with a few
 * bad links would keep each other suspect. */
static uint32_t gossip_observers_suspect(const struct gossip *g, uint16_t subject)
{
    uint16_t observers[GOSSIP_TARGETS_MAX];
    uint32_t count = gossip_observers_of(g, subject, observers), suspects = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct gossip_report *said = gossip_report_by(g, subject, observers[i]);
        suspects += observers[i] != g->self && g->slots[observers[i]].state == GOSSIP_SUSPECT &&
                    (said == NULL || said->kind == GOSSIP_REPORT_OK);
    }
    return suspects;
}

/* Whether more than half of the members are alive, as this node sees it. Members that died more
 * than a minute ago do not count. */
bool gossip_majority(const struct gossip *g, struct ppn_instant now)
{
    uint32_t total =
        g->states[GOSSIP_ALIVE] + g->states[GOSSIP_SUSPECT] + g->states[GOSSIP_UNREACHABLE];
    for (uint32_t i = 0; i < g->slot_capacity && g->states[GOSSIP_DEAD] > 0; i++) {
        const struct gossip_slot *slot = &g->slots[i];
        if ((slot->flags & SLOT_MEMBER) != 0 && slot->state == GOSSIP_DEAD &&
            slot->cause == GOSSIP_CAUSE_NO_ANSWER)
            total +=
                ppn_between(gossip_fine(g, slot->since), now).ns < ppn_ms(GOSSIP_MAJORITY_MS).ns;
    }
    return 2 * g->states[GOSSIP_ALIVE] > total;
}

static uint32_t suspect_quorum(uint32_t live)
{
    uint32_t share = (3 * live + 7) / 8;
    return live <= 1 ? 1 : share < 2 ? 2 : share;
}

uint32_t gossip_dead_quorum(uint32_t live)
{
    return live <= 1 ? 1 : (3 * live + 3) / 4;
}

bool gossip_suspicious(const struct gossip_tally *tally)
{
    uint32_t failing = tally->failing + tally->refused, reporters = failing + tally->degraded;
    return reporters > 0 && reporters >= suspect_quorum(tally->live) &&
           (failing >= suspect_quorum(tally->live) || 2 * reporters > tally->observers);
}

static bool reporter_counts(const struct gossip *g, const struct gossip_suspicion *s,
                            const struct gossip_report *entry, bool waited)
{
    if (entry->reporter == g->self)
        return true;
    if (!gossip_is_member(g, entry->reporter) || g->slots[entry->reporter].state != GOSSIP_ALIVE)
        return gossip_is_lost(&g->slots[s->subject]);
    return waited || entry->health < HEALTH_POOR;
}

struct gossip_tally gossip_reports_count(struct gossip *g, struct ppn_instant now,
                                         struct gossip_suspicion *s)
{
    struct gossip_tally tally = {.next = PPN_NEVER};
    bool waited = s->first.ns != PPN_NEVER.ns &&
                  ppn_between(s->first, now).ns >= ppn_ms(GOSSIP_SILENCE_MS).ns;
    for (uint32_t i = 0; i < s->count;) {
        const struct gossip_report *entry = &s->reports[i];
        struct ppn_instant end = gossip_report_expiry(g, s, entry);
        if (ppn_due(end, now)) {
            (void)gossip_report_withdraw(g, now, s, i);
            continue;
        }
        tally.next = ppn_earlier(tally.next, end);
        i++;
        if (!reporter_counts(g, s, entry, waited))
            continue;
        tally.failing += entry->kind == GOSSIP_REPORT_NO_ANSWER;
        tally.refused += entry->kind == GOSSIP_REPORT_REFUSED;
        tally.degraded += entry->kind == GOSSIP_REPORT_DEGRADED;
        tally.oks += entry->kind == GOSSIP_REPORT_OK;
    }
    /* This node observes the subject and has nothing to report: that counts as "ok". */
    const struct gossip_report *mine = gossip_report_by(g, s->subject, g->self);
    if (mine == NULL && gossip_is_target(g, s->subject))
        tally.oks++;
    uint32_t reporters = tally.failing + tally.refused + tally.degraded;
    uint32_t said = reporters + tally.oks;
    /* A single report by another observer is not enough: the packet that withdrew it may be
     * lost. */
    bool enough = reporters >= 2 || (mine != NULL && mine->kind != GOSSIP_REPORT_OK);
    uint32_t there = gossip_observers_live(g, s->subject);
    uint32_t awaited = waited && enough ? 0 : !enough && there < 2 ? 2 : there;
    tally.live = said > awaited ? said : awaited;
    tally.observers = tally.live > there ? tally.live : there;
    tally.observers += gossip_observers_suspect(g, s->subject);
    if (reporters == 0)
        s->first = PPN_NEVER;
    else if (s->first.ns == PPN_NEVER.ns)
        s->first = now;
    if (reporters > 0 && !waited)
        tally.next = ppn_earlier(tally.next, ppn_after(s->first, ppn_ms(GOSSIP_SILENCE_MS)));
    return tally;
}

/* DEAD needs reports of silence from at least two observers, and from at least half of all
 * observers. The caller makes an exception for a machine that refuses. */
bool gossip_enough_reports(const struct gossip *g, const struct gossip_suspicion *s,
                           const struct gossip_tally *tally)
{
    uint16_t observers[GOSSIP_TARGETS_MAX];
    uint32_t count = gossip_observers_of(g, s->subject, observers);
    uint32_t silent = tally->failing + tally->refused;
    return silent >= 2 && 2 * silent >= count;
}
