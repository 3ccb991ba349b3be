// SPDX-License-Identifier: ISC
#include "lib/base/assert.h"
#include "gossip/internal.h"

/* Verdicts: which state follows from the reports about a member. Each node decides for itself. No
 * message says "dead".
 *
 *     SUSPECT      Three eighths of the observers, at least two, report silence: no answer, or
 *                  refused. Or more than half report silence or a degraded link.
 *     DEAD         Three quarters report silence, and the member does not refute it in time.
 *     UNREACHABLE  The same, but this side has no majority of the members, or too few report.
 *
 * A degraded link needs more than half, because a few pairs of members may never reach each other,
 * and that is no fault of either. The shares are the watermarks L and H of Rapid, for the observers
 * that can report at present. Observers that report nothing for GOSSIP_SILENCE_MS no longer count,
 * except for degraded links: with two nodes, or behind a broken switch, no other report will ever
 * come. */

enum {
    JUDGE_AGAIN_MS = 1000,
    PROBED_AGAIN_MS = 100,
    PROBED_SUSPECTS_MAX = 16,
    REPORT_AGAIN_MS = 10000,
    SUBJECT_TOLD_BY = 8
};

static void publish(struct gossip *g, struct ppn_instant now, struct gossip_suspicion *s)
{
    /* When nobody answers this node, the fault is probably here. Then it does not spread the
     * reports. */
    if (s->published || gossip_isolated(g, now))
        return;
    s->published = true;
    for (uint32_t i = 0; i < s->count; i++)
        if (s->reports[i].record != 0)
            gossip_queue_add(g, now, s->subject, GOSSIP_ITEM_REPORT, s->reports[i].reporter);
}

/* Sends the reports straight to the subject, which has only a moment to refute them. A node with a
 * report of its own always does so. About eight other nodes do so too, because the observers may
 * have withdrawn their reports in packets that this node missed. */
static void tell_subject(struct gossip *g, const struct gossip_suspicion *s)
{
    if (gossip_report_by(g, s->subject, g->self) == NULL &&
        ppn_random_below(&g->random, g->members) >= SUBJECT_TOLD_BY)
        return;
    struct gossip_packet *packet = gossip_packet_begin(g, GOSSIP_NEWS);
    if (packet == NULL)
        return;
    for (uint32_t i = 0; i < s->count; i++)
        if (s->reports[i].record != 0 && s->reports[i].kind != GOSSIP_REPORT_OK)
            gossip_packet_item(g, packet, s->reports[i].record);
    if (packet->item_count > 0)
        gossip_packet_send(g, s->subject, packet);
}

bool gossip_isolated(const struct gossip *g, struct ppn_instant now)
{
    return g->failed_since_ack >= 3 &&
           ppn_between(g->acked, now).ns > ppn_ms(GOSSIP_ISOLATED_MS).ns;
}

/* The time until which the subject may refute. With several suspects, the network may have broken,
 * and it is not clear yet on which side this node is. Then it waits until no new suspect
 * appears. */
static struct ppn_instant refutation_end(const struct gossip *g, const struct gossip_suspicion *s)
{
    struct ppn_instant window = ppn_after(s->suspected, ppn_ms(GOSSIP_REFUTE_MS));
    window = ppn_before(window, g->caught_up) ? g->caught_up : window;
    if (g->states[GOSSIP_SUSPECT] < 2)
        return window;
    struct ppn_instant quiet = ppn_after(g->suspected_last, ppn_ms(GOSSIP_SETTLE_MS));
    struct ppn_instant most = ppn_after(s->suspected, ppn_ms(GOSSIP_SETTLE_MAX_MS));
    quiet = ppn_earlier(quiet, most);
    return ppn_before(window, quiet) ? quiet : window;
}

static void declare_lost(struct gossip *g, struct ppn_instant now, struct gossip_suspicion *s,
                         const struct gossip_tally *tally, enum gossip_cause cause)
{
    bool whole = gossip_majority(g, now);
    bool certain = cause == GOSSIP_CAUSE_REFUSED || (gossip_enough_reports(g, s, tally) && whole);
    publish(g, now, s);
    /* This side has the majority, but few reports. The other reports were probably lost. */
    if (!certain && whole)
        gossip_ask_observers(g, s->subject, GOSSIP_WANT_REPORT);
    gossip_state_set(g, now, s->subject, certain ? GOSSIP_DEAD : GOSSIP_UNREACHABLE, cause,
                     GOSSIP_REASON_TIMEOUT);
}

