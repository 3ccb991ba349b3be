// SPDX-License-Identifier: ISC

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/random.h"
#include "lib/input/text.h"
#include "services/backup/s3/s3_address.h"
#include "services/backup/s3/s3_locks.h"
#include "services/backup/s3/s3_policy.h"
#include "services/backup/s3/s3_xml.h"

#define ID "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
#define LIST                                                                                       \
    "<?xml version=\"1.0\"?>\n<List xmlns=\"x\">\n <Empty/>\n"                                     \
    " <Contents><Key>a &amp; b</Key> </Contents>\n <Contents><Key>c</Key></Contents>\n</List>"

Test(s3, only_elements_without_children_have_a_text)
{
    json_auto_t *elements = s3_xml_read(input_string(LIST));
    json_auto_t *expected = json_pack("{s:[s], s:[ss]}", "Empty", "", "Key", "a & b", "c");

    cr_assert(json_equal(elements, expected));
    cr_assert_str_eq(s3_xml_text(elements, "Key"), "a & b");
    cr_assert_str_eq(s3_xml_text(NULL, "Key"), "");
}

Test(s3, a_truncated_list_is_never_a_shorter_list)
{
    for (size_t size = 0; size < strlen(LIST); size++)
        cr_assert_null(s3_xml_read(ppn_slice(LIST, size)), "%zu", size);
}

Test(s3, a_dtd_and_a_long_text_are_refused)
{
    static char document[S3_XML_TEXT_MAX + sizeof("<a>0</a>")];
    cr_assert_null(s3_xml_read(input_string("<!DOCTYPE a [<!ENTITY b 'c'>]><a>&b;</a>")));

    (void)snprintf(document, sizeof(document), "<a>%0*d</a>", S3_XML_TEXT_MAX + 1, 0);
    cr_assert_null(s3_xml_read(input_string(document)));
    (void)snprintf(document, sizeof(document), "<a>%0*d</a>", S3_XML_TEXT_MAX, 0);
    json_auto_t *elements = s3_xml_read(input_string(document));
    cr_assert_eq(strlen(s3_xml_text(elements, "a")), S3_XML_TEXT_MAX);
}

Test(s3, a_date_is_never_read_as_a_later_one)
{
    static const char *const invalid[] = {"", "2030-02-31T00:00:00Z", "2030-01-01T00:00:00",
                                          "2030-01-01T00:00:00+02:00", "1969-01-01T00:00:00Z"};
    for (size_t i = 0; i < sizeof(invalid) / sizeof(invalid[0]); i++)
        cr_assert_eq(s3_time_read(invalid[i]), 0, "%s", invalid[i]);
    cr_assert_eq(s3_time_read("1970-01-02T00:00:01.999Z"), 86401);

    struct ppn_random random;
    ppn_random_init(&random, 1);
    for (int i = 0; i < 1000; i++) {
        int64_t unix_s = (int64_t)ppn_random_below(&random, UINT32_MAX);
        char text[S3_TIME_TEXT];
        s3_time_text(unix_s, text);
        cr_assert_eq(s3_time_read(text), unix_s, "%s", text);
    }
}

Test(s3, only_the_objects_of_the_repository_and_its_escrows_are_locked)
{
    static const char *const own[] = {"config",
                                      "keys/" ID,
                                      "index/" ID,
                                      "data/01/" ID,
                                      "snapshots/" ID,
                                      "ppn-recovery-2/config",
                                      "ppn-recovery-1/data/01/" ID};
    static const char *const other[] = {"locks/" ID,
                                        "ppn-recovery-1/locks/" ID,
                                        "data/notes.txt",
                                        "data/01/" ID "?acl",
                                        "other/keys/" ID,
                                        "config.old",
                                        "ppn-recovery-x/config"};

    for (size_t i = 0; i < sizeof(own) / sizeof(own[0]); i++)
        cr_assert(s3_is_repository_object(own[i]), "%s", own[i]);
    for (size_t i = 0; i < sizeof(other) / sizeof(other[0]); i++)
        cr_assert_not(s3_is_repository_object(other[i]), "%s", other[i]);
}

#define TAG(name, content) "<" name ">" content "</" name ">"
#define RULE(status, prefix, action)                                                               \
    "<Rule>" TAG("Status", status) TAG("Prefix", prefix) "<ID/>" action "</Rule>"
#define OLD(action, days) TAG("NoncurrentVersion" action, TAG("NoncurrentDays", days))

