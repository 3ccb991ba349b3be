// SPDX-License-Identifier: ISC
#include "services/backup/state/loss_expired.h"

#include <string.h>

/* Returns an object with the IDs as its keys. */
static json_t *watched_ids(const json_t *inventories)
{
    json_t *ids = json_object();

    for (size_t i = 0; i < json_array_size(inventories); i++) {
        const json_t *entries = json_array_get(inventories, i);
        for (size_t at = 0; at + BACKUP_ENTRY_TEXT <= json_string_length(entries);
             at += BACKUP_ENTRY_TEXT)
            (void)json_object_setn_new(ids, json_string_value(entries) + at + 1, LOSS_ID_DIGITS,
                                       json_true());
    }
    return ids;
}

/* One expiry can delete more snapshots than the list holds. The IDs that an inventory still has are
 * dropped last, because the next listing would report them as lost. */
static void trim(json_t *expired, const json_t *inventories)
{
    json_auto_t *watched = watched_ids(inventories);

    for (size_t i = 0; json_array_size(expired) > LOSS_EXPIRED_MAX && i < LOSS_EXPIRED_MAX;) {
        const char *id = json_string_value(json_array_get(expired, i));
        if (id != NULL && json_object_get(watched, id) != NULL)
            i++;
        else
            (void)json_array_remove(expired, i);
    }
    while (json_array_size(expired) > LOSS_EXPIRED_MAX)
        (void)json_array_remove(expired, 0);
}

void loss_expired_add(json_t *expired, const json_t *words, const json_t *inventories)
{
    for (size_t i = 0; i < json_array_size(words); i++) {
        const char *word = json_string_value(json_array_get(words, i));
        if (word != NULL && strspn(word, "0123456789abcdef") >= LOSS_ID_DIGITS)
            (void)json_array_append_new(expired, json_stringn(word, LOSS_ID_DIGITS));
    }

    if (json_array_size(expired) > LOSS_EXPIRED_MAX)
        trim(expired, inventories);
}
