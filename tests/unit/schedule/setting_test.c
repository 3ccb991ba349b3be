// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <string.h>

#include "lib/base/random.h"
#include "services/backup/state/schedule_setting.h"

enum { NOW_MS = 1000000 };

static struct schedule_setting setting_of(const char *every, const char *keep)
{
    struct schedule_setting setting = {.repo = "n1:/usb"};
    cr_assert_eq(backup_every_parse(every, false, &setting.plan.every_s, NULL), PPN_OK);
    cr_assert_eq(backup_keep_parse(keep, &setting.plan.keep, NULL), PPN_OK);
    return setting;
}

static struct schedule_setting ask(const struct schedule_setting *last,
                                   struct schedule_request request, const char *every,
                                   const char *keep)
{
    struct schedule_setting setting = setting_of(every, keep);
    schedule_setting_change(last, &request, &setting);
    return setting;
}

static bool keeps(const struct backup_keep *keep, const char *wanted)
{
    char text[BACKUP_KEEP_TEXT];
    backup_keep_text(keep, text);
    return strcmp(text, wanted) == 0;
}

static const struct schedule_request phone = {.by = "phone", .names_rule = true, .now_ms = NOW_MS};

Test(setting, what_a_device_adds_counts_at_once_and_what_it_takes_waits)
{
    struct schedule_setting last = setting_of("day", "7d,4w,12m");
    struct schedule_setting next = ask(&last, phone, "day", "9d");
    cr_assert(keeps(&next.plan.keep, "9d,4w,12m") && keeps(&next.waiting.keep, "9d"));
    cr_assert_str_eq(next.waiting.by, "phone");
    cr_assert_eq(ask(&last, phone, "hour", "48h,7d,4w,12m").waiting.asked_ms, 0);
    cr_assert_eq(ask(&last, phone, "day", "all").waiting.asked_ms, 0);
    next = ask(&last, (struct schedule_request){.names_rule = true}, "day", "1d");
    cr_assert(keeps(&next.plan.keep, "1d") && next.waiting.asked_ms == 0,
              "the owner does not wait");
}

Test(setting, more_frequent_backups_wait_if_they_use_the_counts_up)
{
    struct schedule_setting last = setting_of("day", "30h");
    struct schedule_setting next = ask(&last, phone, "hour", "30h");
    cr_assert(next.plan.every_s == BACKUP_DAY_S && next.waiting.every_s == BACKUP_HOUR_S);
}

Test(setting, a_first_schedule_waits_only_where_backups_are)
{
    struct schedule_setting none = {0};
    struct schedule_request request = phone;
    request.new_repo = true;
    cr_assert_eq(ask(&none, request, "day", "1d").waiting.asked_ms, 0);
    request.has_unmanaged_backups = true;
    struct schedule_setting next = ask(&none, request, "day", "1d");
    cr_assert(keeps(&next.plan.keep, "all") && keeps(&next.waiting.keep, "1d"));
}

Test(setting, only_the_same_request_keeps_its_days)
{
    struct schedule_setting first = setting_of("day", "all"),
                            last = ask(&first, phone, "day", "7d");
    struct schedule_request request = phone;
    request.now_ms = 1; /* the clock went back */
    cr_assert_eq(ask(&last, request, "day", "7d").waiting.asked_ms, NOW_MS);
    cr_assert_gt(ask(&last, request, "day", "1d").waiting.asked_ms, NOW_MS);
    cr_assert_eq(ask(&last, request, "day", "all").waiting.asked_ms, 0);
    request.names_rule = false;
    cr_assert_eq(ask(&last, request, "day", "all").waiting.asked_ms, NOW_MS);
    request.new_repo = request.has_unmanaged_backups = true;
    cr_assert_eq(ask(&last, request, "day", "all").waiting.asked_ms, 0);
    cr_assert_gt(ask(&last, request, "day", "7d").waiting.asked_ms, NOW_MS);
}

Test(setting, no_row_of_a_devices_requests_keeps_less_than_the_first_rule)
{
    static const char *const everys[] = {"hour", "6h", "day", "week"};
    static const char *const rules[] = {"all", "1h", "99h", "1d", "7d,4w", "12m", "2d,1y"};
    struct ppn_random random;
    ppn_random_init(&random, 1);
    for (int row = 0; row < 500; row++) {
        struct schedule_setting first = setting_of(everys[row % 4], rules[row % 7]), last = first;
        for (int step = 0; step < 6; step++) {
            struct schedule_request request = phone;
            request.new_repo = ppn_random_below(&random, 3) == 0;
            request.has_unmanaged_backups = request.new_repo && ppn_random_below(&random, 2) == 0;
            struct schedule_setting next = ask(&last, request, everys[ppn_random_below(&random, 4)],
                                               rules[ppn_random_below(&random, 7)]);
            json_t *stored = schedule_setting_json(&next);
            cr_assert(schedule_setting_read(stored, &last) && last.checked);
            json_decref(stored);
            cr_assert_eq(last.waiting.asked_ms, next.waiting.asked_ms);
            cr_assert_not(backup_keep_is_less(&first.plan.keep, &last.plan.keep));
            bool all = keeps(&last.plan.keep, "all");
            cr_assert(all || !backup_keep_covers_less(&first.plan.keep, first.plan.every_s,
                                                      last.plan.every_s));
        }
    }
}

Test(setting, that_of_0_3_0_opens)
{
    struct schedule_setting setting;
    json_t *stored =
        json_pack("{si ss ss ss ss ss si}", "version", 1, "place", "n1:/usb", "every", "day", "at",
                  "03:00", "keep", "7d,4w", "prove_every", "week", "since_unix_ms", 5);
    cr_assert(schedule_setting_read(stored, &setting));
    cr_assert(keeps(&setting.plan.keep, "7d,4w") && !setting.checked &&
              setting.waiting.asked_ms == 0);
    json_decref(stored);
}
