// SPDX-License-Identifier: ISC
/* Each subject's rules, for two changes that did not know each other. */

#include <criterion/criterion.h>
#include <stdio.h>

#include "daemon/shared_kinds.h"
#include "lib/base/json.h"
#include "pool/shared/shared_conflicts.h"

/* Reads JSON with single quotes. */
static json_t *parse(const char *text)
{
    if (text == NULL)
        return NULL;

    char *copy = strdup(text);
    for (char *at = copy; (at = strchr(at, '\'')) != NULL;)
        *at = '"';
    json_t *value = json_loads(copy, 0, NULL);
    cr_assert_not_null(value, "%s", copy);
    free(copy);
    return value;
}

static struct shared_dot dot_of(uint8_t machine, uint64_t revision)
{
    return shared_dot(&(struct ppn_node_id){{machine}}, revision);
}

/* Returns `base` with the keys of `patch`, or NULL for a removal. */
static json_t *patched(const json_t *base, const char *patch)
{
    json_auto_t *keys = parse(patch);
    json_t *value = keys == NULL ? NULL : base != NULL ? json_deep_copy(base) : json_object();
    (void)json_object_update(value, keys);
    return value;
}

static struct shared_version changed(const struct shared_rules *rules,
                                     const struct shared_version *base, const char *patch,
                                     struct shared_dot dot)
{
    json_auto_t *value = patched(base->value, patch);
    struct shared_version version;
    cr_assert(shared_change(rules, base, base->value, value, &dot, &version));
    return version;
}

/* A record that 0.6.0 wrote. */
static struct shared_version without_history(const char *value, struct shared_dot dot)
{
    return (struct shared_version){parse(value), shared_history_read(NULL, &dot)};
}

#define PERSON "{'name':'anna','vms':['a','b'],'operate':['a'],'teams':['s'],'pcs':[]}"
#define TEAM   "{'name':'sales','vms':['a','b'],'operate':['a'],'pcs':['p','q']}"
#define PC     "{'name':'desk','address':'10.0.0.2','mac':'a','ports':[22,3389]}"
#define SCHEDULE                                                                                   \
    "{'version':1,'place':'nas','other_place':'','since_unix_ms':1,'second_place':'',"             \
    "'every':'day','at':'02:00','keep':'7d','waiting':null}"
#define WAITING                                                                                    \
    "{'version':1,'place':'nas','every':'day','keep':'7d','waiting':{'keep':'1d','every':'day'}}"
#define BUCKET "{'location':'nas','password':'p','s3_key_id':'1','s3_secret':'1'}"
#define DATED  "{'location':'nas','credentials_unix_ms':5}"
#define VPN    "{'key':'k','address':'10.0.0.2','bits':24,'host':'','port':1}"

/* The changes and the result are patches of `base`, and NULL is a removal. `conflict` is NULL if
 * none is reported. */
