// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "../../support/minisign.h"
#include "lib/base/random.h"
#include "lib/input/text.h"
#include "services/upgrade/feed_json.h"

enum { NOW = 1800000000 };

static char bytes[FEED_MAX];

static json_t *body(int sequence)
{
    return json_pack("{si si si si s{ss si si ss si so s{ss}}}", "format", 1, "sequence", sequence,
                     "signed", NOW, "expires", NOW + 100, "release", "version", "0.4.0", "built", 1,
                     "packages_date", 1, "url", "r", "bytes", 9, "sha256",
                     ppn_json_hex(&(struct ppn_hash){{7}}, PPN_HASH_SIZE), "packages", "libc6",
                     "1:2~b+1");
}

/* Each letter of `keys` is a key that announces the next one, and the last key signs. Takes
 * ownership of the JSON. */
static struct ppn_slice sign(const char *keys, json_t *json)
{
    static char text[FEED_MAX];
    struct ppn_writer out = ppn_writer(bytes, sizeof(bytes));
    for (char name[FEED_KEY_TEXT]; keys[1] != '\0'; keys++) {
        struct feed_key next = minisign_key((uint8_t)keys[1]);
        (void)snprintf(text, sizeof(text), "ppn-feed-key %s\n", feed_key_text(&next, name));
        minisign_part(&out, (uint8_t)keys[0], input_string(text));
    }
    size_t size = json_dumpb(json, text, sizeof(text) - 1, JSON_COMPACT);
    text[size] = '\n';
    minisign_part(&out, (uint8_t)keys[0], ppn_slice(text, size + 1));
    json_decref(json);
    return ppn_written(&out);
}

static struct feed known;

/* Handles the feed as a pool would whose owner has entered this key. */
static enum feed_fault offer(uint8_t owner, struct ppn_slice file, uint64_t now)
{
    struct feed_key key = minisign_key(owner);
    json_auto_t *text = json_stringn((const char *)file.data, file.size);
    struct feed feed;
    enum feed_fault fault = feed_read(text, &key, &feed);
    if (fault == FEED_GOOD)
        fault = feed_evaluate(file, &feed.head, &known.head, now);
    feed_clear(fault == FEED_GOOD ? &known : &feed);
    if (fault == FEED_GOOD)
        known = feed;
    return fault;
}

Test(feed, times_sequences_and_keys)
{
    static const struct {
        const char *keys;
        int sequence, after_s;
        enum feed_fault fault;
    } steps[] = {{"a", 5, 0, FEED_FORGED},
                 {"ab", 5, 100, FEED_EXPIRED},
                 {"ab", 5, -FEED_DAY_S - 1, FEED_CLOCK},
                 {"ab", 5, -FEED_DAY_S, FEED_GOOD},
                 {"b", 5, 99, FEED_GOOD},
                 {"ab", 4, 0, FEED_OLDER},
                 {"ac", 6, 0, FEED_FORGED},
                 {"abcd", 1, 0, FEED_GOOD},
                 {"abc", 9, 0, FEED_OLDER},
                 {"abxyz", 9, 0, FEED_FORGED},
                 {"abcd", 2, 0, FEED_GOOD}};
    for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++)
        cr_assert_eq(offer('b', sign(steps[i].keys, body(steps[i].sequence)),
                           NOW + (uint64_t)steps[i].after_s),
                     steps[i].fault, "step %zu", i);
    json_t *other = body(2), *later = body(3);
    json_object_set_new(other, "unknown", json_true());
    cr_expect_eq(offer('b', sign("abcd", other), NOW), FEED_OLDER);
    json_object_set_new(later, "format", json_integer(2));
    cr_expect_eq(offer('b', sign("abcd", later), NOW), FEED_FORMAT);
}

Test(feed, each_field_is_checked)
{
    static const char *const keys[] = {"format",  "sequence", "signed", "expires",
                                       "release", "version",  "built",  "packages_date",
                                       "url",     "bytes",    "sha256", "packages"};
    static const char *const values[] = {"null", "0", "-1", "1.5", "\"\"", "[]", "{\"a b\":\"1\"}"};
    for (size_t k = 0; k < sizeof(keys) / sizeof(keys[0]); k++) {
        for (size_t v = 0; v < sizeof(values) / sizeof(values[0]); v++) {
            json_t *json = body(1);
            json_object_set_new(json_object_get(json, keys[k]) ? json
                                                               : json_object_get(json, "release"),
                                keys[k], json_loads(values[v], JSON_DECODE_ANY, NULL));
            cr_expect_eq(offer('a', sign("a", json), NOW), FEED_MALFORMED, "%s %s", keys[k],
                         values[v]);
        }
    }
}

Test(feed, no_damage_gives_another_feed)
{
    struct ppn_random random;
    ppn_random_init(&random, 1);
    struct ppn_slice file = sign("ab", body(1));
    cr_assert_eq(offer('a', file, NOW), FEED_GOOD);
    for (size_t at = 0; at + 1 < file.size; at++) {
        char was = bytes[at];
        cr_assert_eq(offer('a', ppn_slice(bytes, at), NOW), FEED_MALFORMED, "cut at %zu", at);
        bytes[at] = (char)(was + 1 + (int)ppn_random_below(&random, 255));
        enum feed_fault fault = offer('a', file, NOW);
        bool only_case = input_lower((uint8_t)bytes[at]) == was && known.head.sequence == 1;
        cr_assert(fault == FEED_MALFORMED || fault == FEED_FORGED ||
                      (fault == FEED_GOOD && only_case),
                  "byte %zu", at);
        bytes[at] = was;
    }
}

