// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <stdlib.h>

#include "cli/backup/backup_match.h"
#include "lib/base/json.h"

static json_t *vms, *backups;

static void set_up(void)
{
    vms = json_array();
    backups = json_array();
}

static void tear_down(void)
{
    json_decref(vms);
    json_decref(backups);
}

TestSuite(backup_match, .init = set_up, .fini = tear_down);

static void add_vm(const char *id, const char *name)
{
    (void)json_array_append_new(vms, json_pack("{ss ss}", "id", id, "name", name));
}

/* The backups get the times 1, 2, 3 and so on. */
static void back_up(const char *id, const char *vm, const char *name)
{
    int number = (int)json_array_size(backups) + 1;
    (void)json_array_append_new(backups,
                                json_pack("{ss ss ss si si}", "id", id, "vm", vm, "name", name,
                                          "time_unix_ms", number, "sequence", number));
}

static const char *chosen_at(const char *text, const char *id, int64_t until_ms)
{
    return ppn_json_text(backup_match_choose((struct backup_lists){vms, backups}, text,
                                             (struct backup_limit){id, until_ms, 0}),
                         "id");
}

static const char *chosen(const char *text)
{
    return chosen_at(text, "", INT64_MAX);
}

/* The IDs of the VMs are single letters. */
static const char *owners(const char *text)
{
    static char letters[8];
    json_auto_t *found = backup_match_owners((struct backup_lists){vms, backups}, text);
    size_t size = 0;

    for (void *at = json_object_iter(found); at != NULL; at = json_object_iter_next(found, at))
        letters[size++] = json_object_iter_key(at)[0];
    letters[size] = '\0';
    return letters;
}

Test(backup_match, backups_follow_a_renamed_vm)
{
    back_up("a1", "A", "shop");
    add_vm("A", "old-shop");
    cr_expect_str_eq(owners("old-shop"), "A");
    cr_expect_str_eq(chosen("old-shop"), "a1");
    cr_expect_str_eq(chosen("shop"), "a1");

    add_vm("B", "shop");
    cr_expect_str_eq(owners("shop"), "B");
    cr_expect_str_eq(chosen("shop"), "");
}

Test(backup_match, a_removed_vm_keeps_each_of_its_names)
{
    back_up("a1", "A", "shop");
    back_up("a2", "A", "old-shop");
    cr_expect_str_eq(chosen("shop"), "a2");
    cr_expect_str_eq(chosen("A"), "a2");

    back_up("b1", "B", "shop");
    back_up("a3", "A", "old-shop");
    cr_expect_str_eq(owners("shop"), "AB");
    cr_expect_str_eq(chosen("shop"), "b1");
    cr_expect_str_eq(chosen_at("shop", "a3", INT64_MAX), "a3");
}

Test(backup_match, the_vm_in_the_pool_comes_before_its_removed_namesake)
{
    back_up("a1", "A", "shop");
    add_vm("B", "shop");
    cr_expect_str_eq(chosen("shop"), "a1");

    back_up("b1", "B", "new-shop");
    back_up("a2", "A", "shop");
    cr_expect_str_eq(owners("shop"), "BA");
    cr_expect_str_eq(chosen("shop"), "b1");
    cr_expect_str_eq(chosen_at("shop", "", 1), "a1");
    cr_expect_str_eq(owners("B"), "B");
}

Test(backup_match, duplicate_and_unconfirmed_names_choose_no_vm)
{
    size_t count;
    add_vm("A", "shop");
    add_vm("B", "shop");
    cr_expect_null(backup_match_vm(vms, "shop", &count));
    cr_expect_eq(count, 2);

    cr_assert(ppn_json_put(json_array_get(vms, 0), "by_id_only", json_true()));
    cr_expect_eq(backup_match_vm(vms, "shop", &count), json_array_get(vms, 1));
    cr_expect_eq(backup_match_vm(vms, "A", &count), json_array_get(vms, 0));
}

static void back_up_at(const char *id, const char *time)
{
    struct os_time_span span;
    cr_assert(os_time_parse(time, &span));
    back_up(id, "A", "shop");
    cr_assert(ppn_json_put(json_array_get(backups, json_array_size(backups) - 1), "time_unix_ms",
                           json_integer(span.first_unix_ms + 500)));
}

