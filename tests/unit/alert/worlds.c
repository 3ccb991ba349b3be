// SPDX-License-Identifier: ISC
/* ppn-alert-sim WORLDS [FIRST-SEED]: two to five notifiers, whose frames take a second to arrive,
 * watch conditions that come and go. Some of them cannot reach the server. In every world:
 *
 *   - no condition is reported before it has persisted, and "over" is never sent while it still
 *     holds
 *   - at the end, after a time without faults, the owner knows the true state and all ledgers are
 *     equal
 *
 * In half of the worlds, the only fault is that notifiers die and restart while they are not
 * sending. There, nothing is reported twice. The other worlds also have partitions, lost frames and
 * deaths at any time. */

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/random.h"
#include "services/monitor/core/alert_codec.h"

enum {
    NOTIFIERS = 5,
    TROUBLES = 4,
    SILENT_S = 50,
    WILD_S = 1500,
    FRAMES_MAX = 512,
    FRAME_MAX = 2048
};
enum { CALM_STEP_S = 600, CALM_STEPS = 200, SETTLE_S = 200 };

struct node {
    struct alert_notifier notifier;
    bool up, offline;
    uint32_t side;
    int64_t sent_at;
};

struct frame {
    uint32_t from, to;
    size_t size;
    uint8_t bytes[FRAME_MAX];
};

static struct world {
    struct ppn_random random;
    uint64_t seed;
    int64_t now_s;
    bool rough, calm;
    uint32_t count, frame_count;
    bool wrong[TROUBLES], believed[TROUBLES];
    int64_t since_s[TROUBLES];
    struct node nodes[NOTIFIERS];
    struct frame frames[FRAMES_MAX];
} world;

static uint64_t messages, repeats;

static void check(bool holds, const char *rule)
{
    if (holds)
        return;
    printf("seed %llu at %lld s: %s\n", (unsigned long long)world.seed, (long long)world.now_s,
           rule);
    exit(1);
}

static bool one_in(uint64_t n)
{
    return ppn_random_below(&world.random, n) == 0;
}

static struct ppn_instant now(void)
{
    return (struct ppn_instant){ppn_seconds(world.now_s).ns};
}

static struct ppn_wall wall(void)
{
    return (struct ppn_wall){1700000000000 + world.now_s * 1000};
}

static struct ppn_node_id id_of(uint32_t node)
{
    return (struct ppn_node_id){{(uint8_t)((node * 3 + 2) % NOTIFIERS + 1)}};
}

static bool reaches(uint32_t a, uint32_t b)
{
    return world.nodes[b].up && world.nodes[a].side == world.nodes[b].side;
}

static void post(uint32_t from, uint32_t to, bool with_ledger, bool answer)
{
    const struct alert_notifier *notifier = &world.nodes[from].notifier;
    if (from == to || !reaches(from, to) || (world.rough && !world.calm && one_in(20)))
        return;
    PPN_ASSERT(world.frame_count < FRAMES_MAX);
    struct frame *frame = &world.frames[world.frame_count++];
    struct ppn_writer writer = ppn_writer(frame->bytes, FRAME_MAX);
    struct wire_alert alert = {.type = WIRE_ALERT_NOTIFIER,
                               .answer = answer,
                               .channel = "mail",
                               .phase = notifier->phase,
                               .digest = alert_ledger_digest(&notifier->ledger, true),
                               .has_ledger = with_ledger};
    PPN_ASSERT(wire_alert_encode(&alert, &notifier->ledger, notifier->ledger.count, &writer) ==
               PPN_OK);
    frame->from = from;
    frame->to = to;
    frame->size = writer.size;
}

static void announce(uint32_t from, bool with_ledger)
{
    for (uint32_t to = 0; to < world.count; to++)
        post(from, to, with_ledger, false);
}

static void receive(const struct frame *frame)
{
    static struct alert_ledger ledger;
    struct alert_notifier *notifier = &world.nodes[frame->to].notifier;
    struct ppn_node_id from = id_of(frame->from);
    struct wire_alert alert;
    PPN_ASSERT(wire_alert_decode(ppn_slice(frame->bytes, frame->size), &alert, &ledger) == PPN_OK);
    if (alert.has_ledger)
        (void)alert_ledger_merge(&notifier->ledger, &ledger, true, wall());
    if (alert_notifier_hear(notifier, &from, alert.phase, now()))
        announce(frame->to, false);
    if (!alert.answer && alert.digest != alert_ledger_digest(&notifier->ledger, true))
        post(frame->to, frame->from, true, alert.has_ledger);
}

static void deliver(void)
{
    uint32_t count = world.frame_count;
    for (uint32_t i = 0; i < count; i++) {
        if (world.nodes[world.frames[i].to].up)
            receive(&world.frames[i]);
    }
    world.frame_count -= count;
    memmove(world.frames, world.frames + count, world.frame_count * sizeof(struct frame));
}

static bool is_well(const void *context, const struct alert_key *key)
{
    (void)context;
    return !world.wrong[key->subject[0]];
}

static void owner_reads(const struct node *node)
{
    messages++;
    for (uint32_t i = 0; i < node->notifier.news_count; i++) {
        const struct alert_news *news = &node->notifier.news[i];
        uint32_t condition = news->key.subject[0];
        if (!news->chosen)
            continue;
        check(world.wrong[condition] != news->over, "a message is false");
        check(world.now_s - world.since_s[condition] >= (news->over ? SILENT_S / 5 : SILENT_S),
              "it has not lasted");
        repeats += world.believed[condition] != news->over;
        check(world.rough || world.believed[condition] == news->over, "it is told twice");
        world.believed[condition] = !news->over;
    }
}

