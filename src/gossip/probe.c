// SPDX-License-Identifier: ISC
#include "lib/base/assert.h"
#include "gossip/internal.h"

/* One probe of one member. It is a series of five pings, or more where many packets are lost. The
 * time between them follows the measured round trip and doubles, so a lost packet is repaired
 * inside the probe.
 *
 * With the third ping, some of the subject's other observers are asked to probe it too (SWIM's
 * indirect probe). With the fourth ping, all of them are. So their reports arrive together with
 * this node's own. */

enum {
    ASK_SOME_TRY = 3,
    ASK_ALL_TRY = 4,
    ASK_SOME = 3,
    LOST_TRIES = 2,
    RETRY_LOSSY_MS = 120,
    COLD_WINDOW_MS = 1000,
};

/* Lifeguard's local health: a node that may be slow itself waits longer for answers. */
int64_t gossip_stretch(const struct gossip *g, int64_t ns)
{
    return ns / 4 * (4 + g->health);
}

static struct ppn_duration rto_of(const struct gossip *g, uint16_t index)
{
    const struct gossip_slot *slot = &g->slots[index];
    int64_t ns = (int64_t)GOSSIP_RTO_FIRST_MS * 1000000;
    if (slot->rtt != 0)
        ns = ((int64_t)slot->rtt + 4 * (int64_t)slot->rtt_deviation) * 32000;
    if (ns < (int64_t)GOSSIP_RTO_MIN_MS * 1000000)
        ns = (int64_t)GOSSIP_RTO_MIN_MS * 1000000;
    if (ns > (int64_t)GOSSIP_RTO_MAX_MS * 1000000)
        ns = (int64_t)GOSSIP_RTO_MAX_MS * 1000000;
    return ppn_ns(gossip_stretch(g, ns));
}

struct gossip_probe *gossip_probe_to(struct gossip *g, uint16_t index)
{
    for (uint32_t i = 0; i < g->probe_count; i++)
        if (g->probes[i].index == index)
            return &g->probes[i];
    return NULL;
}

void gossip_probe_remove(struct gossip *g, struct gossip_probe *probe)
{
    *probe = g->probes[--g->probe_count];
}

void gossip_probe_forget(struct gossip *g, uint16_t index)
{
    struct gossip_probe *probe = gossip_probe_to(g, index);
    if (probe != NULL)
        gossip_probe_remove(g, probe);
    for (uint32_t i = 0; i < g->probe_count; i++) {
        struct gossip_probe *other = &g->probes[i];
        uint32_t kept = 0;
        for (uint32_t j = 0; j < other->requester_count; j++)
            if (other->requesters[j].index != index)
                other->requesters[kept++] = other->requesters[j];
        other->requester_count = kept;
    }
}

/* Enough pings that a healthy member misses all of them at most once in a few hundred probes. */
static uint8_t tries_for(const struct gossip *g, enum gossip_probe_kind kind)
{
    static const struct {
        uint32_t loss;
        uint8_t tries;
    } table[] = {{300000, GOSSIP_TRIES}, {400000, 7}, {500000, 9}, {600000, 12}, {700000, 16}};
    if (kind == GOSSIP_PROBE_LOST)
        return LOST_TRIES;
    for (uint32_t i = 0; i < sizeof(table) / sizeof(*table); i++)
        if (g->loss < table[i].loss)
            return table[i].tries;
    return GOSSIP_TRIES_MAX;
}

/* Lifeguard's buddy system: the ping that tests a suspect tells it that it is suspect. The packet
 * carries two reports, because a member refutes only when two observers report it. A report
 * "degraded" is left out: no incarnation refutes it. */
static void attach_reports(struct gossip *g, struct gossip_packet *packet, uint16_t index)
{
    const struct gossip_suspicion *s = gossip_suspicion_of(g, index);
    if (s == NULL || (g->slots[index].state != GOSSIP_SUSPECT && !gossip_is_lost(&g->slots[index])))
        return;
    uint32_t attached = 0;
    for (uint32_t i = 0; i < s->count && attached < 2; i++)
        if (s->reports[i].record != 0 && s->reports[i].kind != GOSSIP_REPORT_OK &&
            s->reports[i].kind != GOSSIP_REPORT_DEGRADED)
            attached += gossip_packet_item(g, packet, s->reports[i].record);
}

/* Adds this node's own items to the first ping. A lost or degraded member gets them only after it
 * answers, because it may be probed for ever. */