static const char *chosen_by(const char *at)
{
    struct backup_limit limit = BACKUP_NO_LIMIT;
    cr_assert(backup_match_parse(at, &limit), "%s", at);
    const json_t *backup = backup_match_choose((struct backup_lists){vms, backups}, "shop", limit);
    cr_expect_eq(backup_match_newest(backups, "A", limit), backup, "in place, at %s", at);
    return ppn_json_text(backup, "id");
}

Test(backup_match, a_listed_time_selects_the_listed_backup)
{
    /* When the last backup was made, the machine's clock was an hour behind. */
    static const char *const cases[][2] = {{"2026-01-06T06:08:59Z", "2026-01-06 07:08"},
                                           {"2026-01-06T06:09:01Z", "2026-01-06 07:09:01"},
                                           {"2026-01-06T06:09:40Z", "2026-01-06 07:09:40"},
                                           {"2026-03-29T00:59:30Z", "2026-03-29 01:59"},
                                           {"2026-03-29T01:00:10Z", "2026-03-29 03:00"},
                                           {"2026-10-25T00:30:10Z", "2026-10-25 02:30+02:00"},
                                           {"2026-10-25T01:10:00Z", "2026-10-25 02:10+01:00"},
                                           {"2026-10-25T01:30:10Z", "2026-10-25 02:30+01:00"},
                                           {"2026-11-01T11:00:00Z", "2026-11-01 12:00"},
                                           {"2026-11-01T10:30:00Z", "2026-11-01 11:30"}};
    const size_t count = sizeof(cases) / sizeof(cases[0]);
    cr_assert_eq(setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1), 0);
    add_vm("A", "shop");
    for (size_t i = 0; i < count; i++)
        back_up_at(cases[i][0], cases[i][0]);

    for (size_t i = 0; i < count; i++) {
        struct os_time_text listed = backup_match_time_text(backups, i);
        cr_expect_str_eq(listed.text, cases[i][1]);
        cr_expect_str_eq(chosen_by(listed.text), cases[i][0]);
    }
    cr_expect_str_eq(chosen_by("2026-01-06 07:07"), "");
    cr_expect_str_eq(chosen_by("2026-01-06 07:09"), "2026-01-06T06:09:40Z");
    cr_expect_str_eq(chosen_by("2026-03-29 02:30"), "2026-03-29T00:59:30Z");
    cr_expect_str_eq(chosen_by("2026-10-25 02:45"), "2026-10-25T00:30:10Z");
    cr_expect_str_eq(chosen_by("2026-10-25"), "2026-10-25T01:30:10Z");
}

static void pass_on(const char *vm, const char *current_vm)
{
    for (size_t i = 0; i < json_array_size(backups); i++)
        if (strcmp(ppn_json_text(json_array_get(backups, i), "vm"), vm) == 0)
            cr_assert(
                ppn_json_put(json_array_get(backups, i), "current_vm", json_string(current_vm)));
}

static const char *in_place_until(const char *vm, int64_t until_ms)
{
    return ppn_json_text(backup_match_newest(backups, vm, (struct backup_limit){"", until_ms, 0}),
                         "id");
}

Test(backup_match, a_restored_vm_has_the_backups_that_the_daemon_assigns_to_it)
{
    back_up("a1", "A", "shop");
    back_up("b1", "B", "shop");
    back_up("x1", "X", "shop");
    add_vm("C", "store");
    pass_on("A", "C");
    pass_on("B", "C");
    cr_expect_str_eq(chosen("store"), "b1");
    cr_expect_str_eq(in_place_until("C", INT64_MAX), "b1");
    cr_expect_str_eq(in_place_until("C", 1), "a1");
    cr_expect_str_eq(owners("shop"), "X");
    cr_expect_str_eq(chosen("A"), "a1");

    /* The sequence numbers of the restored VM start over. */
    back_up("c1", "C", "store");
    cr_assert(ppn_json_put(json_array_get(backups, 3), "sequence", json_integer(1)));
    cr_expect_str_eq(chosen("store"), "c1");
    cr_expect_str_eq(chosen_at("store", "", 3), "b1");
}
