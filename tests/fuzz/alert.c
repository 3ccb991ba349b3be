// SPDX-License-Identifier: ISC
/* The frames of alerts and of shared settings, a channel, replies of servers, and the output of smartctl and apt. */

#include <string.h>

#include "fuzz.h"
#include "pool/wire/shared.h"
#include "services/monitor/core/alert_codec.h"
#include "services/monitor/core/message.h"
#include "services/monitor/send/channel.h"
#include "services/monitor/send/reply.h"
#include "services/monitor/send/smart.h"
#include "services/monitor/send/updates.h"
#include "services/monitor/send/webhook.h"

static void assert_one_line(const char *text)
{
    for (; *text != '\0'; text++)
        PPN_ASSERT(*text >= ' ' && *text <= '~');
}

static bool all_is_well(const void *context, const struct alert_key *key)
{
    (void)context;
    (void)key;
    return true;
}

/* Whatever a member puts into its ledger, the notifier can handle it. */
static void fuzz_frame(struct ppn_slice input)
{
    static struct alert_ledger ledger;
    static struct alert_notifier notifier;
    static uint8_t bytes[WIRE_ALERT_MAX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    struct alert_view view = {.wall = {1700000000000}, .is_well = all_is_well};
    struct alert_message message;
    struct wire_alert alert;
    if (wire_alert_decode(input, &alert, &ledger) != PPN_OK || alert.type == WIRE_ALERT_LATER)
        return;
    PPN_ASSERT(wire_alert_encode(&alert, &ledger, ledger.count, &writer) == PPN_OK);
    PPN_ASSERT(wire_alert_decode(ppn_written(&writer), &alert, &ledger) == PPN_OK);
    memset(&notifier, 0, offsetof(struct alert_notifier, ledger.entries));
    alert_notifier_init(&notifier, &(struct ppn_node_id){{1}}, ALERT_SILENT_DEFAULT_S, view.now);
    if (alert.has_ledger)
        (void)alert_ledger_merge(&notifier.ledger, &ledger, true, view.wall);
    for (int day = 0; day < 3; day++) {
        (void)alert_notifier_step(&notifier, &view);
        view.now = ppn_after(view.now, ppn_seconds(ALERT_EVENT_S));
    }
    if (notifier.phase != ALERT_SENDING)
        return;
    alert_message_of(&notifier, "pool", "node", &message);
    assert_one_line(message.subject);
    alert_notifier_sent(&notifier, "node", "", view.now, view.wall);
    (void)alert_notifier_step(&notifier, &view);
    PPN_ASSERT(notifier.news_count == 0);
}

static void fuzz_json(struct ppn_slice input)
{
    json_t *json = json_loadb((const char *)input.data, input.size, JSON_ALLOW_NUL, NULL);
    struct alert_channel channel;
    char where[ALERT_WHERE_MAX + 1];
    if (alert_channel_read(json, true, &channel, NULL) == PPN_OK) {
        alert_channel_where(&channel, where);
        assert_one_line(where);
        assert_one_line(channel.url);
        assert_one_line(channel.from);
        json_decref(alert_webhook_body(channel.url, &(struct alert_message){.body = "a\n"}, json));
        PPN_ASSERT(strpbrk(channel.secret, "\r\n") == NULL &&
                   strpbrk(channel.user, "\r\n") == NULL);
    }
    json_t *report = json_pack("{s:[o]}", "disks", alert_smart_row("sda", input, json));
    struct alert_disks disks = alert_disks_of(report);
    PPN_ASSERT(disks.count == 1);
    assert_one_line(disks.note);
    assert_one_line(disks.worn);
    json_decref(report);
    struct metrics_updates counted = alert_updates_count(input), read = alert_updates_of(json);
    PPN_ASSERT(counted.security <= counted.pending && read.security <= read.pending);
    json_decref(json);
}

/* An eMMC controls its own name and its estimates, so they are untrusted input. */
static void fuzz_emmc(struct ppn_slice input)
{
    char text[256] = "";
    if (input.size > 0)
        memcpy(text, input.data, input.size < sizeof(text) ? input.size : sizeof(text) - 1);
    json_auto_t *report =
        json_pack("{s:[o]}", "disks", alert_emmc_row("mmcblk0", text, text, text + 8));
    struct alert_disks disks = alert_disks_of(report);
    PPN_ASSERT(disks.count == 1 && disks.wear_percent <= 100);
    assert_one_line(disks.note);
    assert_one_line(disks.worn);
}

static void fuzz_reply(struct ppn_slice input)
{
    const struct alert_channel channel = {.url = "https://h/hook-key?a=b%2", .secret = "hush2"};
    struct alert_reply web = {0}, mail = {0};
    char words[ALERT_REPLY_MAX + 1];
    alert_reply_add(&web, input);
    alert_reply_words(&web, &channel, words);
    assert_one_line(words);
    PPN_ASSERT(strstr(words, "hush2") == NULL && strstr(words, "hook-key") == NULL);
    alert_reply_smtp_sent(&mail, input);
    alert_reply_smtp_heard(&mail, input);
    alert_reply_words(&mail, &channel, words);
    assert_one_line(words);
    assert_one_line(mail.mechanisms);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct ppn_slice input = ppn_slice(data, size);
    FUZZ_ROUND_TRIP(struct wire_shared, wire_shared_decode, wire_shared_encode,
                    WIRE_SHARED_RECORD_MAX, input);
    FUZZ_ROUND_TRIP(struct wire_shared_summary, wire_shared_summary_decode,
                    wire_shared_summary_encode, WIRE_SHARED_SUMMARY_MAX, input);
    fuzz_frame(input);
    fuzz_json(input);
    fuzz_emmc(input);
    fuzz_reply(input);
    return 0;
}
