// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <stdio.h>

#include "lib/base/random.h"
#include "services/monitor/core/alert_codec.h"
#include "services/monitor/core/message.h"

enum { MINUTE = 60, HOUR = 3600, DAY = 24 * HOUR, MANY = 2 * ALERT_LEDGER_MAX };

static struct alert_notifier notifier;
static struct alert_condition conditions[MANY];
static uint32_t condition_count;
static struct alert_message message;
static int64_t now_s;
static bool knows = true;
static const char *error = "";

static void begin(void)
{
    alert_notifier_init(&notifier, &(struct ppn_node_id){{1}}, ALERT_SILENT_DEFAULT_S,
                        (struct ppn_instant){0});
}

TestSuite(notifier, .init = begin);

static bool is_well(const void *context, const struct alert_key *key)
{
    (void)context;
    for (uint32_t i = 0; i < condition_count; i++) {
        if (memcmp(&conditions[i].key, key, sizeof(*key)) == 0)
            return false;
    }
    return knows;
}

static struct ppn_wall wall(void)
{
    return (struct ppn_wall){1700000000000 + now_s * 1000};
}

/* Returns the number of tries. */
static uint32_t pass(int seconds)
{
    uint32_t tries = 0;
    for (int64_t end = now_s + seconds; now_s < end; now_s += 5) {
        struct alert_view view = {{ppn_seconds(now_s).ns}, wall(), 0,      conditions,
                                  condition_count,         NULL,   is_well};
        if (!alert_notifier_step(&notifier, &view) || notifier.phase != ALERT_SENDING)
            continue;
        alert_message_of(&notifier, "shop", "ant", &message);
        alert_notifier_sent(&notifier, "ant", error, view.now, view.wall);
        tries++;
    }
    return tries;
}

static void wrong(enum alert_kind kind, uint32_t subject, uint64_t level)
{
    conditions[condition_count++] =
        (struct alert_condition){{kind, {(uint8_t)subject, (uint8_t)(subject >> 8)}},
                                 level,
                                 "web",
                                 "Details. To see more: ppn show web"};
}

Test(notifier, a_power_cut_is_told_soon_and_a_loose_plug_seldom)
{
    wrong(ALERT_MAINS, 1, 0);
    cr_expect_eq(pass(10), 0);
    wrong(ALERT_MAINS, 2, 0);
    cr_expect_eq(pass(30), 1);
    cr_expect_str_eq(message.subject, "PPN shop: web has lost mains power (and 1 more)");
    uint32_t messages = 0;
    for (int i = 0; i < 100; i++) {
        condition_count = 0;
        messages += pass(5 * MINUTE);
        condition_count = 1;
        messages += pass(MINUTE);
    }
    cr_expect_leq(messages, 3);
}

Test(notifier, a_power_cut_that_took_the_router_is_told_afterwards)
{
    wrong(ALERT_MAINS, 1, 0);
    error = "no route";
    cr_expect_geq(pass(2 * HOUR), 25);
    condition_count = 0;
    cr_expect_geq(pass(5 * MINUTE), 1);
    error = "";
    uint32_t waited = 0;
    while (pass(5) == 0)
        cr_assert_lt(waited += 5, 5 * MINUTE);
    cr_expect_str_eq(message.subject, "PPN shop: web has lost mains power");
    cr_expect_eq(pass(DAY), 1);
    cr_expect_str_eq(message.subject, "PPN shop: over: web had lost mains power");
}

Test(notifier, a_reboot_is_not_told_and_a_death_once)
{
    wrong(ALERT_SILENT, 1, 1);
    cr_expect_eq(pass(9 * MINUTE), 0);
    condition_count = 0;
    cr_expect_eq(pass(MINUTE), 0);
    condition_count = 1;
    cr_expect_eq(pass(9 * MINUTE), 0);
    cr_expect_eq(pass(2 * MINUTE), 1);
    cr_expect_str_eq(message.subject, "PPN shop: web is silent");
    cr_expect_eq(pass(2 * DAY), 0);
    condition_count = 0;
    knows = false;
    cr_expect_eq(pass(HOUR), 0, "what is not known to be well is not over");
    knows = true;
    cr_expect_eq(pass(HOUR), 1);
    cr_expect_str_eq(message.subject, "PPN shop: over: web was silent");
    cr_expect_not(message.urgent);
}

Test(notifier, flapping_ends_after_a_few_messages)
{
    uint32_t messages = 0;
    wrong(ALERT_DISK_FULL, 1, 1);
    for (uint32_t i = 0; i < 3 * 24 * 2; i++) {
        condition_count = i % 2 == 0;
        messages += pass(30 * MINUTE);
    }
    cr_expect_eq(messages, 5);
    cr_expect_eq(pass(DAY), 1, "and its end is still told");
    cr_expect_not(message.urgent);
}

Test(notifier, a_dead_server_is_tried_once_an_hour_and_loses_nothing)
{
    error = "no route";
    wrong(ALERT_BACKUP, 1, 1);
    cr_expect_eq(pass(10 * MINUTE), 4);
    (void)pass(2 * HOUR);
    cr_expect_leq(pass(DAY), 24);
    cr_expect_eq(notifier.ledger.count, 0);
    error = "";
    cr_expect_eq(pass(HOUR + MINUTE), 1);
    cr_expect_str_eq(notifier.ledger.attempt.error, "");
}

