// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <string.h>

#include "gossip/internal.h"
#include "lone_core.h"

enum { MEMBERS = GOSSIP_LOAD_DIRECT_MAX + 1 }; /* so that loads are passed on, too */

static uint32_t class_of(enum gossip_item_kind kind)
{
    return kind == GOSSIP_ITEM_PROFILE ? 1 : kind == GOSSIP_ITEM_LOAD ? 2 : 0;
}

/* The ACK to a ping of `from`. It carries the news that fits. */
static const struct lone_seen *answer_to(struct lone_core *lone, uint32_t from)
{
    struct gossip_packet ping = {.kind = GOSSIP_PING, .probe = 5};
    lone_clear(lone);
    lone_packet(lone, from, &ping);
    const struct lone_seen *ack = lone_sent(lone, GOSSIP_ACK, from);
    cr_assert(ack != NULL);
    return ack;
}

static uint32_t count_class(const struct lone_seen *seen, uint32_t class)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < seen->packet.item_count; i++)
        count += class_of(seen->items[i]) == class;
    return count;
}

static void rest(struct lone_core *lone, int64_t seconds)
{
    for (int64_t tenth = 0; tenth < 10 * seconds; tenth++) {
        lone_answer(lone, 0, ppn_ms(100));
        lone_clear(lone);
    }
}

Test(gossip_spread, liveness_then_profiles)
{
    static struct lone_core lone;
    lone_meet(&lone, 8);
    rest(&lone, 8);
    lone_item(&lone, 2, lone_body(&lone, 2, GOSSIP_ITEM_PROFILE, 1, 2, "profile"));
    for (uint32_t i = 3; i < 6; i++)
        lone_item(&lone, 2, lone_report(&lone, i, i + 1, 1, 1, GOSSIP_REPORT_NO_ANSWER));
    lone_item(&lone, 1, lone_life(&lone, 1, 1, 2, GOSSIP_STANDING_ALIVE));
    lone_item(&lone, 2, lone_report(&lone, 6, 3, 1, 1, GOSSIP_REPORT_NO_ANSWER));
    const struct lone_seen *ack = answer_to(&lone, 7);
    cr_assert(ack->packet.item_count == 6, "%u", ack->packet.item_count);
    cr_assert(ack->items[0] == GOSSIP_ITEM_LIFE,
              "a refutation goes before the reports that it voids");
    for (uint32_t i = 1; i < 5; i++)
        cr_assert(ack->items[i] == GOSSIP_ITEM_REPORT);
    cr_assert(ack->items[5] == GOSSIP_ITEM_PROFILE);
    lone_close(&lone);
}

/* However many LIFE items wait, a profile and a load still fit. Room that these do not need goes to
 * LIFE items. */
Test(gossip_spread, many_items_of_one_kind_leave_room_for_the_others)
{
    static struct lone_core lone;
    char body[301];
    memset(body, 'p', 300);
    body[300] = '\0';
    lone_meet(&lone, MEMBERS);
    rest(&lone, 12);
    for (uint32_t i = 1; i < MEMBERS; i++)
        lone_item(&lone, i, lone_life(&lone, i, 1, 2, GOSSIP_STANDING_ALIVE));
    uint32_t lives = count_class(answer_to(&lone, 3), 0);
    cr_assert(lives == 13, "a datagram full of them: %u", lives);
    for (uint32_t i = 1; i < MEMBERS; i++) {
        lone_item(&lone, i, lone_body(&lone, i, GOSSIP_ITEM_PROFILE, 1, 2, body));
        lone_item(&lone, i, lone_body(&lone, i, GOSSIP_ITEM_LOAD, 1, 2, "load"));
    }
    const struct lone_seen *ack = answer_to(&lone, 3);
    cr_assert(count_class(ack, 0) >= 5, "lives %u", count_class(ack, 0));
    cr_assert(count_class(ack, 1) >= 1, "profiles %u", count_class(ack, 1));
    cr_assert(count_class(ack, 2) >= 1, "loads %u", count_class(ack, 2));
    for (uint32_t i = 1; i < ack->packet.item_count; i++)
        if (class_of(ack->items[i]) == 2)
            cr_assert(class_of(ack->items[i - 1]) > 0, "loads go after profiles");
    lone_close(&lone);
}