/* True when refusals alone decided the state. */
static bool judge_refused(struct gossip *g, struct ppn_instant now, struct gossip_suspicion *s,
                          struct gossip_tally *tally)
{
    uint32_t wanted = tally->live < 2 ? 1 : 2;
    bool mine = false;
    for (uint32_t i = 0; i < s->count; i++)
        mine = mine ||
               (s->reports[i].reporter == g->self && s->reports[i].kind == GOSSIP_REPORT_REFUSED);
    if (tally->refused < wanted && !mine) {
        s->refused = PPN_NEVER;
        return false;
    }
    publish(g, now, s);
    if (s->refused.ns == PPN_NEVER.ns) {
        s->refused = now;
        tell_subject(g, s);
    }
    struct ppn_instant end = ppn_after(s->refused, ppn_ms(GOSSIP_REFUSED_WINDOW_MS));
    end = ppn_before(end, g->caught_up) ? g->caught_up : end;
    if (!ppn_due(end, now)) {
        tally->next = ppn_earlier(tally->next, end);
        return false;
    }
    declare_lost(g, now, s, tally, GOSSIP_CAUSE_REFUSED);
    return true;
}

/* Probes the subject from this node before a verdict, because the reports may be out of date, or
 * only the reporters cannot reach the subject. Returns true when the probe is done or not needed.
 *
 * It is not needed if this node observes the subject, or if three quarters of all observers report
 * it. It is also skipped when bandwidth is low or many members are suspect: then the network is
 * probably broken, and more probes would only add traffic. */
static bool probed_here(struct gossip *g, struct ppn_instant now, struct gossip_suspicion *s,
                        struct gossip_tally *tally)
{
    uint16_t observers[GOSSIP_TARGETS_MAX];
    uint32_t count = gossip_observers_of(g, s->subject, observers);
    bool busy = g->states[GOSSIP_SUSPECT] > PROBED_SUSPECTS_MAX ||
                g->tokens < (int64_t)g->config.bandwidth_bytes_s * GOSSIP_TOKENS_SECONDS / 2;
    if (busy || gossip_is_target(g, s->subject) ||
        tally->failing + tally->refused >= gossip_dead_quorum(count))
        return true;
    if (s->probed.ns != s->suspected.ns)
        gossip_probe_start(g, now, s->subject, GOSSIP_PROBE_CHECK, NULL);
    s->probed = s->suspected;
    if (gossip_probe_to(g, s->subject) == NULL)
        return true;
    tally->next = ppn_earlier(tally->next, ppn_after(now, ppn_ms(PROBED_AGAIN_MS)));
    return false;
}

static void judge_living(struct gossip *g, struct ppn_instant now, struct gossip_suspicion *s,
                         struct gossip_tally *tally)
{
    struct gossip_slot *slot = &g->slots[s->subject];
    uint32_t failing = tally->failing + tally->refused;
    bool held = ppn_before(now, s->held);
    if (held)
        tally->next = ppn_earlier(tally->next, s->held);
    if (judge_refused(g, now, s, tally))
        return;
    if (!gossip_suspicious(tally)) {
        s->suspected = PPN_NEVER;
        if (held && slot->state != GOSSIP_UNKNOWN)
            gossip_state_set(g, now, s->subject, GOSSIP_SUSPECT, GOSSIP_CAUSE_DEGRADED,
                             GOSSIP_REASON_FLAPPING);
        else if (slot->state == GOSSIP_SUSPECT)
            gossip_state_set(g, now, s->subject, GOSSIP_ALIVE, GOSSIP_CAUSE_NONE,
                             GOSSIP_REASON_WITHDRAWN);
        return;
    }
    if (s->suspected.ns == PPN_NEVER.ns) {
        s->suspected = now;
        tell_subject(g, s);
        if (ppn_before(now, g->caught_up))
            gossip_ask_observers(g, s->subject, GOSSIP_WANT_LIFE | GOSSIP_WANT_REPORT);
    }
    publish(g, now, s);
    enum gossip_cause cause = tally->refused > 0   ? GOSSIP_CAUSE_REFUSED
                              : tally->failing > 0 ? GOSSIP_CAUSE_NO_ANSWER
                                                   : GOSSIP_CAUSE_DEGRADED;
    gossip_state_set(g, now, s->subject, GOSSIP_SUSPECT, cause, GOSSIP_REASON_REPORTS);
    if (failing < gossip_dead_quorum(tally->live))
        return;
    struct ppn_instant end = refutation_end(g, s);
    if (!probed_here(g, now, s, tally))
        return;
    if (ppn_due(end, now))
        declare_lost(g, now, s, tally, GOSSIP_CAUSE_NO_ANSWER);
    else
        tally->next = ppn_earlier(tally->next, end);
}