static const struct example {
    const char *name, *base, *earlier, *later, *result, *conflict;
} examples[] = {
    {"person/1", PERSON, "{'vms':['a']}", "{'name':'A'}", "{'name':'A','vms':['a']}", NULL},
    {"person/1", PERSON, "{'name':'A'}", "{'name':'A'}", "{'name':'A'}", NULL},
    {"person/1", PERSON, "{'name':'A'}", "{'name':'B'}", "{'name':'B'}", "['name']"},
    {"person/1", PERSON, "{'vms':['a']}", "{'operate':['a','b']}", "{'vms':['a']}",
     "['access to VMs']"},
    {"person/1", PERSON, NULL, "{'name':'A'}", NULL, "[]"},
    {"person/1", PERSON, "{'name':'A'}", NULL, NULL, "[]"},
    {"person/1", PERSON, NULL, NULL, NULL, NULL},
    {"person/1", PERSON, "{'teams':[]}", "{'teams':['s','t']}", "{'teams':['t']}", NULL},
    {"team/1", TEAM, "{'vms':['a']}", "{'name':'S'}", "{'name':'S','vms':['a']}", NULL},
    {"team/1", TEAM, "{'pcs':['p']}", "{'pcs':['q']}", "{'pcs':[]}", NULL},
    {"pc/1", PC, "{'ports':[3389]}", "{'ports':[22,445,3389]}", "{'ports':[3389]}", "['ports']"},
    {"pc/1", PC, "{'mac':'b'}", "{'address':'10.0.0.3'}", "{'address':'10.0.0.3'}", "['address']"},
    {"pc/1", PC, NULL, "{'name':'A'}", NULL, "[]"},
    {"team/1", TEAM, NULL, "{'vms':['a','b','c']}", NULL, "[]"},
    {"backup-schedule", SCHEDULE, "{'keep':'all'}", "{'at':'04:00'}", "{'keep':'all','at':'04:00'}",
     NULL},
    {"backup-schedule", SCHEDULE, "{'keep':'2d'}", "{'every':'week'}",
     "{'keep':'2d','every':'week'}", NULL},
    {"backup-schedule", SCHEDULE, "{'keep':'3d,4w'}", "{'keep':'9d'}", "{'keep':'9d,4w'}",
     "['backups to keep']"},
    {"backup-schedule", SCHEDULE, "{'every':'week'}", "{'every':'hour'}", "{'every':'week'}",
     "['interval']"},
    {"backup-schedule", SCHEDULE, "{'keep':'all'}", "{'waiting':{'keep':'1d'}}", "{'keep':'all'}",
     "['backups to keep']"},
    {"backup-schedule", WAITING, "{'waiting':null}", "{'waiting':null,'keep':'1d'}",
     "{'waiting':null}", "['backups to keep']"},
    {"backup-schedule", SCHEDULE, "{'other_place':'b'}", "{'place':'s3'}", "{'place':'s3'}",
     "['destination']"},
    {"backup-schedule", SCHEDULE, "{'second_place':'s3'}", "{'place':'s3'}", "{'place':'s3'}",
     "['second destination']"},
    {"backup-schedule", SCHEDULE, NULL, "{'keep':'1d'}", NULL, "[]"},
    {"backup-last-schedule", SCHEDULE, "{'keep':'9d'}", "{'keep':'1d'}", "{'keep':'9d'}", NULL},
    {"backup-place/1", BUCKET, "{'s3_key_id':'2'}", "{'s3_secret':'3'}", "{'s3_secret':'3'}", "[]"},
    {"backup-place/1", BUCKET, "{'s3_secret':'3'}", NULL, "{'s3_secret':'3'}", "[]"},
    {"backup-place/1", DATED, "{'s3_secret':'2','credentials_unix_ms':20}", "{'ca':'c'}",
     "{'s3_secret':'2','credentials_unix_ms':20}", "[]"},
    {"backup-place/1", DATED, "{'encrypted':'a','credentials_unix_ms':20}", "{'encrypted':'b'}",
     "{'encrypted':'a','credentials_unix_ms':20}", "[]"},
    {"backup-place/1", DATED, "{'s3_secret':'2','credentials_unix_ms':20}", "{'encrypted':'b'}",
     "{'s3_secret':'2','credentials_unix_ms':20}", "[]"},
    {"backup-place/1", DATED, "{'encrypted':'a'}", "{'ca':'c'}", "{'encrypted':'a'}", "[]"},
    {"backup-place/1", DATED, "{'ca':'b'}", "{'ca':'c'}", "{'ca':'c'}", "[]"},
    /* The earlier change has no date, like one by 0.6.0, so it may have replaced the keys. */
    {"backup-place/1", BUCKET, "{'s3_secret':'2'}", "{'ca':'c','credentials_unix_ms':1}",
     "{'s3_secret':'2'}", "[]"},
    {"vpn/config", VPN, "{'address':'10.0.0.3'}", "{'host':'h'}",
     "{'address':'10.0.0.3','host':'h'}", NULL},
    {"vpn/config", VPN, "{'host':'h'}", "{'key':'new'}", "{'key':'new'}", "[]"},
    {"vpn/config", VPN, "{'key':'new'}", "{'host':'h'}", "{'key':'new'}", "[]"},
    {"https/page", NULL, "{'http':false}", "{'http':true}", "{'http':false}", "['plain HTTP']"},
    {"annotations/1", NULL, "{'of':'1','notes':'x'}", "{'of':'1','keyboard':'de'}",
     "{'of':'1','notes':'x','keyboard':'de'}", NULL},
    {"annotations/1", "{'of':'1'}", "{'notes':'x'}", "{'notes':'y'}", "{'notes':'x\\n\\ny'}",
     "['notes']"},
    {"annotations/1", "{'of':'1'}", "{'notes':'x y'}", "{'notes':'y'}", "{'notes':'x y'}",
     "['notes']"},
    {"undeclared", "{'a':1,'b':1}", "{'a':2}", "{'b':2}", "{'b':2}", "[]"},
    {"undeclared", "{'a':1}", NULL, "{'a':2}", NULL, "[]"},
    {"undeclared", "{'a':1}", "{'a':2}", "{'a':2}", "{'a':2}", NULL}};