Test(gossip_spread, an_item_is_passed_on_so_many_times)
{
    static struct lone_core lone;
    static const struct {
        enum gossip_item_kind kind;
        uint32_t copies; /* with MEMBERS members */
    } cases[] = {{GOSSIP_ITEM_LIFE, 9}, {GOSSIP_ITEM_PROFILE, 7}, {GOSSIP_ITEM_LOAD, 3}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        uint32_t copies = 0;
        lone_meet(&lone, MEMBERS);
        rest(&lone, 12);
        lone_item(&lone, 1,
                  cases[i].kind == GOSSIP_ITEM_LIFE
                      ? lone_life(&lone, 1, 1, 2, GOSSIP_STANDING_ALIVE)
                      : lone_body(&lone, 1, cases[i].kind, 1, 2, "news"));
        for (uint32_t tenth = 0; tenth < 30; tenth++) {
            for (uint32_t j = 0; j < lone.seen_count; j++)
                for (uint32_t k = 0; k < lone.seen[j].packet.item_count; k++)
                    copies += lone.seen[j].kind == GOSSIP_DO_SEND &&
                              lone.seen[j].items[k] == cases[i].kind;
            lone_clear(&lone);
            lone_answer(&lone, 0, ppn_ms(100));
        }
        cr_assert(copies == cases[i].copies, "kind %d: %u", (int)cases[i].kind, copies);
        lone_close(&lone);
    }
}

Test(gossip_spread, no_news_goes_to_its_subject_or_to_a_suspect)
{
    static struct lone_core lone;
    lone_meet(&lone, 8);
    rest(&lone, 8);
    lone_item(&lone, 2, lone_body(&lone, 2, GOSSIP_ITEM_PROFILE, 1, 2, "profile"));
    cr_assert(count_class(answer_to(&lone, 2), 1) == 0);
    cr_assert(count_class(answer_to(&lone, 4), 1) == 1);
    for (uint32_t i = 3; i < 7; i++)
        lone_item(&lone, i, lone_report(&lone, i, 1, 1, 1, GOSSIP_REPORT_NO_ANSWER));
    cr_assert(lone_member(&lone, 1).state == GOSSIP_SUSPECT);
    cr_assert(answer_to(&lone, 1)->packet.item_count == 0, "a suspect gets no news");
    lone_close(&lone);
}

/* In a small network a load goes to everybody once, and nobody passes it on. */
Test(gossip_spread, a_load_goes_straight_to_all_members)
{
    static struct lone_core lone;
    lone_meet(&lone, 20);
    rest(&lone, 8);
    struct gossip_event load = {
        .kind = GOSSIP_EVENT_SELF_BODY, .plane = GOSSIP_PLANE_LOAD, .bytes = ppn_slice("load", 4)};
    cr_assert(lone_step(&lone, &load) == PPN_OK);
    for (uint32_t i = 1; i < 20; i++) {
        const struct lone_seen *news = lone_sent(&lone, GOSSIP_NEWS, i);
        cr_assert(news != NULL && news->items[0] == GOSSIP_ITEM_LOAD);
    }
    lone_clear(&lone);
    lone_item(&lone, 2, lone_body(&lone, 2, GOSSIP_ITEM_LOAD, 1, 1, "load"));
    for (uint32_t i = 1; i < 20; i++)
        cr_assert(count_class(answer_to(&lone, i), 2) == 0);
    lone_close(&lone);
}

Test(gossip_spread, items_come_although_the_first_ping_was_lost)
{
    static struct lone_core lone;
    lone_start(&lone, 3);
    cr_assert(lone_sent(&lone, GOSSIP_PING, 1) != NULL);
    lone_clear(&lone);
    lone_wait(&lone, ppn_ms(300));
    const struct lone_seen *second = lone_sent(&lone, GOSSIP_PING, 1);
    cr_assert(second != NULL);
    struct gossip_packet answer = {.kind = GOSSIP_ACK, .probe = second->packet.probe};
    lone_clear(&lone);
    lone_packet(&lone, 1, &answer);
    const struct lone_seen *news = lone_sent(&lone, GOSSIP_NEWS, 1);
    cr_assert(news != NULL && news->packet.item_count > 0 && news->items[0] == GOSSIP_ITEM_LIFE);
    lone_close(&lone);
}

