// SPDX-License-Identifier: ISC
#include "services/history/history_app.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/json.h"
#include "services/devices/people/people.h"

#define MORE ", ..."

/* Appends "LABEL: VALUE". If the note is full, this ends it with MORE instead and returns false. */
static bool append(struct history_entry *entry, const char *label, const char *value)
{
    char part[sizeof(entry->note)];
    const size_t used = strlen(entry->note), left = sizeof(entry->note) - used;
    if (value[0] == '\0')
        return true;

    const int size = snprintf(part, sizeof(part), "%s%s%s%s", used > 0 ? ", " : "", label,
                              label[0] != '\0' ? ": " : "", value);
    const bool fits = size > 0 && (size_t)size + sizeof(MORE) <= left;
    history_text(entry->note + used, left, fits || used == 0 ? part : MORE);
    return fits;
}

void history_describe_app_action(const struct node_shared *shared, const json_t *fields,
                                 struct history_entry *entry)
{
    history_text(entry->item, sizeof(entry->item), ppn_json_text(fields, "name"));
    entry->within_item = ppn_json_text(fields, "path")[0] != '\0';

    json_t *rights = json_object_get(fields, "rights");
    bool fits = append(entry, "", ppn_json_text(fields, "name")) &&
                append(entry, "folder", ppn_json_text(fields, "folder")) &&
                append(entry, "new name", ppn_json_text(fields, "new_name")) &&
                append(entry, "everyone", ppn_json_text(fields, "everyone"));

    for (void *at = json_object_iter(rights); fits && at != NULL;
         at = json_object_iter_next(rights, at)) {
        const char *id = json_object_iter_key(at);
        struct person person;
        const bool is_known = people_find(shared, people_id_parse(id), &person) ||
                              people_find_team(shared, people_id_parse(id), &person);
        fits = append(entry, is_known ? person.name : id, ppn_json_text(rights, id));
    }
}
