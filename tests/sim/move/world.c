// SPDX-License-Identifier: ISC
#include "world.h"

#include "lib/base/random.h"
#include "services/move/core/move_source.h"
#include "services/move/core/move_target.h"

/* A disk is the number of its last write. The target's is complete if it has every write up to that. */

enum {
    LETTERS_MAX = 32,
    TICK_MS = 250,
    FAULTY_TICKS = 160,
    CALM_TICKS = 4000,
    HALTED_S_MAX = MOVE_HALTED_TIMEOUT_S + 60
};

struct letter {
    bool used, to_target;
    struct move_order order;
    struct move_status status;
};

struct source {
    struct move_source core;
    struct move_source_record disk;
    bool released, left, finished;
    bool wanted, runs, paused, sealed, mirrored, diverged, interrupted;
    uint32_t top, offered;                /* layers below `offered` may be pulled */
    uint64_t ends[MOVE_OVERLAYS_MAX + 1]; /* the last write in each layer */
    bool may_stop;
};

struct target {
    struct move_target core;
    struct move_target_record disk;
    bool exists, has_row, has_release, has_files, complete, listens, has_guest, has_vm, interrupted;
    uint64_t upto;
};

struct world {
    struct ppn_random random;
    struct ppn_instant now, halted_at;
    uint32_t faults; /* the probability of a fault, in thousandths; 0: the faults have ended */
    bool cut, may_restart;
    uint64_t acknowledged;
    struct letter letters[LETTERS_MAX];
    struct source source;
    struct target target;
    struct outcome outcome;
};

static const struct ppn_failure full = {.code = PPN_ERROR_NO_SPACE, .text = "full"},
                                busy = {.code = PPN_ERROR_BUSY, .text = "busy"},
                                conflict = {.code = PPN_ERROR_CONFLICT, .text = "runs"},
                                io = {.code = PPN_ERROR_IO, .text = "I/O"};

static bool chance(struct world *w, uint32_t in_thousand)
{
    return ppn_random_below(&w->random, 1000) < in_thousand;
}

static bool fault(struct world *w, uint32_t weight)
{
    return w->faults > 0 && ppn_random_below(&w->random, 10000) < (uint64_t)w->faults * weight;
}

static void require(struct world *w, bool holds, const char *otherwise)
{
    if (!holds && w->outcome.broken == NULL)
        w->outcome.broken = otherwise;
}

static void post(struct world *w, struct letter letter)
{
    letter.used = true;
    for (uint32_t i = 0; i < LETTERS_MAX && !w->cut; i++) {
        if (!w->letters[i].used) {
            w->letters[i] = letter;
            return;
        }
    }
}

/* ---- the source's machine ---- */

static const struct ppn_failure *migrate(struct world *w)
{
    struct source *s = &w->source;
    struct target *t = &w->target;
    s->sealed = true;
    if (!s->runs || s->top == 0 || !t->listens || t->has_guest || w->cut || s->interrupted)
        return &busy;
    s->mirrored = true;
    t->complete &= t->upto >= s->ends[s->top - 1] && !s->diverged;
    if (fault(w, 100))
        return &busy;
    t->upto = s->ends[s->top];
    t->has_guest = s->paused = true;
    return NULL;
}

static const struct ppn_failure *freeze(struct world *w)
{
    struct source *s = &w->source;
    uint32_t layer = s->core.record.layer;
    s->sealed = s->paused = s->mirrored = false;
    require(w, layer < MOVE_OVERLAYS_MAX, "too many overlays");
    if (s->top == layer && layer < MOVE_OVERLAYS_MAX)
        s->ends[++s->top] = w->acknowledged;
    s->offered = layer + 1;
    return NULL;
}

static const struct ppn_failure *halt(struct world *w)
{
    struct source *s = &w->source;
    if (s->runs && !s->may_stop)
        return &conflict;
    require(w, !s->runs || w->may_restart, "a guest was shut down without consent");
    s->runs = s->paused = s->mirrored = false;
    s->sealed = true;
    s->offered = s->top + 1;
    return NULL;
}

