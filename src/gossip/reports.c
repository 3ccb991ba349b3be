// SPDX-License-Identifier: ISC
#include "gossip/internal.h"

/* The reports that this node holds about each member: at most one per observer. verdict.c computes
 * the state from them. */

struct gossip_suspicion *gossip_suspicion_of(struct gossip *g, uint16_t subject)
{
    uint16_t suspicion = g->slots[subject].suspicion;
    return suspicion == 0 ? NULL : &g->suspicions[suspicion - 1];
}

struct gossip_suspicion *gossip_suspicion_open(struct gossip *g, uint16_t subject)
{
    struct gossip_suspicion *s = gossip_suspicion_of(g, subject);
    if (s != NULL)
        return s;
    if (!gossip_pool_grow((void **)&g->suspicions, &g->suspicion_capacity, g->suspicion_count + 1,
                          sizeof(*g->suspicions))) {
        g->out_of_memory = true;
        return NULL;
    }
    s = &g->suspicions[g->suspicion_count++];
    *s = (struct gossip_suspicion){.subject = subject,
                                   .first = PPN_NEVER,
                                   .suspected = PPN_NEVER,
                                   .refused = PPN_NEVER,
                                   .probed = PPN_NEVER,
                                   .flapped = {INT64_MIN},
                                   .held = {INT64_MIN},
                                   .next = PPN_NEVER};
    g->slots[subject].suspicion = (uint16_t)g->suspicion_count;
    return s;
}

static void entry_release(struct gossip *g, const struct gossip_report *entry)
{
    gossip_pool_record_release(g->pool, entry->record);
    gossip_pool_record_release(g->pool, entry->degraded);
}

void gossip_report_remove(struct gossip *g, struct gossip_suspicion *s, uint32_t at)
{
    entry_release(g, &s->reports[at]);
    s->reports[at] = s->reports[--s->count];
}

/* Removes a report of silence: the member answered, refuted it, or the report expired. If the same
 * reporter called the link degraded before, that older report is valid again, because one answer
 * says nothing about the packets that were lost. False when the report is gone. */
bool gossip_report_withdraw(struct gossip *g, struct ppn_instant now, struct gossip_suspicion *s,
                            uint32_t at)
{
    struct gossip_report *entry = &s->reports[at];
    struct ppn_instant end = ppn_after(entry->degraded_heard, ppn_ms(GOSSIP_DEGRADED_TTL_MS));
    if (entry->degraded == 0 || ppn_due(end, now)) {
        gossip_report_remove(g, s, at);
        return false;
    }
    gossip_pool_record_release(g->pool, entry->record);
    entry->kind = GOSSIP_REPORT_DEGRADED;
    entry->record = entry->degraded;
    entry->heard = entry->degraded_heard;
    entry->degraded = 0;
    return true;
}

void gossip_suspicion_drop(struct gossip *g, uint16_t subject)
{
    struct gossip_suspicion *s = gossip_suspicion_of(g, subject);
    if (s == NULL)
        return;
    while (s->count > 0)
        gossip_report_remove(g, s, 0);
    g->slots[subject].suspicion = 0;
    struct gossip_suspicion *last = &g->suspicions[--g->suspicion_count];
    if (s != last) {
        *s = *last;
        g->slots[s->subject].suspicion = (uint16_t)(s - g->suspicions + 1);
    }
}

const struct gossip_report *gossip_report_by(const struct gossip *g, uint16_t subject,
                                             uint16_t reporter)
{
    uint16_t suspicion = g->slots[subject].suspicion;
    if (suspicion == 0)
        return NULL;
    const struct gossip_suspicion *s = &g->suspicions[suspicion - 1];
    for (uint32_t i = 0; i < s->count; i++)
        if (s->reports[i].reporter == reporter)
            return &s->reports[i];
    return NULL;
}

/* Replaces a report by a newer one of the same reporter. If a worse report replaces a "degraded"
 * report, the old one is kept for gossip_report_withdraw. */
static void replace(struct gossip *g, struct gossip_report *old, const struct gossip_report *entry)
{
    struct gossip_report was = *old;
    *old = *entry;
    bool worse = entry->kind == GOSSIP_REPORT_NO_ANSWER || entry->kind == GOSSIP_REPORT_REFUSED;
    if (worse && was.kind == GOSSIP_REPORT_DEGRADED) {
        old->degraded = was.record;
        old->degraded_heard = was.heard;
        was.record = 0;
    } else if (worse) {
        old->degraded = was.degraded;
        old->degraded_heard = was.degraded_heard;
        was.degraded = 0;
    }
    entry_release(g, &was);
}

void gossip_report_add(struct gossip *g, struct gossip_suspicion *s,
                       const struct gossip_report *entry)
{
    uint32_t at = 0;
    while (at < s->count && s->reports[at].reporter != entry->reporter)
        at++;
    if (at == s->count && s->count == GOSSIP_REPORTS_MAX) {
        for (at = 0; at < s->count && s->reports[at].kind != GOSSIP_REPORT_OK; at++)
            continue;
        if (at == s->count) {
            gossip_pool_record_release(g->pool, entry->record);
            return;
        }
        entry_release(g, &s->reports[at]);
        s->reports[at] = *entry;
    } else if (at == s->count) {
        s->reports[s->count++] = *entry;
    } else {
        replace(g, &s->reports[at], entry);
    }
    s->next = entry->heard;
    g->suspicion_next = ppn_earlier(g->suspicion_next, s->next);
}

struct ppn_instant gossip_report_expiry(const struct gossip *g, const struct gossip_suspicion *s,
                                        const struct gossip_report *entry)
{
    if (entry->kind == GOSSIP_REPORT_DEGRADED)
        return ppn_after(entry->heard, ppn_ms(GOSSIP_DEGRADED_TTL_MS));
    return gossip_is_lost(&g->slots[s->subject])
               ? PPN_NEVER
               : ppn_after(entry->heard, ppn_ms(GOSSIP_REPORT_TTL_MS));
}
