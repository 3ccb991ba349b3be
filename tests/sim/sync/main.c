// SPDX-License-Identifier: ISC
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "../assertion.h"
#include "mutants.h"
#include "world.h"

static const char usage[] =
    "usage: ppn-sync-sim WORLDS FIRST-SEED [BROKEN-RULE]   a single world prints its events\n"
    "       ppn-sync-sim --mutants                         breaks each rule until a world "
    "notices\n";
static const char *const rules[] = {MUTANT_NAMES};

enum {
    RULES = sizeof(rules) / sizeof(*rules),
    MUTANT_WORLDS_MAX = 50000,
    WORLDS_FOR_ALL_CASES = 800
};

int mutant;

static bool has_all_cases(const struct tally *tally)
{
#define CASE_TEXT(name, text) text,
    static const char *const texts[] = {CASES(CASE_TEXT)};
    bool all = true;
    for (int i = 0; i < CASE_COUNT; i++) {
        printf("%s%10" PRIu64 " %s\n", tally->cases[i] == 0 ? "FAILED:" : "", tally->cases[i],
               texts[i]);
        all &= tally->cases[i] > 0;
    }
    return all;
}

static bool all_hold(uint64_t worlds, uint64_t first)
{
    struct tally tally = {0};
    uint64_t failed = 0;
    for (uint64_t seed = first; seed < first + worlds; seed++) {
        assertion_seed = seed;
        const char *broken = world_play(seed, worlds == 1, &tally);
        if (broken != NULL)
            printf("FAILED: %s. Again: ppn-sync-sim 1 %" PRIu64 "\n", broken, seed);
        failed += broken != NULL;
    }
    printf("%" PRIu64 " of %" PRIu64 " worlds from seed %" PRIu64
           " hold; the guest waited for at most %" PRId64 " ms\n",
           worlds - failed, worlds, first, tally.longest_wait_ms);
    return (worlds < WORLDS_FOR_ALL_CASES || has_all_cases(&tally)) && failed == 0;
}

/* A world counts only if it holds with the rule. */
static bool is_noticed(int rule, const char *name)
{
    struct tally unused = {0};
    for (uint64_t seed = 1; seed <= MUTANT_WORLDS_MAX; seed++) {
        mutant = rule;
        const char *broken = world_play(seed, false, &unused);
        mutant = 0;
        if (broken != NULL && world_play(seed, false, &unused) == NULL) {
            printf("without %s, world %" PRIu64 ": %s\n", name, seed, broken);
            return true;
        }
    }
    printf("FAILED: no world needs the rule %s\n", name);
    return false;
}

static bool all_are_noticed(void)
{
    int noticed = 0;
    for (int rule = 1; rule < RULES; rule++)
        noticed += is_noticed(rule, rules[rule]);
    printf("%d of %d broken rules are caught\n", noticed, RULES - 1);
    return noticed == RULES - 1;
}

int main(int argc, char **argv)
{
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    if (argc == 2 && strcmp(argv[1], "--mutants") == 0)
        return all_are_noticed() ? 0 : 1;
    while (argc == 4 && mutant < RULES && strcmp(argv[3], rules[mutant]) != 0)
        mutant++;
    uint64_t worlds = argc == 3 || argc == 4 ? strtoull(argv[1], NULL, 10) : 0;
    if (worlds > 0 && mutant < RULES)
        return all_hold(worlds, strtoull(argv[2], NULL, 10)) ? 0 : 1;
    (void)fputs(usage, stderr);
    return 2;
}
