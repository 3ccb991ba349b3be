// SPDX-License-Identifier: ISC
#include "gossip/internal.h"

/* The failure detector. It decides which member to probe when, and which report follows from the
 * result. probe.c carries out one probe. */

enum {
    RANDOM_EVERY = 8, /* after so many probes, one more goes to a random member */
    PERIOD_MS = 440,  /* costs no more packets than memberlist: tools/bench gossip */
    PERIOD_SMALL_MS = 1000,
    SMALL_MEMBERS = 8,
    HISTORY = 32,
    /* A link is degraded when this many of the last 32 pings are lost. A loss of 80 % reaches this
     * limit; a loss of 40 % in each direction does not. */
    HISTORY_BAD = 24,
    HISTORY_GOOD = 14,
    LATELY = 0xff,    /* bits of the last eight pings */
    RECOVERING = 0x3, /* bits of the last two pings */
    RECOVERING_PERIOD_MS = 500,
    TURNS_TRIED = 4,
    SILENT_PINGS = 25 /* after this many lost pings in a row, a degraded member is silent */
};

/* The estimator of RFC 6298, in units of 32 us. */
static void rtt_sample(struct gossip_slot *slot, struct ppn_duration rtt)
{
    int64_t sample = rtt.ns / 32000;
    sample = sample < 1 ? 1 : sample > 60000 ? 60000 : sample;
    if (slot->rtt == 0) {
        slot->rtt = (uint16_t)sample;
        slot->rtt_deviation = (uint16_t)(sample / 2);
        return;
    }
    int64_t error = sample - slot->rtt;
    int64_t smoothed = slot->rtt + error / 8;
    int64_t deviation =
        slot->rtt_deviation + ((error < 0 ? -error : error) - slot->rtt_deviation) / 4;
    slot->rtt = (uint16_t)(smoothed < 1 ? 1 : smoothed);
    slot->rtt_deviation = (uint16_t)(deviation > UINT16_MAX ? UINT16_MAX : deviation);
}

/* Only answered probes count here. A dead member loses all pings, and that says nothing about the
 * network. */
static void loss_learn(struct gossip *g, uint32_t lost)
{
    for (uint32_t i = 0; i < lost; i++)
        g->loss += (1000000 - g->loss) / 32;
    g->loss -= g->loss / 32;
}

static struct gossip_target *target_of(struct gossip *g, uint16_t index)
{
    for (uint32_t i = 0; i < g->target_count; i++)
        if (g->targets[i].index == index)
            return &g->targets[i];
    return NULL;
}

static uint32_t bits(uint32_t word)
{
    return (uint32_t)__builtin_popcount(word);
}

/* Adds `lost` lost pings, and then one that was answered if `answered`. */
static void history_add(struct gossip *g, uint16_t index, uint32_t lost, bool answered)
{
    struct gossip_target *target = target_of(g, index);
    if (target == NULL)
        return;
    for (uint32_t i = 0; i < lost; i++)
        target->lost = target->lost << 1 | 1;
    if (answered)
        target->lost <<= 1;
    uint32_t seen = target->seen + lost + answered;
    target->seen = (uint8_t)(seen > HISTORY ? HISTORY : seen);
}

/* When most targets lose this node's pings, the fault is here and not with them. */
static bool bad_everywhere(const struct gossip *g)
{
    uint32_t bad = 0;
    for (uint32_t i = 0; i < g->target_count; i++)
        bad += bits(g->targets[i].lost) >= HISTORY_GOOD;
    return 2 * bad > g->target_count;
}

/* Whether the link to a member is degraded. It becomes degraded at HISTORY_BAD lost pings and
 * recovers below HISTORY_GOOD. The ping history starts again after a member was lost. Until the
 * history is full, this node keeps its older report, because one answer does not clear a degraded
 * link. */
static bool degraded(struct gossip *g, uint16_t index)
{
    const struct gossip_report *mine = gossip_report_by(g, index, g->self);
    bool said = mine != NULL && mine->kind == GOSSIP_REPORT_DEGRADED;
    struct gossip_target *target = target_of(g, index);
    if (target == NULL)
        return said;
    if (bad_everywhere(g))
        target->degraded = false;
    else if (bits(target->lost) >= HISTORY_BAD)
        target->degraded = true;
    else if (bits(target->lost) < HISTORY_GOOD)
        target->degraded = said && target->seen < HISTORY;
    return target->degraded;
}