Test(s3, only_rules_that_delete_old_versions_of_the_repository_count)
{
    static const struct {
        const char *rules;
        uint64_t days;
    } cases[] = {
        {"", S3_FOREVER},
        {RULE("Enabled", "", OLD("Expiration", "90")) RULE("Enabled", "pp", OLD("Expiration", "3")),
         3},
        {RULE("Enabled", "ppn/data/", OLD("Transition", "1") OLD("Expiration", "30")), 30},
        {RULE("Disabled", "", OLD("Expiration", "1")), S3_FOREVER},
        {RULE("Enabled", "photos/", OLD("Expiration", "1")), S3_FOREVER},
        {RULE("Enabled", "ppn/photos/", OLD("Expiration", "1")), S3_FOREVER},
        {RULE("Enabled", "ppn/locks/", OLD("Expiration", "1")), S3_FOREVER},
        {RULE("Enabled", "", OLD("Expiration", "")), 0},
        {RULE("Enabled", "", "<DelMarkerExpiration><Days>2</Days></DelMarkerExpiration>"), 2}};

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
        cr_expect_eq(s3_lifecycle_read(input_string(cases[i].rules), "ppn/").old_version_days,
                     cases[i].days, "%s", cases[i].rules);
}

#define EXPIRE(when) TAG("Expiration", when)
#define MOVE(class)  TAG("Transition", TAG("Days", "30") TAG("StorageClass", class))
#define RULES(rules) TAG("LifecycleConfiguration", rules)

Test(s3, rules_that_take_current_backups_away_are_found)
{
    static const char *const cases[][2] = {
        {RULES(""), ""},
        {RULES(RULE("Enabled", "", EXPIRE(TAG("Days", "3650")))), "expires"},
        {RULES(RULE("Enabled", "ppn/con", EXPIRE(TAG("Date", "2040-01-01T00:00:00Z")))), "expires"},
        {RULES(RULE("Enabled", "", TAG("AllVersionsExpiration", TAG("Days", "9")))), "expires"},
        {RULES(RULE("Enabled", "",
                    EXPIRE(TAG("ExpiredObjectDeleteMarker", "true")) OLD("Expiration", "90"))),
         ""},
        {RULES(RULE("Disabled", "", EXPIRE(TAG("Days", "3")))), ""},
        {RULES(RULE("Enabled", "ppn/locks/", EXPIRE(TAG("Days", "3")))), ""},
        {RULES(RULE("Enabled", "", TAG("Tag", TAG("Key", "scan")) EXPIRE(TAG("Days", "3")))), ""},
        {RULES(RULE("Enabled", "", MOVE("STANDARD_IA") MOVE("DEEP_ARCHIVE"))), "archives"},
        {RULES(RULE("Enabled", "ppn/data/", MOVE("GLACIER"))), "archives"},
        {RULES(RULE("Enabled", "", MOVE("GLACIER_IR"))), ""},
        {RULES(TAG("Rule", TAG("Action", "<Delete/>") TAG("Condition", TAG("Age", "3")))),
         "unreadable"},
        {"<LifecycleConfiguration><Rule>", "unreadable"}};

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct s3_lifecycle found = s3_lifecycle_read(input_string(cases[i][0]), "ppn/");
        cr_expect_eq(found.expires, strcmp(cases[i][1], "expires") == 0, "%zu", i);
        cr_expect_eq(found.archives, strcmp(cases[i][1], "archives") == 0, "%zu", i);
        cr_expect_eq(found.unreadable, strcmp(cases[i][1], "unreadable") == 0, "%zu", i);
    }
}

/* ---- policies ---- */

#define DENY(who, what, where) "{'Effect':'Deny'," who "," what "," where "}"
#define ANNA                   "'Principal':{'AWS':'anna'}"
#define BUCKET                 "'Resource':['arn:aws:s3:::b','arn:aws:s3:::b/*']"
#define LIMIT  DENY(ANNA, "'Action':['s3:GetBucketAcl','s3:deleteobjectv*']", BUCKET)
#define GUARD  "'Action':'s3:DeleteBucketPolicy'"
#define NO_TLS "'Condition':{'Bool':{'aws:SecureTransport':'false'}}"

static const struct {
    const char *statements;
    uint64_t removable;
} policies[] = {{"{'Effect':'Allow','Principal':'*','Action':'s3:*'," BUCKET "}", false},
                {DENY(ANNA, "'Action':'s3:GetObject'", BUCKET), false},
                {DENY("'Principal':'*'", "'Action':'s3:*'", BUCKET "," NO_TLS), false},
                {DENY(ANNA, "'NotAction':['s3:Get*','s3:PutObject']", BUCKET), false},
                {DENY("'NotPrincipal':{'AWS':'bob'}", "'Action':'s3:Delete*'", BUCKET), false},
                {LIMIT "," DENY(ANNA, GUARD, BUCKET), false},
                {LIMIT "," DENY("'Principal':{'AWS':['*']}", GUARD, "'Resource':'*'"), false},
                {LIMIT, true},
                {DENY(ANNA, "'NotAction':'s3:*Policy'", BUCKET), true},
                {LIMIT "," DENY("'Principal':{'AWS':'bob'}", GUARD, BUCKET), true},
                {LIMIT "," DENY("'NotPrincipal':{'AWS':'anna'}", GUARD, BUCKET), true},
                {LIMIT "," DENY(ANNA, GUARD, "'Resource':'arn:aws:s3:::b/*'"), true},
                {LIMIT "," DENY(ANNA, GUARD, "'NotResource':'arn:aws:s3:::b'"), true},
                {LIMIT "," DENY(ANNA, GUARD, BUCKET "," NO_TLS), true},
                {"not JSON", true}};
