// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "gossip/internal.h"
#include "lone_core.h"

/* All members except `silent` answer the core's pings for `ms`. */
static void answer_for(struct lone_core *lone, uint32_t silent, int64_t ms)
{
    for (; ms > 0; ms -= 100) {
        lone_answer(lone, silent, ppn_ms(ms < 100 ? ms : 100));
        lone_clear(lone);
    }
}

/* Finds a member with eight observers. The core is none of them. */
static uint32_t with_eight_observers(struct lone_core *lone, uint32_t observers[8])
{
    for (uint32_t subject = 1; subject < lone->members; subject++) {
        uint16_t indices[GOSSIP_TARGETS_MAX];
        uint16_t index =
            gossip_pool_node_find(lone->core->pool, gossip_tag_of(&lone->ids[subject]));
        uint32_t count = gossip_observers_of(lone->core, index, indices), others = 0;
        for (uint32_t i = 0; i < count && i < 8; i++)
            for (uint32_t k = 1; k < lone->members; k++)
                if (ppn_node_id_equal(&lone->core->pool->nodes[indices[i]].id, &lone->ids[k]))
                    observers[others++] = k;
        if (count == 8 && others == 8)
            return subject;
    }
    cr_assert_fail("no member has eight observers");
    return 0;
}

Test(gossip_verdict, reports_needed_of_eight_observers)
{
    for (uint32_t reporters = 1; reporters <= 8; reporters++) {
        static struct lone_core lone;
        uint32_t observers[8];
        lone_meet(&lone, 40);
        uint32_t subject = with_eight_observers(&lone, observers);
        for (uint32_t i = 0; i < reporters; i++)
            lone_item(&lone, observers[i],
                      lone_report(&lone, observers[i], subject, 1, 1, GOSSIP_REPORT_NO_ANSWER));
        enum gossip_state at_once = reporters < 3 ? GOSSIP_ALIVE : GOSSIP_SUSPECT;
        cr_assert(lone_member(&lone, subject).state == at_once, "%u at once", reporters);
        answer_for(&lone, subject, 400);
        cr_assert(lone_member(&lone, subject).state == at_once,
                  "%u, before the time to refute is over", reporters);
        answer_for(&lone, subject, 300);
        enum gossip_state then = reporters < 6 ? at_once : GOSSIP_DEAD;
        cr_assert(lone_member(&lone, subject).state == then, "%u, after it", reporters);
        lone_close(&lone);
    }
}

/* The kinds of items that the core wanted from these observers. */
static uint8_t asked(const struct lone_core *lone, const uint32_t observers[8])
{
    uint8_t kinds = 0;
    for (uint32_t i = 0; i < 8; i++) {
        const struct lone_seen *want = lone_sent(lone, GOSSIP_WANT, observers[i]);
        if (want != NULL)
            kinds |= want->packet.of.want.wants[0].kinds;
    }
    return kinds;
}

Test(gossip_verdict, few_reports_make_unreachable_and_more_are_fetched)
{
    static struct lone_core lone;
    uint32_t observers[8];
    uint8_t kinds = 0;
    lone_meet(&lone, 40);
    uint32_t subject = with_eight_observers(&lone, observers);
    answer_for(&lone, subject, 2000);
    for (uint32_t i = 0; i < 2; i++)
        lone_item(&lone, observers[i],
                  lone_report(&lone, observers[i], subject, 1, 1, GOSSIP_REPORT_NO_ANSWER));
    for (uint32_t tenth = 0; tenth < 40; tenth++) {
        lone_clear(&lone);
        lone_answer(&lone, subject, ppn_ms(100));
        kinds |= asked(&lone, observers);
    }
    cr_assert(lone_member(&lone, subject).state == GOSSIP_UNREACHABLE);
    cr_assert(kinds == GOSSIP_WANT_REPORT);
    for (uint32_t i = 2; i < 6; i++)
        lone_item(&lone, observers[i],
                  lone_report(&lone, observers[i], subject, 1, 1, GOSSIP_REPORT_NO_ANSWER));
    cr_assert(lone_member(&lone, subject).state == GOSSIP_DEAD);
    lone_close(&lone);
}

