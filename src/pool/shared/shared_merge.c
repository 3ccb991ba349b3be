// SPDX-License-Identifier: ISC
#include "pool/shared/shared_merge.h"

#include "lib/base/assert.h"
#include "lib/base/json.h"

void shared_version_free(struct shared_version *version)
{
    json_decref(version->value);
    json_decref(version->history);
    *version = (struct shared_version){};
}

static bool is_same(const json_t *a, const json_t *b)
{
    return a == b || json_equal(a, b);
}

/* Takes ownership of both. Returns false if either is missing because memory ran out. */
static bool finish(struct shared_version *result, bool removed, json_t *value, json_t *history)
{
    *result = (struct shared_version){value, history};
    if (history != NULL && (removed || value != NULL))
        return true;

    shared_version_free(result);
    return false;
}

/* ---- a value as a flat object of fields, in which each member of a set is "KEY/MEMBER" ---- */

static const struct shared_field *rule_of(const struct shared_rules *rules, const char *field)
{
    static const struct shared_field by_default;
    for (const struct shared_field *rule = rules->fields; rule->key != NULL; rule++) {
        size_t size = strlen(rule->key);
        if (strncmp(field, rule->key, size) == 0 &&
            (field[size] == '\0' || (rule->set && field[size] == '/')))
            return rule;
    }
    return &by_default;
}

static bool add_members(json_t *fields, const char *key, const json_t *list)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        json_t *member = json_array_get(list, i);
        if (!json_is_string(member))
            continue;

        json_auto_t *field = json_pack("s++", key, "/", json_string_value(member));
        if (json_object_set(fields, json_string_value(field), member) != 0)
            return false;
    }
    return true;
}

static json_t *flatten(const struct shared_rules *rules, const json_t *value)
{
    json_auto_t *fields = json_object();
    for (const char *key = NULL; shared_next_key(value, &key);) {
        json_t *item = json_object_get(value, key);
        if (rule_of(rules, key)->set ? !add_members(fields, key, item)
                                     : json_object_set(fields, key, item) != 0)
            return NULL;
    }
    return json_incref(fields);
}

static json_t *unflatten(const struct shared_rules *rules, json_t *fields)
{
    json_auto_t *value = json_object();
    for (const struct shared_field *rule = rules->fields; rule->key != NULL; rule++) {
        if (rule->set && !ppn_json_put(value, rule->key, json_array()))
            return NULL;
    }

    for (const char *field = NULL; shared_next_key(fields, &field);) {
        json_t *item = json_object_get(fields, field);
        const struct shared_field *rule = rule_of(rules, field);
        if (rule->set ? json_array_append(json_object_get(value, rule->key), item) != 0
                      : json_object_set(value, field, item) != 0)
            return NULL;
    }
    return json_incref(value);
}

/* Returns an object whose keys are the fields in which the two differ. */
static json_t *differences(json_t *a, json_t *b)
{
    json_auto_t *fields = json_copy(a);
    if (json_object_update(fields, b) != 0)
        return NULL;

    for (const char *field = NULL; shared_next_key(a, &field);) {
        json_t *item = json_object_get(a, field);
        if (json_equal(item, json_object_get(b, field)))
            (void)json_object_del(fields, field);
    }
    return json_incref(fields);
}

/* Sets the field, or deletes it if `item` is NULL. */
static bool assign(json_t *fields, const char *field, json_t *item)
{
    if (item != NULL)
        return json_object_set(fields, field, item) == 0;

    (void)json_object_del(fields, field);
    return true;
}

static bool merges_by_field(const struct shared_rules *rules, const json_t *a, const json_t *b)
{
    return rules->fields != NULL && json_is_object(a) && json_is_object(b) &&
           (rules->identity == NULL ||
            is_same(json_object_get(a, rules->identity), json_object_get(b, rules->identity)));
}

/* ---- a change ---- */

static void forget_oldest(json_t *dots_by_field, const json_t *fields)
{
    while (json_object_size(dots_by_field) > SHARED_HISTORY_FIELDS_MAX) {
        const char *oldest = NULL;
        uint64_t oldest_revision = UINT64_MAX;
        for (const char *field = NULL; shared_next_key(dots_by_field, &field);) {
            json_t *dots = json_object_get(dots_by_field, field);
            if (json_object_get(fields, field) == NULL &&
                shared_dots_newest(dots) < oldest_revision) {
                oldest = field;
                oldest_revision = shared_dots_newest(dots);
            }
        }
        if (oldest == NULL)
            return;
        (void)json_object_del(dots_by_field, oldest);
    }
}