enum { POLICIES = sizeof(policies) / sizeof(policies[0]) };

static bool is_removable(const char *first, const char *second)
{
    char text[2048];

    (void)snprintf(text, sizeof(text), "{'Statement':[%s,%s]}", first, second);
    for (char *quote = text; (quote = strchr(quote, '\'')) != NULL;)
        *quote = '"';
    return s3_policy_is_removable(input_string(text), "b");
}

Test(s3, a_policy_that_limits_a_key_must_deny_that_key_its_deletion)
{
    for (size_t i = 0; i < POLICIES; i++)
        cr_expect_eq(is_removable(policies[i].statements, "{}"), policies[i].removable, "%zu", i);
}

Test(s3, the_order_of_statements_is_irrelevant_and_safe_policies_add_up_to_a_safe_one)
{
    for (size_t i = 0; i < (size_t)POLICIES * POLICIES; i++) {
        size_t a = i / POLICIES, b = i % POLICIES;
        bool removable = is_removable(policies[a].statements, policies[b].statements);
        cr_expect_eq(is_removable(policies[b].statements, policies[a].statements), removable);
        cr_expect(!removable || policies[a].removable || policies[b].removable, "%zu %zu", a, b);
    }
}

/* ---- addresses ---- */

Test(s3, amazon_is_reached_in_the_region_of_the_bucket)
{
    /* the host, the region, the host for PPN and rclone, and the host for restic if it is another */
    static const char *const cases[][4] = {
        {"s3.amazonaws.com", "", "s3.amazonaws.com"},
        {"s3.amazonaws.com", "eu-west-3", "s3.eu-west-3.amazonaws.com"},
        {"s3-us-west-2.amazonaws.com", "eu-west-3", "s3.eu-west-3.amazonaws.com"},
        {"s3.dualstack.us-east-1.amazonaws.com", "eu-west-3",
         "s3.dualstack.eu-west-3.amazonaws.com"},
        {"s3.amazonaws.com", "ca-west-1", "s3.ca-west-1.amazonaws.com",
         "s3.ca-west-1.amazonaws.com:443"},
        {"s3.amazonaws.com", "auto", "s3.amazonaws.com"},
        {"s3.amazonaws.com", "eu-x.example.org-1", "s3.amazonaws.com"},
        {"s3-fips.us-east-2.amazonaws.com", "us-east-2", "s3-fips.us-east-2.amazonaws.com"},
        {"s3.amazonaws.com.example.org", "ca-west-1", "s3.amazonaws.com.example.org"},
        {"nas:9000", "ca-west-1", "nas:9000"}};
    char url[S3_URL_TEXT], expected[S3_URL_TEXT], found[S3_URL_TEXT];

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        (void)snprintf(url, sizeof(url), "https://%s/b/ppn", cases[i][0]);
        (void)snprintf(expected, sizeof(expected), "https://%s", cases[i][2]);
        (void)s3_endpoint(url, cases[i][1], found);
        cr_expect_str_eq(found, expected);

        (void)snprintf(expected, sizeof(expected), "https://%s/b/ppn",
                       cases[i][cases[i][3] != NULL ? 3 : 0]);
        cr_expect_eq(s3_url_for_restic(url, cases[i][1], found), cases[i][3] != NULL);
        cr_expect_str_eq(found, expected);
    }
}

Test(s3, a_bucket_is_moved_from_the_host_name_to_the_path)
{
    static const char *const cases[][2] = {
        {"http://office.s3.example.test:9000/ppn", "http://s3.example.test:9000/office/ppn"},
        {"https://my.office.s3-eu.example.test/a/b", "https://s3-eu.example.test/my.office/a/b"},
        {"https://office.fsn1.example.test/ppn", "https://fsn1.example.test/office/ppn"},
        {"https://nas/a.b", ""},
        {"http://10.0.0.9:9000/ppn", ""}};

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char found[S3_URL_TEXT] = "";
        cr_expect_eq(s3_move_bucket_to_path(cases[i][0], found), cases[i][1][0] != '\0');
        cr_expect_str_eq(found, cases[i][1]);
    }
}