/* The same two reports, but the subject answers: the reports are out of date. */
Test(gossip_verdict, few_reports_are_checked_with_a_probe)
{
    static struct lone_core lone;
    uint32_t observers[8];
    lone_meet(&lone, 40);
    uint32_t subject = with_eight_observers(&lone, observers);
    answer_for(&lone, 0, 2000);
    for (uint32_t i = 0; i < 2; i++)
        lone_item(&lone, observers[i],
                  lone_report(&lone, observers[i], subject, 1, 1, GOSSIP_REPORT_NO_ANSWER));
    for (uint32_t tenth = 0; tenth < 250; tenth++) {
        answer_for(&lone, 0, 100);
        cr_assert(lone_member(&lone, subject).state <= GOSSIP_SUSPECT);
    }
    cr_assert(lone_member(&lone, subject).state == GOSSIP_ALIVE, "the reports expired");
    lone_close(&lone);
}

/* Others may have refuted the old reports while this node was away. */
Test(gossip_verdict, a_node_that_was_away_waits_for_refutations)
{
    static struct lone_core lone;
    uint32_t observers[8];
    lone_meet(&lone, 40);
    uint32_t subject = with_eight_observers(&lone, observers);
    answer_for(&lone, subject, 2000);
    for (uint32_t i = 0; i < 5; i++)
        lone_item(&lone, observers[i],
                  lone_report(&lone, observers[i], subject, 1, 1, GOSSIP_REPORT_NO_ANSWER));
    lone.now = ppn_after(lone.now, ppn_seconds(4));
    for (uint32_t i = 5; i < 8; i++)
        lone_item(&lone, observers[i],
                  lone_report(&lone, observers[i], subject, 1, 1, GOSSIP_REPORT_NO_ANSWER));
    cr_assert(lone_member(&lone, subject).state == GOSSIP_SUSPECT, "not dead yet");
    cr_assert(asked(&lone, observers) == (GOSSIP_WANT_LIFE | GOSSIP_WANT_REPORT));
    answer_for(&lone, subject, 1300);
    cr_assert(lone_member(&lone, subject).state == GOSSIP_SUSPECT);
    lone_item(&lone, observers[0], lone_life(&lone, subject, 1, 2, GOSSIP_STANDING_ALIVE));
    cr_assert(lone_member(&lone, subject).state == GOSSIP_ALIVE);
    lone_close(&lone);
}

Test(gossip_verdict, a_node_that_was_away_asks_about_suspects)
{
    static struct lone_core lone;
    uint32_t observers[8];
    lone_meet(&lone, 40);
    uint32_t subject = with_eight_observers(&lone, observers);
    answer_for(&lone, subject, 2000);
    lone.now = ppn_after(lone.now, ppn_seconds(4));
    for (uint32_t i = 0; i < 3; i++)
        lone_item(&lone, observers[i],
                  lone_report(&lone, observers[i], subject, 1, 1, GOSSIP_REPORT_NO_ANSWER));
    cr_assert(lone_member(&lone, subject).state == GOSSIP_SUSPECT);
    cr_assert(asked(&lone, observers) == (GOSSIP_WANT_LIFE | GOSSIP_WANT_REPORT));
    lone_close(&lone);
}

Test(gossip_verdict, a_suspect_is_told_who_reports_it)
{
    uint32_t told = 0;
    for (uint32_t round = 0; round < 8; round++) {
        static struct lone_core lone;
        lone_meet(&lone, 8);
        uint32_t subject = 1 + round % 7;
        for (uint32_t i = 1; i < 8; i++)
            if (i != subject)
                lone_item(&lone, i, lone_report(&lone, i, subject, 1, 1, GOSSIP_REPORT_NO_ANSWER));
        const struct lone_seen *news = lone_sent(&lone, GOSSIP_NEWS, subject);
        told += news != NULL && news->items[0] == GOSSIP_ITEM_REPORT;
        lone_close(&lone);
    }
    cr_assert(told == 8, "in a small network everybody tells it");
}

