// SPDX-License-Identifier: ISC
/* ppn-upgrade-sim SEEDS: pools of one to five machines get good and bad releases, with cuts, power
 * cuts and crashes. Then the faults end, and all must get a good release. Each mutant of the core
 * must fail in some seed. */

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "mutants.h"
#include "services/upgrade/core/upgrade.h"

enum { MACHINES_MAX = 5, APPROVALS_MAX = 16, STEPS = 6000, WATCHDOG = 60, MUTANT_SEEDS = 5000 };
enum quality { GOOD, NO_BOOT, NO_NETWORK, REFUSED, WITHDRAWN };
enum task { NO_TASK, MOVING, HOOK, RETURNING, ENDED };

int mutant;

/* A release is named by a number, which is the first byte of its hash. */
struct machine {
    bool on, trial, cordoned;
    uint8_t running, kept, slot, once;
    unsigned known, watchdog; /* `known`: the last approval in its log */
    uint64_t boot;
    struct upgrade_record record;
    enum task task;
    struct ppn_request_id task_id;
    struct daemon {
        struct upgrade_peer peers[MACHINES_MAX];
        uint64_t written, armed, refused;
        bool drained;
    } daemon;
};

static struct world {
    uint64_t random;
    unsigned count, approvals, tasks;
    bool calm, cut[MACHINES_MAX][MACHINES_MAX], failed[APPROVALS_MAX];
    uint8_t approved[APPROVALS_MAX];
    enum quality quality[APPROVALS_MAX]; /* by release */
    struct machine machines[MACHINES_MAX];
    const char *broken;
} w;

static unsigned below(unsigned limit)
{
    w.random = w.random * 6364136223846793005u + 1442695040888963407u;
    return (unsigned)(w.random >> 33) % limit;
}

static void expect(bool holds, const char *what)
{
    if (!holds && w.broken == NULL)
        w.broken = what;
}

static struct ppn_node_id id_of(unsigned index)
{
    return (struct ppn_node_id){{(uint8_t)(index + 1)}};
}

static bool is_online(const struct machine *m)
{
    return m->on && w.quality[m->running] != NO_NETWORK;
}

static void boot(struct machine *m)
{
    m->trial = m->once != 0 && w.quality[m->once] != NO_BOOT;
    m->running = m->trial ? m->once : m->kept;
    m->once = 0;
    m->watchdog = WATCHDOG;
    m->boot++;
    m->on = true;
    m->daemon = (struct daemon){0};
}

static void ask(unsigned asker, unsigned other)
{
    struct machine *m = &w.machines[asker], *o = &w.machines[other];
    struct upgrade_peer *peer = &m->daemon.peers[other - (other > asker)];
    peer->heard = peer->recorded =
        is_online(m) && is_online(o) && !w.cut[asker][other] && !w.cut[other][asker];
    if (!peer->heard)
        return;
    peer->record = o->record;
    if (o->known > m->known && below(3) == 0)
        m->known = o->known;
}

static struct upgrade_view view_of(unsigned index)
{
    struct machine *m = &w.machines[index];
    uint8_t release = w.approved[m->known];
    uint64_t approval = w.quality[release] != WITHDRAWN ? m->known : 0;
    bool own = m->task != NO_TASK && ppn_request_id_equal(&m->task_id, &m->record.task);
    for (unsigned i = 0; i + 1 < w.count; i++) {
        m->daemon.peers[i].id = id_of(i + (i >= index));
    }
    w.tasks++;
    return (struct upgrade_view){
        .self = id_of(index),
        .peers = m->daemon.peers,
        .peer_count = w.count - 1,
        .approval = approval,
        .boot = m->boot,
        .running = {{m->running}},
        .trial = m->trial,
        .release = {{approval != 0 && release != m->running ? release : 0}},
        .written = m->daemon.written == approval,
        .armed = m->daemon.armed == m->record.claim,
        .try_error = m->daemon.refused == m->record.claim ? "refused" : NULL,
        .may_claim = true,
        .task = !own                ? UPGRADE_TASK_NONE
                : m->task == ENDED  ? UPGRADE_TASK_ENDED
                : m->daemon.drained ? UPGRADE_TASK_DRAINED
                                    : UPGRADE_TASK_RUNS,
        .task_error = "ended",
        .new_task = {{(uint8_t)w.tasks, (uint8_t)(w.tasks >> 8), 1}}};
}

static void try_release(struct machine *m)
{
    uint8_t release = m->record.release.bytes[0];
    expect(release == w.approved[m->known] && release == m->slot, "an unapproved release is tried");
    expect(!w.failed[m->known], "a release is tried after its rollback");
    if (w.quality[release] == REFUSED) {
        m->daemon.refused = m->record.claim;
        return;
    }
    m->once = release;
    m->daemon.armed = m->record.claim;
}

