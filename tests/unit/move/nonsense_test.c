// SPDX-License-Identifier: ISC
/* The simulator's members follow the protocol. Here the peer sends anything and the disk has any
 * record, and no assertion may fail. */

#include <criterion/criterion.h>

#include "lib/base/random.h"
#include "services/move/core/move_source.h"
#include "services/move/core/move_target.h"

enum { SEEDS = 5000, STEPS = 60 };

static const struct ppn_failure failures[] = {{.code = PPN_ERROR_BUSY},
                                              {.code = PPN_ERROR_IO},
                                              {.code = PPN_ERROR_CONFLICT},
                                              {.code = PPN_ERROR_TOO_BIG}};
static struct ppn_random dice;

static unsigned below(unsigned bound)
{
    return (unsigned)ppn_random_below(&dice, bound);
}

static const struct ppn_failure *any_outcome(void)
{
    return below(5) > 0 ? NULL : &failures[below(4)];
}

static void tell_source(struct move_source *source, struct ppn_instant now)
{
    struct move_status status = {.state = below(3) > 0 ? below(2) : below(MOVE_STATE_LOST + 1),
                                 .layers = source->record.layer + below(3) - 1,
                                 .promised = below(2),
                                 .failure = failures[below(4)]};
    unsigned event = below(60);
    if (event == 0)
        (void)move_source_cancel(source, &failures[0]);
    else if (event == 1)
        move_source_target_gone(source);
    else if (event < 35 && source->working)
        move_source_done(source, any_outcome(), now);
    else
        move_source_status(source, &status, now);
}

Test(nonsense, a_source_survives_any_record_and_status)
{
    unsigned done[MOVE_SOURCE_FINISH + 1] = {};
    for (unsigned seed = 0; seed < SEEDS; seed++) {
        struct move_source source;
        struct move_source_action action;
        struct ppn_instant now = {};
        ppn_random_init(&dice, seed);
        struct move_source_record record = {.step = below(MOVE_STEP_RELEASED + 1),
                                            .layer = below(MOVE_OVERLAYS_MAX + 1),
                                            .failed_switches = below(4),
                                            .live = below(2),
                                            .may_restart = below(2)};
        move_source_init(&source, &record, below(10) == 0, now);
        for (unsigned step = 0; step < STEPS; step++, now = ppn_after(now, ppn_seconds(below(4)))) {
            struct move_guest guest = {.runs = below(4) > 0,
                                       .wanted = below(2),
                                       .diverged = below(60) == 0,
                                       .catching_up = below(10) == 0,
                                       .overlays = below(2)};
            tell_source(&source, now);
            while (move_source_next(&source, &guest, now, &action))
                done[action.kind]++;
        }
    }
    cr_expect(done[MOVE_SOURCE_MIGRATE] > 0 && done[MOVE_SOURCE_RELEASE] > 0 &&
              done[MOVE_SOURCE_STAY] > 0);
}

static void tell_target(struct move_target *target, struct ppn_instant now)
{
    struct move_order order = {.kind = below(MOVE_ORDER_ABORT + (below(10) == 0)),
                               .layer = below(8) > 0 ? target->record.layers : below(4),
                               .last = below(2)};
    unsigned event = below(40);
    if (event == 0)
        move_target_superseded(target);
    else if (event < 4)
        move_target_owned(target);
    else if (event < 25 && target->working)
        move_target_done(target, any_outcome(), now);
    else
        move_target_order(target, &order, now);
}

Test(nonsense, a_target_survives_any_record_and_orders)
{
    unsigned done[MOVE_TARGET_FINISH + 1] = {};
    for (unsigned seed = 0; seed < SEEDS; seed++) {
        struct move_target target;
        enum move_target_do action;
        struct ppn_instant now = {};
        ppn_random_init(&dice, seed);
        struct move_target_record record = {below(3), below(2), below(4) == 0};
        move_target_init(&target, below(2) ? &record : NULL, now);
        for (unsigned step = 0; step < STEPS; step++) {
            tell_target(&target, now);
            now = ppn_after(now, ppn_seconds(below(50) > 0 ? below(2) : MOVE_TARGET_TIMEOUT_S));
            while (move_target_next(&target, now, &action))
                done[action]++;
        }
    }
    cr_expect(done[MOVE_TARGET_LISTEN] > 0 && done[MOVE_TARGET_ARRIVE] > 0 &&
              done[MOVE_TARGET_DROP] > 0);
}