static const struct ppn_failure *release(struct world *w)
{
    struct source *s = &w->source;
    const struct target *t = &w->target;
    if (!s->released && fault(w, 5))
        return &full;
    require(w, s->sealed && (!s->runs || s->paused), "released while the guest could write");
    require(w, s->released || (t->has_row && t->disk.promised), "released without a promise");
    s->released = true;
    return fault(w, 5) ? &io : NULL;
}

static const struct ppn_failure *source_work(struct world *w)
{
    struct source *s = &w->source;
    enum move_source_do work = s->core.work;
    if (work == MOVE_SOURCE_MIGRATE)
        return migrate(w);
    if (work == MOVE_SOURCE_RELEASE)
        return release(w);
    if (fault(w, 5))
        return work == MOVE_SOURCE_FREEZE && chance(w, 800) ? &busy : &full;
    if (work == MOVE_SOURCE_FREEZE)
        return freeze(w);
    if (work == MOVE_SOURCE_HALT)
        return halt(w);
    if (work == MOVE_SOURCE_SAVE)
        s->disk = s->core.record;
    if (work == MOVE_SOURCE_RETIRE) {
        require(w, s->released, "the source gave up a VM that it had not released");
        s->left = true;
        s->runs = s->paused = false;
    }
    if (work == MOVE_SOURCE_STAY) {
        require(w, !s->released, "the source kept a VM that it had released");
        s->ends[0] = w->acknowledged;
        s->top = s->offered = 0;
        s->sealed = s->paused = s->mirrored = s->diverged = false;
    }
    return NULL;
}

static void drive_source(struct world *w)
{
    struct source *s = &w->source;
    struct move_source_action action;
    struct move_guest guest = {.runs = s->runs,
                               .wanted = s->wanted,
                               .diverged = s->diverged,
                               .overlay_bytes = chance(w, 600) ? 2 * MOVE_SMALL_BYTES : 0};
    while (!s->finished && move_source_next(&s->core, &guest, w->now, &action)) {
        if (action.kind == MOVE_SOURCE_SEND)
            post(w, (struct letter){.to_target = true, .order = action.order});
        else if (action.kind != MOVE_SOURCE_FINISH)
            s->interrupted = action.kind == MOVE_SOURCE_INTERRUPT;
        if (action.kind == MOVE_SOURCE_HALT)
            s->may_stop = action.may_stop;
        s->finished = action.kind == MOVE_SOURCE_FINISH;
    }
    require(w, s->finished || s->core.working || move_source_deadline(&s->core).ns != INT64_MAX,
            "the source waits for nothing");
}

static void kill_guest(struct source *s)
{
    s->diverged |= s->mirrored && !s->paused;
    s->runs = s->paused = s->mirrored = false;
}

static void restart_source(struct world *w)
{
    struct source *s = &w->source;
    if (s->core.working && chance(w, 500))
        (void)source_work(w);
    if (chance(w, 500))
        kill_guest(s);
    s->offered = 0;
    if (!s->finished)
        move_source_init(&s->core, &s->disk, s->released, w->now);
}

static void run_guest(struct world *w)
{
    struct source *s = &w->source;
    if (!s->wanted && s->disk.step == MOVE_STEP_OFFER && fault(w, 10))
        s->wanted = true;
    if (s->wanted && !s->sealed && !s->left && chance(w, 300))
        s->runs = true;
    if (s->runs && !s->paused) {
        require(w, !s->released, "the source runs a VM that it has released");
        s->ends[s->top] = ++w->acknowledged;
    }
    bool halted = s->wanted && s->sealed && !s->runs && !s->released;
    if (!halted || s->core.working || s->core.record.step != MOVE_STEP_LAST)
        w->halted_at = w->now;
    require(w, ppn_before(w->now, ppn_after(w->halted_at, ppn_seconds(HALTED_S_MAX))),
            "a guest stays off for a target that is silent");
}

/* ---- the target's machine ---- */

static const struct ppn_failure *pull(struct world *w)
{
    const struct source *s = &w->source;
    struct target *t = &w->target;
    uint32_t layer = t->core.record.layers;
    t->listens = t->has_guest = false;
    if (t->interrupted)
        return &busy;
    if (layer == 0)
        t->complete = t->has_files = true;
    else
        t->complete &= t->upto >= s->ends[layer - 1];
    t->upto = s->ends[layer];
    return NULL;
}

