// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/random.h"
#include "node/membership/clocks.h"

/* 2026-12-17, when this machine had been on for an hour. */
#define NOW_MS INT64_C(1797465600000)
#define YEAR_S INT64_C(31556952)

enum { MEMBERS_MAX = 4, ON_S = 3600 };

static struct ppn_instant at(int64_t s)
{
    return (struct ppn_instant){ppn_seconds(ON_S + s).ns};
}

static struct ppn_wall wall(int64_t s, int64_t ahead_s)
{
    return (struct ppn_wall){NOW_MS + (s + ahead_s) * 1000};
}

static struct ppn_node_id id_of(uint32_t number)
{
    return (struct ppn_node_id){{(uint8_t)number}};
}

/* How far clocks are ahead, in seconds. */
struct play {
    const char *name;
    bool ran; /* this machine's clock was read before, `was_s` ahead */
    int64_t was_s, is_s;
    uint32_t members;
    int64_t ahead_s[MEMBERS_MAX];
    const char *leased; /* one 'x' for each member with a lease, '-' for one without */
    int64_t judged_s;   /* what leases are judged by */
    const char *off;    /* who is wrong: 'o' for this machine, its number for a member */
    bool certain;
};

static const struct play plays[] = {
    {"all agree", true, 0, 0, 2, {30, -30}, "--", 0, "", true},
    {"one member is wrong", true, 0, 0, 2, {0, 10 * YEAR_S}, "--", 0, "1", true},
    {"this machine alone is wrong, from its start",
     false,
     0,
     10 * YEAR_S,
     2,
     {0, 0},
     "--",
     0,
     "o",
     true},
    {"this machine jumps away from one other", true, 0, 10 * YEAR_S, 1, {0}, "-", 0, "o", true},
    {"a founder jumps, its only member has a lease",
     true,
     0,
     10 * YEAR_S,
     1,
     {0},
     "x",
     0,
     "o",
     true},
    {"this machine was wrong and is put right", true, 10 * YEAR_S, 0, 1, {0}, "-", 0, "", true},
    {"of two that differ from the start nobody knows",
     false,
     0,
     9 * YEAR_S,
     1,
     {0},
     "-",
     9 * YEAR_S,
     "0",
     false},
    {"a dead battery needs no majority", false, 0, -50 * YEAR_S, 1, {0}, "-", 0, "o", true},
    {"nor does that of a member", false, 0, 0, 1, {-50 * YEAR_S}, "-", 0, "0", true},
    {"two that start in 2015 outvote nobody",
     true,
     0,
     0,
     2,
     {-11 * YEAR_S, -11 * YEAR_S},
     "--",
     0,
     "01",
     true},
    {"members with a lease cannot prolong it together",
     false,
     0,
     0,
     2,
     {-YEAR_S, -YEAR_S},
     "xx",
     0,
     "o",
     true},
    {"with a word of somebody else they are believed",
     false,
     0,
     0,
     3,
     {-YEAR_S, -YEAR_S, -YEAR_S},
     "xx-",
     -YEAR_S,
     "o",
     true},
    {"two against two is no majority", false, 0, 0, 3, {0, 900, 900}, "---", 0, "12", false},
    {"alone it goes by its own clock", true, 0, 9 * YEAR_S, 0, {0}, "", 9 * YEAR_S, "", true},
    {"a minute is no difference", false, 0, 0, 1, {60}, "-", 0, "", true},
    {"more than a minute is one", false, 0, 0, 1, {61}, "-", 0, "0", false},
};

static void run(const struct play *play)
{
    struct node_clocks clocks = {0};
    struct node_clock_off off[NODE_CLOCKS_OFF_MAX];
    char who[NODE_CLOCKS_OFF_MAX + 1] = "";
    if (play->ran)
        (void)node_clocks_now(&clocks, at(0), wall(0, play->was_s));
    for (uint32_t i = 0; i < play->members; i++) {
        struct ppn_node_id id = id_of(i);
        node_clocks_heard(&clocks, &id, play->leased[i] == 'x', at(1), wall(1, play->ahead_s[i]));
    }
    int64_t judged = node_clocks_now(&clocks, at(5), wall(5, play->is_s)).unix_ms;
    int64_t ahead_s = (judged - wall(5, 0).unix_ms) / 1000;
    cr_assert_eq(ahead_s, play->judged_s, "%s: leases are judged %lld s ahead", play->name,
                 (long long)ahead_s);
    uint32_t count = node_clocks_off(&clocks, at(5), off);
    for (uint32_t i = 0; i < count; i++) {
        who[i] = (char)(off[i].own ? 'o' : '0' + off[i].id.bytes[0]);
        cr_assert_eq(off[i].certain, play->certain, "%s", play->name);
    }
    cr_assert_str_eq(who, play->off, "%s: %s", play->name, who);
}