static void check(size_t index, const struct shared_version *higher,
                  const struct shared_version *lower, const json_t *expected)
{
    const struct shared_rules *rules = shared_rules_of(node_shared_kinds, examples[index].name);
    json_auto_t *conflict = NULL, *titles = parse(examples[index].conflict);
    struct shared_version merged;
    cr_assert(shared_merge(rules, higher, lower, &merged, &conflict));
    cr_expect(merged.value == expected || json_equal(merged.value, expected), "example %zu", index);
    cr_expect(conflict == titles || json_equal(conflict, titles), "conflict of example %zu", index);
    cr_expect(shared_includes(rules, &merged, higher) && shared_includes(rules, &merged, lower));
    shared_version_free(&merged);
}

Test(rules, two_changes_merge_alike_in_both_orders)
{
    for (size_t i = 0; i < sizeof(examples) / sizeof(examples[0]); i++) {
        const struct example *example = &examples[i];
        const struct shared_rules *rules = shared_rules_of(node_shared_kinds, example->name);
        struct shared_version base = example->base != NULL
                                         ? without_history(example->base, dot_of(1, 10))
                                         : (struct shared_version){};
        struct shared_version earlier = changed(rules, &base, example->earlier, dot_of(1, 20));
        struct shared_version later = changed(rules, &base, example->later, dot_of(2, 30));
        json_auto_t *expected = patched(base.value, example->result);
        check(i, &later, &earlier, expected);
        check(i, &earlier, &later, expected);
        shared_version_free(&base);
        shared_version_free(&earlier);
        shared_version_free(&later);
    }
}

Test(rules, an_older_release_replaces_earlier_changes_but_brings_no_person_back)
{
    const struct shared_rules *rules = shared_rules_of(node_shared_kinds, "person/1");
    struct shared_version base = without_history(PERSON, dot_of(1, 10)), merged;
    struct shared_version renamed = changed(rules, &base, "{'name':'A'}", dot_of(1, 20));
    struct shared_version removed = changed(rules, &base, NULL, dot_of(1, 20));
    struct shared_version old = without_history(PERSON, dot_of(2, 30));
    json_auto_t *conflict = NULL;
    cr_expect(shared_includes(rules, &old, &renamed));
    cr_assert(shared_merge(rules, &old, &removed, &merged, &conflict));
    cr_expect(merged.value == NULL && conflict != NULL);

    struct shared_version *versions[] = {&base, &renamed, &removed, &old, &merged};
    for (size_t i = 0; i < sizeof(versions) / sizeof(versions[0]); i++)
        shared_version_free(versions[i]);
}

Test(rules, an_older_release_does_not_replace_an_encrypted_password)
{
    const struct shared_rules *rules = shared_rules_of(node_shared_kinds, "backup-place/1");
    struct shared_version clear = without_history(BUCKET, dot_of(1, 10)), merged;
    struct shared_version encrypted = without_history("{'encrypted':'ab'}", dot_of(1, 10));
    struct shared_version old = without_history("{'password':'new'}", dot_of(2, 30));
    struct shared_version forgotten = changed(rules, &encrypted, NULL, dot_of(1, 20));
    struct shared_version added = changed(rules, &forgotten, BUCKET, dot_of(1, 25));
    json_auto_t *conflict = NULL;
    cr_expect(shared_includes(rules, &encrypted, &clear) && shared_includes(rules, &old, &clear));
    cr_expect(shared_includes(rules, &added, &encrypted));

    cr_assert_not(shared_includes(rules, &old, &encrypted));
    cr_assert(shared_merge(rules, &old, &encrypted, &merged, &conflict));
    cr_expect(json_equal(merged.value, encrypted.value) && conflict != NULL);
    cr_expect(shared_includes(rules, &merged, &old));

    struct shared_version *versions[] = {&clear, &encrypted, &old, &forgotten, &added, &merged};
    for (size_t i = 0; i < sizeof(versions) / sizeof(versions[0]); i++)
        shared_version_free(versions[i]);
}