static const struct ppn_failure *target_work(struct world *w)
{
    struct target *t = &w->target;
    enum move_target_do work = t->core.work;
    if (fault(w, work == MOVE_TARGET_LISTEN ? 30 : 3))
        return &full;
    if (work == MOVE_TARGET_PULL)
        return pull(w);
    if (work == MOVE_TARGET_SAVE || work == MOVE_TARGET_FORGET) {
        t->has_row = work == MOVE_TARGET_SAVE;
        t->disk = t->core.record;
    } else if (work == MOVE_TARGET_LISTEN) {
        t->listens = true;
        t->has_guest = false;
    } else if (work == MOVE_TARGET_DROP) {
        require(w, !w->source.released || t->has_vm, "the target dropped a released VM");
        t->has_files = t->listens = t->has_guest = false;
    } else if (!t->has_vm) {
        require(w, t->has_release, "the target runs a VM before it has stored the release");
        require(w, t->has_files && t->complete && t->upto == w->acknowledged, "writes are lost");
        t->has_vm = w->outcome.moved = true;
        w->outcome.live = t->has_guest;
    }
    return NULL;
}

static bool can_end_work(const struct world *w)
{
    const struct target *t = &w->target;
    return t->core.work != MOVE_TARGET_PULL || t->interrupted ||
           (!w->cut && w->source.offered > t->core.record.layers);
}

static void drive_target(struct world *w)
{
    struct target *t = &w->target;
    enum move_target_do action;
    struct letter letter = {0};
    while (t->exists && move_target_next(&t->core, w->now, &action)) {
        if (action == MOVE_TARGET_SEND) {
            move_target_status(&t->core, &letter.status);
            post(w, letter);
        } else {
            t->interrupted = action == MOVE_TARGET_INTERRUPT;
        }
        t->exists = action != MOVE_TARGET_FINISH;
    }
}

static void learn_release(struct world *w)
{
    w->target.has_release = true;
    if (w->target.exists)
        move_target_owned(&w->target.core);
}

static void restart_target(struct world *w)
{
    struct target *t = &w->target;
    if (t->exists && t->core.working && can_end_work(w) && chance(w, 500))
        (void)target_work(w);
    if (chance(w, 500))
        t->listens = t->has_guest = false;
    t->exists = t->has_row;
    move_target_init(&t->core, &t->disk, w->now);
    if (t->has_release)
        learn_release(w);
}

/* ---- between them ---- */

static void deliver_order(struct world *w, const struct move_order *order)
{
    struct target *t = &w->target;
    struct letter answer = {.status = {.state = MOVE_STATE_FAILED, .failure = conflict}};
    if (order->kind == MOVE_ORDER_RELEASE && !fault(w, 5))
        learn_release(w);
    if (!t->exists && order->kind == MOVE_ORDER_OFFER && !t->has_release) {
        move_target_init(&t->core, NULL, w->now);
        t->exists = true;
    } else if (t->exists && order->kind == MOVE_ORDER_ABORT) {
        move_target_superseded(&t->core);
    } else if (t->exists) {
        move_target_order(&t->core, order, w->now);
    } else if (order->kind != MOVE_ORDER_ABORT) {
        if (order->kind == MOVE_ORDER_RELEASE)
            answer.status.state = t->has_vm ? MOVE_STATE_ARRIVED : MOVE_STATE_LOST;
        post(w, answer);
    }
}

static void deliver(struct world *w, struct letter *slot)
{
    struct letter letter = *slot;
    struct source *s = &w->source;
    slot->used = fault(w, 30); /* doubled */
    if (w->cut || fault(w, 20))
        return;
    if (letter.to_target)
        deliver_order(w, &letter.order);
    else if (!s->finished)
        move_source_status(&s->core, &letter.status, w->now);
    else if (!s->released && (letter.status.state != MOVE_STATE_FAILED || letter.status.promised))
        post(w, (struct letter){.to_target = true, .order.kind = MOVE_ORDER_ABORT});
}