Test(clocks, who_is_wrong)
{
    for (size_t i = 0; i < sizeof(plays) / sizeof(plays[0]); i++)
        run(&plays[i]);
}

Test(clocks, a_wrong_clock_that_jumps_again_is_no_witness)
{
    struct node_clocks clocks = {0};
    struct ppn_node_id other = id_of(1);
    (void)node_clocks_now(&clocks, at(0), wall(0, 0));
    node_clocks_heard(&clocks, &other, true, at(0), wall(0, 0));
    for (int64_t i = 1; i < 5; i++)
        cr_assert_eq(node_clocks_now(&clocks, at(i), wall(i, i * YEAR_S)).unix_ms,
                     wall(i, 0).unix_ms);
    cr_assert_eq(node_clocks_now(&clocks, at(5), wall(5, 0)).unix_ms, wall(5, 0).unix_ms);
}

Test(clocks, what_was_read_long_ago_does_not_count)
{
    struct node_clocks clocks = {0};
    struct node_clock_off off[NODE_CLOCKS_OFF_MAX];
    struct ppn_node_id other = id_of(1);
    (void)node_clocks_now(&clocks, at(0), wall(0, 0));
    node_clocks_heard(&clocks, &other, false, at(0), wall(0, YEAR_S));
    cr_assert_eq(node_clocks_off(&clocks, at(NODE_CLOCKS_KEEP_S - 1), off), 1);
    cr_assert_eq(off[0].ahead_ms, YEAR_S * 1000);
    (void)node_clocks_now(&clocks, at(NODE_CLOCKS_KEEP_S), wall(NODE_CLOCKS_KEEP_S, 0));
    cr_assert_eq(node_clocks_off(&clocks, at(NODE_CLOCKS_KEEP_S), off), 0);
}

Test(clocks, a_full_table_lets_the_oldest_go)
{
    struct node_clocks clocks = {0};
    for (uint32_t i = 0; i <= NODE_CLOCKS_MAX; i++) {
        struct ppn_node_id id = id_of(i);
        node_clocks_heard(&clocks, &id, false, at(i), wall(i, 0));
    }
    struct ppn_node_id last = id_of(NODE_CLOCKS_MAX);
    cr_assert_eq(clocks.count, NODE_CLOCKS_MAX);
    cr_assert(ppn_node_id_equal(&clocks.list[0].id, &last));
}

Test(clocks, a_liar_breaks_nothing)
{
    struct node_clocks clocks = {0};
    struct node_clock_off off[NODE_CLOCKS_OFF_MAX];
    struct ppn_node_id one = id_of(1), two = id_of(2);
    node_clocks_heard(&clocks, &one, false, at(0), (struct ppn_wall){INT64_MAX});
    node_clocks_heard(&clocks, &two, false, at(0), (struct ppn_wall){INT64_MIN});
    cr_assert_eq(node_clocks_now(&clocks, at(1), wall(1, 0)).unix_ms, wall(1, 0).unix_ms);
    cr_assert_eq(node_clocks_off(&clocks, at(1), off), 2);
}

Test(clocks, only_a_trusted_member_overrules_a_restored_clock_alone)
{
    struct node_clocks clocks = {.source = NODE_CLOCK_RESTORED};
    struct ppn_node_id other = id_of(1);
    struct node_clock *clock = node_clocks_heard(&clocks, &other, false, at(0), wall(0, YEAR_S));
    cr_expect_eq(node_clocks_now(&clocks, at(1), wall(1, 0)).unix_ms, wall(1, 0).unix_ms);
    clock->trusted = true;
    cr_expect_eq(node_clocks_now(&clocks, at(2), wall(2, 0)).unix_ms, wall(2, YEAR_S).unix_ms);
}

Test(clocks, words_for_people)
{
    static const struct {
        int64_t ahead_ms;
        const char *text;
    } cases[] = {{10 * YEAR_S * 1000, "10 years ahead of"},
                 {-10 * YEAR_S * 1000, "10 years behind"},
                 {YEAR_S * 1000, "365 days ahead of"},
                 {3 * 3600 * 1000 + 5, "3 hours ahead of"},
                 {-61000, "1 minute behind"},
                 {119 * 60000, "119 minutes ahead of"}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char text[NODE_CLOCKS_AHEAD_TEXT];
        node_clocks_ahead_text(cases[i].ahead_ms, text);
        cr_assert_str_eq(text, cases[i].text);
    }
}