static void grant(struct shared_version *person, uint8_t machine, uint32_t first, uint32_t count)
{
    json_auto_t *value = parse("{'name':'anna','vms':[],'operate':[]}");
    struct shared_dot dot = dot_of(machine, 1 + first);
    struct shared_version next;
    for (uint32_t i = first; i < first + count; i++)
        json_array_append_new(json_object_get(value, "vms"), json_sprintf("%036u", i));
    cr_assert(shared_change(shared_rules_of(node_shared_kinds, "person/1"), person, person->value,
                            value, &dot, &next));
    shared_version_free(person);
    *person = next;
}

Test(rules, a_person_and_their_history_stay_within_their_limits)
{
    struct shared_version a = {}, b = {}, merged;
    json_auto_t *conflict = NULL;
    for (uint32_t first = 0; first < 640; first += 64)
        grant(&a, 1, first, 64);
    cr_expect_eq(json_object_size(json_object_get(a.history, "fields")), SHARED_HISTORY_FIELDS_MAX);

    grant(&b, 2, 1000, 64);
    cr_assert(
        shared_merge(shared_rules_of(node_shared_kinds, "person/1"), &b, &a, &merged, &conflict));
    cr_expect_eq(json_array_size(json_object_get(merged.value, "vms")), 64);
    cr_expect_eq(json_array_size(conflict), 1);
    shared_version_free(&a);
    shared_version_free(&b);
    shared_version_free(&merged);
}

Test(rules, a_history_that_is_malformed_or_claims_the_future_is_ignored)
{
    static const char *const histories[] = {
        "[]",
        "{'seen':{'010000000000':11},'last':{'010000000000':10},'fields':{},'rest':{}}",
        "{'seen':{},'floor':11,'last':{'010000000000':10},'fields':{},'rest':{}}",
        "{'seen':{},'last':{'010000000000':10},'fields':{},'rest':{}}",
        "{'seen':{'010000000000':10},'last':{},'fields':{},'rest':{}}",
        "{'seen':{'010000000000':10},'last':{'010000000000':10},'fields':{'a':7},'rest':{}}"};
    struct shared_dot dot = dot_of(1, 10);
    json_auto_t *none = shared_history_read(NULL, &dot);
    for (size_t i = 0; i < sizeof(histories) / sizeof(histories[0]); i++) {
        json_auto_t *carried = parse(histories[i]), *read = shared_history_read(carried, &dot);
        cr_expect(json_equal(read, none), "%s", histories[i]);
    }
}

Test(rules, the_notes_of_conflicts_are_limited_and_keep_earlier_fields)
{
    struct shared_version version = without_history(PERSON, dot_of(1, 10));
    json_t *notes = NULL;
    for (uint32_t i = 0; i < SHARED_CONFLICTS_MAX + 10; i++) {
        char name[32];
        (void)snprintf(name, sizeof(name), "person/%u", i < SHARED_CONFLICTS_MAX + 5 ? i : 1000);
        json_auto_t *titles = json_pack("[o]", json_sprintf("%u", i)), *before = notes;
        notes = shared_conflicts_add(
            before, &(struct shared_conflict){name, shared_rules_of(node_shared_kinds, name),
                                              &version, &version, &version, titles});
    }

    const json_t *newest = NULL;
    for (const char *id = NULL; shared_next_key(notes, &id);)
        newest = json_object_get(notes, id);
    cr_expect_eq(json_object_size(notes), SHARED_CONFLICTS_MAX);
    cr_expect_eq(json_array_size(json_object_get(newest, "fields")), 5);
    cr_expect_str_eq(ppn_json_text(newest, "subject"), "anna");
    json_decref(notes);
    shared_version_free(&version);
}