/* UNREACHABLE may still become DEAD, and any cause may become "refused". */
static void judge_lost(struct gossip *g, struct ppn_instant now, struct gossip_suspicion *s,
                       struct gossip_tally *tally)
{
    const struct gossip_slot *slot = &g->slots[s->subject];
    if (slot->cause != GOSSIP_CAUSE_REFUSED && judge_refused(g, now, s, tally))
        return;
    if (ppn_before(now, g->caught_up)) {
        tally->next = ppn_earlier(tally->next, g->caught_up);
        return;
    }
    if (slot->state == GOSSIP_UNREACHABLE &&
        tally->failing + tally->refused >= gossip_dead_quorum(tally->live) &&
        gossip_enough_reports(g, s, tally) && gossip_majority(g, now))
        gossip_state_set(g, now, s->subject, GOSSIP_DEAD, (enum gossip_cause)slot->cause,
                         GOSSIP_REASON_REPORTS);
}

/* Counts the reports and sets the state. False when the suspicion ended and is gone. */
static bool judge(struct gossip *g, struct ppn_instant now, struct gossip_suspicion *s)
{
    struct gossip_slot *slot = &g->slots[s->subject];
    struct gossip_tally tally = gossip_reports_count(g, now, s);
    if (slot->state == GOSSIP_LEFT) {
        gossip_suspicion_drop(g, s->subject);
        return false;
    }
    bool lost = gossip_is_lost(slot);
    if (lost)
        judge_lost(g, now, s, &tally);
    else
        judge_living(g, now, s, &tally);
    struct ppn_instant remembered = ppn_after(s->flapped, ppn_ms(GOSSIP_FLAP_MEMORY_MS));
    bool flapping = s->flaps > 0 && ppn_before(now, remembered);
    if (flapping)
        tally.next = ppn_earlier(tally.next, remembered);
    if (s->count == 0 && !flapping && !gossip_is_lost(slot) && slot->state != GOSSIP_SUSPECT) {
        gossip_suspicion_drop(g, s->subject);
        return false;
    }
    /* The number of observers that can report changes, so the reports are counted again soon. And a
     * node that reports a silent member must probe it again soon. */
    if (!lost && s->first.ns != PPN_NEVER.ns) {
        tally.next = ppn_earlier(tally.next, ppn_after(now, ppn_ms(JUDGE_AGAIN_MS)));
        const struct gossip_report *mine = gossip_report_by(g, s->subject, g->self);
        if (mine != NULL && mine->kind == GOSSIP_REPORT_NO_ANSWER &&
            ppn_between(mine->heard, now).ns >= ppn_ms(JUDGE_AGAIN_MS / 2).ns)
            gossip_probe_start(g, now, s->subject, GOSSIP_PROBE_CHECK, NULL);
    }
    s->next = ppn_before(now, tally.next) ? tally.next : ppn_after(now, ppn_ms(1));
    g->suspicion_next = ppn_earlier(g->suspicion_next, s->next);
    return true;
}

void gossip_verdicts_tick(struct gossip *g, struct ppn_instant now)
{
    if (!ppn_due(g->suspicion_next, now))
        return;
    g->suspicion_next = PPN_NEVER;
    for (uint32_t i = 0; i < g->suspicion_count;) {
        struct gossip_suspicion *s = &g->suspicions[i];
        if (ppn_due(s->next, now) && !judge(g, now, s))
            continue;
        g->suspicion_next = ppn_earlier(g->suspicion_next, g->suspicions[i].next);
        i++;
    }
}

/* This node was stalled: its timer was late, or the machine slept. All suspicion timers are
 * postponed by that delay. After a long delay this node may have missed refutations. So it asks the
 * observers of each suspect, starts anti-entropy, and declares nobody lost for
 * GOSSIP_CATCH_UP_MS. */