Test(gossip_verdict, reports_needed_by_number_of_observers)
{
    /* Everybody observes everybody, and one more observer reports member 1 each time. */
    static const struct {
        uint32_t members, suspect_at;
    } cases[] = {{4, 2}, {6, 2}, {8, 3}, {9, 3}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        struct lone_core lone;
        lone_meet(&lone, cases[i].members);
        for (uint32_t reporter = 2; reporter < cases[i].members; reporter++) {
            uint32_t reporters = reporter - 1;
            lone_item(&lone, reporter,
                      lone_report(&lone, reporter, 1, 1, 1, GOSSIP_REPORT_NO_ANSWER));
            enum gossip_state wanted =
                reporters >= cases[i].suspect_at ? GOSSIP_SUSPECT : GOSSIP_ALIVE;
            cr_assert(lone_member(&lone, 1).state == wanted, "%u members, %u reporters",
                      cases[i].members, reporters);
        }
        lone_close(&lone);
    }
}

Test(gossip_verdict, a_refutation_voids_older_reports)
{
    struct lone_core lone;
    lone_meet(&lone, 5);
    for (uint32_t reporter = 2; reporter < 5; reporter++)
        lone_item(&lone, reporter, lone_report(&lone, reporter, 1, 1, 1, GOSSIP_REPORT_NO_ANSWER));
    cr_assert(lone_member(&lone, 1).state == GOSSIP_SUSPECT);
    lone_item(&lone, 2, lone_life(&lone, 1, 1, 2, GOSSIP_STANDING_ALIVE));
    cr_assert(lone_member(&lone, 1).state == GOSSIP_ALIVE);
    lone_item(&lone, 3, lone_report(&lone, 3, 1, 1, 1, GOSSIP_REPORT_NO_ANSWER));
    lone_item(&lone, 4, lone_report(&lone, 4, 1, 1, 1, GOSSIP_REPORT_NO_ANSWER));
    cr_assert(lone_member(&lone, 1).state == GOSSIP_ALIVE, "replayed reports are void");
    lone_close(&lone);
}

/* The first `count` observers report the subject. */
static void all_report(struct lone_core *lone, const uint32_t observers[8], uint32_t count,
                       uint32_t subject, uint32_t incarnation, enum gossip_report_kind report)
{
    for (uint32_t i = 0; i < count; i++)
        lone_item(lone, observers[i],
                  lone_report(lone, observers[i], subject, 1, incarnation, report));
}

static uint32_t seen_alive(const struct lone_core *lone, uint32_t subject)
{
    uint32_t times = 0;
    for (uint32_t i = 0; i < lone->seen_count; i++)
        times += lone->seen[i].kind == GOSSIP_DO_MEMBER &&
                 ppn_node_id_equal(&lone->seen[i].node, &lone->ids[subject]) &&
                 lone->seen[i].state == GOSSIP_ALIVE;
    return times;
}

/* A few bad links must not keep a member out. */
Test(gossip_verdict, degraded_reports_need_more_than_half)
{
    static struct lone_core lone;
    uint32_t observers[8];
    lone_meet(&lone, 40);
    uint32_t subject = with_eight_observers(&lone, observers);
    all_report(&lone, observers, 4, subject, 1, GOSSIP_REPORT_DEGRADED);
    answer_for(&lone, 0, 4000);
    cr_assert(lone_member(&lone, subject).state == GOSSIP_ALIVE);
    lone_item(&lone, observers[4],
              lone_report(&lone, observers[4], subject, 1, 1, GOSSIP_REPORT_NO_ANSWER));
    cr_assert(lone_member(&lone, subject).state == GOSSIP_SUSPECT,
              "five of eight, one of them \"no answer\"");
    lone_item(&lone, observers[4],
              lone_report(&lone, observers[4], subject, 1, 1, GOSSIP_REPORT_OK));
    answer_for(&lone, 0, 100);
    cr_assert(lone_member(&lone, subject).state == GOSSIP_ALIVE);
    lone_close(&lone);
}

