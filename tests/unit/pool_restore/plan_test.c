// SPDX-License-Identifier: ISC
/* The inputs are the fuzzer's seed, in which each secret contains the word SECRET. */

#include <criterion/criterion.h>

#include "lib/base/json.h"
#include "services/backup/restic/restic_repository.h"
#include "services/backup/settings/plan.h"

#define FILES_ID "01900000-0000-7000-8000-000000000001"

static json_t *office, *items;

static json_t *part(const char *name)
{
    return json_object_get(office, name);
}

static void set_up(void)
{
    office = json_load_file(OFFICE, 0, NULL);
    cr_assert_not_null(office);
}

static void tear_down(void)
{
    json_decref(office);
    json_decref(items);
}

TestSuite(plan, .init = set_up, .fini = tear_down);

static bool mentions(const json_t *value, const char *word)
{
    char *text = json_dumps(value, JSON_COMPACT);
    bool found = strstr(text, word) != NULL;
    free(text);
    return found;
}

static void make_plan(const char *mode)
{
    const struct restore_inputs inputs = {part("request"), part("source"), part("current"),
                                          part("finished")};
    cr_assert(ppn_json_put(part("request"), "settings", json_string(mode)));
    json_decref(items);
    items = restore_plan(&inputs);

    json_auto_t *view = restore_plan_view(&inputs);
    cr_assert_not(mentions(view, "SECRET"));
}

static json_t *expect(const char *id, const char *state)
{
    json_t *item = ppn_json_item(items, "id", id);
    cr_assert_str_eq(ppn_json_text(item, "state"), state, "%s is \"%s\"", id,
                     ppn_json_text(item, "state"));
    return item;
}

Test(plan, trust_never_returns)
{
    make_plan("all");
    expect("passkey:boss", "unavailable");
    expect("sealing", "unavailable");
    expect("feed", "unavailable");
    expect("allow-rented:files", "unavailable");

    const json_t *steps = json_object_get(expect("device:boss", "ready"), "steps");
    cr_assert_eq(ppn_json_count(ppn_json_item(steps, "do", "grant-device"), "may"), 2);
}

Test(plan, new_keys_always_ask_to_remove_the_old_root)
{
    make_plan("new-keys");
    cr_assert(mentions(expect("https", "ready"), "remove the old"));

    cr_assert(ppn_json_put(part("current"), "https", json_true()));
    make_plan("new-keys");
    cr_assert(mentions(expect("https", "unavailable"), "remove the old"));
    expect("https-only", "ready");
}

Test(plan, a_device_that_may_have_used_http_is_told_about_the_root)
{
    json_t *old = json_object_get(part("source"), "settings");
    make_plan("all");
    cr_assert_not(mentions(expect("device:boss", "ready"), "root certificate"));

    (void)json_object_del(old, "https");
    (void)json_object_del(old, "https_only");
    make_plan("all");
    cr_assert(mentions(expect("device:boss", "ready"), "root certificate"));
}

Test(plan, a_person_gets_only_the_office_pcs_that_the_plan_names)
{
    make_plan("all");
    cr_assert(mentions(expect("pc:desk", "ready"), "02:00:00:00:00:01"));
    cr_assert(mentions(expect("person:Anna", "ready"), "Has the office PC desk."));
    cr_assert(mentions(expect("person:Anna", "ready"), "8000-00000000000a"));
    cr_assert_not(mentions(items, "8000-00000000000b"));

    cr_assert(ppn_json_put(part("current"), "pcs", json_pack("[{ss}]", "name", "desk")));
    make_plan("all");
    expect("pc:desk", "unavailable");
}

Test(plan, a_vpn_in_use_keeps_its_key)
{
    cr_assert(ppn_json_put(part("current"), "devices",
                           json_pack("[{sb sb si}]", "live", true, "vpn", true, "number", 200)));
    make_plan("all");
    expect("vpn", "unavailable");
    expect("device:boss", "unavailable");
}

