// SPDX-License-Identifier: ISC
#include "services/app/core/answer.h"

#include "lib/base/json.h"
#include "lib/input/file_name.h"
#include "lib/input/text.h"

enum type { WORD, TEXT, COUNT, FLAG, SCALAR, OBJECT };

/* The keys of an object end with {0}. The name "*" stands for all further words. */
struct key {
    const char *name;
    enum type type;
    bool required, list;
    bool added;             /* added after 0.4.0, so older recipes may use the name differently */
    const struct key *keys; /* the keys of an OBJECT */
};

// clang-format off
#define MAY(key, kind)   {.name = (key), .type = (kind)}
#define MUST(key, kind)  {.name = (key), .type = (kind), .required = true}
#define ONE(key, inner)  {.name = (key), .type = OBJECT, .keys = (inner)}
#define LIST(key, inner) {.name = (key), .type = OBJECT, .keys = (inner), .list = true}
#define WORDS(key)       {.name = (key), .type = WORD, .list = true}

#define ADDED(key, kind)       {.name = (key), .type = (kind), .added = true}
#define ADDED_ONE(key, inner)  {.name = (key), .type = OBJECT, .keys = (inner), .added = true}
#define ADDED_LIST(key, inner) {.name = (key), .type = OBJECT, .keys = (inner), .list = true, .added = true}

static const struct key
    fact_keys[] = {MUST("name", WORD), MAY("label", TEXT), MAY("type", WORD), MAY("value", SCALAR), {0}},
    rights_keys[] = {MAY("*", WORD), {0}},
    entry_keys[] = {MUST("kind", WORD), MUST("name", TEXT), MAY("everyone", WORD), MAY("person", TEXT),
                    ONE("rights", rights_keys), ADDED_ONE("overrides", rights_keys),
                    LIST("facts", fact_keys), WORDS("actions"), {0}},
    choice_keys[] = {MUST("value", TEXT), MAY("label", TEXT), {0}},
    field_keys[] = {MUST("name", WORD), MAY("label", TEXT), MAY("type", WORD), MAY("required", FLAG),
                    MAY("help", TEXT), MAY("default", SCALAR), LIST("choices", choice_keys),
                    ADDED("choose", FLAG), ADDED("teams", FLAG), {0}},
    action_keys[] = {MUST("name", WORD), MAY("label", TEXT), MAY("help", TEXT), MAY("kind", WORD),
                     MAY("entry", FLAG), MAY("danger", FLAG), MAY("people", FLAG),
                     LIST("fields", field_keys), {0}},
    failure_keys[] = {MUST("path", TEXT), MAY("code", TEXT), MAY("message", TEXT), {0}},
    job_keys[] = {MUST("name", TEXT), MUST("state", WORD), MAY("label", TEXT), MAY("done", COUNT),
                  MAY("total", COUNT), MAY("unit", WORD), MAY("message", TEXT), LIST("facts", fact_keys),
                  MAY("failure_count", COUNT), LIST("failures", failure_keys), WORDS("actions"),
                  ADDED("kind", WORD), ADDED("note_count", COUNT), {0}},
    problem_keys[] = {MUST("code", WORD), MUST("severity", WORD), MUST("message", TEXT),
                      MAY("action", TEXT), {0}},
    status_keys[] = {LIST("facts", fact_keys), LIST("entries", entry_keys), LIST("actions", action_keys),
                     LIST("jobs", job_keys), LIST("problems", problem_keys), {0}},
    file_keys[] = {MUST("name", TEXT), MUST("type", WORD), MAY("path", TEXT), MAY("size_bytes", COUNT),
                   MAY("modified_unix_ms", COUNT), MAY("change", WORD), {0}},
    error_keys[] = {MAY("code", WORD), MUST("message", TEXT), MAY("field", TEXT), {0}},
    result_keys[] = {MAY("message", TEXT), ONE("error", error_keys), LIST("failures", failure_keys),
                     ADDED_LIST("notes", failure_keys), ADDED_LIST("entries", entry_keys),
                     ADDED_LIST("files", file_keys), MAY("*", SCALAR), {0}};
// clang-format on

bool app_word_valid(const char *text)
{
    size_t size = strspn(text, "abcdefghijklmnopqrstuvwxyz" INPUT_DIGITS "-_");
    return size > 0 && size <= APP_WORD_MAX && text[size] == '\0';
}

static bool clean_text(json_t *value)
{
    char text[APP_TEXT_MAX + 1];
    if (!json_is_string(value))
        return false;
    (void)input_copy(text, sizeof(text), input_string(json_string_value(value)));
    input_clean(text);
    return json_string_set(value, text) == 0;
}