/* Three of the six others report each of the two members. */
Test(gossip_verdict, two_suspects_do_not_keep_each_other_suspect)
{
    static struct lone_core lone;
    static const uint32_t reporters[2][3] = {{3, 4, 5}, {3, 4, 6}};
    lone_meet(&lone, 7);
    for (uint32_t of = 1; of < 3; of++)
        for (uint32_t i = 0; i < 3; i++)
            lone_item(&lone, reporters[of - 1][i],
                      lone_report(&lone, reporters[of - 1][i], of, 1, 1, GOSSIP_REPORT_DEGRADED));
    cr_assert(lone_member(&lone, 1).state == GOSSIP_ALIVE);
    cr_assert(lone_member(&lone, 2).state == GOSSIP_ALIVE);
    lone_item(&lone, 5, lone_report(&lone, 5, 2, 1, 1, GOSSIP_REPORT_NO_ANSWER));
    answer_for(&lone, 0, 2000);
    cr_assert(lone_member(&lone, 2).state == GOSSIP_SUSPECT, "four of six");
    cr_assert(lone_member(&lone, 1).state == GOSSIP_ALIVE, "the other member stays alive");
    lone_item(&lone, 5, lone_report(&lone, 5, 2, 1, 1, GOSSIP_REPORT_OK));
    answer_for(&lone, 0, 2000);
    cr_assert(lone_member(&lone, 2).state == GOSSIP_ALIVE);
    lone_close(&lone);
}

Test(gossip_verdict, a_refutation_does_not_clear_a_degraded_link)
{
    static struct lone_core lone;
    uint32_t observers[8];
    lone_meet(&lone, 40);
    uint32_t subject = with_eight_observers(&lone, observers);
    all_report(&lone, observers, 5, subject, 1, GOSSIP_REPORT_DEGRADED);
    cr_assert(lone_member(&lone, subject).cause == GOSSIP_CAUSE_DEGRADED);
    for (uint32_t incarnation = 1; incarnation < 4; incarnation++) {
        all_report(&lone, observers, 7, subject, incarnation, GOSSIP_REPORT_NO_ANSWER);
        answer_for(&lone, subject, 700);
        cr_assert(lone_member(&lone, subject).state == GOSSIP_DEAD);
        lone_clear(&lone);
        lone_item(&lone, subject,
                  lone_life(&lone, subject, 1, incarnation + 1, GOSSIP_STANDING_ALIVE));
        cr_assert(lone_member(&lone, subject).state == GOSSIP_SUSPECT);
        cr_assert(lone_member(&lone, subject).cause == GOSSIP_CAUSE_DEGRADED);
        cr_assert(seen_alive(&lone, subject) == 0, "not for a moment");
    }
    lone_close(&lone);
}

Test(gossip_verdict, a_degraded_link_ends_when_its_reporters_say_ok)
{
    static struct lone_core lone;
    uint32_t observers[8];
    lone_meet(&lone, 40);
    uint32_t subject = with_eight_observers(&lone, observers);
    all_report(&lone, observers, 5, subject, 1, GOSSIP_REPORT_DEGRADED);
    all_report(&lone, observers, 5, subject, 1, GOSSIP_REPORT_NO_ANSWER);
    lone_item(&lone, subject, lone_life(&lone, subject, 1, 2, GOSSIP_STANDING_ALIVE));
    cr_assert(lone_member(&lone, subject).state == GOSSIP_SUSPECT);
    all_report(&lone, observers, 5, subject, 2, GOSSIP_REPORT_OK);
    answer_for(&lone, 0, 100);
    cr_assert(lone_member(&lone, subject).state == GOSSIP_ALIVE);
    all_report(&lone, observers, 5, subject, 2, GOSSIP_REPORT_NO_ANSWER);
    cr_assert(lone_member(&lone, subject).state == GOSSIP_SUSPECT);
    lone_item(&lone, subject, lone_life(&lone, subject, 1, 3, GOSSIP_STANDING_ALIVE));
    cr_assert(lone_member(&lone, subject).state == GOSSIP_ALIVE, "withdrawn reports do not return");
    lone_close(&lone);
}