static void disturb(struct world *w)
{
    static const struct ppn_failure cancelled = {.code = PPN_ERROR_CANCELLED, .text = "cancelled"};
    struct source *s = &w->source;
    if (fault(w, 3))
        restart_source(w);
    if (fault(w, 3))
        restart_target(w);
    if (fault(w, 1))
        kill_guest(s);
    if (fault(w, w->cut ? 20 : 3))
        w->cut = !w->cut;
    if (!s->finished && fault(w, 1) && chance(w, 500))
        (void)move_source_cancel(&s->core, &cancelled);
    if (w->cut && fault(w, 5)) {
        int64_t seconds = chance(w, 500) ? MOVE_TARGET_TIMEOUT_S : MOVE_HALTED_TIMEOUT_S;
        w->now = ppn_after(w->now, ppn_seconds(seconds));
    }
    if (s->released && fault(w, 5)) /* from another member */
        learn_release(w);
}

static void tick(struct world *w)
{
    struct source *s = &w->source;
    struct target *t = &w->target;
    w->now = ppn_after(w->now, ppn_ms(TICK_MS));
    disturb(w);
    drive_source(w);
    run_guest(w);
    for (uint32_t i = 0; i < LETTERS_MAX; i++) {
        /* The first slot keeps its message for a long time, so that the message arrives very
         * late. */
        if (w->letters[i].used && (w->faults == 0 || chance(w, i == 0 ? 20 : 600)))
            deliver(w, &w->letters[i]);
    }
    drive_target(w);
    if (!s->finished && s->core.working && chance(w, 600))
        move_source_done(&s->core, source_work(w), w->now);
    if (t->exists && t->core.working && can_end_work(w) && chance(w, 600))
        move_target_done(&t->core, target_work(w), w->now);
    drive_target(w);
    require(w, !(t->has_vm && s->runs && !s->paused), "two copies run");
}

static bool is_settled(const struct world *w)
{
    const struct source *s = &w->source;
    return s->finished && !w->target.has_row &&
           (w->target.has_vm ? s->left : !w->target.has_files && s->runs == s->wanted);
}

/* If the source never answers again, the target must free its reserved space, unless it has
 * promised. */
static void lose_source(struct world *w)
{
    struct target *t = &w->target;
    w->now = ppn_after(w->now, ppn_seconds(MOVE_TARGET_TIMEOUT_S));
    w->cut = true;
    for (uint32_t i = 0; i < 8; i++) {
        w->now = ppn_after(w->now, ppn_seconds(MOVE_REPEAT_S));
        drive_target(w);
        if (t->exists && t->core.working && can_end_work(w))
            move_target_done(&t->core, target_work(w), w->now);
    }
    require(w, t->has_vm || !t->has_row || t->disk.promised, "the target keeps its room for ever");
    w->cut = false;
}

struct outcome world_play(uint64_t seed)
{
    static const uint32_t levels[] = {0, 10, 30, 30, 100, 100};
    struct world world = {0}, *w = &world;
    struct source *s = &w->source;
    ppn_random_init(&w->random, seed);
    w->faults = levels[ppn_random_below(&w->random, sizeof(levels) / sizeof(*levels))];
    bool calm = w->faults == 0;
    s->wanted = s->runs = chance(w, 800);
    s->disk.live = s->runs && chance(w, 600);
    w->may_restart = s->disk.may_restart = (s->runs && !s->disk.live) || chance(w, 400);
    move_source_init(&s->core, &s->disk, false, w->now);
    uint64_t ticks = 1 + ppn_random_below(&w->random, FAULTY_TICKS);
    for (uint64_t i = 0; i < ticks; i++)
        tick(w);
    w->faults = 0;
    if (!calm && chance(w, 100))
        lose_source(w);
    w->cut = false;
    for (uint32_t i = 0; i < CALM_TICKS && !is_settled(w) && w->outcome.broken == NULL; i++)
        tick(w);
    require(w, is_settled(w), "the move does not end");
    require(w, (s->core.record.failure.code == PPN_OK) == w->outcome.moved, "the result is wrong");
    require(w, w->outcome.moved || (s->top == 0 && !s->sealed), "the source keeps its overlays");
    require(w, !calm || (w->outcome.moved && w->outcome.live == s->disk.live),
            "a move without faults went wrong");
    return w->outcome;
}