void gossip_verdicts_postpone(struct gossip *g, struct ppn_instant now, struct ppn_duration late)
{
    for (uint32_t i = 0; i < g->suspicion_count; i++) {
        struct gossip_suspicion *s = &g->suspicions[i];
        s->suspected = ppn_after(s->suspected, late);
        s->refused = ppn_after(s->refused, late);
        s->first = ppn_after(s->first, late);
    }
    if (late.ns < ppn_ms(GOSSIP_REFUTE_MS).ns)
        return;
    for (uint32_t i = 0; i < g->suspicion_count; i++)
        if (g->suspicions[i].suspected.ns != PPN_NEVER.ns &&
            !gossip_is_lost(&g->slots[g->suspicions[i].subject]))
            gossip_ask_observers(g, g->suspicions[i].subject,
                                 GOSSIP_WANT_LIFE | GOSSIP_WANT_REPORT);
    g->caught_up = ppn_after(now, ppn_ms(GOSSIP_CATCH_UP_MS));
    g->sync_next = now;
    g->differs_since = ppn_after(now, ppn_ms(-GOSSIP_SYNC_PATIENCE_MS));
}

/* The subject answered a ping or signed a higher incarnation. That voids reports of silence, but
 * not reports of a degraded link. A higher epoch voids all reports. */
void gossip_suspicion_refuted(struct gossip *g, struct ppn_instant now, uint16_t subject,
                              bool was_lost, bool anew)
{
    struct gossip_slot *slot = &g->slots[subject];
    bool died = was_lost && slot->state == GOSSIP_DEAD && slot->cause == GOSSIP_CAUSE_NO_ANSWER &&
                !gossip_lost_in_partition(g, gossip_fine(g, slot->since));
    struct gossip_suspicion *s =
        died ? gossip_suspicion_open(g, subject) : gossip_suspicion_of(g, subject);
    if (s == NULL)
        return;
    for (uint32_t i = 0; i < s->count;) {
        if (anew)
            gossip_report_remove(g, s, i);
        else
            i += s->reports[i].kind == GOSSIP_REPORT_DEGRADED ||
                 gossip_report_withdraw(g, now, s, i);
    }
    s->first = PPN_NEVER;
    s->suspected = PPN_NEVER;
    s->refused = PPN_NEVER;
    s->published = false;
    /* A member that dies and returns again and again stays SUSPECT for a while. Otherwise it would
     * get new VMs whenever its broken link works for a moment. */
    if (died) {
        bool again = ppn_before(now, ppn_after(s->flapped, ppn_ms(GOSSIP_FLAP_MEMORY_MS)));
        s->flaps = (uint8_t)(again && s->flaps < 5 ? s->flaps + 1 : again ? s->flaps : 1);
        s->flapped = now;
        if (s->flaps >= 2)
            s->held = ppn_after(now, ppn_ms((int64_t)GOSSIP_FLAP_HOLD_MS << (s->flaps - 2)));
    }
    s->next = now;
    g->suspicion_next = ppn_earlier(g->suspicion_next, now);
}

/* Sets the state of a member that returned: ALIVE, or SUSPECT while it flaps or its link is
 * reported as degraded. */
void gossip_member_returned(struct gossip *g, struct ppn_instant now, uint16_t subject,
                            enum gossip_reason reason)
{
    const enum gossip_cause degraded = GOSSIP_CAUSE_DEGRADED;
    struct gossip_suspicion *s = gossip_suspicion_of(g, subject);
    struct gossip_tally tally = {0};
    if (s != NULL)
        tally = gossip_reports_count(g, now, s);
    if (s != NULL && ppn_before(now, s->held))
        gossip_state_set(g, now, subject, GOSSIP_SUSPECT, degraded, GOSSIP_REASON_FLAPPING);
    else if (gossip_suspicious(&tally))
        gossip_state_set(g, now, subject, GOSSIP_SUSPECT, degraded, GOSSIP_REASON_REPORTS);
    else
        gossip_state_set(g, now, subject, GOSSIP_ALIVE, GOSSIP_CAUSE_NONE, reason);
}

static bool too_early(const struct gossip *g, struct ppn_instant now, uint16_t subject)
{
    const struct gossip_slot *slot = &g->slots[subject];
    if (slot->state != GOSSIP_UNKNOWN)
        return false;
    int64_t grace = slot->life == 0 ? GOSSIP_GRACE_NEW_MS : GOSSIP_GRACE_RESTORED_MS;
    struct ppn_instant since = gossip_fine(g, slot->since);
    since = ppn_before(since, g->started_at) ? g->started_at : since;
    return ppn_between(since, now).ns < ppn_ms(grace).ns;
}

