// SPDX-License-Identifier: ISC
/* ppn-lease-sim WORLDS [FIRST SEED]: plays the stories and the worlds, and then breaks each rule.
 * Without a seed the worlds are fresh ones. */

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "../assertion.h"
#include "mutants.h"
#include "world.h"

enum { WORLDS_FOR_A_MUTANT = 2000 };

int mutant;

static bool all_hold(uint64_t first, uint64_t worlds)
{
    struct world_counts counts = {0};
    const char *broken = stories_play();
    if (broken != NULL)
        printf("FAILED: a story: %s\n", broken);
    uint64_t seed = first;
    for (; seed < first + worlds && broken == NULL; seed++) {
        assertion_seed = seed;
        broken = world_play(seed, &counts);
        if (broken != NULL)
            printf("FAILED: %s; again with: ppn-lease-sim 1 %" PRIu64 "\n", broken, seed);
    }
    printf("%" PRIu64 " worlds from seed %" PRIu64 ": %" PRIu64 " terms, %" PRIu64
           " freezes, %" PRIu64 " takeovers, %" PRIu64 " moves\n",
           seed - first, first, counts.terms, counts.freezes, counts.takeovers, counts.moves);
    return broken == NULL;
}

static bool is_caught(const char *name)
{
    struct world_counts counts = {0};
    const char *broken = stories_play();
    if (broken != NULL)
        printf("  without %s, in a story: %s\n", name, broken);
    for (uint64_t seed = 1; seed <= WORLDS_FOR_A_MUTANT && broken == NULL; seed++) {
        broken = world_play(seed, &counts);
        if (broken != NULL)
            printf("  without %s, in world %" PRIu64 ": %s\n", name, seed, broken);
    }
    if (broken == NULL)
        printf("FAILED: nothing notices the loss of %s\n", name);
    return broken != NULL;
}

int main(int argc, char **argv)
{
    static const char *const names[] = {MUTANT_NAMES};
    const int count = (int)(sizeof(names) / sizeof(names[0]));
    if (argc < 2 || argc > 3) {
        (void)fputs("usage: ppn-lease-sim WORLDS [FIRST SEED]\n", stderr);
        return 2;
    }
    uint64_t first = argc == 3 ? strtoull(argv[2], NULL, 10) : (uint64_t)time(NULL) * 1000000;
    if (!all_hold(first, strtoull(argv[1], NULL, 10)))
        return 1;
    int caught = 0;
    for (mutant = 1; mutant < count; mutant++)
        caught += is_caught(names[mutant]);
    printf("%d of %d broken rules are caught\n", caught, count - 1);
    return caught == count - 1 ? 0 : 1;
}
