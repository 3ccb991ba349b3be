// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <string.h>

#include "lib/base/random.h"
#include "lib/transfer/transfer_chunk.h"
#include "lib/transfer/transfer_pull.h"
#include "lib/transfer/transfer_retry.h"

/* A chunk is one byte here, which is also its hash. 0 is a hole. */
enum { CHUNKS_MAX = 700 };

static struct {
    struct ppn_random random;
    uint64_t chunks;
    uint8_t source[CHUNKS_MAX], part[CHUNKS_MAX], version;
    struct transfer_pull pull;
    struct transfer_frame wire[TRANSFER_QUEUE_MAX]; /* requests that the sender has not finished */
    uint32_t wire_count;
    uint32_t written;
} world;

static bool chance(uint64_t percent)
{
    return ppn_random_below(&world.random, 100) < percent;
}

static uint8_t any_content(void)
{
    return (uint8_t)(1 + ppn_random_below(&world.random, 100));
}

static void connect_again(void)
{
    struct transfer_frame file = {.kind = TRANSFER_FILE,
                                  .file_bytes = world.chunks * TRANSFER_CHUNK_SIZE,
                                  .hash = {{1, world.version}}};
    world.wire_count = 0;
    (void)transfer_pull_connect(&world.pull, &file);
}

static void ask(void)
{
    while (transfer_pull_may_ask(&world.pull)) {
        uint64_t at = world.pull.asked, holes = 0;
        while (at + holes < world.chunks && world.part[at + holes] == 0)
            holes++;
        if (holes > 0)
            transfer_pull_report_hole(&world.pull, holes);
        else
            transfer_pull_has(&world.pull, &(struct ppn_hash){{world.part[at]}});
    }
    for (const struct transfer_frame *next; (next = transfer_pull_next(&world.pull)) != NULL;)
        world.wire[world.wire_count++] = *next;
}

static struct transfer_frame serve(void)
{
    struct transfer_frame *request = &world.wire[0];
    struct transfer_frame answer = {.kind = TRANSFER_ZERO, .chunk = request->chunk};
    while (answer.count < request->count && world.source[answer.chunk + answer.count] == 0)
        answer.count++;
    if (answer.count == 0) {
        bool same =
            request->kind == TRANSFER_CHECK && request->hash.bytes[0] == world.source[answer.chunk];
        answer.kind = same ? TRANSFER_SAME : TRANSFER_DATA;
        answer.count = 1;
    }
    request->chunk += answer.count;
    request->count -= answer.count;
    if (request->count == 0)
        memmove(request, request + 1, --world.wire_count * sizeof(*request));
    return answer;
}

static void take(bool intact)
{
    struct transfer_frame answer = serve();
    struct transfer_action action;
    if (transfer_pull_answer(&world.pull, &answer, intact, &action) != PPN_OK) {
        cr_assert_not(intact);
        connect_again();
        return;
    }
    if (action.clear)
        memset(world.part + answer.chunk, 0, action.count);
    /* As with blocks of zeros, what is not cleared shows through. */
    if (action.write)
        world.part[answer.chunk] |= intact ? world.source[answer.chunk] : 0xff;
    world.written += action.write;
}

static uint32_t make_world(uint64_t seed)
{
    uint32_t differing = 0;
    memset(&world, 0, sizeof(world));
    ppn_random_init(&world.random, seed);
    world.chunks = ppn_random_below(&world.random, CHUNKS_MAX);
    uint64_t dense = ppn_random_below(&world.random, 101), had = seed % 3 * 50;
    for (uint64_t i = 0; i < world.chunks; i++) {
        world.source[i] = chance(dense) ? any_content() : 0;
        if (chance(had))
            world.part[i] = chance(90) ? world.source[i] : any_content();
        differing += world.source[i] != 0 && world.source[i] != world.part[i];
    }
    return differing;
}

Test(pull, ends_with_the_file_and_takes_each_missing_chunk_once)
{
    for (uint64_t seed = 0; seed < 600; seed++) {
        uint32_t differing = make_world(seed), restarts = 0;
        uint64_t damage = seed % 5 * 20;
        connect_again();
        for (uint32_t steps = 0; !transfer_pull_complete(&world.pull); steps++) {
            cr_assert_lt(steps, 100000, "seed %lu", seed);
            ask();
            take(!chance(damage));
            if (chance(1) && restarts++ < 3)
                world.pull = (struct transfer_pull){0};
            if (chance(2) || world.pull.chunks == 0)
                connect_again();
        }
        cr_assert_eq(memcmp(world.source, world.part, CHUNKS_MAX), 0, "seed %lu", seed);
        cr_assert_eq(world.written, differing, "seed %lu", seed);
    }
}

Test(pull, compares_all_again_when_the_file_was_replaced)
{
    make_world(3);
    connect_again();
    while (world.pull.done < world.chunks / 2) {
        ask();
        take(true);
    }
    world.source[0] ^= 0x80;
    world.version++;
    connect_again();
    while (!transfer_pull_complete(&world.pull)) {
        ask();
        take(true);
    }
    cr_expect_eq(memcmp(world.source, world.part, CHUNKS_MAX), 0);
}

Test(pull, refuses_what_it_did_not_ask_for)
{
    const struct transfer_frame wrong[] = {{.kind = TRANSFER_DATA, .chunk = 1, .blocks = 1},
                                           {.kind = TRANSFER_ZERO, .count = 11},
                                           {.kind = TRANSFER_SAME, .count = 1},
                                           {.kind = TRANSFER_WANT, .count = 1}};
    struct transfer_action action;
    world.chunks = 10;
    connect_again();
    ask();
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++)
        cr_expect_eq(transfer_pull_answer(&world.pull, &wrong[i], true, &action),
                     PPN_ERROR_INVALID);
    cr_expect_eq(world.pull.done, 0);
}

static struct ppn_instant second(int64_t s)
{
    return (struct ppn_instant){ppn_seconds(s).ns};
}

Test(retry, takes_turns_and_gives_up_only_without_progress)
{
    struct transfer_retry retry = transfer_retry_begin(3, ppn_seconds(100), second(0));
    struct ppn_duration pause;
    transfer_retry_exclude(&retry, 1);
    for (int round = 0; round < 20; round++) {
        cr_assert_eq(transfer_retry_next(&retry, second(0), &pause), 0);
        cr_assert_eq(pause.ns > 0, round > 0);
        cr_assert_leq(ppn_to_ms(pause), TRANSFER_PAUSE_MAX_MS);
        cr_assert_eq(transfer_retry_next(&retry, second(0), &pause), 2);
        cr_assert_eq(pause.ns, 0);
    }
    transfer_retry_progress(&retry, 1, second(99));
    cr_expect_not(transfer_retry_expired(&retry, second(198)));
    cr_expect(transfer_retry_expired(&retry, second(199)));
}

Test(retry, leaves_a_slow_member_unless_it_is_the_last)
{
    struct transfer_retry retry = transfer_retry_begin(2, ppn_seconds(100), second(0));
    transfer_retry_progress(&retry, TRANSFER_SLOW_CHUNKS, second(20));
    transfer_retry_progress(&retry, 1, second(40));
    cr_expect_not(transfer_retry_too_slow(&retry, second(19 + TRANSFER_SLOW_S)));
    cr_expect(transfer_retry_too_slow(&retry, second(20 + TRANSFER_SLOW_S)));
    transfer_retry_exclude(&retry, 1);
    cr_expect_not(transfer_retry_too_slow(&retry, second(20 + TRANSFER_SLOW_S)));
}