/* Whether a report of this kind would be news for anybody. */
static bool worth_reporting(struct gossip *g, struct ppn_instant now, uint16_t subject,
                            enum gossip_report_kind kind)
{
    const struct gossip_report *mine = gossip_report_by(g, subject, g->self);
    const struct gossip_suspicion *s = gossip_suspicion_of(g, subject);
    if (g->slots[subject].state == GOSSIP_LEFT || subject == g->self)
        return false;
    if (kind == GOSSIP_REPORT_OK)
        return (mine != NULL && mine->kind != GOSSIP_REPORT_OK) ||
               (mine == NULL && s != NULL && s->published && s->first.ns != PPN_NEVER.ns);
    if (too_early(g, now, subject))
        return false;
    /* Only observers ping a member often enough to judge its link. A node that is no longer an
     * observer lets its old report expire. */
    if (kind == GOSSIP_REPORT_DEGRADED && !gossip_is_target(g, subject))
        return false;
    if (mine == NULL || mine->kind != kind)
        return !(mine != NULL && mine->kind == GOSSIP_REPORT_REFUSED &&
                 kind == GOSSIP_REPORT_NO_ANSWER && gossip_is_lost(&g->slots[subject]));
    if (gossip_is_lost(&g->slots[subject]))
        return false;
    int64_t again = kind == GOSSIP_REPORT_DEGRADED ? GOSSIP_DEGRADED_AGAIN_MS : REPORT_AGAIN_MS;
    return ppn_between(mine->heard, now).ns >= ppn_ms(again).ns;
}

static uint32_t report_sign(struct gossip *g, uint16_t subject, enum gossip_report_kind kind)
{
    uint8_t bytes[GOSSIP_REPORT_SIZE];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    gossip_item_write(
        &writer, &(struct gossip_item){.kind = GOSSIP_ITEM_REPORT,
                                       .author = g->pool->nodes[g->self].tag,
                                       .epoch = g->epoch,
                                       .sequence = ++g->report_sequence,
                                       .subject = g->pool->nodes[subject].tag,
                                       .subject_epoch = gossip_epoch_of(g, subject),
                                       .subject_incarnation = gossip_incarnation_of(g, subject),
                                       .report = kind,
                                       .health = g->health});
    return gossip_sign_item(g, &writer);
}

void gossip_report_make(struct gossip *g, struct ppn_instant now, uint16_t subject,
                        enum gossip_report_kind kind)
{
    if (!g->may_send || !worth_reporting(g, now, subject, kind))
        return;
    struct gossip_suspicion *s = gossip_suspicion_open(g, subject);
    uint32_t record = s == NULL ? 0 : report_sign(g, subject, kind);
    if (record == 0)
        return;
    struct gossip_report entry = {
        .reporter = g->self, .kind = (uint8_t)kind, .record = record, .heard = now};
    gossip_report_add(g, s, &entry);
    if (s->published || kind == GOSSIP_REPORT_REFUSED || gossip_is_lost(&g->slots[subject]))
        gossip_queue_add(g, now, subject, GOSSIP_ITEM_REPORT, g->self);
    uint16_t observers[GOSSIP_TARGETS_MAX];
    uint32_t count = gossip_observers_of(g, subject, observers);
    for (uint32_t i = 0; i < count; i++) {
        if (observers[i] == g->self || gossip_is_lost(&g->slots[subject]))
            continue;
        struct gossip_packet *packet = gossip_packet_begin(g, GOSSIP_NEWS);
        if (packet == NULL || !gossip_packet_item(g, packet, record))
            break;
        gossip_packet_send(g, observers[i], packet);
    }
    judge(g, now, s);
}

/* An observer says that it reached the subject. That report is not signed, so it counts only at
 * this node. */
void gossip_report_reached(struct gossip *g, struct ppn_instant now, uint16_t from,
                           uint16_t subject)
{
    struct gossip_suspicion *s = gossip_suspicion_of(g, subject);
    const struct gossip_report *said = gossip_report_by(g, subject, from);
    if (s == NULL || (said != NULL && said->record != 0) || !gossip_may_observe(g, from, subject))
        return;
    struct gossip_report entry = {
        .reporter = from, .kind = GOSSIP_REPORT_OK, .record = 0, .heard = now};
    gossip_report_add(g, s, &entry);
}

