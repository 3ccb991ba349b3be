// SPDX-License-Identifier: ISC
/* How concurrent changes of notes and keyboard layouts are merged. */

#include <string.h>

#include "pool/shared/shared_rules.h"
#include "services/change/annotations.h"
#include "services/change/core/notes.h"

#define SEPARATOR "\n\n"

/* Keeps both texts if they fit, and otherwise the longer one. */
static json_t *keep_both(json_t *later, json_t *earlier)
{
    size_t later_size = json_string_length(later), earlier_size = json_string_length(earlier);
    json_t *longer = earlier_size > later_size ? earlier : later;
    json_t *shorter = longer == later ? earlier : later;
    if (json_string_length(shorter) == 0 ||
        later_size + strlen(SEPARATOR) + earlier_size > NOTES_MAX ||
        strstr(json_string_value(longer), json_string_value(shorter)) != NULL)
        return json_incref(longer);

    return json_pack("s++", json_string_value(earlier), SEPARATOR, json_string_value(later));
}

const struct shared_rules node_annotations_rules = {
    .fields = (const struct shared_field[]){{.key = "notes", .title = "notes", .choose = keep_both},
                                            {.key = "keyboard", .title = "keyboard layout"},
                                            {}},
    .identity = "of",
    .title = "the description of",
    .title_key = "of"};