static bool mark(const struct shared_field *rule, json_t *dots_by_field, const char *field,
                 json_t *own)
{
    for (size_t i = 0; i < SHARED_WITH_MAX && rule->with[i] != NULL; i++) {
        if (json_object_set(dots_by_field, rule->with[i], own) != 0)
            return false;
    }
    return json_object_set(dots_by_field, field, own) == 0;
}

/* Applies the differences between `read` and `value` to `head`, marks them with the dots `own`, and
 * returns the result. */
static json_t *change_fields(const struct shared_rules *rules, const json_t *head,
                             const json_t *read, const json_t *value, json_t *dots_by_field,
                             json_t *own)
{
    json_auto_t *before = flatten(rules, read), *after = flatten(rules, value);
    json_auto_t *fields = flatten(rules, head), *changed = differences(before, after);
    if (fields == NULL || changed == NULL)
        return NULL;

    for (const char *field = NULL; shared_next_key(changed, &field);) {
        if (!assign(fields, field, json_object_get(after, field)) ||
            !mark(rule_of(rules, field), dots_by_field, field, own))
            return NULL;
    }
    forget_oldest(dots_by_field, fields);
    if (is_same(head, read))
        return json_deep_copy(value);

    json_t *result = unflatten(rules, fields);
    if (result != NULL && rules->repair != NULL)
        (void)rules->repair(result);
    return result;
}

bool shared_change(const struct shared_rules *rules, const struct shared_version *head,
                   const json_t *read, const json_t *value, const struct shared_dot *dot,
                   struct shared_version *changed)
{
    const json_t *old = head->history;
    json_auto_t *own = shared_dots(dot), *empty = json_object();
    bool is_new = old == NULL;
    /* The first version lists its fields, so that two machines can each create some of them. Any
     * other value that is not merged by field replaces all fields, including the unlisted ones. */
    bool by_field = is_new ? rules->fields != NULL && json_is_object(value)
                           : merges_by_field(rules, head->value, value);
    json_auto_t *dots_by_field =
        by_field && !is_new ? json_copy(json_object_get(old, "fields")) : json_object();
    if (own == NULL || dots_by_field == NULL)
        return finish(changed, false, NULL, NULL);

    json_t *result = by_field ? change_fields(rules, head->value, read, value, dots_by_field, own)
                              : json_deep_copy(value);
    json_t *rest = !by_field ? own : is_new ? empty : json_object_get(old, "rest");
    return finish(changed, value == NULL, result,
                  json_pack("{so sI sO sO sO}", "seen",
                            shared_dots_union(json_object_get(old, "seen"), own), "floor",
                            (json_int_t)ppn_json_count(old, "floor"), "last", own, "fields",
                            dots_by_field, "rest", rest));
}

/* ---- a merge ---- */

static json_t *last_of(const struct shared_version *version)
{
    return json_object_get(version->history, "last");
}

static bool prevails(const struct shared_rules *rules, const json_t *value, const json_t *other)
{
    return rules->prevailing != NULL && json_object_get(value, rules->prevailing) != NULL &&
           other != NULL && json_object_get(other, rules->prevailing) == NULL;
}

/* Whether the newest change is from a record that carried no history. */
static bool ends_without_history(const struct shared_version *version)
{
    return shared_dots_newest(last_of(version)) <= ppn_json_count(version->history, "floor");
}

bool shared_includes(const struct shared_rules *rules, const struct shared_version *version,
                     const struct shared_version *other)
{
    if (other->history == NULL)
        return true;
    if (rules->removal == SHARED_REMOVAL_IS_FINAL && other->value == NULL && version->value != NULL)
        return false;
    if (prevails(rules, other->value, version->value) && ends_without_history(version))
        return false;
    return shared_history_has_all(version->history, last_of(other));
}

struct merging {
    const struct shared_rules *rules;
    const struct shared_version *higher, *lower;
    json_t *titles; /* of the fields in conflict */
    bool conflict;
};

static bool note_conflict(struct merging *merging, const char *title)
{
    merging->conflict |= title != NULL;
    return title == NULL || ppn_json_has(merging->titles, title) ||
           json_array_append_new(merging->titles, json_string(title)) == 0;
}