/* A few seconds without a path fill the history with lost pings. One ping a round would need two
 * minutes to replace them, so a degraded link is probed faster for as long as it loses nothing. */
static void hasten_recovery(struct gossip *g, struct ppn_instant now, uint16_t index)
{
    struct gossip_target *target = target_of(g, index);
    if (target == NULL || !target->degraded || (target->lost & RECOVERING) != 0)
        return;
    target->next = ppn_earlier(target->next, ppn_after(now, ppn_ms(RECOVERING_PERIOD_MS)));
    g->probe_next = ppn_earlier(g->probe_next, target->next);
}

/* Makes the report after an answer: "ok", or still "degraded". */
static void answer_judge(struct gossip *g, struct ppn_instant now, uint16_t index)
{
    bool bad = degraded(g, index);
    gossip_path_set(g, index, bad);
    gossip_report_make(g, now, index, bad ? GOSSIP_REPORT_DEGRADED : GOSSIP_REPORT_OK);
}

void gossip_detector_acked(struct gossip *g, struct ppn_instant now, uint16_t index,
                           uint32_t number)
{
    struct gossip_probe *probe = gossip_probe_to(g, index);
    if (probe == NULL)
        return;
    uint32_t try = number - probe->number;
    bool former = probe->former != 0 && number - probe->former < GOSSIP_TRIES_MAX;
    if (try >= probe->tries && !former)
        return;
    struct gossip_probe done = *probe;
    gossip_probe_remove(g, probe);
    if (!former) {
        struct ppn_duration since = ppn_between(done.started, now);
        rtt_sample(&g->slots[index], ppn_ns(since.ns - (int64_t)done.sent_us[try] * 1000));
        loss_learn(g, try);
        history_add(g, index, try, true);
    }
    g->acked = now;
    g->failed_since_ack = 0;
    if (g->health > 0 && done.kind == GOSSIP_PROBE_RING)
        g->health--;
    struct gossip_slot *slot = &g->slots[index];
    gossip_introduced(g, index, !former && try == 0 && done.introduces);
    if (gossip_is_lost(slot)) {
        gossip_suspicion_refuted(g, now, index, true, false);
        gossip_member_returned(g, now, index, GOSSIP_REASON_ANSWERED);
        gossip_detector_retry_lost(g, now);
    }
    answer_judge(g, now, index);
    hasten_recovery(g, now, index);
    gossip_probe_tell_requesters(g, &done, GOSSIP_OUTCOME_REACHED);
}

/* Failures often come together (a switch, a partition). So after one failed probe this node probes
 * all its targets. */
static void probe_all_targets(struct gossip *g, struct ppn_instant now)
{
    if (!ppn_due(g->probe_all_next, now))
        return;
    g->probe_all_next = ppn_after(now, ppn_ms(GOSSIP_PROBE_ALL_EVERY_MS));
    for (uint32_t i = 0; i < g->target_count; i++)
        gossip_probe_start(g, now, g->targets[i].index, GOSSIP_PROBE_RING, NULL);
}

/* A member with a degraded link often loses a whole probe. It counts as silent only after
 * SILENT_PINGS lost pings in a row. Otherwise this node would report its silence and withdraw that
 * again and again, and each time everybody would pass it on. */
static bool merely_degraded(struct gossip *g, const struct gossip_probe *probe)
{
    const uint32_t silent = (1u << SILENT_PINGS) - 1;
    const struct gossip_report *mine = gossip_report_by(g, probe->index, g->self);
    const struct gossip_target *target = target_of(g, probe->index);
    if (mine == NULL || mine->kind != GOSSIP_REPORT_DEGRADED || target == NULL)
        return false;
    return (target->lost & silent) != silent;
}

