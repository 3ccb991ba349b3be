// SPDX-License-Identifier: ISC
#include "pool/shared/shared_conflicts.h"

#include <sodium.h>

#include "lib/base/json.h"

enum { ID_SIZE = 4 };

/* Each note is a field, so a new note wins over a concurrent dismissal. */
const struct shared_rules shared_conflicts_rules = {.fields = (const struct shared_field[]){{}},
                                                    .quiet = true};

static const char *subject_of(const struct shared_conflict *conflict)
{
    const struct shared_version *versions[] = {conflict->merged, conflict->higher, conflict->lower};
    const char *key = conflict->rules->title_key, *slash = strrchr(conflict->name, '/');
    if (conflict->rules->title == NULL)
        return conflict->name;
    if (key == NULL)
        return "";

    for (size_t i = 0; i < sizeof(versions) / sizeof(versions[0]); i++) {
        if (ppn_json_text(versions[i]->value, key)[0] != '\0')
            return ppn_json_text(versions[i]->value, key);
    }
    return slash != NULL ? slash + 1 : "";
}

/* The fields of an earlier conflict stay listed, because the owner may not have seen them. */
static json_t *note_of(const struct shared_conflict *conflict, const json_t *earlier)
{
    const struct shared_version *higher = conflict->higher, *lower = conflict->lower;
    const json_t *listed = json_object_get(earlier, "fields");
    json_auto_t *fields = json_deep_copy(conflict->titles);
    for (size_t i = 0; i < json_array_size(listed); i++) {
        const char *title = json_string_value(json_array_get(listed, i));
        if (title != NULL && !ppn_json_has(fields, title) &&
            json_array_append_new(fields, json_string(title)) != 0)
            return NULL;
    }

    const char *kept = conflict->merged->value == NULL                 ? "removal"
                       : higher->value == NULL || lower->value == NULL ? "change"
                                                                       : "merge";
    return json_pack("{ss ss sO so ss}", "title",
                     conflict->rules->title != NULL ? conflict->rules->title : "the setting",
                     "subject", subject_of(conflict), "fields", fields, "nodes",
                     shared_dots_union(json_object_get(higher->history, "last"),
                                       json_object_get(lower->history, "last")),
                     "kept", kept);
}

json_t *shared_conflicts_add(const json_t *notes, const struct shared_conflict *conflict)
{
    uint8_t hash[crypto_hash_sha256_BYTES];
    char id[2 * ID_SIZE + 1];
    (void)crypto_hash_sha256(hash, (const uint8_t *)conflict->name, strlen(conflict->name));
    ppn_hex(hash, ID_SIZE, id);

    json_auto_t *added = json_is_object(notes) ? json_deep_copy(notes) : json_object();
    if (!ppn_json_put(added, id, note_of(conflict, json_object_get(notes, id))))
        return NULL;

    for (const char *oldest = NULL; json_object_size(added) > SHARED_CONFLICTS_MAX; oldest = NULL) {
        (void)shared_next_key(added, &oldest);
        (void)json_object_del(added, oldest);
    }
    return json_incref(added);
}
