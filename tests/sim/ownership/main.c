// SPDX-License-Identifier: ISC
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "mutants.h"
#include "world.h"

/* ppn-ownership-sim WORLDS [FIRST-SEED]: plays these worlds, by default new ones each time. Then it
 * breaks each rule of src/pool/ownership, and looks for a world or else a story that notices. */

enum { MUTANT_WORLDS = 50, MUTANT_WORLDS_MAX = 20000 };

int mutant;

static bool all_hold(uint64_t first, uint64_t worlds)
{
    uint64_t moves = 0, cuts = 0, forces = 0, forced = 0, twice = 0;
    for (uint64_t seed = first; seed < first + worlds; seed++) {
        struct outcome outcome = world_play(seed);
        if (outcome.broken != NULL) {
            printf("FAILED: %s. Again: ppn-ownership-sim 1 %" PRIu64 "\n", outcome.broken, seed);
            return false;
        }
        moves += outcome.moves;
        cuts += outcome.power_cuts;
        forces += outcome.forces;
        forced += outcome.forced;
        twice += outcome.ran_twice;
    }
    printf("%" PRIu64 " worlds from seed %" PRIu64 ": %" PRIu64 " moves, %" PRIu64 " power cuts\n",
           worlds, first, moves, cuts);
    printf("%" PRIu64 " of them with force (%" PRIu64 " times); in %" PRIu64
           " of those two copies ran for a while\n",
           forced, forces, twice);
    const char *broken = stories_play();
    if (broken != NULL)
        printf("FAILED: %s\n", broken);
    return broken == NULL;
}

static bool is_noticed(const char *name)
{
    const char *story = stories_play();
    for (uint64_t seed = 1; seed <= (story != NULL ? MUTANT_WORLDS : MUTANT_WORLDS_MAX); seed++) {
        const char *broken = world_play(seed).broken;
        if (broken != NULL) {
            printf("without %s, world %" PRIu64 ": %s\n", name, seed, broken);
            return true;
        }
    }
    if (story != NULL)
        printf("without %s, a story: %s\n", name, story);
    else
        printf("FAILED: nothing needs the rule %s\n", name);
    return story != NULL;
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
