// SPDX-License-Identifier: ISC
/* The simulator's members follow the protocol. These send anything, and no assertion may fail. */

#include <criterion/criterion.h>

#include "lib/base/random.h"
#include "vm/replica/core/replica_source.h"
#include "vm/replica/core/replica_target.h"

enum { SEEDS = 200, STEPS = 1000 };

static const struct ppn_failure failures[] = {
    {.code = PPN_ERROR_BUSY}, {.code = PPN_ERROR_IO}, {.code = PPN_ERROR_NOT_FOUND}};
static struct ppn_random dice;

static unsigned below(unsigned bound)
{
    return (unsigned)ppn_random_below(&dice, bound);
}

static struct replica_point any_point(void)
{
    return (struct replica_point){{(uint8_t)below(3)}};
}

static void report_anything(struct replica_source *source, int64_t now_ms)
{
    const uint64_t rounds[] = {0, source->round, source->round, source->probes};
    struct replica_state state = {.answer = below(REPLICA_ABSENT + 1),
                                  .round = rounds[below(4)],
                                  .ticket = below(4) > 0 ? 1 : below(3),
                                  .point = any_point(),
                                  .complete = below(2),
                                  .failure = failures[below(3)],
                                  .filled_bytes = below(4) == 0,
                                  .age_ms = (int64_t)below(3) * 5000};
    replica_source_state(source, &(struct ppn_node_id){{(uint8_t)(1 + below(2))}}, &state, now_ms);
}

static void end_work(struct replica_source *source, int64_t now_ms)
{
    struct replica_point base = any_point(), point = any_point();
    if (below(8) == 0 && (source->has_increment || source->work != REPLICA_SOURCE_NOTHING))
        replica_source_failed(source, &failures[below(3)], now_ms);
    else if (source->work == REPLICA_SOURCE_FETCH)
        replica_source_fetched(source);
    else if (source->work == REPLICA_SOURCE_TAKE && below(4) == 0)
        replica_source_needs_checksums(source, now_ms);
    else if (source->work == REPLICA_SOURCE_TAKE)
        replica_source_taken(source, &base, &point, now_ms);
    if (source->saving)
        replica_source_saved(source, below(8) > 0, now_ms);
}

Test(nonsense, a_source_survives_any_answers)
{
    unsigned sent[REPLICA_PROBE + 1] = {};
    for (unsigned seed = 0; seed < SEEDS; seed++) {
        struct replica_source source;
        int64_t now_ms = 0;
        ppn_random_init(&dice, seed);
        replica_source_init(&source, 1 + below(2), seed, now_ms);
        source.good = (struct ppn_node_id){{(uint8_t)below(3)}};
        for (unsigned step = 0; step < STEPS; step++, now_ms += below(2000)) {
            unsigned event = below(100);
            if (event == 0)
                replica_source_swapped(&source, &(struct ppn_node_id){{1}}, now_ms, now_ms);
            else if (event < 3)
                replica_source_switch(&source, &(struct ppn_node_id){{(uint8_t)below(3)}}, now_ms);
            else if (event < 25)
                end_work(&source, now_ms);
            else
                report_anything(&source, now_ms);
            for (struct replica_action action;
                 (action = replica_source_next(&source, now_ms)).work;)
                sent[action.order.kind]++;
        }
    }
    cr_expect(sent[REPLICA_UPDATE] > 0 && sent[REPLICA_DROP] > 0);
}

Test(nonsense, a_target_survives_any_orders)
{
    unsigned begun[REPLICA_TARGET_CANCEL + 1] = {};
    for (unsigned seed = 0; seed < SEEDS; seed++) {
        struct replica_target target;
        ppn_random_init(&dice, seed);
        replica_target_init(&target, 0, 0);
        for (int64_t now_ms = 0; now_ms < STEPS; now_ms++) {
            struct replica_order order = {.kind = below(REPLICA_PROBE + 1),
                                          .round = below(3),
                                          .ticket = below(4) > 0 ? target.ticket : below(3),
                                          .base = any_point(),
                                          .point = any_point()};
            unsigned event = below(20);
            if (event == 0)
                target.point = any_point();
            else if (event == 1)
                begun[replica_target_invalidate_ticket(&target)]++;
            else if (event < 8 && target.work != REPLICA_TARGET_NOTHING)
                begun[replica_target_done(&target, below(4) > 0 ? NULL : &failures[below(3)])]++;
            else
                begun[replica_target_order(
                    &target, &(struct ppn_node_id){{(uint8_t)(1 + below(2))}}, &order, now_ms)]++;
        }
    }
    cr_expect(begun[REPLICA_TARGET_APPLY] > 0 && begun[REPLICA_TARGET_DROP] > 0);
}