static void decide(unsigned index)
{
    struct machine *m = &w.machines[index];
    struct upgrade_view view = view_of(index);
    struct upgrade_record record = m->record;
    switch (upgrade_decide(&record, &view)) {
    case UPGRADE_STORE:
        if (w.calm || below(10) != 0) /* otherwise the disk is full */
            m->record = record;
        w.failed[m->record.failure.approval] = true;
        break;
    case UPGRADE_WRITE:
        expect(view.approval != 0, "an unapproved release is written");
        m->slot = view.release.bytes[0];
        m->once = 0;
        m->daemon.written = view.approval;
        break;
    case UPGRADE_DRAIN:
        m->task = MOVING;
        m->task_id = record.task;
        m->cordoned = true;
        m->daemon.drained = false;
        break;
    case UPGRADE_TRY:
        try_release(m);
        break;
    case UPGRADE_KEEP:
        expect(w.count == 1 || is_online(m), "a release without a network is kept");
        m->kept = m->running;
        m->trial = false;
        break;
    case UPGRADE_WAIT:
        break;
    }
}

static void run_task(unsigned index)
{
    struct machine *m = &w.machines[index];
    struct upgrade_view view = view_of(index);
    enum upgrade_reboot order = upgrade_reboot(&m->record, &view);
    if (m->task == HOOK) {
        m->daemon.drained = true;
        m->on = order != UPGRADE_REBOOT_NOW;
        if (order != UPGRADE_REBOOT_OVER)
            return;
        expect(!m->trial || m->record.step != UPGRADE_TRIAL, "VMs return during the trial");
        m->cordoned = false;
    }
    if (m->task != NO_TASK && m->task != ENDED)
        m->task++;
}

/* The admin signs on a machine that has the latest log. */
static void approve(enum quality quality, bool again)
{
    unsigned next = ++w.approvals;
    w.quality[next] = w.count == 1 && quality == NO_NETWORK ? GOOD : quality;
    w.approved[next] = again ? w.approved[next - 1] : (uint8_t)next;
    w.machines[below(w.count)].known = next;
}

static void harm(struct machine *m)
{
    unsigned draw = below(600);
    if (draw < 2)
        m->on = false;
    else if (draw < 5)
        m->daemon = (struct daemon){0};
    else if (draw < 10)
        w.cut[below(w.count)][below(w.count)] = true;
    else if (draw < 12)
        memset(w.cut, 0, sizeof(w.cut));
    else if (draw < 13 && w.approvals + 2 < APPROVALS_MAX)
        approve(below(2) == 0 ? GOOD : (enum quality)below(WITHDRAWN + 1), below(4) == 0);
}

static void step(void)
{
    unsigned index = below(w.count), other = below(w.count), draw = below(10), away = 0;
    struct machine *m = &w.machines[index];
    if (!w.calm)
        harm(m);
    if (!m->on && draw == 0)
        boot(m);
    else if (m->on && m->trial && (!w.calm || !is_online(m)) && --m->watchdog == 0)
        m->on = false;
    else if (m->on && draw < 5 && other != index)
        ask(index, other);
    else if (m->on && draw < 9)
        decide(index);
    else if (m->on)
        run_task(index);
    for (unsigned i = 0; i < w.count; i++)
        away += w.machines[i].record.step >= UPGRADE_DRAINING || w.machines[i].cordoned;
    expect(away <= 1, "two machines have their turn");
}

static const char *play(uint64_t seed)
{
    w = (struct world){.random = seed};
    w.count = 1 + below(MACHINES_MAX);
    approve((enum quality)below(WITHDRAWN), false);
    for (unsigned i = 0; i < 3 * STEPS && w.broken == NULL; i++) {
        w.calm = i >= STEPS;
        if (i == STEPS)
            memset(w.cut, 0, sizeof(w.cut));
        if (i == STEPS + STEPS / 2)
            approve(GOOD, false);
        step();
    }
    for (unsigned i = 0; i < w.count; i++) {
        const struct machine *m = &w.machines[i];
        expect(!m->cordoned, "a machine is left cordoned");
        expect(m->kept == w.approvals, "a machine does not get a good release");
        expect(ppn_node_id_is_zero(&m->record.vote), "a vote is not given back");
    }
    return w.broken;
}

int main(int argc, char **argv)
{
    static const char *const names[] = {MUTANT_NAMES};
    unsigned long seeds = argc == 2 ? strtoul(argv[1], NULL, 10) : 0;
    for (unsigned long seed = 1; seed <= seeds; seed++) {
        if (play(seed) != NULL) {
            (void)printf("seed %lu: %s\n", seed, w.broken);
            return EXIT_FAILURE;
        }
    }
    for (mutant = 1; mutant < (int)(sizeof(names) / sizeof(names[0])); mutant++) {
        unsigned long seed = 1;
        while (seed <= MUTANT_SEEDS && play(seed) == NULL)
            seed++;
        (void)printf("%s: seed %lu: %s\n", names[mutant], seed, w.broken ? w.broken : "unnoticed");
        if (w.broken == NULL)
            return EXIT_FAILURE;
    }
    return seeds > 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
