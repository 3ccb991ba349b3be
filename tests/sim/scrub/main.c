// SPDX-License-Identifier: ISC
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "mutants.h"
#include "world.h"

static const char usage[] =
    "usage: ppn-scrub-sim WORLDS FIRST-SEED   a single world prints its events\n"
    "       ppn-scrub-sim --mutants           breaks each rule until a world notices\n";

enum { MUTANT_WORLDS_MAX = 30000 };

int mutant;

static bool all_hold(uint64_t worlds, uint64_t first)
{
    struct tally sum = {0};

    for (uint64_t seed = first; seed < first + worlds; seed++) {
        const char *broken = world_play(seed, worlds == 1, &sum);
        if (broken) {
            printf("FAILED: %s. Again: ppn-scrub-sim 1 %" PRIu64 "\n", broken, seed);
            return false;
        }
    }

    printf("%" PRIu64 " worlds: %" PRIu64 " rounds, %" PRIu64 " resyncs, %" PRIu64
           " backups, %" PRIu64 " refused streams, %" PRIu64 " scrubs, %" PRIu64
           " repairs, %" PRIu64 " accepted blocks, %" PRIu64 " crashes\n",
           worlds, sum.rounds, sum.resyncs, sum.backups, sum.refusals, sum.scrubs, sum.repairs,
           sum.acceptances, sum.crashes);
    return true;
}

/* A world counts only if it passes with the rule. */
static bool is_noticed(int rule, const char *name)
{
    struct tally unused = {0};

    for (uint64_t seed = 1; seed <= MUTANT_WORLDS_MAX; seed++) {
        mutant = rule;
        const char *broken = world_play(seed, false, &unused);
        mutant = 0;

        if (broken && !world_play(seed, false, &unused)) {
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
    bool good = true;

    if (argc == 3)
        return all_hold(strtoull(argv[1], NULL, 10), strtoull(argv[2], NULL, 10)) ? 0 : 1;
    if (argc != 2 || strcmp(argv[1], "--mutants") != 0) {
        (void)fputs(usage, stderr);
        return 2;
    }

    for (int rule = 1; rule < (int)(sizeof(names) / sizeof(names[0])); rule++)
        good &= is_noticed(rule, names[rule]);
    return good ? 0 : 1;
}