static bool introduce(struct gossip *g, struct gossip_packet *packet, uint16_t index)
{
    const struct gossip_slot *slot = &g->slots[index];
    return !gossip_is_lost(slot) && (slot->flags & SLOT_PATH_DEGRADED) == 0 &&
           gossip_packet_introduce(g, index, packet);
}

static void send_try(struct gossip *g, struct ppn_instant now, struct gossip_probe *probe)
{
    PPN_ASSERT(probe->tries < probe->most);
    struct gossip_packet *packet = gossip_packet_begin(g, GOSSIP_PING);
    if (packet == NULL)
        return;
    packet->probe = probe->number + probe->tries;
    attach_reports(g, packet, probe->index);
    if (probe->tries == 0)
        probe->introduces = introduce(g, packet, probe->index);
    gossip_packet_fill(g, packet, probe->index);
    gossip_packet_send(g, probe->index, packet);
    int64_t wait = probe->rto.ns << (probe->tries < GOSSIP_TRIES ? probe->tries : GOSSIP_TRIES);
    int64_t most = probe->most > GOSSIP_TRIES ? RETRY_LOSSY_MS : GOSSIP_RETRY_MAX_MS;
    most = gossip_stretch(g, most * 1000000);
    most = most < probe->rto.ns ? probe->rto.ns : most;
    wait = wait > most ? most : wait;
    probe->sent_us[probe->tries++] = (uint32_t)(ppn_between(probe->started, now).ns / 1000);
    probe->next = ppn_after(now, ppn_ns(wait));
    if (probe->tries < probe->most)
        return;
    probe->next = PPN_NEVER;
    bool cold = g->slots[probe->index].rtt == 0;
    int64_t window =
        gossip_stretch(g, (int64_t)(cold ? COLD_WINDOW_MS : GOSSIP_PROBE_WINDOW_MS) * 1000000);
    struct ppn_instant soonest = ppn_after(now, ppn_ns(wait / 2));
    probe->end = ppn_after(probe->started, ppn_ns(window));
    if (ppn_before(probe->end, soonest))
        probe->end = soonest;
}

static void requester_add(struct gossip_probe *probe, const struct gossip_requester *requester)
{
    if (requester == NULL)
        return;
    for (uint32_t i = 0; i < probe->requester_count; i++) {
        if (probe->requesters[i].index == requester->index) {
            probe->requesters[i] = *requester;
            return;
        }
    }
    if (probe->requester_count < GOSSIP_REQUESTERS_MAX)
        probe->requesters[probe->requester_count++] = *requester;
}

static void probe_open(struct gossip *g, struct ppn_instant now, uint16_t index,
                       enum gossip_probe_kind kind, const struct gossip_requester *requester,
                       bool in_turn)
{
    PPN_ASSERT(index != g->self && gossip_is_member(g, index));
    struct gossip_probe *probe = gossip_probe_to(g, index);
    if (probe != NULL) {
        requester_add(probe, requester);
        return;
    }
    if (g->probe_count == GOSSIP_PROBES_MAX || !g->may_send)
        return;
    probe = &g->probes[g->probe_count++];
    *probe = (struct gossip_probe){.kind = kind,
                                   .index = index,
                                   .most = tries_for(g, kind),
                                   .number = g->probe_number + !in_turn,
                                   .life = g->slots[index].life,
                                   .rto = rto_of(g, index),
                                   .started = now,
                                   .end = PPN_NEVER,
                                   .refused = PPN_NEVER};
    g->probe_number += GOSSIP_PROBE_NUMBERS;
    g->counters.probes++;
    requester_add(probe, requester);
    send_try(g, now, probe);
}

void gossip_probe_start(struct gossip *g, struct ppn_instant now, uint16_t index,
                        enum gossip_probe_kind kind, const struct gossip_requester *requester)
{
    probe_open(g, now, index, kind, requester, false);
}

/* In a small network every member pings each new member. The ping and its answer carry the items of
 * both sides. So nodes that start together have the same view as soon as the last one answers. */
void gossip_probe_greet(struct gossip *g, struct ppn_instant now, uint16_t index)
{
    if (g->members <= GOSSIP_GREET_MAX)
        probe_open(g, now, index, GOSSIP_PROBE_LOST, NULL, false);
}

void gossip_probe_in_turn(struct gossip *g, struct ppn_instant now, uint16_t index)
{
    probe_open(g, now, index, GOSSIP_PROBE_RING, NULL, true);
}