Test(plan, the_schedule_keeps_a_destination_that_failed)
{
    make_plan("all");
    cr_assert(mentions(expect("schedule", "ready"), "\"place\":\"new:/media/b\""));
    cr_assert(mentions(expect("schedule", "ready"), "\"second_place\":\"smb://nas/backup\""));

    json_t *server = expect("destination:smb://nas/backup", "ready");
    cr_assert(ppn_json_put(server, "state", json_string("failed")));
    (void)json_array_append(part("finished"), server);
    make_plan("all");
    cr_assert(mentions(expect("schedule", "ready"), "\"second_place\":\"smb://nas/backup\""));
    cr_assert(mentions(expect("schedule", "ready"), "\"second_may_be_missing\":true"));
    cr_assert(mentions(expect("schedule", "ready"), "smb://nas/backup gets no backups until"));
}

Test(plan, a_restored_ssh_key_is_in_no_file_unless_this_pool_has_it_already)
{
    char id[RESTIC_REPOSITORY_KEY_TEXT];
    restic_repository_key("SECRET-SSH", id);
    make_plan("all");
    cr_assert_not(mentions(items, "backup-key-erased/"));

    json_t *secrets = json_object_get(json_object_get(part("source"), "settings"), "secrets");
    json_t *server = json_object_get(json_object_get(secrets, "destinations"), "smb://nas/backup");
    cr_assert(ppn_json_put(server, "ssh_key", json_string("SECRET-SSH")));
    make_plan("all");
    json_auto_t *note = json_sprintf("backup-key-erased/%s", id);
    cr_assert(mentions(expect("destination:smb://nas/backup", "ready"), json_string_value(note)));

    json_t *known = json_array_get(json_object_get(part("current"), "destinations"), 0);
    cr_assert(ppn_json_put(known, "ssh_key_id", json_string(id)));
    make_plan("all");
    cr_assert_not(mentions(items, "backup-key-erased/"));
}

Test(plan, the_schedule_never_goes_to_a_source_that_is_read_only)
{
    cr_assert(ppn_json_put(part("source"), "read_only", json_true()));
    (void)json_array_clear(json_object_get(part("current"), "destinations"));
    make_plan("all");
    cr_assert(mentions(expect("schedule", "ready"), "\"place\":\"smb://nas/backup\""));

    cr_assert(ppn_json_put(part("source"), "place", json_string("smb://nas/backup@2026-01-31")));
    make_plan("all");
    expect("destination:smb://nas/backup", "unavailable");
    expect("schedule", "unavailable");
}

Test(plan, without_settings_nobody_knows_that_a_vm_was_removed)
{
    make_plan("all");
    expect("vm:gone", "skipped");

    (void)json_object_del(part("source"), "settings");
    (void)json_array_append_new(part("finished"),
                                json_pack("{ss ss ss}", "id", "vm:files", "state", "done",
                                          "old_ports", "53:53/udp a.test"));
    cr_assert(
        ppn_json_put(part("current"), "vms", json_pack("[{ss ss}]", "id", "new", "name", "files")));
    make_plan("none");
    cr_assert(mentions(expect("vm:gone", "ready"), "\"stopped\":true"));
    expect("settings", "unavailable");
    expect("port:files:53:53/udp", "ready");
    expect("domain:a.test", "skipped");
}

static void set_later_ports(const char *vm, const char *text)
{
    json_t *files =
        json_array_get(json_object_get(json_object_get(part("source"), "settings"), "vms"), 0);
    cr_assert_eq(json_object_update_new(json_object_get(files, "ports"),
                                        json_pack("{ss ss ss ss ss}", "www.test", "new",
                                                  "8443:443/tcp", "new", "443:443/tcp", "",
                                                  "443:443/udp", "new", "2222:22/tcp", "new")),
                 0);
    cr_assert(ppn_json_put(part("source"), "later_ports", json_pack("{s{ss}}", vm, text, "old")));
    make_plan("all");
}

Test(plan, a_domain_that_became_internal_stays_internal_whichever_vm_had_it)
{
    const char *const vms[] = {FILES_ID, "other"};
    for (size_t i = 0; i < 2; i++) {
        set_later_ports(vms[i], "shop.test/internal");
        cr_assert(mentions(expect("domain:shop.test", "ready"), "\"internal\":true"));
        expect("domain:www.test", "unavailable");
    }
}