static void probe_fail(struct gossip *g, struct ppn_instant now, struct gossip_probe *probe)
{
    struct gossip_probe done = *probe;
    gossip_probe_remove(g, probe);
    /* The member signed a new LIFE item or returned since the probe began, so this silence is out
     * of date. */
    if (done.life != g->slots[done.index].life ||
        (done.kind == GOSSIP_PROBE_LOST && !gossip_is_lost(&g->slots[done.index])))
        return;
    if (done.kind == GOSSIP_PROBE_LOST) {
        /* A new observer of a lost member reports it too. Otherwise no report would remain after
         * the earlier observers are removed. */
        gossip_report_make(g, now, done.index, GOSSIP_REPORT_NO_ANSWER);
        return;
    }
    history_add(g, done.index, done.tries, false);
    if (done.nacks_due > 0 && g->health < GOSSIP_HEALTH_MAX && done.kind == GOSSIP_PROBE_RING)
        g->health++;
    g->failed_since_ack++;
    if (done.kind == GOSSIP_PROBE_RANDOM) {
        gossip_probe_ask_helpers(g, &done, true);
        return;
    }
    if (done.reached_by_helper) {
        gossip_path_set(g, done.index, true);
        if (degraded(g, done.index))
            gossip_report_make(g, now, done.index, GOSSIP_REPORT_DEGRADED);
        gossip_probe_tell_requesters(g, &done, GOSSIP_OUTCOME_FAILED);
        return;
    }
    /* A helper that is not an observer only answers the requester. Nobody would count its
     * report. */
    bool mine_to_say = done.kind == GOSSIP_PROBE_RING || gossip_is_target(g, done.index);
    bool merely = merely_degraded(g, &done);
    if (mine_to_say && !merely)
        gossip_report_make(g, now, done.index, GOSSIP_REPORT_NO_ANSWER);
    gossip_probe_tell_requesters(g, &done, GOSSIP_OUTCOME_FAILED);
    if (merely)
        gossip_probe_start(g, now, done.index, GOSSIP_PROBE_CHECK, NULL);
    probe_all_targets(g, now);
}

void gossip_detector_checked(struct gossip *g, struct ppn_instant now, uint16_t from,
                             const struct gossip_packet *packet)
{
    uint16_t subject = gossip_pool_node_find(g->pool, packet->of.check.subject);
    if (subject == POOL_INDEX_NONE || !gossip_is_member(g, subject))
        return;
    if (packet->of.check.outcome == GOSSIP_OUTCOME_REACHED)
        gossip_report_reached(g, now, from, subject);
    struct gossip_probe *probe = gossip_probe_to(g, subject);
    bool former = probe != NULL && probe->former != 0 && packet->probe == probe->former;
    if (probe == NULL || (packet->probe != probe->number && !former) ||
        !gossip_may_observe(g, from, subject))
        return;
    if (probe->nacks_due > 0)
        probe->nacks_due--;
    if (packet->of.check.outcome != GOSSIP_OUTCOME_REACHED)
        return;
    probe->reached_by_helper = true;
}

/* A second ping shows that the first one or its answer was lost. Then this node probes the member
 * itself. */
void gossip_detector_pinged(struct gossip *g, struct ppn_instant now, uint16_t index,
                            uint32_t number)
{
    struct gossip_target *target = target_of(g, index);
    if (target != NULL)
        target->pinged =
            number % GOSSIP_PROBE_NUMBERS == 0 ? now : (struct ppn_instant){INT64_MIN / 2};
}

/* The subject's own kernel refused the ping: the machine is up, but ppn-node does not listen. A
 * second ping must confirm this, because a node that restarts also refuses for a moment. */