Test(feed, the_changes_lead_from_one_list_to_the_other)
{
    struct ppn_random random;
    ppn_random_init(&random, 2);
    for (int round = 0; round < 200; round++) {
        char lines[2][100] = {0};
        for (int i = 0; i < 16; i++)
            (void)snprintf(strchr(lines[i % 2], 0), 12, "p%c\t%c x\r\n",
                           (int)('a' + ppn_random_below(&random, 9)),
                           (int)('1' + ppn_random_below(&random, 2)));
        json_auto_t *from = feed_packages(input_string(lines[0])),
                    *to = feed_packages(input_string(lines[1]));
        json_auto_t *changes = feed_changes(from, to);
        for (size_t i = 0; i < json_array_size(changes); i++) {
            json_t *change = json_array_get(changes, i);
            const char *name = ppn_json_text(change, "name");
            cr_assert_str_eq(ppn_json_text(change, "from"), ppn_json_text(from, name));
            cr_assert_str_neq(ppn_json_text(change, "from"), ppn_json_text(change, "to"));
            json_object_del(from, name);
            json_object_set(from, name, json_object_get(change, "to"));
        }
        cr_assert(json_object_size(to) > 0 && json_equal(from, to));
    }
}

Test(feed, addresses_and_keys_as_people_give_them)
{
    static const char *const bad[] = {"",         "example.org/",   "file:///a",
                                      "https://", "https://a:b@c/", "http://a/b c"};
    struct feed_key key = minisign_key(1), read;
    char text[FEED_KEY_TEXT];
    (void)snprintf(bytes, sizeof(bytes), "untrusted comment: key\r\n \"%s\"\r\n",
                   feed_key_text(&key, text));
    cr_assert_eq(feed_setting_read("HTTPS://[::1]:8/a@b?c=%20", input_string(bytes), &read, NULL),
                 PPN_OK);
    cr_expect_arr_eq(&read, &key, sizeof(key));
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
        cr_expect_neq(feed_setting_read(bad[i], input_string(text), &read, NULL), PPN_OK, "%s",
                      bad[i]);
    (void)snprintf(bytes, sizeof(bytes), "%s %s", text, text);
    cr_expect_neq(feed_setting_read("http://a", input_string(bytes), &read, NULL), PPN_OK);
    cr_expect_neq(feed_setting_read("http://a", ppn_slice(text, 52), &read, NULL), PPN_OK);
}

enum { MEMBERS = 4 };

/* Runs the next check as the first member in the order, and returns that member. */
static struct feed_record *check_next(struct feed_record all[MEMBERS],
                                      const struct feed_record *last)
{
    struct feed_record *first = all;
    for (int i = 1; i < MEMBERS; i++) {
        cr_assert_neq(feed_goes_before(&all[i], first), feed_goes_before(first, &all[i]));
        first = feed_goes_before(&all[i], first) ? &all[i] : first;
    }
    struct feed_duty duty = {.last = *last};
    uint64_t now = last->unix_s;
    while (feed_wait_s(&duty, false, now) < 0)
        now += 60;
    first->unix_s = now + (uint64_t)feed_wait_s(&duty, false, now);
    first->number = duty.last.number + 1;
    uint64_t gap = first->unix_s - duty.last.unix_s;
    cr_assert(gap <= FEED_DAY_S &&
              gap >= (duty.last.fault == FEED_GOOD ? FEED_DAY_S : FEED_PAUSE_S));
    return first;
}

Test(feed, the_duty_finds_the_one_member_that_succeeds_and_stays_there)
{
    struct ppn_random random;
    struct feed_record all[MEMBERS] = {
        {.member = {{1}}}, {.member = {{2}}}, {.member = {{3}}}, {.member = {{4}}}};
    struct feed_record *last = all;
    ppn_random_init(&random, 3);
    for (int world = 0; world < 100; world++) {
        const struct feed_record *sound = &all[ppn_random_below(&random, MEMBERS)];
        for (int check = 0; check < 25; check++) {
            last = check_next(all, last);
            last->fault =
                last == sound ? FEED_GOOD : 1 + ppn_random_below(&random, FEED_FAULTS - 1);
            last->failures = last == sound ? 0 : last->failures + 1;
            last->held = ppn_random_below(&random, 3);
            cr_assert(last == sound || check < 6 * (MEMBERS - 1), "world %d", world);
        }
    }
}

Test(feed, who_waits_how_long)
{
    struct feed_duty duty = {.last = {.number = 1, .unix_s = NOW}, .rank = 1, .lacks_file = true};
    cr_expect_lt(feed_wait_s(&duty, false, NOW + 3600), 0, "another member is downloading");
    cr_expect_eq(feed_wait_s(&duty, false, NOW + FEED_DAY_S), (int64_t)2 * FEED_PAUSE_S);
    cr_expect_gt(feed_wait_s(&duty, false, NOW - 2 * FEED_DAY_S), 0, "its clock was ahead");
    duty.rank = 0;
    cr_expect_eq(feed_wait_s(&duty, false, NOW), FEED_PAUSE_S);
    cr_expect_eq(feed_wait_s(&duty, true, NOW), 0);
}