Test(plan, a_vm_that_got_an_internal_domain_does_not_become_public)
{
    const char *const vms[] = {FILES_ID, "files"};
    for (size_t i = 0; i < 2; i++) {
        set_later_ports(vms[i], "vault.test/internal");
        cr_assert(mentions(expect("domain:shop.test", "unavailable"), "internal domain"));
        expect("port:files:8443:443/tcp", "unavailable");
        expect("port:files:443:443/tcp", "ready");
        expect("port:files:443:443/udp", "ready");
        expect("port:files:2222:22/tcp", "ready");
    }
}

Test(plan, other_later_domains_leave_a_vm_public)
{
    set_later_ports("other", "vault.test/internal");
    cr_assert_not(mentions(expect("domain:shop.test", "ready"), "\"internal\""));
    expect("port:files:8443:443/tcp", "ready");

    set_later_ports(FILES_ID, "vault.test");
    cr_assert_not(mentions(expect("domain:shop.test", "ready"), "\"internal\""));
}

Test(plan, sequence_numbers_beat_a_wrong_clock)
{
    const struct restic_snapshot list[] = {
        {.id = "namesake",
         .vm = {{2}},
         .name = "web",
         .unix_ms = 1,
         .sequence = 9,
         .complete = true},
        {.id = "latest", .vm = {{1}}, .name = "web", .unix_ms = 2, .sequence = 2, .complete = true},
        {.id = "partial", .vm = {{1}}, .name = "web", .unix_ms = 3, .sequence = 3},
        {.id = "future",
         .vm = {{1}},
         .name = "web",
         .unix_ms = INT64_MAX,
         .sequence = 1,
         .complete = true},
    };
    items = restore_choose_backups(list, 4, INT64_MAX, 10);
    restore_name_backups(items, NULL, 0);

    cr_assert_eq(json_array_size(items), 1);
    cr_assert(json_is_false(json_object_get(ppn_json_item(items, "backup", "latest"), "stale")));
}

Test(plan, a_renamed_vm_is_restored_beside_the_one_that_took_its_name)
{
    const struct restic_snapshot list[] = {
        {.id = "removed", .vm = {{3}}, .name = "old-shop", .unix_ms = 1, .complete = true},
        {.id = "renamed", .vm = {{1}}, .name = "shop", .unix_ms = 2, .complete = true},
        {.id = "new", .vm = {{2}}, .name = "shop", .unix_ms = 3, .complete = true},
    };
    json_auto_t *settings =
        json_pack("{s[{so ss} {so ss}]}", "vms", "id", ppn_json_uuid(&list[1].vm), "name",
                  "old-shop", "id", ppn_json_uuid(&list[2].vm), "name", "shop");

    items = restore_choose_backups(list, 3, INT64_MAX, 10);
    restore_name_backups(items, settings, 3);

    cr_assert_eq(json_array_size(items), 2);
    cr_assert_str_eq(ppn_json_text(ppn_json_item(items, "name", "old-shop"), "backup"), "renamed");
    cr_assert_str_eq(ppn_json_text(ppn_json_item(items, "name", "shop"), "backup"), "new");
}

/* Replaces about one value in twenty with one of another type or a hostile text. */
static void damage(json_t *root, unsigned seed)
{
    json_auto_t *values = json_pack("[n i s s [] {} [[]]]", -1, "", "../leave?%s{next}");
    json_auto_t *queue = json_pack("[O]", root);

    for (size_t i = 0; i < json_array_size(queue); i++) {
        json_t *node = json_array_get(queue, i);
        (void)json_array_extend(queue, node);
        for (void *at = json_object_iter(node); at != NULL; at = json_object_iter_next(node, at)) {
            json_t *other = json_array_get(values, (size_t)rand_r(&seed) % 140);
            (void)json_array_append(queue, json_object_iter_value(at));
            if (other != NULL)
                (void)json_object_iter_set(node, at, other);
        }
    }
}

Test(plan, the_invariants_hold_for_damaged_settings)
{
    for (unsigned seed = 0; seed < 200; seed++) {
        json_decref(office);
        set_up();
        damage(json_object_get(part("source"), "settings"), seed);

        make_plan("all");
        cr_assert_not(mentions(items, "/../"), "seed %u", seed);
        make_plan("new-keys");
        cr_assert_not(mentions(items, "SECRET-KEY") || mentions(items, "grant-device"), "seed %u",
                      seed);
        make_plan("none");
        cr_assert_not(mentions(items, "SECRET") || mentions(items, "\"setting\":true"), "seed %u",
                      seed);
    }
}