static bool check_object(json_t *object, const struct key *keys, const char **wrong);

// NOLINTBEGIN(misc-no-recursion): it goes only as deep as the tables above
static bool check_value(json_t *value, const struct key *key, const char **wrong)
{
    *wrong = key->name;
    switch (key->type) {
    case WORD:
        return json_is_string(value) && app_word_valid(json_string_value(value));
    case TEXT:
        return clean_text(value);
    case COUNT:
        return json_is_integer(value) && json_integer_value(value) >= 0;
    case FLAG:
        return json_is_boolean(value);
    case SCALAR:
        return json_is_number(value) || json_is_boolean(value) || clean_text(value);
    case OBJECT:
        break;
    }
    return json_is_object(value) && check_object(value, key->keys, wrong);
}

static bool check_list(json_t *list, const struct key *key, const char **wrong)
{
    bool good = json_is_array(list) && json_array_size(list) <= APP_LIST_MAX;
    *wrong = key->name;
    for (size_t i = 0; good && i < json_array_size(list); i++)
        good = check_value(json_array_get(list, i), key, wrong);
    return good;
}

static const struct key *find_key(const struct key *key, const char *name)
{
    while (key->name != NULL && key->name[0] != '*' && strcmp(key->name, name) != 0)
        key++;
    return key;
}

static bool check_member(json_t *value, const struct key *key, const char **wrong)
{
    return (key->list ? check_list : check_value)(value, key, wrong);
}

/* An unknown key is dropped, since the recipe may be newer than this node. An added key whose value
 * does not fit counts as unknown too. */
static bool check_object(json_t *object, const struct key *keys, const char **wrong)
{
    for (void *next, *at = json_object_iter(object); at != NULL; at = next) {
        const char *name = json_object_iter_key(at);
        json_t *value = json_object_iter_value(at);
        const struct key *key = find_key(keys, name);
        next = json_object_iter_next(object, at);
        if (key->added && !check_member(value, key, wrong))
            key = find_key(key + 1, name);

        bool known = key->name != NULL && app_word_valid(name) && !json_is_null(value);
        if (known && check_member(value, key, wrong))
            continue;
        if (known && key->name[0] != '*')
            return false;
        (void)json_object_del(object, name);
    }
    for (const struct key *key = keys; key->name != NULL; key++) {
        *wrong = key->name;
        if (json_object_get(object, key->name) == NULL && !key->added &&
            (key->required || (key->list && !ppn_json_put(object, key->name, json_array()))))
            return false;
    }
    return true;
}
// NOLINTEND(misc-no-recursion)

static bool is_surrogate(struct ppn_slice text, const char *second_digits)
{
    return input_begins(text, "\\ud") && text.size >= strlen("\\ud800") &&
           input_only(ppn_slice(text.data + 3, 1), second_digits);
}

/* A file name need not be UTF-8. Scripts print such bytes as they are, or as half of a surrogate
 * pair. Each is replaced by '?', because jansson would otherwise refuse the entire answer. */
static void repair_encoding(uint8_t *bytes, size_t size)
{
    static const char mark[] = {'\\', 'u', '0', '0', '3', 'f'};
    for (size_t at = 0; (at += input_utf8_size(ppn_slice(bytes + at, size - at))) < size;)
        bytes[at] = '?';
    for (size_t at = 0; at < size; at += bytes[at] == '\\' ? 2 : 1) {
        struct ppn_slice rest = ppn_slice(bytes + at, size - at);
        if (bytes[at] != '\\')
            continue;
        if (is_surrogate(rest, "89abAB") &&
            is_surrogate(input_after(rest, sizeof(mark)), "cdefCDEF"))
            at += sizeof(mark);
        else if (is_surrogate(rest, "89abABcdefCDEF") || input_begins(rest, "\\u0000"))
            memcpy(bytes + at, mark, sizeof(mark));
    }
}

static json_t *read_answer(struct ppn_slice text, const struct key *keys, struct ppn_failure *why)
{
    const char *wrong = "";
    json_auto_t *answer = NULL;
    uint8_t *copy = text.size > 0 && text.size <= APP_ANSWER_BYTES_MAX ? malloc(text.size) : NULL;
    if (copy != NULL) {
        repair_encoding(memcpy(copy, text.data, text.size), text.size);
        answer = json_loadb((const char *)copy, text.size, 0, NULL);
        free(copy);
    }
    if (!json_is_object(answer))
        (void)ppn_fail(why, PPN_ERROR_INVALID, "it is not a JSON object of at most %d KiB",
                       APP_ANSWER_BYTES_MAX / 1024);
    else if (!check_object(answer, keys, &wrong))
        (void)ppn_fail(why, PPN_ERROR_INVALID, "\"%s\" is missing, too long, or has the wrong type",
                       wrong);
    else
        return json_incref(answer);
    return NULL;
}