Test(notifier, only_a_worse_copy_and_a_new_restart_are_news_again)
{
    wrong(ALERT_REPLICA, 1, ALERT_REPLICA_MISSING);
    wrong(ALERT_RESTARTED, 1, 2);
    cr_expect_eq(pass(HOUR), 2);
    conditions[0].level = ALERT_REPLICA_OLD;
    cr_expect_eq(pass(HOUR), 0);
    conditions[0].level = ALERT_REPLICA_DAMAGED;
    cr_expect_eq(pass(HOUR), 1);
    cr_expect_str_eq(message.subject, "PPN shop: the replica of web is damaged");
    conditions[1].level = 3;
    cr_expect_eq(pass(MINUTE), 1);
    condition_count = 1;
    cr_expect_eq(pass(HOUR), 0, "a restart is never over");
}

Test(notifier, a_thousand_problems_are_one_message_and_leave_space_for_machines)
{
    for (uint32_t i = 0; i + 1 < MANY; i++)
        wrong(i % 2 ? ALERT_BACKUP : ALERT_RESTORE_TEST, i, 1);
    cr_expect_eq(pass(5 * MINUTE), 1);
    cr_expect_not_null(strstr(message.subject, "(and 447 more)"), "%s", message.subject);
    cr_expect_not_null(strstr(message.body, "more; \"ppn alerts\""));
    wrong(ALERT_DISK_FAILING, 1, 1);
    cr_expect_eq(pass(5 * MINUTE), 1);
    cr_expect_str_eq(message.subject, "PPN shop: a disk in web is failing");
    uint8_t *bytes = malloc(WIRE_ALERT_MAX);
    struct ppn_writer writer = ppn_writer(bytes, WIRE_ALERT_MAX);
    static struct alert_ledger copy;
    struct wire_alert alert = {.type = WIRE_ALERT_NOTIFIER, .channel = "a", .has_ledger = true};
    cr_assert_eq(wire_alert_encode(&alert, &notifier.ledger, notifier.ledger.count, &writer),
                 PPN_OK);
    cr_assert_eq(wire_alert_decode(ppn_written(&writer), &alert, &copy), PPN_OK);
    cr_expect_eq(alert_ledger_digest(&copy, true), alert_ledger_digest(&notifier.ledger, true));
    free(bytes);
}

Test(notifier, words_of_members_stay_on_their_line)
{
    wrong(ALERT_DISK_FULL, 1, 1);
    strcpy(conditions[0].name, "a\r\nBcc: x");
    strcpy(conditions[0].text, "b\r\n.\r\nMAIL FROM:\xff\x1b");
    cr_assert_eq(pass(HOUR), 1);
    cr_expect_str_eq(message.subject, "PPN shop: the disk of a??Bcc: x is nearly full");
    cr_expect_str_eq(message.body, "the disk of a??Bcc: x is nearly full\nb??.??MAIL FROM:??\n\n"
                                   "Sent by ant of the pool shop.\n");
}

static void random_ledger(struct ppn_random *random, struct alert_ledger *ledger)
{
    ledger->count = 0;
    for (uint32_t i = 0; i < 20; i++) {
        uint64_t bits = ppn_random_u64(random);
        struct alert_entry entry = {{(uint8_t)(bits % 9), {bits >> 8 & 1}},
                                    bits >> 10 & 3,
                                    bits >> 12 & 1,
                                    bits >> 13 & 1,
                                    bits >> 14 & 1,
                                    (int64_t)(bits >> 15 & 1),
                                    "x"};
        (void)alert_ledger_put(ledger, &entry, wall());
    }
}

Test(notifier, the_order_of_merging_does_not_matter)
{
    static struct alert_ledger a, b, c, forward, backward;
    struct ppn_random random;
    ppn_random_init(&random, 1);
    for (uint32_t i = 0; i < 500; i++) {
        random_ledger(&random, &a);
        random_ledger(&random, &b);
        random_ledger(&random, &c);
        forward = a;
        backward = c;
        (void)alert_ledger_merge(&forward, &b, true, wall());
        (void)alert_ledger_merge(&forward, &c, true, wall());
        (void)alert_ledger_merge(&backward, &b, true, wall());
        (void)alert_ledger_merge(&backward, &a, true, wall());
        cr_assert_eq(alert_ledger_digest(&forward, true), alert_ledger_digest(&backward, true));
        cr_assert_not(alert_ledger_merge(&forward, &backward, true, wall()));
    }
}

Test(notifier, a_rented_member_cannot_silence_a_vm_or_use_up_the_numbers)
{
    static struct alert_ledger lies = {.attempt = {1, INT64_MAX, "cloud", ""},
                                       .count = 2,
                                       .entries = {{{ALERT_SILENT, {1}}, UINT64_MAX, 1, false},
                                                   {{ALERT_BACKUP, {1}}, 1, 1, true}}};
    cr_expect_not(alert_ledger_merge(&notifier.ledger, &lies, false, wall()));
    cr_expect_eq(alert_ledger_count(&lies, false), 1);
}