Test(gossip_verdict, a_new_epoch_voids_all_reports)
{
    static struct lone_core lone;
    uint32_t observers[8];
    lone_meet(&lone, 40);
    uint32_t subject = with_eight_observers(&lone, observers);
    all_report(&lone, observers, 5, subject, 1, GOSSIP_REPORT_DEGRADED);
    all_report(&lone, observers, 5, subject, 1, GOSSIP_REPORT_NO_ANSWER);
    lone_item(&lone, subject, lone_life(&lone, subject, 2, 1, GOSSIP_STANDING_ALIVE));
    cr_assert(lone_member(&lone, subject).state == GOSSIP_ALIVE);
    lone_close(&lone);
}

Test(gossip_verdict, a_suspicion_that_nobody_renews_ends)
{
    static struct lone_core lone;
    uint32_t observers[8];
    lone_meet(&lone, 40);
    uint32_t subject = with_eight_observers(&lone, observers);
    uint16_t index = gossip_pool_node_find(lone.core->pool, gossip_tag_of(&lone.ids[subject]));
    all_report(&lone, observers, 1, subject, 1, GOSSIP_REPORT_DEGRADED);
    all_report(&lone, observers, 1, subject, 1, GOSSIP_REPORT_NO_ANSWER);
    cr_assert(gossip_suspicion_of(lone.core, index) != NULL);
    answer_for(&lone, 0, 320000);
    cr_assert(gossip_suspicion_of(lone.core, index) == NULL);
    lone_close(&lone);
}

Test(gossip_verdict, a_member_that_refuses_is_told_before_it_is_declared_dead)
{
    static struct lone_core lone;
    lone_meet(&lone, 9);
    lone_wait(&lone, ppn_ms(50));
    lone_item(&lone, 2, lone_report(&lone, 2, 1, 1, 1, GOSSIP_REPORT_REFUSED));
    lone_clear(&lone);
    lone_item(&lone, 3, lone_report(&lone, 3, 1, 1, 1, GOSSIP_REPORT_REFUSED));
    const struct lone_seen *news = lone_sent(&lone, GOSSIP_NEWS, 1);
    cr_assert(news != NULL && news->packet.item_count == 2);
    cr_assert(news->items[0] == GOSSIP_ITEM_REPORT);
    lone_item(&lone, 1, lone_life(&lone, 1, 1, 2, GOSSIP_STANDING_ALIVE));
    lone_wait(&lone, ppn_ms(300));
    cr_assert(lone_member(&lone, 1).state == GOSSIP_ALIVE);
    lone_close(&lone);
}

Test(gossip_verdict, reports_about_unsigned_incarnations_are_ignored)
{
    struct lone_core lone;
    lone_meet(&lone, 5);
    for (uint32_t reporter = 2; reporter < 5; reporter++) {
        lone_item(&lone, reporter, lone_report(&lone, reporter, 1, 1, 7, GOSSIP_REPORT_NO_ANSWER));
        lone_item(&lone, reporter,
                  lone_report(&lone, reporter, 1, UINT32_MAX, 1, GOSSIP_REPORT_NO_ANSWER));
    }
    cr_assert(lone_member(&lone, 1).state == GOSSIP_ALIVE);
    lone_close(&lone);
}