void gossip_detector_refused(struct gossip *g, struct ppn_instant now, uint16_t index)
{
    struct gossip_probe *probe = gossip_probe_to(g, index);
    for (uint32_t i = 0; i < g->lost_count; i++)
        if (g->lost[i].index == index)
            g->lost[i].silent = 0;
    if (g->slots[index].state == GOSSIP_DEAD && g->slots[index].cause == GOSSIP_CAUSE_REFUSED)
        return;
    if (probe == NULL) {
        gossip_probe_start(g, now, index, GOSSIP_PROBE_CHECK, NULL);
        probe = gossip_probe_to(g, index);
        if (probe == NULL)
            return;
    }
    if (probe->refused.ns == PPN_NEVER.ns) {
        struct ppn_instant again = ppn_after(now, ppn_ms(GOSSIP_REFUSED_AGAIN_MS));
        probe->refused = now;
        if (probe->tries < probe->most)
            probe->next = again;
        gossip_probe_ask_helpers(g, probe, true);
        return;
    }
    if (ppn_between(probe->refused, now).ns < ppn_ms(GOSSIP_REFUSED_AGAIN_MS / 2).ns)
        return;
    struct gossip_probe done = *probe;
    gossip_probe_remove(g, probe);
    gossip_report_make(g, now, index, GOSSIP_REPORT_REFUSED);
    gossip_probe_tell_requesters(g, &done, GOSSIP_OUTCOME_REFUSED);
}

void gossip_detector_restart(struct gossip *g, struct ppn_instant now)
{
    for (uint32_t i = 0; i < g->probe_count; i++)
        gossip_probe_restart(g, now, &g->probes[i]);
    if (g->health < GOSSIP_HEALTH_MAX)
        g->health++;
}

void gossip_detector_retry_lost(struct gossip *g, struct ppn_instant now)
{
    if (!ppn_due(g->retry_lost_next, now))
        return;
    g->retry_lost_next = ppn_after(now, ppn_ms(GOSSIP_SYNC_EVERY_MS));
    for (uint32_t i = 0; i < g->lost_count; i++)
        g->lost[i].next = now;
    g->lost_next = g->lost_count > 0 ? now : PPN_NEVER;
    for (uint32_t i = 0; i < g->probe_count; i++)
        if (g->probes[i].kind == GOSSIP_PROBE_LOST)
            gossip_probe_restart(g, now, &g->probes[i]);
    g->sync_next = now;
    g->differs_since = ppn_after(now, ppn_ms(-GOSSIP_SYNC_PATIENCE_MS));
}

/* The time in which this node probes each of its targets once. It is the same for all members, so
 * that both sides of a pair expect the next ping at the same moment. */
static struct ppn_duration round_of(const struct gossip *g)
{
    uint32_t others =
        g->states[GOSSIP_UNKNOWN] + g->states[GOSSIP_ALIVE] + g->states[GOSSIP_SUSPECT] - 1;
    int64_t period = g->config.probe_period.ns;
    if (period == 0)
        period = ppn_ms(others < SMALL_MEMBERS ? PERIOD_SMALL_MS : PERIOD_MS).ns;
    others = others < 1 ? 1 : others > g->config.observers ? g->config.observers : others;
    return ppn_ns(gossip_stretch(g, period * others));
}

/* Two members observe each other, so one ping is enough for both. A node that was pinged recently
 * skips its own ping, unless there is any doubt about the member or the link. */
static bool pinged_lately(const struct gossip *g, struct ppn_instant now,
                          const struct gossip_target *target, struct ppn_duration round)
{
    const struct gossip_slot *slot = &g->slots[target->index];
    return g->health == 0 && slot->state == GOSSIP_ALIVE && slot->suspicion == 0 &&
           slot->rtt != 0 && (target->lost & LATELY) == 0 &&
           ppn_between(target->pinged, now).ns < round.ns / 2;
}

static void probe_random(struct gossip *g, struct ppn_instant now)
{
    uint16_t index = gossip_random_member(g, false);
    if (index != POOL_INDEX_NONE)
        gossip_probe_start(g, now, index, GOSSIP_PROBE_RANDOM, NULL);
}

/* The time of the next probe of a target: one round from now, plus or minus 10 %. It draws a few
 * random times and takes the one that is farthest from this node's other probes. So the probes come
 * at even intervals, and a death is detected soon. */
