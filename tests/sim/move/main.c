// SPDX-License-Identifier: ISC
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "../assertion.h"
#include "mutants.h"
#include "world.h"

/* ppn-move-sim WORLDS [FIRST-SEED]: plays these worlds, by default new ones each time. Then it breaks
 * each rule of the cores, and looks for a world that notices. */

enum { MUTANT_WORLDS_MAX = 300000 };

int mutant;

static bool all_hold(uint64_t first, uint64_t worlds)
{
    uint64_t moved = 0, live = 0;
    for (uint64_t seed = first; seed < first + worlds; seed++) {
        assertion_seed = seed;
        struct outcome outcome = world_play(seed);
        if (outcome.broken != NULL) {
            printf("FAILED: %s. Again: ppn-move-sim 1 %" PRIu64 "\n", outcome.broken, seed);
            return false;
        }
        moved += outcome.moved;
        live += outcome.live;
    }
    printf("%" PRIu64 " worlds from seed %" PRIu64 ": %" PRIu64 " moved, %" PRIu64
           " of them live\n",
           worlds, first, moved, live);
    return true;
}

static bool is_noticed(const char *name)
{
    for (uint64_t seed = 1; seed <= MUTANT_WORLDS_MAX; seed++) {
        const char *broken = world_play(seed).broken;
        if (broken != NULL) {
            printf("without %s, world %" PRIu64 ": %s\n", name, seed, broken);
            return true;
        }
    }
    printf("FAILED: no world needs the rule %s\n", name);
    return false;
}

int main(int argc, char **argv)
{
    static const char *const names[] = {MUTANT_NAMES};
    uint64_t worlds = argc > 1 ? strtoull(argv[1], NULL, 10) : 1000;
    uint64_t first = argc > 2 ? strtoull(argv[2], NULL, 10) : (uint64_t)time(NULL) << 20;
    bool good = all_hold(first, worlds);
    for (mutant = 1; mutant < (int)(sizeof(names) / sizeof(*names)); mutant++)
        good &= is_noticed(names[mutant]);
    return good ? 0 : 1;
}