Test(gossip_verdict, a_core_refutes_with_one_new_incarnation)
{
    struct lone_core lone;
    lone_meet(&lone, 4);
    uint32_t before = lone_member(&lone, 0).incarnation;
    lone_item(&lone, 1, lone_report(&lone, 1, 0, 1, before, GOSSIP_REPORT_NO_ANSWER));
    lone_item(&lone, 2, lone_report(&lone, 2, 0, 1, before, GOSSIP_REPORT_NO_ANSWER));
    cr_assert(lone_member(&lone, 0).incarnation == before + 1);
    lone_item(&lone, 3, lone_report(&lone, 3, 0, 1, before + 40, GOSSIP_REPORT_NO_ANSWER));
    cr_assert(lone_member(&lone, 0).incarnation == before + 1,
              "others cannot use up the incarnations");
    lone_close(&lone);
}

Test(gossip_verdict, of_three_members_two_must_agree_on_a_suspect)
{
    struct lone_core lone;
    lone_meet(&lone, 3);
    answer_for(&lone, 1, 1500);
    cr_assert(lone_member(&lone, 1).state == GOSSIP_ALIVE);
    lone_item(&lone, 2, lone_report(&lone, 2, 1, 1, 1, GOSSIP_REPORT_NO_ANSWER));
    answer_for(&lone, 1, 3000);
    cr_assert(lone_member(&lone, 1).state == GOSSIP_DEAD);
    cr_assert(lone_member(&lone, 1).cause == GOSSIP_CAUSE_NO_ANSWER);
    lone_close(&lone);
}

Test(gossip_verdict, a_lone_node_declares_nobody_dead)
{
    for (uint32_t members = 2; members < 6; members++) {
        struct lone_core lone;
        lone_meet(&lone, members);
        lone_wait(&lone, ppn_seconds(60));
        for (uint32_t i = 1; i < members; i++)
            cr_assert(lone_member(&lone, i).state == GOSSIP_UNREACHABLE, "%u of %u is %d", i,
                      members, (int)lone_member(&lone, i).state);
        lone_close(&lone);
    }
}

Test(gossip_verdict, a_host_that_refuses_means_a_dead_agent)
{
    struct lone_core lone;
    lone_meet(&lone, 2);
    struct gossip_event refused = {.kind = GOSSIP_EVENT_REFUSED, .node = lone.ids[1]};
    cr_assert(lone_step(&lone, &refused) == PPN_OK);
    cr_assert(lone_member(&lone, 1).state == GOSSIP_ALIVE, "once may be a restart");
    lone_wait(&lone, ppn_ms(70));
    cr_assert(lone_step(&lone, &refused) == PPN_OK);
    lone_wait(&lone, ppn_ms(300));
    cr_assert(lone_member(&lone, 1).state == GOSSIP_DEAD);
    cr_assert(lone_member(&lone, 1).cause == GOSSIP_CAUSE_REFUSED);
    lone_close(&lone);
}

Test(gossip_verdict, a_host_that_stops_refusing_is_off)
{
    struct lone_core lone;
    lone_meet(&lone, 2);
    struct gossip_event refused = {.kind = GOSSIP_EVENT_REFUSED, .node = lone.ids[1]};
    for (uint32_t round = 0; round < 2; round++) {
        for (uint32_t i = 0; i < 600; i++) {
            lone_clear(&lone);
            cr_assert(lone_step(&lone, &refused) == PPN_OK);
            lone_wait(&lone, ppn_ms(70));
        }
        cr_assert(lone_member(&lone, 1).cause == GOSSIP_CAUSE_REFUSED);
        cr_assert(lone_member(&lone, 1).watched);
        lone_wait(&lone, ppn_seconds(100));
        cr_assert(lone_member(&lone, 1).state == GOSSIP_DEAD);
        cr_assert(lone_member(&lone, 1).cause == GOSSIP_CAUSE_NO_ANSWER);
    }
    lone_close(&lone);
}

