// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <stdio.h>

#include "lib/model/vm.h"
#include "services/monitor/send/channel.h"
#include "services/monitor/send/smart.h"
#include "services/monitor/send/updates.h"

static json_t *parse(const char *quoted)
{
    char text[1024];
    strcpy(text, quoted);
    for (char *at = text; (at = strchr(at, '\'')) != NULL;)
        *at = '"';
    json_t *json = json_loads(text, JSON_ALLOW_NUL, NULL);
    cr_assert_not_null(json, "%s", text);
    return json;
}

#define MAIL "{'type':'mail','from':'a@b.c',"

Test(channel, shows_no_secret_and_refuses_what_could_become_a_header)
{
    static const struct {
        const char *json, *said;
    } cases[] = {
        {MAIL "'url':'smtps://[::1]:465','to':'x+y@b.c'}", "x+y@b.c by [::1]:465"},
        {"{'type':'ntfy','url':'https://n.test/hush','secret':'hush'}", "https://n.test"},
        {"{'type':'webhook','url':'http://n.test:81?k=hush'}", "http://n.test:81"},
        {MAIL "'url':'smtp://h','to':'x@b.c\\r\\nBcc: e@f'}", "recipient and sender"},
        {MAIL "'url':'smtp://h','to':'x@b.c\\u0000y'}", "\"to\" must be a string"},
        {MAIL "'url':'smtp://h','to':'x@b.c,y@b.c'}", "recipient and sender"},
        {MAIL "'url':'smtp://h/hush','to':'x@b.c'}", "the mail server"},
        {MAIL "'url':'smtp://h','to':'x@b.c','user':'u'}", "a login needs"},
        {MAIL "'url':'smtp://h','to':'x@b.c','user':'u','secret':'hush\\n'}", "the user and"},
        {"{'type':'ntfy','url':'https://n.test/'}", "the URL must end with a topic"},
        {"{'type':'ntfy','url':'https://n.test'}", "the URL must end with a topic"},
        {"{'type':'ntfy','url':'https://n.test/t','secret':'hush\\r\\nX: y'}", "the token"},
        {"{'type':'webhook','url':'file:///hush'}", "the URL must begin"},
        {"{'type':'webhook','url':'https://u:hush@n.test/'}", "the URL must begin"},
        {"{'type':'webhook','url':'https://n.test/a b'}", "the URL must begin"},
        {"{'type':'webhook','url':'https://n.test','silent_after_s':4}", "the time"},
        {"{'type':'webhook','url':'https://n.test','ca':'hush'}", "the authority"},
        {"{'type':'webhook','url':'https://n.test','colour':1}", "a channel has only"},
        {"{'type':'pigeon'}", "the type"},
        {"[]", "the type"}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        json_t *json = parse(cases[i].json);
        struct alert_channel channel;
        struct ppn_failure failure = {0};
        char where[ALERT_WHERE_MAX + 1];
        bool good = alert_channel_read(json, true, &channel, &failure) == PPN_OK;
        if (good)
            alert_channel_where(&channel, where);
        const char *said = good ? where : failure.text;
        cr_expect_eq(good, i < 3, "%s", cases[i].json);
        cr_expect_eq(strstr(said, cases[i].said), said, "%s: %s", cases[i].json, said);
        cr_expect_null(strstr(said, "hush"), "%s", said);
        json_decref(json);
    }
}

/* Replaces *report by the next one. */
static enum alert_verdict evaluate(const char *quoted, json_t **report)
{
    json_t *answer = parse(quoted);
    char *text = json_dumps(answer, 0);
    json_t *row = alert_smart_row("sda", ppn_slice(text, strlen(text)), *report);
    json_decref(*report);
    *report = json_pack("{s:[o]}", "disks", row);
    free(text);
    json_decref(answer);
    return alert_disks_of(*report).verdict;
}

#define NVME(warning)                                                                              \
    "{'smart_status':{'passed':false},"                                                            \
    "'nvme_smart_health_information_log':{'critical_warning':" warning "}}"

#define MEDIA_ERRORS(count)                                                                        \
    "{'smart_status':{'passed':true},'nvme_smart_health_information_log':{'media_errors':" count   \
    "}}"

Test(smart, media_errors_count_although_the_disk_passes_its_own_assessment)
{
    json_t *report = NULL;

    cr_expect_eq(evaluate(MEDIA_ERRORS("0"), &report), ALERT_GOOD);
    cr_expect_eq(evaluate(MEDIA_ERRORS("3"), &report), ALERT_BAD);
    struct alert_disks disks = alert_disks_of(report);
    cr_expect(strstr(disks.note, "it reports 3 media errors"));
    json_decref(report);
}

Test(smart, a_verdict_lasts_until_the_disk_gives_another)
{
    static const char asleep[] = "{'smartctl':{'exit_status':3}}";
    json_t *report = NULL;
    cr_expect_eq(alert_disks_of(NULL).verdict, ALERT_UNKNOWN);
    cr_expect_eq(evaluate(asleep, &report), ALERT_UNKNOWN);
    cr_expect_eq(evaluate("{'smartctl':{'exit_status':4}}", &report), ALERT_GOOD, "a virtual disk");
    cr_expect_eq(evaluate(NVME("2"), &report), ALERT_GOOD, "it is only hot");
    cr_expect_eq(evaluate(NVME("6"), &report), ALERT_BAD);
    cr_expect_eq(evaluate(asleep, &report), ALERT_BAD);
    cr_expect_eq(evaluate("[]", &report), ALERT_BAD);
    cr_expect_eq(evaluate("{'smart_status':{'passed':true}}", &report), ALERT_GOOD);
    json_decref(report);
}

Test(condition, a_disk_at_the_limit_does_not_flap)
{
    const uint64_t gib = 1 << 30;
    cr_expect(alert_is_nearly_full(100 * gib, 9 * gib, false));
    cr_expect_not(alert_is_nearly_full(100 * gib, 11 * gib, false));
    cr_expect(alert_is_nearly_full(100 * gib, 11 * gib, true));
    cr_expect_not(alert_is_nearly_full(4000 * gib, 25 * gib, true));
}

Test(updates, only_upgrades_count_and_only_the_origin_tells_of_security)
{
    static const char output[] =
        "The following packages will be upgraded:\n"
        "Inst tls [1] (2 Debian-Security:12/stable-security [amd64]) []\n"
        "Inst a-security-tool [1] (2 Debian:12.9/stable [all]) [b-security ]\n"
        "Inst kernel-2 (2 Debian-Security:12/stable-security [amd64])\n"
        "Conf tls (2 Debian-Security:12/stable-security [amd64])\n";
    struct metrics_updates updates = {0};
    for (size_t size = 0; size < sizeof(output); size++) {
        uint32_t before = updates.pending;
        updates = alert_updates_count(ppn_slice(output, size));
        cr_expect(updates.pending >= before && updates.security <= 1);
    }
    cr_expect(updates.pending == 2 && updates.security == 1);
    json_t *report = parse("{'version':1,'pending':1,'security':2,'lists_unix_ms':5}");
    cr_expect_eq(alert_updates_of(report).lists_unix_ms, 0);
    cr_expect_eq(alert_updates_of(NULL).lists_unix_ms, 0);
    json_decref(report);
}
