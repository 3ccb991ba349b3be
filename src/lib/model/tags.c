// SPDX-License-Identifier: ISC
#include "lib/model/tags.h"

#include <stdio.h>
#include <string.h>

#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyz0123456789"

const char ppn_tags_rule[] =
    "a tag has 1 to 63 characters from a-z, 0-9, '-', '_', '.' and '=', and starts with a letter "
    "or a digit";

bool ppn_tags_next(const char **cursor, char tag[static PPN_TAG_MAX + 1])
{
    size_t size = strcspn(*cursor, ",");
    if (**cursor == '\0')
        return false;

    (void)snprintf(tag, PPN_TAG_MAX + 1, "%.*s", (int)size, *cursor);
    *cursor += size + ((*cursor)[size] == ',');
    return true;
}

static bool normalise(const char *typed, size_t size, char tag[static PPN_TAG_MAX + 1])
{
    if (size > PPN_TAG_MAX)
        return false;

    for (size_t i = 0; i < size; i++)
        tag[i] = (char)(typed[i] >= 'A' && typed[i] <= 'Z' ? typed[i] - 'A' + 'a' : typed[i]);
    tag[size] = '\0';

    return strspn(tag, ALPHANUMERIC) > 0 && strspn(tag, ALPHANUMERIC "-_.=") == size;
}

enum ppn_error ppn_tags_add(char tags[static PPN_TAGS_TEXT_MAX + 1], const char *tag, size_t size,
                            struct ppn_failure *failure)
{
    char added[PPN_TAG_MAX + 1], other[PPN_TAG_MAX + 1], joined[PPN_TAGS_TEXT_MAX + 1];
    const char *rest = tags;

    if (!normalise(tag, size, added))
        return ppn_fail(failure, PPN_ERROR_INVALID, "%s", ppn_tags_rule);

    for (const char *next = tags; ppn_tags_next(&next, other) && strcmp(other, added) <= 0;) {
        if (strcmp(other, added) == 0)
            return PPN_OK;
        rest = next;
    }

    bool last = rest[0] == '\0';
    if (snprintf(joined, sizeof(joined), "%.*s%s%s%s%s", (int)(rest - tags), tags,
                 last && rest != tags ? "," : "", added, last ? "" : ",", rest) > PPN_TAGS_TEXT_MAX)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "the tags of a VM can have at most %d characters in total; use fewer or "
                        "shorter tags",
                        PPN_TAGS_TEXT_MAX);

    (void)ppn_text_copy(tags, PPN_TAGS_TEXT_MAX + 1, joined);
    return PPN_OK;
}

bool ppn_tags_valid(const char *tags)
{
    char rebuilt[PPN_TAGS_TEXT_MAX + 1] = "", tag[PPN_TAG_MAX + 1];

    for (const char *next = tags; ppn_tags_next(&next, tag);)
        if (ppn_tags_add(rebuilt, tag, strlen(tag), NULL) != PPN_OK)
            return false;
    return strcmp(rebuilt, tags) == 0;
}