Test(gossip_verdict, a_late_tick_declares_nobody_lost)
{
    struct lone_core lone;
    lone_meet(&lone, 4);
    answer_for(&lone, 9, 3000);
    lone.now = ppn_after(lone.now, ppn_seconds(8));
    cr_assert(lone_step(&lone, &(struct gossip_event){.kind = GOSSIP_EVENT_TICK}) == PPN_OK);
    answer_for(&lone, 9, 3000);
    for (uint32_t i = 1; i < 4; i++)
        cr_assert(lone_member(&lone, i).state == GOSSIP_ALIVE);
    lone_close(&lone);
}

Test(gossip_verdict, lost_members_are_probed_and_return)
{
    struct lone_core lone;
    lone_meet(&lone, 2);
    lone_wait(&lone, ppn_seconds(3600));
    cr_assert(lone_member(&lone, 1).state == GOSSIP_UNREACHABLE);
    lone_clear(&lone);
    answer_for(&lone, 9, 12000);
    cr_assert(lone_member(&lone, 1).state == GOSSIP_ALIVE, "it is still probed after an hour");
    lone_close(&lone);
}

Test(gossip_verdict, a_member_that_left_is_not_reported)
{
    struct lone_core lone;
    lone_meet(&lone, 3);
    lone_item(&lone, 1, lone_life(&lone, 1, 1, 2, GOSSIP_STANDING_LEFT));
    cr_assert(lone_member(&lone, 1).state == GOSSIP_LEFT);
    lone_clear(&lone);
    answer_for(&lone, 1, 5000);
    cr_assert(lone_member(&lone, 1).state == GOSSIP_LEFT);
    lone_item(&lone, 1, lone_life(&lone, 1, 2, 1, GOSSIP_STANDING_ALIVE));
    cr_assert(lone_member(&lone, 1).state == GOSSIP_ALIVE, "it can come back");
    lone_close(&lone);
}

Test(gossip_verdict, a_removed_member_leaves_nothing_behind)
{
    struct lone_core lone;
    lone_meet(&lone, 4);
    lone_item(&lone, 2, lone_report(&lone, 2, 1, 1, 1, GOSSIP_REPORT_NO_ANSWER));
    struct gossip_event removed = {
        .kind = GOSSIP_EVENT_MEMBERS, .nodes = &lone.ids[1], .count = 1, .added = false};
    cr_assert(lone_step(&lone, &removed) == PPN_OK);
    struct gossip_member member;
    cr_assert(gossip_member(lone.core, &lone.ids[1], &member) == PPN_ERROR_NOT_FOUND);
    cr_assert(lone.core->members == 3);
    cr_assert(lone_count(&lone, GOSSIP_DO_FORGET) == 1);
    struct gossip_packet ping = {.kind = GOSSIP_PING, .probe = 3};
    lone_clear(&lone);
    lone_packet(&lone, 1, &ping);
    cr_assert(lone_count(&lone, GOSSIP_DO_SEND) == 0, "strangers get no answer");
    lone_wait(&lone, ppn_seconds(5));
    lone_close(&lone);
}

Test(gossip_verdict, times_stay_right_for_years)
{
    struct lone_core lone;
    struct gossip_packet ping = {.kind = GOSSIP_PING, .probe = 3};
    lone_meet(&lone, 4);
    for (uint32_t month = 0; month < 72; month++) {
        uint32_t sender = 1 + month % 2, other = 3 - sender;
        struct ppn_instant heard = lone_member(&lone, other).heard;
        lone.now = ppn_after(lone.now, ppn_seconds(30 * 24 * 3600));
        lone_clear(&lone);
        lone_packet(&lone, sender, &ping);
        cr_assert_lt(ppn_between(lone_member(&lone, sender).heard, lone.now).ns, ppn_ms(20).ns);
        cr_assert_eq(lone_member(&lone, other).heard.ns, heard.ns);
        cr_assert(ppn_before(lone_member(&lone, 3).since, lone.now));
    }
    lone_close(&lone);
}