static struct ppn_instant own_turn(struct gossip *g, struct ppn_instant now,
                                   const struct gossip_target *target, struct ppn_duration round)
{
    struct ppn_instant best = now;
    int64_t best_ns = -1;
    for (uint32_t i = 0; i < TURNS_TRIED; i++) {
        int64_t spread = (int64_t)ppn_random_below(&g->random, (uint64_t)(round.ns / 5));
        struct ppn_instant turn = ppn_after(now, ppn_ns(round.ns - round.ns / 10 + spread));
        int64_t nearest_ns = round.ns;
        for (uint32_t j = 0; j < g->target_count; j++) {
            int64_t apart_ns = ppn_between(g->targets[j].next, turn).ns % round.ns;
            apart_ns = apart_ns < 0 ? apart_ns + round.ns : apart_ns;
            apart_ns = apart_ns > round.ns / 2 ? round.ns - apart_ns : apart_ns;
            if (&g->targets[j] != target && apart_ns < nearest_ns)
                nearest_ns = apart_ns;
        }
        if (nearest_ns > best_ns) {
            best = turn;
            best_ns = nearest_ns;
        }
    }
    return best;
}

static void target_tick(struct gossip *g, struct ppn_instant now, struct gossip_target *target,
                        struct ppn_duration round)
{
    if (target->next.ns == 0) {
        /* At random, so that the observers of one member do not all ping it at the same moment. */
        target->next =
            ppn_after(now, ppn_ns((int64_t)ppn_random_below(&g->random, (uint64_t)round.ns)));
    } else if (!ppn_due(target->next, now)) {
        return;
    } else if (pinged_lately(g, now, target, round)) {
        target->next = ppn_after(target->pinged, round);
    } else {
        target->next = own_turn(g, now, target, round);
        gossip_probe_in_turn(g, now, target->index);
        if (++g->probe_turn % RANDOM_EVERY == 0)
            probe_random(g, now);
    }
}

static void targets_tick(struct gossip *g, struct ppn_instant now)
{
    struct ppn_duration round = round_of(g);
    g->probe_next = PPN_NEVER;
    for (uint32_t i = 0; i < g->target_count; i++) {
        target_tick(g, now, &g->targets[i], round);
        g->probe_next = ppn_earlier(g->probe_next, g->targets[i].next);
    }
}

/* Lost members are pinged for ever: every second at first, because most partitions are short, and
 * later every ten seconds. */
static void lost_tick(struct gossip *g, struct ppn_instant now)
{
    g->lost_next = PPN_NEVER;
    for (uint32_t i = 0; i < g->lost_count; i++) {
        struct gossip_lost *lost = &g->lost[i];
        if (ppn_due(lost->next, now)) {
            struct ppn_instant since = gossip_fine(g, g->slots[lost->index].since);
            int64_t wait = ppn_between(since, now).ns / 32;
            int64_t least = ppn_ms(GOSSIP_RETRY_LOST_MIN_MS).ns;
            int64_t most = ppn_ms(GOSSIP_RETRY_LOST_MAX_MS).ns;
            wait = wait < least ? least : wait > most ? most : wait;
            wait += (int64_t)ppn_random_below(&g->random, (uint64_t)(wait / 4)) - wait / 8;
            lost->next = ppn_after(now, ppn_ns(wait));
            if (lost->silent < GOSSIP_OFF_PROBES)
                lost->silent++;
            gossip_probe_start(g, now, lost->index, GOSSIP_PROBE_LOST, NULL);
        }
        g->lost_next = ppn_earlier(g->lost_next, lost->next);
    }
}

void gossip_detector_tick(struct gossip *g, struct ppn_instant now)
{
    for (uint32_t i = 0; i < g->probe_count;) {
        struct gossip_probe *probe = &g->probes[i];
        uint16_t index = probe->index;
        if (ppn_due(probe->end, now))
            probe_fail(g, now, probe);
        else
            gossip_probe_run(g, now, probe);
        i += i < g->probe_count && g->probes[i].index == index;
    }
    if (ppn_due(g->probe_next, now))
        targets_tick(g, now);
    if (ppn_due(g->lost_next, now))
        lost_tick(g, now);
}

struct ppn_instant gossip_detector_deadline(const struct gossip *g)
{
    struct ppn_instant deadline = ppn_earlier(g->probe_next, g->lost_next);
    for (uint32_t i = 0; i < g->probe_count; i++)
        deadline = ppn_earlier(deadline, gossip_probe_deadline(&g->probes[i]));
    return deadline;
}