json_t *app_status_read(struct ppn_slice text, struct ppn_failure *why)
{
    return read_answer(text, status_keys, why);
}

json_t *app_result_read(struct ppn_slice text, struct ppn_failure *why)
{
    json_t *result = read_answer(text, result_keys, why);
    (void)json_object_del(result, "schema"); /* the API's own field */
    return result;
}

static bool grants(const char *right)
{
    return strcmp(right, "read") == 0 || strcmp(right, "write") == 0;
}

static json_t *own_rights(const json_t *rights, const char *person, const json_t *teams)
{
    json_t *own = json_pack("{sO*}", person, json_object_get(rights, person));
    for (size_t i = 0; i < json_array_size(teams); i++) {
        const char *team = ppn_json_text(json_array_get(teams, i), "id");
        (void)json_object_set(own, team, json_object_get(rights, team));
    }
    return own;
}

/* Returns false if the person may not see the entry. The keys of `allowed` are the actions that
 * they may use. */
static bool filter_entry(json_t *entry, const char *person, const json_t *teams,
                         const json_t *allowed)
{
    json_t *rights = json_object_get(entry, "rights"), *actions = json_object_get(entry, "actions");
    const json_t *overrides = json_object_get(entry, "overrides");
    bool own = ppn_json_is(entry, "person", person);
    if (ppn_json_is(entry, "kind", "removed") ||
        !(own || grants(ppn_json_text(rights, person)) ||
          grants(ppn_json_text(entry, "everyone")) || grants(ppn_json_text(overrides, person))))
        return false;
    if (!own)
        (void)json_object_del(entry, "person");
    for (size_t i = json_array_size(actions); i-- > 0;) {
        if (json_object_get(allowed, json_string_value(json_array_get(actions, i))) == NULL)
            (void)json_array_remove(actions, i);
    }

    if (overrides != NULL &&
        !ppn_json_put(entry, "overrides",
                      json_pack("{sO*}", person, json_object_get(overrides, person))))
        return false;
    return ppn_json_put(entry, "rights", own_rights(rights, person, teams));
}

void app_status_filter(json_t *status, const char *person)
{
    json_t *actions = json_object_get(status, "actions"),
           *entries = json_object_get(status, "entries");
    json_auto_t *allowed = json_object();
    for (size_t i = json_array_size(actions); i-- > 0;) {
        const json_t *action = json_array_get(actions, i);
        if (!ppn_json_flag(action, "people") ||
            !ppn_json_put(allowed, ppn_json_text(action, "name"), json_true()))
            (void)json_array_remove(actions, i);
    }
    for (size_t i = json_array_size(entries); i-- > 0;) {
        if (!filter_entry(json_array_get(entries, i), person, json_object_get(status, "teams"),
                          allowed))
            (void)json_array_remove(entries, i);
    }
    (void)json_array_clear(json_object_get(status, "jobs"));
    (void)json_array_clear(json_object_get(status, "problems"));
}

bool app_status_offers(const json_t *status, const char *action, const json_t *fields)
{
    const json_t *offer = ppn_json_item(json_object_get(status, "actions"), "name", action);
    const json_t *entries = json_object_get(status, "entries");
    for (size_t i = 0; offer != NULL && i < json_array_size(entries); i++) {
        const json_t *entry = json_array_get(entries, i);
        if (json_equal(json_object_get(entry, "name"), json_object_get(fields, "name")) &&
            ppn_json_has(json_object_get(entry, "actions"), action))
            return true;
    }
    return offer != NULL && !ppn_json_flag(offer, "entry");
}

/* A guest may choose only some of the codes, because others make the web UI ask for a login or a
 * passkey. */
enum ppn_error app_error_code(const json_t *error)
{
    static const enum ppn_error same[] = {PPN_ERROR_INVALID, PPN_ERROR_NOT_FOUND, PPN_ERROR_BUSY};
    const char *code = ppn_json_text(error, "code");
    for (size_t i = 0; i < sizeof(same) / sizeof(*same); i++) {
        if (strcmp(code, ppn_error_name(same[i])) == 0)
            return same[i];
    }
    return strcmp(code, "denied") == 0 ? PPN_ERROR_REFUSED : PPN_ERROR_CONFLICT;
}
