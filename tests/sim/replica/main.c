// SPDX-License-Identifier: ISC
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "../assertion.h"
#include "mutants.h"
#include "world.h"

/* ppn-replica-sim [--no-mutants] WORLDS [FIRST-SEED]: plays these worlds, by default new ones each
 * time. Then it breaks each rule of the cores, and looks for a world that notices. */

enum { MUTANT_WORLDS_MAX = 30000 };

int mutant;

static bool all_hold(uint64_t first, uint64_t worlds)
{
    struct tally sum = {0};
    for (uint64_t seed = first; seed < first + worlds; seed++) {
        assertion_seed = seed;
        const char *broken = world_play(seed, &sum);
        if (broken != NULL) {
            printf("FAILED: %s. Again: ppn-replica-sim --no-mutants 1 %" PRIu64 "\n", broken, seed);
            return false;
        }
    }
    printf("%" PRIu64 " worlds from seed %" PRIu64 ": %" PRIu64 " increments, %" PRIu64
           " resyncs, %" PRIu64 " full replicas, %" PRIu64 " slices, %" PRIu64 " drops, %" PRIu64
           " changes of hands\n",
           worlds, first, sum.increments, sum.resyncs, sum.fulls, sum.slices, sum.drops,
           sum.handovers);
    return true;
}

static bool is_noticed(const char *name)
{
    struct tally unused = {0};
    for (uint64_t seed = 1; seed <= MUTANT_WORLDS_MAX; seed++) {
        const char *broken = world_play(seed, &unused);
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
    bool mutants = argc < 2 || strcmp(argv[1], "--no-mutants") != 0;
    int at = mutants ? 1 : 2;
    uint64_t worlds = argc > at ? strtoull(argv[at], NULL, 10) : 1000;
    uint64_t first = argc > at + 1 ? strtoull(argv[at + 1], NULL, 10) : (uint64_t)time(NULL) << 20;
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    bool good = all_hold(first, worlds);
    for (mutant = 1; mutants && mutant < (int)(sizeof(names) / sizeof(*names)); mutant++)
        good &= is_noticed(names[mutant]);
    return good ? 0 : 1;
}