/* A report names the incarnation that it is about. Reports of older ones are void, and nobody can
 * report an incarnation that its subject has not signed yet. */
static bool report_applies(const struct gossip *g, uint16_t subject, const struct gossip_item *item)
{
    if (item->subject_epoch != gossip_epoch_of(g, subject))
        return false;
    if (item->report == GOSSIP_REPORT_DEGRADED || item->report == GOSSIP_REPORT_OK)
        return item->subject_incarnation <= gossip_incarnation_of(g, subject);
    return item->subject_incarnation == gossip_incarnation_of(g, subject);
}

/* A member forwarded a report of silence about an older epoch or incarnation of this node. So that
 * member lacks the present LIFE item, and this node sends it. Right after a refutation that is not
 * necessary, because the item is still spreading. */
static bool send_present_life(struct gossip *g, struct ppn_instant now, uint16_t from,
                              const struct gossip_item *item)
{
    bool gone = item->report == GOSSIP_REPORT_NO_ANSWER || item->report == GOSSIP_REPORT_REFUSED;
    bool same_epoch = item->subject_epoch == g->epoch;
    bool former =
        same_epoch ? item->subject_incarnation < g->incarnation : item->subject_epoch < g->epoch;
    struct ppn_instant told = ppn_after(g->refuted_at, ppn_ms(GOSSIP_SYNC_PATIENCE_MS));
    if (!gone || !former || !ppn_due(told, now) || g->tokens <= 0)
        return false;
    gossip_sync_give(g, from, g->self, GOSSIP_WANT_LIFE);
    gossip_sync_give_end(g, from);
    return true;
}

void gossip_report_receive(struct gossip *g, struct ppn_instant now, uint16_t from,
                           const struct gossip_item *item)
{
    uint16_t reporter = gossip_pool_node_find(g->pool, item->author);
    uint16_t subject = gossip_pool_node_find(g->pool, item->subject);
    if (subject == g->self && send_present_life(g, now, from, item))
        return;
    if (reporter == POOL_INDEX_NONE || subject == POOL_INDEX_NONE || reporter == g->self ||
        !gossip_is_member(g, reporter) || !gossip_is_member(g, subject) ||
        g->slots[subject].state == GOSSIP_LEFT || !report_applies(g, subject, item) ||
        !gossip_may_observe(g, reporter, subject))
        return;
    const struct gossip_report *said = gossip_report_by(g, subject, reporter);
    if (said != NULL && said->record != 0) {
        const struct pool_record *old = pool_record(g->pool, said->record);
        if (item->epoch < old->epoch ||
            (item->epoch == old->epoch && item->sequence <= old->sequence))
            return;
    }
    uint32_t record;
    if (!gossip_item_verify(g, from, item, reporter, &record))
        return;
    if (subject == g->self) {
        if (item->report != GOSSIP_REPORT_OK && item->report != GOSSIP_REPORT_DEGRADED)
            gossip_self_refute(g, now, reporter);
        gossip_pool_record_release(g->pool, record);
        return;
    }
    struct gossip_suspicion *s = gossip_suspicion_open(g, subject);
    if (s == NULL) {
        gossip_pool_record_release(g->pool, record);
        return;
    }
    struct gossip_report entry = {.reporter = reporter,
                                  .kind = (uint8_t)item->report,
                                  .health = item->health,
                                  .record = record,
                                  .heard = now};
    gossip_report_add(g, s, &entry);
    /* A report that comes through a third member is public already. Then reports that contradict it
     * must be public too. */
    if (from != reporter && item->report != GOSSIP_REPORT_OK)
        s->published = true;
    if (s->published)
        gossip_queue_add(g, now, subject, GOSSIP_ITEM_REPORT, reporter);
    uint16_t observers[GOSSIP_TARGETS_MAX];
    uint32_t count = gossip_observers_of(g, subject, observers);
    bool lost = gossip_is_lost(&g->slots[subject]);
    /* The reporter gets the result of this node's probe. The number 0 matches none of the
     * reporter's own probes. */
    struct gossip_requester requester = {reporter, 0};
    for (uint32_t i = 0; i < count && !lost && item->report != GOSSIP_REPORT_OK; i++)
        if (observers[i] == g->self && gossip_report_by(g, subject, g->self) == NULL)
            gossip_probe_start(g, now, subject, GOSSIP_PROBE_CHECK, &requester);
    s = gossip_suspicion_of(g, subject);
    if (s != NULL)
        judge(g, now, s);
}