/* ---- setting a clock ---- */

struct machine {
    int64_t ahead_s;
    enum node_clock_source source;
    bool rented;
};

/* Whether machine `self` would be set after it has heard all others, and how far ahead it is then. */
static bool would_set(const struct machine *pool, uint32_t count, uint32_t self, int64_t *ahead_s)
{
    static struct node_clocks clocks;
    int64_t zero_ms = 0;
    clocks = (struct node_clocks){.source = pool[self].source};
    for (uint32_t i = 0; i < count; i++) {
        struct ppn_node_id id = id_of(i);
        if (i == self)
            continue;
        struct node_clock *clock =
            node_clocks_heard(&clocks, &id, false, at(0), wall(0, pool[i].ahead_s));
        clock->source = pool[i].source;
        clock->trusted = !pool[i].rented;
    }
    (void)node_clocks_now(&clocks, at(1), wall(1, pool[self].ahead_s));
    bool sets = node_clocks_target(&clocks, at(1), &zero_ms);
    *ahead_s = sets ? (zero_ms - NOW_MS) / 1000 + ON_S : pool[self].ahead_s;
    return sets;
}

Test(clocks, who_is_set)
{
    const struct machine plain = {0}, ntp = {0, NODE_CLOCK_NTP, false},
                         rented = {0, NODE_CLOCK_NTP, true}, windows = {.ahead_s = 7200},
                         in_2012 = {.ahead_s = -14 * YEAR_S},
                         saved = {-7200, NODE_CLOCK_RESTORED, false},
                         saved_now = {-5, NODE_CLOCK_RESTORED, false},
                         wrong_ntp = {7200, NODE_CLOCK_NTP, false};
    const struct {
        struct machine pool[4];
        const char *set; /* 'x' for each machine that is set to the true time */
    } cases[] = {{{plain, in_2012}, "-x"},
                 {{plain, saved}, "-x"},
                 {{plain, saved_now}, "-x"},
                 {{plain, saved, saved}, "-xx"},
                 {{ntp, windows}, "-x"},
                 {{plain, windows}, "--"},
                 {{plain, plain, windows}, "--x"},
                 {{plain, plain, wrong_ntp}, "---"},
                 {{saved, saved_now, in_2012}, "---"},
                 {{rented, rented, saved}, "---"},
                 {{rented, plain, windows}, "--x"},
                 {{ntp, plain, windows, windows}, "--xx"},
                 {{ntp, plain, wrong_ntp, windows}, "----"}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        uint32_t count = (uint32_t)strlen(cases[i].set);
        for (uint32_t self = 0; self < count; self++) {
            int64_t ahead_s;
            bool sets = would_set(cases[i].pool, count, self, &ahead_s);
            cr_expect(sets == (cases[i].set[self] == 'x') && (!sets || ahead_s == 0),
                      "case %zu, machine %u", i, self);
        }
    }
}

/* In each round some machines step at once, by what they have heard before it. */
Test(clocks, random_pools_come_to_rest)
{
    enum { MACHINES = 6, ROUNDS = 12 };
    for (uint64_t seed = 0; seed < 1000; seed++) {
        struct ppn_random random;
        struct machine pool[MACHINES], heard[MACHINES];
        uint32_t steps[MACHINES] = {0};
        ppn_random_init(&random, seed);
        uint32_t count = 2 + (uint32_t)ppn_random_below(&random, MACHINES - 1);
        for (uint32_t i = 0; i < count; i++)
            pool[i] = (struct machine){(int64_t)ppn_random_below(&random, 3) * 3600,
                                       (enum node_clock_source)ppn_random_below(&random, 3),
                                       ppn_random_below(&random, 4) == 0};
        for (uint32_t round = 0; round < ROUNDS; round++) {
            memcpy(heard, pool, count * sizeof(*pool));
            for (uint32_t i = 0; i < count; i++) {
                if (ppn_random_below(&random, 2) == 0 ||
                    !would_set(heard, count, i, &pool[i].ahead_s))
                    continue;
                if (pool[i].source == NODE_CLOCK_NTP || ++steps[i] > 1)
                    cr_assert_fail("seed %lu: machine %u is set against NTP, or twice", seed, i);
                pool[i].source = NODE_CLOCK_RTC;
            }
        }
    }
}
