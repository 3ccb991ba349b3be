// SPDX-License-Identifier: ISC
#include "pool/shared/shared_history.h"

#include "lib/base/json.h"

bool shared_next_key(const json_t *object, const char **key)
{
    json_t *keys = (json_t *)object;
    *key = json_object_iter_key(*key == NULL
                                    ? json_object_iter(keys)
                                    : json_object_iter_next(keys, json_object_key_to_iter(*key)));
    return *key != NULL;
}

struct shared_dot shared_dot(const struct ppn_node_id *node, uint64_t revision)
{
    struct shared_dot dot = {.revision = revision < INT64_MAX ? revision : INT64_MAX};
    ppn_hex(node->bytes, SHARED_NODE_DIGITS / 2, dot.node);
    return dot;
}

json_t *shared_dots(const struct shared_dot *dot)
{
    return json_pack("{sI}", dot->node, (json_int_t)dot->revision);
}

uint64_t shared_dots_newest(const json_t *dots)
{
    uint64_t newest = 0;
    for (const char *node = NULL; shared_next_key(dots, &node);) {
        if (ppn_json_count(dots, node) > newest)
            newest = ppn_json_count(dots, node);
    }
    return newest;
}

/* Adds a dot, unless the set has a later one of that machine. */
static bool add_dot(json_t *dots, const char *node, json_t *revision)
{
    return (uint64_t)json_integer_value(revision) <= ppn_json_count(dots, node) ||
           json_object_set(dots, node, revision) == 0;
}

json_t *shared_dots_union(const json_t *a, const json_t *b)
{
    json_auto_t *both = a != NULL ? json_copy((json_t *)a) : json_object();
    for (const char *node = NULL; shared_next_key(b, &node);) {
        json_t *revision = json_object_get(b, node);
        if (!add_dot(both, node, revision))
            return NULL;
    }
    return json_incref(both);
}

/* ---- reading ---- */

static bool are_dots(const json_t *dots, uint64_t revision_max)
{
    for (const char *node = NULL; shared_next_key(dots, &node);) {
        if (strlen(node) != SHARED_NODE_DIGITS || ppn_json_count(dots, node) == 0)
            return false;
    }
    return json_is_object(dots) && shared_dots_newest(dots) <= revision_max;
}

/* No revision may be above the record's own. Otherwise the record would claim to include future
 * changes, and a history must include the changes that it lists. */
static bool is_valid(const json_t *history, uint64_t revision)
{
    const json_t *last = json_object_get(history, "last"), *rest = json_object_get(history, "rest");
    json_t *fields = json_object_get(history, "fields");
    if (!are_dots(json_object_get(history, "seen"), revision) ||
        ppn_json_count(history, "floor") > revision)
        return false;

    for (const char *field = NULL; shared_next_key(fields, &field);) {
        json_t *dots = json_object_get(fields, field);
        if (!are_dots(dots, revision) || !shared_history_has_all(history, dots))
            return false;
    }
    return json_is_object(fields) && are_dots(last, revision) && json_object_size(last) > 0 &&
           are_dots(rest, revision) && shared_history_has_all(history, last) &&
           shared_history_has_all(history, rest);
}

json_t *shared_history_read(const json_t *carried, const struct shared_dot *signed_as)
{
    json_auto_t *own = shared_dots(signed_as);
    if (!is_valid(carried, signed_as->revision))
        return json_pack("{sO sI sO s{} sO}", "seen", own, "floor", (json_int_t)signed_as->revision,
                         "last", own, "fields", "rest", own);

    /* An older member passes on a removal without its history. Its own dot then stands for it, so
     * later records must include that dot, even if it only marks a merge. */
    json_auto_t *history = json_copy((json_t *)carried);
    return own != NULL && ppn_json_put(history, "seen",
                                       shared_dots_union(json_object_get(carried, "seen"), own))
               ? json_incref(history)
               : NULL;
}

static bool shared_history_has(const json_t *history, const char *node, uint64_t revision)
{
    return revision <= ppn_json_count(history, "floor") ||
           revision <= ppn_json_count(json_object_get(history, "seen"), node);
}

bool shared_history_has_all(const json_t *history, const json_t *dots)
{
    for (const char *node = NULL; shared_next_key(dots, &node);) {
        if (!shared_history_has(history, node, ppn_json_count(dots, node)))
            return false;
    }
    return true;
}

json_t *shared_history_field(const json_t *history, const char *field)
{
    json_t *dots = json_object_get(json_object_get(history, "fields"), field);
    return dots != NULL ? dots : json_object_get(history, "rest");
}

/* ---- joining ---- */

/* A change was replaced if the other history includes it, but no longer lists it as the newest. */
static bool add_unreplaced(json_t *newest, const json_t *own, const json_t *other,
                           const json_t *in_other)
{
    for (const char *node = NULL; shared_next_key(own, &node);) {
        json_t *revision = json_object_get(own, node);
        bool replaced = shared_history_has(other, node, ppn_json_count(own, node)) &&
                        ppn_json_count(in_other, node) != ppn_json_count(own, node);
        if (!replaced && !add_dot(newest, node, revision))
            return false;
    }
    return true;
}

/* `in_a` and `in_b` are the newest changes of one thing in two histories. Returns those that the
 * other history has not replaced. */
static json_t *shared_history_newest(const json_t *a, const json_t *in_a, const json_t *b,
                                     const json_t *in_b)
{
    json_auto_t *newest = json_object();
    return add_unreplaced(newest, in_a, b, in_b) && add_unreplaced(newest, in_b, a, in_a)
               ? json_incref(newest)
               : NULL;
}

/* Adds the fields that `a` lists. */
static bool join_fields(json_t *fields, const json_t *a, const json_t *b)
{
    for (const char *field = NULL; shared_next_key(json_object_get(a, "fields"), &field);) {
        json_t *dots = json_object_get(json_object_get(a, "fields"), field);
        if (!ppn_json_put(fields, field,
                          shared_history_newest(a, dots, b, shared_history_field(b, field))))
            return false;
    }
    return true;
}

static json_t *join_key(const json_t *a, const json_t *b, const char *key)
{
    return shared_history_newest(a, json_object_get(a, key), b, json_object_get(b, key));
}

json_t *shared_history_join(const json_t *a, const json_t *b)
{
    uint64_t floor_a = ppn_json_count(a, "floor"), floor_b = ppn_json_count(b, "floor");
    json_auto_t *fields = json_object(), *last = join_key(a, b, "last");
    if (last == NULL || !join_fields(fields, a, b) || !join_fields(fields, b, a))
        return NULL;

    /* If each history claims to have replaced the other, neither is dropped. */
    return json_pack("{so sI so sO so}", "seen",
                     shared_dots_union(json_object_get(a, "seen"), json_object_get(b, "seen")),
                     "floor", (json_int_t)(floor_a > floor_b ? floor_a : floor_b), "last",
                     json_object_size(last) > 0 ? json_incref(last)
                                                : shared_dots_union(json_object_get(a, "last"),
                                                                    json_object_get(b, "last")),
                     "fields", fields, "rest", join_key(a, b, "rest"));
}