/* Asks the subject's other observers to probe it: the first few, or the rest. It asks nobody when
 * the bandwidth is used up. Otherwise an isolated node would send hundreds of CHECK packets per
 * second. */
void gossip_probe_ask_helpers(struct gossip *g, struct gossip_probe *probe, bool all)
{
    uint16_t helpers[GOSSIP_TARGETS_MAX];
    uint32_t count = gossip_observers_of(g, probe->index, helpers);
    uint32_t first = probe->helpers_asked == 0 ? 0 : ASK_SOME, end = all ? count : ASK_SOME;
    if (probe->kind == GOSSIP_PROBE_LOST || probe->helpers_asked == 2 || g->tokens <= 0)
        return;
    probe->helpers_asked = all ? 2 : 1;
    for (uint32_t i = first; i < end && i < count; i++) {
        if (helpers[i] == g->self || g->slots[helpers[i]].state == GOSSIP_UNKNOWN)
            continue;
        struct gossip_packet *packet = gossip_packet_begin(g, GOSSIP_CHECK);
        if (packet == NULL)
            return;
        packet->probe = probe->number;
        packet->of.check.subject = g->pool->nodes[probe->index].tag;
        packet->of.check.epoch = gossip_epoch_of(g, probe->index);
        packet->of.check.incarnation = gossip_incarnation_of(g, probe->index);
        gossip_packet_send(g, helpers[i], packet);
        probe->nacks_due++;
        g->counters.checks++;
    }
}

void gossip_probe_tell_requesters(struct gossip *g, const struct gossip_probe *probe,
                                  enum gossip_outcome outcome)
{
    const struct gossip_report *mine = gossip_report_by(g, probe->index, g->self);
    for (uint32_t i = 0; i < probe->requester_count; i++) {
        struct gossip_packet *packet = gossip_packet_begin(g, GOSSIP_CHECKED);
        if (packet == NULL)
            return;
        packet->probe = probe->requesters[i].number;
        packet->of.check.subject = g->pool->nodes[probe->index].tag;
        packet->of.check.epoch = gossip_epoch_of(g, probe->index);
        packet->of.check.incarnation = gossip_incarnation_of(g, probe->index);
        packet->of.check.outcome = outcome;
        if (outcome != GOSSIP_OUTCOME_PENDING && mine != NULL && mine->record != 0)
            gossip_packet_item(g, packet, mine->record);
        gossip_packet_send(g, probe->requesters[i].index, packet);
    }
}

/* An answer to a ping from before the restart still counts. */
void gossip_probe_restart(struct gossip *g, struct ppn_instant now, struct gossip_probe *probe)
{
    probe->former = probe->number;
    probe->number = g->probe_number + 1;
    g->probe_number += GOSSIP_PROBE_NUMBERS;
    probe->tries = 0;
    probe->started = now;
    probe->next = now;
    probe->end = PPN_NEVER;
    probe->nacks_due = 0;
}

static struct ppn_instant nack_at(const struct gossip_probe *probe)
{
    if (probe->requester_count == 0 || probe->nacked)
        return PPN_NEVER;
    return ppn_after(probe->started, ppn_ms(GOSSIP_PROBE_WINDOW_MS * 3 / 5));
}

void gossip_probe_run(struct gossip *g, struct ppn_instant now, struct gossip_probe *probe)
{
    if (ppn_due(nack_at(probe), now)) {
        probe->nacked = true;
        gossip_probe_tell_requesters(g, probe, GOSSIP_OUTCOME_PENDING);
    }
    if (ppn_due(probe->next, now)) {
        /* A helper does not ask other helpers, or each death would make all observers ask all
         * others. The exception is a helper with a bad link to the subject: alone it would report a
         * living member. */
        bool cut = probe->kind == GOSSIP_PROBE_CHECK &&
                   (g->slots[probe->index].flags & SLOT_PATH_DEGRADED) != 0;
        send_try(g, now, probe);
        if ((probe->kind != GOSSIP_PROBE_CHECK || cut) && probe->tries == ASK_SOME_TRY)
            gossip_probe_ask_helpers(g, probe, false);
        if ((probe->kind == GOSSIP_PROBE_RING || cut) && probe->tries == ASK_ALL_TRY)
            gossip_probe_ask_helpers(g, probe, true);
    }
}

struct ppn_instant gossip_probe_deadline(const struct gossip_probe *probe)
{
    return ppn_earlier(ppn_earlier(probe->next, probe->end), nack_at(probe));
}