/* `fields` has the values of the higher version, and `low` is the lower version's value. */
static bool merge_field(struct merging *merging, json_t *fields, const char *field, json_t *low)
{
    const struct shared_field *rule = rule_of(merging->rules, field);
    const json_t *high_dots = shared_history_field(merging->higher->history, field);
    const json_t *low_dots = shared_history_field(merging->lower->history, field);
    bool high_is_news = !shared_history_has_all(merging->lower->history, high_dots);
    bool low_is_news = !shared_history_has_all(merging->higher->history, low_dots);
    json_t *high = json_object_get(fields, field);
    if (high_is_news != low_is_news)
        return high_is_news || assign(fields, field, low);

    /* Either both sides changed it, or both know all changes and resolved them differently. The
     * second case was reported when they did so. */
    if (high_is_news && !note_conflict(merging, rule->key != NULL ? rule->title : field))
        return false;
    if (high == NULL || low == NULL)
        return assign(fields, field, rule->set ? NULL : high != NULL ? high : low);

    bool low_is_later = shared_dots_newest(low_dots) > shared_dots_newest(high_dots);
    json_t *later = low_is_later ? low : high, *earlier = low_is_later ? high : low;
    return ppn_json_put(fields, field,
                        rule->choose != NULL ? rule->choose(later, earlier) : json_incref(later));
}

static json_t *merge_fields(struct merging *merging)
{
    const struct shared_rules *rules = merging->rules;
    json_auto_t *fields = flatten(rules, merging->higher->value);
    json_auto_t *low = flatten(rules, merging->lower->value), *different = differences(fields, low);
    if (different == NULL)
        return NULL;

    for (const char *field = NULL; shared_next_key(different, &field);) {
        if (!merge_field(merging, fields, field, json_object_get(low, field)))
            return NULL;
    }
    json_auto_t *value = unflatten(rules, fields);
    if (value != NULL && rules->repair != NULL && !note_conflict(merging, rules->repair(value)))
        return NULL;
    return json_incref(value);
}

/* Returns 0 if the value has none. */
static uint64_t date_of(const struct shared_rules *rules, const struct shared_version *version)
{
    return rules->credentials_date != NULL ? ppn_json_count(version->value, rules->credentials_date)
                                           : 0;
}

/* Between two identities, only the change of the identity counts, so that an edit of another field
 * cannot bring back a key that was replaced. */
static uint64_t revision_of(const struct shared_rules *rules, const struct shared_version *version)
{
    if (date_of(rules, version) != 0)
        return date_of(rules, version);
    return shared_dots_newest(rules->identity != NULL && version->value != NULL
                                  ? shared_history_field(version->history, rules->identity)
                                  : last_of(version));
}

/* Chooses between two versions that cannot be merged by field. */
static const struct shared_version *choose_version(const struct merging *merging)
{
    const struct shared_version *higher = merging->higher, *lower = merging->lower;
    uint64_t high = date_of(merging->rules, higher), low = date_of(merging->rules, lower);
    if (high != 0 && low != 0 && high != low)
        return low > high ? lower : higher;
    if (prevails(merging->rules, higher->value, lower->value))
        return higher;
    if (prevails(merging->rules, lower->value, higher->value))
        return lower;
    if ((higher->value == NULL) != (lower->value == NULL))
        return (lower->value != NULL) == (merging->rules->removal == SHARED_REMOVAL_LOSES) ? lower
                                                                                           : higher;

    high = revision_of(merging->rules, higher);
    low = revision_of(merging->rules, lower);
    if (high != low)
        return low > high ? lower : higher;
    return shared_dots_newest(last_of(lower)) > shared_dots_newest(last_of(higher)) ? lower
                                                                                    : higher;
}

/* The fields come from one version, so their dots must too. */
static bool take_version(const struct shared_version *winner, json_t *history,
                         struct shared_version *merged)
{
    bool done =
        json_object_set(history, "fields", json_object_get(winner->history, "fields")) == 0 &&
        json_object_set(history, "rest", json_object_get(winner->history, "rest")) == 0;
    return finish(merged, winner->value == NULL, json_incref(winner->value),
                  done ? json_incref(history) : NULL);
}

bool shared_merge(const struct shared_rules *rules, const struct shared_version *higher,
                  const struct shared_version *lower, struct shared_version *merged,
                  json_t **conflict)
{
    PPN_ASSERT(!shared_includes(rules, higher, lower));
    json_auto_t *history = shared_history_join(higher->history, lower->history);
    json_auto_t *titles = json_array();
    struct merging merging = {rules, higher, lower, titles, false};
    bool done;
    if (history == NULL || titles == NULL) {
        done = finish(merged, false, NULL, NULL);
    } else if (shared_includes(rules, lower, higher)) {
        done = take_version(lower, history, merged);
    } else if (merges_by_field(rules, higher->value, lower->value)) {
        done = finish(merged, false, merge_fields(&merging), json_incref(history));
    } else {
        merging.conflict = !is_same(higher->value, lower->value);
        done = take_version(choose_version(&merging), history, merged);
    }

    PPN_ASSERT(!done || shared_history_has_all(merged->history, last_of(higher)));
    PPN_ASSERT(!done || shared_includes(rules, merged, lower));
    *conflict = done && merging.conflict && !rules->quiet ? json_incref(titles) : NULL;
    return done;
}