/* The member may have lost this node's load, or all of its items, with its former start. */
Test(gossip_spread, who_starts_again_gets_all_items_whoever_tells_of_that_start)
{
    static struct lone_core lone;
    lone_meet(&lone, 4);
    rest(&lone, 8);
    lone_item(&lone, 2, lone_life(&lone, 1, 2, 1, GOSSIP_STANDING_ALIVE));
    cr_assert(answer_to(&lone, 1)->items[0] == GOSSIP_ITEM_LIFE);
    cr_assert(answer_to(&lone, 1)->packet.item_count == 0, "once");
    lone_close(&lone);
}

/* Member 1 lost its store. Its first ping has three items that are all out of date. */
Test(gossip_spread, a_lost_store_is_answered_with_one_packet)
{
    static struct lone_core lone;
    lone_meet(&lone, 4);
    lone_item(&lone, 1, lone_life(&lone, 1, 5, 1, GOSSIP_STANDING_ALIVE));
    lone_item(&lone, 1, lone_body(&lone, 1, GOSSIP_ITEM_PROFILE, 5, 1, "profile"));
    lone_item(&lone, 1, lone_body(&lone, 1, GOSSIP_ITEM_LOAD, 5, 1, "load"));
    rest(&lone, 8);
    struct gossip_packet news = {.kind = GOSSIP_NEWS, .item_count = 3};
    news.items[0] = lone_life(&lone, 1, 1, 1, GOSSIP_STANDING_ALIVE);
    news.items[1] = lone_body(&lone, 1, GOSSIP_ITEM_PROFILE, 1, 1, "profile");
    news.items[2] = lone_body(&lone, 1, GOSSIP_ITEM_LOAD, 1, 1, "load");
    lone_packet(&lone, 1, &news);
    cr_assert(lone_count(&lone, GOSSIP_DO_SEND) == 1, "%u", lone_count(&lone, GOSSIP_DO_SEND));
    cr_assert(lone_sent(&lone, GOSSIP_NEWS, 1)->packet.item_count == 3);
    lone_close(&lone);
}

/* Helpers say that they reach the member they were asked about. */
static void answer_checks(struct lone_core *lone)
{
    uint32_t count = lone->seen_count;
    for (uint32_t i = 0; i < count; i++) {
        struct gossip_packet checked = lone->seen[i].packet;
        if (lone->seen[i].kind != GOSSIP_DO_SEND || checked.kind != GOSSIP_CHECK)
            continue;
        checked.kind = GOSSIP_CHECKED;
        for (uint32_t k = 1; k < lone->members; k++)
            if (ppn_node_id_equal(&lone->seen[i].node, &lone->ids[k]))
                lone_packet(lone, k, &checked);
    }
}

Test(gossip_spread, a_member_that_only_others_reach_gets_the_items_when_the_path_opens)
{
    static struct lone_core lone;
    uint32_t with_items = 0;
    lone_meet(&lone, 4);
    for (uint32_t tenth = 0; tenth < 600; tenth++) {
        lone_clear(&lone);
        lone_answer(&lone, 1, ppn_ms(100));
        answer_checks(&lone);
        const struct lone_seen *ping = lone_sent(&lone, GOSSIP_PING, 1);
        with_items += ping != NULL && ping->packet.item_count > 0;
    }
    cr_assert(lone_member(&lone, 1).state == GOSSIP_ALIVE);
    cr_assert(with_items < 5, "not in each probe: %u", with_items);
    for (uint32_t tenth = 0; tenth < 50 && lone_sent(&lone, GOSSIP_NEWS, 1) == NULL; tenth++) {
        lone_clear(&lone);
        lone_answer(&lone, 0, ppn_ms(100));
    }
    const struct lone_seen *news = lone_sent(&lone, GOSSIP_NEWS, 1);
    cr_assert(news != NULL && news->items[0] == GOSSIP_ITEM_LIFE);
    lone_close(&lone);
}