static void step(uint32_t index)
{
    struct node *node = &world.nodes[index];
    struct alert_condition conditions[TROUBLES];
    struct alert_view view = {now(), wall(), 0, conditions, 0, NULL, is_well};
    for (uint32_t i = 0; i < TROUBLES; i++) {
        if (world.wrong[i])
            conditions[view.condition_count++] =
                (struct alert_condition){{ALERT_SILENT, {(uint8_t)i}}, 1, "n", ""};
    }
    for (uint32_t i = 0; i < index; i++)
        view.rank += reaches(index, i);
    if (node->notifier.phase == ALERT_SENDING && world.now_s >= node->sent_at) {
        alert_notifier_sent(&node->notifier, "n", node->offline ? "no route" : "", now(), wall());
        announce(index, true);
    }
    if (one_in(30))
        post(index, (uint32_t)ppn_random_below(&world.random, world.count), false, false);
    if (!alert_notifier_step(&node->notifier, &view))
        return;
    announce(index, false);
    node->sent_at = world.now_s + 1 + (int64_t)ppn_random_below(&world.random, ALERT_SEND_S);
    if (node->notifier.phase == ALERT_SENDING && !node->offline)
        owner_reads(node);
}

static void start(uint32_t index)
{
    struct alert_notifier *notifier = &world.nodes[index].notifier;
    struct ppn_node_id id = id_of(index);
    memset(notifier, 0, offsetof(struct alert_notifier, ledger));
    alert_notifier_init(notifier, &id, SILENT_S, now());
    world.nodes[index].up = true;
    announce(index, false);
}

/* In a world with few faults, the first notifier stays up, because a ledger is lost if only dead
 * notifiers have it. */
static void shake(void)
{
    uint32_t index = (uint32_t)ppn_random_below(&world.random, world.count);
    uint32_t condition = (uint32_t)ppn_random_below(&world.random, TROUBLES);
    struct node *node = &world.nodes[index];
    if (one_in(40)) {
        world.wrong[condition] = !world.wrong[condition];
        world.since_s[condition] = world.now_s;
    }
    if (one_in(60) && !node->up)
        start(index);
    else if (one_in(60) && (world.rough || (index > 0 && node->notifier.phase != ALERT_SENDING)))
        node->up = false;
    if (one_in(100) && node->notifier.phase != ALERT_SENDING)
        node->offline = !node->offline;
    if (world.rough && one_in(100))
        node->side = !node->side;
}

static void run_for(int64_t seconds, bool shaken)
{
    for (int64_t end = world.now_s + seconds; world.now_s < end; world.now_s++) {
        if (shaken)
            shake();
        deliver();
        for (uint32_t i = 0; i < world.count; i++) {
            if (world.nodes[i].up)
                step(i);
        }
    }
}

static bool is_idle(void)
{
    bool idle = true;
    for (uint32_t i = 0; i < world.count; i++)
        idle = idle && world.nodes[i].notifier.phase == ALERT_IDLE;
    return idle;
}

/* Only the last notifier can reach the server now. More than a day passes, so that flapping
 * conditions can end. */
static void calm_down(void)
{
    world.calm = true;
    for (uint32_t i = 0; i < world.count; i++)
        world.nodes[i].side = 0;
    for (uint32_t i = 0; i < world.count; i++) {
        if (!world.nodes[i].up)
            start(i);
        while (world.nodes[i].notifier.phase == ALERT_SENDING)
            run_for(1, false);
        world.nodes[i].offline = i + 1 < world.count;
    }
    for (uint32_t i = 0; i < CALM_STEPS; i++) {
        do
            run_for(2, false);
        while (!is_idle() || world.frame_count > 0);
        world.now_s += CALM_STEP_S;
    }
    run_for(SETTLE_S, false);
}

static void play(uint64_t seed)
{
    world.seed = seed;
    ppn_random_init(&world.random, seed);
    world.now_s = world.frame_count = 0;
    world.rough = seed % 2 == 1;
    world.calm = false;
    world.count = 2 + (uint32_t)ppn_random_below(&world.random, NOTIFIERS - 1);
    for (uint32_t i = 0; i < TROUBLES; i++) {
        world.wrong[i] = world.believed[i] = false;
        world.since_s[i] = 0;
    }
    memset(world.nodes, 0, sizeof(world.nodes));
    for (uint32_t i = 0; i < world.count; i++)
        start(i);
    run_for(WILD_S, true);
    calm_down();
    const struct alert_ledger *first = &world.nodes[0].notifier.ledger;
    for (uint32_t i = 0; i < TROUBLES; i++) {
        const struct alert_entry *entry =
            alert_ledger_find(first, &(struct alert_key){ALERT_SILENT, {(uint8_t)i}});
        check((entry != NULL && entry->open) == world.wrong[i], "the ledger is wrong at the end");
        /* A message is in no ledger if its sender died, or was on the losing side of a
         * partition. */
        check(world.rough || world.believed[i] == world.wrong[i], "the owner is misled at the end");
    }
    for (uint32_t i = 1; i < world.count; i++)
        check(alert_ledger_digest(first, true) ==
                  alert_ledger_digest(&world.nodes[i].notifier.ledger, true),
              "the ledgers differ at the end");
}

int main(int argc, char **argv)
{
    uint64_t worlds = argc > 1 ? strtoull(argv[1], NULL, 10) : 0;
    uint64_t first = argc > 2 ? strtoull(argv[2], NULL, 10) : 1;
    for (uint64_t seed = first; seed < first + worlds; seed++)
        play(seed);
    printf("%llu worlds, %llu messages, %llu repeats in rough worlds\n", (unsigned long long)worlds,
           (unsigned long long)messages, (unsigned long long)repeats);
    return messages > 0 ? 0 : 1;
}
